/*
 * order.h
 *	  Orders fetches and commits so that no client loses an update.
 */
#ifndef RP_PLACEMENT_ORDER_H
#define RP_PLACEMENT_ORDER_H

#include "postgres.h"

#include "access/xlogdefs.h"

#include "node/shmem.h"

/* Describes how recent the rows in a holder's answer are. */
typedef struct RpReading
{
	XLogRecPtr lsn;   /* the rows include all local commits up to this LSN */
	int64 at_us;      /* monotonic time of the request */
	P2pVector vector; /* the rows include no transaction beyond this vector */
	P2pVector schema; /* the rows include no schema change beyond this vector */
} RpReading;

/* A special LSN that means "up to the latest commit of this node". */
#define RP_ALL_COMMITS PG_UINT64_MAX

/*
 * Record that the current transaction changes a row of the shell relid. key_hash is the result of
 * rp_shell_key_hash(). After the commit, later fetches of the row make the holder apply this
 * transaction first.
 */
void rp_order_write_note(RpNode *node, Oid relid, uint32 key_hash);
/*
 * Return the end LSN of the last local commit that may have changed the row with key_hash in a
 * shell. Returns RP_ALL_COMMITS if a transaction that may have changed the row is committing now.
 */
XLogRecPtr rp_order_key_lsn(RpNode *node, uint32 key_hash);
/* Like rp_order_key_lsn(), but for changes to any row of the shell relid. */
XLogRecPtr rp_order_table_lsn(RpNode *node, Oid relid);
/* Like rp_order_key_lsn(), but for changes to any table. */
XLogRecPtr rp_order_any_lsn(RpNode *node);
/*
 * Record that the current command may change any row of any shell. Call this before COMMIT
 * PREPARED, because the rows that the prepared transaction has written are no longer known.
 */
void rp_order_prepared(RpNode *node);
/*
 * Mark the keys and tables from rp_order_write_note() as "committing" in shared memory. Call this
 * before the transaction commits or is prepared.
 */
void rp_order_commit_begin(void);
/*
 * Undo rp_order_commit_begin(), and publish the LSN of the commit. Call this when
 * the transaction has ended. lsn is the end of its commit record, or invalid if it has none.
 */
void rp_order_commit_end(XLogRecPtr lsn);

/*
 * Compute the vector that a holder must apply before it answers, and store it in *seen. The vector
 * covers everything that a local client can have seen, and all local commits up to the LSN
 * `needed`. May wait for capture. Returns the LSN up to which *seen actually covers the local
 * commits. ERROR with SQLSTATE 40001 if the current transaction has seen changes that only lost
 * members have.
 */
XLogRecPtr rp_order_demand(RpNode *node, XLogRecPtr needed, P2pVector *seen);
/*
 * Record that this session has received rows from the holder in `slot`, in a snapshot with the
 * given vector. rp_order_await() later waits until this node has applied the vector.
 */
void rp_order_answered(RpNode *node, int slot, const P2pVector *vector);
/*
 * Return whether this node can apply a vector without the members that are lost, as far as the
 * states of the others tell.
 */
bool rp_order_can_reach(RpNode *node, const P2pVector *vector);
/*
 * Return whether rows that were fetched at `reading` may be stale, because this node has applied a
 * remote transaction that they do not include.
 */
bool rp_order_is_ahead(RpNode *node, const RpReading *reading);
/*
 * Wait until this node has applied all transactions that this session has seen in the answers of
 * holders. ERROR with SQLSTATE 40P01 if the apply worker waits for the current transaction, and
 * with 40001 if the apply worker makes no progress, or if the current transaction has seen changes
 * that only lost members have.
 */
void rp_order_await(void);
/*
 * Wait until this node has applied the schema changes that a holder's answer includes
 * (reading->schema). Raises the same errors as rp_order_await().
 */
void rp_order_await_schema(RpNode *node, const RpReading *reading);

/* How long a client waits for an apply worker that makes no progress, here or on a holder. */
#define RP_ORDER_TIMEOUT_US (10 * USECS_PER_SEC)

#endif /* RP_PLACEMENT_ORDER_H */
