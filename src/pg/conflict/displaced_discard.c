/*
 * displaced_discard.c
 *	  Lets a client delete displaced rows.
 *
 * A displaced row is in no table, so no DELETE finds it. But any write of its key supersedes it on
 * all nodes (displaced_notes.c). So the row is inserted in a way that logical decoding does not
 * see, and deleted again. Only the DELETE is sent. No trigger fires, and no constraint is checked.
 *
 * The row gets an entry in the index of the key, and in no other. If the key has a row by now, this
 * finds it, and sends nothing: other nodes would delete that row, and this one would keep it. If
 * apply is about to bring the row back, it waits for the entry, and then sees the delete.
 *
 * All of this happens while a DELETE on the table is started, but never run. So the privileges, the
 * guards, a leader and the closures treat it like that statement.
 *
 * "DELETE FROM t" discards the displaced rows of t, too. Otherwise they would return to the empty
 * table, and a restore of t would fail on their unique values.
 *
 * Called by hooks.c, sql/lost_work.c and schema/late_rows/misfits.c.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "catalog/index.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "parser/analyze.h"
#include "parser/parsetree.h"
#include "tcop/tcopprot.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "conflict/displaced_discard.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "rights/owner.h"
#include "rows/row_body.h"
#include "server/hidden_delete.h"
#include "support/scratch.h"
#include "tables/excluded.h"
#include "tables/replica_identity.h"

List *
rp_displaced_images(Oid table, Datum keys)
{
	RpArg args[] = {rp_arg_oid(table), {JSONBARRAYOID, keys, keys == (Datum) 0}};
	MemoryContext caller = CurrentMemoryContext;
	List *images = NIL;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT image FROM replp2p.displaced_rows WHERE relation = $1"
					   " AND by_key -> 2 = 'true' IS NOT TRUE"
					   " AND ($2::jsonb[] IS NULL OR key = ANY ($2)) ORDER BY stamp, key",
					   SPI_OK_SELECT, args, lengthof(args));
	MemoryContextSwitchTo(caller);
	for (uint64 i = 0; i < n; i++)
		images = lappend(images, DatumGetByteaPCopy(rp_column(i, 1)));
	rp_catalog_close(&catalog);
	return images;
}

void
rp_displaced_image_decode(Relation rel, bytea *image, TupleTableSlot *row)
{
	TupleDesc desc = row->tts_tupleDescriptor;

	rp_rowbody_key_decode(desc, rel->rd_rel->relowner, bms_add_range(NULL, 1, desc->natts), image,
						  row);
}

/* Send a DELETE of a row that is not in its table. Return false if its key is in use. */
static bool
row_discard(Relation rel, Relation key, TupleTableSlot *row)
{
	IndexInfo *info = BuildIndexInfo(key);
	Datum values[INDEX_MAX_KEYS];
	bool isnull[INDEX_MAX_KEYS];
	bool is_free;

	table_tuple_insert(rel, row, GetCurrentCommandId(true), TABLE_INSERT_NO_LOGICAL, NULL);
	FormIndexDatum(info, row, NULL, values, isnull);
	is_free =
		index_insert(key, values, isnull, &row->tts_tid, rel, UNIQUE_CHECK_PARTIAL, false, info);
	CommandCounterIncrement();
	if (is_free)
		simple_table_tuple_delete(rel, &row->tts_tid, GetActiveSnapshot());
	else if (!rp_hidden_delete(rel, &row->tts_tid))
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("a displaced row of table \"%s\" has returned concurrently",
					   RelationGetRelationName(rel)),
				errhint("Try again."));
	CommandCounterIncrement();
	return is_free;
}

static int64
rows_discard(Oid table, const List *images)
{
	Relation rel = table_open(table, RowExclusiveLock);
	const ListCell *cell;
	int64 count = 0;
	Relation key;

	if (rp_relation_key(rel) == NULL)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot discard displaced rows of table \"%s\", which has no key",
					   RelationGetRelationName(rel)),
				errhint("Add a primary key."));
	key = index_open(rp_relation_key_index(rel), RowExclusiveLock);
	foreach(cell, images)
	{
		RpScratch scratch = rp_scratch_begin();
		TupleTableSlot *row = MakeSingleTupleTableSlot(RelationGetDescr(rel), &TTSOpsVirtual);

		CHECK_FOR_INTERRUPTS();
		rp_displaced_image_decode(rel, lfirst(cell), row);
		count += row_discard(rel, key, row);
		ExecDropSingleTupleTableSlot(row);
		rp_scratch_end(scratch);
	}
	index_close(key, NoLock);
	table_close(rel, NoLock);
	return count;
}

