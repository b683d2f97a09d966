/*
 * set_handler.c
 *	  set_conflict_handler() and set_column_merge(): set how the whole group decides conflicts of
 *	  a table.
 *
 * Each call inserts a row into replp2p.handler_changes, which is replicated to all nodes. The same
 * transaction inserts a row into replp2p.table_handlers, which puts the change into effect here
 * (conflict/handlers_catalog.c).
 *
 * Both functions lock the table until their transaction ends. The lock conflicts with every write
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
 * FULL: here at once, and on each other node when it applies the change. The call holds an ACCESS
 * EXCLUSIVE lock meanwhile, so that no update that was logged without old values commits after the
 * change.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/pg_class.h"
#include "catalog/pg_type.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "nodes/bitmapset.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/regproc.h"
#include "utils/rel.h"
#include "utils/syscache.h"
#include "utils/timestamp.h"
#include "utils/varlena.h"

#include "conflict/handler_function.h"
#include "conflict/handlers_catalog.h"
#include "membership/setup.h"
#include "node/status/protocol.h"
#include "placement/restored.h"
#include "query/catalog.h"
#include "query/partition_bound.h"
#include "support/monotonic.h"
#include "support/row_builder.h"
#include "support/wait.h"
#include "tables/placement_label.h"
#include "tables/replica_identity.h"
#include "tables/tables.h"
#include "versions/xid_versions.h"

PG_FUNCTION_INFO_V1(rp_set_conflict_handler);
PG_FUNCTION_INFO_V1(rp_set_column_merge);
PG_FUNCTION_INFO_V1(rp_get_table_handlers);

static RpNode *node_active_required(void);
static Relation table_required(Oid relid, LOCKMODE mode);
static void function_required(Oid function, Relation rel);
static AttrNumber column_required(Relation rel, const char *column, RpMergeKind merge);
static void counter_and_custom_refuse(Oid relid, const RpHandlerRow *row);
static bool change_make(RpNode *node, RpHandlerRow *row, Oid relid, AttrNumber attno);

/* SQL: set_conflict_handler(relation regclass, handler text, handler_function regprocedure). */
Datum
rp_set_conflict_handler(PG_FUNCTION_ARGS)
{
	RpHandlerRow row = {0};
	RpHandlerKind kind;
	RpNode *node;
	Relation rel;
	Oid relid;
	char *handler;

	rp_arg_required(fcinfo, 0, "relation");
	relid = PG_GETARG_OID(0);
	handler = RP_ARG_TEXT(1, "handler");
	rp_writable_required("replp2p.set_conflict_handler()");
	node = node_active_required();
	if (!rp_handler_kind_by_name(handler, &kind))
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("there is no conflict handler \"%s\"", handler),
				errhint("Use last_writer_wins, by_column, vector_clock or custom."));
	if ((kind == RP_CUSTOM) == PG_ARGISNULL(2))
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg(kind == RP_CUSTOM ? "handler custom needs a handler_function"
										 : "only handler custom takes a handler_function"),
				errhint("Call replp2p.set_conflict_handler('table', 'custom', 'function(t, t, "
						"replp2p.conflict)')."));

	if (kind == RP_BY_COLUMN)
		rp_protocol_required(node, P2P_PROTOCOL_BY_COLUMN, "handler by_column");
	rel = table_required(relid, kind == RP_BY_COLUMN ? AccessExclusiveLock : ShareRowExclusiveLock);
	if (kind == RP_CUSTOM)
	{
		Oid function = PG_GETARG_OID(2);

		function_required(function, rel);
		strlcpy(row.function,
				quote_qualified_identifier(get_namespace_name(get_func_namespace(function)),
										   get_func_name(function)),
				sizeof(row.function));
	}
	strlcpy(row.setting, handler, sizeof(row.setting));
	table_close(rel, NoLock);
	if (!change_make(node, &row, relid, 0))
		ereport(NOTICE,
				errmsg("table \"%s\" already has this conflict handler", get_rel_name(relid)));
	PG_RETURN_VOID();
}

/* SQL: set_column_merge(relation regclass, column_name name, merge text). */
Datum
rp_set_column_merge(PG_FUNCTION_ARGS)
{
	RpHandlerRow row = {0};
	RpMergeKind kind;
	RpNode *node;
	Relation rel;
	AttrNumber attno;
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

	rel = table_required(relid,
						 kind == RP_MERGE_COUNTER ? AccessExclusiveLock : ShareRowExclusiveLock);
	attno = column_required(rel, row.column, kind);
	strlcpy(row.setting, merge, sizeof(row.setting));
	table_close(rel, NoLock);
	if (!change_make(node, &row, relid, attno))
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

/*
 * Open and lock a table; ERROR unless it is replicated, has a key, and the caller has its owner's
 * rights. The lock stays until the transaction ends.
 */
static Relation
table_required(Oid relid, LOCKMODE mode)
{
	HeapTuple tuple = rp_owned_relation_required(relid);
	Form_pg_class class = (Form_pg_class) GETSTRUCT(tuple);
	Relation rel;

	if (class->relkind == RELKIND_PARTITIONED_TABLE)
		ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
				errmsg("table \"%s\" is partitioned", NameStr(class->relname)),
				errdetail("Each partition has its own conflict handler and merges."),
				errhint("Call this function for each partition. See pg_partition_tree()."));
	if (class->relkind != RELKIND_RELATION || !rp_table_is_replicated(relid))
		ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
				errmsg("relation \"%s\" is not replicated", NameStr(class->relname)),
				errhint("Use a replicated table. See replp2p.tables."));
	ReleaseSysCache(tuple);

	rel = table_open(relid, mode);
	if (!has_privs_of_role(GetUserId(), rel->rd_rel->relowner))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("must be owner of table \"%s\"", RelationGetRelationName(rel)),
				errhint("The owner has just changed. Ask the new owner to call this function."));
	if (bms_is_empty(rp_relation_key(rel)))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("table \"%s\" has no key by which its rows are found on other nodes",
					   RelationGetRelationName(rel)),
				errhint("Add a primary key; see replp2p.tables."));
	return rel;
}

