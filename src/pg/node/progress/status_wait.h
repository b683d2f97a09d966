/*
 * status_wait.h
 *	  Waits until the status of the node of this database changes.
 */
#ifndef RP_NODE_PROGRESS_STATUS_WAIT_H
#define RP_NODE_PROGRESS_STATUS_WAIT_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Sleep until the node's status may have changed. If node is NULL, sleep until a node may have been
 * created or removed. Return false if deadline_us (monotonic) has passed. This uses rp_sleep_on(),
 * so call ConditionVariableCancelSleep() after the last sleep.
 */
bool rp_status_sleep(RpNode *node, int64 deadline_us);

/*
 * Wait until this database's node has started, or until deadline_us (monotonic). Return
 * rp_node_current(). This is needed after a server start, when clients can connect before the
 * launcher has started the node.
 */
RpNode *rp_node_start_await(int64 deadline_us);
/*
 * Return whether this database is a node that has not started yet. `node` is the result of
 * rp_node_current(), and may be NULL.
 */
bool rp_node_is_starting(const RpNode *node);

#endif /* RP_NODE_PROGRESS_STATUS_WAIT_H */
