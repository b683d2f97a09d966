/*
 * rewrite.c
 *	  ALTER TABLE commands that rewrite a table.
 *
 * These commands run on each node, and must produce the same rows everywhere. So a row that arrives
 * later must be convertible (using.c), and values that differ from row to row need a key, by which
 * they are sent (apply/column_values.c). On an empty table any command is allowed, but with a
 * warning: the same migration would fail in production, and another node may be writing the first
 * row.
 *
 * The rows get a new xmin, by which apply cannot find their versions any more. It finds these in
 * the logs instead (translate.c). That is not possible where versions are kept in other ways: in
 * tables with conflict handlers, merges or displaced rows.
 *
 * Called by the event trigger function in guard/rewrite.c, and by receive.c.
 */
#include "postgres.h"

#include "access/table.h"
#include "optimizer/optimizer.h"
#include "rewrite/rewriteHandler.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "query/catalog.h"
#include "rights/owner.h"
#include "schema/late_rows/rewrite.h"
#include "schema/late_rows/using.h"
#include "tables/excluded.h"
#include "tables/replicated.h"
#include "tables/tables.h"

/* The end of a message that is only a warning. */
#define ONCE(level) ((level) == ERROR ? "" : " once it has rows")

static void added_column_check(int level, const RpTableCommand *command, const RpColumns *before,
							   const RpColumns *now, const RpColumn *column);
static void conversion_check(int level, const RpTableCommand *command, const RpColumns *before,
							 const RpColumn *column);

void
rp_rewrite_check(const RpTableCommand *command, Oid relid, bool has_rows)
{
	RpTableCommand table = *command;
	int level = has_rows ? ERROR : WARNING;
	RpCatalog catalog;
	RpColumns before;
	RpColumns now;

	table.relations = list_make1_oid(relid);
	table.schemas = NIL;
	rp_catalog_open(&catalog);
	rp_columns_read(&table, &before, &now);
	for (uint64 i = 0; i < before.n; i++)
		conversion_check(level, command, &before, &before.columns[i]);
	for (uint64 i = 0; i < now.n; i++)
	{
		if (now.columns[i].number > before.columns[before.n - 1].number)
			added_column_check(level, command, &before, &now, &now.columns[i]);
	}
	rp_catalog_close(&catalog);
	if (rp_table_has_other_versions(relid))
		ereport(level, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot rewrite table \"%s\" while it is replicated%s", get_rel_name(relid),
					   ONCE(level)),
				errdetail("A rewrite would lose the versions of its rows, because the table has a "
						  "conflict handler, a column merge or displaced rows."),
				errhint("Add a new column and fill it with UPDATE. "
						"If the table has a conflict handler, you can also set handler "
						"last_writer_wins first. A merge that was ended or dropped counts until "
						"all members have confirmed that."));
}

/* Return whether a command has SET DEFAULT for a column. */
static bool
sets_default(const Node *statement, const char *column)
{
	const ListCell *cell;

	foreach(cell, IsA(statement, AlterTableStmt) ? ((const AlterTableStmt *) statement)->cmds : NIL)
	{
		const AlterTableCmd *part = lfirst(cell);

		if (part->subtype == AT_ColumnDefault && part->def != NULL &&
			strcmp(part->name, column) == 0)
			return true;
	}
	return false;
}

/* As the server does, ask after planning: that adds the default arguments of functions. */
static bool
default_is_mutable(Relation rel, AttrNumber attnum)
{
	Expr *value = (Expr *) build_column_default(rel, attnum);
	RpOwner before;
	bool is_mutable;

	if (value == NULL)
		return false;
	rp_owner_begin(rel->rd_rel->relowner, &before);
	is_mutable = contain_mutable_functions((Node *) expression_planner(value));
	rp_owner_end(&before);
	return is_mutable;
}

RpAddedValues
rp_added_values(const RpTableCommand *command, const RpColumn *column, bool is_rewritten)
{
	Relation rel = table_open(column->relation, NoLock);
	Form_pg_attribute att = TupleDescAttr(RelationGetDescr(rel), column->number - 1);
	/* the catalog no longer shows the default that the rows get */
	bool is_replaced = sets_default(command->statement, column->name);
	RpAddedValues values = RP_ADDED_UNSTORED;

	/* a rewrite stores each node's own missing value in the rows */
	if (!att->attgenerated && (is_rewritten || !(att->atthasmissing || is_replaced)))
	{
		/* during the command, an identity column does not own its sequence yet */
		if (att->attidentity || is_replaced || default_is_mutable(rel, column->number))
			values = RP_ADDED_VARYING;
		else if (is_rewritten && build_column_default(rel, column->number) != NULL)
			values = RP_ADDED_CONSTANT;
	}
	table_close(rel, NoLock);
	return values;
}

