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
 * Maximum number of per-table conflict counters of a node. When all are in use, further tables
 * share one counter for each conflict type, shown with a NULL relation.
 */
#define RP_CONFLICT_COUNTS 1024
/* Number of extra counters for the tables that got no counter of their own. */
#define RP_CONFLICT_OTHERS 32
#define RP_CONFLICT_TYPE_SIZE 32

/* The number of conflicts of one type in one table. */
typedef struct RpConflictCount
{
	Oid relation; /* InvalidOid: all tables without a counter of their own */
	char type[RP_CONFLICT_TYPE_SIZE];
	int64 count;
	TimestampTz last_at;
} RpConflictCount;

/* All conflict counters of a node. Apply adds to them, and stat_reset() clears them. */
typedef struct RpConflictCounts
{
	LWLock lock;
	TimestampTz stats_reset;
	bool loaded;  /* the counters saved by the last shutdown have been added */
	int64 losses; /* conflicts in which a write has lost, since the server has started */
	int n;
	RpConflictCount entries[RP_CONFLICT_COUNTS + RP_CONFLICT_OTHERS];
} RpConflictCounts;

/* Set all counters to zero. */
void rp_conflict_counts_reset(RpConflictCounts *counts);

/*
 * Load the conflict counters that the last shutdown has saved, and arrange to save them again when
 * this process exits. Further calls do nothing. Only the apply worker calls this.
 */
void rp_conflict_counts_open(RpNode *node);
/*
 * Count one conflict in `relation`, provided that the current transaction commits. `type` is the
 * conflict type as stat_conflicts shows it. Only the apply worker calls this.
 */
void rp_conflict_count(RpNode *node, Oid relation, const char *type, bool is_loss);
/* Return RpConflictCounts.losses. */
int64 rp_conflict_losses(RpNode *node);
/* Return the number of skipped changes since stats_reset. */
int64 rp_conflicts_skipped(RpNode *node);
/*
 * Remove the conflict counters of dropped tables. Only the apply worker calls this, in a
 * transaction.
 */
void rp_conflict_counts_prune(RpNode *node);

#endif /* RP_CONFLICT_COUNTS_H */
