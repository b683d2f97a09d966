/*
 * conflict_counts.h
 *	  Counters of conflicts, by table and type, for the view stat_conflicts. They are in shared
 *	  memory.
 */
#ifndef RP_CONFLICT_COUNTS_H
#define RP_CONFLICT_COUNTS_H

#include "postgres.h"

#include "utils/timestamp.h"

#include "node/shmem.h"

/*
 * Number of counters of one node. When all are in use, further tables share one counter for each
 * type, shown with a NULL relation.
 */
#define RP_CONFLICT_COUNTS 1024
/* Number of these shared counters. */
#define RP_CONFLICT_OTHERS 32
#define RP_CONFLICT_TYPE_SIZE 32

typedef struct RpConflictCount
{
	Oid relation; /* InvalidOid: all tables without a counter of their own */
	char type[RP_CONFLICT_TYPE_SIZE];
	int64 count;
	TimestampTz last_at;
} RpConflictCount;

/* Writers: apply adds, stat_reset() clears. */
typedef struct RpConflictCounts
{
	LWLock lock;
	TimestampTz stats_reset;
	bool loaded; /* the counters saved by the last shutdown have been added */
	int n;
	RpConflictCount entries[RP_CONFLICT_COUNTS + RP_CONFLICT_OTHERS];
} RpConflictCounts;

/* Set all counters to zero. */
void rp_conflict_counts_reset(RpConflictCounts *counts);

/*
 * Add the counters that the last shutdown has saved, and save them again when this process exits.
 * Apply only. Does nothing after the first call.
 */
void rp_conflict_counts_open(RpNode *node);
/* Count one conflict if the current transaction commits. Apply only. type: as the view shows it. */
void rp_conflict_count(RpNode *node, Oid relation, const char *type);
/*
 * Return the number of all conflicts, or of the changes that were skipped, since stats_reset. -1:
 * the counters of the last shutdown are not loaded yet.
 */
int64 rp_conflicts_total(RpNode *node, bool skipped);
/* Remove the counters of dropped tables. Apply only, in a transaction. */
void rp_conflict_counts_prune(RpNode *node);

#endif /* RP_CONFLICT_COUNTS_H */
