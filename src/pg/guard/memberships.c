/*
 * memberships.c
 *	  Keeps ordinary roles from changing the memberships of a group on one server only.
 *
 * Roles belong to the whole server, but only the database of a node sends commands about them. If
 * memberships differ, a command can lack a privilege on another node, or find other objects there.
 * That stops replication. So ADMIN OPTION on a role of a group must be used in such a database.
 * So must a grant option on the database itself. Its owner and administrators may change a single
 * server.
 *
 * Called by hooks.c, in all databases.
 */
#include "postgres.h"

#include "catalog/pg_database.h"
#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"

#include "guard/memberships.h"
#include "membership/adopted_roles.h"
#include "schema/named_roles.h"
#include "support/depend.h"
#include "support/role_power.h"
#include "support/settings.h"

/* Return the roles that a command makes members, or removes as members: RoleSpec *. */
static List *
members_of(Node *statement)
{
	if (IsA(statement, GrantRoleStmt))
		return ((GrantRoleStmt *) statement)->grantee_roles;
	return IsA(statement, AlterRoleStmt) ? list_copy_tail(rp_command_roles(statement), 1) : NIL;
}

/* Return whether all nodes of a node's group have one of these roles: RoleSpec *. */
static bool
has_any(const RpNode *node, const List *roles)
{
	const ListCell *cell;

	foreach(cell, roles)
	{
		Oid role = get_rolespec_oid(lfirst(cell), false);

		if (rp_role_is_predefined(role) || rp_role_is_marked(node, role))
			return true;
	}
	return false;
}

static void
memberships_check(const List *granted, const List *members)
{
	RpNode *sender = NULL;

	for (int n = 0; n < rp_shared->max_nodes; n++)
	{
		RpNode *node = rp_node_at(n);

		if (node == NULL || rp_node_status(node) == RP_NODE_GONE || !has_any(node, granted) ||
			!has_any(node, members))
			continue;
		if (node->dboid == MyDatabaseId)
			return;
		sender = node;
	}
	if (sender != NULL)
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("permission denied to change a replicated membership in this database"),
				errdetail("The command would act on this server only."),
				errhint("Run it in database \"%s\".", get_database_name(sender->dboid)));
}

/* ERROR if a role other than its owner changes the privileges on a node from another database. */
static void
database_check(const char *name)
{
	Oid database = get_database_oid(name, false);
	RpNode *node = database != MyDatabaseId ? rp_node_find(database) : NULL;

	if (node != NULL && rp_node_status(node) != RP_NODE_GONE &&
		!has_privs_of_role(GetUserId(), rp_object_owner(DatabaseRelationId, database)))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("permission denied to change a replicated privilege in this database"),
				errdetail("The command would act on this server only."),
				errhint("Run it in database \"%s\".", name));
}

void
rp_memberships_utility(RpUtilityCall *call)
{
	Node *statement = call->planned->utilityStmt;
	List *members = members_of(statement);
	const GrantStmt *grant = (const GrantStmt *) statement;
	const List *databases =
		IsA(grant, GrantStmt) && grant->objtype == OBJECT_DATABASE ? grant->objects : NIL;
	const ListCell *cell;

	if ((members != NIL || databases != NIL) && rp_shared != NULL && rp_replicate_roles &&
		rp_role_power(GetUserId()) == RP_POWER_ORDINARY)
	{
		if (members != NIL)
			memberships_check(list_difference_ptr(rp_command_roles(statement), members), members);
		foreach(cell, databases)
			database_check(strVal(lfirst(cell)));
	}
	rp_utility_continue(call);
}
