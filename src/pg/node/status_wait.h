/*
 * status_wait.h
 *	  Waits until the status of the node of this database changes.
 */
#ifndef RP_NODE_STATUS_WAIT_H
#define RP_NODE_STATUS_WAIT_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Sleep until the status of a node may have changed, as rp_sleep_on() does. If node is NULL, sleep
 * until a node may have been created or removed.
 */
bool rp_status_sleep(RpNode *node, int64 deadline_us);

/*
 * After a start of the server, clients can connect before the launcher has started the node. Wait
 * until it has done so, at most until the monotonic deadline. Return rp_node_current().
 */
RpNode *rp_node_start_await(int64 deadline_us);
/* Return whether this database is a node that has not started yet. node: rp_node_current(). */
bool rp_node_is_starting(const RpNode *node);

#endif /* RP_NODE_STATUS_WAIT_H */
