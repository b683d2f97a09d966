/*
 * look.c
 *	  Reads and hashes a local table in one snapshot (a "look"), to compare it with another node.
 *
 * Used by serve.c for another member, and by verify.c for this node. Rows are read without the
 * planner, so no function of the table's owner runs (transfer/format.c).
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "access/tableam.h"
#include "executor/instrument.h"
#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "storage/condition_variable.h"
#include "utils/guc.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "compare/look.h"
#include "node/progress/applied.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"
#include "query/catalog.h"
#include "server/compat_tables.h"
#include "support/hash_table.h"
#include "support/monotonic.h"
#include "support/pinned_settings.h"
#include "support/settings.h"
#include "support/wait.h"
#include "tables/replica_identity.h"
#include "transfer/changed_keys.h"
#include "transfer/scan.h"
#include "transfer/snapshot.h"

#define TIMEOUT_US ((int64) 30 * USECS_PER_SEC)
/* Pause before taking another snapshot: some have no vector, and some do not cover enough. */
#define NEXT_SNAPSHOT_MS 20
#define ROWS_PER_PACE 100
/* Time limit for the first scan of a piece. Later scans of the piece take about as long. */
#define PIECE_US ((int64) 20 * USECS_PER_SEC)

uint64
rp_followed_seq(RpNode *node)
{
	return rp_origin_progress(node, RP_SELF).rechecked_seq;
}

/* Take snapshots until one has a vector that covers enough. */
static void
snapshot_take(RpLook *look, const P2pVector *covers)
{
	int64 until_us = rp_monotonic_us() + TIMEOUT_US;

	look->followed_seq = rp_followed_seq(look->node);
	for (;;)
	{
		char *text;
		P2pStamp stamp;

		look->is_judged = rp_is_judged_after(look->node, covers);
		look->snapshot = RegisterSnapshot(rp_snapshot_take(GetLatestSnapshot));
		text = rp_snapshot_vector(look->node, look->snapshot);
		if (text != NULL && rp_snapshot_vector_read(text, &look->vector, &stamp) &&
			rp_vector_covers(look->node, &look->vector, covers))
			return;
		UnregisterSnapshot(look->snapshot);
		if (rp_monotonic_us() >= until_us)
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("this node has not applied the changes of the other nodes in time"),
					errhint("See replp2p.stat_lag. Compare the tables again when the node has "
							"caught up."));
		ConditionVariablePrepareToSleep(&look->node->progress->applied_cv);
		(void) rp_sleep_on(&look->node->progress->applied_cv, RP_NO_DEADLINE, NEXT_SNAPSHOT_MS,
						   RP_WAIT_APPLIED);
		ConditionVariableCancelSleep();
	}
}

void
rp_look_begin(RpLook *look, RpNode *node, Oid relid, const uint8 *seed, const P2pVector *covers)
{
	memset(look, 0, sizeof(*look));
	look->node = node;
	look->still = covers == NULL;
	look->rel = table_open(relid, AccessShareLock);
	look->has_key = !bms_is_empty(rp_relation_key(look->rel));
	if (!RELKIND_HAS_TABLE_AM(look->rel->rd_rel->relkind))
		rp_look_table_required(look);
	look->hasher = rp_row_hasher(look->rel, seed);
	if (covers == NULL)
		look->snapshot = RegisterSnapshot(GetTransactionSnapshot());
	else
		snapshot_take(look, covers);
	look->settings_level = rp_settings_pin_level(); /* some values are hashed as text */
}

void
rp_look_table_required(const RpLook *look)
{
	if (look->rel->rd_rel->relkind != RELKIND_RELATION)
		ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
				errmsg("\"%s\" is not a table whose rows can be copied",
					   RelationGetRelationName(look->rel)),
				errhint("Name each partition of a partitioned table. "
						"Refresh a materialized view."));
}

void
rp_look_end(RpLook *look)
{
	AtEOXact_GUC(false, look->settings_level);
	if (look->piece != NULL)
		rp_piece_close(look->piece);
	UnregisterSnapshot(look->snapshot);
	table_close(look->rel, AccessShareLock);
}

