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
 * Called by receive.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "mb/pg_wchar.h"
#include "utils/acl.h"

#include "membership/adopted_roles.h"
#include "schema/former_role.h"
#include "schema/pending.h"
#include "schema/run.h"
#include "support/catalog.h"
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

static const char *
created_name(const RpSchemaLine *line)
{
	return castNode(CreateRoleStmt, line->raw->stmt)->role;
}

Oid
rp_former_role(const RpSchemaLine *line)
{
	Oid former =
		IsA(line->raw->stmt, CreateRoleStmt) ? get_role_oid(created_name(line), true) : InvalidOid;
	const Node *failed = OidIsValid(former) ? rp_pending_role_change(created_name(line)) : NULL;

	if (failed == NULL || !IsA(failed, DropRoleStmt) || !rp_role_is_adopted(former))
		return InvalidOid;
	if (list_length(((const DropRoleStmt *) failed)->roles) > 1 ||
		rp_role_power(former) > rp_role_power(rp_circumstances_role(&line->circumstances)))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("a new role \"%s\" waits until the former role of that name is dropped",
					   created_name(line)),
				errhint("See the DROP ROLE in replp2p.schema_changes. "
						"Replication continues automatically when that command has succeeded."));
	return former;
}

void
rp_former_role_retire(const RpSchemaLine *line, Oid former)
{
	const char *name = created_name(line);
	/* the suffix has at most 19 bytes */
	char *retired =
		psprintf("%.*s_dropped_%u", pg_mbcliplen(name, (int) strlen(name), NAMEDATALEN - 20), name,
				 former);
	RpArg args[] = {rp_arg_oid(former), rp_arg_name(retired)};

	rp_pending_drop(line);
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
			errdetail("The group has created a new role of that name. "
					  "The former role cannot log in, and still owns its objects."),
			errhint("To give these objects to the new role, run REASSIGN OWNED in the databases "
					"that have them."));
}
