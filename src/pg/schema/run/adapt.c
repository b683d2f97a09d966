/*
 * adapt.c
 *	  Reads a row of replp2p.schema_log, and adapts its command to this node.
 *
 * The text must be one command of a kind that is replicated. Its parse tree gets what the text
 * lacks, such as a password or a generated name. It loses what only its origin has, such as a
 * tablespace.
 */
#include "postgres.h"

#include "commands/tablespace.h"
#include "utils/array.h"
#include "utils/builtins.h"

#include "query/published.h"
#include "schema/computed_bounds.h"
#include "schema/roles/named_roles.h"
#include "schema/roles/password.h"
#include "schema/roles/roles.h"
#include "schema/run/adapt.h"
#include "schema/stored_settings.h"

/* Columns of replp2p.schema_log, in their order. */
enum
{
	ENTRY_AUTHOR_ID = 1,
	ENTRY_AUTHOR_EPOCH,
	ENTRY_XID,
	ENTRY_NUMBER,
	ENTRY_COMMAND,
	ENTRY_ROLE,
	ENTRY_SETTINGS,
	ENTRY_BEGAN_AT,
	ENTRY_KIND,
	ENTRY_RELATION_SCHEMA,
	ENTRY_RELATION_NAME,
	ENTRY_DEFINITIONS,
	ENTRY_ADDED_VALUES,
	ENTRY_INDEX_NAME,
	ENTRY_ON_REQUEST,
	ENTRY_ROLE_POWER,
	ENTRY_OWNER,
	ENTRY_VERIFIER,
	ENTRY_SPARES_ROWS,
	ENTRY_ROLES,
	ENTRY_STORED_VALUES,
	ENTRY_BINDINGS,
	ENTRY_LOGICAL_TIME,
	ENTRY_RELOADED
};

static void entry_parse(RpSchemaEntry *entry);
static void alter_prepare(AlterTableStmt *statement);
static bool tablespace_exists(char **name);
static void tablespaces_prepare(Node *statement);

static void
name_read(TupleTableSlot *slot, int column, char *name)
{
	strlcpy(name, NameStr(*DatumGetName(rp_published_column(slot, column))), NAMEDATALEN);
}

void
rp_schema_entry_read(TupleTableSlot *slot, RpSchemaEntry *entry)
{
	if (slot->tts_tupleDescriptor->natts < ENTRY_RELOADED)
		ereport(ERROR, errcode(ERRCODE_DATATYPE_MISMATCH),
				errmsg("table replp2p.schema_log has too few columns"),
				errhint("Only the extension may alter its objects. "
						"Undo the change, or run ALTER EXTENSION replp2p UPDATE."));
	memset(entry, 0, sizeof(*entry));
	rp_published_bytes(slot, ENTRY_AUTHOR_ID, &entry->author.id, P2P_ID_SIZE);
	entry->author.epoch = (uint32) DatumGetInt32(rp_published_column(slot, ENTRY_AUTHOR_EPOCH));
	entry->xid = DatumGetInt64(rp_published_column(slot, ENTRY_XID));
	entry->number = DatumGetInt32(rp_published_column(slot, ENTRY_NUMBER));
	entry->command = TextDatumGetCString(rp_published_column(slot, ENTRY_COMMAND));
	name_read(slot, ENTRY_ROLE, entry->context.role);
	entry->context.settings = rp_published_column(slot, ENTRY_SETTINGS);
	entry->context.began_at = DatumGetTimestampTz(rp_published_column(slot, ENTRY_BEGAN_AT));
	entry->kind = (RpCommandKind) DatumGetChar(rp_published_column(slot, ENTRY_KIND));
	name_read(slot, ENTRY_RELATION_SCHEMA, entry->relation_schema);
	name_read(slot, ENTRY_RELATION_NAME, entry->relation_name);
	entry->definitions = rp_published_column(slot, ENTRY_DEFINITIONS);
	entry->added_values = rp_published_column(slot, ENTRY_ADDED_VALUES);
	name_read(slot, ENTRY_INDEX_NAME, entry->index_name);
	entry->on_request = DatumGetBool(rp_published_column(slot, ENTRY_ON_REQUEST));
	entry->context.privilege_level =
		(RpPrivilegeLevel) DatumGetInt32(rp_published_column(slot, ENTRY_ROLE_POWER));
	name_read(slot, ENTRY_OWNER, entry->owner);
	entry->verifier = TextDatumGetCString(rp_published_column(slot, ENTRY_VERIFIER));
	entry->roles = rp_published_column(slot, ENTRY_ROLES);
	entry->stored_values = rp_published_column(slot, ENTRY_STORED_VALUES);
	entry->bindings = rp_published_column(slot, ENTRY_BINDINGS);
	entry->reloaded = rp_published_column(slot, ENTRY_RELOADED);
	entry_parse(entry);
}

