/*
 * relatives.c
 *	  Finds the parent and the children of a value of a foreign key.
 *
 * A query would cost more than the row that it checks. It would also be subject to row security,
 * and its planner would run code of the table's owner. So this file reads the indexes itself, each
 * time with the latest snapshot.
 *
 * The parent always has a unique index on the referenced columns. For the children, any index
 * serves that begins with some of the referencing columns.
 *
 * Called by conflict/orphans.c and conflict/missing_parents.c.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "catalog/pg_index.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "partitioning/partbounds.h"
#include "partitioning/partdesc.h"
#include "storage/bufmgr.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/partcache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "rows/relatives.h"
#include "server/compat_indexes.h"
#include "server/compat_tables.h"
#include "support/scratch.h"

/* An open table that has rows of one side. */
typedef struct Leaf
{
	RpKeyEnd end;
	Relation rel;
	TupleTableSlot *row;
	Relation index; /* NULL if none serves */
	int nkeys;
	int columns[INDEX_MAX_KEYS];                /* of the foreign key, for each scan key */
	ScanKeyData keys[RP_SIDES][INDEX_MAX_KEYS]; /* for the values of each side */
} Leaf;

struct RpRelatives
{
	RpForeignKey *key;
	bool may_wait;
	MemoryContext memory;
	List *leaves;
};

RpRelatives *
rp_relatives_begin(RpForeignKey *key, bool may_wait)
{
	RpRelatives *relatives = palloc_object(RpRelatives);

	*relatives = (RpRelatives) {key, may_wait, CurrentMemoryContext};
	return relatives;
}

void
rp_relatives_end(RpRelatives *relatives)
{
	const ListCell *cell;

	foreach(cell, relatives->leaves)
	{
		Leaf *leaf = lfirst(cell);

		ExecDropSingleTupleTableSlot(leaf->row);
		if (leaf->index != NULL)
			index_close(leaf->index, NoLock);
		table_close(leaf->rel, NoLock);
	}
	list_free_deep(relatives->leaves);
	pfree(relatives);
}

static void
busy_fail(const RpRelatives *relatives)
{
	ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
			errmsg("could not check foreign key \"%s\"", NameStr(relatives->key->name)),
			errdetail("A local transaction has locked or changed one of its tables or rows."));
}

static Relation
table_lock(const RpRelatives *relatives, Oid table)
{
	Relation rel;

	if (relatives->may_wait)
		LockRelationOid(table, RowShareLock);
	else if (!ConditionalLockRelationOid(table, RowShareLock))
		busy_fail(relatives);
	if ((rel = try_table_open(table, NoLock)) == NULL)
		busy_fail(relatives);
	return rel;
}

/* Return the column of the foreign key, from 0, that an attribute is; or -1. */
static int
column_of(const RpKeyEnd *end, AttrNumber attno)
{
	for (int i = 0; i < end->key->n; i++)
	{
		if (end->attnos[i] == attno)
			return i;
	}
	return -1;
}

/* Return whether an index has all rows that have a value. The predicate is not evaluated. */
static bool
has_all_values(const RpKeyEnd *end, Relation index)
{
	bool isnull;
	Datum tree = SysCacheGetAttr(INDEXRELID, index->rd_indextuple, Anum_pg_index_indpred, &isnull);
	const ListCell *cell;

	foreach(cell, isnull ? NIL : make_ands_implicit(stringToNode(TextDatumGetCString(tree))))
	{
		const NullTest *test = lfirst(cell);

		if (!IsA(test, NullTest) || test->nulltesttype != IS_NOT_NULL || test->argisrow ||
			!IsA(test->arg, Var) || column_of(end, ((Var *) test->arg)->varattno) < 0)
			return false;
	}
	return index->rd_index->indisvalid && index->rd_indam->amgettuple != NULL;
}

static bool
is_deterministic(Oid collation)
{
	return !OidIsValid(collation) || get_collation_isdeterministic(collation);
}

