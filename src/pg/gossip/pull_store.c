/*
 * pull_store.c
 *	  How gossip writes the logs of other origins: apply and other peers get new batches
 *	  immediately, the disk gets them soon.
 *
 *	  append (all of a reply) -> write: written_seq; apply and relaying start
 *	      -> flush, immediately or after SYNC_DELAY_US -> stored_seq
 *
 * stored_seq is durable, and acknowledgements, freezes and leaving depend on that. Two things need
 * not wait for it:
 *
 * - Relaying. The bytes of a written batch never change, even if it is not durable here yet. Its
 *   origin has them, or reproduces them from its WAL (capture/batch.c). If this node loses the
 *   batch, it pulls it again, and the peers that got it from here keep it.
 * - Apply. It commits a batch of one small transaction by putting the batch into the WAL before the
 *   commit record (wal/wal_note.h, wal/batch_note.c). The commit of any other batch waits for the
 *   flush, and holds its locks while it waits. So such batches are flushed immediately.
 *
 * While transactions arrive one by one, one flush covers those of SYNC_DELAY_US, and no change
 * waits for it. When many arrive together they share a batch, which is flushed immediately. So is
 * every batch while commits of another member wait until it is durable here.
 *
 * Checking a signature takes about as long as a flush. So if a commit waits, gossip does both at
 * once, and publishes the batch after both. A crash in between leaves a batch whose signature was
 * not checked. That is why this is done only for a batch that its origin has sent itself: the
 * session has proven the same key.
 *
 * If writing or flushing fails, the ERROR terminates the worker. After the restart, recovery finds
 * the end of each log, and batches that only the WAL still has are restored first (pull_refill.c).
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "p2p_member.h"

#include "gossip/pull.h"
#include "gossip/pull_store.h"
#include "node/progress/acks.h"
#include "node/progress/contacts.h"
#include "node/progress/pollers.h"
#include "node/progress/progress.h"
#include "node/progress/sync_state.h"
#include "node/status/protocol.h"
#include "node/subjects/stats.h"
#include "node/workers/worker.h"
#include "support/crashpoint.h"
#include "support/monotonic.h"
#include "wal/batch_note.h"
#include "wal/wal_note.h"

/*
 * How long a batch for which apply need not wait may stay unflushed; the same as at its origin.
 * Before the node publishes its state, which says what is durable, everything is flushed anyway
 * (gossip.c).
 */
#define SYNC_DELAY_US 1000000
/*
 * This many batches in one go are a backlog. Even for batches that apply could note, one flush then
 * costs less than copies in the WAL.
 */
#define MANY_BATCHES 16

static void pull_publish_end(RpPull *pull, int slot);
static void batch_write(PulledLog *log, const P2pBatch *batch, const P2pBlock *bytes);
static void batch_account(RpPull *pull, PulledLog *log, const P2pBatch *batch);
static bool commits_wait(RpNode *node);
static void pull_schedule_sync(RpPull *pull, int64 at_us);
static void pull_write_logs(RpPull *pull);

/*
 * Open a log for writing, which recovers it, and publish where it ends. Batches that were written
 * but not flushed may be lost, so rp_pull_refill must follow.
 */
void
rp_pull_open_log(RpPull *pull, int slot)
{
	PulledLog *log = &pull->logs[slot];
	MemoryContext old = MemoryContextSwitchTo(pull->context);
	RpLogEnd end;

	Assert(rp_worker_is(RP_WORKER_GOSSIP));
	Assert(slot > RP_SELF && log->writer == NULL);
	log->writer = rp_log_open_writer(MyDatabaseId, &log->origin, false, &end);
	log->cursor = end.cursor;
	log->stamp = end.last_stamp;
	log->oldest_seq = end.oldest_seq;
	log->parts_bytes = 0;
	log->unwritten = false;
	log->dirty = false;
	MemoryContextSwitchTo(old);
	rp_batch_notes_stop(pull->node, slot);
	rp_progress_write_begin(pull->node);
	pull->node->progress->origins[slot].oldest_seq = 0;
	rp_progress_write_end(pull->node);
	LWLockAcquire(&pull->node->contacts->lock, LW_EXCLUSIVE);
	pull->node->contacts->members[slot].arrived_bytes = 0;
	LWLockRelease(&pull->node->contacts->lock);
	pull_publish_end(pull, slot);
}

