/*
 * by_statement.c
 *	  The conflict handler by_statement, which is the default.
 *
 * core/p2p_statements.h has the rule. Its tables are not tracked, so a change without a conflict
 * takes the same way as under last_writer_wins. That is right as long as the xmin of a row names
 * its only head: a change that has seen this head has seen the decider, and covers all that counts.
 *
 * A row with several heads is therefore always written, even if one head has won with its whole
 * row, and its xid is marked (versions/xid_versions.h). The next change of that row comes here
 * again. A client needs no such care: it has seen all that was applied.
 *
 * The row is computed from the rows of the heads, and never from an earlier merge. So it does not
 * depend on the order of arrival.
 *
 * Nodes can merge the same heads before and after a schema change. If that may give different rows,
 * health() asks for a comparison.
 *
 * Called as the owner of the table: by tracked.c and neighbours.c, and in apply/write by key.c,
 * former_key.c and column_values.c.
 */
#include "postgres.h"

#include "utils/rel.h"

#include "conflict/by_statement.h"
#include "conflict/merge_columns.h"
#include "conflict/merged_row.h"
#include "conflict/unverified.h"
#include "rows/key_hash.h"
#include "rows/keys.h"
#include "rows/row.h"
#include "support/attempt.h"
#include "versions/logged_row.h"
#include "versions/xid_versions.h"

/* The merge of the heads of one key. */
typedef struct Merge
{
	RpOpenRelation *open;
	P2pKeySet set;
	const P2pKeyVersion **heads;
	RpImage **rows; /* by head */
	uint32 count;
	const bool *has_merge; /* by column; NULL if no column is a counter, a max or a min */
	uint8 *written;        /* a bit for each column that a version of the set has set */
	/* These are the result. */
	RpImage *row;
	const P2pKeyVersion *loser;
	char *message;
	bool is_mixed; /* the table was asked for a row that is none of the heads' */
} Merge;

/* The argument of logged_read(). */
typedef struct Reading
{
	RpLoggedRow row;
	TupleTableSlot *slot;
	bool found;
} Reading;

static bool heads_read(const RpApplyTransaction *txn, const RpMetRow *met, Merge *merge);
static void merge_run(Merge *merge);
static void merge_describe(const Merge *merge, const P2pKeyVersion *newcomer, const RpMetRow *met,
						   RpConflictRecord *record);
static void schema_changes_check(const Merge *merge);

static const RpSlotVersion *
version_of(const P2pKeyVersion *recalled)
{
	return &((const RpRecalled *) recalled->payload)->version;
}

static uint32
head_index(const Merge *merge, const P2pKeyVersion *version)
{
	uint32 h = 0;

	while (h < merge->count && merge->heads[h] != version)
		h++;
	return h;
}

/* Find the heads in merge->set, which is not empty. */
static void
heads_find(Merge *merge)
{
	merge->heads = palloc_array(const P2pKeyVersion *, merge->set.uncovered);
	merge->count = p2p_statements_heads(&merge->set, merge->heads);
	Assert(merge->count >= 1 && merge->count <= merge->set.uncovered);
}

bool
rp_by_statement_update(RpApplyTransaction *txn, const RpMetRow *met, RpConflictRecord *record,
					   RpSlotVersion *version)
{
	RpOpenRelation *open = record->open;
	Merge merge = {open, rp_recall(txn, &met->key, &txn->slot_version)};
	const P2pKeyVersion *newcomer = rp_recalled_find(&merge.set, &txn->slot_version);

	if (newcomer == NULL || !newcomer->has_shape ||
		(record->conflict != P2P_NO_CONFLICT &&
		 rp_recalled_find(&merge.set, &met->key.row) == NULL))
		return false;
	heads_find(&merge);
	if (head_index(&merge, newcomer) == merge.count)
	{
		record->conflict = P2P_UPDATE_ORIGIN_DIFFERS;
		record->incoming_wins = false;
		record->applied_row = met->row;
		return true;
	}
	rp_row_build(open, met->row);
	if (merge.count > 1 && !heads_read(txn, met, &merge))
		return false;
	*version = *version_of(merge.heads[merge.count - 1]);
	record->conflict = P2P_NO_CONFLICT;
	record->incoming_wins = true;
	record->applied_row = open->store;
	if (merge.rows == NULL)
		return true; /* there is one head */
	merge.row = rp_image_copy(merge.rows[merge.count - 1], open->map->natts);
	merge_run(&merge);
	merge_describe(&merge, newcomer, met, record);
	(void) rp_image_to_slot(merge.row, open->store);
	rp_versions_mark_merged();
	return true;
}

/* Callback of rp_attempt_catch_lasting(). */
static void
logged_read(void *arg)
{
	Reading *reading = arg;

	reading->found = rp_logged_row_read(&reading->row, reading->slot);
}

/*
 * Set merge->rows. The update's own row is in open->store. Return false if a row does not fit the
 * table: an operator has skipped that change.
 */
