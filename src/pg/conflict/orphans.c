/*
 * orphans.c
 *	  Makes the foreign keys hold before each commit of apply.
 *
 * Node A deletes customer 7, while node B inserts an order for him. Each transaction is valid, but
 * together they leave an order whose parent is missing: an orphan. The missing parent wins. The
 * order is displaced, like a row that loses a unique value, and so are its lines. They return when
 * customer 7 exists again (displaced_follow.c). An orphan is never deleted, not even for CASCADE,
 * because a concurrent insert can restore its parent. For SET NULL, see stand_ins.c.
 *
 * A finds the orphan by the new reference, and B by the value that leaves the parent. Both are
 * noted while the rows are written (rows/key_notes.c), and checked here:
 *
 *	  new reference		Lock the parent FOR KEY SHARE, as the server does. A client that deletes it
 *						then waits, and sees the child.
 *	  removed value		Look for children, with a snapshot that is later than the delete. A client
 *						that has added one had locked the parent, so it has committed by now.
 *
 * To displace a row removes the values that it has for other children. So the check goes on until
 * no note is left.
 *
 * Most new references need no lookup (versions/removals.c). RP_LOCK_DELETES then replaces the row
 * locks. Clients take it while they hold rows, so apply takes it last, and waits for no row then.
 *
 * Only a transaction that is applied alone can displace rows. Others give up at the first orphan.
 *
 * contrib/sim/integrity is the model.
 */
#include "postgres.h"

#include "access/tableam.h"
#include "access/xact.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "utils/datum.h"
#include "utils/inval.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "conflict/displaced.h"
#include "conflict/history.h"
#include "conflict/missing_parents.h"
#include "conflict/orphans.h"
#include "conflict/stand_ins.h"
#include "conflict/unique.h"
#include "query/catalog.h"
#include "rights/owner.h"
#include "rows/key_notes.h"
#include "rows/relatives.h"
#include "rows/row.h"
#include "rows/triggers.h"
#include "support/hash_table.h"
#include "support/own_lock.h"
#include "support/scratch.h"
#include "versions/key_index.h"
#include "versions/removals.h"

/* The children of so many values are searched at once: a child without an index is read once. */
#define MAX_SUSPECTS 65536

/* A value whose children are orphans, unless it has a parent. */
typedef struct Suspect
{
	RpKeyNote note;
	struct Suspect *next; /* with the same hash */
	bool has_parent;
	bool has_orphans;
} Suspect;

typedef struct SuspectsOfHash
{
	uint32 hash;
	Suspect *first;
} SuspectsOfHash;

/* The check of one foreign key. */
typedef struct Check
{
	RpApplyTransaction *txn;
	RpForeignKey *key;
	RpRelatives *relatives;
	MemoryContext memory; /* of the following */
	List *suspects;
	HTAB *by_hash;        /* SuspectsOfHash; NULL until a leaf without an index needs it */
	Suspect *searched;    /* the one whose children an index finds now */
	RpOpenRelation *open; /* the leaf in which a row was last displaced, or NULL */
	bool is_reported;
} Check;

/* The parents that the history has got from this transaction. In TopTransactionContext. */
typedef struct KeptParent
{
	Oid table;
	ItemPointerData tid;
	uint16 padding;
} KeptParent;

static HTAB *kept_parents = NULL;
static TransactionId kept_in = InvalidTransactionId;

void
rp_orphans_report(const RpForeignKey *key, bool has_any)
{
	RpArg args[] = {rp_arg_oid(key->tables[RP_CHILD]), rp_arg_name(NameStr(key->name))};

	if (has_any)
		(void) rp_catalog_execute("INSERT INTO replp2p.violated_keys (relation, constraint_name)"
								  " VALUES ($1, $2) ON CONFLICT DO NOTHING",
								  SPI_OK_INSERT, args, lengthof(args));
	else if (rp_catalog_has_row("violated_keys"))
		(void) rp_catalog_execute(
			"DELETE FROM replp2p.violated_keys WHERE relation = $1 AND constraint_name = $2",
			SPI_OK_DELETE, args, lengthof(args));
}

