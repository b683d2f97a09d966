/*
 * line.c
 *	  One schema change, as a row of replp2p.schema_log.
 *
 * The row comes from another member, which is not trusted. Its text must be one command of a kind
 * that is replicated. What the command may do depends on the role that it names (run.c).
 *
 * Called by receive.c for rows that arrive, and by pending.c and later.c for commands that are set
 * aside.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_type.h"
#include "commands/defrem.h"
#include "commands/tablespace.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/datum.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"

#include "query/catalog.h"
#include "query/published.h"
#include "rights/owner.h"
#include "schema/bindings.h"
#include "schema/computed_bounds.h"
#include "schema/definitions.h"
#include "schema/generations.h"
#include "schema/granted.h"
#include "schema/hindrances.h"
#include "schema/line.h"
#include "schema/named_roles.h"
#include "schema/password.h"
#include "schema/roles.h"
#include "schema/schema_renames.h"
#include "schema/stored_settings.h"
#include "schema/touched.h"
#include "support/attempt.h"
#include "support/settings.h"
#include "support/texts.h"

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
	LINE_SUBJECTS,
	LINE_DEFINITIONS,
	LINE_ADDED_VALUES,
	LINE_INDEX_NAME,
	LINE_ON_REQUEST,
	LINE_ROLE_POWER,
	LINE_OWNER,
	LINE_VERIFIER,
	LINE_SPARES_ROWS,
	LINE_GENERATIONS,
	LINE_STORED_VALUES,
	LINE_SCHEMA_RENAMES,
	LINE_BINDINGS,
	LINE_IS_RAISE
};

static void line_parse(RpSchemaLine *line);
static void missing_roles_remove(Node *statement);
static void alter_prepare(AlterTableStmt *statement);
static bool tablespace_exists(char **name);
static void tablespaces_prepare(Node *statement);

void
rp_schema_line_read(TupleTableSlot *slot, RpSchemaLine *line)
{
	if (slot->tts_tupleDescriptor->natts < LINE_IS_RAISE)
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
	strlcpy(line->circumstances.role, NameStr(*DatumGetName(rp_published_column(slot, LINE_ROLE))),
			NAMEDATALEN);
	line->circumstances.settings = rp_published_column(slot, LINE_SETTINGS);
	line->circumstances.began_at = DatumGetTimestampTz(rp_published_column(slot, LINE_BEGAN_AT));
	line->subjects = rp_published_column(slot, LINE_SUBJECTS);
	line->definitions = rp_published_column(slot, LINE_DEFINITIONS);
	line->added_values = rp_published_column(slot, LINE_ADDED_VALUES);
	strlcpy(line->index_name, NameStr(*DatumGetName(rp_published_column(slot, LINE_INDEX_NAME))),
			NAMEDATALEN);
	line->on_request = DatumGetBool(rp_published_column(slot, LINE_ON_REQUEST));
	line->circumstances.power = (RpPower) DatumGetInt32(rp_published_column(slot, LINE_ROLE_POWER));
	strlcpy(line->owner, NameStr(*DatumGetName(rp_published_column(slot, LINE_OWNER))),
			NAMEDATALEN);
	line->verifier = TextDatumGetCString(rp_published_column(slot, LINE_VERIFIER));
	line->generations = rp_published_column(slot, LINE_GENERATIONS);
	line->stored_values = rp_published_column(slot, LINE_STORED_VALUES);
	line->schema_renames = DatumGetInt32(rp_published_column(slot, LINE_SCHEMA_RENAMES));
	line->bindings = rp_published_column(slot, LINE_BINDINGS);
	line->is_raise = DatumGetBool(rp_published_column(slot, LINE_IS_RAISE));
	line_parse(line);
}

void
rp_schema_line_identify(RpSchemaLine *line, uint64 row)
{
	rp_column_bytes(row, 1, &line->author.id, P2P_ID_SIZE);
	line->author.epoch = (uint32) DatumGetInt32(rp_column(row, 2));
	line->xid = DatumGetInt64(rp_column(row, 3));
	line->number = DatumGetInt32(rp_column(row, 4));
}

List *
rp_schema_lines_find(const char *query, const RpArg *args, int nargs)
{
	MemoryContext caller = CurrentMemoryContext;
	List *found = NIL;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(query, SPI_OK_SELECT, args, nargs);
	MemoryContextSwitchTo(caller);
	for (uint64 i = 0; i < n; i++)
	{
		found = lappend(found, palloc0_object(RpSchemaLine));
		rp_schema_line_identify(llast(found), i);
	}
	rp_catalog_close(&catalog);
	return found;
}

void
rp_schema_line_load(RpSchemaLine *line)
{
	MemoryContext caller = CurrentMemoryContext;
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	{
		RpArg args[] = {RP_SCHEMA_LINE_ARGS(line)};

		if (rp_catalog_run(
				"SELECT command, role_name, settings, began_at, subjects, definitions,"
				" added_values,"
				" index_name, on_request, role_power, owner_name, verifier,"
				" generations, stored_values, schema_renames, bindings, is_raise,"
				" twin_id, dropped_subjects FROM replp2p.schema_log" RP_SCHEMA_LINE_WHERE,
				SPI_OK_SELECT, args, lengthof(args)) != 1)
			ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
					errmsg("a row of replp2p.schema_log is missing"), errhint(RP_DAMAGED_ROW_HINT));
	}
	MemoryContextSwitchTo(caller);
	line->command = TextDatumGetCString(rp_column(0, 1));
	rp_column_name(0, 2, line->circumstances.role);
	line->circumstances.settings = PointerGetDatum(DatumGetArrayTypePCopy(rp_column(0, 3)));
	line->circumstances.began_at = DatumGetTimestampTz(rp_column(0, 4));
	line->subjects = PointerGetDatum(DatumGetArrayTypePCopy(rp_column(0, 5)));
	line->definitions = PointerGetDatum(PG_DETOAST_DATUM_COPY(rp_column(0, 6)));
	line->added_values = PointerGetDatum(DatumGetArrayTypePCopy(rp_column(0, 7)));
	rp_column_name(0, 8, line->index_name);
	line->on_request = DatumGetBool(rp_column(0, 9));
	line->circumstances.power = (RpPower) DatumGetInt32(rp_column(0, 10));
	rp_column_name(0, 11, line->owner);
	line->verifier = TextDatumGetCString(rp_column(0, 12));
	line->generations = PointerGetDatum(PG_DETOAST_DATUM_COPY(rp_column(0, 13)));
	line->stored_values = PointerGetDatum(DatumGetArrayTypePCopy(rp_column(0, 14)));
	line->schema_renames = DatumGetInt32(rp_column(0, 15));
	line->bindings = PointerGetDatum(DatumGetArrayTypePCopy(rp_column(0, 16)));
	line->is_raise = DatumGetBool(rp_column(0, 17));
	line->twin_id = DatumGetInt64(rp_column(0, 18));
	line->left_out = rp_texts_list(rp_column(0, 19));
	rp_catalog_close(&catalog);
	line_parse(line);
}

/* Parse the command, and adapt it to this node. */
static void
line_parse(RpSchemaLine *line)
{
	Node *statement;
	ListCell *cell;

	line->raw = rp_circumstances_parse(&line->circumstances, line->command);
	statement = line->raw->stmt;
	line->kind = rp_command_kind(statement);
	if (line->on_request && line->kind == RP_COMMAND_OTHER &&
		rp_command_may_be_requested(statement))
		line->kind = RP_COMMAND_LOOSE;
	if (line->is_raise) /* no row depends on it */
		line->kind = RP_COMMAND_LOOSE;
	if (line->kind == RP_COMMAND_OTHER || (line->is_raise && !IsA(statement, AlterSeqStmt)))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("a node has sent a schema change of an unknown kind"),
				errdetail("The command is: %s", line->command),
				errhint("Update replp2p on this node. " RP_SENDER_HINT));

	/* here, the session is that of a worker (publish.c: session_user_check) */
	foreach(cell, rp_command_session_users(statement))
		((RoleSpec *) lfirst(cell))->roletype = ROLESPEC_CURRENT_USER;
	rp_password_put(statement, line->verifier);
	rp_stored_values_put(statement, line->stored_values);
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
	/*
	 * a role may have passed a privilege on at the same time, which must not keep it from losing it
	 */
	if (IsA(statement, GrantStmt) && !((GrantStmt *) statement)->is_grant)
		((GrantStmt *) statement)->behavior = DROP_CASCADE;
	if (IsA(statement, GrantRoleStmt) && !((GrantRoleStmt *) statement)->is_grant)
		((GrantRoleStmt *) statement)->behavior = DROP_CASCADE;
	if (IsA(statement, AlterTableStmt))
		alter_prepare((AlterTableStmt *) statement);
	tablespaces_prepare(statement);
}

