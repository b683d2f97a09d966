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
	LINE_AUTHOR_ID = 1,
	LINE_AUTHOR_EPOCH,
	LINE_XID,
	LINE_NUMBER,
	LINE_COMMAND,
	LINE_ROLE,
	LINE_SETTINGS,
	LINE_BEGAN_AT,
	LINE_KIND,
	LINE_RELATION_SCHEMA,
	LINE_RELATION_NAME,
	LINE_DEFINITIONS,
	LINE_ADDED_VALUES,
	LINE_INDEX_NAME,
	LINE_ON_REQUEST,
	LINE_ROLE_POWER,
	LINE_OWNER,
	LINE_VERIFIER,
	LINE_SPARES_ROWS,
	LINE_ROLES,
	LINE_STORED_VALUES,
	LINE_BINDINGS,
	LINE_LOGICAL_TIME,
	LINE_RELOADED
};

static void line_parse(RpSchemaLine *line);
static void alter_prepare(AlterTableStmt *statement);
static bool tablespace_exists(char **name);
static void tablespaces_prepare(Node *statement);

static void
name_read(TupleTableSlot *slot, int column, char *name)
{
	strlcpy(name, NameStr(*DatumGetName(rp_published_column(slot, column))), NAMEDATALEN);
}

void
rp_schema_line_read(TupleTableSlot *slot, RpSchemaLine *line)
{
	if (slot->tts_tupleDescriptor->natts < LINE_RELOADED)
		ereport(ERROR, errcode(ERRCODE_DATATYPE_MISMATCH),
				errmsg("table replp2p.schema_log has too few columns"),
				errhint("Only the extension may alter its objects. "
						"Undo the change, or run ALTER EXTENSION replp2p UPDATE."));
	memset(line, 0, sizeof(*line));
	rp_published_bytes(slot, LINE_AUTHOR_ID, &line->author.id, P2P_ID_SIZE);
	line->author.epoch = (uint32) DatumGetInt32(rp_published_column(slot, LINE_AUTHOR_EPOCH));
	line->xid = DatumGetInt64(rp_published_column(slot, LINE_XID));
	line->number = DatumGetInt32(rp_published_column(slot, LINE_NUMBER));
	line->command = TextDatumGetCString(rp_published_column(slot, LINE_COMMAND));
	name_read(slot, LINE_ROLE, line->circumstances.role);
	line->circumstances.settings = rp_published_column(slot, LINE_SETTINGS);
	line->circumstances.began_at = DatumGetTimestampTz(rp_published_column(slot, LINE_BEGAN_AT));
	line->kind = (RpCommandKind) DatumGetChar(rp_published_column(slot, LINE_KIND));
	name_read(slot, LINE_RELATION_SCHEMA, line->relation_schema);
	name_read(slot, LINE_RELATION_NAME, line->relation_name);
	line->definitions = rp_published_column(slot, LINE_DEFINITIONS);
	line->added_values = rp_published_column(slot, LINE_ADDED_VALUES);
	name_read(slot, LINE_INDEX_NAME, line->index_name);
	line->on_request = DatumGetBool(rp_published_column(slot, LINE_ON_REQUEST));
	line->circumstances.power = (RpPower) DatumGetInt32(rp_published_column(slot, LINE_ROLE_POWER));
	name_read(slot, LINE_OWNER, line->owner);
	line->verifier = TextDatumGetCString(rp_published_column(slot, LINE_VERIFIER));
	line->roles = rp_published_column(slot, LINE_ROLES);
	line->stored_values = rp_published_column(slot, LINE_STORED_VALUES);
	line->bindings = rp_published_column(slot, LINE_BINDINGS);
	line->reloaded = rp_published_column(slot, LINE_RELOADED);
	line_parse(line);
}