/* Make the scan keys for column k of an index. Return false if it cannot find the values. */
static bool
scan_keys_make(Leaf *leaf, Relation index, int k)
{
	const RpForeignKey *key = leaf->end.key;
	int i = leaf->columns[k] = column_of(&leaf->end, index->rd_index->indkey.values[k]);
	Oid collation = index->rd_indcollation[k];
	const RpKeyColumn *own;
	Oid types[RP_SIDES];
	Oid same;
	int strategy;

	if (i < 0)
		return false;
	own = &key->columns[leaf->end.side][i];
	strategy = get_op_opfamily_strategy(own->equal, index->rd_opfamily[k]);
	if (strategy == 0 || OidIsValid(own->cast.fn_oid) ||
		(collation != key->collations[i] &&
		 !(is_deterministic(collation) && is_deterministic(key->collations[i]))))
		return false;
	for (RpSide side = RP_PARENT; side < RP_SIDES; side++)
		op_input_types(key->columns[side][i].equal, &types[side], &same);
	for (RpSide side = RP_PARENT; side < RP_SIDES; side++)
	{
		Oid equal = get_opfamily_member(index->rd_opfamily[k], types[leaf->end.side], types[side],
										(int16) strategy);

		if (!OidIsValid(equal))
			return false;
		ScanKeyEntryInitialize(&leaf->keys[side][k], 0, (AttrNumber) (k + 1),
							   (StrategyNumber) strategy, types[side], collation, get_opcode(equal),
							   (Datum) 0);
	}
	return true;
}

/* Make the scan keys for the first columns of an index, and return their number. */
static int
index_try(Leaf *leaf, Relation index)
{
	int n = 0;

	while (n < IndexRelationGetNumberOfKeyAttributes(index) && scan_keys_make(leaf, index, n))
		n++;
	return n > 0 && has_all_values(&leaf->end, index) ? n : 0;
}

/* Open the index that begins with the most columns of the foreign key. */
static void
index_choose(Leaf *leaf)
{
	const ListCell *cell;

	foreach(cell, RelationGetIndexList(leaf->rel))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);
		int n = index_try(leaf, index);
		Relation other = n > leaf->nkeys ? leaf->index : index;

		if (n > leaf->nkeys)
		{
			leaf->index = index;
			leaf->nkeys = n;
		}
		if (other != NULL)
			index_close(other, AccessShareLock);
		if (n == leaf->end.key->n)
			return;
	}
	if (leaf->index != NULL)
		(void) index_try(leaf, leaf->index);
}

static Leaf *
leaf_open(RpRelatives *relatives, RpSide side, Oid table)
{
	const ListCell *cell;
	MemoryContext old;
	Leaf *leaf;

	foreach(cell, relatives->leaves)
	{
		leaf = lfirst(cell);
		if (leaf->end.side == side && RelationGetRelid(leaf->rel) == table)
			return leaf;
	}
	old = MemoryContextSwitchTo(relatives->memory);
	leaf = palloc_object(Leaf);
	leaf->rel = table_lock(relatives, table);
	leaf->end = rp_key_end(relatives->key, side, table);
	leaf->row = table_slot_create(leaf->rel, NULL);
	leaf->index = NULL;
	leaf->nkeys = 0;
	index_choose(leaf);
	relatives->leaves = lcons(leaf, relatives->leaves);
	MemoryContextSwitchTo(old);
	return leaf;
}

/* Visit the rows with a value. Return false if visit has ended the search. */
static bool
index_search(Leaf *leaf, Snapshot snapshot, const RpKeyValue *value, RpChildVisit visit, void *arg)
{
	IndexScanDesc scan = rp_index_scan_begin(leaf->rel, leaf->index, snapshot, leaf->nkeys);
	ScanKey keys = leaf->keys[value->side];
	bool goes_on = true;
	RpKeyValue found;

	for (int k = 0; k < leaf->nkeys; k++)
		keys[k].sk_argument = value->values[leaf->columns[k]];
	index_rescan(scan, keys, leaf->nkeys, NULL, 0);
	while (goes_on && index_getnext_slot(scan, ForwardScanDirection, leaf->row))
	{
		CHECK_FOR_INTERRUPTS();
		if (rp_key_value(&leaf->end, leaf->row, &found) &&
			rp_key_values_match(leaf->end.key, value, &found))
			goes_on = visit(RelationGetRelid(leaf->rel), leaf->row, &found, arg);
	}
	index_endscan(scan);
	return goes_on;
}

