/*
 * classify.h
 *	  Decides whether a statement of a client is for the other nodes.
 */
#ifndef RP_SCHEMA_SEND_CLASSIFY_H
#define RP_SCHEMA_SEND_CLASSIFY_H

#include "postgres.h"

#include "schema/send/outgoing.h"
#include "support/utility_call.h"

/* What publish.c does with a utility statement. */
typedef enum RpRoute
{
	RP_ROUTE_IGNORE,      /* no node would send it: VACUUM, or a part of another statement */
	RP_ROUTE_RUN,         /* an active node could send it, but this database only runs it */
	RP_ROUTE_RUN_WARNING, /* the same, but the client may expect it to reach the group */
	RP_ROUTE_CLUSTER,     /* CLUSTER ... USING: run it, and send another command in its place */
	RP_ROUTE_PUBLISH /* run it as an RpOutgoing, and send it if it changes a replicated object */
} RpRoute;

/* The result of rp_statement_classify(). With RP_ROUTE_IGNORE, the other fields are zero. */
typedef struct RpStatementClass
{
	RpRoute route;
	RpNode *node;        /* of this database, or NULL */
	bool precedes_group; /* the database is no node, or its new group is not active yet */
} RpStatementClass;

/*
 * Classify a statement before it runs. on_request says that replicate_ddl() runs it. Waits some
 * seconds for a node that is just starting.
 */
RpStatementClass rp_statement_classify(const RpUtilityCall *call, bool on_request);

/* Return the scope of a command that has not run yet. Its node, statement and is_no_op are set. */
RpCommandScope rp_command_scope(const RpOutgoing *command, bool on_request);

/* Return whether a node is in a state in which its commands reach the others. It may be NULL. */
bool rp_node_sends_commands(RpNode *node);

/* Return whether other nodes would miss a command that has changed a replicated object. */
bool rp_command_has_receivers(const RpOutgoing *command);

/* ERROR unless the node could send commands when this command began, and still can. */
void rp_command_ready_require(const RpOutgoing *command);

#endif /* RP_SCHEMA_SEND_CLASSIFY_H */
