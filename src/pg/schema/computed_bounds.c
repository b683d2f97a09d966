/*
 * computed_bounds.c
 *	  Bounds of partitions that a command computes.
 *
 * The server evaluates any expression in FOR VALUES once, even a volatile one. So the origin sends
 * the result, and other nodes put it into the parse tree. They read it with the settings of the
 * command. So it is written with these, too, except where that would lose something.
 *
 * Called by outgoing.c for commands of this node, and by run/adapt.c for commands of other nodes.
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "query/published.h"
#include "schema/command.h"
#include "schema/computed_bounds.h"
#include "support/pinned_settings.h"
#include "support/texts.h"

/* Return the bounds in a statement, in the order of their partitions: PartitionBoundSpec *. */
static List *
bounds_of(Node *statement)
{
	PartitionBoundSpec *bound = NULL;
	List *bounds = NIL;
	ListCell *cell;

	if (IsA(statement, CreateStmt) || IsA(statement, CreateForeignTableStmt))
		bound = ((CreateStmt *) statement)->partbound;
	foreach(cell, IsA(statement, AlterTableStmt) ? ((AlterTableStmt *) statement)->cmds : NIL)
	{
		if (lfirst_node(AlterTableCmd, cell)->subtype == AT_AttachPartition)
			bound = castNode(PartitionCmd, lfirst_node(AlterTableCmd, cell)->def)->bound;
	}
	foreach(cell,
			IsA(statement, CreateSchemaStmt) ? ((CreateSchemaStmt *) statement)->schemaElts : NIL)
		bounds = list_concat(bounds, bounds_of(lfirst(cell)));
	return bound != NULL ? list_make1(bound) : bounds;
}

bool
rp_computes_bounds(Node *statement)
{
	ListCell *cell;
	ListCell *value;

	foreach(cell, bounds_of(statement))
	{
		const PartitionBoundSpec *bound = lfirst(cell);

		foreach(value, list_concat(list_concat_copy(bound->lowerdatums, bound->upperdatums),
								   bound->listdatums))
		{
			/* the parser takes MINVALUE and MAXVALUE for columns */
			if (!IsA(lfirst(value), A_Const) && !IsA(lfirst(value), ColumnRef))
				return true;
		}
	}
	return false;
}

Datum
rp_computed_bounds(Node *statement, const List *relations)
{
	int level = NewGUCNestLevel();
	List *texts = NIL;
	const ListCell *cell;

	rp_setting_override("standard_conforming_strings", "on");
	rp_setting_override("DateStyle", "ISO");
	rp_setting_override("extra_float_digits", "3");
	foreach(cell, relations)
	{
		Datum relation = ObjectIdGetDatum(lfirst_oid(cell));
		HeapTuple tuple = SearchSysCacheCopy1(RELOID, relation);
		bool isnull = true;
		Datum bound =
			tuple != NULL ? SysCacheGetAttr(RELOID, tuple, Anum_pg_class_relpartbound, &isnull) : 0;

		if (!isnull)
			texts = lappend(texts,
							TextDatumGetCString(DirectFunctionCall2(pg_get_expr, bound, relation)));
	}
	AtEOXact_GUC(false, level);
	if (list_length(texts) != list_length(bounds_of(statement)) ||
		(!Array_nulls && strstr(rp_texts_join(texts), "NULL") != NULL))
		ereport(
			ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			errmsg("cannot replicate the computed bound of a partition"),
			errhint(
				"Create each partition by a command of its own, with array_nulls set to \"on\"."));
	return rp_texts_array(texts);
}

void
rp_computed_bounds_put(Node *statement, Datum values)
{
	const List *texts = rp_texts_list(values);
	const List *bounds = bounds_of(statement);
	int level = NewGUCNestLevel();

	if (list_length(texts) != list_length(bounds))
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("a schema change lacks the bound of a partition"), errhint(RP_SENDER_HINT));
	rp_setting_override("standard_conforming_strings", "on");
	for (int i = 0; i < list_length(bounds); i++)
	{
		const RawStmt *raw = rp_command_parse(
			psprintf("CREATE TABLE t PARTITION OF p %s", (char *) list_nth(texts, i)));

		*list_nth_node(PartitionBoundSpec, bounds, i) = *castNode(CreateStmt, raw->stmt)->partbound;
	}
	AtEOXact_GUC(false, level);
}
