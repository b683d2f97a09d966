/*
 * classify.c
 *	  Decides whether a statement of a client is for the other nodes.
 *
 * The route of a statement follows from its type, the settings and the status of the node. A
 * statement with RP_ROUTE_PUBLISH becomes an RpOutgoing, whose scope follows from the objects that
 * the statement names. Suppose that orders is a replicated table, and cache an excluded one:
 *
 *	  statement							  node		route	  scope
 *	  VACUUM orders						  any		IGNORE
 *	  ALTER TABLE orders ADD note text	  none		RUN
 *	  ALTER TABLE orders ADD note text	  active	PUBLISH	  GROUP
 *	  ALTER TABLE cache ADD note text	  active	PUBLISH	  LOCAL
 *	  ALTER TABLE orders ADD note text	  evicted	PUBLISH	  NOT_READY
 *
 * The scope is only a forecast, which says whether to take the schema lock first. What a command
 * has really touched is known when it has run: a DROP of a local object can reach a replicated one
 * by CASCADE. So a command of each scope is watched. If it has changed a replicated object, it is
 * sent, or refused if the node is not ready.
 *
 * The scope is not decided together with the route. publish.c can commit and wait in between, and
 * the commands that publish.c writes itself have no route.
 *
 * Called by publish.c.
 */
#include "postgres.h"

#include "access/parallel.h"
#include "commands/extension.h"
#include "miscadmin.h"

#include "membership/write_refusal.h"
#include "node/local_node.h"
#include "node/shmem.h"
#include "node/workers/worker.h"
#include "schema/command.h"
#include "schema/roles/roles.h"
#include "schema/send/classify.h"
#include "schema/send/clustered.h"
#include "schema/send/local_commands.h"
#include "schema/send/repack_commands.h"
#include "support/settings.h"

static bool type_is_replicated(Node *statement, bool on_request);
static bool precedes_group(void);
static RpRoute route_of_role_command(RpNode *node, Node *statement);
static RpRoute route_by_status(RpNode *node);
static bool node_was_ready_throughout(const RpOutgoing *command);

RpStatementClass
rp_statement_classify(const RpUtilityCall *call, bool on_request)
{
	Node *statement = call->planned->utilityStmt;
	RpStatementClass class = {RP_ROUTE_IGNORE};

	if (call->context == PROCESS_UTILITY_SUBCOMMAND || !type_is_replicated(statement, on_request))
		return class;
	/* first, because it waits for a node that is starting, and the route depends on the status */
	class.precedes_group = precedes_group();
	class.node = rp_node_current();
	if (rp_command_is_about_roles(statement) && !on_request)
		class.route = route_of_role_command(class.node, statement);
	else
		class.route = route_by_status(class.node);
	if (class.route == RP_ROUTE_PUBLISH && rp_clustered_by(statement))
		class.route = RP_ROUTE_CLUSTER;
	return class;
}

/* Return whether an active node would send the statement, if it touches a permanent object. */
static bool
type_is_replicated(Node *statement, bool on_request)
{
	/* each node runs the script of an extension itself, for the CREATE EXTENSION that is sent */
	if (rp_shared == NULL || creating_extension || IsParallelWorker())
		return false;
	if (on_request)
		return !rp_is_about_extension(statement);
	return (rp_command_kind(statement) != RP_COMMAND_OTHER ||
			rp_command_table_as(statement) != NULL || rp_clustered_by(statement)) &&
		   !rp_in_worker && rp_replicate_ddl && !rp_is_about_extension(statement) &&
		   !rp_is_repack_command(statement);
}

/*
 * Return whether this database is no node, or a new group that is not active yet. This first waits
 * until the workers have checked the node.
 */
static bool
precedes_group(void)
{
	RpNode *node;

	if (rp_write_refusal_once_started() != NULL)
		return false;
	node = rp_node_current();
	return node == NULL ||
		   !(rp_node_sends_commands(node) || rp_node_status(node) == RP_NODE_EVICTED);
}