static void
table_close_any(Check *check)
{
	if (check->open != NULL)
		rp_relation_close(check->open);
	check->open = NULL;
}

/* Open a leaf for writing, unless it is the one that is open. */
static RpOpenRelation *
table_use(Check *check, Oid leaf)
{
	MemoryContext old;

	if (check->open != NULL && check->open->map->relid == leaf)
		return check->open;
	table_close_any(check);
	old = MemoryContextSwitchTo(check->memory);
	check->open = rp_displaced_open(leaf);
	MemoryContextSwitchTo(old);
	if (check->open == NULL)
		ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
				errmsg("a table of foreign key \"%s\" was changed concurrently",
					   NameStr(check->key->name)),
				errhint("This is retried automatically."));
	rp_keyindex_rewrites_load();
	return check->open;
}

/* Record what the incoming transaction has done to a row, or has lost by it. */
static void
row_record(Check *check, RpConflictRecord *record, TupleTableSlot *row)
{
	bool is_incoming = rp_slot_version_compare(&record->local, &check->txn->slot_version) == 0;

	if (check->txn->deps == NULL)
		return; /* no transaction has arrived: an earlier conflict has its consequences */
	record->open = check->open;
	record->key = row;
	record->message = NameStr(check->key->name);
	record->incoming_wins = !is_incoming;
	*(is_incoming ? &record->remote_row : &record->local_row) = row;
	if (is_incoming)
		record->local = (RpSlotVersion) {0};
	rp_conflict_record(check->txn, record);
}

/* Displace the orphan in open->local, which is locked. */
static void
orphan_displace(Check *check, const RpKeyValue *value)
{
	RpOpenRelation *open = check->open;
	RpSlotVersion version = rp_neighbour_version(check->txn, open, open->local);
	TupleTableSlot *whole = rp_row_to_displace(check->txn, open, open->local);
	bool has_stand_in = rp_stand_in_columns(check->key) != NULL;
	RpDisplacer by = rp_missing_parent_describe(check->key, value, has_stand_in);
	RpConflictRecord record = {.type = RP_PARENT_MISSING_TYPE,
							   .resolution = has_stand_in ? "set_null" : "displaced",
							   .is_serial = has_stand_in,
							   .local = version};

	rp_displaced_put(check->txn, open, whole != NULL ? whole : open->local, &version, &by);
	if (whole != NULL)
		ExecDropSingleTupleTableSlot(whole);
	if (has_stand_in)
	{
		rp_stand_in_write(open, check->key);
		record.applied_row = open->store;
	}
	else
		rp_row_delete(open, open->local);
	row_record(check, &record, open->local);
	CommandCounterIncrement();
}

/* Handle a child of a suspect value. Return false if its further children do not matter. */
static bool
child_handle(Check *check, Suspect *suspect, Oid leaf, TupleTableSlot *row, const RpKeyValue *value)
{
	ItemPointerData tid = row->tts_tid;
	RpOpenRelation *open;
	RpScratch scratch;
	RpOwner before;

	if (suspect->has_parent || (suspect->has_parent = rp_parent_lock(check->relatives, value)))
		return false;
	if (check->key->enforcement == RP_KEY_REPORTED)
	{
		rp_orphans_report(check->key, check->is_reported = true);
		return false;
	}
	rp_apply_require_alone(check->txn);
	suspect->has_orphans = true;
	open = table_use(check, leaf);
	scratch = rp_scratch_begin();
	rp_owner_begin(open->map->role, &before);
	rp_owner_next();
	if (rp_row_lock(open, &tid, open->local))
		orphan_displace(check, value);
	else /* a client has changed it, and the next round sees how */
		rp_key_notes_add_value(check->key, value);
	ExecClearTuple(open->local);
	ExecClearTuple(open->store);
	ResetPerTupleExprContext(open->estate);
	rp_owner_end(&before);
	rp_scratch_end(scratch);
	rp_triggers_continue();
	return true;
}

