/*
 * batch.h
 *	  Batches: from the changes of transactions to the log.
 */
#ifndef RP_CAPTURE_BATCH_H
#define RP_CAPTURE_BATCH_H

#include "postgres.h"

#include "capture/capture.h"

/*
 * Allocate the two empty buffers for encoded changes, capture->body and capture->chunk, in
 * capture->memory. Decoded changes then go to capture->body.
 */
void rp_body_init(RpCapture *capture);
/*
 * Empty a body. The body gets a new number, so each table must be described again
 * (rp_body_describe) before its next change is written.
 */
void rp_body_reset(RpCapture *capture, RpBody *body);
/*
 * Return whether a body is full enough to become one part of a large transaction, either by its
 * size or by the number of tables that it describes.
 */
bool rp_body_is_part(const RpBody *body);
/*
 * Make room for `bytes` more bytes in capture->out. Raises an ERROR if the body would have to grow
 * beyond P2P_BATCH_MAX_BODY.
 */
void rp_body_reserve(RpCapture *capture, size_t bytes);
/*
 * Write the description of a table into capture->out. Returns the number by which changes in this
 * body refer to the table, and also stores the number in relation->relno. `size` is the length of
 * the encoded description in bytes.
 */
uint32 rp_body_describe(RpCapture *capture, P2pRelation *relation, size_t size);
/*
 * Prepare capture->body for the next replicated change. Begins the transaction if none is open, or
 * a new part of the open transaction if the body is full. Call this before each change that does
 * not go to a spool.
 */
void rp_transaction_change_prepare(RpCapture *capture);
/*
 * Begin writing the transaction of the current commit record into capture->body. The transaction
 * gets its seq, stamp and deps, and becomes the open transaction (capture->tx).
 */
void rp_transaction_begin(RpCapture *capture);
/*
 * Append capture->body to the change log as one part of the open transaction, and begin the next
 * part.
 */
void rp_transaction_end_part(RpCapture *capture);
/*
 * End the open transaction by writing its COMMIT. If the transaction was split into parts, its last
 * part is appended to the change log at once. Otherwise the transaction stays in capture->body
 * until rp_capture_seal().
 */
void rp_transaction_commit(RpCapture *capture);
/*
 * Turn the transactions in capture->body into a signed batch, append the batch to the change log,
 * and empty the body. Does nothing if the body is empty. No transaction may be open.
 */
void rp_capture_seal(RpCapture *capture);
/* Seal the body, and call rp_capture_write(). */
void rp_capture_flush(RpCapture *capture);
/* Append an empty transaction of a tenure, as a batch of its own (core/p2p_reserve.c). */
void rp_placeholder_append(RpCapture *capture, uint64 tenure);

#endif /* RP_CAPTURE_BATCH_H */
