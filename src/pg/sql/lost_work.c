/*
 * lost_work.c
 *	  The ways out of lost work: restore its cause, move its rows, or discard them.
 *
 * Node A has deleted customer 7, while B has inserted an order with three lines. The view lost_work
 * has one row for that, with an id:
 *
 *	  restore_lost_work(id)				  inserts customer 7 from the history; the four rows return
 *	  move_lost_work(id, '{"id": 8}')	  inserts the order for customer 8; the lines return
 *	  discard_lost_work(id)				  deletes the four rows (conflict/displaced_discard.c)
 *
 * The functions find the rows by a query as their caller, which so reaches only rows that it may
 * see. They write with ordinary statements (writer.c). A displaced row is discarded before it is
 * inserted again. Otherwise its counters would be added to those of the new row.
 */
#include "postgres.h"

#include "access/table.h"
#include "catalog/partition.h"
#include "catalog/pg_type.h"
#include "executor/spi.h"
#include "fmgr.h"
#include "utils/builtins.h"
#include "utils/fmgrprotos.h"
#include "utils/jsonb.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "conflict/displaced_discard.h"
#include "membership/setup.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "sql/writer.h"
#include "support/pinned_settings.h"
#include "support/scratch.h"

PG_FUNCTION_INFO_V1(rp_restore_lost_work);
PG_FUNCTION_INFO_V1(rp_move_lost_work);
PG_FUNCTION_INFO_V1(rp_discard_lost_work);
PG_FUNCTION_INFO_V1(rp_discard_displaced);

/* SQL: the displaced rows of the cause with the id $1. */
#define ROWS_OF_CAUSE " FROM replp2p.get_displaced_causes() WHERE id = $1 AND NOT has_stand_in"

/* Run a query as the caller, with the parameters `first` and json. SPI must be connected. */
static SPITupleTable *
caller_query(const char *sql, RpArg first, Datum json)
{
	Oid types[] = {first.type, JSONBOID};
	Datum values[] = {first.value, json};
	int level = NewGUCNestLevel();

	rp_setting_override("search_path", "pg_catalog, pg_temp");
	if (SPI_execute_with_args(sql, lengthof(types), types, values, json == (Datum) 0 ? " n" : "  ",
							  false, 0) != SPI_OK_SELECT)
		elog(ERROR, "could not look for lost work");
	AtEOXact_GUC(true, level);
	return SPI_tuptable;
}

/* Return a value of a result, or 0 for NULL. */
static Datum
value_of(const SPITupleTable *rows, uint64 row, int column)
{
	bool isnull;
	Datum value = SPI_getbinval(rows->vals[row], rows->tupdesc, column, &isnull);

	return isnull ? (Datum) 0 : value;
}

/* Run caller_query() for the id in the first argument. ERROR if it has no rows. */
static SPITupleTable *
cause_query(FunctionCallInfo fcinfo, const char *sql, Datum json)
{
	SPITupleTable *rows = caller_query(sql, rp_arg_int8(PG_GETARG_INT64(0)), json);

	if (rows->numvals == 0)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_OBJECT),
				errmsg("lost work " INT64_FORMAT " has no such rows that you can see",
					   PG_GETARG_INT64(0)),
				errhint("See replp2p.lost_work on this node. It shows the rows of a table to its "
						"owner, and to readers to whom a superuser has granted the view "
						"replp2p.conflicts."));
	return rows;
}

/* Return the second argument. ERROR unless it is a JSON object. */
static Datum
object_required(FunctionCallInfo fcinfo, const char *name)
{
	rp_arg_required(fcinfo, 1, name);
	if (!JB_ROOT_IS_OBJECT(PG_GETARG_JSONB_P(1)))
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("argument \"%s\" must be a JSON object", name),
				errhint("Give the names of columns with their values, as in '{\"id\": 8}'."));
	return PG_GETARG_DATUM(1);
}

static bool
has_field(Datum object, const char *name)
{
	return DatumGetBool(DirectFunctionCall2(jsonb_exists, object, CStringGetTextDatum(name)));
}

/* ERROR if a JSON object has a field that is no column of a table. */
static void
columns_required(Oid table, Datum object)
{
	SPITupleTable *unknown =
		caller_query("SELECT name FROM jsonb_object_keys($2) name WHERE name NOT IN (SELECT attname"
					 " FROM pg_attribute WHERE attrelid = $1 AND attnum > 0 AND attgenerated = '')",
					 rp_arg_oid(table), object);

	if (unknown->numvals > 0)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_COLUMN),
				errmsg("table \"%s\" has no column \"%s\" that can be set", get_rel_name(table),
					   TextDatumGetCString(value_of(unknown, 0, 1))));
}

/*
 * Plan an INSERT of the row $1, with the changes in the JSON object $2. If `only` is not 0, the
 * columns that this object lacks get their defaults. The changes can lead to another partition.
 */
