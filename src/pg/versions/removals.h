/*
 * removals.h
 *	  Tells apply that the parents which the origin of a row had are all still here.
 */
#ifndef RP_VERSIONS_REMOVALS_H
#define RP_VERSIONS_REMOVALS_H

#include "postgres.h"

#include "node/shmem.h"
#include "wal/local_deletes.h"

/* What is known of the tables in one bucket of RpDeletes. */
typedef struct RpRemovalBucket
{
	bool is_known;               /* the next two fields cover all that apply has removed */
	XLogRecPtr captured_lsn;     /* and the deletes of clients up to here */
	uint64 seqs[RP_MAX_MEMBERS]; /* by slot: no later transaction has removed a key */
	int displacing;              /* number of tables that have displaced rows */
} RpRemovalBucket;

/* Only the process of apply that commits next uses this, so there is no lock. */
typedef struct RpRemovals
{
	RpRemovalBucket buckets[RP_DELETE_BUCKETS];
} RpRemovals;

/* Forget everything. Call this when apply starts, before it loads the displaced rows. */
void rp_removals_reset(RpNode *node);
/* Record that the commit under way may remove a key from a table, or from any (InvalidOid). */
void rp_removals_add(RpNode *node, Oid table);
/* Record that a table has got its first displaced row (1), or has none any more (-1). */
void rp_removals_count_displacing(RpNode *node, Oid table, int change);
/*
 * Return whether nothing has removed a key from a table, except for transactions up to the seqs in
 * `seen`. That stays so only while the caller holds RP_LOCK_DELETES of the table.
 */
bool rp_removals_are_seen(RpNode *node, Oid table, const uint64 *seen);

#endif /* RP_VERSIONS_REMOVALS_H */
