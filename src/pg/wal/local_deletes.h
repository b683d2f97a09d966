/*
 * local_deletes.h
 *	  Keeps track of the tables that may have a local delete, truncate or key update which capture
 *	  has not decoded yet: such a key has no tombstone so far.
 *
 * A local transaction announces the tables before its commit (executor and utility hooks, then the
 * pre-commit callback), and publishes the end of its commit record afterwards. Transactions that
 * these hooks do not see (subscription workers of the server) announce every table. Transactions of
 * our own apply and join workers announce nothing.
 */
#ifndef RP_DELETES_H
#define RP_DELETES_H

#include "postgres.h"

#include "access/xact.h"
#include "executor/execdesc.h"

#include "node/shmem.h"
#include "support/utility_call.h"

/* Number of buckets in RpDeletes. A hash of its oid assigns each table to a bucket. */
#define RP_DELETE_BUCKETS 256
/* Index of an additional bucket in RpDeletes, for transactions that may delete from any table. */
#define RP_DELETE_EVERY RP_DELETE_BUCKETS

/*
 * Shared counters that tell apply which tables may have a local delete, truncate or key update that
 * capture has not decoded yet. The counters are never reset, because a transaction may end after
 * its node is gone. Counts that are too high only make apply wait for a barrier more often.
 */
typedef struct RpDeletes
{
	/*
	 * Number of transactions that are committing, and may have deleted from a table of the bucket.
	 */
	pg_atomic_uint32 deleting[RP_DELETE_BUCKETS + 1];
	/* End of the latest commit record that may have deleted from a table of the bucket. */
	pg_atomic_uint64 deleted_lsn[RP_DELETE_BUCKETS + 1];
} RpDeletes;

/* Return the bucket of a table; for InvalidOid, RP_DELETE_EVERY. */
uint32 rp_delete_bucket(Oid table);
/*
 * Return whether the table may have a local delete that committed after lsn, or is about to commit.
 * Truncates and key updates count as deletes. False positives are possible.
 */
bool rp_deletes_since(RpNode *node, Oid table, XLogRecPtr lsn);
/*
 * Return whether the table may have a local delete, truncate or key update that capture has not
 * decoded yet. False positives are possible.
 */
bool rp_deletes_pending(RpNode *node, Oid table);
/*
 * Record that the current transaction may delete from `table`, or from any table if `table` is
 * InvalidOid. rp_deletes_pending() then reports the table from just before the commit until capture
 * has decoded the commit. Does nothing in our own workers.
 */
void rp_deletes_announce(Oid table);

/*
 * Call rp_deletes_announce() for each table in which a statement may delete rows or change keys.
 * Called after ExecutorStart.
 */
void rp_deletes_started(QueryDesc *query, int eflags);

/* Step for TRUNCATE: record that the transaction may delete from any table. */
void rp_deletes_truncate_utility(RpUtilityCall *call);
/* Step for a transaction statement: the same for COMMIT PREPARED. */
void rp_deletes_transaction_utility(RpUtilityCall *call);

/*
 * Update RpDeletes for the tables from which the current transaction may have deleted, before its
 * commit and at its end. After a local commit, also wake capture. Called by our transaction
 * callback.
 */
void rp_deletes_xact_event(XactEvent event);

#endif /* RP_DELETES_H */