void
rp_schema_line_load(RpSchemaLine *line)
{
	MemoryContext caller = CurrentMemoryContext;
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	{
		RpArg args[] = {RP_SCHEMA_LINE_ARGS(line)};

		if (rp_catalog_run("SELECT command, role_name, settings, began_at, kind, definitions,"
						   " added_values,"
						   " index_name, on_request, role_power, owner_name, verifier,"
						   " roles, stored_values, bindings, reloaded FROM "
						   "replp2p.schema_log" RP_SCHEMA_LINE_WHERE,
						   SPI_OK_SELECT, args, lengthof(args)) != 1)
			ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
					errmsg("a row of replp2p.schema_log is missing"), errhint(RP_DAMAGED_ROW_HINT));
	}
	MemoryContextSwitchTo(caller);
	line->command = TextDatumGetCString(rp_column(0, 1));
	rp_column_name(0, 2, line->circumstances.role);
	line->circumstances.settings = PointerGetDatum(DatumGetArrayTypePCopy(rp_column(0, 3)));
	line->circumstances.began_at = DatumGetTimestampTz(rp_column(0, 4));
	line->kind = (RpCommandKind) DatumGetChar(rp_column(0, 5));
	line->definitions = PointerGetDatum(PG_DETOAST_DATUM_COPY(rp_column(0, 6)));
	line->added_values = PointerGetDatum(DatumGetArrayTypePCopy(rp_column(0, 7)));
	rp_column_name(0, 8, line->index_name);
	line->on_request = DatumGetBool(rp_column(0, 9));
	line->circumstances.power = (RpPower) DatumGetInt32(rp_column(0, 10));
	rp_column_name(0, 11, line->owner);
	line->verifier = TextDatumGetCString(rp_column(0, 12));
	line->roles = PointerGetDatum(DatumGetArrayTypePCopy(rp_column(0, 13)));
	line->stored_values = PointerGetDatum(DatumGetArrayTypePCopy(rp_column(0, 14)));
	line->bindings = PointerGetDatum(DatumGetArrayTypePCopy(rp_column(0, 15)));
	line->reloaded = PointerGetDatum(DatumGetArrayTypePCopy(rp_column(0, 16)));
	rp_catalog_close(&catalog);
	line_parse(line);
}

static bool
has_its_kind(const RpSchemaLine *line)
{
	Node *statement = line->raw->stmt;
	RpCommandKind kind = rp_command_kind(statement);

	if (line->kind == RP_COMMAND_RAISE)
		return IsA(statement, AlterSeqStmt);
	if (kind == RP_COMMAND_OTHER)
		return line->kind == RP_COMMAND_ORDERED && line->on_request &&
			   rp_command_may_be_requested(statement);
	return line->kind == kind;
}

/* Parse the command, and adapt it to this node. */
static void
line_parse(RpSchemaLine *line)
{
	Node *statement;
	ListCell *cell;

	line->raw = rp_circumstances_parse(&line->circumstances, line->command);
	statement = line->raw->stmt;
	if (!has_its_kind(line))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("a node has sent a schema change of an unknown kind"),
				errdetail("The command is: %s", line->command),
				errhint("Update replp2p on this node. " RP_SENDER_HINT));

	/* here, the session is that of a worker (publish.c: session_user_check) */
	foreach(cell, rp_command_session_users(statement))
		((RoleSpec *) lfirst(cell))->roletype = ROLESPEC_CURRENT_USER;
	rp_password_put(statement, line->verifier);
	rp_stored_values_put(statement, line->stored_values);
	if (rp_schema_line_brings_role(line) && IsA(statement, AlterRoleSetStmt))
		rp_stored_value_keep_whole(((AlterRoleSetStmt *) statement)->setstmt);
	if (rp_computes_bounds(statement))
		rp_computed_bounds_put(statement, line->stored_values);
	if (!line->on_request)
		rp_roles_localize(statement);
	/* an index gets the name that it has on the other node */
	if (IsA(statement, IndexStmt) && ((IndexStmt *) statement)->idxname == NULL &&
		line->index_name[0] != '\0')
		((IndexStmt *) statement)->idxname = pstrdup(line->index_name);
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
