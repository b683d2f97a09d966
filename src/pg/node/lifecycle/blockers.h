/*
 * blockers.h
 *	  Finds the sessions whose locks block apply or other nodes, and terminates those that are idle.
 */
#ifndef RP_NODE_LIFECYCLE_BLOCKERS_H
#define RP_NODE_LIFECYCLE_BLOCKERS_H

#include "node/progress/apply_status.h"
#include "node/shmem.h"

/*
 * Find the session whose lock blocks apply, a join or a repair, and terminate it if it is idle and
 * replp2p.blocker_timeout has passed. Also terminate each process that copies a single table and
 * blocks a schema change. The launcher calls this.
 *
 * Return the monotonic time at which the next call is due, or PG_INT64_MAX if nothing is blocked
 * and nothing is being copied.
 */
int64 rp_blockers_watch(RpNode *node);
/* Likewise, for the worker of rejoin() or restore_group(). Its database may have no node. */
int64 rp_blockers_watch_rejoin(void);
/* Make this process that worker, until it exits. */
void rp_blockers_rejoin_begin(void);

/* In a client that was canceled for a join or rewind, turn the error into a refusal. */
void rp_blockers_error_explain(ErrorData *error);

/* Return the process for whose lock the join worker waits, -1 for a prepared transaction, or 0. */
pid_t rp_blocker_of_join(RpNode *node);

/* Find the local session that works in this node's turn. Return false if there is none. */
bool rp_blockers_schema_lock(RpNode *node, RpBlocker *session);
/* Terminate that session if it has been idle for replp2p.blocker_timeout. Another node waits. */
void rp_blockers_schema_lock_wanted(RpNode *node);

/*
 * Call this whenever apply must wait for an index or a REFRESH (schema/run/later.c). It terminates
 * the sessions that hold these up and have been idle for replp2p.blocker_timeout. Returns a clause
 * for the error message that names one such session, idle or not, or "".
 */
const char *rp_blockers_builds_wanted(void);

/*
 * Call this whenever temporary objects of a session have made a schema change fail, as they have
 * since `since`. It terminates the session if it has been idle for replp2p.blocker_timeout of that
 * time, in a transaction or not.
 */
void rp_blockers_temporary_wanted(pid_t pid, TimestampTz since);

#endif /* RP_NODE_LIFECYCLE_BLOCKERS_H */
