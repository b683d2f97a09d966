/*
 * barrier.h
 *	  Waits until capture has processed all WAL up to now.
 */
#ifndef RP_BARRIER_H
#define RP_BARRIER_H

#include "node/shmem.h"

/*
 * How long apply waits for a lock of a client, and for capture, before it undoes its transaction.
 */
#define RP_LOCK_PATIENCE_MS 200
#define RP_CAPTURE_PATIENCE_MS 1000
/* SQLSTATE of the error if capture takes longer. It never reaches a client. */
#define RP_CAPTURE_IS_LATE MAKE_SQLSTATE('5', '5', 'P', '9', '9')

/*
 * Limit these waits, in milliseconds, until the next call; 0 = no limit. Apply does so while it
 * holds locks: clients must not wait for each other, or for a capture worker that has failed.
 */
void rp_waits_limit(int lock_ms, int capture_ms);

/* Insert and flush a WAL record of our own, and return its end. Needs no xid. */
XLogRecPtr rp_barrier_insert(void);
/*
 * Wait until every commit up to lsn is in the own log, the version index and the vectors.
 * Interruptible. ERROR after timeout_ms; 0 = the limit that rp_waits_limit() has set.
 */
void rp_barrier_wait(RpNode *node, XLogRecPtr lsn, int64 timeout_ms);
/* The same until end_us (monotonic; 0 = no limit), without an ERROR. Returns whether it is so. */
bool rp_captured_await(RpNode *node, XLogRecPtr lsn, int64 end_us);
/* Do both: wait until capture has processed every commit before this call. */
void rp_barrier(RpNode *node, int64 timeout_ms);

#endif /* RP_BARRIER_H */
