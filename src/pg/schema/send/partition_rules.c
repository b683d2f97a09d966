/*
 * partition_rules.c
 *	  Gives a new partition its conflict handler and its merges.
 *
 * The node that runs the command sets the rules in the same transaction, as a user could. So other
 * nodes decide nothing, and get the rules before any later write to the partition.
 *
 * A new partition gets each rule of its parent, or the command fails. For the handler or a column
 * for which it has no rule then, it gets the one that all its siblings share. These are the other
 * tables with rows and a key below the nearest ancestor that has any. So the first month of a new
 * year follows the months of the earlier years.
 *
 * A partition that is unlogged, or has no key, can have no rule. It counts as new when ALTER TABLE
 * changes that. ALTER TABLE ONLY does not count: that is how pg_dump adds keys, and a partition of
 * a dump must get the rules that it had.
 *
 * A detached table keeps its rules, except a function that takes the rows of its former parent.
 *
 * Called by publish.c.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/partition.h"
#include "catalog/pg_inherits.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"

#include "conflict/handler_function.h"
#include "conflict/rules.h"
#include "node/status/protocol.h"
#include "query/catalog.h"
#include "schema/late_rows/columns.h"
#include "schema/send/partition_rules.h"
#include "tables/replicated.h"

static Oid fitted_partition(const RpOutgoing *command);
static bool has_key(Oid table, CommandId before);
static void rules_inherit(RpRules *rules, Oid partition);
static List *shared_rules(const RpRules *rules, Oid partition, const List *tree);
static void functions_forget(RpRules *rules, Oid detached);

void
rp_partition_rules_follow(const RpOutgoing *command)
{
	List *tables = list_copy(command->touched.inheriting);
	Oid fitted = fitted_partition(command);
	RpRules rules;
	ListCell *cell;

	if (OidIsValid(fitted))
		tables = list_append_unique_oid(tables, fitted);
	if (tables == NIL)
		return;
	rules = rp_rules_read(command->node);
	foreach(cell, tables)
		(get_rel_relispartition(lfirst_oid(cell)) ? rules_inherit
												  : functions_forget)(&rules, lfirst_oid(cell));
}

List *
rp_rule_tree(Oid table, LOCKMODE mode)
{
	List *tree = get_rel_relkind(table) == RELKIND_PARTITIONED_TABLE
					 ? find_all_inheritors(table, mode, NULL)
					 : list_make1_oid(table);
	ListCell *cell;

	foreach(cell, tree)
	{
		if (rp_table_refusal(lfirst_oid(cell), rp_never_replicated_reason) != NULL)
			tree = foreach_delete_current(tree, cell);
	}
	return tree;
}

/* Return the partition that ALTER TABLE has made logged or has given a key; else InvalidOid. */
static Oid
fitted_partition(const RpOutgoing *command)
{
	const AlterTableStmt *alter = (const AlterTableStmt *) command->statement;
	Oid table =
		IsA(alter, AlterTableStmt) ? RangeVarGetRelid(alter->relation, NoLock, true) : InvalidOid;

	if (get_rel_relkind(table) != RELKIND_RELATION || !get_rel_relispartition(table))
		return InvalidOid;
	if (table == command->touched.unlogged ||
		(alter->relation->inh && !has_key(table, command->before) &&
		 has_key(table, InvalidCommandId)))
		return table;
	return InvalidOid;
}

/* Return whether a table had a key before a command; InvalidCommandId means now. Takes no lock. */
static bool
has_key(Oid table, CommandId before)
{
	RpArg args[] = {rp_arg_oid(table)};
	RpCatalog catalog;
	bool found;

	rp_catalog_open(&catalog);
	rp_columns_snapshot_push(before);
	found = rp_catalog_run_in(GetActiveSnapshot(),
							  "SELECT FROM pg_index WHERE indrelid = $1 AND indimmediate"
							  " AND (indisprimary OR indisreplident)",
							  SPI_OK_SELECT, args, lengthof(args)) > 0;
	PopActiveSnapshot();
	rp_catalog_close(&catalog);
	return found;
}

