/*
 * stats.h
 *	  The counters of a node that belong to no single member.
 */
#ifndef RP_NODE_STATS_H
#define RP_NODE_STATS_H

#include "postgres.h"

#include "node/shmem.h"

/* Any process adds to these. */
typedef struct RpNodeStats
{
	TimestampTz reset_at; /* lock: RpNode.lock */
	pg_atomic_uint64 captured_transactions;
	pg_atomic_uint64 captured_changes;
	pg_atomic_uint64 captured_bytes; /* size of batch bodies before compression */
	pg_atomic_uint64 captured_batches;
	pg_atomic_uint64 skipped_changes; /* the WAL lacks their old row, or they are too large */
	pg_atomic_uint64 log_syncs;
	pg_atomic_uint64 requests_served;
	pg_atomic_uint64 bytes_sent;
	pg_atomic_uint64 refused_strangers; /* sessions whose key is not a member's */
	pg_atomic_uint64 refused_messages;  /* malformed, replayed, forged, oversized */
	pg_atomic_uint64 refused_batches;
} RpNodeStats;

#endif /* RP_NODE_STATS_H */
