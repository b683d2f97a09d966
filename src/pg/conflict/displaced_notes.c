/*
 * displaced_notes.c
 *	  Delete the displaced rows that local writes supersede.
 *
 * A local write supersedes the displaced row of its key, and a local TRUNCATE supersedes all
 * displaced rows of its table. Local clients know nothing of displaced rows, so apply deletes them.
 * When it follows the own log (indexes.c), it notes each such write. Between its
 * transactions, it deletes the displaced rows that are less than the noted write. In a tracked
 * table, tracked_follow.c may have to add up a counter first.
 *
 * The notes are in memory only. When apply starts, it reads the own log from the oldest record on,
 * and recreates the notes. Some of them may have been carried out long ago. So each displaced row
 * stores known_seq: the local writes up to there were known when the row was displaced, and do not
 * supersede it. Comparing versions would not be enough. Key sets drop versions that are stable, so
 * a row that was made from several versions may be displaced with one of the lower ones (unique.c:
 * tracked_row_version).
 *
 * A join copies displaced rows. Its snapshot may see a write of the sponsor's clients, but still
 * have the displaced rows that this write supersedes. So apply also notes the writes in the
 * sponsor's log, up to the snapshot. For copied rows, known_seq counts the transactions of the
 * sponsor (known_slot).
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "conflict/displaced.h"
#include "conflict/displaced_notes.h"
#include "conflict/handlers.h"
#include "conflict/key_set.h"
#include "conflict/key_set_build.h"
#include "support/hash_table.h"
#include "versions/key_index.h"
#include "versions/log_pass.h"

/* Displaced rows that are read at a time after a TRUNCATE. */
#define TRUNCATE_ROWS 64

/* A client's write that supersedes the displaced row of a key, or all of a table. */
typedef struct LocalNote
{
	RpKeyHash hash; /* TRUNCATE: not of a key, but made from relid */
	Oid relid;
	bool every; /* a TRUNCATE */
	RpSlotVersion version;
} LocalNote;

static HTAB *notes = NULL; /* LocalNote, by hash; created with the first note */

static HTAB *notes_make(void);
static void note_add(Oid relid, RpKeyHash hash, bool every, const RpSlotVersion *version);
static bool has_counter(const RpTableHandlers *handlers);
static bool sum_is_due(Oid relid, RpKeyHash hash);
static bool note_deletes_row(const LocalNote *note);
static void note_apply(const LocalNote *note);

/* Return the hash under which a TRUNCATE of a table is noted. */
static RpKeyHash
truncate_hash(Oid relid)
{
	return (RpKeyHash) {relid, PG_UINT64_MAX};
}

static HTAB *
notes_make(void)
{
	return rp_hash_make("replp2p displaced notes", TopMemoryContext, 64, sizeof(RpKeyHash),
						sizeof(LocalNote));
}

/*
 * Note a client's write of a key, or a TRUNCATE (every). Keep the greatest version for each hash.
 */
static void
note_add(Oid relid, RpKeyHash hash, bool every, const RpSlotVersion *version)
{
	bool found;
	LocalNote *note;

	if (notes == NULL)
		notes = notes_make();
	note = hash_search(notes, &hash, HASH_ENTER, &found);
	if (!found || rp_slot_version_compare(&note->version, version) < 0)
		note->version = *version;
	note->relid = relid;
	note->every = every;
}

void
rp_displaced_visit(const RpPassItem *item)
{
	RpPassKeys found;

	if (rp_displaced_is_empty() || !rp_displaced_follows(item->version.slot))
		return;
	if (item->tag == P2P_TAG_TRUNCATE)
	{
		for (int i = 0; i < item->ntables; i++)
		{
			Oid relid = rp_pass_relid(item->tables[i]);
			RpKeyHash hash = truncate_hash(relid);

			rp_displaced_touch(relid);
			if (rp_displaced_may_be_in_table(relid))
				note_add(relid, hash, true, &item->version);
		}
		return;
	}
	rp_displaced_touch_logged(rp_pass_relid(item->table));
	if (!rp_displaced_may_be_in_table(rp_pass_relid(item->table)) ||
		!rp_pass_keys(item, NULL, &found))
		return;
	if (found.old && rp_displaced_may_have_key(found.old_key))
		note_add(rp_pass_relid(item->table), found.old_key, false, &item->version);
	if (found.new && rp_displaced_may_have_key(found.new_key))
	{
		note_add(rp_pass_relid(item->table), found.new_key, false, &item->version);
		if (has_counter(rp_handlers_of(rp_pass_relid(item->table))))
			rp_keyset_touch(rp_pass_relid(item->table), found.new_key);
	}
}

/*
 * Return whether the table has a counter. If so, what a displaced row has counted may have to be
 * added to the new row.
 */
