/*
 * all_nodes.c
 *	  Refuses a command that would change a role of a group on only some of its nodes.
 *
 * A role belongs to the whole server, but only a command in the database of a node is sent, and
 * only to that node's group. After ALTER ROLE ann NOLOGIN in another database, ann could still log
 * in to the other nodes. So a command must reach each server of each group that it concerns. It
 * concerns the group of a database
 *
 *	  - if it changes a role that is adopted there, or gives or takes a membership of such a role;
 *	  - if it changes the owner, the privileges or the settings of that database;
 *	  - if it sets the first superuser's password, and runs in that database. With
 *		replp2p.replicate_superuser_password, it may run in any database.
 *
 * Two groups on the same servers can therefore share a role. Servers are compared by the hosts and
 * ports in the dsns, so two names for one server lead to a refusal.
 *
 * Called by publish.c. The members check their own servers when the origin asks them about a role
 * (ask_members.c).
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"

#include "link/dsn_text.h"
#include "membership/adopted_roles.h"
#include "node/local_node.h"
#include "node/status/faults.h"
#include "schema/command.h"
#include "schema/roles/all_nodes.h"
#include "schema/roles/named_roles.h"
#include "schema/roles/password.h"
#include "schema/roles/roles.h"
#include "support/patroni_client.h"
#include "support/settings.h"

#define LOCAL_HINT "To change only this server, run SET replp2p.replicate_ddl = off first."
#define SHARED_HINT \
	"Run the command through replp2p.replicate_ddl() in each group, or give each group roles of " \
	"its own."

static List *node_databases(void);
static char *change_find(Node *statement, Oid database);
static bool is_sent_to(RpNode *sender, Oid database);
static bool is_reached(Oid database, RpNode *sender);
pg_noreturn static void refuse(const char *what, const char *detail, const char *hint);

/* These two also act on the databases of the server, in whichever one they run. */
static bool
is_about_owned(const Node *statement)
{
	return IsA(statement, DropOwnedStmt) || IsA(statement, ReassignOwnedStmt);
}

void
rp_all_nodes_require(Node *statement, RpNode *sender)
{
	bool sets_password;
	ListCell *cell;

	if (is_about_owned(statement)
			? !rp_replicate_roles
			: !rp_command_is_about_roles(statement) || rp_roles_are_switched_off(statement))
		return;
	/* Patroni sets up the roles of a server that it has restored, and gives up after an error */
	if (rp_client_is_patroni() && superuser())
		return;
	sets_password = rp_password_is_set_for_first_superuser(statement);
	foreach(cell, node_databases())
	{
		Oid database = lfirst_oid(cell);
		const char *what = change_find(statement, database);
		bool is_sent;
		const char *name;

		/* roles.c decides about the commands for the sender's own group */
		if (what == NULL || (is_sent_to(sender, database) && !sets_password))
			continue;
		is_sent = sender != NULL && !rp_roles_are_local(statement);
		/* shared memory learns later that the node has left */
		if (is_reached(database, is_sent ? sender : NULL) ||
			(database == MyDatabaseId && !rp_local_node_exists()))
			continue;
		name = get_database_name(database);
		if (is_sent)
			refuse(what, psprintf("The group of database \"%s\" has it, too.", name), SHARED_HINT);
		if (database != MyDatabaseId)
			refuse(what, "A command is replicated only from the database of a node.",
				   psprintf("Run the command in database \"%s\". " LOCAL_HINT, name));
		if (sender == NULL)
			refuse(what, "This node is not ready.", "Run the command on another node. " LOCAL_HINT);
		refuse(
			what, "This command is not replicated.",
			"Turn on replp2p.replicate_superuser_password on all nodes, and set nothing but the "
			"password. Or run the command on each server, after SET replp2p.replicate_ddl = off.");
	}
}

bool
rp_role_is_shared(RpNode *node, Oid role)
{
	ListCell *cell;

	foreach(cell, node_databases())
	{
		Oid database = lfirst_oid(cell);

		if (rp_role_is_marked(database, role) && !is_reached(database, node))
			return true;
	}
	return false;
}

void
rp_shared_role_refuse(const char *role, const char *member)
{
	refuse(psprintf("role \"%s\"", role),
		   psprintf("A second group on the server of node \"%s\" has it, too.", member),
		   SHARED_HINT);
}