/* Return the position of the partition for some values of its table's partition key, or -1. */
static int
partition_position(PartitionKey key, PartitionBoundInfo bounds, Datum *values)
{
	bool isnull[PARTITION_MAX_KEYS] = {0};
	bool is_equal;
	int at;

	if (key->strategy == PARTITION_STRATEGY_HASH)
		return bounds->indexes[compute_partition_hash_value(key->partnatts, key->partsupfunc,
															key->partcollation, values, isnull) %
							   bounds->nindexes];
	if (key->strategy == PARTITION_STRATEGY_RANGE)
		at =
			bounds
				->indexes[partition_range_datum_bsearch(key->partsupfunc, key->partcollation,
														bounds, key->partnatts, values, &is_equal) +
						  1];
	else
	{
		at = partition_list_bsearch(key->partsupfunc, key->partcollation, bounds, values[0],
									&is_equal);
		at = at >= 0 && is_equal ? bounds->indexes[at] : -1;
	}
	return at >= 0 ? at : bounds->default_index;
}

/* Return the partition of a referenced table that would have a value, or InvalidOid. */
static Oid
partition_of(const RpRelatives *relatives, Oid table, const RpKeyValue *value)
{
	Relation rel = table_lock(relatives, table);
	RpKeyEnd end = rp_key_end(relatives->key, RP_PARENT, table);
	PartitionKey key = RelationGetPartitionKey(rel);
	PartitionDesc partitions = RelationGetPartitionDesc(rel, true);
	Datum values[PARTITION_MAX_KEYS];
	Oid found = InvalidOid;

	/* the referenced columns are unique, so they include those of the partition key */
	for (int k = 0; k < key->partnatts; k++)
		values[k] = value->values[column_of(&end, key->partattrs[k])];
	if (partitions->nparts > 0)
	{
		int position = partition_position(key, partitions->boundinfo, values);

		found = position >= 0 ? partitions->oids[position] : InvalidOid;
	}
	table_close(rel, NoLock);
	return found;
}

/* Return the leaves in which the parent with a value can be. */
static List *
parent_leaves(const RpRelatives *relatives, const RpKeyValue *value)
{
	const RpForeignKey *key = relatives->key;
	Oid table = key->tables[RP_PARENT];
	bool can_route = list_length(key->leaves[RP_PARENT]) > 1;

	for (int i = 0; i < key->n; i++)
		can_route &= key->columns[value->side][i].type == key->columns[RP_PARENT][i].type;
	if (!can_route)
		return key->leaves[RP_PARENT];
	while (get_rel_relkind(table) == RELKIND_PARTITIONED_TABLE)
		table = partition_of(relatives, table, value);
	return list_member_oid(key->leaves[RP_PARENT], table) ? list_make1_oid(table) : NIL;
}

/* An RpChildVisit that takes the first row. */
static bool
first_take(Oid leaf, TupleTableSlot *row, const RpKeyValue *value, void *arg)
{
	return false;
}

/* Return the leaf whose slot has the parent with a value, or NULL. */
static Leaf *
parent_search(RpRelatives *relatives, Snapshot snapshot, const RpKeyValue *value)
{
	const ListCell *cell;

	foreach(cell, parent_leaves(relatives, value))
	{
		Leaf *leaf = leaf_open(relatives, RP_PARENT, lfirst_oid(cell));

		if (leaf->index == NULL)
			busy_fail(relatives); /* the constraint was dropped, and then its index */
		if (!index_search(leaf, snapshot, value, first_take, NULL))
			return leaf;
	}
	return NULL;
}