/* Let REVOKE and DROP OWNED ignore the roles that this node lacks. These have nothing here. */
static void
missing_roles_remove(Node *statement)
{
	List **roles;
	ListCell *cell;

	if (IsA(statement, DropOwnedStmt))
		roles = &((DropOwnedStmt *) statement)->roles;
	else if (IsA(statement, GrantStmt) && !((GrantStmt *) statement)->is_grant)
		roles = &((GrantStmt *) statement)->grantees;
	else
		return;
	foreach(cell, *roles)
	{
		const RoleSpec *role = lfirst_node(RoleSpec, cell);

		if (role->roletype == ROLESPEC_CSTRING && !OidIsValid(get_role_oid(role->rolename, true)))
			*roles = foreach_delete_current(*roles, cell);
	}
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

/*
 * CREATE OR REPLACE does not change the owner of a function or view. ERROR if the owner here
 * differs from the owner on the origin: the object would run with the wrong role's rights, and that
 * role could change it again.
 */
static void
owner_check(const RpSchemaLine *line, const RpTouched *touched)
{
	Oid owner = line->owner[0] != '\0' ? rp_touched_owner(touched) : InvalidOid;

	if (OidIsValid(owner) && strcmp(GetUserNameFromId(owner, false), line->owner) != 0)
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("what the command replaces belongs to role \"%s\" here, and to \"%s\" on "
					   "the other node",
					   GetUserNameFromId(owner, false), line->owner),
				errhint("Give the object to the same role with ALTER ... "
						"OWNER TO; or set replp2p.replicate_ddl to \"off\", and drop it on this "
						"node only. The command is then run automatically."));
}

