/*
 * state.h
 *	  What the processes of a node share about placed tables.
 */
#ifndef RP_PLACEMENT_STATE_H
#define RP_PLACEMENT_STATE_H

#include "postgres.h"

#include "node/workers/job.h"

/* The number of hash buckets for the keys and tables that local commits have written in shells. */
#define RP_WRITTEN_HASHES 4096

/* The local commits that have written to the keys or shells of one hash bucket (order.c). */
typedef struct RpCommitBucket
{
	pg_atomic_uint32 committing; /* number of transactions that are committing now */
	pg_atomic_uint64 lsn;        /* greatest end LSN of a finished commit */
} RpCommitBucket;

/* A table for which steps of the placement worker have failed. */
typedef struct RpPlacementFailure
{
	Oid relation; /* InvalidOid: there is none */
	uint32 count;
	RpError error; /* the last one */
} RpPlacementFailure;

/* A node's shared memory for placed tables. */
typedef struct RpPlacementState
{
	/*
	 * The hash buckets, followed by one bucket for all writes and one for COMMIT PREPARED
	 * (order.c). They are never reset, because a commit may end after its node is gone.
	 */
	RpCommitBucket written[RP_WRITTEN_HASHES + 2];

	ConditionVariable filled_cv;  /* broadcast when a replica is complete */
	RpJob job;                    /* the placement worker */
	pg_atomic_uint32 filling_xid; /* the transaction that fills a replica, or invalid */
	/* OID of a table that the placement worker has failed to lock (table_lock.c) */
	pg_atomic_uint32 blocked_table;
	uint32 runs;                /* of the placement worker; only that worker uses it */
	RpPlacementFailure failure; /* under job.lock; writers: the placement and health workers */
} RpPlacementState;

#endif /* RP_PLACEMENT_STATE_H */
