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

/* Local deletes that capture may not have decoded are counted in buckets of table oids. */
#define RP_DELETE_BUCKETS 256
/* An additional bucket, for transactions that may delete from any table. */
#define RP_DELETE_EVERY RP_DELETE_BUCKETS

/*
 * Local deletes, truncates and key updates. These counters are never reset, because a transaction
 * may end after its node is gone. Counts that are too high only make apply wait for a barrier more
 * often.
 */
typedef struct RpDeletes
{
	/* Number of transactions between the announcement and their end. */
	pg_atomic_uint32 deleting[RP_DELETE_BUCKETS + 1];
	/* Greatest end of the commit record of a transaction that has announced the bucket. */
	pg_atomic_uint64 deleted_lsn[RP_DELETE_BUCKETS + 1];
} RpDeletes;

/* May table have a local delete that committed after lsn, or is about to commit? */
bool rp_deletes_since(RpNode *node, Oid table, XLogRecPtr lsn);
/* May table have a local delete that capture has not decoded yet? */
bool rp_deletes_pending(RpNode *node, Oid table);
/* Announce that this transaction may delete from a table, or from any table (InvalidOid). */
void rp_deletes_announce(Oid table);

/* After ExecutorStart: announce the tables from which the statement may delete. */
void rp_deletes_started(QueryDesc *query, int eflags);

/* Announce all tables for TRUNCATE and COMMIT PREPARED. */
void rp_deletes_utility(RpUtilityCall *call);

/* Publish the announced deletes, and wake capture after a commit. */
void rp_deletes_xact_event(XactEvent event);

#endif /* RP_DELETES_H */