static bool
heads_read(const RpApplyTransaction *txn, const RpMetRow *met, Merge *merge)
{
	RpOpenRelation *open = merge->open;

	merge->rows = palloc_array(RpImage *, merge->count);
	for (uint32 h = 0; h < merge->count; h++)
	{
		const RpSlotVersion *head = version_of(merge->heads[h]);
		Reading reading = {{*head, merge->heads[h]->step, met->key.relid, met->key.hash, met->row},
						   open->base};

		if (head->slot == txn->slot_version.slot)
			reading.slot = open->store;
		else if (met->is_as_written && head->slot == met->key.row.slot &&
				 head->seq == met->key.row.seq)
			reading.slot = met->row;
		else if (!rp_attempt_catch_lasting(logged_read, &reading) || !reading.found)
			return false;
		merge->rows[h] = rp_image_of_slot(reading.slot);
	}
	return true;
}

/* Return whether the statements decide a column. */
static bool
is_decided(const Merge *merge, int a)
{
	Form_pg_attribute att = TupleDescAttr(merge->open->map->desc, a);

	return !att->attisdropped && !att->attgenerated &&
		   (merge->has_merge == NULL || !merge->has_merge[a]);
}

static P2pShape
shape_of(const P2pKeyVersion *update)
{
	return ((const RpRecalled *) update->payload)->shape->columns;
}

/* A column that no update has set can have a provisional value (apply/write/column_values.c). */
static bool
is_written(const Merge *merge, uint32 a)
{
	return (merge->written[a / 8] >> a % 8 & 1) != 0 && is_decided(merge, (int) a);
}

static void
written_find(Merge *merge)
{
	uint32 length = p2p_shape_half(merge->open->map->natts);

	merge->written = palloc0(length);
	for (uint32 i = 0; i < merge->set.count; i++)
	{
		P2pColumnBits writes = merge->set.versions[i].has_shape
								   ? shape_of(&merge->set.versions[i]).writes
								   : (P2pColumnBits) {};

		for (uint32 b = 0; b < Min(length, writes.length); b++)
			merge->written[b] |= writes.bytes[b];
	}
}

static bool
heads_differ(const P2pKeyVersion *a, const P2pKeyVersion *b, uint32_t column, void *arg)
{
	const Merge *merge = arg;

	return is_written(merge, column) &&
		   rp_images_differ(merge->rows[head_index(merge, a)], merge->rows[head_index(merge, b)],
							TupleDescAttr(merge->open->map->desc, column));
}

static bool
rows_are_equal(const Merge *merge, const RpImage *a, const RpImage *b)
{
	for (int c = 0; c < merge->open->map->natts; c++)
	{
		if (is_decided(merge, c) &&
			rp_images_differ(a, b, TupleDescAttr(merge->open->map->desc, c)))
			return false;
	}
	return true;
}

/* Give merge->row, a copy of the winner's row, the columns that the rule takes from other heads. */
static void
merge_run(Merge *merge)
{
	const RpRelationMap *map = merge->open->map;
	const P2pKeyVersion **sources = palloc_array(const P2pKeyVersion *, map->natts);
	RpImage *whole = rp_image_copy(merge->row, map->natts);
	P2pHeads heads = {&merge->set, merge->heads, merge->count, (uint32) map->natts,
					  shape_of,    heads_differ, merge,        palloc(merge->set.count)};

	Assert(merge->count > 1 && merge->heads[merge->count - 1]->op != P2P_OP_DELETE);
	written_find(merge);
	merge->loser = p2p_statements_merge(&heads, sources);
	Assert(merge->loser == NULL || head_index(merge, merge->loser) < merge->count);
	for (int a = 0; a < map->natts; a++)
	{
		if (is_written(merge, a))
			merge->is_mixed |= rp_image_take(merge->row, merge->rows[head_index(merge, sources[a])],
											 TupleDescAttr(map->desc, a));
	}
	for (uint32 h = 0; merge->is_mixed && merge->has_merge == NULL && h + 1 < merge->count; h++)
		merge->is_mixed = !rows_are_equal(merge, merge->row, merge->rows[h]);
	if (merge->is_mixed)
		merge->message = rp_merged_row_try(merge->open, merge->row);
	if (merge->message != NULL)
	{
		merge->row = whole;
		merge->loser = merge->heads[merge->count - 2];
	}
	schema_changes_check(merge);
}

/* Tell the conflict history what has become of the update. */
static void
merge_describe(const Merge *merge, const P2pKeyVersion *newcomer, const RpMetRow *met,
			   RpConflictRecord *record)
{
	uint32 own = head_index(merge, newcomer);
	bool is_incoming = rows_are_equal(merge, merge->row, merge->rows[own]);
	bool is_local = rows_are_equal(merge, merge->row, rp_image_of_slot(met->row));

	record->conflict = P2P_UPDATE_ORIGIN_DIFFERS;
	record->local = *version_of(merge->heads[merge->count - (own == merge->count - 1 ? 2 : 1)]);
	record->message = merge->message;
	record->is_serial = merge->loser == NULL;
	record->none_lost = record->is_serial && !is_incoming && !is_local;
	if (is_incoming != is_local)
		record->incoming_wins = is_incoming;
	else
		record->incoming_wins =
			record->is_serial ? own == merge->count - 1 : merge->loser != newcomer;
	if (merge->message != NULL)
		record->resolution = RP_RESOLUTION_REJECTED;
	else if (!is_incoming && !is_local)
		record->resolution = record->is_serial ? RP_RESOLUTION_MERGED : RP_RESOLUTION_PARTLY_LOST;
}