void
rp_schema_entry_load(RpSchemaEntry *entry)
{
	MemoryContext caller = CurrentMemoryContext;
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	{
		RpArg args[] = {RP_SCHEMA_ENTRY_ARGS(entry)};

		if (rp_catalog_run("SELECT command, role_name, settings, began_at, kind, definitions,"
						   " added_values,"
						   " index_name, on_request, role_power, owner_name, verifier,"
						   " roles, stored_values, bindings, reloaded FROM "
						   "replp2p.schema_log" RP_SCHEMA_ENTRY_WHERE,
						   SPI_OK_SELECT, args, lengthof(args)) != 1)
			ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
					errmsg("a row of replp2p.schema_log is missing"), errhint(RP_DAMAGED_ROW_HINT));
	}
	MemoryContextSwitchTo(caller);
	entry->command = TextDatumGetCString(rp_column(0, 1));
	rp_column_name(0, 2, entry->context.role);
	entry->context.settings = PointerGetDatum(DatumGetArrayTypePCopy(rp_column(0, 3)));
	entry->context.began_at = DatumGetTimestampTz(rp_column(0, 4));
	entry->kind = (RpCommandKind) DatumGetChar(rp_column(0, 5));
	entry->definitions = PointerGetDatum(PG_DETOAST_DATUM_COPY(rp_column(0, 6)));
	entry->added_values = PointerGetDatum(DatumGetArrayTypePCopy(rp_column(0, 7)));
	rp_column_name(0, 8, entry->index_name);
	entry->on_request = DatumGetBool(rp_column(0, 9));
	entry->context.privilege_level = (RpPrivilegeLevel) DatumGetInt32(rp_column(0, 10));
	rp_column_name(0, 11, entry->owner);
	entry->verifier = TextDatumGetCString(rp_column(0, 12));
	entry->roles = PointerGetDatum(DatumGetArrayTypePCopy(rp_column(0, 13)));
	entry->stored_values = PointerGetDatum(DatumGetArrayTypePCopy(rp_column(0, 14)));
	entry->bindings = PointerGetDatum(DatumGetArrayTypePCopy(rp_column(0, 15)));
	entry->reloaded = PointerGetDatum(DatumGetArrayTypePCopy(rp_column(0, 16)));
	rp_catalog_close(&catalog);
	entry_parse(entry);
}

static bool
has_its_kind(const RpSchemaEntry *entry)
{
	Node *statement = entry->raw->stmt;
	RpCommandKind kind = rp_command_kind(statement);

	if (entry->kind == RP_COMMAND_RAISE)
		return IsA(statement, AlterSeqStmt);
	if (kind == RP_COMMAND_OTHER)
		return entry->kind == RP_COMMAND_ORDERED && entry->on_request &&
			   rp_command_may_be_requested(statement);
	return entry->kind == kind;
}

