/*
 * publish.c
 *	  Makes the batches that capture has appended durable, and known to peers and other processes.
 *
 * Order of the steps in rp_capture_write(). Each step relies on the one before it:
 *
 *	 1. Wait for the flush of the WAL.
 *	 2. Write the batches, and a position record after them. Fsync the log.
 *	 3. Let peers read the batches.
 *	 4. Put the version entries of the local transactions.
 *	 5. Publish the new seq in shared memory.
 *
 * So a process that sees a seq in shared memory finds the transaction in the log, and its xids in
 * the version index. A crash between two steps loses nothing: capture continues at the last durable
 * position, and position.c puts the version entries that are missing.
 *
 * For repeatable batches (batch.c), step 2 writes no position, and does not fsync. That happens
 * later, at the latest after RP_UNSYNCED_BATCHES such batches or SYNC_DELAY_US. The next batch that
 * is not repeatable also fsyncs the log, and so does the worker when it exits.
 *
 * For early batches (early.c), step 1 comes after step 3. Capture goes on reading meanwhile, and
 * takes the last two steps for as many transactions as each flush has covered.
 *
 * RpProgress.lock is never held across I/O.
 */
#include "postgres.h"

#include "access/xlog.h"

#include "capture/ahead.h"
#include "capture/publish.h"
#include "node/progress/acks.h"
#include "node/progress/contacts.h"
#include "node/progress/leadership.h"
#include "node/progress/pollers.h"
#include "node/progress/progress.h"
#include "node/subjects/stats.h"
#include "node/workers/worker.h"
#include "support/crashpoint.h"
#include "support/monotonic.h"
#include "sync/release.h"
#include "versions/xid_versions.h"

/* The log is fsynced at most this long after a batch was published without an fsync. */
#define SYNC_DELAY_US INT64CONST(1000000)

static void position_append(RpCapture *capture);
static void batches_serve(RpCapture *capture);
static void pending_add(RpCapture *capture, uint64 xid);
static size_t pending_versions_put(RpCapture *capture, XLogRecPtr lsn);
static void publish_vectors(RpCapture *capture, XLogRecPtr lsn);
static bool publish_self(RpCapture *capture, size_t n);
static void awaited_add(RpCapture *capture, size_t n);

/* Return whether the appended batches, which are repeatable, may be sent before the flush. */
static bool
may_send_early(const RpCapture *capture)
{
	return capture->early_tenure != 0 && capture->has_read_start && !capture->awaits_flush &&
		   p2p_reserve_covers(capture->published_seq, capture->seq) &&
		   pg_atomic_read_u32(&capture->node->leadership->flushing_first) == 0;
}

void
rp_capture_write(RpCapture *capture)
{
	MemoryContext old = MemoryContextSwitchTo(capture->step_memory);

	Assert(capture->cursor.seq == capture->seq && capture->cursor.parts == 0);
	if (capture->appended && capture->repeatable)
	{
		Assert(capture->unsynced <= RP_UNSYNCED_BATCHES);
		rp_log_write(capture->writer);
		RP_CRASH_POINT("capture_after_write");
		if (!may_send_early(capture))
			rp_ahead_flush_await(capture);
	}
	else
		rp_capture_log_flush(capture);
	capture->appended = capture->awaits_flush = false;

	rp_capture_publish(capture);
	if (capture->unsynced >= RP_UNSYNCED_BATCHES || rp_capture_log_flush_is_due(capture))
		rp_capture_log_flush(capture);
	/* peers may have at most this many batches that were lost before the start */
	if (!capture->started && capture->seq >= capture->start_seq + RP_UNSYNCED_BATCHES)
		capture->started = true;
	rp_log_prepare(capture->writer);
	MemoryContextSwitchTo(old);
}

bool
rp_capture_log_flush_is_due(const RpCapture *capture)
{
	return capture->unsynced > 0 && rp_monotonic_us() - capture->unsynced_us >= SYNC_DELAY_US;
}

