/*
 * one_server.c
 *	  Warns a client of the leader of commands that change only this server.
 *
 * A group with a leader looks like one server. But other databases, and roles that are not adopted,
 * belong to each server. After a failover, a client would find the old password of such a role.
 *
 * A client that has turned off replp2p.replicate_ddl means this server, and gets no warning.
 *
 * Called by roles.c and utility_steps.c.
 */
#include "postgres.h"

#include "catalog/pg_database.h"
#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "tcop/utility.h"
#include "utils/acl.h"

#include "membership/adopted_roles.h"
#include "node/progress/leadership.h"
#include "node/workers/worker.h"
#include "schema/roles/one_server.h"
#include "support/settings.h"

#define DETAIL "Clients do not find the change after another node has become the leader."
#define HINT "Run the command on the server of each node."

static bool
is_client_of_leader(void)
{
	RpNode *node = rp_shared != NULL && !rp_in_worker ? rp_node_current() : NULL;

	return node != NULL && rp_replicate_ddl && p2p_election_leads(rp_election(node).state);
}

static bool
is_other_database(const char *name)
{
	return get_database_oid(name, true) != MyDatabaseId;
}

/* Return whether a statement changes another database, or a property of ours that is not sent. */
static bool
changes_database(const Node *statement)
{
	const AlterOwnerStmt *owner = (const AlterOwnerStmt *) statement;
	const GrantStmt *grant = (const GrantStmt *) statement;
	const ListCell *cell;

	switch (nodeTag(statement))
	{
		case T_RenameStmt:
			return ((const RenameStmt *) statement)->renameType == OBJECT_DATABASE;
		case T_AlterDatabaseSetStmt:
			return is_other_database(((const AlterDatabaseSetStmt *) statement)->dbname);
		case T_AlterOwnerStmt:
			return owner->objectType == OBJECT_DATABASE && is_other_database(strVal(owner->object));
		case T_GrantStmt:
			foreach(cell, grant->objtype == OBJECT_DATABASE ? grant->objects : NIL)
			{
				if (is_other_database(strVal(lfirst(cell))))
					return true;
			}
			return false;
		default:
			return true;
	}
}

void
rp_one_server_database_utility(RpUtilityCall *call)
{
	Node *statement = call->planned->utilityStmt;
	bool warns = is_client_of_leader() && changes_database(statement);

	rp_utility_continue(call);
	if (warns)
		ereport(WARNING, errmsg("%s changes only this server", CreateCommandName(statement)),
				errdetail(DETAIL),
				IsA(statement, CreatedbStmt)
					? errhint(HINT " To replicate the new database, give it a group of its own.")
					: errhint(HINT));
}

/* Return whether a command alters a role. Our own settings, such as replp2p.adopted, are local. */
static bool
alters_role(const Node *statement)
{
	const char *setting = IsA(statement, AlterRoleSetStmt)
							  ? ((const AlterRoleSetStmt *) statement)->setstmt->name
							  : NULL;

	if (setting != NULL)
		return strncmp(setting, "replp2p.", strlen("replp2p.")) != 0;
	return IsA(statement, AlterRoleStmt) || IsA(statement, AlterRoleSetStmt) ||
		   IsA(statement, RenameStmt);
}

/* Return how a command for a role that is not adopted can change all nodes. */
static const char *
role_hint(const char *name)
{
	if (rp_role_can_be_adopted(get_role_oid(name, false)))
		return psprintf(HINT " To replicate later commands, run this on each node: %s",
						rp_role_adoption_command(name));
	return HINT;
}

bool
rp_one_server_role_warn(Node *statement, const char *role)
{
	if (!alters_role(statement) || !is_client_of_leader())
		return false;
	ereport(
		WARNING,
		errmsg("ALTER ROLE changes only this server, because role \"%s\" does not belong to the "
			   "group",
			   role),
		errdetail(DETAIL), errhint("%s", role_hint(role)));
	return true;
}
