/*
 * set_handler.c
 *	  set_conflict_handler() and set_column_merge(): set how the whole group decides conflicts of
 *	  a table.
 *
 * conflict/rules.c changes the rule of one table. For a partitioned table, the call does so for
 * each table of its tree, and schema/send/partition_rules.c does it for later partitions. Such a
 * call takes the schema lock, so that no node creates a partition that neither of the two knows.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/partition.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "conflict/rules.h"
#include "membership/setup.h"
#include "membership/write_refusal.h"
#include "node/status/protocol.h"
#include "placement/restored.h"
#include "query/catalog.h"
#include "schema/send/merge_limits.h"
#include "schema/send/partition_rules.h"
#include "schema/turn/lock.h"
#include "support/row_builder.h"
#include "support/settings.h"
#include "tables/tables.h"

PG_FUNCTION_INFO_V1(rp_set_conflict_handler);
PG_FUNCTION_INFO_V1(rp_set_column_merge);
PG_FUNCTION_INFO_V1(rp_get_table_handlers);

static RpNode *node_active_required(void);
static bool tree_set(RpNode *node, Oid relid, const RpRule *rule, Oid function);

/* SQL: set_conflict_handler(relation regclass, handler text, handler_function regprocedure). */
Datum
rp_set_conflict_handler(PG_FUNCTION_ARGS)
{
	RpRule row = {0};
	RpHandlerKind kind;
	RpNode *node;
	Oid relid;
	Oid function = InvalidOid;
	char *handler;

	rp_arg_required(fcinfo, 0, "relation");
	relid = PG_GETARG_OID(0);
	handler = RP_ARG_TEXT(1, "handler");
	rp_writable_required("replp2p.set_conflict_handler()");
	node = node_active_required();
	if (!rp_handler_kind_by_name(handler, &kind))
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("there is no conflict handler \"%s\"", handler),
				errhint("Use by_statement, last_writer_wins, by_column, vector_clock or custom."));
	if ((kind == RP_CUSTOM) == PG_ARGISNULL(2))
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg(kind == RP_CUSTOM ? "handler custom needs a handler_function"
										 : "only handler custom takes a handler_function"),
				errhint("Call replp2p.set_conflict_handler('table', 'custom', 'function(t, t, "
						"replp2p.conflict)')."));

	if (kind == RP_CUSTOM)
		function = PG_GETARG_OID(2);
	if (kind == RP_CUSTOM) /* rp_rule_set() refuses a function that does not exist */
		strlcpy(row.function,
				get_func_name(function) == NULL
					? "-"
					: quote_qualified_identifier(get_namespace_name(get_func_namespace(function)),
												 get_func_name(function)),
				sizeof(row.function));
	strlcpy(row.setting, handler, sizeof(row.setting));
	if (!tree_set(node, relid, &row, function))
		ereport(NOTICE,
				errmsg("table \"%s\" already has this conflict handler", get_rel_name(relid)));
	PG_RETURN_VOID();
}

/* SQL: set_column_merge(relation regclass, column_name name, merge text). */
Datum
rp_set_column_merge(PG_FUNCTION_ARGS)
{
	RpRule row = {0};
	RpMergeKind kind;
	RpNode *node;
	Oid relid;
	char *merge;

	rp_arg_required(fcinfo, 0, "relation");
	relid = PG_GETARG_OID(0);
	strlcpy(row.column, RP_ARG_NAME(1, "column_name"), sizeof(row.column));
	merge = RP_ARG_TEXT(2, "merge");
	rp_writable_required("replp2p.set_column_merge()");
	node = node_active_required();
	if (!rp_merge_kind_by_name(merge, &kind))
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("there is no column merge \"%s\"", merge),
				errhint("Use counter, max, min or none."));

	strlcpy(row.setting, merge, sizeof(row.setting));
	if (!tree_set(node, relid, &row, InvalidOid))
		ereport(NOTICE, errmsg("column \"%s\" of table \"%s\" already has this merge", row.column,
							   get_rel_name(relid)));
	PG_RETURN_VOID();
}

/* Return this database's node; ERROR unless it is active. */
static RpNode *
node_active_required(void)
{
	RpNode *node = rp_node_required();

	if (rp_node_status(node) != RP_NODE_ACTIVE)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this node is not active"),
				errhint("Call replp2p.wait_for_ready() first, or call this function on another "
						"node."));
	return node;
}

/* Return the replica identity of a table; ERROR unless the caller has its owner's rights. */
static char
owner_required(Oid relid)
{
	HeapTuple tuple = rp_owned_relation_required(relid);
	char identity = ((Form_pg_class) GETSTRUCT(tuple))->relreplident;

	ReleaseSysCache(tuple);
	return identity;
}