void
rp_capture_log_flush(RpCapture *capture)
{
	RpNode *node = capture->node;
	int64 began_us;

	Assert(capture->done_lsn >= capture->synced_lsn);
	rp_ahead_flush_await(capture);
	position_append(capture);
	RP_CRASH_POINT("capture_after_append");
	if (capture->appended)
		RP_CRASH_POINT("capture_before_sync");
	began_us = rp_monotonic_us();
	rp_log_sync(capture->writer);
	RP_CRASH_POINT("capture_after_sync");
	pg_atomic_fetch_add_u64(&node->stats->log_syncs, 1);
	capture->unsynced = 0;
	capture->repeatable = capture->active;
	capture->synced_lsn = capture->done_lsn;
	capture->synced_us = rp_monotonic_us();
	capture->sync_us += (capture->synced_us - began_us - capture->sync_us) / 4;
	capture->remote_commits = 0;
	rp_progress_write_begin(node);
	node->progress->origins[RP_SELF].durable_seq = capture->seq;
	node->progress->capture.sends_early = capture->early_tenure != 0;
	rp_progress_write_end(node);
}

/* Append a position record: the state from which capture continues after a crash. */
static void
position_append(RpCapture *capture)
{
	static P2pPosition position;

	position.lsn = capture->done_lsn;
	position.seq = capture->seq;
	position.stamp = capture->stamp;
	position.floor = capture->floor;
	position.led_seq = capture->led_seq;
	position.led_tenure = capture->led_tenure;
	position.protocol = capture->protocol;
	position.hold = capture->hold.seq;
	position.early_tenure = capture->early_tenure;
	position.reserve_seq = capture->reserve_seq;
	position.vector = capture->vector;
	rp_log_append_position(capture->writer, &position);
}

void
rp_capture_pending_add(RpCapture *capture)
{
	const RpCommitRecord *commit = &capture->commit;

	pending_add(capture, commit->full_xid);
	for (int i = 0; i < commit->nsubxacts; i++)
		pending_add(capture, commit->full_xid + (int32) (commit->subxacts[i] - commit->xid));
}

static void
pending_add(RpCapture *capture, uint64 xid)
{
	const XLogReaderState *reader = capture->decoding->reader;

	if (capture->npending == capture->max_pending)
	{
		capture->max_pending = Max(1024, capture->max_pending * 2);
		if (capture->pending == NULL)
			capture->pending =
				MemoryContextAllocHuge(capture->memory,
									   capture->max_pending * sizeof(RpPendingVersion));
		else
			capture->pending =
				repalloc_huge(capture->pending, capture->max_pending * sizeof(RpPendingVersion));
	}
	capture->pending[capture->npending++] =
		(RpPendingVersion) {xid, capture->seq, capture->stamp, reader->ReadRecPtr,
							reader->EndRecPtr};
}

void
rp_capture_publish(RpCapture *capture)
{
	RpNode *node = capture->node;
	XLogRecPtr lsn;
	size_t n;
	bool own;

	Assert(capture->body.first_seq == 0 && !capture->appended);
	batches_serve(capture);
	lsn = Min(capture->done_lsn, GetFlushRecPtr(NULL));
	n = pending_versions_put(capture, lsn);
	Assert(n == capture->npending || capture->early_tenure != 0);
	rp_progress_write_begin(node);
	publish_vectors(capture, lsn);
	own = publish_self(capture, n);
	rp_progress_write_end(node);
	capture->npending -= n;
	if (capture->npending > 0)
		memmove(capture->pending, capture->pending + n,
				capture->npending * sizeof(RpPendingVersion));

	if (capture->published_lsn != lsn || own)
		ConditionVariableBroadcast(&node->progress->captured_cv);
	capture->published_lsn = lsn;
	rp_acks_advanced(node);
	if (!own)
	{
		rp_commits_release(); /* these commits need no acknowledgement */
		return;
	}
	pg_memory_barrier();
	if (node->leadership->awaits_capture || node->leadership->follows_batches)
		rp_worker_wake(node, RP_WORKER_LEADER);
	ConditionVariableBroadcast(&node->progress->applied_cv);
	if (pg_atomic_read_u32(&node->progress->apply_listens) != 0)
		rp_worker_wake(node, RP_WORKER_APPLY);
}

/* Let peers read all batches that are written. */
static void
batches_serve(RpCapture *capture)
{
	RpNode *node = capture->node;
	RpOriginProgress *progress = &node->progress->origins[RP_SELF];
	P2pReserve *reserve = &node->progress->capture.reserve;
	RpSlotSet self = {0};

	if (capture->served_seq == capture->seq)
		return;
	capture->served_seq = capture->seq;
	rp_progress_write_begin(node);
	if (reserve->last_seq != capture->reserve_seq)
		*reserve = (P2pReserve) {capture->reserve_seq, capture->led_tenure};
	progress->written_seq = capture->seq;
	progress->written_stamp = capture->stamp;
	if (progress->oldest_seq == 0)
		progress->oldest_seq = capture->oldest_seq;
	rp_progress_write_end(node);

	rp_slots_add(&self, RP_SELF);
	rp_pollers_wake(node, &self);
	pg_memory_barrier();
	if (node->contacts->is_pushing)
		rp_worker_wake(node, RP_WORKER_GOSSIP);
	RP_CRASH_POINT("capture_after_serve");
}