static SPIPlanPtr
insert_prepare(Relation rel, Datum only)
{
	TupleDesc desc = RelationGetDescr(rel);
	Oid table = RelationGetRelid(rel);
	Oid types[] = {rel->rd_rel->reltype, JSONBOID};
	StringInfoData columns;

	initStringInfo(&columns);
	for (int a = 0; a < desc->natts; a++)
	{
		const FormData_pg_attribute *att = TupleDescAttr(desc, a);

		if (!att->attisdropped && !att->attgenerated &&
			(only == (Datum) 0 || has_field(only, NameStr(att->attname))))
			appendStringInfo(&columns, "%s%s", columns.len > 0 ? ", " : "",
							 quote_identifier(NameStr(att->attname)));
	}
	if (rel->rd_rel->relispartition)
		table = llast_oid(get_partition_ancestors(table));
	return SPI_prepare(psprintf("INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE"
								" SELECT %s FROM pg_catalog.jsonb_populate_record($1, $2)",
								rp_pinned_name(table), columns.data, columns.data),
					   lengthof(types), types);
}

/* Run that plan. `row` is 0 if the changes have all values. */
static void
insert_run(Relation rel, SPIPlanPtr plan, Datum row, Datum changes)
{
	Datum values[] = {row, changes};

	if (SPI_execute_plan(plan, values, row == (Datum) 0 ? "n " : "  ", false, 0) != SPI_OK_INSERT ||
		SPI_processed != 1)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("a rule or trigger of table \"%s\" prevents the insert",
					   RelationGetRelationName(rel)),
				errhint(
					"Disable it for this call, or write the row with a statement of your own."));
}

/* Insert some displaced rows again, with changes. Return their number. */
static int64
rows_rewrite(Oid table, Datum keys, Datum changes)
{
	Relation rel = table_open(table, AccessShareLock);
	List *images = rp_displaced_images(table, keys);
	RpOwner before = {false};
	const ListCell *cell;
	SPIPlanPtr plan;

	if (rp_discard_images(table, images) < Max(list_length(images), 1))
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("a displaced row of table \"%s\" was written concurrently",
					   RelationGetRelationName(rel)),
				errhint("See replp2p.lost_work again."));
	rp_writer_become(rel, &before);
	plan = insert_prepare(rel, (Datum) 0);
	foreach(cell, images)
	{
		RpScratch scratch = rp_scratch_begin();
		TupleTableSlot *row = MakeSingleTupleTableSlot(RelationGetDescr(rel), &TTSOpsVirtual);

		rp_displaced_image_decode(rel, lfirst(cell), row);
		insert_run(rel, plan, ExecFetchSlotHeapTupleDatum(row), changes);
		ExecDropSingleTupleTableSlot(row);
		rp_scratch_end(scratch);
	}
	rp_owner_end(&before);
	table_close(rel, NoLock);
	return list_length(images);
}

/* Insert a row that has the fields of a JSON object. */
static void
object_insert(Oid table, Datum object)
{
	Relation rel = table_open(table, AccessShareLock);
	RpOwner before = {false};

	rp_writer_become(rel, &before);
	insert_run(rel, insert_prepare(rel, object), (Datum) 0, object);
	rp_owner_end(&before);
	table_close(rel, NoLock);
}

/* The columns of the query of rp_restore_lost_work(). */
enum
{
	CAUSE_TABLE = 1,
	CAUSE_LOSER,    /* jsonb[] with the key; NULL for a missing parent */
	CAUSE_CONFLICT, /* that has the parent; NULL if the history lacks it */
	CAUSE_NEW_ROW,  /* the parent with the changes, as far as it is known */
	CAUSE_CHANGES_KEY,
	CAUSE_NODE
};

static void
parent_restore(const SPITupleTable *cause, Datum changes)
{
	Oid table = DatumGetObjectId(value_of(cause, 0, CAUSE_TABLE));
	char *conflict = SPI_getvalue(cause->vals[0], cause->tupdesc, CAUSE_CONFLICT);
	char *node = SPI_getvalue(cause->vals[0], cause->tupdesc, CAUSE_NODE);

	if (JB_ROOT_COUNT(DatumGetJsonbP(changes)) > 0)
		object_insert(table, value_of(cause, 0, CAUSE_NEW_ROW));
	else if (conflict != NULL)
		(void) SPI_execute(psprintf("SELECT replp2p.revert_conflict(%s::bigint)", conflict), false,
						   0);
	else
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("the history of this node lacks the deleted row of table \"%s\"",
					   get_rel_name(table)),
				node != NULL ? errdetail("Node \"%s\" has written its first child.", node) : 0,
				errhint("Call the function on the node that wrote the child, or give the values "
						"of the row in the argument \"changes\"."));
}