bool
rp_look_limit(RpLook *look, const P2pPiece *piece)
{
	Assert(look->piece == NULL);
	if (piece->ordered)
		look->piece = rp_piece_open(look->rel, piece);
	return !piece->ordered || look->piece != NULL;
}

/* A scan of a table, or of a piece of it. */
typedef struct Reading
{
	RpLook *look;
	Snapshot snapshot;
	TableScanDesc table; /* one of these two */
	IndexScanDesc piece;
	TupleTableSlot *row;
	int64 begun_us;
	int64 blocks; /* blocks that this process had read before the scan */
	double bytes; /* of rows */
} Reading;

static void
scan_begin(Reading *scan, RpLook *look)
{
	memset(scan, 0, sizeof(*scan));
	scan->look = look;
	scan->snapshot = rp_scan_snapshot(look->rel, look->snapshot);
	scan->row = table_slot_create(look->rel, NULL);
	if (look->piece != NULL)
		scan->piece = rp_piece_scan(look->piece, scan->snapshot);
	else
		scan->table = rp_table_scan_begin(look->rel, scan->snapshot);
	scan->begun_us = rp_monotonic_us();
	scan->blocks = pgBufferUsage.shared_blks_read;
	look->nrows = 0;
}

static void
scan_end(Reading *scan)
{
	if (scan->piece != NULL)
		index_endscan(scan->piece);
	else
		table_endscan(scan->table);
	ExecDropSingleTupleTableSlot(scan->row);
}

/* Pause if the scan has read more than replp2p.verify_rate allows: in rows, or from disk. */
static void
rate_keep(const Reading *scan)
{
	double bytes =
		Max(scan->bytes, (double) (pgBufferUsage.shared_blks_read - scan->blocks) * BLCKSZ);
	int64 due_us;

	if (rp_verify_rate_mb == 0)
		return;
	due_us =
		scan->begun_us + (int64) (bytes * USECS_PER_SEC / (1024.0 * 1024.0 * rp_verify_rate_mb));
	rp_pause_until(due_us, RP_WAIT_THROTTLE);
}

/* Read the next row that the snapshot sees. */
static bool
scan_next(Reading *scan)
{
	RpLook *look = scan->look;

	do
	{
		if (!(scan->piece != NULL
				  ? index_getnext_slot(scan->piece, ForwardScanDirection, scan->row)
				  : table_scan_getnextslot(scan->table, ForwardScanDirection, scan->row)))
			return false;
	} while (!rp_scan_sees(scan->row, scan->snapshot, look->snapshot));
	if (TTS_IS_BUFFERTUPLE(scan->row))
		scan->bytes += ((HeapTupleTableSlot *) scan->row)->tuple->t_len;
	if (++look->nrows % ROWS_PER_PACE != 0)
		return true;
	CHECK_FOR_INTERRUPTS();
	if (look->pace != NULL)
		look->pace(look->arg);
	if (!look->still)
		rate_keep(scan);
	return true;
}

void
rp_look_rows(RpLook *look, const uint8 *ranges, RpLookVisit visit, void *arg)
{
	Reading scan;

	scan_begin(&scan, look);
	while (scan_next(&scan))
	{
		uint8 key[P2P_COMPARE_KEY_SIZE];

		rp_row_hash_key(look->hasher, scan.row, key);
		if (p2p_ranges_have(ranges, key))
			visit(key, rp_row_hash_stored(look->hasher, scan.row, key), scan.row, arg);
	}
	scan_end(&scan);
}

/*
 * Add the displaced rows, which are live, too. seen: the rows that were displaced before the scan.
 * last: where the piece ends, if that was not known then.
 */
static void
displaced_add(RpLook *look, HTAB *seen, const bytea *last, uint64 *sums)
{
	HTAB *displaced = seen;
	HASH_SEQ_STATUS scan;
	const RpDisplacedKey *row;

	if (last != NULL)
	{
		rp_piece_end(look->piece, last);
		displaced = rp_look_displaced(look);
	}
	if (displaced == NULL)
		return;
	hash_seq_init(&scan, displaced);
	while ((row = hash_seq_search(&scan)) != NULL)
	{
		if (!((const RpDisplacedKey *) hash_search(seen, row->key, HASH_FIND, NULL))->in_table)
			sums[p2p_compare_range(row->key)] += row->hash;
	}
	if (displaced != seen)
		hash_destroy(displaced);
}