/* Error context callback: the client has not asked for a rule. */
static void
inherit_context(void *partition)
{
	errcontext("giving partition \"%s\" the conflict handler and merges of its parent or siblings",
			   (const char *) partition);
}

/* Return whether a table takes a rule of its siblings. Their functions may not take its rows. */
static bool
takes_shared(const RpRules *rules, Oid table, const RpRule *rule)
{
	return get_rel_relkind(table) == RELKIND_RELATION &&
		   rp_rule_find(rp_rules_of(rules, table), rule->column) == NULL &&
		   has_key(table, InvalidCommandId) &&
		   (rule->function[0] == '\0' ||
			OidIsValid(rp_handler_function_named(rule->function, table)));
}

/* Set the rules of a new partition, and of its own partitions. */
static void
rules_inherit(RpRules *rules, Oid partition)
{
	ErrorContextCallback context = {error_context_stack, inherit_context, get_rel_name(partition)};
	List *tree = rp_rule_tree(partition, NoLock);
	List *inherited = rp_rules_of(rules, get_partition_parent(partition, true));
	List *shared = shared_rules(rules, partition, tree);
	ListCell *table;
	ListCell *rule;

	error_context_stack = &context;
	foreach(table, tree)
	{
		foreach(rule, inherited)
			(void) rp_rule_set(rules, lfirst_oid(table), lfirst(rule), InvalidOid);
		foreach(rule, shared)
		{
			if (takes_shared(rules, lfirst_oid(table), lfirst(rule)))
				(void) rp_rule_set(rules, lfirst_oid(table), lfirst(rule), InvalidOid);
		}
	}
	error_context_stack = context.previous;
}

/* Return the rules in both lists. This changes the first one. */
static List *
rules_intersect(List *shared, const List *others)
{
	ListCell *cell;

	foreach(cell, shared)
	{
		if (!rp_rule_holds(others, lfirst(cell)))
			shared = foreach_delete_current(shared, cell);
	}
	return shared;
}

/* Return the rules that the siblings of a partition share. The tables in `tree` are its own. */
static List *
shared_rules(const RpRules *rules, Oid partition, const List *tree)
{
	List *shared = NIL;
	ListCell *ancestor;
	ListCell *cell;

	foreach(ancestor, get_partition_ancestors(partition))
	{
		foreach(cell, list_difference_oid(rp_rule_tree(lfirst_oid(ancestor), NoLock), tree))
		{
			const List *own = rp_rules_of(rules, lfirst_oid(cell));

			if (get_rel_relkind(lfirst_oid(cell)) != RELKIND_RELATION ||
				(own == NIL && !has_key(lfirst_oid(cell), InvalidCommandId)))
				continue;
			shared = shared == NIL ? list_copy(own) : rules_intersect(shared, own);
			if (shared == NIL)
				return NIL;
		}
		if (shared != NIL)
			break;
	}
	return shared;
}

/* Set the default handler for the tables of a detached tree that have lost their function. */
static void
functions_forget(RpRules *rules, Oid detached)
{
	RpRule plain = rp_protocol_group(rules->node) >= P2P_PROTOCOL_SHAPES
					   ? (RpRule) {.setting = "by_statement"}
					   : (RpRule) {.setting = "last_writer_wins"};
	ListCell *cell;

	foreach(cell, rp_rule_tree(detached, NoLock))
	{
		const RpRule *handler = rp_rule_find(rp_rules_of(rules, lfirst_oid(cell)), "");

		if (handler == NULL || handler->function[0] == '\0' ||
			OidIsValid(rp_handler_function_named(handler->function, lfirst_oid(cell))))
			continue;
		ereport(NOTICE,
				errmsg("table \"%s\" now has the conflict handler %s",
					   get_rel_name(lfirst_oid(cell)), plain.setting),
				errdetail("Function %s does not take its rows.", handler->function));
		(void) rp_rule_set(rules, lfirst_oid(cell), &plain, InvalidOid);
	}
}