/* ERROR unless the function can decide conflicts of the table. */
static void
function_required(Oid function, Relation rel)
{
	const char *why = rp_handler_function_unfit(function, RelationGetRelid(rel));

	if (why != NULL)
		ereport(ERROR, errcode(ERRCODE_INVALID_FUNCTION_DEFINITION),
				errmsg("function %s cannot decide conflicts of table \"%s\"",
					   format_procedure(function), RelationGetRelationName(rel)),
				errdetail_internal("%s", why),
				errhint("Define it as f(older %1$s, newer %1$s, replp2p.conflict) RETURNS "
						"%1$s, IMMUTABLE.",
						format_type_be(rel->rd_rel->reltype)));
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
	else if (rp_bound_has_column(RelationGetRelid(rel), attno))
		why = "It is part of the partition key.";
	else if (att->attgenerated != '\0')
		why = "It is generated: every node computes it.";
	else if (why == NULL && !att->attnotnull)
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

/* Is this setting already in force? Called between catalog open and close. */
static bool
change_is_in_force(RpNode *node, const RpHandlerRow *row, Oid relid, AttrNumber attno)
{
	const char *setting = attno == 0 ? "last_writer_wins" : "none";
	const char *function = "";
	RpHandlerEntry *entries;
	uint64 n;

	entries = rp_handler_entries_read(node, &n);
	for (uint64 i = 0; i < n; i++)
	{
		if (entries[i].relid != relid || entries[i].attno != attno)
			continue;
		setting = entries[i].row.setting; /* entries are in version order, so the last one wins */
		function = entries[i].row.function;
	}
	return strcmp(row->setting, setting) == 0 && strcmp(row->function, function) == 0;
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

/*
 * ERROR if a table would have both a counter and the handler custom. A custom function can remove
 * a row together with what was counted in it, and when it does so depends on the order in which
 * changes arrive. The counter would then differ between nodes.
 */
static void
counter_and_custom_refuse(Oid relid, const RpHandlerRow *row)
{
	RpArg args[] = {rp_arg_oid(relid)};
	bool is_custom = strcmp(row->setting, "custom") == 0;

	if (!is_custom && strcmp(row->setting, "counter") != 0)
		return;
	rp_catalog_run("SELECT t.handler = 'custom', EXISTS (SELECT FROM jsonb_each_text(t.merges) m"
				   " WHERE m.value = 'counter')"
				   " FROM replp2p.tables t WHERE t.relation = $1",
				   SPI_OK_SELECT, args, 1);
	if (SPI_processed != 1 || !DatumGetBool(rp_column(0, is_custom ? 2 : 1)))
		return;
	ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			is_custom ? errmsg("table \"%s\" has a counter, which handler custom cannot have",
							   get_rel_name(relid))
					  : errmsg("table \"%s\" has handler custom, which cannot have a counter",
							   get_rel_name(relid)),
			errhint("Use handler vector_clock or last_writer_wins for tables with counters."));
}

/* ERROR if a placed table would get a handler or a merge. set_placement() checks the reverse. */
static void
placed_refuse(Oid relid, const RpHandlerRow *row)
{
	if (strcmp(row->setting, "last_writer_wins") == 0 || strcmp(row->setting, "none") == 0 ||
		!rp_table_is_placed(relid))
		return;
	ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			errmsg("table \"%s\" must be on all nodes to have a conflict handler or a column merge",
				   get_rel_name(relid)),
			errhint("Call replp2p.set_placement() with replicas => NULL first."));
}

/* Make a change; the table is locked. Returns false and does nothing if it is already in force. */
static bool
change_make(RpNode *node, RpHandlerRow *row, Oid relid, AttrNumber attno)
{
	RpCatalog catalog;
	bool news;

	rp_catalog_open(&catalog);
	rp_restored_forget(relid, attno > 0 ? "merge" : "handler", row->column);
	news = !change_is_in_force(node, row, relid, attno);
	if (news)
	{
		counter_and_custom_refuse(relid, row);
		placed_refuse(relid, row);
		change_publish(row, relid);
		(void) rp_handler_entry_add(node, row, relid, attno, NULL);
		if (rp_handler_needs_old_rows(row) && rp_replica_identity_set_full(relid))
			ereport(NOTICE,
					errmsg("table \"%s\" now has REPLICA IDENTITY FULL", get_rel_name(relid)),
					errdetail("%s needs the old values of updates. The table gets this setting on "
							  "every node.",
							  attno > 0 ? "A counter" : "The handler by_column"));
	}
	rp_catalog_close(&catalog);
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
