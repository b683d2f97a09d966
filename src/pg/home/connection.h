/*
 * connection.h
 *	  The connections of a session to the homes of tables.
 */
#ifndef RP_HOME_CONNECTION_H
#define RP_HOME_CONNECTION_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "p2p_statement.h"

#include "node/shmem.h"

/*
 * If a node was killed, the gossip workers of the others notice that within this time. Until then, look again and again, because
 * it mostly takes some milliseconds.
 */
#define RP_NOTICE_US INT64CONST(2000000)
#define RP_NOTICE_LOOK_MS 20

/* Return whether a member with this name can probably be reached. Needs no connection. */
bool		rp_remote_is_reachable(RpNode *node, const char *name);
/* Return how far clients of other nodes can use the tables of a member, or of this node. */
P2pService	rp_remote_service(RpNode *node, int slot);
/* The same if the gossip worker has a connection now. */
bool		rp_remote_is_linked(RpNode *node, const char *name);
/* Return whether there is a connection to a node, which this opens if necessary. ERROR if the node is running, but refuses it. */
bool		rp_remote_opens(RpNode *node, const char *name);

/* Send a statement to the member in a slot, and return its answer. False: the connection is lost, and closed; *error says why. */
bool		rp_connection_call(int slot, const P2pStatement *statement, StringInfo answer, char **error);
/* The same for a request that belongs to no transaction. An interrupt closes the connection, since the answer is outstanding. */
bool		rp_connection_call_alone(int slot, const P2pStatement *statement, StringInfo answer, char **error);
/* Send ROLLBACK, if there is a connection. Its answer is read before the next use. Does not wait. */
void		rp_connection_roll_back(int slot);
/* Close a connection, if there is one. Raises no ERROR, and does not wait. */
void		rp_connection_close(int slot);

#endif							/* RP_HOME_CONNECTION_H */
