/*
 * lost_rows.c
 *	  Keeps the rows that lose something to a DROP or TRUNCATE which had not seen them.
 *
 * Node A locks the table item, copies it, drops it, and renames the copy. Node B is cut off, and
 * inserts item 7. The row is in no table afterwards, so each node puts it into the conflict
 * history. A node gets the two transactions in either order:
 *
 *						the row comes later (A)				the command comes later (B)
 *	  DROP TABLE		the row is kept as it was sent		the same, from the change logs
 *	  DROP COLUMN		likewise, if it loses a value		likewise, if the change shows that
 *	  TRUNCATE			it loses a conflict (history.c)		the table is scanned
 *
 * After a DROP, the logs have all that is needed: a transaction is not stable before all that had
 * not seen it are applied. A TRUNCATE scans the table anyway, and can come every minute.
 *
 * The node of the command always has the left column, and so finds every loss. The others cannot
 * tell whether an update has changed a dropped column (dropped_values.c).
 *
 * A delete loses nothing with its table, unless a copy has taken that name. It is recorded anyway,
 * because its row must not be put back.
 *
 * Called by commit.c, change.c and truncate.c, in the transaction that loses the rows.
 */
#include "postgres.h"

#include "access/tableam.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "apply/write/dropped_values.h"
#include "apply/write/lost_rows.h"
#include "conflict/history.h"
#include "node/progress/progress.h"
#include "rows/key_hash.h"
#include "rows/sent_image.h"
#include "server/compat_tables.h"
#include "support/spill_table.h"
#include "versions/key_index.h"
#include "versions/log_pass.h"
#include "versions/recall.h"
#include "versions/references.h"
#include "versions/row_version.h"
#include "wal/barrier.h"

/* A change as its origin has sent it. */
typedef struct SentChange
{
	const P2pRelation *described;
	RpSlotVersion version;
	const P2pValue *old_values; /* NULL: it has no such row */
	const P2pValue *new_values;
} SentChange;

/* The state of a pass over the transactions that a DROP had not seen. */
typedef struct Unseen
{
	RpApplyTransaction *txn;
	RpSpillTable narrowed; /* uint64: hashes of the keys whose rows have lost a value */
} Unseen;

static bool unseen_visit(const RpPassItem *item, void *arg);
static bool is_by(const RpDrop *drop, const RpApplyTransaction *txn);
static void narrowed_judge(Unseen *unseen, const RpDrops *drops, P2pTag tag,
						   const SentChange *change);
static uint64 key_hash(Oid relid, const P2pRelation *described, const P2pValue *values);
static void change_keep(RpApplyTransaction *txn, const SentChange *change, Oid relid,
						const RpDrop *drop);

void
rp_lost_row_if_dropped(RpApplyTransaction *txn, RpStream *stream)
{
	MemoryContext old = MemoryContextSwitchTo(txn->change_context);
	const RpDrops *drops = NULL;
	RpStreamChange sent;

	/* the values of a new column belong to rows that have been kept already */
	if (rp_stream_change(stream, &sent) && sent.tag != P2P_TAG_VALUES)
		drops = rp_translate_drops(sent.relation, &txn->slot_version, txn->deps);
	if (drops != NULL && drops->table != NULL)
		change_keep(txn,
					&(SentChange) {sent.relation, txn->slot_version, sent.old_values,
								   sent.new_values},
					InvalidOid, drops->table);
	MemoryContextSwitchTo(old);
	MemoryContextReset(txn->change_context);
}

void
rp_lost_row_if_narrowed(RpApplyTransaction *txn, RpOpenRelation *open, P2pTag tag,
						const P2pValue *old_values, const P2pValue *new_values)
{
	const RpDrop *drop = rp_dropped_value_find(txn, open, tag, old_values, new_values);

	if (drop != NULL)
		change_keep(txn,
					&(SentChange) {&open->map->remote, txn->slot_version, old_values, new_values},
					open->map->relid, drop);
}

void
rp_lost_rows_after_drops(RpApplyTransaction *txn)
{
	RpNode *node = txn->node;
	Unseen unseen = {txn};

	if (!rp_translate_has_dropped(&txn->slot_version))
		return;
	rp_barrier(node, 0); /* the commands have locked their tables, so no client adds a row */
	unseen.narrowed = (RpSpillTable) {rp_spill_make(), sizeof(uint64), sizeof(uint64)};
	PG_TRY();
	{
		for (int slot = 0; slot < node->nmembers; slot++)
		{
			RpOriginProgress progress = rp_origin_progress(node, slot);
			uint64 applied = slot == RP_SELF ? progress.captured_seq : progress.applied_seq;
			uint64 seen = p2p_vector_get(txn->deps, &node->members[slot].origin);
			uint64 first;

			if (slot == txn->slot_version.slot || node->members[slot].is_done || applied <= seen)
				continue;
			/* after a join, the logs begin with the copy */
			first = rp_log_first_seq(node, slot);
			if (first > 0 && first <= applied)
				(void) rp_log_pass(node, slot, Max(seen, first - 1), applied, unseen_visit,
								   &unseen);
		}
	}
	PG_FINALLY();
	{
		rp_spill_destroy(unseen.narrowed.spill);
	}
	PG_END_TRY();
}

