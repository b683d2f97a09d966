/*
 * apply_status.h
 *	  What the apply worker does with each origin, and what holds it up.
 */
#ifndef RP_NODE_APPLY_STATUS_H
#define RP_NODE_APPLY_STATUS_H

#include "postgres.h"

#include "node/shmem.h"

/* State of applying one origin. */
typedef enum RpApplyState
{
	RP_APPLY_IDLE = 0, /* nothing left to apply */
	RP_APPLY_APPLYING,
	RP_APPLY_WAITING, /* the next transaction depends on one that is not applied or captured yet */
	RP_APPLY_HELD,    /* the next stamp is too far ahead of group time */
	RP_APPLY_PAUSED,
	RP_APPLY_BLOCKED, /* the next transaction needs a lock that a client has */
	RP_APPLY_ERROR    /* RpOriginStatus.error has the message; apply retries */
} RpApplyState;

/* The session, or prepared transaction, that has a lock which apply or another node needs. */
typedef struct RpBlocker
{
	pid_t pid;    /* -1: a prepared transaction; 0: not found yet */
	bool idle;    /* in a transaction */
	bool copying; /* a joining node copies this one in it: copying.h */
	TimestampTz state_since;
	Oid role;
	int64 seen_us; /* when it was last seen to have the lock, monotonic */
} RpBlocker;

/* One origin. Writer: apply, except for the blocker. */
typedef struct RpOriginStatus
{
	RpApplyState state;
	uint64 next_seq; /* the transaction that waited when the state changed last */
	P2pStamp next_stamp;

	int64 blocked_us; /* since when apply has waited for a client's lock, monotonic; or 0 */
	char blocked_table[2 * NAMEDATALEN];
	RpBlocker blocker; /* the client; writer: the launcher */

	RpError error; /* its message is empty again after the next commit */
	int64 errors;
	int64 transactions_applied;
	int64 commits_applied; /* local transactions that contained them */
	int64 changes_applied;
	int64 conflicts;
} RpOriginStatus;

/* A change of an origin's transaction. change = 0: none. */
typedef struct RpOverdueChange
{
	int slot;
	uint64 seq;
	uint64 change;
} RpOverdueChange;

/*
 * Code of a table's owner that takes too long: apply/overdue.c, and before that
 * transfer/slow_code.c. Writers: apply, and the processes of a join, also in signal handlers, so
 * there is no lock. Readers copy the names, and then look at `since` again.
 */
typedef struct RpOverdue
{
	volatile TimestampTz since; /* it has been running since then; 0: none takes long */
	int slot; /* the origin of the change, unless the node is joining; its table: */
	char schema[NAMEDATALEN];
	char table[NAMEDATALEN];
	RpOverdueChange fails; /* this change must fail at its next attempt */
	bool ended_join;       /* the join worker had to end for it: the next attempt must fail */
} RpOverdue;

typedef struct RpApplyStatus
{
	LWLock lock; /* for origins */
	RpOriginStatus origins[RP_MAX_MEMBERS];
	RpOverdue overdue;
} RpApplyStatus;

#endif /* RP_NODE_APPLY_STATUS_H */
