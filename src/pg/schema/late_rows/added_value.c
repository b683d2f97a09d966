/*
 * added_value.c
 *	  The value that all existing rows of a table have in a new column.
 *
 * The origin of ADD COLUMN sends this value. Without a rewrite, it is in the catalog, and other
 * nodes take it over. A rewrite has stored it in the rows, so other nodes can only check it.
 *
 * Called by table_changes.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "catalog/heap.h"
#include "catalog/pg_index.h"
#include "miscadmin.h"
#include "optimizer/optimizer.h"
#include "rewrite/rewriteHandler.h"
#include "storage/bufmgr.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/datum.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "query/catalog.h"
#include "rights/owner.h"
#include "schema/late_rows/added_value.h"
#include "server/compat_indexes.h"
#include "server/compat_tables.h"
#include "support/attempt.h"
#include "values/conversion.h"
#include "values/datum_text.h"

/* Return a value of a column as the text of an array. */
static char *
value_text(Form_pg_attribute att, Datum datum)
{
	ArrayType *array =
		construct_array(&datum, 1, att->atttypid, att->attlen, att->attbyval, att->attalign);
	FmgrInfo output;
	RpOwner before;
	char *text;

	rp_owner_begin(rp_table_owner(att->attrelid), &before);
	fmgr_info(F_ARRAY_OUT, &output);
	text = rp_output_text(&output, PointerGetDatum(array));
	rp_owner_end(&before);
	return text;
}

/* Set the value of an RpColumn to its default. */
static void
default_evaluate(void *arg)
{
	RpColumn *column = arg;
	Relation rel = table_open(column->relation, NoLock);
	Form_pg_attribute att = TupleDescAttr(RelationGetDescr(rel), column->number - 1);
	RpOwner before;
	Const *value;

	/* other nodes compute it with the settings of the command */
	rp_owner_begin_as_is(rp_table_owner(column->relation), &before);
	value = (Const *) evaluate_expr(expression_planner(
										(Expr *) build_column_default(rel, column->number)),
									att->atttypid, att->atttypmod, att->attcollation);
	rp_owner_end(&before);
	column->value = value->constisnull ? NULL : value_text(att, value->constvalue);
	table_close(rel, NoLock);
}

bool
rp_added_value_compute(const RpColumn *column, char **value)
{
	RpColumn filled = *column;
	bool known = rp_attempt_catch_lasting(default_evaluate, &filled);

	*value = known ? filled.value : NULL;
	return known;
}

/* Return whether all remaining rows of a scan have a value in a column. */
static bool
rows_have(TableScanDesc scan, TupleTableSlot *row, Form_pg_attribute att, NullableDatum expected)
{
	bool are_equal = true;

	while (are_equal && table_scan_getnextslot(scan, ForwardScanDirection, row))
	{
		bool isnull;
		Datum datum = slot_getattr(row, att->attnum, &isnull);

		CHECK_FOR_INTERRUPTS();
		are_equal = isnull == expected.isnull &&
					(isnull || datum_image_eq(datum, expected.value, att->attbyval, att->attlen));
	}
	return are_equal;
}

bool
rp_added_value_read(const RpColumn *column, bool compare, char **value)
{
	Relation rel = table_open(column->relation, AccessShareLock);
	Form_pg_attribute att = TupleDescAttr(RelationGetDescr(rel), column->number - 1);
	TupleTableSlot *first = table_slot_create(rel, NULL);
	TupleTableSlot *other = table_slot_create(rel, NULL);
	TableScanDesc scan = rp_table_scan_begin(rel, SnapshotSelf);
	bool found = table_scan_getnextslot(scan, ForwardScanDirection, first);
	NullableDatum common;

	if (found)
	{
		ExecMaterializeSlot(first);
		common.value = slot_getattr(first, att->attnum, &common.isnull);
		found = !compare || rows_have(scan, other, att, common);
		if (found)
			*value = common.isnull ? NULL : value_text(att, common.value);
	}
	table_endscan(scan);
	ExecDropSingleTupleTableSlot(first);
	ExecDropSingleTupleTableSlot(other);
	table_close(rel, NoLock);
	return found;
}

void
rp_added_value_check(const RpColumn *column, bool known, const char *value)
{
	Relation rel = table_open(column->relation, AccessShareLock);
	bool any = RelationGetNumberOfBlocks(rel) > 0;
	char *here = NULL;

	table_close(rel, NoLock);
	if (any && !known)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("rows of table \"%s.%s\" have no common value for new column \"%s\"",
					   column->schema, column->table, column->name),
				errdetail("The table was empty on the node that added the column with a "
						  "default that differs for each row."),
				errhint("Add the column to the table on this node as the other node has it, "
						"and fill it. Replication then continues automatically."));
	if (any && rp_added_value_read(column, false, &here) &&
		strcmp(here ? here : "", value ? value : "") != 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("rows of table \"%s.%s\" would get another value in new column \"%s\" here",
					   column->schema, column->table, column->name),
				errdetail("Its default differs between the nodes."),
				errhint(
					"Let the functions of the default return the same here as on the other node. "
					"Replication then continues automatically."));
}

/* Return whether an index uses a column or the whole row, also in an expression or a predicate. */
static bool
index_uses(Oid index, AttrNumber column)
{
	static const AttrNumber trees[] = {Anum_pg_index_indexprs, Anum_pg_index_indpred};
	HeapTuple row = SearchSysCacheCopy1(INDEXRELID, ObjectIdGetDatum(index));
	Form_pg_index form = (Form_pg_index) GETSTRUCT(row);
	Bitmapset *used = NULL;

	for (int i = 0; i < form->indnatts; i++)
	{
		if (form->indkey.values[i] == column)
			return true;
	}
	for (size_t i = 0; i < lengthof(trees); i++)
	{
		bool isnull;
		Datum tree = SysCacheGetAttr(INDEXRELID, row, trees[i], &isnull);

		if (!isnull)
			pull_varattnos(stringToNode(TextDatumGetCString(tree)), 1, &used);
	}
	return bms_is_member(column - FirstLowInvalidHeapAttributeNumber, used) ||
		   bms_is_member(InvalidAttrNumber - FirstLowInvalidHeapAttributeNumber, used);
}

/* The command that has added a column has built its indexes with this node's own value. */
static void
indexes_rebuild(const RpColumn *column)
{
	Relation rel = table_open(column->relation, NoLock);
	const ListCell *cell;

	foreach(cell, RelationGetIndexList(rel))
	{
		RpOwner before;

		if (!get_index_isvalid(lfirst_oid(cell)) || !index_uses(lfirst_oid(cell), column->number))
			continue;
		rp_owner_begin_statement(rel->rd_rel->relowner, &before);
		rp_index_reindex(lfirst_oid(cell));
		rp_owner_end(&before);
		CommandCounterIncrement();
	}
	table_close(rel, NoLock);
}

void
rp_added_value_take_over(const RpColumn *column, const char *value)
{
	Relation rel = table_open(column->relation, AccessExclusiveLock);
	RpOwner before;

	rp_owner_begin(rp_table_owner(column->relation), &before);
	(void) rp_fill_check(TupleDescAttr(RelationGetDescr(rel), column->number - 1), value);
	table_close(rel, NoLock);
	SetAttrMissing(column->relation, pstrdup(column->name), pstrdup(value));
	rp_owner_end(&before);
	CommandCounterIncrement();
	indexes_rebuild(column);
}
