/*
 * stale_names.c
 *	  Names that still denote a former object here, because a command has failed.
 *
 * Commands refer to objects and roles by name. If DROP FUNCTION f has failed here, a later policy
 * would call the former f. If DROP ROLE r has failed, a later GRANT would go to the former r. So
 * such a command fails, too, and is retried after the earlier one (pending.c).
 *
 * Called by receive.c and pending.c, in the apply worker.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/objectaddress.h"
#include "catalog/pg_class.h"
#include "catalog/pg_type.h"
#include "utils/builtins.h"

#include "schema/command.h"
#include "schema/reach.h"
#include "schema/roles.h"
#include "schema/run.h"
#include "schema/stale_names.h"
#include "support/catalog.h"
#include "support/texts.h"

List *
rp_failed_lines(const char *subject)
{
	RpArg args[] = {rp_arg_text(subject)};
	MemoryContext caller = CurrentMemoryContext;
	List *failed = NIL;
	ListCell *cell;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(
		"SELECT author_id, author_epoch, xid, number, position FROM replp2p.schema_states"
		" JOIN replp2p.schema_log USING (author_id, author_epoch, xid, number)"
		" WHERE state = 'failed' AND ($1 IS NULL OR subjects @> ARRAY[$1])"
		" ORDER BY stamp, position",
		SPI_OK_SELECT, args, lengthof(args));
	for (uint64 i = 0; i < n; i++)
	{
		RpSchemaLine *other = MemoryContextAllocZero(caller, sizeof(RpSchemaLine));
		MemoryContext old = MemoryContextSwitchTo(caller);

		rp_schema_line_identify(other, i);
		other->position = DatumGetInt64(rp_column(i, 5));
		failed = lappend(failed, other);
		MemoryContextSwitchTo(old);
	}
	rp_catalog_close(&catalog);
	foreach(cell, failed)
		rp_schema_line_load(lfirst(cell));
	return failed;
}

/*
 * Return the first failed command that was to free this name of a role, or NULL. If `before` is not
 * 0, only commands with a lesser position count.
 */
static const RpSchemaLine *
role_change_find(const char *name, int64 before)
{
	ListCell *cell;

	foreach(cell, rp_failed_lines(rp_role_subject(name)))
	{
		const RpSchemaLine *failed = lfirst(cell);

		if (rp_command_frees_role_name(failed->raw->stmt) &&
			(before == 0 || failed->position < before))
			return failed;
	}
	return NULL;
}

const Node *
rp_failed_role_change(const char *name)
{
	const RpSchemaLine *failed = role_change_find(name, 0);

	return failed != NULL ? failed->raw->stmt : NULL;
}

/*
 * ERROR if the command in line comes after a failed command that was to free this name of a role.
 */
static void
role_name_check(const RpSchemaLine *line, const char *name)
{
	const RpSchemaLine *failed = name != NULL ? role_change_find(name, line->position) : NULL;

	if (failed != NULL)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("a schema change waits for an earlier one of role \"%s\"", name),
				errdetail("The earlier command is: %s", failed->command),
				errhint("See replp2p.schema_changes. Replication continues automatically when "
						"that command has succeeded."));
}

void
rp_failed_roles_check(const RpSchemaLine *line)
{
	ListCell *cell;

	role_name_check(line, line->circumstances.role);
	foreach(cell, rp_command_beneficiaries(line->raw->stmt))
		role_name_check(line, lfirst_node(RoleSpec, cell)->rolename);
}

/* Return whether a command can make an object use another one. Other commands must not wait. */
static bool
adds_uses(const Node *statement)
{
	return IsA(statement, ViewStmt) || IsA(statement, CreateTableAsStmt) ||
		   IsA(statement, RuleStmt) || IsA(statement, CreateFunctionStmt) ||
		   IsA(statement, CreateTrigStmt) || IsA(statement, CreateEventTrigStmt) ||
		   IsA(statement, CreatePolicyStmt) || IsA(statement, AlterPolicyStmt) ||
		   IsA(statement, IndexStmt) || IsA(statement, CreateStatsStmt);
}

/*
 * Return the names of the relations that a CREATE TABLE names after LIKE. No dependency shows them.
 */
static List *
like_names(const RpSchemaLine *line)
{
	/* the server has expanded LIKE in line->raw */
	Node *statement = rp_command_parse(line->command)->stmt;
	List *names = NIL;
	ListCell *cell;

	foreach(cell, IsA(statement, CreateStmt) ? ((CreateStmt *) statement)->tableElts : NIL)
	{
		ObjectAddress model = {RelationRelationId};
		RpOwner before;
		int level;

		if (!IsA(lfirst(cell), TableLikeClause))
			continue;
		level = rp_circumstances_begin(&line->circumstances, NULL, &before);
		model.objectId =
			RangeVarGetRelid(lfirst_node(TableLikeClause, cell)->relation, NoLock, true);
		rp_circumstances_end(level, &before);
		if (OidIsValid(model.objectId))
			names = lappend(names, getObjectIdentity(&model, false));
	}
	return names;
}

void
rp_failed_objects_check(const RpSchemaLine *line, const RpTouched *touched)
{
	RpArg args[] = {{TEXTARRAYOID},
					rp_arg_int8(line->stamp),
					rp_arg_int8(line->position != 0 ? line->position : PG_INT64_MAX)};
	RpCatalog catalog;

	if (line->kind != RP_COMMAND_STRICT && !adds_uses(line->raw->stmt))
		return;
	args[0].value = rp_texts_array(list_concat(rp_used_names(touched->objects), like_names(line)));
	rp_catalog_open(&catalog);
	if (rp_catalog_run(
			"SELECT command FROM replp2p.schema_states s"
			" JOIN replp2p.schema_log USING (author_id, author_epoch, xid, number)"
			" WHERE state = 'failed' AND (spares_tables OR definitions <> '{}') AND subjects && $1"
			" AND (s.stamp, position) < ($2, $3)"
			" ORDER BY s.stamp, position LIMIT 1",
			SPI_OK_SELECT, args, lengthof(args)) > 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("a schema change waits for an earlier one of an object that it uses"),
				errdetail("The earlier command is: %s", TextDatumGetCString(rp_column(0, 1))),
				errhint("See replp2p.schema_changes. Replication continues automatically when that "
						"command has succeeded."));
	rp_catalog_close(&catalog);
}