/* Parse the command, and adapt it to this node. */
static void
entry_parse(RpSchemaEntry *entry)
{
	Node *statement;
	ListCell *cell;

	entry->raw = rp_exec_context_parse(&entry->context, entry->command);
	statement = entry->raw->stmt;
	if (!has_its_kind(entry))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("a node has sent a schema change of an unknown kind"),
				errdetail("The command is: %s", entry->command),
				errhint("Update replp2p on this node. " RP_SENDER_HINT));

	/* here, the session is that of a worker (publish.c: session_user_check) */
	foreach(cell, rp_command_session_users(statement))
		((RoleSpec *) lfirst(cell))->roletype = ROLESPEC_CURRENT_USER;
	rp_password_put(statement, entry->verifier);
	rp_stored_values_put(statement, entry->stored_values);
	if (rp_schema_entry_brings_role(entry) && IsA(statement, AlterRoleSetStmt))
		rp_stored_value_keep_whole(((AlterRoleSetStmt *) statement)->setstmt);
	if (rp_computes_bounds(statement))
		rp_computed_bounds_put(statement, entry->stored_values);
	if (!entry->on_request)
		rp_roles_localize(statement);
	/* an index gets the name that it has on the other node */
	if (IsA(statement, IndexStmt) && ((IndexStmt *) statement)->idxname == NULL &&
		entry->index_name[0] != '\0')
		((IndexStmt *) statement)->idxname = pstrdup(entry->index_name);
	/*
	 * DROP INDEX and DETACH PARTITION need not run concurrently here, as they change only the
	 * catalogs
	 */
	if (IsA(statement, DropStmt))
	{
		((DropStmt *) statement)->concurrent = false;
		((DropStmt *) statement)->missing_ok = true;
	}
	if (IsA(statement, DropRoleStmt))
		((DropRoleStmt *) statement)->missing_ok = true;
	if (IsA(statement, AlterTableStmt))
		alter_prepare((AlterTableStmt *) statement);
	tablespaces_prepare(statement);
}

/*
 * Let DETACH PARTITION CONCURRENTLY run in a transaction. If the command was interrupted on its
 * origin, FINALIZE arrives instead, although no detach has begun here. The command also leaves a
 * constraint, which exists and must be dropped on the origin only.
 */
static void
alter_prepare(AlterTableStmt *statement)
{
	ListCell *cell;

	foreach(cell, statement->cmds)
	{
		AlterTableCmd *part = lfirst(cell);

		if (part->subtype == AT_DetachPartitionFinalize)
			part->subtype = AT_DetachPartition;
		if (part->subtype == AT_DetachPartition)
			((PartitionCmd *) part->def)->concurrent = false;
		if (part->subtype == AT_DropConstraint)
			part->missing_ok = true;
		if (part->subtype == AT_SetTableSpace && !tablespace_exists(&part->name))
			statement->cmds = foreach_delete_current(statement->cmds, cell);
		else if (part->subtype == AT_AddConstraint)
			(void) tablespace_exists(&castNode(Constraint, part->def)->indexspace);
	}
}

/*
 * Return whether this server has the tablespace. If not, clear the name, so that the default
 * tablespace is used.
 */
static bool
tablespace_exists(char **name)
{
	if (*name != NULL && !OidIsValid(get_tablespace_oid(*name, true)))
		*name = NULL;
	return *name != NULL;
}

/* Tablespaces belong to each server: use those that exist here. */
static void
tablespaces_prepare(Node *statement)
{
	ListCell *cell;

	if (IsA(statement, IndexStmt))
		(void) tablespace_exists(&((IndexStmt *) statement)->tableSpace);
	if (IsA(statement, CreateTableAsStmt))
		(void) tablespace_exists(&((CreateTableAsStmt *) statement)->into->tableSpaceName);
	if (!IsA(statement, CreateStmt))
		return;
	(void) tablespace_exists(&((CreateStmt *) statement)->tablespacename);
	foreach(cell, ((CreateStmt *) statement)->tableElts)
	{
		ListCell *inner;

		if (IsA(lfirst(cell), Constraint))
			(void) tablespace_exists(&((Constraint *) lfirst(cell))->indexspace);
		if (!IsA(lfirst(cell), ColumnDef))
			continue;
		foreach(inner, ((ColumnDef *) lfirst(cell))->constraints)
			(void) tablespace_exists(&lfirst_node(Constraint, inner)->indexspace);
	}
}
