/*
 * early.c
 *	  Lets a leader send batches while their commit records are being flushed.
 *
 *	  client	insert | flush ............ | wait ............. | return
 *	  capture		   | sign, send |		| publish
 *	  voter						 | receive, flush ........ | vote
 *
 * Only peers get an early batch. All other processes of this node see it after the flush, and the
 * election counts it from then on.
 *
 * An early batch is repeatable (batch.c), so after a crash capture produces all those again whose
 * commits are in the WAL. The others are lost here. Recovery ends with a checkpoint record just
 * where the WAL has broken off. At that record, capture appends a reserve (core/p2p_reserve.c).
 *
 * A durable position names the tenure before its first early batch. Another one takes that back
 * when the node stops leading, or capture exits. So a clean restart gives no reserve.
 *
 * A change of our own tables is never early: some of these count even if their transaction is void.
 * Nor is a commit for which its client says so (leader/commit.c).
 *
 * Called by capture.c. publish.c sends the batches.
 */
#include "postgres.h"

#include "capture/batch.h"
#include "capture/early.h"
#include "capture/publish.h"
#include "node/progress/leadership.h"
#include "support/monotonic.h"

/* About the time to seal and sign a small batch. */
#define SIGN_US 30
/* So much unread WAL is a backlog, which shared batches remove sooner. */
#define BACKLOG_BYTES ((uint64) 64 * 1024)
/* A burst of commits has ended after this pause, or at the latest after the second time. */
#define PAUSE_US 50
#define BURST_US 600
/* After so many commits that came alone, no burst is expected. */
#define LONE_COMMITS 4

void
rp_early_follow(RpCapture *capture)
{
	uint64 tenure = capture->active && capture->protocol >= P2P_PROTOCOL_EARLY_BATCHES
						? pg_atomic_read_u64(&capture->node->leadership->early_tenure)
						: 0;

	/* in case that has failed, or a crash came first */
	rp_log_rotate_after(capture->writer, capture->reserve_seq);
	if (!capture->started || tenure == capture->early_tenure)
		return;
	Assert(capture->body.first_seq == 0 && !capture->appended && !capture->tx.open);
	capture->early_tenure = tenure;
	/* a node leads only after its last reserve is settled */
	if (tenure != 0)
		capture->reserve_seq = 0;
	rp_capture_log_flush(capture);
}

bool
rp_early_end(RpCapture *capture)
{
	/* this worker may have yet to read the crash, or the commits that an earlier one has sent */
	if (capture->early_tenure == 0 || !capture->has_read_start)
		return false;
	capture->early_tenure = 0;
	rp_capture_log_flush(capture);
	return true;
}

/* A shared batch waits for two flushes before it leaves: that of the WAL, and that of the log. */
bool
rp_early_signs_each(const RpCapture *capture, uint64 unread_bytes)
{
	return unread_bytes < BACKLOG_BYTES &&
		   ((int64) capture->round_transactions - 1) * SIGN_US <= 2 * capture->sync_us;
}

/*
 * One vote releases many clients, which then commit again within a fraction of a millisecond. If
 * the first commit left alone, the voters would be busy with its flush when the others arrive.
 */
bool
rp_early_gather(RpCapture *capture, RpGathering *gathering)
{
	static int lone_commits = LONE_COMMITS;

	if (capture->early_tenure == 0 || capture->seq == gathering->seq ||
		capture->seq == capture->served_seq)
		return false;
	gathering->seq = capture->seq;
	if (capture->seq > rp_chosen_seq(capture->node) + 1)
		lone_commits = 0;
	else if (lone_commits < LONE_COMMITS)
		lone_commits++;
	if (gathering->began_us == 0)
		gathering->began_us = rp_monotonic_us();
	if (lone_commits == LONE_COMMITS || rp_monotonic_us() - gathering->began_us >= BURST_US)
		return false;
	pg_usleep(PAUSE_US);
	return true;
}

void
rp_early_server_start(RpCapture *capture)
{
	if (capture->early_tenure == 0)
		return;
	Assert(!capture->has_read_start);
	/* the position must be before this record, so that another crash finds the record again */
	capture->repeatable = false;
	rp_capture_flush(capture);
	rp_log_rotate_after(capture->writer, capture->seq);
	for (int i = 0; i < P2P_RESERVE_SEQS; i++)
		rp_placeholder_append(capture, capture->early_tenure);
	capture->reserve_seq = capture->seq;
	capture->early_tenure = 0;
	capture->done_lsn = capture->decoding->reader->EndRecPtr;
	rp_capture_flush(capture);
	rp_log_rotate_after(capture->writer, capture->reserve_seq);
}