/* Publish the end of a log, all of which is durable. */
static void
pull_publish_end(RpPull *pull, int slot)
{
	const PulledLog *log = &pull->logs[slot];
	RpOriginProgress *progress = &pull->node->progress->origins[slot];

	Assert(!log->unwritten && !log->dirty);
	rp_progress_write_begin(pull->node);
	progress->stored_seq = log->cursor.seq;
	progress->durable_seq = log->cursor.seq;
	progress->written_seq = log->cursor.seq;
	progress->written_parts = log->cursor.parts;
	progress->written_stamp = log->stamp;
	/* trimming advances it in shared memory only */
	progress->oldest_seq = Max(progress->oldest_seq, log->oldest_seq);
	rp_progress_write_end(pull->node);
}

/* Wake the polls that wait for more of these logs, and apply. */
void
rp_pull_announce(RpPull *pull, const RpSlotSet *grown)
{
	rp_pollers_wake(pull->node, grown);
	rp_worker_wake(pull->node, RP_WORKER_APPLY);
}

/* Return a log in the form that core's rules about joining and leaving take. */
static P2pMemberLog
member_log(const PulledLog *log)
{
	return (P2pMemberLog) {.stored_seq = log->cursor.seq,
						   .applied_seq = log->covered_seq,
						   .required_seq = log->required_seq,
						   .left = log->left,
						   .left_seq = log->left_seq};
}

/* Return whether the log has the last transaction that its origin will ever have. */
bool
rp_pull_is_complete(const PulledLog *log)
{
	P2pMemberLog member = member_log(log);

	return p2p_member_is_complete(&member, log->cursor.seq);
}

/* Return NULL if a batch that is next by its seq continues the log at cursor, else the reason. */
const char *
rp_pull_judge_place(const PulledLog *log, const P2pCursor *cursor, const P2pBatch *batch)
{
	P2pMemberLog member = member_log(log);

	if (!cursor->started)
		return p2p_member_may_begin(&member, &batch->span, batch->previous_hash)
				   ? NULL
				   : "it cannot be the first batch of the change log";
	if (!p2p_batch_continues(batch, cursor))
		return "it does not continue the change log stored on this node";
	return NULL;
}

/* Append a verified batch, byte for byte. */
void
rp_pull_append(RpPull *pull, PulledLog *log, const P2pBatch *batch, const P2pBlock *bytes)
{
	batch_write(log, batch, bytes);
	batch_account(pull, log, batch);
}

bool
rp_pull_flush_is_awaited(const RpPull *pull, const PulledLog *log)
{
	return !log->dirty && commits_wait(pull->node);
}

P2pStatus
rp_pull_append_flushing(RpPull *pull, int slot, const P2pBatch *batch, const P2pBlock *bytes)
{
	PulledLog *log = &pull->logs[slot];
	P2pStatus status;

	Assert(!log->dirty);
	batch_write(log, batch, bytes);
	rp_log_sync_begin(log->writer);
	status = p2p_batch_verify(batch, bytes->bytes, &pull->me->group, log->public_key);
	if (status == P2P_OK)
		batch_account(pull, log, batch);
	else
	{
		rp_log_roll_back(log->writer);
		rp_batch_notes_stop(pull->node, slot); /* a reader may have the bytes in its buffer */
	}
	return status;
}

/* Return whether commits of another member wait until their batches are durable here. */
static bool
commits_wait(RpNode *node)
{
	return rp_acks_wanted(node, RP_ACK_STORED) || rp_election_runs(node);
}

static void
batch_write(PulledLog *log, const P2pBatch *batch, const P2pBlock *bytes)
{
	Assert(p2p_cursor_judge(&log->cursor, &batch->span) == P2P_ARRIVAL_NEXT);
	rp_log_append_batch(log->writer, batch, bytes->bytes, batch->header_length,
						bytes->bytes + batch->header_length, batch->body_length);
}

