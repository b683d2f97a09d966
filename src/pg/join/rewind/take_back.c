/*
 * take_back.c
 *	  Takes back the void schema changes of a node that rewinds.
 *
 * A command can be taken back if it has destroyed nothing, or only what the rewind copies anyway.
 * That is done for the kinds that applications run without a migration, and for added columns.
 * After any other command, the node compares its schema with the sponsor's instead.
 *
 * Called by worker/rewind_schema.c, before replay.c runs the commands that the node has missed.
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "join/rewind/layouts.h"
#include "join/rewind/take_back.h"
#include "join/schema/schema.h"
#include "join/schema/views.h"
#include "query/acl.h"
#include "query/pinned_name.h"
#include "schema/entry.h"
#include "schema/run/adapt.h"
#include "transfer/list_columns.h"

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
		case T_AlterOwnerStmt:
			return rp_command_is_about_database(statement) ? REMEDY_COPIED : REMEDY_NONE;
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

void
rp_take_back_commands(const RpRewindCommands *commands)
{
	RpArg xids = rp_arg_text(commands->void_xids);
	const List *entries = rp_schema_entries_find(
		"SELECT author_id, author_epoch, xid, number FROM replp2p.schema_log"
		" JOIN replp2p.local_node ON author_id = node_id"
		" WHERE xid = ANY ($1::bigint[]) ORDER BY logical_time DESC, number DESC",
		&xids, 1);
	const ListCell *cell;

	foreach(cell, entries)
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
