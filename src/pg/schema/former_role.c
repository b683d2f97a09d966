/*
 * former_role.c
 *	  CREATE ROLE of another node, for a role that could not be dropped here.
 *
 * Roles belong to the server, so DROP ROLE fails if another database has an object of the role. A
 * temporary table is enough, and this process cannot drop it. If the group then creates a role of
 * the same name, the former role must not get its privileges.
 *
 * So the former role gets another name, and loses what DROP ROLE would have taken from it. It only
 * keeps its objects. CREATE ROLE then runs as usual. The new role must not get the former OID: a
 * session or a SECURITY DEFINER function of the former role would get the new rights with it.
 *
 * Where that is not possible, the command waits for the DROP ROLE, and so do the commands that give
 * something to the new role (pending.c).
 *
 * Called by receive.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/acl.h"

#include "membership/adopted_roles.h"
#include "schema/command.h"
#include "schema/former_role.h"
#include "schema/pending.h"
#include "schema/run.h"
#include "schema/stale_names.h"
#include "schema/temporary.h"
#include "support/catalog.h"
#include "support/depend.h"
#include "support/role_power.h"

/*
 * Statements that remove the memberships and settings of the role $1. It is no longer adopted then.
 */
static const char *const removals[] = {
	"DELETE FROM pg_shdepend WHERE classid = 'pg_auth_members'::regclass AND objid IN"
	" (SELECT (to_json(m) ->> 'oid')::oid FROM pg_auth_members m WHERE $1 IN (roleid, member))",
	"DELETE FROM pg_auth_members WHERE $1 IN (roleid, member)",
	"DELETE FROM pg_db_role_setting WHERE setrole = $1",
};

/* Return the name that a command gives to a role, or NULL. */
static const char *
given_name(const RpSchemaLine *line)
{
	const Node *statement = line->raw->stmt;

	if (IsA(statement, CreateRoleStmt))
		return ((const CreateRoleStmt *) statement)->role;
	return IsA(statement, RenameStmt) && rp_command_frees_role_name(statement)
			   ? ((const RenameStmt *) statement)->newname
			   : NULL;
}

/*
 * Return whether a lasting object of this database depends on a role. It comes from a concurrent
 * command, which gives it to the new role on the other nodes.
 */
static bool
is_used_here(Oid role)
{
	ListCell *cell;

	foreach(cell, rp_role_dependents(role))
	{
		const FormData_pg_shdepend *row = lfirst(cell);
		ObjectAddress object = {row->classid, row->objid, 0};
		ObjectAddress root;
		Oid schema;

		if (row->dbid == MyDatabaseId &&
			rp_temporary_root(&object, &root, &schema) == RP_NOT_TEMPORARY)
			return true;
	}
	return false;
}

Oid
rp_former_role(const RpSchemaLine *line)
{
	const char *name = given_name(line);
	Oid former = name != NULL ? get_role_oid(name, true) : InvalidOid;
	const Node *failed = OidIsValid(former) ? rp_failed_role_change(name) : NULL;

	if (failed == NULL || !IsA(failed, DropRoleStmt) ||
		list_length(((const DropRoleStmt *) failed)->roles) > 1 || !rp_role_is_adopted(former) ||
		is_used_here(former) ||
		rp_role_power(former) > rp_role_power(rp_circumstances_role(&line->circumstances)))
		return InvalidOid;
	return former;
}

void
rp_former_role_retire(const RpSchemaLine *line, Oid former)
{
	const char *name = given_name(line);
	/* the suffix has at most 19 bytes */
	char *retired =
		psprintf("%.*s_dropped_%u", pg_mbcliplen(name, (int) strlen(name), NAMEDATALEN - 20), name,
				 former);
	RpArg args[] = {rp_arg_oid(former), rp_arg_name(retired)};

	rp_pending_role_forget(name);
	for (size_t i = 0; i < lengthof(removals); i++)
		(void) rp_catalog_execute(removals[i], SPI_OK_DELETE, args, 1);
	(void) rp_catalog_execute(
		"UPDATE pg_authid SET rolname = $2, rolsuper = false, rolcreaterole = false,"
		" rolcreatedb = false,"
		" rolcanlogin = false, rolreplication = false, rolbypassrls = false, rolpassword = NULL"
		" WHERE oid = $1",
		SPI_OK_UPDATE, args, lengthof(args));
	CommandCounterIncrement();
	ereport(WARNING,
			errmsg("role \"%s\" could not be dropped, and is now named \"%s\"", name, retired),
			errdetail("The group has given that name to another role. "
					  "The former role cannot log in, and still owns its objects."),
			errhint("To give these objects to the new role, run REASSIGN OWNED in the databases "
					"that have them."));
}