/* Lock a replicated table and its partitions for a rule, and return those that can have rules. */
static List *
tree_lock(RpNode *node, Oid relid, const RpRule *rule)
{
	(void) owner_required(relid);
	if (!rp_table_is_replicated(relid))
		ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
				errmsg("relation \"%s\" is not replicated", get_rel_name(relid)),
				errhint("Use a replicated table. See replp2p.tables."));
	if (get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE)
	{
		rp_protocol_required(node, P2P_PROTOCOL_PARTITION_RULES, "a rule for a partitioned table");
		rp_write_require();
		rp_schema_lock(node, RP_SCHEMA_ALL);
		rp_schema_turn_use();
	}
	LockRelationOid(relid, rp_rule_lock_mode(rule));
	return rp_rule_tree(relid, rp_rule_lock_mode(rule));
}

/* ERROR if a partition would differ from the rule of its parent. */
static void
parent_refuse(const RpRules *rules, Oid relid, const RpRule *rule)
{
	Oid parent = get_rel_relispartition(relid) ? get_partition_parent(relid, true) : InvalidOid;
	const List *inherited = rp_rules_of(rules, parent);

	if (rp_rule_find(inherited, rule->column) != NULL && !rp_rule_holds(inherited, rule))
		ereport(ERROR, errcode(ERRCODE_INVALID_TABLE_DEFINITION),
				errmsg("partition \"%s\" follows the rule of table \"%s\"", get_rel_name(relid),
					   get_rel_name(parent)),
				errhint("Change the rule of that table. If it has the default, each partition can "
						"have its own."));
}

/* Give a table and its partitions a rule. Return false if all of them have it already. */
static bool
tree_set(RpNode *node, Oid relid, const RpRule *rule, Oid function)
{
	List *tables = tree_lock(node, relid, rule);
	char identity = owner_required(relid);
	CommandId before = GetCurrentCommandId(false);
	RpRules rules = rp_rules_read(node);
	bool is_merge = rule->column[0] != '\0';
	bool is_restored = false;
	bool news = false;
	ListCell *cell;

	parent_refuse(&rules, relid, rule);
	foreach(cell, tables)
	{
		(void) owner_required(lfirst_oid(cell));
		is_restored |=
			rp_restored_forget(lfirst_oid(cell), is_merge ? "merge" : "handler", rule->column);
		news |= rp_rule_set(&rules, lfirst_oid(cell), rule, function);
	}
	/* a dump gets back what its database had */
	if (news && is_merge && !is_restored && rp_replicate_ddl)
		rp_merge_limits_refuse(before);
	if (owner_required(relid) != identity)
		ereport(NOTICE, errmsg("table \"%s\" now has REPLICA IDENTITY FULL", get_rel_name(relid)),
				errdetail("%s needs the old values of updates. The table gets this setting on "
						  "every node.",
						  is_merge ? "A counter" : "The handler by_column"));
	return news;
}

/* Add one change to the result, by the current names of its table and column. */
static void
put_entry(RpRow *row, RpHandlerEntry *entry)
{
	char id[P2P_ID_TEXT_SIZE];
	char *table;
	char *owner;
	char *column;

	if (!OidIsValid(entry->relid) || (entry->attno == 0 && entry->row.column[0] != '\0'))
		rp_handler_row_resolve(&entry->row, &entry->relid, &entry->attno);
	table = OidIsValid(entry->relid) ? get_rel_name(entry->relid) : NULL;
	owner = table ? GetUserNameFromId(rp_table_owner(entry->relid), true) : NULL;
	column = table && entry->attno > 0 ? get_attname(entry->relid, entry->attno, true) : NULL;

	p2p_id_to_text(&entry->row.author.id, id);
	rp_row_text(row, id);
	rp_row_int32(row, (int32) entry->row.author.epoch);
	rp_row_int64(row, entry->row.serial);
	if (table)
		rp_row_oid(row, entry->relid);
	else
		rp_row_null(row);
	rp_row_name(row,
				table ? get_namespace_name(get_rel_namespace(entry->relid)) : entry->row.schema);
	rp_row_name(row, table ? table : entry->row.table);
	rp_row_name(row, column ? column : entry->row.column);
	rp_row_text(row, entry->row.setting);
	rp_row_text(row, entry->row.function);
	if (entry->made.version.dot.seq == 0)
	{
		rp_row_null(row);
		rp_row_null(row);
	}
	else
	{
		rp_row_int64(row, (int64) entry->made.version.dot.seq);
		rp_row_int64(row, entry->made.version.stamp);
	}
	rp_row_bool(row, entry->made.settled);
	rp_row_name(row, owner ? owner : entry->row.owner);
	rp_row_end(row);
}

/*
 * SQL: get_table_handlers(): the entries of replp2p.table_handlers in ascending order of version.
 */
Datum
rp_get_table_handlers(PG_FUNCTION_ARGS)
{
	RpNode *node = rp_node_current();
	RpRow row;
	RpCatalog catalog;
	RpHandlerEntry *entries;
	uint64 n;

	rp_row_begin(&row, fcinfo);
	if (node == NULL)
		return (Datum) 0;
	rp_catalog_open(&catalog);
	entries = rp_handler_entries_read(node, &n);
	for (uint64 i = 0; i < n; i++)
	{
		if (!rp_handler_column_is_dropped(&entries[i]))
			put_entry(&row, &entries[i]);
	}
	rp_catalog_close(&catalog);
	return (Datum) 0;
}