/* Advance the end of a log to a batch that is appended and verified. */
static void
batch_account(RpPull *pull, PulledLog *log, const P2pBatch *batch)
{
	rp_protocol_raise(pull->node, batch->protocol);
	if (log->oldest_seq == 0)
		log->oldest_seq = batch->span.first_seq;
	p2p_batch_append(batch, &log->cursor);
	if (batch->span.final)
		log->stamp = batch->last_stamp;
	log->parts_bytes =
		batch->span.final ? 0 : log->parts_bytes + batch->header_length + batch->body_length;
	log->unwritten = true;
	log->dirty = true;
	pull->unwritten++;
	pull_schedule_sync(pull, rp_wal_note_takes(batch) && pull->unwritten < MANY_BATCHES
								 ? rp_monotonic_us() + SYNC_DELAY_US
								 : 1);
}

/* Make a flush due at this time, if not earlier. */
static void
pull_schedule_sync(RpPull *pull, int64 at_us)
{
	pull->sync_due_us = pull->sync_due_us == 0 ? at_us : Min(pull->sync_due_us, at_us);
}

/* Write what was received, and flush it if that is due. */
void
rp_pull_store(RpPull *pull)
{
	pull_write_logs(pull);
	if (pull->sync_due_us != 0 &&
		(rp_monotonic_us() >= pull->sync_due_us || commits_wait(pull->node)))
		rp_pull_commit(pull);
}

/* Return when the next flush is due; 0 = none is. */
int64
rp_pull_due_us(const RpPull *pull)
{
	return pull->sync_due_us;
}

/* Write what was appended, so that apply and other peers can read it. */
static void
pull_write_logs(RpPull *pull)
{
	RpSlotSet grown = {0};
	bool any = false;

	for (int slot = RP_SELF + 1; slot < pull->nslots; slot++)
	{
		PulledLog *log = &pull->logs[slot];
		RpOriginProgress *progress = &pull->node->progress->origins[slot];

		if (log->writer == NULL || !log->unwritten)
			continue;
		RP_CRASH_POINT("gossip_after_append");
		rp_log_write(log->writer);
		log->unwritten = false;
		rp_progress_write_begin(pull->node);
		progress->written_seq = log->cursor.seq;
		progress->written_parts = log->cursor.parts;
		progress->written_stamp = log->stamp;
		progress->oldest_seq = Max(progress->oldest_seq, log->oldest_seq);
		rp_progress_write_end(pull->node);
		rp_slots_add(&grown, slot);
		any = true;
	}
	if (!any)
		return;
	pull->unwritten = 0;
	rp_pull_announce(pull, &grown);
	RP_CRASH_POINT("gossip_after_write");
}

/* Write and flush everything received so far, and publish it as stored. */
void
rp_pull_commit(RpPull *pull)
{
	bool is_due = pull->sync_due_us != 0 && rp_monotonic_us() >= pull->sync_due_us;
	bool any = false;

	pull_write_logs(pull);
	pull->sync_due_us = 0;
	for (int slot = RP_SELF + 1; slot < pull->nslots; slot++)
	{
		PulledLog *log = &pull->logs[slot];

		if (log->writer == NULL || !log->dirty)
			continue;
		rp_log_sync(log->writer);
		log->dirty = false;
		pg_atomic_fetch_add_u64(&pull->node->stats->log_syncs, 1);
		RP_CRASH_POINT("gossip_after_sync");
		pull_publish_end(pull, slot);
		any = true;
	}
	if (!any)
		return;
	ConditionVariableBroadcast(&pull->node->leadership->stored_cv);
	rp_pollers_acknowledge(pull->node);
	if (is_due)
		rp_worker_wake(pull->node, RP_WORKER_APPLY); /* it may wait for the flush */
}

/* Extend all logs for the next batches where little room is left. */
void
rp_pull_prepare(RpPull *pull)
{
	for (int slot = RP_SELF + 1; slot < pull->nslots; slot++)
	{
		if (pull->logs[slot].writer != NULL)
			rp_log_prepare(pull->logs[slot].writer);
	}
}