RpParent
rp_parent_find(RpRelatives *relatives, const RpKeyValue *value)
{
	Snapshot latest = RegisterSnapshot(GetLatestSnapshot());
	bool exists = parent_search(relatives, latest, value) != NULL;
	SnapshotData dirty;

	UnregisterSnapshot(latest);
	if (exists)
		return RP_PARENT_EXISTS;
	InitDirtySnapshot(dirty);
	return parent_search(relatives, &dirty, value) != NULL ? RP_PARENT_COMING : RP_PARENT_MISSING;
}

static TM_Result
row_lock(const RpRelatives *relatives, Leaf *leaf, Snapshot snapshot)
{
	ItemPointerData tid = leaf->row->tts_tid;
	TM_FailureData failure;

	return table_tuple_lock(leaf->rel, &tid, snapshot, leaf->row, GetCurrentCommandId(true),
							LockTupleKeyShare, relatives->may_wait ? LockWaitBlock : LockWaitSkip,
							TUPLE_LOCK_FLAG_LOCK_UPDATE_IN_PROGRESS, &failure);
}

bool
rp_parent_lock(RpRelatives *relatives, const RpKeyValue *value)
{
	for (;;)
	{
		Snapshot latest = RegisterSnapshot(GetLatestSnapshot());
		Leaf *leaf = parent_search(relatives, latest, value);
		TM_Result result = leaf != NULL ? row_lock(relatives, leaf, latest) : TM_Ok;

		UnregisterSnapshot(latest);
		if (result == TM_Ok)
			return leaf != NULL;
		if (result == TM_WouldBlock)
			busy_fail(relatives);
		if (result != TM_Updated && result != TM_Deleted)
			elog(ERROR, "unexpected result of locking a referenced row: %d", (int) result);
	}
}

bool
rp_children_find(RpRelatives *relatives, Oid table, const RpKeyValue *value, RpChildVisit visit,
				 void *arg)
{
	Leaf *leaf = leaf_open(relatives, RP_CHILD, table);
	Snapshot latest;

	if (leaf->index == NULL)
		return false;
	latest = RegisterSnapshot(GetLatestSnapshot());
	(void) index_search(leaf, latest, value, visit, arg);
	UnregisterSnapshot(latest);
	return true;
}

bool
rp_children_scan(RpRelatives *relatives, Oid table, BlockNumber first, BlockNumber nblocks,
				 RpChildVisit visit, void *arg)
{
	Leaf *leaf = leaf_open(relatives, RP_CHILD, table);
	Snapshot latest = RegisterSnapshot(GetLatestSnapshot());
	BlockNumber end = RelationGetNumberOfBlocks(leaf->rel);
	bool has_more = first < end && nblocks < end - first;
	ItemPointerData from;
	ItemPointerData to;
	TableScanDesc scan;
	RpScratch scratch;
	RpKeyValue value;

	ItemPointerSet(&from, first, FirstOffsetNumber);
	ItemPointerSet(&to, has_more ? first + nblocks - 1 : MaxBlockNumber, MaxOffsetNumber);
	scan = rp_table_scan_begin_range(leaf->rel, latest, &from, &to);
	scratch = rp_scratch_begin();
	for (bool goes_on = true; goes_on;)
	{
		CHECK_FOR_INTERRUPTS();
		MemoryContextSwitchTo(scratch.caller); /* the scan allocates as it goes */
		goes_on = table_scan_getnextslot_tidrange(scan, ForwardScanDirection, leaf->row);
		MemoryContextSwitchTo(scratch.memory);
		if (goes_on && rp_key_value(&leaf->end, leaf->row, &value))
			goes_on = visit(table, leaf->row, &value, arg);
		MemoryContextReset(scratch.memory);
	}
	rp_scratch_end(scratch);
	table_endscan(scan);
	UnregisterSnapshot(latest);
	return has_more;
}

bool
rp_child_is_current(RpRelatives *relatives, Oid table, TupleTableSlot *row)
{
	return table_tuple_satisfies_snapshot(leaf_open(relatives, RP_CHILD, table)->rel, row,
										  GetLatestSnapshot());
}
