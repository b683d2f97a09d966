/*
 * take_back.c
 *	  Takes back the void schema changes of a node that rewinds.
 *
 * A command can be taken back if it has destroyed nothing, or only what the rewind copies anyway.
 * That is done for the kinds that applications run without a migration, and for added columns.
 * After any other command, the node does a full resync, which is always right.
 *
 * Called by copy.c, before replay.c runs the commands that the node has missed.
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "join/rewind/layouts.h"
#include "join/rewind/rewind.h"
#include "join/rewind/take_back.h"
#include "join/schema/schema.h"
#include "join/schema/views.h"
#include "join/write.h"
#include "query/acl.h"
#include "query/pinned_name.h"
#include "schema/entry.h"
#include "schema/run/adapt.h"
#include "schema/run/seen.h"
#include "support/attempt.h"
#include "tables/replicated.h"
#include "transfer/list_columns.h"
#include "versions/log_pass.h"

typedef enum Remedy
{
	REMEDY_NONE,
	REMEDY_COPIED, /* roles.c, or the copy of the sequences */
	REMEDY_PRIVILEGES,
	REMEDY_COPY_VIEW,
	REMEDY_DROP_TABLE,
	REMEDY_DROP_INDEX,
	REMEDY_DROP_COLUMNS
} Remedy;

static bool
only_adds_columns(const AlterTableStmt *alter)
{
	const ListCell *cell;

	foreach(cell, alter->cmds)
	{
		const AlterTableCmd *command = lfirst(cell);

		if (command->subtype != AT_AddColumn || command->missing_ok)
			return false;
	}
	return alter->objtype == OBJECT_TABLE;
}

static Remedy
remedy_of(const RpSchemaEntry *entry)
{
	const Node *statement = entry->raw->stmt;

	if (entry->kind == RP_COMMAND_RAISE)
		return REMEDY_COPIED;
	/* replicate_ddl() also sends a command that has found its object */
	switch (entry->on_request ? T_Invalid : nodeTag(statement))
	{
		case T_CreateRoleStmt:
		case T_AlterRoleStmt:
		case T_AlterRoleSetStmt:
		case T_GrantRoleStmt:
		case T_DropRoleStmt:
		case T_AlterDatabaseSetStmt:
			return REMEDY_COPIED;
		case T_GrantStmt:
			return REMEDY_PRIVILEGES;
		case T_RefreshMatViewStmt:
			return REMEDY_COPY_VIEW;
		case T_CreateStmt:
			return REMEDY_DROP_TABLE;
		case T_IndexStmt:
			return REMEDY_DROP_INDEX;
		case T_AlterTableStmt:
			return only_adds_columns((const AlterTableStmt *) statement) ? REMEDY_DROP_COLUMNS
																		 : REMEDY_NONE;
		default:
			return REMEDY_NONE;
	}
}

static void
columns_drop(const RpSchemaEntry *entry, const AlterTableStmt *alter)
{
	Oid table = rp_command_relation(alter->relation, &entry->context);

	for (int i = list_length(alter->cmds) - 1; i >= 0; i--)
	{
		const ColumnDef *column = (ColumnDef *) list_nth_node(AlterTableCmd, alter->cmds, i)->def;

		rp_join_run(psprintf("ALTER TABLE %s DROP COLUMN %s", rp_pinned_name(table),
							 quote_identifier(column->colname)));
	}
}

/* Returns false for a partitioned index, which can have adopted older ones of its partitions. */
static bool
index_drop(const RpSchemaEntry *entry, const IndexStmt *index)
{
	Oid table = rp_command_relation(index->relation, &entry->context);
	const char *schema = get_namespace_name(get_rel_namespace(table));

	if (get_rel_relkind(table) == RELKIND_PARTITIONED_TABLE)
		return false;
	rp_join_run(psprintf("DROP INDEX %s", quote_qualified_identifier(schema, entry->index_name)));
	return true;
}

/* Take back the last command that is left. Returns false if that is impossible. */
static bool
entry_undo(const RpSchemaEntry *entry)
{
	const Node *statement = entry->raw->stmt;
	Oid table;

	switch (remedy_of(entry))
	{
		case REMEDY_NONE:
			return false;
		case REMEDY_COPIED:
			break;
		case REMEDY_PRIVILEGES:
			(void) rp_catalog_execute("UPDATE replp2p.former_node SET has_void_grants = true",
									  SPI_OK_UPDATE, NULL, 0);
			break;
		case REMEDY_COPY_VIEW:
			rp_join_view_outdate(
				rp_command_relation(((const RefreshMatViewStmt *) statement)->relation,
									&entry->context));
			break;
		case REMEDY_DROP_TABLE:
			table =
				rp_command_relation(((const CreateStmt *) statement)->relation, &entry->context);
			rp_join_run(psprintf("DROP TABLE %s", rp_pinned_name(table)));
			break;
		case REMEDY_DROP_INDEX:
			return index_drop(entry, (const IndexStmt *) statement);
		case REMEDY_DROP_COLUMNS:
			columns_drop(entry, (const AlterTableStmt *) statement);
			break;
	}
	return true;
}