/* A node that joins, or will join again, may need local roles. Only a superuser can make them. */
static RpRoute
route_of_role_command(RpNode *node, Node *statement)
{
	RpNodeStatus status;

	if (rp_roles_are_switched_off(statement))
		return RP_ROUTE_RUN;
	status = node != NULL ? rp_node_status(node) : RP_NODE_NONE;
	if (!rp_local_node_exists_or_rejoins())
		return RP_ROUTE_RUN;
	/* a new password must not stay on this node, and the group may have revoked CREATEROLE */
	if (!superuser())
		return RP_ROUTE_PUBLISH;
	if (rp_status_copies(status) || status == RP_NODE_CATCHUP || status == RP_NODE_EVICTED ||
		!rp_local_node_exists())
		return IsA(statement, CreateRoleStmt) ? RP_ROUTE_RUN : RP_ROUTE_RUN_WARNING;
	return RP_ROUTE_PUBLISH;
}

/* A node that cannot send also gets RP_ROUTE_PUBLISH, if its schema must stay that of the group. */
static RpRoute
route_by_status(RpNode *node)
{
	if (node == NULL)
		return rp_write_refusal_now() != NULL ? RP_ROUTE_PUBLISH : RP_ROUTE_RUN;
	switch (rp_node_status(node))
	{
		case RP_NODE_NONE:
		case RP_NODE_JOINING:
		case RP_NODE_CATCHUP:
		case RP_NODE_REWINDING:
		case RP_NODE_ACTIVE:
		case RP_NODE_LEAVING:
			return RP_ROUTE_PUBLISH;
		case RP_NODE_GONE:
		case RP_NODE_EVICTED: /* a changed schema could prevent its next join */
			return rp_write_refusal_now() != NULL ? RP_ROUTE_PUBLISH : RP_ROUTE_RUN;
		case RP_NODE_CREATING: /* it has no peers, and nodes that join later copy its schema */
			break;
	}
	return RP_ROUTE_RUN;
}

RpCommandScope
rp_command_scope(const RpOutgoing *command, bool on_request)
{
	if (!rp_node_sends_commands(command->node))
		return RP_SCOPE_NOT_READY;
	if (command->is_no_op || (!on_request && rp_is_surely_local(command->statement)))
		return RP_SCOPE_LOCAL;
	return RP_SCOPE_GROUP;
}

bool
rp_node_sends_commands(RpNode *node)
{
	RpNodeStatus status = node != NULL ? rp_node_status(node) : RP_NODE_NONE;

	/* shared memory learns later that the node has left */
	return status == RP_NODE_ACTIVE || (status == RP_NODE_LEAVING && rp_local_node_exists());
}

bool
rp_command_has_receivers(const RpOutgoing *command)
{
	/*
	 * shared memory learns later that the node has left, or that DROP OWNED has dropped the
	 * extension
	 */
	if (!rp_local_node_exists_or_rejoins())
		return rp_local_node_is_removed() &&
			   !rp_allow_lost_writes; /* so that the command is refused */
	/* a new group has no peers yet, also before its status is in shared memory */
	return node_was_ready_throughout(command) || rp_local_node_status() != RP_NODE_CREATING;
}

void
rp_command_ready_require(const RpOutgoing *command)
{
	if (node_was_ready_throughout(command))
		return;
	rp_write_refuse_if_outside();
	ereport(ERROR, errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
			errmsg("cannot change the schema: this node is not ready"),
			errhint("Wait with replp2p.wait_for_ready(), or run the command on another node. "
					"To remove only what hinders a join, run SET replp2p.replicate_ddl = off "
					"first."));
}

/* A command that began before the node was ready has had neither the checks nor the schema lock. */
static bool
node_was_ready_throughout(const RpOutgoing *command)
{
	return command->scope != RP_SCOPE_NOT_READY && rp_node_sends_commands(command->node);
}
