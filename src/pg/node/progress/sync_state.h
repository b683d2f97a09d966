/*
 * sync_state.h
 *	  The sync worker of the server (sync/sync.c).
 */
#ifndef RP_NODE_PROGRESS_SYNC_STATE_H
#define RP_NODE_PROGRESS_SYNC_STATE_H

#include "postgres.h"

#include "access/xlogdefs.h"
#include "libpq/pqcomm.h"

#include "node/shmem.h"

/* The kinds of acknowledgement that a client can wait for from another member. */
typedef enum RpAckKind
{
	RP_ACK_STORED = 0, /* the member has this node's transactions durably in its log */
	RP_ACK_APPLIED,    /* the member has applied them, so its clients see them */
	RP_ACK_STATE,      /* like RP_ACK_APPLIED, but for the transactions of all origins */
	RP_ACK_KINDS
} RpAckKind;

/* If a server has more nodes, some share a counter. */
#define RP_DEMAND_COUNTERS 64

/*
 * The state of the sync worker, in shared memory. Only that worker writes it. `latch` and
 * `walsender` are also read without the lock.
 */
typedef struct RpSync
{
	LWLock lock;
	pid_t pid;        /* 0 = not running */
	Latch *latch;     /* NULL = not running */
	pid_t walsender;  /* of the worker's connection to the server; 0 = it has none */
	SockAddr address; /* of the server in that connection; salen 0 = none */
	int64 waits_us;   /* since when the oldest commit has waited, monotonic; 0 = none waits */
	RpAckKind waits_for;
	XLogRecPtr waits_lsn; /* the WAL flush position at waits_us */
	bool alone;           /* commits do not wait, because of replp2p.synchronous_timeout */
	RpError last_error;   /* why the worker is not connected */
	/* By node, the commits that may wait: sync/demand.c. Their sessions write these. */
	pg_atomic_uint32 demands[RP_DEMAND_COUNTERS];
} RpSync;

/* Return whether there is a sync worker, so that commits can wait for other members. */
static inline bool
rp_sync_is_running(void)
{
	return ((volatile RpSync *) rp_shared->sync)->latch != NULL;
}

/* Return the walsender that stands for the other members, or 0. Without one, commits wait. */
static inline pid_t
rp_sync_walsender(void)
{
	return ((volatile RpSync *) rp_shared->sync)->walsender;
}

/* Wake the sync worker, if it runs. */
static inline void
rp_sync_wake(void)
{
	Latch *latch = ((volatile RpSync *) rp_shared->sync)->latch;

	if (latch != NULL)
		SetLatch(latch);
}

#endif /* RP_NODE_PROGRESS_SYNC_STATE_H */