/* Callback of rp_attempt_if(): take back commands, the last one first. */
static void
entries_undo(void *entries)
{
	const ListCell *cell;

	foreach(cell, (List *) entries)
	{
		RpSchemaEntry *entry = lfirst(cell);
		RpArg args[] = {RP_SCHEMA_ENTRY_ARGS(entry)};
		const char *layouts = rp_layouts_read();

		rp_schema_entry_load(entry);
		if (!entry_undo(entry))
			ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("there is no inverse of \"%s\"", entry->command));
		CommandCounterIncrement();
		rp_layouts_compare(layouts);
		(void) rp_catalog_execute("DELETE FROM replp2p.schema_log" RP_SCHEMA_ENTRY_WHERE,
								  SPI_OK_DELETE, args, lengthof(args));
	}
}

/* Callback of rp_log_pass_void(): append the xid of a schema change to the text of an array. */
static bool
xid_append(const RpPassItem *item, void *xids)
{
	if (item->tag == P2P_TAG_INSERT &&
		rp_pass_relid(item->table) == rp_catalog_table(RP_SCHEMA_LOG))
		appendStringInfo(xids, "," UINT64_FORMAT, item->xid);
	return true;
}

/* Return whether the sponsor's list has lost a command that follows the last one here. */
static bool
commands_are_forgotten(RpJoin *join)
{
	const RpJoinRows *rows = rp_join_list(join, P2P_COPY_SCHEMA_CHANGES);
	RpArg entries = rp_join_column(rows, RP_LIST_CHANGE_ROW);

	return rows->nrows >= RP_KEPT_COMMANDS &&
		   rp_catalog_execute("SELECT FROM replp2p._sent_commands($1), (SELECT coalesce("
							  " max(logical_time), 0) FROM replp2p.schema_log) l (here)"
							  " WHERE logical_time > here GROUP BY here"
							  " HAVING count(DISTINCT logical_time) < max(logical_time) - here",
							  SPI_OK_SELECT, &entries, 1) > 0;
}

/* Take back all void commands. Returns a sentence if the database must be copied instead. */
static const char *
commands_undo(RpJoin *join)
{
	StringInfo xids = makeStringInfo();
	const ErrorData *error;
	RpArg arg;

	if (!rp_own_voids_visit(join->node, xid_append, xids))
		return "The change log lacks void transactions.";
	arg = rp_arg_text(psprintf("{0%s}", xids->data));
	error =
		rp_attempt_if(entries_undo,
					  rp_schema_entries_find(
						  "SELECT author_id, author_epoch, xid, number FROM replp2p.schema_log"
						  " JOIN replp2p.local_node ON author_id = node_id"
						  " WHERE xid = ANY ($1::bigint[]) ORDER BY logical_time DESC, number DESC",
						  &arg, 1),
					  rp_error_is_lasting);
	if (error != NULL)
		return psprintf("A void schema change cannot be taken back: %s.", error->message);
	return commands_are_forgotten(join) ? "The sponsor has forgotten schema changes." : NULL;
}

void
rp_take_back_commands(RpJoin *join)
{
	const char *reason;

	rp_join_write_begin(join);
	if ((reason = commands_undo(join)) != NULL)
		rp_rewind_require_full_resync(join, reason);
	rp_join_write_commit(join);
}

void
rp_take_back_privileges(RpJoin *join)
{
	const RpJoinRows *rows = rp_join_list(join, P2P_COPY_PRIVILEGES);
	RpArg args[] = {rp_join_column(rows, RP_LIST_OBJECT_ADDRESS),
					rp_join_column(rows, RP_LIST_OBJECT_ACL)};
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT classid, objid, objsubid, s.acl FROM replp2p._privileges() p"
					   " JOIN unnest($1::text[], $2::text[]) s (object, acl) USING (object)"
					   " WHERE p.acl <> s.acl",
					   SPI_OK_SELECT, args, lengthof(args));
	for (uint64 i = 0; i < n; i++)
	{
		ObjectAddress object = {DatumGetObjectId(rp_column(i, 1)),
								DatumGetObjectId(rp_column(i, 2)), DatumGetInt32(rp_column(i, 3))};

		rp_acl_store(&object, rp_acl_read(TextDatumGetCString(rp_column(i, 4)), &object));
	}
	rp_catalog_close(&catalog);
}
