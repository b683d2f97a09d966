/*
 * former_role.c
 *	  CREATE ROLE of another node, for a role that could not be dropped here.
 *
 * Roles belong to the server, so DROP ROLE fails if another database has an object of the role. A
 * temporary table is enough, and this process cannot drop it. If the group then creates a role of
 * the same name, the former role must not get its privileges.
 *
 * So the former role is renamed, CREATE ROLE runs as usual, and the new role takes the place of the
 * former one in the catalogs. It has the password, attributes, memberships and settings that it has
 * on the other nodes. It also has the former OID, so the objects in other databases keep an owner.
 *
 * Called by receive.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/acl.h"

#include "membership/adopted_roles.h"
#include "schema/former_role.h"
#include "schema/pending.h"
#include "schema/run.h"
#include "support/catalog.h"
#include "support/role_power.h"

/* Statements on the former role $1. They remove what DROP ROLE removes. */
static const char *const removal[] = {
	"DELETE FROM pg_shdepend WHERE classid = 'pg_auth_members'::regclass AND objid IN"
	" (SELECT (to_json(m) ->> 'oid')::oid FROM pg_auth_members m WHERE $1 IN (roleid, member))",
	"DELETE FROM pg_auth_members WHERE $1 IN (roleid, member)",
	"DELETE FROM pg_shdescription WHERE classoid = 'pg_authid'::regclass AND objoid = $1",
	"DELETE FROM pg_shseclabel WHERE classoid = 'pg_authid'::regclass AND objoid = $1",
	"DELETE FROM pg_authid WHERE oid = $1",
	/* the role stays adopted by each database that has adopted it */
	"DELETE FROM pg_db_role_setting s WHERE setrole = $1 AND NOT " RP_IS_MARKED("$1",
																				"s.setdatabase"),
	"UPDATE pg_db_role_setting SET setconfig = '{replp2p.adopted=on}' WHERE setrole = $1",
};

/* Statements that give the OID $1 to the new role $2. Its only settings are marks of adoption. */
static const char *const renumbering[] = {
	"UPDATE pg_authid SET oid = $1 WHERE oid = $2",
	"UPDATE pg_auth_members SET roleid = $1 WHERE roleid = $2",
	"UPDATE pg_auth_members SET member = $1 WHERE member = $2",
	"DELETE FROM pg_db_role_setting WHERE setrole = $2",
};

static void
statements_run(const char *const *statements, size_t n, const RpArg *args, int nargs)
{
	for (size_t i = 0; i < n; i++)
		(void) rp_catalog_execute(statements[i],
								  statements[i][0] == 'U' ? SPI_OK_UPDATE : SPI_OK_DELETE, args,
								  nargs);
}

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
	const DropRoleStmt *drop = OidIsValid(former) ? rp_pending_role_drop(created_name(line)) : NULL;

	if (drop == NULL || !rp_role_is_adopted(former))
		return InvalidOid;
	if (list_length(drop->roles) > 1 ||
		rp_role_power(former) > rp_role_power(rp_circumstances_role(&line->circumstances)))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("a new role \"%s\" waits until the former role of that name is dropped",
					   created_name(line)),
				errhint("See the DROP ROLE in replp2p.schema_changes. "
						"Replication continues automatically when that command has succeeded."));
	return former;
}

void
rp_former_role_hide(const RpSchemaLine *line, Oid former)
{
	RpArg args[] = {rp_arg_oid(former)};

	rp_pending_drop(line);
	/* no other role can have a name that begins with pg_ */
	(void) rp_catalog_execute("UPDATE pg_authid SET rolname = 'pg_former_' || oid WHERE oid = $1",
							  SPI_OK_UPDATE, args, lengthof(args));
	CommandCounterIncrement();
}

void
rp_former_role_replace(const RpSchemaLine *line, Oid former)
{
	RpArg args[] = {rp_arg_oid(former), rp_arg_oid(get_role_oid(created_name(line), false))};

	/* a member may have run SET ROLE; a superuser gains nothing by that */
	(void) rp_catalog_execute(
		"SELECT pg_terminate_backend(pid) FROM pg_stat_activity a"
		" JOIN pg_authid r ON r.oid = usesysid"
		" WHERE r.oid = $1 OR (NOT rolsuper AND pg_has_role(r.oid, $1, 'MEMBER'))",
		SPI_OK_SELECT, args, 1);
	statements_run(removal, lengthof(removal), args, 1);
	statements_run(renumbering, lengthof(renumbering), args, 2);
	CommandCounterIncrement();
}