bytea *
rp_look_sums(RpLook *look, uint32 limit, uint64 *sums)
{
	HTAB *displaced = look->still ? NULL : rp_look_displaced(look);
	bytea *last = NULL;
	Reading scan;

	memset(sums, 0, sizeof(uint64) * P2P_COMPARE_RANGES);
	scan_begin(&scan, look);
	while (last == NULL && scan_next(&scan))
	{
		uint8 key[P2P_COMPARE_KEY_SIZE];
		uint64 hash = rp_row_hash_stored(look->hasher, scan.row, key);
		RpDisplacedKey *replaced =
			displaced != NULL ? hash_search(displaced, key, HASH_FIND, NULL) : NULL;

		sums[p2p_compare_range(key)] += hash;
		if (replaced != NULL)
			replaced->in_table = true;
		if (look->piece != NULL && limit > 0 &&
			(look->nrows >= limit ||
			 (look->nrows % ROWS_PER_PACE == 0 && rp_monotonic_us() - scan.begun_us >= PIECE_US)))
			last = rp_piece_border(look->piece, scan.row);
	}
	scan_end(&scan);
	if (displaced != NULL)
	{
		displaced_add(look, displaced, last, sums);
		hash_destroy(displaced);
	}
	return last;
}

uint64
rp_look_place(TupleTableSlot *row)
{
	return (uint64) ItemPointerGetBlockNumber(&row->tts_tid) << 16 |
		   ItemPointerGetOffsetNumber(&row->tts_tid);
}

bool
rp_place_is_displaced(uint64 place)
{
	return place != 0 && (place & 0xffff) == InvalidOffsetNumber;
}

ItemPointerData
rp_place_tid(uint64 place)
{
	ItemPointerData tid;

	ItemPointerSet(&tid, (BlockNumber) (place >> 16), (OffsetNumber) (place & 0xffff));
	return tid;
}

bool
rp_look_at(RpLook *look, const uint8 *key, uint64 place, TupleTableSlot *row)
{
	Snapshot scanned = rp_scan_snapshot(look->rel, look->snapshot);
	uint8 found[P2P_COMPARE_KEY_SIZE];
	ItemPointerData tid = rp_place_tid(place);

	if (place >> 16 >= RelationGetNumberOfBlocks(look->rel) || (place & 0xffff) == 0)
		return false;
	if (!table_tuple_fetch_row_version(look->rel, &tid, scanned, row) ||
		!rp_scan_sees(row, scanned, look->snapshot))
		return false;
	rp_row_hash_key(look->hasher, row, found);
	return memcmp(found, key, sizeof(found)) == 0;
}

typedef struct Superseded
{
	RpRowHasher *hasher;
	HTAB *displaced;
} Superseded;

/* Callback of rp_changed_keys_visit(): a client has written a key. */
static void
superseded_note(TupleTableSlot *key, void *arg)
{
	Superseded *superseded = arg;
	uint8 hash[P2P_COMPARE_KEY_SIZE];
	RpDisplacedKey *row;

	rp_row_hash_key(superseded->hasher, key, hash);
	row = hash_search(superseded->displaced, hash, HASH_FIND, NULL);
	if (row != NULL)
		row->is_current = false;
}

/*
 * A client that writes the key of a displaced row supersedes this row, but knows nothing of it.
 * Apply deletes it a moment later (conflict/displaced_notes.c). Mark the rows for which that may
 * still be due. known_seq: the writes of clients here up to this one had been considered when the
 * rows were displaced.
 */
static void
superseded_mark(RpLook *look, HTAB *displaced, uint64 known_seq)
{
	Superseded superseded = {look->hasher, displaced};
	P2pVector *after = palloc(sizeof(P2pVector));
	HASH_SEQ_STATUS scan;
	RpDisplacedKey *row;

	*after = look->vector;
	(void) p2p_vector_set(after, &look->node->members[RP_SELF].origin,
						  Max(look->followed_seq, known_seq));
	if (rp_changed_keys_visit(look->node, RelationGetRelid(look->rel), after, &look->vector, NULL,
							  superseded_note, &superseded))
		return;
	hash_seq_init(&scan, displaced);
	while ((row = hash_seq_search(&scan)) != NULL)
		row->is_current = false;
}

