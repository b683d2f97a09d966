/*
 * reload.c
 *	  ALTER TABLE commands whose resulting rows are sent, because other nodes cannot compute them.
 *
 * late_rows/rewrite.c says which commands these are. The table is drained first (closure/), so no
 * older row can arrive afterwards. The command is then followed by a TRUNCATE and by an insert for
 * each row. To versions, conflict handlers and merges, these are ordinary changes. Other nodes
 * empty the table even before they run the command (run/reloaded.c).
 *
 * Only the result of a command shows for certain what it needs. But by then it has locked the
 * table, and a late row that a precaution has left out makes it fail. So the tables are drained
 * before, as far as the text shows the need.
 *
 * Called by publish.c.
 */
#include "postgres.h"

#include "access/relation.h"
#include "catalog/namespace.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "conflict/handlers.h"
#include "query/catalog.h"
#include "schema/closure/closed_tables.h"
#include "schema/closure/drain.h"
#include "schema/closure/writers.h"
#include "schema/late_rows/rewrite.h"
#include "schema/send/reload.h"
#include "support/attempt.h"
#include "tables/excluded.h"
#include "tables/replica_identity.h"
#include "tables/tables.h"

/* What a command needs. The lists contain OIDs of tables. */
typedef struct Needs
{
	const RpOutgoing *command;
	Oid named;
	List *drained;
	List *reloaded;
} Needs;

static void needs_foresee(void *needs);
static void needs_make(Needs *needs, const List *alterations);
static List *referencing_tables(const Node *statement, Oid table);
static bool has_other_writers(RpNode *node, Oid table);
static void sole_copy_required(RpNode *node, Oid table);
static void needs_drain(const Needs *needs);
static void rules_check(Oid table);

static RpTableCommand
table_command(const RpOutgoing *command, List *tables)
{
	return (RpTableCommand) {command->statement, command->role, command->settings, command->before,
							 tables};
}

void
rp_table_reload_prepare(const RpOutgoing *command)
{
	Needs needs = {command};

	/* the server reports the errors of the command itself */
	if (rp_alteration_is_possible(command->statement) && !XactReadOnly &&
		rp_attempt_catch_lasting(needs_foresee, &needs))
		needs_drain(&needs);
}

/* Callback of rp_attempt_catch_lasting(). */
static void
needs_foresee(void *arg)
{
	Needs *needs = arg;
	RangeVar *name = castNode(AlterTableStmt, needs->command->statement)->relation;
	RpTableCommand command = table_command(needs->command, NIL);

	needs->named = RangeVarGetRelid(name, NoLock, true);
	if (!OidIsValid(needs->named) || !has_privs_of_role(GetUserId(), rp_table_owner(needs->named)))
		return;
	command.relations =
		name->inh ? find_all_inheritors(needs->named, NoLock, NULL) : list_make1_oid(needs->named);
	needs_make(needs, rp_alterations_foresee(&command));
}

void
rp_table_reload_choose(RpOutgoing *command)
{
	RpTableCommand done = table_command(command, command->touched.relations);
	Oid unlogged = command->touched.unlogged;
	Needs needs = {command};
	const ListCell *cell;

	if (rp_alteration_is_possible(command->statement))
		needs_make(&needs, rp_alterations_find(&done, command->has_written));
	needs_drain(&needs);
	/* after SET LOGGED. Other nodes have sent no rows for it */
	if (rp_table_is_replicated(unlogged) && rp_table_has_pages(unlogged))
	{
		sole_copy_required(command->node, unlogged);
		needs.reloaded = lappend_oid(needs.reloaded, unlogged);
	}
	if (command->has_written && needs.reloaded == NIL)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate a rewrite of an unlogged table that writes to a "
					   "replicated one"),
				errdetail("Each node would call the function again."),
				errhint("Add a column without a default, set the default, and fill the existing "
						"rows with UPDATE."));
	foreach(cell, needs.reloaded)
		rules_check(lfirst_oid(cell));
	command->reloaded = needs.reloaded;
}

/* Fill in the lists. alterations: RpAlteration *. */
static void
needs_make(Needs *needs, const List *alterations)
{
	RpNode *node = needs->command->node;
	const ListCell *cell;

	foreach(cell, alterations)
	{
		const RpAlteration *alteration = lfirst(cell);
		RpRowsNeed need = rp_alteration_need(alteration);
		Oid table = alteration->table;

		if (need == RP_NEEDS_RELOAD ||
			(need == RP_NEEDS_FINAL_VALUES && has_other_writers(node, table)))
			needs->reloaded =
				list_concat_unique_oid(list_append_unique_oid(needs->reloaded, table),
									   referencing_tables(needs->command->statement, table));
		else if (need == RP_NEEDS_DRAIN)
			needs->drained = lappend_oid(needs->drained, table);
	}
	needs->drained = list_concat_unique_oid(needs->drained, needs->reloaded);
}

