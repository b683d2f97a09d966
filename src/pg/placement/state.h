/*
 * state.h
 *	  What the processes of a node share about placed tables.
 */
#ifndef RP_PLACEMENT_STATE_H
#define RP_PLACEMENT_STATE_H

#include "postgres.h"

#include "node/job.h"

/* Local commits that have written to shells are counted by the hashes of keys and tables. */
#define RP_WRITTEN_HASHES 4096

typedef struct RpWritten
{
	pg_atomic_uint32 committing;
	pg_atomic_uint64 lsn;
} RpWritten;

typedef struct RpPlacementState
{
	/* See order.c. These are never reset, because a commit may end after its node is gone. */
	RpWritten written[RP_WRITTEN_HASHES + 2];

	ConditionVariable filled_cv; /* broadcast when a replica is complete */
	RpJob job;                   /* the placement worker */
	/*
	 * The transaction that fills a replica, and the last transaction that completed a replica. Each
	 * may be invalid.
	 */
	pg_atomic_uint32 filling_xid;
	pg_atomic_uint32 arrived_xid;
	pg_atomic_uint32 blocked_table; /* the Oid of a table that it cannot lock: table_lock.c */
} RpPlacementState;

#endif /* RP_PLACEMENT_STATE_H */