static void
refuse(const char *what, const char *detail, const char *hint)
{
	ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			errmsg("cannot change %s on only some nodes of a group", what),
			errdetail_internal("%s", detail), errhint("%s", hint));
}

/* Return the OIDs of the databases that are members of a group, or may be so after a start. */
static List *
node_databases(void)
{
	List *databases =
		rp_shared->nodes_known || !IsUnderPostmaster || IsBinaryUpgrade ? NIL : rp_slot_databases();

	for (int i = 0; i < rp_shared->max_nodes; i++)
	{
		RpNode *node = rp_node_at(i);
		RpNodeStatus status = node != NULL ? rp_node_status(node) : RP_NODE_GONE;

		if (status != RP_NODE_GONE && status != RP_NODE_EVICTED && status != RP_NODE_CREATING &&
			(status != RP_NODE_NONE || node->resumed) && !rp_node_is_relay(node))
			databases = list_append_unique_oid(databases, node->dboid);
	}
	return databases;
}

/* Return the words for what a statement changes of the group of a database, or NULL. */
static char *
change_find(Node *statement, Oid database)
{
	ListCell *cell;

	if (is_about_owned(statement) ? !rp_roles_owned_include(statement, database)
								  : !rp_roles_concern_server(statement) &&
										!rp_roles_concern_database(statement, database))
		return NULL;
	if (rp_command_is_about_database(statement) || is_about_owned(statement))
		return psprintf("database \"%s\"", get_database_name(database));
	if (rp_password_is_set_for_first_superuser(statement) &&
		(database == MyDatabaseId || rp_replicate_superuser_password))
		return psprintf("the password of role \"%s\"",
						GetUserNameFromId(BOOTSTRAP_SUPERUSERID, false));
	foreach(cell, rp_command_changed_roles(statement))
	{
		if (rp_role_is_marked(database, lfirst_oid(cell)))
			return psprintf("role \"%s\"", GetUserNameFromId(lfirst_oid(cell), false));
	}
	return NULL;
}

/* Return whether a database is the sender's, or another node of its group. */
static bool
is_sent_to(RpNode *sender, Oid database)
{
	return sender != NULL && (sender->dboid == database ||
							  list_member_ptr(rp_nodes_beside(sender), rp_node_find(database)));
}

/* Return a String that is equal for members on one server. Nobody connects to a spoke's host. */
static String *
server_of(const RpMember *member)
{
	static const char *const keywords[] = {"host", "hostaddr", "port"};
	PQconninfoOption *options = PQconninfoParse(member->dsn, NULL);
	char *text = pstrdup(options == NULL || member->is_spoke ? member->name : "");

	for (size_t i = 0; options != NULL && i < lengthof(keywords); i++)
	{
		const char *value = rp_dsn_option(options, keywords[i]);

		text = psprintf("%s %s", text, value != NULL ? value : "");
	}
	PQconninfoFree(options);
	return makeString(text);
}

/* Return the servers of the members that have roles, among the first `slots` ones. */
static List *
servers_of(RpNode *node, int slots)
{
	List *servers = NIL;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = RP_SELF; slot < Min(slots, node->nmembers); slot++)
	{
		const RpMember *member = &node->members[slot];

		if (member->status == RP_MEMBER_ADMITTED && member->role != RP_ROLE_RELAY)
			servers = lappend(servers, server_of(member));
	}
	LWLockRelease(&node->lock);
	return servers;
}

/*
 * Return whether each server of a database's group is this one, or one of the sender's group. Only
 * an active node knows all members.
 */
static bool
is_reached(Oid database, RpNode *sender)
{
	RpNode *node = rp_node_find(database);
	List *reached = sender != NULL ? servers_of(sender, RP_MAX_MEMBERS) : NIL;
	ListCell *cell;

	if (is_sent_to(sender, database))
		return true;
	if (node == NULL || rp_node_status(node) != RP_NODE_ACTIVE)
		return false;
	foreach(cell, lappend(rp_nodes_beside(node), node))
		reached = list_concat(reached, servers_of(lfirst(cell), RP_SELF + 1));
	return list_difference(servers_of(node, RP_MAX_MEMBERS), reached) == NIL;
}