/* Start a DELETE on a table, without its rules. */
static QueryDesc *
delete_start(Oid table)
{
	char *sql = psprintf("DELETE FROM ONLY %s WHERE false", rp_pinned_name(table));
	Query *parsed = parse_analyze_fixedparams(linitial(pg_parse_query(sql)), sql, NULL, 0, NULL);
	QueryDesc *query =
		CreateQueryDesc(linitial(pg_plan_queries(list_make1(parsed), sql, 0, NULL)), sql,
						GetActiveSnapshot(), InvalidSnapshot, None_Receiver, NULL, NULL, 0);

	ExecutorStart(query, EXEC_FLAG_SKIP_TRIGGERS);
	return query;
}

int64
rp_discard_images(Oid table, const List *images)
{
	QueryDesc *query;
	RpOwner before;
	int64 count;

	if (images == NIL)
		return 0;
	if (rp_table_is_excluded(table))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot discard displaced rows of table \"%s\", which is excluded",
					   get_rel_name(table)),
				errhint("Use a node on which the table is replicated."));
	PushCopiedSnapshot(GetTransactionSnapshot());
	rp_owner_begin_statement(rp_table_owner(table), &before);
	query = delete_start(table);
	count = rows_discard(table, images);
	ExecutorFinish(query);
	ExecutorEnd(query);
	FreeQueryDesc(query);
	rp_owner_end(&before);
	PopActiveSnapshot();
	return count;
}

/* Return the tables of which a plan returns all rows. */
static List *
tables_scanned(const Plan *plan, const List *range_table)
{
	List *tables = NIL;
	const ListCell *cell;

	if (IsA(plan, SeqScan) && plan->qual == NIL)
		return list_make1_oid(rt_fetch(((const Scan *) plan)->scanrelid, range_table)->relid);
	foreach(cell, IsA(plan, Append) ? ((const Append *) plan)->appendplans : NIL)
		tables = list_concat(tables, tables_scanned(lfirst(cell), range_table));
	return tables;
}

/* Return whether a BEFORE trigger may have kept a row from being deleted. */
static bool
has_spared_rows(Oid table)
{
	Relation rel = table_open(table, NoLock);
	bool has_rows = false;

	if (rel->trigdesc != NULL && rel->trigdesc->trig_delete_before_row)
	{
		SysScanDesc scan = systable_beginscan(rel, InvalidOid, false, SnapshotSelf, 0, NULL);

		has_rows = systable_getnext(scan) != NULL;
		systable_endscan(scan);
	}
	table_close(rel, NoLock);
	return has_rows;
}

/*
 * Discard rows for a DELETE of the client, which has passed the guards. Its privilege can be that
 * on a view or on a partitioned table, so none is checked here.
 */
static int64
rest_discard(Oid table, const List *images)
{
	RpOwner before;
	int64 count;

	PushActiveSnapshot(GetTransactionSnapshot());
	rp_owner_begin_statement(rp_table_owner(table), &before);
	count = rows_discard(table, images);
	rp_owner_end(&before);
	PopActiveSnapshot();
	return count;
}

/* A statement with RETURNING moves its rows elsewhere, and would not see the displaced ones. */
void
rp_discard_after_delete(QueryDesc *query)
{
	const PlannedStmt *planned = query->plannedstmt;
	const ListCell *cell;
	List *tables;

	if (rp_shared == NULL || rp_in_worker || planned->hasReturning ||
		!IsA(planned->planTree, ModifyTable))
		return;
	tables = tables_scanned(outerPlan(planned->planTree), planned->rtable);
	if (tables == NIL || rp_node_current() == NULL || !rp_catalog_has_row("displaced_rows"))
		return;
	foreach(cell, tables)
	{
		Oid table = lfirst_oid(cell);
		List *images = rp_table_is_excluded(table) ? NIL : rp_displaced_images(table, (Datum) 0);
		int64 n = images == NIL || has_spared_rows(table) ? 0 : rest_discard(table, images);

		if (n > 0)
			ereport(NOTICE, errmsg("discarding displaced rows of table \"%s\": " INT64_FORMAT,
								   get_rel_name(table), n));
	}
}
