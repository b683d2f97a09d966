/*
 * retired_roles.c
 *	  DROP ROLE of another node, for a role on which something here depends.
 *
 * Roles belong to the server, so DROP ROLE fails if another database has an object of the role. A
 * temporary table is enough, and this process cannot drop it. A concurrent GRANT has the same
 * effect. No role may keep its login in such a way.
 *
 * So the role is retired: it gets another name, and loses what DROP ROLE would have taken from it.
 * It only keeps what depends on it, and health() names it. A later role of the same name has
 * another OID, so no session or SECURITY DEFINER function of the retired role gets its rights.
 *
 * A role that owns a replicated table is not retired, because changes of rows name the owner of
 * their table. Its DROP ROLE fails. The schema lock prevents that case while nodes reach each
 * other.
 *
 * Called by receive.c and pending.c, and by a join.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_auth_members.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/acl.h"

#include "membership/adopted_roles.h"
#include "schema/retired_roles.h"
#include "schema/roles.h"
#include "schema/run.h"
#include "schema/temporary.h"
#include "support/attempt.h"
#include "support/catalog.h"
#include "support/depend.h"
#include "support/settings.h"

/*
 * Statements that remove the memberships and settings of the role $1. It is no longer adopted then.
 */
static const char *const removals[] = {
	"DELETE FROM pg_shdepend WHERE classid = 'pg_auth_members'::regclass AND objid IN"
	" (SELECT (to_json(m) ->> 'oid')::oid FROM pg_auth_members m WHERE $1 IN (roleid, member))",
	"DELETE FROM pg_auth_members WHERE $1 IN (roleid, member)",
	"DELETE FROM pg_db_role_setting WHERE setrole = $1",
};

static bool is_held(Oid role, const RpSchemaLine *line);
static void drop_run(void *arg);
static bool is_dependency(int sqlerrcode);

void
rp_roles_retire(const RpSchemaLine *line)
{
	ListCell *cell;

	if (!IsA(line->raw->stmt, DropRoleStmt))
		return;
	foreach(cell, ((DropRoleStmt *) line->raw->stmt)->roles)
	{
		Oid role = get_rolespec_oid(lfirst(cell), true);
		RpSchemaLine single = *line;
		ErrorData *error;

		if (!OidIsValid(role) || !is_held(role, line) || rp_role_owns_replicated_table(role))
			continue;
		/* the server checks the author's rights before the dependencies */
		single.raw = copyObject(line->raw);
		castNode(DropRoleStmt, single.raw->stmt)->roles = list_make1(lfirst(cell));
		error = rp_attempt_if(drop_run, &single, is_dependency);
		if (error != NULL && !is_dependency(error->sqlerrcode))
			ReThrowError(error);
		if (error != NULL)
			rp_role_retire(role);
	}
}

void
rp_role_retire(Oid role)
{
	const char *name = GetUserNameFromId(role, false);
	/* the suffix has at most 19 bytes */
	char *retired = psprintf("%.*s_dropped_%u",
							 pg_mbcliplen(name, (int) strlen(name), NAMEDATALEN - 20), name, role);
	RpArg args[] = {rp_arg_oid(role), rp_arg_name(retired)};

	for (size_t i = 0; i < lengthof(removals); i++)
		(void) rp_catalog_execute(removals[i], SPI_OK_DELETE, args, 1);
	(void) rp_catalog_execute(
		"UPDATE pg_authid SET rolname = $2, rolsuper = false, rolcreaterole = false,"
		" rolcreatedb = false, rolcanlogin = false, rolreplication = false, rolbypassrls = false,"
		" rolpassword = NULL WHERE oid = $1",
		SPI_OK_UPDATE, args, lengthof(args));
	CommandCounterIncrement();
	ereport(WARNING,
			errmsg("role \"%s\" could not be dropped, and is now named \"%s\"", name, retired),
			errdetail("Another node has dropped the role, but objects on this server depend on it. "
					  "It cannot log in, and still owns its objects."),
			errhint("replp2p.health() says what to do."));
}

/* Return whether a DROP ROLE removes a membership, which then no longer depends on its grantor. */
static bool
membership_ends(Oid membership, const RpSchemaLine *line)
{
	ListCell *cell;

	foreach(cell, castNode(DropRoleStmt, line->raw->stmt)->roles)
	{
		RpArg args[] = {rp_arg_oid(membership), rp_arg_oid(get_rolespec_oid(lfirst(cell), true))};

		if (rp_catalog_execute(
				"SELECT FROM pg_auth_members WHERE oid = $1 AND $2 IN (roleid, member)",
				SPI_OK_SELECT, args, lengthof(args)) > 0)
			return true;
	}
	return false;
}

/*
 * Return whether something depends on a role that will not go away. hindrances.c removes temporary
 * objects of this database, if it may terminate sessions. Another node on this server may still
 * have to apply a REASSIGN OWNED.
 */
static bool
is_held(Oid role, const RpSchemaLine *line)
{
	RpNode *node = rp_node_current();
	List *beside = rp_node_beside_is_behind(node, &line->author) ? rp_databases_beside(node) : NIL;
	bool held = false;
	ListCell *cell;

	foreach(cell, rp_role_dependents(role))
	{
		const FormData_pg_shdepend *row = lfirst(cell);
		ObjectAddress object = {row->classid, row->objid, 0};
		ObjectAddress root;
		Oid schema;

		if (list_member_oid(beside, row->dbid))
			return false;
		if (row->classid == AuthMemRelationId && membership_ends(row->objid, line))
			continue;
		held = held || row->dbid != MyDatabaseId || rp_blocker_timeout_ms == 0 ||
			   rp_temporary_root(&object, &root, &schema) == RP_NOT_TEMPORARY;
	}
	return held;
}

static void
drop_run(void *arg)
{
	RpSchemaLine *line = arg;

	(void) rp_command_run(line->command, line->raw, &line->circumstances);
}

static bool
is_dependency(int sqlerrcode)
{
	return sqlerrcode == ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST;
}