/* Each node runs the rewrite, and would make these writes in addition to those that it is sent. */
void
rp_rewrite_refuse_write(Oid relid)
{
	/* the new heap that the server builds is visible to its own transaction only */
	if (rp_table_refusal(relid, rp_never_replicated) == NULL &&
		get_rel_namespace(relid) != rp_schema_oid() && !rp_table_is_excluded(relid) &&
		rp_catalog_execute("SELECT FROM pg_class WHERE relrewrite <> 0", SPI_OK_SELECT, NULL, 0) >
			0)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate a rewrite that calls a function that writes to table "
					   "\"%s\"",
					   get_rel_name(relid)),
				errdetail("Each node would call the function again."),
				errhint("Add a column without a default, set the default, and fill the existing "
						"rows with UPDATE."));
}

void
rp_rewrite_refuse_logged(const AlterTableStmt *statement, Oid relid)
{
	ListCell *cell;

	foreach(cell, statement->cmds)
	{
		if (lfirst_node(AlterTableCmd, cell)->subtype == AT_SetLogged)
			ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("cannot replicate the rows that unlogged table \"%s\" has",
						   get_rel_name(relid)),
					errdetail("They exist on this node only."),
					errhint("Create another table, copy the rows with INSERT, drop this one, and "
							"rename the other one. If you do not need the rows, run TRUNCATE on "
							"all nodes first."));
	}
}

void
rp_rewrite_refuse_local_rows(Oid relid)
{
	/* the rewrite has left out the deleted rows */
	if (OidIsValid(relid) && get_rel_persistence(relid) == RELPERSISTENCE_PERMANENT &&
		!rp_table_is_excluded(relid) && rp_table_has_pages(relid))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot replicate the rows that unlogged table \"%s\" has",
					   get_rel_name(relid)),
				errdetail("They exist on this node only."), rp_errtable(relid));
}

void
rp_rewrite_refuse_key(Oid relid)
{
	if (rp_table_has_other_versions(relid))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replace the key of table \"%s\" while it is replicated",
					   get_rel_name(relid)),
				errdetail("The table has a conflict handler, a column merge or displaced rows, "
						  "which refer to its rows by the key."),
				errhint("Set conflict handler last_writer_wins, remove the merges, and delete the "
						"displaced rows. Then replace the key."));
}

/*
 * Nodes do not send generated columns. A row in transit would have a value in this column on its
 * origin only.
 */
void
rp_rewrite_refuse_stored(Oid relid, const char *column)
{
	ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			errmsg("cannot replicate DROP EXPRESSION for column \"%s\" of table \"%s\"", column,
				   get_rel_name(relid)),
			errdetail("Rows that other nodes are writing now would lack a value in this column."),
			errhint("Add a new column, fill it with UPDATE, drop the generated one, and rename the "
					"new one."));
}

/* Report an added column whose values differ for each row, and cannot be sent. */
static void
added_column_check(int level, const RpTableCommand *command, const RpColumns *before,
				   const RpColumns *now, const RpColumn *column)
{
	bool is_aside = rp_table_aside(column->relation) != RP_NOT_ASIDE;

	if ((rp_columns_keep_key(before, now) && !is_aside) ||
		rp_added_values(command, column, true) != RP_ADDED_VARYING)
		return;
	ereport(level, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			errmsg("cannot add column \"%s\" with a volatile default to replicated table \"%s\"%s",
				   column->name, column->table, ONCE(level)),
			is_aside
				? errdetail("This node does not have its rows.")
				: errdetail(
					  "Other nodes need a key to find the row for each value, and the command must "
					  "not change that key."),
			is_aside
				? errhint("Run the command on a node that has them: see replp2p.placements.")
				: errhint(
					  "Add the column without a default, set the default with ALTER TABLE ... "
					  "ALTER COLUMN ... SET DEFAULT, and fill the existing rows with UPDATE. "
					  "For an identity column, fill it from a sequence, and then use ADD GENERATED "
					  "and setval()."));
}

/* Report a column whose values cannot be converted when they arrive later. */
static void
conversion_check(int level, const RpTableCommand *command, const RpColumns *before,
				 const RpColumn *column)
{
	const RpUsing *using = rp_using_read(command, before, column);

	if (using != NULL && using->obstacle != NULL)
		ereport(level, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate the conversion of column \"%s\" of table \"%s\"%s",
					   column->name, column->table, ONCE(level)),
				errdetail_internal("%s", using->obstacle),
				errhint("Add a new column, fill it by UPDATE, drop the old one, and rename the new "
						"one."));
}

bool
rp_table_has_other_versions(Oid relid)
{
	RpArg args[] = {rp_arg_oid(relid)};

	return rp_catalog_execute("SELECT FROM replp2p.table_handlers"
							  " WHERE relation = $1 AND setting NOT IN ('last_writer_wins', 'none')"
							  " UNION ALL SELECT FROM replp2p.displaced_rows WHERE relation = $1",
							  SPI_OK_SELECT, args, lengthof(args)) > 0;
}
