/*
 * reorder_buffer.h
 *	  Changes what the server's decoding has stored about running transactions.
 */
#ifndef RP_SERVER_REORDER_BUFFER_H
#define RP_SERVER_REORDER_BUFFER_H

#include "postgres.h"

#include "replication/logical.h"
#include "replication/reorderbuffer.h"

/* "The current record" is that of decoding->reader. */

/* Return the top-level transaction of the current record, or NULL if decoding does not know it. */
ReorderBufferTXN *rp_reorder_top_transaction(LogicalDecodingContext *decoding);

/* Let a speculative insertion fail just before the current record. It may be rolled back. */
void rp_reorder_speculation_abandon(LogicalDecodingContext *decoding, ReorderBufferTXN *top);
/* Change the current record, a logical message, so that decoding does not store it. */
void rp_reorder_message_hide(LogicalDecodingContext *decoding);
/*
 * Add a message to the transaction of the current record. As after a TOAST chunk, the server does
 * not stream the transaction until its next row is complete.
 */
void rp_reorder_message_queue(LogicalDecodingContext *decoding, const void *message, Size size);
/* Add the newest catalog snapshot to a transaction, unless that has ended. */
void rp_reorder_snapshot_queue(LogicalDecodingContext *decoding, TransactionId xid);

/* Return the number of cache invalidations that decoding keeps for a transaction. */
uint32 rp_reorder_invalidation_count(const ReorderBufferTXN *txn);
/* Replace them by a few that reset all caches. There must be more of them than catalogs. */
void rp_reorder_invalidate_all(ReorderBufferTXN *txn);

/* Process the current record, an abort, without a search of all changed catalog rows. */
void rp_reorder_abort_process(LogicalDecodingContext *decoding);
/* Make sure that the server tells the plugin if this streamed subtransaction aborts. */
void rp_reorder_abort_request(ReorderBufferTXN *txn);

/*
 * Create the decoding context for the acquired slot. It streams from restart_lsn on, and skips no
 * transaction, not even one that is confirmed.
 */
LogicalDecodingContext *rp_reorder_decoding_create(XLogReaderRoutine *routine);

#endif /* RP_SERVER_REORDER_BUFFER_H */
