/*
 * proofs.c
 *	  Checks the rows where the server has taken a CHECK constraint as proof.
 *
 * The server does not scan a table for NOT NULL or a partition bound if a valid CHECK implies it.
 * But apply also stores rows that violate a valid CHECK (relax.c). The server would read such a
 * NULL as a value, and queries would not find a row outside of its bound.
 *
 * This file runs no query, because the planner and JIT trust the new constraint already.
 *
 * Called after the command, on its origin and on the other nodes.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "catalog/partition.h"
#include "catalog/pg_inherits.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "optimizer/optimizer.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/partcache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "query/partition_bound.h"
#include "rights/owner.h"
#include "rights/table_role.h"
#include "schema/late_rows/columns.h"
#include "schema/late_rows/proofs.h"
#include "server/compat_tables.h"
#include "server/compat_values.h"

/* Return whether a valid CHECK uses one of these columns, as pull_varattnos() numbers them. */
static bool
has_proof(Relation rel, const Bitmapset *columns)
{
	const TupleConstr *constraints = RelationGetDescr(rel)->constr;
	Bitmapset *checked = NULL;

	for (int i = 0; constraints != NULL && i < constraints->num_check; i++)
	{
		if (constraints->check[i].ccvalid)
			pull_varattnos(stringToNode(constraints->check[i].ccbin), 1, &checked);
	}
	/* the server inlines a function of the whole row */
	return bms_overlap(checked, columns) ||
		   bms_is_member(-FirstLowInvalidHeapAttributeNumber, checked);
}

static bool
has_null(Relation rel, AttrNumber column)
{
	Snapshot snapshot = RegisterSnapshot(GetLatestSnapshot());
	SysScanDesc scan = systable_beginscan(rel, InvalidOid, false, snapshot, 0, NULL);
	HeapTuple row;

	while ((row = systable_getnext(scan)) != NULL &&
		   !heap_attisnull(row, column, RelationGetDescr(rel)))
		CHECK_FOR_INTERRUPTS();
	systable_endscan(scan);
	UnregisterSnapshot(snapshot);
	return row != NULL;
}

static void
not_null_check(Relation rel, AttrNumber column)
{
	Form_pg_attribute att = TupleDescAttr(RelationGetDescr(rel), column - 1);

	if (rp_column_is_never_null(RelationGetDescr(rel), column - 1) &&
		has_proof(rel, bms_make_singleton(column - FirstLowInvalidHeapAttributeNumber)) &&
		has_null(rel, column))
		ereport(ERROR, errcode(ERRCODE_NOT_NULL_VIOLATION),
				errmsg("column \"%s\" of relation \"%s\" contains null values",
					   NameStr(att->attname), RelationGetRelationName(rel)),
				errdetail("A row of another node violates a check constraint."),
				errhint("Correct the row, and run the command again."));
}

void
rp_proofs_check_not_null(const List *relations, CommandId before)
{
	const ListCell *table;
	const ListCell *column;

	CommandCounterIncrement();
	foreach(table, relations)
	{
		Relation rel;

		if (get_rel_relkind(lfirst_oid(table)) != RELKIND_RELATION)
			continue;
		rel = table_open(lfirst_oid(table), AccessShareLock);
		foreach(column, rp_columns_nullable(lfirst_oid(table), before))
			not_null_check(rel, lfirst_int(column));
		table_close(rel, NoLock);
	}
}

/* The caller has become the role for the code of the table. */
static bool
rows_are_in_bound(Relation rel)
{
	EState *estate = CreateExecutorState();
	ExprContext *context = GetPerTupleExprContext(estate);
	ExprState *bound = ExecPrepareCheck(RelationGetPartitionQual(rel), estate);
	Snapshot snapshot = RegisterSnapshot(GetLatestSnapshot());
	TableScanDesc scan = rp_table_scan_begin(rel, snapshot);
	TupleTableSlot *row = table_slot_create(rel, NULL);
	bool fit = true;

	context->ecxt_scantuple = row;
	while (fit && table_scan_getnextslot(scan, ForwardScanDirection, row))
	{
		CHECK_FOR_INTERRUPTS();
		rp_owner_next();
		fit = ExecCheck(bound, context);
		ResetExprContext(context);
	}
	ExecDropSingleTupleTableSlot(row);
	table_endscan(scan);
	UnregisterSnapshot(snapshot);
	FreeExecutorState(estate);
	return fit;
}

static void
bound_check(Oid partition)
{
	Relation rel = table_open(partition, AccessShareLock);
	RpOwner before;

	rp_owner_begin(rp_table_role(partition, NULL), &before);
	if (has_proof(rel, rp_bound_columns(rel)) && !rows_are_in_bound(rel))
		ereport(ERROR, errcode(ERRCODE_CHECK_VIOLATION),
				errmsg("partition constraint of relation \"%s\" is violated by some row",
					   RelationGetRelationName(rel)),
				errdetail("A row of another node violates a check constraint."),
				errhint("Correct the row, and run the command again."));
	rp_owner_end(&before);
	table_close(rel, NoLock);
}

/* A new partition narrows the bound of the default partition. */
static List *
default_partitions(Oid partition)
{
	Oid rest = get_default_partition_oid(get_partition_parent(partition, true));

	return OidIsValid(rest) ? find_all_inheritors(rest, NoLock, NULL) : NIL;
}

List *
rp_narrowed_partitions(const List *inheriting)
{
	List *found = NIL;
	const ListCell *cell;

	CommandCounterIncrement();
	foreach(cell, inheriting)
	{
		Oid table = lfirst_oid(cell);

		/* an index has no row type */
		if (get_rel_relispartition(table) && OidIsValid(get_rel_type_id(table)))
			found = list_concat(list_concat(found, find_all_inheritors(table, NoLock, NULL)),
								default_partitions(table));
	}
	return found;
}

void
rp_proofs_check_bounds(const List *partitions)
{
	const ListCell *cell;

	/* the server keeps the old bounds of the tables below a default partition */
	foreach(cell, partitions)
		CacheInvalidateRelcacheByRelid(lfirst_oid(cell));
	CommandCounterIncrement();
	foreach(cell, partitions)
	{
		if (get_rel_relkind(lfirst_oid(cell)) == RELKIND_RELATION)
			bound_check(lfirst_oid(cell));
	}
}