/* The RpChildVisit for an index. */
static bool
found_visit(Oid leaf, TupleTableSlot *row, const RpKeyValue *value, void *arg)
{
	return child_handle(arg, ((Check *) arg)->searched, leaf, row, value);
}

/* The RpChildVisit for a scan of all rows. */
static bool
scanned_visit(Oid leaf, TupleTableSlot *row, const RpKeyValue *value, void *arg)
{
	Check *check = arg;
	uint32 hash = rp_key_value_hash(check->key, value);
	const SuspectsOfHash *entry = hash_search(check->by_hash, &hash, HASH_FIND, NULL);
	Suspect *suspect = entry != NULL ? entry->first : NULL;

	while (suspect != NULL && !rp_key_values_match(check->key, &suspect->note.value, value))
		suspect = suspect->next;
	if (suspect != NULL)
		(void) child_handle(check, suspect, leaf, row, value);
	return !check->is_reported;
}

static void
suspects_hash(Check *check)
{
	const ListCell *cell;

	check->by_hash =
		rp_hash_make("replp2p suspect values", check->memory, list_length(check->suspects),
					 sizeof(uint32), sizeof(SuspectsOfHash));
	foreach(cell, check->suspects)
	{
		Suspect *suspect = lfirst(cell);
		uint32 hash = rp_key_value_hash(check->key, &suspect->note.value);
		bool found;
		SuspectsOfHash *entry = hash_search(check->by_hash, &hash, HASH_ENTER, &found);

		suspect->next = found ? entry->first : NULL;
		entry->first = suspect;
	}
}

static void
leaf_search(Check *check, Oid leaf)
{
	const ListCell *cell;

	foreach(cell, check->is_reported ? NIL : check->suspects)
	{
		check->searched = lfirst(cell);
		if (rp_children_find(check->relatives, leaf, &check->searched->note.value, found_visit,
							 check))
			continue;
		if (check->by_hash == NULL)
			suspects_hash(check);
		(void) rp_children_scan(check->relatives, leaf, 0, MaxBlockNumber, scanned_visit, check);
		return;
	}
}

/* Return whether the history has no record of this row yet. It can have children by many keys. */
static bool
is_new_parent(const RpKeyNote *note)
{
	bool found;

	if (kept_in != GetTopTransactionId())
		kept_parents = rp_hash_make("replp2p kept parents", TopTransactionContext, 16,
									sizeof(KeptParent), sizeof(KeptParent));
	kept_in = GetTopTransactionId();
	(void) hash_search(kept_parents, &(KeptParent) {note->table, note->tid}, HASH_ENTER, &found);
	return !found;
}

/* Keep a parent that has lost its children in the history, so that it can be brought back. */
static void
parent_keep(Check *check, const RpKeyNote *note)
{
	RpOpenRelation *open = table_use(check, note->table);
	RpKeyEnd end = rp_key_end(check->key, RP_PARENT, note->table);
	ItemPointerData tid = note->tid;
	RpScratch scratch = rp_scratch_begin();
	RpSlotVersion version;
	RpKeyValue value;
	RpOwner before;

	rp_owner_begin(open->map->role, &before);
	/* the transaction may have rewritten or truncated the table since */
	if (note->file == open->rel->rd_rel->relfilenode &&
		ItemPointerGetBlockNumber(&tid) < RelationGetNumberOfBlocks(open->rel) &&
		table_tuple_fetch_row_version(open->rel, &tid, SnapshotAny, open->local) &&
		rp_key_value(&end, open->local, &value) &&
		rp_key_values_match(check->key, &value, &note->value) &&
		!rp_displaced_find(open, open->local, &version, open->image) && is_new_parent(note))
		row_record(check, &(RpConflictRecord) {.type = RP_PARENT_REMOVED_TYPE}, open->local);
	ExecClearTuple(open->local);
	ExecClearTuple(open->image);
	rp_owner_end(&before);
	rp_scratch_end(scratch);
}

