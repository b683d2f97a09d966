/*
 * rules.c
 *	  The rules that are in force for each table, and how this node changes one.
 *
 * A change inserts a row into replp2p.handler_changes, which is replicated to all nodes. The same
 * transaction inserts a row into replp2p.table_handlers, which puts the change into effect here
 * (handlers_catalog.c).
 *
 * The table is locked until that transaction ends. The lock conflicts with every write
 * to the table, whether by a client or by the apply worker. The apply worker looks up the handler
 * only after it has locked the table itself. This gives two guarantees:
 *
 *	  - The apply worker never decides a conflict by a stale handler.
 *	  - A transaction that has seen the change has also seen every decision that the apply worker
 *		made here before it, including the decision that a row does not exist.
 *
 * The apply worker also reads local changes from this node's own log, and then it holds no lock on
 * their tables. There it accepts invalidation messages first (versions/own_log.c).
 *
 * A counter and by_column need the old values of every update, so the table gets REPLICA IDENTITY
 * FULL: here at once, and on each other node when it applies the change. The change holds an ACCESS
 * EXCLUSIVE lock meanwhile, so that no update that was logged without old values commits after the
 * change.
 *
 * A partitioned table can have rules, too. They decide no conflict, because apply knows only
 * partitions. Each of these has the same rules as its own.
 *
 * Called by sql/set_handler.c and schema/send/partition_rules.c.
 */
#include "postgres.h"

#include "access/table.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/regproc.h"
#include "utils/rel.h"
#include "utils/timestamp.h"

#include "conflict/handler_function.h"
#include "conflict/rules.h"
#include "node/status/protocol.h"
#include "query/catalog.h"
#include "query/partition_bound.h"
#include "server/compat_values.h"
#include "support/hash_table.h"
#include "tables/placement_label.h"
#include "tables/replica_identity.h"

/* An entry of RpRules.tables. */
typedef struct TableRules
{
	Oid relid;
	List *list;
} TableRules;

static bool is_default(const RpRule *rule);
static void rule_note(RpRules *rules, Oid relid, const RpRule *rule);
static AttrNumber rule_check(Oid relid, const RpRule *rule, Oid function);
static void function_required(Oid function, const char *name, Relation rel);
static AttrNumber column_required(Relation rel, const char *column, RpMergeKind merge);
static void counter_and_custom_refuse(Oid relid, const List *present, const RpRule *rule);
static void placed_refuse(Oid relid, const RpRule *rule);
static void second_key_check(RpNode *node, Oid relid);
static void change_publish(RpHandlerRow *row, Oid relid);

RpRules
rp_rules_read(RpNode *node)
{
	MemoryContext caller = CurrentMemoryContext;
	RpRules rules = {node,
					 rp_hash_make("replp2p rules", caller, 16, sizeof(Oid), sizeof(TableRules))};
	RpCatalog catalog;
	RpHandlerEntry *entries;
	MemoryContext spi;
	uint64 n;

	rp_catalog_open(&catalog);
	entries = rp_handler_entries_read(node, &n);
	spi = MemoryContextSwitchTo(caller);
	/* entries are in version order, so the last one wins */
	for (RpHandlerEntry *entry = entries; entry < entries + n; entry++)
	{
		if (rp_handler_entry_lacks_table(entry) || rp_handler_column_is_dropped(entry))
			continue;
		if (entry->attno > 0) /* it may have been renamed */
			strlcpy(entry->row.column, get_attname(entry->relid, entry->attno, false), NAMEDATALEN);
		rule_note(&rules, entry->relid, &entry->row);
	}
	MemoryContextSwitchTo(spi);
	rp_catalog_close(&catalog);
	return rules;
}

List *
rp_rules_of(const RpRules *rules, Oid relid)
{
	const TableRules *table = hash_search(rules->tables, &relid, HASH_FIND, NULL);

	return table != NULL ? table->list : NIL;
}

RpRule *
rp_rule_find(const List *list, const char *column)
{
	const ListCell *cell;

	foreach(cell, list)
	{
		RpRule *rule = lfirst(cell);

		if (strcmp(rule->column, column) == 0)
			return rule;
	}
	return NULL;
}

bool
rp_rule_holds(const List *list, const RpRule *rule)
{
	const RpRule *present = rp_rule_find(list, rule->column);

	if (present == NULL)
		return is_default(rule);
	return strcmp(present->setting, rule->setting) == 0 &&
		   strcmp(present->function, rule->function) == 0;
}

LOCKMODE
rp_rule_lock_mode(const RpRule *rule)
{
	return rp_handler_needs_old_rows(rule) ? AccessExclusiveLock : ShareRowExclusiveLock;
}

