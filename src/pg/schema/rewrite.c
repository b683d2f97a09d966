/*
 * rewrite.c
 *	  ALTER TABLE commands that write every row again.
 *
 * They run on each node, and each must come to the same rows. So a column must not get a value that
 * differs from row to row, and a value of an earlier row that arrives later must be convertible
 * without the rest of its row (rows/conversion.c).
 *
 * The rows get a new xmin, by which apply cannot find their versions any more. It finds these in the
 * logs instead (translate.c). That is not possible where versions are kept in other ways: in tables
 * with conflict handlers, merges or displaced rows.
 *
 * Called by the event trigger function in sql/tables.c.
 */
#include "postgres.h"

#include "access/table.h"
#include "optimizer/optimizer.h"
#include "rewrite/rewriteHandler.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "schema/rewrite.h"
#include "support/catalog.h"

static void added_column_check(Relation rel, const ColumnDef *column);
static bool converts_alone(const AlterTableCmd *part);
static bool has_other_versions(Oid relid);

void
rp_rewrite_check(const AlterTableStmt *statement, Oid relid)
{
	Relation	rel = table_open(relid, NoLock);	/* the command has locked it */
	ListCell   *cell;

	foreach(cell, statement->cmds)
	{
		const AlterTableCmd *part = lfirst(cell);

		if (part->subtype == AT_AddColumn)
			added_column_check(rel, castNode(ColumnDef, part->def));
		if (part->subtype == AT_AlterColumnType && !converts_alone(part))
			ereport(ERROR,
					(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					 errmsg("cannot replicate the conversion of column \"%s\" of table \"%s\"",
							part->name, RelationGetRelationName(rel)),
					 errdetail("USING can be a cast of the column itself, and nothing else."),
					 errhint("Add a new column, fill it by UPDATE, drop the old one, and rename the new one.")));
	}
	if (has_other_versions(relid))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot rewrite table \"%s\" while it is replicated", RelationGetRelationName(rel)),
				 errdetail("A rewrite would lose the versions of its rows, because the table has a conflict handler, a column merge or displaced rows."),
				 errhint("Add a new column and fill it with UPDATE. If the table has a conflict handler, you can also set handler last_writer_wins first."
						 " A merge that was ended or dropped counts until all members have confirmed that.")));
	table_close(rel, NoLock);
}

void
rp_rewrite_refuse_logged(const AlterTableStmt *statement, Oid relid)
{
	ListCell   *cell;

	foreach(cell, statement->cmds)
	{
		if (lfirst_node(AlterTableCmd, cell)->subtype == AT_SetLogged)
			ereport(ERROR,
					(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					 errmsg("cannot replicate the rows that unlogged table \"%s\" has", get_rel_name(relid)),
					 errdetail("They exist on this node only."),
					 errhint("Create another table, copy the rows with INSERT, drop this one, and rename the other one. If you do not need the rows, run TRUNCATE on all nodes first.")));
	}
}

void
rp_rewrite_refuse_key(Oid relid)
{
	if (has_other_versions(relid))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot replace the key of table \"%s\" while it is replicated", get_rel_name(relid)),
				 errdetail("The table has a conflict handler, a column merge or displaced rows, which refer to its rows by the key."),
				 errhint("Set conflict handler last_writer_wins, remove the merges, and delete the displaced rows. Then replace the key.")));
}

/* Nodes do not send generated columns. A row that is on its way would have a value there on its own node only. */
void
rp_rewrite_refuse_stored(Oid relid, const char *column)
{
	ereport(ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg("cannot replicate DROP EXPRESSION for column \"%s\" of table \"%s\"", column, get_rel_name(relid)),
			 errdetail("Rows that other nodes are writing now would lack a value in this column."),
			 errhint("Add a new column, fill it with UPDATE, drop the generated one, and rename the new one.")));
}

/* ERROR if each existing row would get another value in an added column. */
static void
added_column_check(Relation rel, const ColumnDef *column)
{
	AttrNumber	attnum = get_attnum(RelationGetRelid(rel), column->colname);
	Node	   *value;
	const char *hint = "Add the column without a default, set the default with ALTER TABLE ... ALTER COLUMN ... SET DEFAULT, and fill the existing rows with UPDATE.";

	if (attnum <= 0 || TupleDescAttr(RelationGetDescr(rel), attnum - 1)->attgenerated != '\0')
		return;
	if (TupleDescAttr(RelationGetDescr(rel), attnum - 1)->attidentity == '\0')
	{
		value = build_column_default(rel, attnum);
		/* as the server does, after planning: that adds the default arguments of functions */
		if (value == NULL || !contain_mutable_functions((Node *) expression_planner((Expr *) value)))
			return;
	}
	else
		hint = "Add the column as a plain integer, fill the existing rows with UPDATE, and set it NOT NULL. Then run ALTER TABLE ... ALTER COLUMN ... ADD GENERATED ... AS IDENTITY, and setval() for its sequence.";
	ereport(ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg("cannot add column \"%s\" with a volatile default to replicated table \"%s\"",
					column->colname, RelationGetRelationName(rel)),
			 errdetail("Each node would compute other values for the existing rows."),
			 errhint("%s If the table has no key yet, copy its rows into a new table that has one, and exchange the names.", hint)));
}

/* Return whether the new value depends on the old one only, and is what a cast makes of it. */
static bool
converts_alone(const AlterTableCmd *part)
{
	Node	   *expression = castNode(ColumnDef, part->def)->raw_default;
	ColumnRef  *column;

	while (expression != NULL && IsA(expression, TypeCast))
		expression = ((TypeCast *) expression)->arg;
	if (expression == NULL)
		return true;
	if (!IsA(expression, ColumnRef))
		return false;
	column = (ColumnRef *) expression;
	return list_length(column->fields) == 1 && IsA(linitial(column->fields), String) &&
		strcmp(strVal(linitial(column->fields)), part->name) == 0;
}

/* Return whether versions of the table's rows are kept elsewhere, too. */
static bool
has_other_versions(Oid relid)
{
	RpArg		args[] = {rp_arg_oid(relid)};

	return rp_catalog_execute("SELECT FROM replp2p.table_handlers"
							  " WHERE relation = $1 AND setting NOT IN ('last_writer_wins', 'none')"
							  " UNION ALL SELECT FROM replp2p.displaced_rows WHERE relation = $1",
							  SPI_OK_SELECT, args, lengthof(args)) > 0;
}