/* A node that has run a schema change lacks the dropped and the former values, which others use. */
static void
schema_changes_check(const Merge *merge)
{
	const RpRelationMap *map = merge->open->map;
	bool may_differ = map->converts || (map->lacks_added && merge->loser != NULL);

	for (uint32 i = 0; map->has_dropped && i < merge->set.count; i++)
	{
		const RpShape *shape = ((const RpRecalled *) merge->set.versions[i].payload)->shape;

		may_differ |= shape != NULL && shape->writes_dropped;
	}
	if (may_differ)
		rp_unverified_add(map->relid);
	merge->open->has_mixed_row |= merge->is_mixed;
}

/* Return a copy of a set of columns without those that have a merge. */
static P2pColumnBits
without_merges(P2pColumnBits bits, const Merge *merge)
{
	uint8 *bytes = memcpy(palloc(bits.length), bits.bytes, bits.length);

	for (int a = 0; a < Min(merge->open->map->natts, (int) bits.length * 8); a++)
		bytes[a / 8] &= ~(merge->has_merge[a] << a % 8);
	return (P2pColumnBits) {bytes, bits.length};
}

/* No statement loses because it has read or set a counter. */
static void
merges_exclude(Merge *merge, const RpTrackedKey *t)
{
	bool *has_merge = palloc0_array(bool, t->open->map->natts);

	for (int m = 0; m < t->handlers->nmerges; m++)
	{
		AttrNumber attno = t->handlers->merges[m].attno;

		has_merge[attno - 1] = rp_merge_obeyed(t->handlers, attno, t->winner) != RP_MERGE_NONE;
		if (has_merge[attno - 1])
			merge->has_merge = has_merge;
	}
	for (uint32 i = 0; merge->has_merge != NULL && i < merge->set.count; i++)
	{
		RpRecalled *recalled = merge->set.versions[i].payload;
		RpShape *shape;

		if (recalled->shape == NULL)
			continue;
		shape = palloc_object(RpShape);
		*shape = (RpShape) {{without_merges(recalled->shape->columns.writes, merge),
							 without_merges(recalled->shape->columns.reads, merge)},
							recalled->shape->writes_dropped};
		recalled->shape = shape;
	}
}

/* The key set knows the heads, by the handler epochs. Only the logs have the shapes. */
void
rp_by_statement_merge(RpApplyTransaction *txn, RpTrackedKey *t)
{
	const P2pKeyVersion **heads = palloc_array(const P2pKeyVersion *, t->set->uncovered);
	RpRecallKey key = {t->open->map->relid, t->hash, t->row_version};
	RpSlotVersion start = rp_tracked_slot_version(t->node, t->winner);
	Merge merge = {t->open, .count = p2p_statements_heads(t->set, heads), .row = t->row};

	if (merge.count == 1)
		return;
	t->rewrite = true;
	merge.set = rp_recall(txn, &key, &start);
	merge.heads = palloc_array(const P2pKeyVersion *, merge.count);
	merge.rows = palloc_array(RpImage *, merge.count);
	for (uint32 h = 0; h < merge.count; h++)
	{
		merge.heads[h] = p2p_keyset_find(&merge.set, heads[h]);
		if (merge.heads[h] == NULL)
			return; /* it is stable, so no new version has made it a head */
		merge.rows[h] = rp_tracked_image(t, heads[h]);
	}
	merges_exclude(&merge, t);
	/* rp_merge_columns() has also set the columns of counters that the winner does not obey */
	for (int a = 0; a < t->open->map->natts; a++)
	{
		if (is_decided(&merge, a))
			(void) rp_image_take(merge.row, merge.rows[merge.count - 1],
								 TupleDescAttr(t->open->map->desc, a));
	}
	merge_run(&merge);
	t->row = merge.row;
	t->message = merge.message;
	t->loser = merge.loser != NULL ? heads[head_index(&merge, merge.loser)] : NULL;
	t->is_serial = merge.loser == NULL;
	t->merged = merge.message == NULL &&
				(t->merged || !rows_are_equal(&merge, t->row, merge.rows[merge.count - 1]));
}

RpSlotVersion
rp_by_statement_winner(const RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row,
					   const RpRowWriter *writer)
{
	RpRecallKey key = {open->map->relid, .row = writer->version};
	P2pKeySet set;

	if (!writer->may_be_merged || !open->map->has_key)
		return writer->version;
	key.hash = rp_key_hash(open->map, row);
	set = rp_recall(txn, &key, &writer->version);
	if (set.count == 0 && rp_former_key(key.relid) != NULL)
	{
		key.hash = rp_key_hash(rp_former_key(key.relid), row);
		set = rp_recall(txn, &key, &writer->version);
	}
	return set.count > 0 ? *version_of(p2p_keyset_winner(&set)) : writer->version;
}