bool
rp_rule_set(RpRules *rules, Oid relid, const RpRule *rule, Oid function)
{
	AttrNumber attno = rule_check(relid, rule, function);
	RpHandlerRow row = *rule;
	RpCatalog catalog;

	if (rp_rule_holds(rp_rules_of(rules, relid), rule))
		return false;
	counter_and_custom_refuse(relid, rp_rules_of(rules, relid), rule);
	placed_refuse(relid, rule);
	if (strcmp(rule->setting, "by_statement") == 0)
		rp_protocol_required(rules->node, P2P_PROTOCOL_SHAPES, "the conflict handler by_statement");
	if (rp_handler_needs_old_rows(rule))
		second_key_check(rules->node, relid);
	rp_catalog_open(&catalog);
	change_publish(&row, relid);
	(void) rp_handler_entry_add(rules->node, &row, relid, attno, NULL);
	if (rp_handler_needs_old_rows(rule))
		(void) rp_replica_identity_set_full(relid);
	rp_catalog_close(&catalog);
	rule_note(rules, relid, rule);
	Assert(rp_rule_holds(rp_rules_of(rules, relid), rule));
	return true;
}

static bool
is_default(const RpRule *rule)
{
	return strcmp(rule->setting, "by_statement") == 0 || strcmp(rule->setting, "none") == 0;
}

/* Replace a rule of a table in memory. */
static void
rule_note(RpRules *rules, Oid relid, const RpRule *rule)
{
	bool found;
	TableRules *table = hash_search(rules->tables, &relid, HASH_ENTER, &found);

	table->list =
		found ? list_delete_ptr(table->list, rp_rule_find(table->list, rule->column)) : NIL;
	if (!is_default(rule))
		table->list = lappend(table->list, memcpy(palloc_object(RpRule), rule, sizeof(RpRule)));
}

/* Lock a table; ERROR unless its definition suits the rule. Return the column of a merge, or 0. */
static AttrNumber
rule_check(Oid relid, const RpRule *rule, Oid function)
{
	Relation rel = table_open(relid, rp_rule_lock_mode(rule));
	AttrNumber attno = 0;
	RpMergeKind merge;

	if (rel->rd_rel->relkind == RELKIND_RELATION && bms_is_empty(rp_relation_key(rel)))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("table \"%s\" has no key by which its rows are found on other nodes",
					   RelationGetRelationName(rel)),
				errhint("Add a primary key; see replp2p.tables."));
	if (rp_merge_kind_by_name(rule->setting, &merge))
		attno = column_required(rel, rule->column, merge);
	else if (rule->function[0] != '\0')
		function_required(OidIsValid(function) ? function
											   : rp_handler_function_named(rule->function, relid),
						  rule->function, rel);
	table_close(rel, NoLock);
	return attno;
}

/* ERROR unless the function can decide conflicts of the table. */
static void
function_required(Oid function, const char *name, Relation rel)
{
	const char *why = rp_handler_function_unfit(function, RelationGetRelid(rel));

	if (why != NULL)
		ereport(ERROR, errcode(ERRCODE_INVALID_FUNCTION_DEFINITION),
				errmsg("function %s cannot decide conflicts of table \"%s\"",
					   OidIsValid(function) ? format_procedure(function) : name,
					   RelationGetRelationName(rel)),
				errdetail_internal("%s", why),
				errhint("Define it as f(older %1$s, newer %1$s, replp2p.conflict) RETURNS "
						"%1$s, IMMUTABLE.",
						format_type_be(rel->rd_rel->reltype)));
}

/* Return whether a table is partitioned by a column. The relcache would run the key's functions. */
static bool
partitions_by(Relation rel, AttrNumber attno)
{
	RpArg args[] = {rp_arg_oid(RelationGetRelid(rel)), rp_arg_int4(attno)};

	return rel->rd_rel->relkind == RELKIND_PARTITIONED_TABLE &&
		   rp_catalog_execute(
			   "SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass"
			   " AND objid = $1 AND objsubid = $2 AND refobjid = $1 AND deptype = 'i'",
			   SPI_OK_SELECT, args, lengthof(args)) > 0;
}

