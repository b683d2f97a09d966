/*
 * barrier.h
 *	  Waits until capture has processed all WAL up to now.
 */
#ifndef RP_BARRIER_H
#define RP_BARRIER_H

#include "node/shmem.h"
#include "support/attempt.h"

/* How long apply waits for a client's lock before it rolls back its own transaction. */
#define RP_LOCK_TIMEOUT_MS 200
/* How long apply waits for the capture worker before it rolls back its own transaction. */
#define RP_CAPTURE_TIMEOUT_MS 1000

/*
 * Set this process's lock timeout to lock_ms, and its default timeout for rp_barrier_wait() to
 * capture_ms. 0 means no limit. The timeouts stay until the next call.
 *
 * Apply sets them while it holds locks. Otherwise a client that waits for apply would also have to
 * wait for another client, or for a capture worker that has failed.
 */
void rp_waits_limit(int lock_ms, int capture_ms);

/*
 * Insert a barrier into the WAL, and flush it. Returns the end of the record, for
 * rp_barrier_wait(). Needs no xid.
 */
XLogRecPtr rp_barrier_insert(void);
/*
 * Wait until capture has processed the WAL up to lsn. Every commit up to lsn is then in this node's
 * own change log, the version index and the captured vector. The wait can be interrupted.
 *
 * Raises an ERROR after timeout_ms. If timeout_ms is 0, the limit from rp_waits_limit() applies, if
 * there is one.
 */
void rp_barrier_wait(RpNode *node, XLogRecPtr lsn, int64 timeout_ms);
/*
 * Wait until capture has processed the WAL up to lsn, but not beyond the monotonic time end_us (0 =
 * no limit). Returns whether capture has reached lsn. A timeout raises no ERROR.
 */
bool rp_captured_await(RpNode *node, XLogRecPtr lsn, int64 end_us);
/*
 * Wait until capture has processed every commit before this call. This inserts a barrier, and
 * passes it and timeout_ms to rp_barrier_wait(), which raises an ERROR on a timeout.
 */
void rp_barrier(RpNode *node, int64 timeout_ms);

#endif /* RP_BARRIER_H */