/* Callback of rp_log_pass(). What an earlier transaction has dropped is kept already. */
static bool
unseen_visit(const RpPassItem *item, void *arg)
{
	Unseen *unseen = arg;
	SentChange change = {NULL, item->version, item->old_values, item->new_values};
	const RpDrops *drops;

	if (item->tag == P2P_TAG_TRUNCATE)
		return true;
	change.described = rp_pass_described(item->table);
	drops = rp_translate_drops(change.described, &item->version, item->deps);
	if (drops != NULL && is_by(drops->table, unseen->txn))
		change_keep(unseen->txn, &change, InvalidOid, drops->table);
	else if (drops != NULL && item->new_values != NULL)
		narrowed_judge(unseen, drops, item->tag, &change);
	return true;
}

static bool
is_by(const RpDrop *drop, const RpApplyTransaction *txn)
{
	return drop != NULL && drop->by.slot == txn->slot_version.slot &&
		   drop->by.seq == txn->slot_version.seq;
}

/* Keep a row that has a new value in a dropped column, and each later version of that row. */
static void
narrowed_judge(Unseen *unseen, const RpDrops *drops, P2pTag tag, const SentChange *change)
{
	uint64 key = key_hash(drops->relid, change->described, change->new_values);
	bool was_kept = key != 0 && rp_spill_table_find(&unseen->narrowed, &key) != NULL;

	for (uint32 i = 0; i < change->described->ncolumns; i++)
	{
		RpDroppedValue value = rp_dropped_value(tag, change->old_values, change->new_values, i);

		if (!is_by(drops->columns[i], unseen->txn) ||
			!(value == RP_DROPPED_NEW_VALUE || (value == RP_DROPPED_ANY_VALUE && was_kept)))
			continue;
		change_keep(unseen->txn, change, drops->relid, drops->columns[i]);
		if (key != 0 && !was_kept)
			(void) rp_spill_table_add(&unseen->narrowed, &key);
		return;
	}
}

/* Return a hash of a table and the bytes of a key, or 0 if the table has no key. */
static uint64
key_hash(Oid relid, const P2pRelation *described, const P2pValue *values)
{
	uint64 hash = 0;

	for (uint32 i = 0; i < described->ncolumns; i++)
	{
		if ((described->columns[i].flags & P2P_COLUMN_KEY) != 0 && p2p_value_is_sent(&values[i]))
			hash = hash_bytes_extended(values[i].data, (int) values[i].length,
									   hash_combine64(hash, relid));
	}
	return hash;
}

static bool
has_key(const P2pRelation *described)
{
	for (uint32 i = 0; i < described->ncolumns; i++)
	{
		if ((described->columns[i].flags & P2P_COLUMN_KEY) != 0)
			return true;
	}
	return false;
}

/* Put a change into the conflict history. relid is InvalidOid if its table was dropped. */
static void
change_keep(RpApplyTransaction *txn, const SentChange *change, Oid relid, const RpDrop *drop)
{
	const P2pRelation *described = change->described;
	const P2pValue *identifying =
		change->old_values != NULL || !has_key(described) ? change->old_values : change->new_values;
	RpDroppedRow row = {.relation = relid,
						.schema = described->schema,
						.table = described->name,
						.has_key = has_key(described),
						.is_delete = change->new_values == NULL,
						.written = change->version,
						.dropped = drop->by};

	if (identifying != NULL)
		rp_sent_image(described, identifying, row.has_key, &row.key);
	if (!row.is_delete)
		rp_sent_image(described,
					  rp_references_resolve_found(txn->node, change->version.slot, described,
												  change->new_values),
					  false, &row.image);
	rp_conflict_keep_dropped(txn, &row);
}

bool
rp_row_survives_truncate(RpApplyTransaction *txn, RpOpenRelation *open, RpSlotVersion written)
{
	bool survives = rp_slot_version_compare(&written, &txn->slot_version) > 0;
	MemoryContext old;

	if (!survives || !open->map->has_key)
		return survives;
	old = MemoryContextSwitchTo(txn->change_context);
	survives =
		rp_recall_overrules(txn, &(RpRecallKey) {open->map->relid,
												 rp_key_hash(open->map, open->local), written});
	MemoryContextSwitchTo(old);
	MemoryContextReset(txn->change_context);
	return survives;
}

void
rp_lost_rows_before_truncate(RpApplyTransaction *txn, RpOpenRelation *open)
{
	Snapshot snapshot = RegisterSnapshot(GetLatestSnapshot());
	TableScanDesc scan = rp_table_scan_begin(open->rel, snapshot);

	Assert(CheckRelationLockedByMe(open->rel, AccessExclusiveLock, false));
	while (table_scan_getnextslot(scan, ForwardScanDirection, open->local))
	{
		RpSlotVersion written = rp_row_version(txn, open, open->local);
		P2pVersion version = rp_version_of(txn->node, &written);
		MemoryContext old;

		CHECK_FOR_INTERRUPTS();
		if (p2p_in_past(&version.dot, &txn->version.dot, txn->deps) ||
			rp_row_survives_truncate(txn, open, written))
			continue;
		old = MemoryContextSwitchTo(txn->change_context);
		rp_conflict_record(txn, &(RpConflictRecord) {.is_truncated = true,
													 .incoming_wins = true,
													 .open = open,
													 .key = open->map->has_key ? open->local : NULL,
													 .local_row = open->local,
													 .local = written});
		MemoryContextSwitchTo(old);
		MemoryContextReset(txn->change_context);
	}
	table_endscan(scan);
	UnregisterSnapshot(snapshot);
}