HTAB *
rp_look_displaced(RpLook *look)
{
	RpArg args[] = {rp_arg_oid(RelationGetRelid(look->rel))};
	MemoryContext memory = CurrentMemoryContext;
	uint64 known_seq = PG_UINT64_MAX;
	HTAB *displaced = NULL;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run_in(
		look->snapshot,
		"SELECT image, key_hash, CASE known_slot WHEN 0 THEN known_seq ELSE 0 END,"
		" xmin FROM replp2p.displaced_rows WHERE relation = $1",
		SPI_OK_SELECT, args, lengthof(args));
	if (n > 0)
		displaced = rp_hash_make("replp2p displaced keys", memory, (long) n, P2P_COMPARE_KEY_SIZE,
								 sizeof(RpDisplacedKey));
	for (uint64 i = 0; i < n; i++)
	{
		bytea *image = DatumGetByteaPP(rp_column(i, 1));
		uint8 key[P2P_COMPARE_KEY_SIZE];
		uint64 hash;
		RpDisplacedKey *row;

		if (look->piece != NULL && !rp_piece_has_body(look->piece, image))
			continue;
		hash = rp_row_hash_body(look->hasher, image, key);
		row = hash_search(displaced, key, HASH_ENTER, NULL);
		row->hash = ~hash;
		row->place = (uint64) DatumGetTransactionId(rp_column(i, 4)) << 16;
		row->is_current = true;
		row->in_table = false;
		rp_column_bytes(i, 2, &row->stored, sizeof(row->stored));
		known_seq = Min(known_seq, (uint64) DatumGetInt64(rp_column(i, 3)));
	}
	rp_catalog_close(&catalog);
	if (displaced != NULL)
		superseded_mark(look, displaced, known_seq);
	return displaced;
}

typedef struct Changes
{
	RpRowHasher *hasher;
	StringInfoData keys;
} Changes;

/* Callback of rp_changed_keys_visit(). */
static void
change_add(TupleTableSlot *key, void *arg)
{
	Changes *changes = arg;
	uint8 hash[P2P_COMPARE_KEY_SIZE];

	rp_row_hash_key(changes->hasher, key, hash);
	appendBinaryStringInfo(&changes->keys, (const char *) hash, sizeof(hash));
}

/* Return whether a process has still to fill a materialized view. */
static bool
is_to_be_filled(const RpLook *look)
{
	RpArg args[] = {rp_arg_oid(RelationGetRelid(look->rel))};
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run_in(look->snapshot,
						  "SELECT FROM replp2p.schema_states"
						  " WHERE to_build = $1 AND state <> 'ignored'",
						  SPI_OK_SELECT, args, lengthof(args));
	rp_catalog_close(&catalog);
	return n > 0;
}

/* Visit the keys that have changed since a vector. Returns false if they are not known. */
static bool
changes_visit(RpLook *look, const P2pVector *since, Changes *changes)
{
	Oid relid = RelationGetRelid(look->rel);

	if (look->has_key)
		return rp_changed_keys_visit(look->node, relid, since, &look->vector, NULL, change_add,
									 changes);
	return !is_to_be_filled(look) &&
		   rp_changed_rows_visit(look->node, relid, since, &look->vector, change_add, changes);
}

uint8 *
rp_look_changes(RpLook *look, const P2pVector *since, uint32 *n)
{
	Changes changes = {look->hasher};
	HTAB *displaced = rp_look_displaced(look);
	HASH_SEQ_STATUS scan;
	const RpDisplacedKey *row;

	initStringInfo(&changes.keys);
	if (!changes_visit(look, since, &changes))
		return NULL;
	if (displaced != NULL)
	{
		hash_seq_init(&scan, displaced);
		while ((row = hash_seq_search(&scan)) != NULL)
		{
			if (!row->is_current)
				appendBinaryStringInfo(&changes.keys, (const char *) row->key, sizeof(row->key));
		}
	}
	*n = (uint32) (changes.keys.len / P2P_COMPARE_KEY_SIZE);
	return (uint8 *) changes.keys.data;
}