/* Handle the children of the suspects, and forget these. */
static void
suspects_resolve(Check *check)
{
	const ListCell *cell;

	foreach(cell, check->key->leaves[RP_CHILD])
		leaf_search(check, lfirst_oid(cell));
	foreach(cell, check->suspects)
	{
		const Suspect *suspect = lfirst(cell);

		if (suspect->has_orphans && suspect->note.value.side == RP_PARENT)
			parent_keep(check, &suspect->note);
	}
	table_close_any(check);
	MemoryContextReset(check->memory);
	check->suspects = NIL;
	check->by_hash = NULL;
}

/* The RpNoteVisit. A removed value seldom has children, and a new reference seldom lacks a parent.
 */
static void
note_visit(const RpKeyNote *note, void *arg)
{
	Check *check = arg;
	MemoryContext old;
	Suspect *suspect;

	if (note->value.side == RP_CHILD && rp_parent_lock(check->relatives, &note->value))
		return;
	old = MemoryContextSwitchTo(check->memory);
	suspect = palloc_object(Suspect);
	*suspect = (Suspect) {*note};
	for (int i = 0; i < check->key->n; i++)
	{
		const RpKeyColumn *column = &check->key->columns[note->value.side][i];

		suspect->note.value.values[i] =
			datumCopy(note->value.values[i], column->is_by_value, column->length);
	}
	check->suspects = lappend(check->suspects, suspect);
	MemoryContextSwitchTo(old);
	if (list_length(check->suspects) == MAX_SUSPECTS)
		suspects_resolve(check);
}

/* Check the values in one list of a key. */
static void
list_check(RpApplyTransaction *txn, RpForeignKey *key, RpNoteList *list)
{
	RpScratch scratch = rp_scratch_begin();
	Check check = {txn, key, rp_relatives_begin(key, rp_apply_may(txn)->waits_for_rows),
				   AllocSetContextCreate(scratch.memory, "replp2p suspects",
										 ALLOCSET_DEFAULT_SIZES)};

	CommandCounterIncrement();
	rp_parents_changed(key);
	rp_note_list_take(list, key, note_visit, &check);
	suspects_resolve(&check);
	rp_relatives_end(check.relatives);
	rp_scratch_end(scratch);
}

/* Return the key of some notes, or NULL if they need no check. */
static RpForeignKey *
key_in_force(const RpKeyNotes *notes)
{
	RpForeignKey *key = rp_foreign_key(notes->key);

	return key != NULL && key->enforcement != RP_KEY_IGNORED ? key : NULL;
}

/* Return whether the parents of the rows that other nodes have sent are here. */
static bool
parents_are_certain(const RpApplyTransaction *txn, const RpForeignKey *key)
{
	Oid parent = key->tables[RP_PARENT];

	return key->references_key && !list_member_oid(rp_notes.shrunk, parent) &&
		   rp_removals_are_seen(txn->node, parent, rp_notes.seen);
}

/* Check the notes, until none is left but the sent references that seem certain, if `trusts`. */
static void
notes_check(RpApplyTransaction *txn, bool trusts)
{
	bool has_checked;

	do
	{
		has_checked = false;
		/* the list can grow meanwhile */
		for (int i = 0; i < list_length(rp_notes.keys); i++)
		{
			RpKeyNotes *notes = list_nth(rp_notes.keys, i);
			RpForeignKey *key = key_in_force(notes);
			RpNoteList *list =
				rp_note_list_is_empty(&notes->others) ? &notes->sent : &notes->others;

			if (key == NULL || rp_note_list_is_empty(list) ||
				(list == &notes->sent && trusts && parents_are_certain(txn, key)))
				continue;
			list_check(txn, key, list);
			has_checked = true;
		}
		if (has_checked)
		{
			rp_unique_resolve(txn);
			rp_triggers_end();
		}
	} while (has_checked);
}