/* Return the number of a column; ERROR if this merge does not support the column. */
static AttrNumber
column_required(Relation rel, const char *column, RpMergeKind merge)
{
	AttrNumber attno = get_attnum(RelationGetRelid(rel), column);
	Form_pg_attribute att;
	const char *why = NULL;
	const char *hint = "Merge another column, or write a function for handler custom.";

	if (attno <= 0)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_COLUMN),
				errmsg("table \"%s\" has no column \"%s\"", RelationGetRelationName(rel), column),
				errhint("Use an existing column that is not a system column."));
	if (merge == RP_MERGE_NONE)
		return attno;
	att = TupleDescAttr(RelationGetDescr(rel), attno - 1);
	if (!rp_type_is_mergeable(att->atttypid))
		why = "Only smallint, integer, bigint and numeric columns can be merged.";
	if (bms_is_member(attno, rp_relation_key(rel)))
		why = "It is part of the key.";
	else if (rp_bound_has_column(RelationGetRelid(rel), attno) || partitions_by(rel, attno))
		why = "It is part of the partition key.";
	else if (att->attgenerated != '\0')
		why = "It is generated: every node computes it.";
	else if (why == NULL && !rp_column_is_never_null(RelationGetDescr(rel), attno - 1))
	{
		why = "It may be null.";
		hint = "Set it NOT NULL on every node.";
	}
	if (why != NULL)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("column \"%s\" of table \"%s\" cannot be merged", column,
					   RelationGetRelationName(rel)),
				errdetail_internal("%s", why), errhint("%s", hint));
	return attno;
}

/*
 * ERROR if a table would have both a counter and the handler custom. A custom function can remove
 * a row together with what was counted in it, and when it does so depends on the order in which
 * changes arrive. The counter would then differ between nodes.
 */
static void
counter_and_custom_refuse(Oid relid, const List *present, const RpRule *rule)
{
	bool is_custom = strcmp(rule->setting, "custom") == 0;
	const ListCell *cell;

	if (!is_custom && strcmp(rule->setting, "counter") != 0)
		return;
	foreach(cell, present)
	{
		if (strcmp(((const RpRule *) lfirst(cell))->setting, is_custom ? "counter" : "custom") == 0)
			ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					is_custom
						? errmsg("table \"%s\" has a counter, which handler custom cannot have",
								 get_rel_name(relid))
						: errmsg("table \"%s\" has handler custom, which cannot have a counter",
								 get_rel_name(relid)),
					errhint(
						"Use another handler, such as by_statement, for tables with counters."));
	}
}

/* ERROR if a placed table would get a handler or a merge. set_placement() checks the reverse. */
static void
placed_refuse(Oid relid, const RpRule *rule)
{
	if (is_default(rule) || strcmp(rule->setting, "last_writer_wins") == 0 ||
		!rp_table_is_placed(relid))
		return;
	ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			errmsg("table \"%s\" must be on all nodes to have a conflict handler or a column merge",
				   get_rel_name(relid)),
			errhint("Call replp2p.set_placement() with replicas => NULL first."));
}

/* ERROR if some members could not give the table REPLICA IDENTITY FULL. */
static void
second_key_check(RpNode *node, Oid relid)
{
	Relation rel = table_open(relid, NoLock);

	if (rp_relation_has_second_key(rel))
		rp_protocol_required(node, P2P_PROTOCOL_SECOND_KEYS,
							 "this rule with REPLICA IDENTITY USING INDEX");
	table_close(rel, NoLock);
}

/*
 * Complete a row with this node as its author and insert it into handler_changes. Called between
 * catalog open and close.
 */
static void
change_publish(RpHandlerRow *row, Oid relid)
{
	strlcpy(row->schema, get_namespace_name(get_rel_namespace(relid)), NAMEDATALEN);
	strlcpy(row->table, get_rel_name(relid), NAMEDATALEN);
	strlcpy(row->owner, GetUserNameFromId(rp_table_owner(relid), false), NAMEDATALEN);
	/* The row lock lasts until commit, so serials on this node grow in commit order. */
	if (rp_catalog_run("UPDATE replp2p.local_node SET handler_serial = handler_serial + 1"
					   " RETURNING node_id, epoch, handler_serial",
					   SPI_OK_UPDATE_RETURNING, NULL, 0) != 1)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("there is no row in replp2p.local_node"), errhint(RP_DAMAGED_ROW_HINT));
	rp_column_bytes(0, 1, &row->author.id, P2P_ID_SIZE);
	row->author.epoch = (uint32) DatumGetInt32(rp_column(0, 2));
	row->serial = DatumGetInt64(rp_column(0, 3));
	{
		RpArg args[] = {
			rp_arg_bytes(&row->author.id, P2P_ID_SIZE),
			rp_arg_int4((int32) row->author.epoch),
			rp_arg_int8(row->serial),
			rp_arg_name(row->schema),
			rp_arg_name(row->table),
			rp_arg_name(row->owner),
			rp_arg_name(row->column),
			rp_arg_text(row->setting),
			rp_arg_text(row->function),
			rp_arg_time(GetCurrentTimestamp()),
		};

		rp_catalog_run(
			"INSERT INTO replp2p.handler_changes (author_id, author_epoch, serial, schema_name,"
			" table_name, table_owner, column_name, setting, function_name, made_at)"
			" VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)",
			SPI_OK_INSERT, args, lengthof(args));
	}
}
