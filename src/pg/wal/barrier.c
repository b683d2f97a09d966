/*
 * barrier.c
 *	  Waits until capture has processed all WAL up to now.
 *
 * A barrier is a WAL record of our own. The caller inserts and flushes it, and waits until capture
 * has read beyond it.
 *
 * Waiting for the current insert position instead could take forever. That position can be just
 * after a page header that no record follows yet, and capture advances only to the end of a record.
 * The barrier is an XLOG_NOOP: recovery ignores it, and it needs neither a transaction nor an xid.
 *
 * Called by apply, gossip, joins, backends that serve peers, and SQL functions. The caller must
 * hold none of our LWLocks, and no lock that decoding needs. The caller sleeps on
 * RpProgress.captured_cv. It wakes capture itself, because no commit callback does so for this
 * record.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xloginsert.h"
#include "catalog/pg_control.h"
#include "miscadmin.h"
#include "storage/proc.h"

#include "node/progress/progress.h"
#include "node/workers/worker.h"
#include "rights/owner.h"
#include "support/monotonic.h"
#include "support/wait.h"
#include "wal/barrier.h"

#define BARRIER_WAKE_MS 1000 /* capture is woken again after this time */

static int default_timeout_ms = 0; /* 0: no timeout */

/* Raise the error for a timeout. */
static void
barrier_timed_out(RpNode *node, int64 timeout_ms)
{
	bool running;

	if (default_timeout_ms > 0)
		ereport(ERROR, errcode(RP_CAPTURE_IS_LATE),
				errmsg("the capture worker of this node has not read the latest local changes"));
	LWLockAcquire(&node->lock, LW_SHARED);
	running = node->workers[RP_WORKER_CAPTURE].pid != 0;
	LWLockRelease(&node->lock);

	if (!running)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("the capture worker of this node is not running"),
				errdetail("Waited %lld ms for it to read the write-ahead log.",
						  (long long) timeout_ms),
				errhint("Look at replp2p.health() and the server log for the reason."));
	ereport(ERROR, errcode(ERRCODE_QUERY_CANCELED),
			errmsg("the capture worker of this node did not catch up within %lld ms",
				   (long long) timeout_ms),
			errhint("Look at the view replp2p.stat_capture, and try again."));
}

void
rp_waits_limit(int lock_ms, int capture_ms)
{
	LockTimeout = lock_ms;
	default_timeout_ms = capture_ms;
}

/* Insert and flush an empty WAL record, and return its end. */
XLogRecPtr
rp_barrier_insert(void)
{
	char nothing = 0;
	XLogRecPtr end;

	XLogBeginInsert();
	XLogRegisterData(&nothing, 1);
	end = XLogInsert(RM_XLOG_ID, XLOG_NOOP);
	XLogFlush(end);
	return end;
}

bool
rp_captured_await(RpNode *node, XLogRecPtr lsn, int64 end_us)
{
	RpOwner before;

	if (rp_captured_lsn(node) >= lsn)
		return true;
	Assert(!rp_worker_is(RP_WORKER_CAPTURE));
	Assert(!LWLockHeldByMe(&node->lock) && !LWLockHeldByMe(&node->progress->lock));
	/* the time limit for code of a table's owner does not include this wait */
	rp_owner_leave(&before);
	ConditionVariablePrepareToSleep(&node->progress->captured_cv);
	while (rp_captured_lsn(node) < lsn)
	{
		rp_worker_wake(node, RP_WORKER_CAPTURE);
		if (!rp_sleep_on(&node->progress->captured_cv, end_us != 0 ? end_us : RP_NO_DEADLINE,
						 BARRIER_WAKE_MS, RP_WAIT_CAPTURED))
			break;
	}
	ConditionVariableCancelSleep();
	rp_owner_end(&before);
	return rp_captured_lsn(node) >= lsn;
}

/* Wait until capture has processed all WAL up to lsn. */
void
rp_barrier_wait(RpNode *node, XLogRecPtr lsn, int64 timeout_ms)
{
	if (timeout_ms == 0)
		timeout_ms = default_timeout_ms;
	if (!rp_captured_await(node, lsn, timeout_ms > 0 ? rp_monotonic_us() + timeout_ms * 1000 : 0))
		barrier_timed_out(node, timeout_ms);
}

/* Wait until capture has processed every commit before this call. */
void
rp_barrier(RpNode *node, int64 timeout_ms)
{
	rp_barrier_wait(node, rp_barrier_insert(), timeout_ms);
}