/* Put the pending version entries of the commits up to an LSN, and return their number. */
static size_t
pending_versions_put(RpCapture *capture, XLogRecPtr lsn)
{
	size_t n = 0;

	for (; n < capture->npending && capture->pending[n].end_lsn <= lsn; n++)
	{
		RpPendingVersion *pending = &capture->pending[n];
		RpVersionEntry entry = {RP_SELF, pending->seq, pending->stamp};

		rp_versions_put(pending->xid, &entry);
	}
	return n;
}

/*
 * Publish what was read about transactions of other nodes; their commits are flushed (ahead.c). The
 * caller holds RpProgress.lock.
 */
static void
publish_vectors(RpCapture *capture, XLogRecPtr lsn)
{
	RpNode *node = capture->node;

	Assert(LWLockHeldByMeInMode(&node->progress->lock, LW_EXCLUSIVE));
	for (int slot = RP_SELF + 1; slot < capture->nmembers; slot++)
	{
		if (node->progress->origins[slot].captured_seq < capture->captured[slot])
			node->progress->origins[slot].captured_seq = capture->captured[slot];
	}
	if (node->progress->capture.captured_lsn < lsn)
		node->progress->capture.captured_lsn = lsn;
	if (TransactionIdIsValid(capture->below_xid) && capture->below_lsn <= lsn)
	{
		if (!TransactionIdIsValid(node->progress->capture.captured_below) ||
			TransactionIdPrecedes(node->progress->capture.captured_below, capture->below_xid))
			node->progress->capture.captured_below = capture->below_xid;
		capture->below_xid = InvalidTransactionId;
	}
}

/*
 * Publish this node's own transactions, except those after the first n pending entries. Returns
 * false if there are no new ones. The caller holds RpProgress.lock.
 */
static bool
publish_self(RpCapture *capture, size_t n)
{
	RpNode *node = capture->node;
	RpOriginProgress *progress = &node->progress->origins[RP_SELF];
	uint64 seq = n < capture->npending ? capture->pending[n].seq - 1 : capture->seq;
	uint64 led_seq = Min(capture->led_seq, seq); /* each early transaction names the tenure */

	Assert(LWLockHeldByMeInMode(&node->progress->lock, LW_EXCLUSIVE));
	Assert(capture->published_seq == PG_UINT64_MAX || capture->published_seq <= seq);
	if (capture->published_seq == seq)
		return false;
	capture->published_seq = seq;
	node->progress->capture.schema_seq = capture->schema_seq;
	/* a restarted worker publishes some transactions again */
	if (node->progress->capture.led_seq < led_seq)
	{
		node->progress->capture.led_seq = led_seq;
		node->progress->capture.led_tenure = capture->led_tenure;
	}
	awaited_add(capture, n);
	progress->captured_seq = Max(progress->captured_seq, seq);
	progress->stored_seq = seq;
	progress->applied_seq = Max(progress->applied_seq, seq);
	progress->applied_stamp = n > 0 ? capture->pending[n - 1].stamp : capture->stamp;
	return true;
}

/*
 * Remember where the first n pending transactions are in the WAL. If they are few, each gets an
 * entry: members acknowledge early batches in other groups than they are published.
 */
static void
awaited_add(RpCapture *capture, size_t n)
{
	P2pAwaited *awaited = &capture->node->progress->awaited;
	const RpPendingVersion *pending = capture->pending;

	if (n == 0)
		p2p_awaited_add(awaited, capture->seq, capture->stamp, InvalidXLogRecPtr);
	else if (capture->early_tenure == 0 || n >= P2P_RESERVE_SEQS)
		p2p_awaited_add(awaited, pending[n - 1].seq, pending[n - 1].stamp, pending[0].begin_lsn);
	else
	{
		for (size_t i = 0; i < n; i++)
			p2p_awaited_add(awaited, pending[i].seq, pending[i].stamp, pending[i].begin_lsn);
	}
}
