/*
 * ahead.h
 *	  Lets capture decode and sign a commit while its client still flushes the WAL.
 */
#ifndef RP_CAPTURE_AHEAD_H
#define RP_CAPTURE_AHEAD_H

#include "postgres.h"

#include "capture/capture.h"

/* Find the server's buffers of the WAL. This needs a transaction. */
void rp_ahead_prepare(void);
/* Return whether capture should try to read up to `inserted`, the end of the last record. */
bool rp_ahead_is_useful(const RpCapture *capture, XLogRecPtr inserted);
/* If a client is about to insert its commit record, let it run. Returns whether to read again. */
bool rp_ahead_commit_await(const RpCapture *capture);
/* Wait for the flush of the record that was just read, unless it may be processed earlier. */
void rp_ahead_record_admit(XLogReaderState *reader);
/*
 * Wait until all that capture has processed is flushed. Call this before any result becomes
 * durable, or visible to another process.
 */
void rp_ahead_flush_await(const RpCapture *capture);
/*
 * If a commit that capture has read is not published, wait until more WAL is flushed, and return
 * true.
 */
bool rp_ahead_next_flush_await(const RpCapture *capture);

#endif /* RP_CAPTURE_AHEAD_H */
