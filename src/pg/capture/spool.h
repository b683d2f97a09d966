/*
 * spool.h
 *	  Large transactions, written to a file while they run.
 */
#ifndef RP_CAPTURE_SPOOL_H
#define RP_CAPTURE_SPOOL_H

#include "postgres.h"

#include "capture/capture.h"

/* Create the folder of the spools, and remove files that an earlier process has left there. */
void rp_spools_open(RpCapture *capture);
/* Write the following changes to the spool of this running transaction, until rp_spool_stop. */
void rp_spool_start(RpCapture *capture, TransactionId xid);
void rp_spool_stop(RpCapture *capture);
/*
 * Call before and after each replicated change. xid is the (sub)transaction that made the change.
 */
void rp_spool_change(RpCapture *capture, TransactionId xid);
void rp_spool_changed(RpCapture *capture, int64 rows);
/* Remove the changes of an aborted (sub)transaction. xid = top: drop the whole spool. */
void rp_spool_abort(RpCapture *capture, TransactionId top, TransactionId xid);
/* Write the spool of a transaction to the log. Its commit record is the current record. */
void rp_spool_commit(RpCapture *capture, TransactionId xid);

#endif /* RP_CAPTURE_SPOOL_H */