/* SQL: restore_lost_work(id bigint, changes jsonb). */
Datum
rp_restore_lost_work(PG_FUNCTION_ARGS)
{
	Datum changes = object_required(fcinfo, "changes");
	SPITupleTable *cause;
	Oid table;

	rp_arg_required(fcinfo, 0, "id");
	rp_writable_required("replp2p.restore_lost_work()");
	SPI_connect();
	cause = cause_query(
		fcinfo,
		"SELECT relation, CASE cause WHEN 'unique_value' THEN ARRAY[key] END, conflict_id,"
		" coalesce((SELECT parent_row FROM replp2p.lost_work_history WHERE id = conflict_id), key)"
		" || $2, key || $2 <> $2 || key, restore_on FROM replp2p.get_lost_work() WHERE id = $1",
		changes);
	table = DatumGetObjectId(value_of(cause, 0, CAUSE_TABLE));
	columns_required(table, changes);
	if (DatumGetBool(value_of(cause, 0, CAUSE_CHANGES_KEY)))
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("cannot change the key of the row that is restored"),
				errhint("Insert another row, and call replp2p.move_lost_work()."));
	if (value_of(cause, 0, CAUSE_LOSER) != (Datum) 0)
		(void) rows_rewrite(table, value_of(cause, 0, CAUSE_LOSER), changes);
	else
		parent_restore(cause, changes);
	SPI_finish();
	PG_RETURN_VOID();
}

/*
 * SQL: move_lost_work(id bigint, parent jsonb). A deeper row moves, too, if its reference includes
 * that of its parent, as (customer, order) does.
 */
Datum
rp_move_lost_work(PG_FUNCTION_ARGS)
{
	Datum parent = object_required(fcinfo, "parent");
	SPITupleTable *groups;
	int64 moved = 0;

	rp_arg_required(fcinfo, 0, "id");
	rp_writable_required("replp2p.move_lost_work()");
	SPI_connect();
	groups = cause_query(
		fcinfo,
		"SELECT relation, array_agg(key), (SELECT jsonb_object_agg(c.key, $2::jsonb -> c.value)"
		" FROM jsonb_each_text(columns) c WHERE $2 ? c.value), depth = 1, columns" ROWS_OF_CAUSE
		" AND columns IS NOT NULL GROUP BY depth, relation, columns"
		" ORDER BY depth, relation, columns",
		parent);
	for (uint64 i = 0; i < groups->numvals; i++)
	{
		Oid table = DatumGetObjectId(value_of(groups, i, 1));

		if (value_of(groups, i, 3) != (Datum) 0)
			moved += rows_rewrite(table, value_of(groups, i, 2), value_of(groups, i, 3));
		else if (DatumGetBool(value_of(groups, i, 4)))
			ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					errmsg("argument \"parent\" has no column that table \"%s\" references",
						   get_rel_name(table)),
					errdetail("Its columns reference these: %s.",
							  SPI_getvalue(groups->vals[i], groups->tupdesc, 5)));
	}
	SPI_finish();
	PG_RETURN_INT64(moved);
}

/* Discard the rows of a result with tables and arrays of keys, and return their number. */
static int64
groups_discard(const SPITupleTable *groups)
{
	int64 count = 0;

	for (uint64 i = 0; i < groups->numvals; i++)
	{
		Oid table = DatumGetObjectId(value_of(groups, i, 1));

		count += rp_discard_images(table, rp_displaced_images(table, value_of(groups, i, 2)));
	}
	return count;
}

/* SQL: discard_lost_work(id bigint). */
Datum
rp_discard_lost_work(PG_FUNCTION_ARGS)
{
	int64 count;

	rp_arg_required(fcinfo, 0, "id");
	rp_writable_required("replp2p.discard_lost_work()");
	SPI_connect();
	count = groups_discard(cause_query(fcinfo,
									   "SELECT relation, array_agg(key)" ROWS_OF_CAUSE
									   " GROUP BY 1 ORDER BY 1",
									   (Datum) 0));
	SPI_finish();
	PG_RETURN_INT64(count);
}

/* SQL: discard_displaced(relation regclass, key jsonb). */
Datum
rp_discard_displaced(PG_FUNCTION_ARGS)
{
	int64 count;

	rp_arg_required(fcinfo, 0, "relation");
	rp_writable_required("replp2p.discard_displaced()");
	SPI_connect();
	count = groups_discard(
		caller_query("SELECT relation, array_agg(key) FROM replp2p.displaced WHERE relation IN"
					 " (SELECT $1::regclass UNION SELECT relid FROM pg_partition_tree($1))"
					 " AND ($2::jsonb IS NULL OR key = $2) GROUP BY 1 ORDER BY 1",
					 rp_arg_oid(PG_GETARG_OID(0)),
					 PG_ARGISNULL(1) ? (Datum) 0 : PG_GETARG_DATUM(1)));
	SPI_finish();
	PG_RETURN_INT64(count);
}
