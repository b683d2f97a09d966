/*
 * spool.h
 *	  Large transactions, written to a file while they run.
 */
#ifndef RP_CAPTURE_SPOOL_H
#define RP_CAPTURE_SPOOL_H

#include "postgres.h"

#include "capture/capture.h"
#include "capture/decode_shape.h"

/*
 * Create the folder for spool files, and the empty hash table capture->spools. Files that an
 * earlier capture worker has left in the folder are removed.
 */
void rp_spools_open(RpCapture *capture);
/*
 * Open or create the spool of the running transaction xid. Decoded changes then go to this spool
 * instead of capture->body, until rp_spool_stop(). Return its notes, which last from run to run.
 */
RpShapeNotes *rp_spool_start(RpCapture *capture, TransactionId xid);
/*
 * Write the buffered changes to the file of the open spool, and direct decoded changes to
 * capture->body again. An incomplete change is discarded.
 */
void rp_spool_stop(RpCapture *capture);
/*
 * Prepare the open spool for the next replicated change. This writes the buffered chunk if it is
 * full, and remembers where each subtransaction begins. xid is the transaction or subtransaction
 * that made the change.
 */
void rp_spool_change_prepare(RpCapture *capture, TransactionId xid);
/*
 * Mark the change that was just encoded for the open spool as complete, and add `rows` to the
 * spool's count of changed rows. Call this after each replicated change.
 */
void rp_spool_change_end(RpCapture *capture, int64 rows);
/*
 * Remove the changes of the aborted subtransaction xid from the spool of the top-level transaction
 * `top`. If xid equals top, remove the whole spool.
 */
void rp_spool_abort(RpCapture *capture, TransactionId top, TransactionId xid);
/*
 * Append the spooled transaction xid to the change log, and remove its spool. The current WAL
 * record must be the transaction's commit record.
 */
void rp_spool_commit(RpCapture *capture, TransactionId xid);

#endif /* RP_CAPTURE_SPOOL_H */
