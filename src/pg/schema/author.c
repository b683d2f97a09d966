/*
 * author.c
 *	  Restricts the schema changes of roles that own no tables.
 *
 * Every role that can log in can run some schema changes: for its temporary objects, its own
 * password, or its default privileges. A role that owns nothing must not be able to disturb the
 * group. So it never takes the schema lock, and its commands are sent only if they are known to
 * work on every node:
 *
 *	  commands about roles		 roles.c checks these
 *	  GRANT, REVOKE, CREATE TRIGGER, and commands for user mappings
 *								 Somebody has given the role a privilege for these. The role and its
 *								 grantees must belong to the group
 *
 * A role that owns only views and functions can change them. It does not take the schema lock
 * either, and it cannot send a command whose failure would block rows.
 *
 * Called by publish.c.
 */
#include "postgres.h"

#include "access/transam.h"
#include "miscadmin.h"
#include "utils/acl.h"

#include "membership/adopted_roles.h"
#include "schema/author.h"
#include "schema/command.h"
#include "support/catalog.h"
#include "support/role_power.h"
#include "support/settings.h"

static bool needs_privilege(const Node *statement);
static void role_check(Oid role);

RpShare
rp_author_share(Oid role)
{
	RpArg args[] = {rp_arg_oid(role), rp_arg_bool(true)};
	const char *owns =
		"SELECT FROM pg_shdepend WHERE dbid = " RP_THIS_DATABASE
		" AND CASE WHEN deptype = 'o' AND pg_has_role($1, refobjid, 'USAGE') AND classid NOT IN"
		"  ('pg_largeobject'::regclass, 'pg_default_acl'::regclass, 'pg_user_mapping'::regclass)"
		" THEN (SELECT identity IS NOT NULL AND coalesce(schema, '') !~ '^pg_'"
		"  AND $2 <> (type IN ('view', 'materialized view', 'function', 'procedure', 'aggregate'))"
		"  FROM pg_identify_object(classid, objid, 0)) END LIMIT 1";

	/* pg_shdepend does not record the objects of predefined roles */
	if (rp_role_power(role) != RP_POWER_ORDINARY ||
		rp_catalog_execute(
			"SELECT WHERE has_database_privilege($1, current_database(), 'CREATE')"
			" OR pg_has_role($1, 'pg_database_owner', 'USAGE') OR EXISTS (SELECT FROM pg_namespace"
			"  WHERE nspname !~ '^pg_' AND has_schema_privilege($1, oid, 'CREATE'))",
			SPI_OK_SELECT, args, 1) > 0 ||
		rp_catalog_execute(owns, SPI_OK_SELECT, args, lengthof(args)) > 0)
		return RP_SHARE_TABLES;
	args[1] = rp_arg_bool(false);
	return rp_catalog_execute(owns, SPI_OK_SELECT, args, lengthof(args)) > 0 ? RP_SHARE_LOOSE
																			 : RP_SHARE_NONE;
}

void
rp_author_check(Oid role, RpShare share, Node *statement, bool blocks)
{
	ListCell *cell;

	if (share == RP_SHARE_TABLES || (share == RP_SHARE_LOOSE && !blocks) ||
		(rp_command_is_about_roles(statement) && !IsA(statement, GrantStmt)))
		return;
	if (!needs_privilege(statement))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("permission denied to replicate this command"),
				errdetail("Role \"%s\" owns no table in this database, and can create none.",
						  GetUserNameFromId(role, false)),
				errhint("Grant CREATE on a schema to the role first, or run the command as another "
						"role."));
	role_check(role);
	foreach(cell, IsA(statement, GrantStmt) ? ((GrantStmt *) statement)->grantees : NIL)
	{
		const RoleSpec *grantee = lfirst(cell);

		if (grantee->roletype != ROLESPEC_PUBLIC)
			role_check(get_rolespec_oid(grantee, false));
	}
}

/* Return whether the command requires a privilege on an object, but not its ownership. */
static bool
needs_privilege(const Node *statement)
{
	return IsA(statement, GrantStmt) || IsA(statement, CreateTrigStmt) ||
		   IsA(statement, CreateUserMappingStmt) || IsA(statement, AlterUserMappingStmt) ||
		   IsA(statement, DropUserMappingStmt);
}

/*
 * ERROR if other nodes may lack a role. Without replp2p.replicate_roles, the administrator creates
 * roles on each node.
 */
static void
role_check(Oid role)
{
	if (rp_replicate_roles && role >= FirstNormalObjectId && !rp_role_is_adopted(role))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("permission denied to replicate this command"),
				errdetail("Role \"%s\" does not belong to the group.",
						  GetUserNameFromId(role, false)),
				errhint("Let the owner of the object run the command."));
}
