/*
 * dropped_roles.c
 *	  Roles that the group has dropped, and that other databases of this server still need.
 *
 * The origin of a DROP ROLE cannot know what the other databases of each server have. So if only
 * these prevent the command, it counts as done, and the role is disabled instead. It loses its
 * attributes, its password and its memberships, and is marked as dropped. It keeps its objects and
 * its name, until an administrator drops it. health() names it.
 *
 * If the group gives that name to another role, the disabled one is renamed first. So its objects
 * and open sessions never pass to the new role.
 */
#include "postgres.h"

#include "access/xact.h"
#include "commands/user.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "tcop/utility.h"
#include "utils/acl.h"
#include "utils/builtins.h"

#include "membership/adopted_roles.h"
#include "query/catalog.h"
#include "schema/command.h"
#include "schema/roles/dropped_roles.h"
#include "support/attempt.h"

static bool is_needed_only_elsewhere(Oid role);
static void role_disable(Oid role);
static bool disabled_role_remains(const char *name);

static bool
is_dependency(int sqlerrcode)
{
	return sqlerrcode == ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST;
}

/* Callback of rp_attempt_if(). */
static void
role_drop(void *role)
{
	DropRole(&(DropRoleStmt) {T_DropRoleStmt, list_make1(role)});
	CommandCounterIncrement();
}

DropRoleStmt *
rp_dropped_roles_disable(DropRoleStmt *drop)
{
	DropRoleStmt *rest = copyObject(drop);
	ListCell *cell;

	foreach(cell, rest->roles)
	{
		Oid role = get_rolespec_oid(lfirst(cell), true);

		if (!is_needed_only_elsewhere(role))
			continue;
		/* the server checks the rights of the author before the dependencies */
		if (rp_attempt_if(role_drop, lfirst(cell), is_dependency) != NULL)
			role_disable(role);
		rest->roles = foreach_delete_current(rest->roles, cell);
	}
	return rest;
}

/* Return whether something on this server depends on a role, but nothing of this database. */
static bool
is_needed_only_elsewhere(Oid role)
{
	RpArg args[] = {rp_arg_oid(role), rp_arg_oid(MyDatabaseId)};

	return rp_catalog_execute(
			   "SELECT FROM pg_shdepend WHERE refclassid = 'pg_authid'::regclass AND refobjid = $1"
			   " AND classid <> 'pg_auth_members'::regclass"
			   " HAVING NOT bool_or(dbid = $2 OR classid = 'pg_database'::regclass AND objid = $2)",
			   SPI_OK_SELECT, args, lengthof(args)) > 0;
}

/* An open session could use any attribute that remains to allow the login again. */
static void
role_disable(Oid role)
{
	/* since PostgreSQL 16, a membership belongs to its grantor */
	static const char revoke_sql[] =
		"SELECT coalesce(min(format('REVOKE %s FROM %s%s CASCADE', roleid::regrole,"
		" member::regrole, CASE WHEN to_jsonb(m) ? 'oid'"
		"  THEN ' GRANTED BY ' || grantor::regrole END)), '')"
		" FROM pg_auth_members m WHERE $1 IN (roleid, member)";
	RpArg arg = rp_arg_oid(role);
	const char *revoke;

	rp_role_command_run(psprintf("ALTER ROLE %s NOLOGIN NOSUPERUSER NOCREATEROLE NOCREATEDB"
								 " NOREPLICATION NOBYPASSRLS PASSWORD NULL",
								 quote_identifier(GetUserNameFromId(role, false))));
	while (*(revoke = rp_catalog_text(revoke_sql, &arg, 1)) != '\0')
	{
		CHECK_FOR_INTERRUPTS();
		rp_role_command_run(revoke);
	}
	rp_role_setting_store(rp_node_current(), role, RP_ADOPTED_SETTING, "dropped");
}

void
rp_dropped_roles_retry(const DropRoleStmt *drop)
{
	const ListCell *cell;

	foreach(cell, drop->roles)
		(void) disabled_role_remains(lfirst_node(RoleSpec, cell)->rolename);
}

void
rp_dropped_role_free_name(const char *name)
{
	const char *suffix;
	int length;

	if (!disabled_role_remains(name))
		return;
	suffix = psprintf("_dropped_%u", get_role_oid(name, false));
	length = pg_mbcliplen(name, (int) strlen(name), NAMEDATALEN - 1 - (int) strlen(suffix));
	rp_role_command_run(psprintf("ALTER ROLE %s RENAME TO %s", quote_identifier(name),
								 quote_identifier(psprintf("%.*s%s", length, name, suffix))));
}

/* Callback of rp_attempt_if(). */
static void
command_run(void *text)
{
	rp_role_command_run(text);
}

/* Try to drop the disabled role of a name, if there is one. Return whether it is still needed. */
static bool
disabled_role_remains(const char *name)
{
	Oid role = name != NULL ? get_role_oid(name, true) : InvalidOid;

	return OidIsValid(role) && rp_role_adoption(role) == RP_ADOPTION_DROPPED &&
		   rp_attempt_if(command_run, psprintf("DROP ROLE %s", quote_identifier(name)),
						 is_dependency) != NULL;
}

void
rp_role_command_run(const char *text)
{
	PlannedStmt *planned = makeNode(PlannedStmt);
	RpCatalog catalog;

	planned->commandType = CMD_UTILITY;
	planned->utilityStmt = rp_command_parse(text)->stmt;
	rp_catalog_open(&catalog);
	/* no code of users: a command about roles has no expressions, and fires no event trigger */
	standard_ProcessUtility(planned, text, false, PROCESS_UTILITY_QUERY, NULL, NULL, None_Receiver,
							NULL);
	rp_catalog_close(&catalog);
}