/* Keep clients from deleting the parents that were not looked up. False: that is too late. */
static bool
parents_hold(const RpApplyTransaction *txn)
{
	List *locked = NIL;
	bool are_held = true;
	const ListCell *cell;

	foreach(cell, rp_notes.keys)
	{
		const RpKeyNotes *notes = lfirst(cell);
		const RpForeignKey *key = rp_note_list_is_empty(&notes->sent) ? NULL : key_in_force(notes);

		if (key == NULL || !are_held || list_member_oid(locked, key->tables[RP_PARENT]))
			continue;
		are_held = rp_own_lock_one_try(RP_LOCK_DELETES, key->tables[RP_PARENT], RP_EXCLUSIVE);
		if (are_held)
			locked = lappend_oid(locked, key->tables[RP_PARENT]);
		are_held = are_held && parents_are_certain(txn, key);
	}
	foreach(cell, are_held ? NIL : locked)
		rp_own_unlock_one(RP_LOCK_DELETES, lfirst_oid(cell), RP_EXCLUSIVE);
	return are_held;
}

void
rp_orphans_displace(RpApplyTransaction *txn)
{
	const ListCell *cell;

	if (rp_notes.keys != NIL)
	{
		AcceptInvalidationMessages(); /* a client may have made a key exempt */
		notes_check(txn, !txn->is_migration);
		if (!parents_hold(txn))
			notes_check(txn, false);
	}
	foreach(cell, rp_notes.shrunk)
		rp_removals_add(txn->node, lfirst_oid(cell));
	if (txn->is_migration)
		rp_removals_add(txn->node, InvalidOid);
	rp_key_notes_end();
}

/* A search for orphans in some blocks. */
typedef struct Search
{
	RpForeignKey *key;
	RpRelatives *relatives;
	bool notes;
	bool has_found;
} Search;

/* The RpChildVisit of a search. The child can be gone by now, together with its parent. */
static bool
searched_visit(Oid leaf, TupleTableSlot *row, const RpKeyValue *value, void *arg)
{
	Search *search = arg;

	if (rp_parent_find(search->relatives, value) == RP_PARENT_EXISTS)
		return true;
	if (search->notes)
		rp_key_notes_add_value(search->key, value);
	else
		search->has_found = rp_child_is_current(search->relatives, leaf, row);
	return !search->has_found;
}

bool
rp_orphans_search(RpForeignKey *key, RpOrphanSearch *at, BlockNumber nblocks, bool notes)
{
	const List *leaves = key->leaves[RP_CHILD];
	Search search = {key, rp_relatives_begin(key, true), notes};

	if (at->leaf < list_length(leaves) &&
		rp_children_scan(search.relatives, list_nth_oid(leaves, at->leaf), at->block, nblocks,
						 searched_visit, &search))
		at->block += nblocks;
	else
		*at = (RpOrphanSearch) {at->leaf + 1};
	rp_relatives_end(search.relatives);
	at->has_found = search.has_found;
	return at->has_found || at->leaf >= list_length(leaves);
}

void
rp_orphans_displace_all(RpApplyTransaction *txn, RpForeignKey *key)
{
	RpOrphanSearch search = {0};
	RpNoteList *list = &rp_key_notes_of(key)->others;

	while (!rp_orphans_search(key, &search, MaxBlockNumber, true))
		CHECK_FOR_INTERRUPTS();
	/* in a cycle, an orphan can be the parent of others */
	while (!rp_note_list_is_empty(list))
	{
		list_check(txn, key, list);
		notes_check(txn, false);
	}
}