/*
 * Return the tables whose foreign keys refer to a column that gets another type. The server checks
 * these keys again. On other nodes, that succeeds only if both tables are empty.
 */
static List *
referencing_tables(const Node *statement, Oid table)
{
	static const char sql[] =
		"SELECT DISTINCT coalesce(t.relid, conrelid)::oid FROM pg_constraint"
		" LEFT JOIN pg_partition_tree(conrelid) t ON true"
		" WHERE contype = 'f' AND confrelid = $1 AND $2 = ANY (confkey) AND isleaf IS NOT FALSE";
	MemoryContext caller = CurrentMemoryContext;
	List *tables = NIL;
	ListCell *cell;

	foreach(cell, rp_command_redefined_columns(statement))
	{
		RpArg args[] = {rp_arg_oid(table), rp_arg_int4(get_attnum(table, strVal(lfirst(cell))))};
		RpCatalog catalog;
		List *found;

		rp_catalog_open(&catalog);
		found = rp_column_oids(rp_catalog_run(sql, SPI_OK_SELECT, args, lengthof(args)), caller);
		rp_catalog_close(&catalog);
		tables = list_concat(tables, found);
	}
	foreach(cell, tables)
	{
		if (!rp_table_is_replicated(lfirst_oid(cell)))
			tables = foreach_delete_current(tables, cell);
	}
	return tables;
}

/* Return whether rows of other nodes can arrive for a table. */
static bool
has_other_writers(RpNode *node, Oid table)
{
	return rp_table_is_shared(node, table) && rp_other_writers(node) != NIL;
}

/* ERROR if other nodes can have rows of their own in a table that was unlogged. */
static void
sole_copy_required(RpNode *node, Oid table)
{
	if (!rp_table_is_uncommitted(table) && rp_other_writers(node) != NIL)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate the rows that unlogged table \"%s\" has",
					   get_rel_name(table)),
				errdetail("Each node has its own rows in that table."),
				errhint("Create another table, and copy the rows that you need with INSERT. Then "
						"drop this one, and rename the other one."));
}

/* ERROR if some rows of a table are not in it on this node. The other nodes would lose them. */
static void
rows_required(Oid table)
{
	RpArg arg = rp_arg_oid(table);

	if (rp_table_aside(table) != RP_NOT_ASIDE)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot compute new values for table \"%s\" on this node",
					   get_rel_name(table)),
				errdetail("This node does not have its rows."),
				errhint("Run the command on a node that has them: see replp2p.placements."));
	if (rp_catalog_execute("SELECT FROM replp2p.displaced_rows WHERE relation = $1 LIMIT 1",
						   SPI_OK_SELECT, &arg, 1) > 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot rewrite table \"%s\" while it has displaced rows",
					   get_rel_name(table)),
				errdetail("The command would not see these rows."),
				errhint("Resolve the rows in replp2p.displaced first: see replp2p.lost_work, or "
						"call replp2p.discard_displaced()."));
}

/* Drain the tables that other nodes can write. A late row may be displaced, so check afterwards. */
static void
needs_drain(const Needs *needs)
{
	RpNode *node = needs->command->node;
	List *tables = NIL;
	const ListCell *cell;

	foreach(cell, needs->drained)
	{
		if (has_other_writers(node, lfirst_oid(cell)))
			tables = lappend_oid(tables, lfirst_oid(cell));
	}
	/* writers of a partitioned table must wait before they lock it */
	if (tables != NIL)
		rp_tables_drain(node, OidIsValid(needs->named) ? lcons_oid(needs->named, tables) : tables);
	foreach(cell, needs->reloaded)
		rows_required(lfirst_oid(cell));
}

/* ERROR if the conflict handler or a merge of a table does not fit its new form. */
static void
rules_check(Oid table)
{
	Relation rel = relation_open(table, NoLock);
	const Bitmapset *key = rp_relation_key(rel);
	const ListCell *cell;

	relation_close(rel, NoLock);
	if (key == NULL)
		rp_rewrite_refuse_key(table);
	foreach(cell, rp_merged_columns(table))
	{
		AttrNumber column = (AttrNumber) lfirst_oid(cell);

		if (bms_is_member(column, key) || !rp_type_is_mergeable(get_atttype(table, column)))
			ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("column \"%s\" of table \"%s\" has a merge, so it must stay a number "
						   "outside of the key",
						   get_attname(table, column, false), get_rel_name(table)),
					errhint("Set its merge to none with replp2p.set_column_merge() first."));
	}
}
