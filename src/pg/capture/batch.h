/*
 * batch.h
 *	  Batches: from the changes of transactions to the log.
 */
#ifndef RP_CAPTURE_BATCH_H
#define RP_CAPTURE_BATCH_H

#include "postgres.h"

#include "capture/capture.h"

/* Create the bodies of batches and of chunks. */
void rp_body_init(RpCapture *capture);
/* Empty a body. All tables must be described in it again. */
void rp_body_reset(RpCapture *capture, RpBody *body);
/* Return whether a body has reached the size of one part of a large transaction. */
bool rp_body_is_part(const RpBody *body);
/* Make room for this many more bytes in capture->out; ERROR beyond P2P_BATCH_MAX_BODY. */
void rp_body_reserve(RpCapture *capture, size_t bytes);
/*
 * Describe a table in capture->out. Set and return its relno. size is the length of the encoded
 * description.
 */
uint32 rp_body_describe(RpCapture *capture, P2pRelation *relation, size_t size);
/* Call before each replicated change: begins the transaction, or a new part of a large one. */
void rp_transaction_change(RpCapture *capture);
/* Begin the transaction of the current commit record: give it its seq, stamp and deps. */
void rp_transaction_begin(RpCapture *capture);
/* Append the body as a part of the open transaction, and begin the next part. */
void rp_transaction_cut(RpCapture *capture);
/*
 * End the open transaction. Unless it is split into parts, it remains in the body until it is
 * sealed.
 */
void rp_transaction_commit(RpCapture *capture);
/* Seal the whole transactions in the body, if there are any, and append the batch. */
void rp_capture_seal(RpCapture *capture);
/*
 * Seal the body, and write the batches to the log. Make the log durable if a batch is not
 * repeatable (see batch.c). Then store the pending version entries, and publish.
 */
void rp_capture_flush(RpCapture *capture);
/*
 * Make everything that is sealed durable, with a position after it. The log must not end with a
 * part of an unfinished transaction.
 */
void rp_capture_sync(RpCapture *capture);
/* Return whether it is time to fsync the batches that were published before they were durable. */
bool rp_capture_sync_is_due(const RpCapture *capture);
/* Publish capture's progress. No transaction may be waiting for rp_capture_flush(). */
void rp_capture_publish(RpCapture *capture);

#endif /* RP_CAPTURE_BATCH_H */