/* Run the command, and record the objects that it touches. */
static void
command_watch(RpSchemaLine *line, RpTouched *touched)
{
	Oid role = rp_circumstances_role(&line->circumstances);
	RpOwner before;
	int level;

	/* the names depend on search_path, and "$user" there on the role */
	level = rp_circumstances_begin(&line->circumstances, NULL, &before);
	rp_granted_narrow(line->raw->stmt, line->subjects, line->left_out);
	rp_touched_begin(touched, line->raw->stmt);
	rp_circumstances_end(level, &before);
	rp_granted_revoke_as_owner(line->raw->stmt, touched, role);
	(void) rp_touched_watch(touched);
	line->to_build = rp_command_run(line->command, line->raw, &line->circumstances);
}

void
rp_schema_line_run(RpSchemaLine *line, RpTouched *touched)
{
	RpTouched *watched;
	CommandId first;

	missing_roles_remove(line->raw->stmt);
	first = GetCurrentCommandId(false);
	watched = rp_touched_watch(NULL);
	PG_TRY();
	{
		command_watch(line, touched);
	}
	PG_CATCH();
	{
		(void) rp_touched_watch(watched);
		rp_hindrance_note(line);
		PG_RE_THROW();
	}
	PG_END_TRY();
	(void) rp_touched_watch(watched);
	owner_check(line, touched);
	rp_schema_renames_check(line, touched);
	rp_bindings_check(line, touched, first);
	rp_generation_mark(line);
}

static void
login_revoke(void *arg)
{
	const RpSchemaLine *line = arg;

	(void) rp_command_run(line->command, rp_command_parse(line->command), &line->circumstances);
}

void
rp_schema_line_revoke_logins(const RpSchemaLine *line)
{
	const DropRoleStmt *drop = (const DropRoleStmt *) line->raw->stmt;
	const ListCell *cell;

	foreach(cell, IsA(drop, DropRoleStmt) ? drop->roles : NIL)
	{
		const char *name = lfirst_node(RoleSpec, cell)->rolename;
		RpSchemaLine alter = *line;

		if (name == NULL) /* the server drops only roles that are given by name */
			continue;
		alter.command = psprintf("ALTER ROLE %s NOLOGIN", quote_identifier(name));
		(void) rp_attempt_if(login_revoke, &alter, rp_is_no_cancellation);
	}
}

bool
rp_schema_line_is_same(const RpSchemaLine *a, const RpSchemaLine *b)
{
	return strcmp(a->command, b->command) == 0 && strcmp(a->verifier, b->verifier) == 0 &&
		   rp_circumstances_are_same(&a->circumstances, &b->circumstances) &&
		   datum_image_eq(a->stored_values, b->stored_values, false, -1);
}

static Datum
subjects_in_effect(const RpSchemaLine *line)
{
	if (line->left_out == NIL)
		return line->subjects;
	return rp_texts_array(rp_texts_except(rp_texts_list(line->subjects), line->left_out));
}

bool
rp_schema_lines_overlap(const RpSchemaLine *a, const RpSchemaLine *b)
{
	return DatumGetBool(OidFunctionCall2Coll(F_ARRAYOVERLAP, C_COLLATION_OID, subjects_in_effect(a),
											 subjects_in_effect(b)));
}

bool
rp_schema_line_covers(const RpSchemaLine *a, const RpSchemaLine *b)
{
	return DatumGetBool(
		OidFunctionCall2Coll(F_ARRAYCONTAINS, C_COLLATION_OID, a->subjects, b->subjects));
}

bool
rp_schema_line_has_result(const RpSchemaLine *line)
{
	/* a role that is still to be dropped can look like its successor */
	return rp_definitions_are_here(line->definitions) && !rp_generations_are_awaited(line);
}

void
rp_schema_line_complete(RpSchemaLine *line, void (*run)(void *arg), void *arg)
{
	Oid to_build = line->to_build;

	if (!rp_schema_line_has_result(line))
		run(arg);
	else if (!rp_attempt(run, arg))
		line->to_build = to_build;
}

bool
rp_schema_line_depends_on(const RpSchemaLine *line, const RpSchemaLine *other)
{
	const Node *first = other->raw->stmt;

	if (line->is_raise) /* it only needs its name to denote the same sequence */
		return rp_command_takes_name(first) || IsA(first, CreateStmt) || IsA(first, CreateSeqStmt);
	return rp_command_order_matters(line->raw->stmt, first);
}
