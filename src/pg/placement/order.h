/*
 * order.h
 *	  Puts fetches and commits into an order in which no client loses an update.
 */
#ifndef RP_PLACEMENT_ORDER_H
#define RP_PLACEMENT_ORDER_H

#include "postgres.h"

#include "access/xlogdefs.h"

#include "node/shmem.h"

/* What the rows in an answer are known to include. */
typedef struct RpReading
{
	XLogRecPtr lsn;   /* all commits of this node up to here */
	int64 at_us;      /* monotonic time of the request */
	P2pVector vector; /* nothing that is not in here */
	P2pVector schema; /* no schema change that is not in here */
} RpReading;

/* Stands for the last commit of this node, whichever that is. */
#define RP_ALL_COMMITS PG_UINT64_MAX

/* Note that this transaction changes the row with this hash (rp_shell_key_hash()) in a shell. */
void rp_order_write(RpNode *node, Oid relid, uint32 key_hash);
/*
 * Return the end of the last commit of this node that may have changed such a row, a row of this
 * shell, or anything. RP_ALL_COMMITS: such a commit is under way.
 */
XLogRecPtr rp_order_key_lsn(RpNode *node, uint32 key_hash);
XLogRecPtr rp_order_table_lsn(RpNode *node, Oid relid);
XLogRecPtr rp_order_any_lsn(RpNode *node);
/* Call this before COMMIT PREPARED. Nobody knows any more what that transaction has written. */
void rp_order_prepared(RpNode *node);
/* Call this before the commit or the PREPARE of a transaction. */
void rp_order_commit_begin(void);
/* Call this when it has ended. lsn: the end of its commit record, or invalid. */
void rp_order_commit_end(XLogRecPtr lsn);

/*
 * Fill in what a holder must apply before it answers: all that a client here can have seen, and of
 * this node's own commits at least those up to `needed`. Returns up to where these are included.
 */
XLogRecPtr rp_order_demand(RpNode *node, XLogRecPtr needed, P2pVector *seen);
/* Note the vector of an answer. */
void rp_order_answered(RpNode *node, const P2pVector *vector);
/* Return whether this node has applied anything of other nodes that a reading lacks. */
bool rp_order_is_ahead(RpNode *node, const RpReading *reading);
/*
 * Wait until this node has applied what this session has seen in answers. ERROR with SQLSTATE 40P01
 * if apply waits for this transaction, and with 40001 if it makes no progress.
 */
void rp_order_await(void);
/* The same for the schema changes of one answer. */
void rp_order_await_schema(RpNode *node, const RpReading *reading);

/* How long a client waits for an apply worker that makes no progress, here or on a holder. */
#define RP_ORDER_PATIENCE_US (10 * USECS_PER_SEC)

#endif /* RP_PLACEMENT_ORDER_H */
