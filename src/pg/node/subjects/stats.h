/*
 * stats.h
 *	  The counters of a node that belong to no single member.
 */
#ifndef RP_NODE_SUBJECTS_STATS_H
#define RP_NODE_SUBJECTS_STATS_H

#include "postgres.h"

#include "node/shmem.h"

/* The counters of a node that belong to no single member. Any process may add to them. */
typedef struct RpNodeStats
{
	TimestampTz reset_at; /* lock: RpNode.lock */
	pg_atomic_uint64 captured_transactions;
	pg_atomic_uint64 captured_changes;
	pg_atomic_uint64 captured_bytes; /* size of batch bodies before compression */
	pg_atomic_uint64 captured_batches;
	/* changes that are too large, or whose old row is not in the WAL */
	pg_atomic_uint64 skipped_changes;
	pg_atomic_uint64 log_syncs;
	pg_atomic_uint64 requests_served;
	pg_atomic_uint64 bytes_sent;
	pg_atomic_uint64 refused_strangers; /* sessions whose key is not a member's */
	pg_atomic_uint64 refused_messages;  /* malformed, replayed, forged or too large */
	pg_atomic_uint64 refused_batches;
	/* the present size of the apply worker's files (support/spill.h); it is not reset */
	pg_atomic_uint64 spilled_bytes;
} RpNodeStats;

#endif /* RP_NODE_SUBJECTS_STATS_H */
