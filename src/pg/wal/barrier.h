/*
 * barrier.h
 *	  Waits until capture has processed all WAL up to now.
 */
#ifndef RP_BARRIER_H
#define RP_BARRIER_H

#include "node/shmem.h"

/*
 * How long apply waits before it rolls back its transaction: for a lock that a client holds, and
 * for capture.
 */
#define RP_LOCK_PATIENCE_MS 200
#define RP_CAPTURE_PATIENCE_MS 1000
/*
 * SQLSTATE of the error that is raised when capture exceeds that timeout. The error never reaches a
 * client.
 */
#define RP_CAPTURE_IS_LATE MAKE_SQLSTATE('5', '5', 'P', '9', '9')

/*
 * Set the timeouts of waits for locks and for capture, in milliseconds, until the next call; 0 = no
 * limit. Apply sets them while it holds locks. Otherwise clients that apply blocks would also wait
 * for another client, or for a capture worker that has failed.
 */
void rp_waits_limit(int lock_ms, int capture_ms);

/* Insert and flush a WAL record of our own, and return its end. Needs no xid. */
XLogRecPtr rp_barrier_insert(void);
/*
 * Wait until every commit up to lsn is in this node's own change log, the version index and the
 * vectors. Interruptible. ERROR after timeout_ms; 0 = the limit that rp_waits_limit() has set.
 */
void rp_barrier_wait(RpNode *node, XLogRecPtr lsn, int64 timeout_ms);
/*
 * Like rp_barrier_wait(), but wait until end_us (monotonic; 0 = no limit), and raise no ERROR on a
 * timeout. Returns whether capture has reached lsn.
 */
bool rp_captured_await(RpNode *node, XLogRecPtr lsn, int64 end_us);
/*
 * Insert a barrier and wait for it, that is, until capture has processed every commit before this
 * call.
 */
void rp_barrier(RpNode *node, int64 timeout_ms);

#endif /* RP_BARRIER_H */
