/*
 * order.h
 *	  Orders fetches and commits so that no client loses an update.
 */
#ifndef RP_PLACEMENT_ORDER_H
#define RP_PLACEMENT_ORDER_H

#include "postgres.h"

#include "access/xlogdefs.h"

#include "node/shmem.h"

/* What the rows in an answer are known to include. */
typedef struct RpReading
{
	XLogRecPtr lsn;   /* they include all local commits up to this LSN */
	int64 at_us;      /* monotonic time of the request */
	P2pVector vector; /* they include no transaction beyond this vector */
	P2pVector schema; /* they include no schema change beyond this vector */
} RpReading;

/* Stands for the last commit of this node, whichever that is. */
#define RP_ALL_COMMITS PG_UINT64_MAX

/* Note that this transaction changes the row with this hash (rp_shell_key_hash()) in a shell. */
void rp_order_write(RpNode *node, Oid relid, uint32 key_hash);
/*
 * Return the end LSN of the last local commit that may have changed, respectively, the row with
 * this key hash, any row of this shell, or anything. RP_ALL_COMMITS: such a commit is in progress.
 */
XLogRecPtr rp_order_key_lsn(RpNode *node, uint32 key_hash);
XLogRecPtr rp_order_table_lsn(RpNode *node, Oid relid);
XLogRecPtr rp_order_any_lsn(RpNode *node);
/*
 * Call this before COMMIT PREPARED. The rows that the prepared transaction has written are no
 * longer known.
 */
void rp_order_prepared(RpNode *node);
/* Call this before the commit or the PREPARE of a transaction. */
void rp_order_commit_begin(void);
/* Call this when the transaction has ended. lsn: the end of its commit record, or invalid. */
void rp_order_commit_end(XLogRecPtr lsn);

/*
 * Set *seen to what a holder must apply before it answers: everything that a local client can have
 * seen, and the local commits at least up to `needed`. Returns the LSN up to which *seen includes
 * the local commits.
 */
XLogRecPtr rp_order_demand(RpNode *node, XLogRecPtr needed, P2pVector *seen);
/* Note the vector of an answer. */
void rp_order_answered(RpNode *node, const P2pVector *vector);
/* Return whether this node has applied any remote transaction that a reading lacks. */
bool rp_order_is_ahead(RpNode *node, const RpReading *reading);
/*
 * Wait until this node has applied what this session has seen in answers. ERROR with SQLSTATE 40P01
 * if apply waits for this transaction, and with 40001 if it makes no progress.
 */
void rp_order_await(void);
/* Like rp_order_await(), but wait only for the schema changes that one answer includes. */
void rp_order_await_schema(RpNode *node, const RpReading *reading);

/* How long a client waits for an apply worker that makes no progress, here or on a holder. */
#define RP_ORDER_PATIENCE_US (10 * USECS_PER_SEC)

#endif /* RP_PLACEMENT_ORDER_H */