static bool
has_counter(const RpTableHandlers *handlers)
{
	for (int m = 0; handlers && m < handlers->nmerges; m++)
	{
		if (handlers->merges[m].kind == RP_MERGE_COUNTER)
			return true;
	}
	return false;
}

bool
rp_displaced_is_followed(Oid relid, RpKeyHash hash)
{
	if (!sum_is_due(relid, hash))
		return false;
	rp_keyset_touch(relid, hash);
	return true;
}

/* Return whether a client has inserted the key again, so that counters must be added up. */
static bool
sum_is_due(Oid relid, RpKeyHash hash)
{
	const P2pKeyVersion *winner;

	if (!has_counter(rp_handlers_of(relid)))
		return false;
	winner = p2p_keyset_winner(rp_keyset_of(relid, hash));
	return winner != NULL && winner->op != P2P_OP_DELETE;
}

/* Return whether the client has seen the displaced row, and so has its counters already. */
static bool
has_stand_in(const LocalNote *note)
{
	const List *rows = rp_displaced_get(note->relid, note->hash);

	return rows != NIL && ((RpDisplacedRow *) linitial(rows))->has_stand_in;
}

/*
 * Return whether the displaced row of the note's key is to be deleted. In a tracked table, it is
 * kept if tracked_follow.c must first add up counters, or if a version of another node wins. By its
 * epoch (p2p_keyset.h), such a version can win over a greater one.
 */
static bool
note_deletes_row(const LocalNote *note)
{
	const RpTableHandlers *handlers = rp_handlers_of(note->relid);
	const P2pKeyVersion *winner;

	if (handlers == NULL || !handlers->tracked || has_stand_in(note))
		return true;
	if (sum_is_due(note->relid, note->hash))
		return false; /* the key was touched when the note was made */
	winner = p2p_keyset_winner(rp_keyset_of(note->relid, note->hash));
	return winner == NULL || ((RpKeyPayload *) winner->payload)->slot == note->version.slot;
}

bool
rp_displaced_is_superseded(Oid relid, const RpDisplacedRow *row)
{
	RpKeyHash names[] = {row->hash, truncate_hash(relid)};

	for (size_t i = 0; notes != NULL && i < lengthof(names); i++)
	{
		const LocalNote *note = hash_search(notes, &names[i], HASH_FIND, NULL);

		if (note != NULL && note->relid == relid && rp_displaced_is_news(row, &note->version) &&
			rp_slot_version_compare(&note->version, &row->version) > 0)
		{
			LocalNote one = *note;

			one.hash = row->hash;
			if (row->has_stand_in || note_deletes_row(&one))
				return true;
		}
	}
	return false;
}

/*
 * Delete the displaced rows that a note supersedes; for a TRUNCATE of a tracked table, check key by
 * key.
 */
static void
note_apply(const LocalNote *note)
{
	const RpTableHandlers *handlers = rp_handlers_of(note->relid);
	LocalNote one = *note;
	RpDisplacedRow *last = NULL;
	List *rows;

	if (!note->every || handlers == NULL || !handlers->tracked)
	{
		if (note_deletes_row(note))
			rp_displaced_forget_older(note->relid, note->every ? NULL : &note->hash,
									  &note->version);
		return;
	}
	while ((rows = rp_displaced_list(note->relid, last, TRUNCATE_ROWS)) != NIL)
	{
		ListCell *cell;

		foreach(cell, rows)
		{
			last = lfirst(cell);
			one.hash = last->hash;
			if (note_deletes_row(&one))
				rp_displaced_forget_older(one.relid, &one.hash, &one.version);
		}
	}
}

void
rp_displaced_notes_apply_to(Oid relid, RpKeyHash hash)
{
	RpKeyHash names[] = {hash, truncate_hash(relid)};

	for (size_t i = 0; notes != NULL && i < lengthof(names); i++)
	{
		const LocalNote *note = hash_search(notes, &names[i], HASH_FIND, NULL);

		if (note != NULL && rp_displaced_may_have_key(hash))
			note_apply(&(LocalNote) {hash, relid, false, note->version});
	}
}

bool
rp_displaced_notes_apply(void)
{
	HASH_SEQ_STATUS scan;
	LocalNote *note;

	if (notes == NULL || hash_get_num_entries(notes) == 0)
		return false;
	hash_seq_init(&scan, notes);
	while ((note = hash_seq_search(&scan)) != NULL)
		note_apply(note);
	return true;
}

void
rp_displaced_notes_done(void)
{
	HASH_SEQ_STATUS scan;
	LocalNote *note;

	if (notes == NULL)
		return;
	hash_seq_init(&scan, notes);
	while ((note = hash_seq_search(&scan)) != NULL)
		(void) hash_search(notes, &note->hash, HASH_REMOVE, NULL);
}
