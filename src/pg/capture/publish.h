/*
 * publish.h
 *	  Makes the batches that capture has appended durable, and known to peers and other processes.
 */
#ifndef RP_CAPTURE_PUBLISH_H
#define RP_CAPTURE_PUBLISH_H

#include "postgres.h"

#include "capture/capture.h"

/*
 * Write the appended batches to the change log, let peers read them, and publish them.
 *
 * The log is flushed to disk first, unless decoding the WAL again would give the same bytes
 * (RpCapture.repeatable). So is the WAL, unless the batches are early (early.c).
 */
void rp_capture_write(RpCapture *capture);
/*
 * Append a position record to the change log, and flush the log to disk. After a crash, capture
 * continues from the last such record. The log must not end with a part of an unfinished
 * transaction.
 */
void rp_capture_log_flush(RpCapture *capture);
/*
 * Return whether rp_capture_log_flush() is due because a published batch has waited too long to be
 * flushed to disk.
 */
bool rp_capture_log_flush_is_due(const RpCapture *capture);
/*
 * Publish capture's progress in shared memory as far as the WAL is flushed, and wake the processes
 * that wait for it. No transaction may be waiting for rp_capture_write().
 */
void rp_capture_publish(RpCapture *capture);
/* Remember the local transaction that decoding has just finished, until it is published. */
void rp_capture_pending_add(RpCapture *capture);

#endif /* RP_CAPTURE_PUBLISH_H */
