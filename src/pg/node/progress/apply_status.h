/*
 * apply_status.h
 *	  What the apply worker does with each origin, and what blocks it.
 */
#ifndef RP_NODE_PROGRESS_APPLY_STATUS_H
#define RP_NODE_PROGRESS_APPLY_STATUS_H

#include "postgres.h"

#include "storage/itemptr.h"

#include "node/shmem.h"

/* What the apply worker is doing with the transactions of one origin. */
typedef enum RpApplyState
{
	RP_APPLY_IDLE = 0, /* nothing left to apply */
	RP_APPLY_APPLYING,
	RP_APPLY_WAITING, /* the next transaction depends on one that is not applied or captured yet */
	RP_APPLY_HELD,    /* the next stamp is too far ahead of group time */
	RP_APPLY_PAUSED,
	RP_APPLY_BLOCKED, /* the next transaction needs a lock that a client holds */
	RP_APPLY_ERROR    /* RpOriginStatus.error has the message; apply retries */
} RpApplyState;

/* A session or prepared transaction whose lock blocks apply, or blocks another node. */
typedef struct RpBlocker
{
	pid_t pid;    /* -1: a prepared transaction; 0: not found yet */
	bool idle;    /* the session is idle in a transaction */
	bool copying; /* the session serves the copy of a join: copying.h */
	TimestampTz state_since;
	Oid role;
	int64 seen_us; /* when it was last seen holding the lock, monotonic */
} RpBlocker;

/*
 * The status and counters of apply for one origin. The apply worker writes all fields but
 * `blocker`.
 */
typedef struct RpOriginStatus
{
	RpApplyState state;
	uint64 next_seq; /* the next transaction to apply; not updated while it is applying */
	P2pStamp next_stamp;

	int64 blocked_us; /* since when apply has waited for a client's lock, monotonic; or 0 */
	char blocked_table[2 * NAMEDATALEN];
	RpBlocker blocker; /* the session with that lock; writer: the launcher */

	RpError error; /* the last error; the next commit clears its message */
	int64 errors;
	int64 transactions_applied;
	int64 commits_applied;  /* local commits; one can contain several transactions */
	int64 parallel_commits; /* those of them that parallel workers have made */
	int64 changes_applied;
	int64 changes_superseded; /* those of them that were not written */
	int64 changes_read_ahead;
	int64 conflicts;
} RpOriginStatus;

/* Identifies one change in transaction `seq` of the origin in `slot`. change = 0 means none. */
typedef struct RpOverdueChange
{
	int slot;
	uint64 seq;
	uint64 change;
} RpOverdueChange;

/*
 * Describes a change that has been running for long; see apply/fail/overdue.c.
 *
 * The apply worker writes the fields. It also does so in a signal handler, so there is no lock.
 * A reader copies the names, and then checks that `since` has not changed.
 */
typedef struct RpOverdue
{
	volatile TimestampTz since; /* when the code started; 0 = no code is overdue */
	int slot;                   /* the origin of the change */
	char schema[NAMEDATALEN];
	char table[NAMEDATALEN];
	RpOverdueChange fails; /* this change must fail at its next attempt */
} RpOverdue;

/* The status of the apply worker, in shared memory. */
typedef struct RpApplyStatus
{
	LWLock lock; /* protects `origins` */
	RpOriginStatus origins[RP_MAX_MEMBERS];
	RpOverdue overdue;
	/* see membership/applied_vector.c; only the process that commits next uses it */
	ItemPointerData vector_place;
	volatile TimestampTz notifications_dropped; /* when apply last reported that; or 0 */
} RpApplyStatus;

#endif /* RP_NODE_PROGRESS_APPLY_STATUS_H */
