/*
 * capture.c
 *	  The model of src/pg/capture: from the WAL to the node's own change log.
 *
 *	  down -> reads -> appended -> synced -> entered -> (published) reads
 *
 * Each arrow is a separate step, so that a crash, or a step of another process, can come between
 * any two. Losses are those of the server: a worker that ends loses the transactions that it has
 * not appended, and continues at the last position in the log. What was appended but not synced
 * survives a crash of the server, and by chance a crash of the machine.
 *
 * Other nodes may get a transaction that was appended alone before it is synced (batch_is_out), and
 * there can be several such batches. If they are lost, in a power failure or because no position
 * follows them, capture decodes them again and must make the same batches. So stamps depend only on
 * the WAL: the floor is what precedes a commit there. And after a start as many transactions as
 * others may have are sealed one by one. Large transactions, which the server cannot repeat exactly
 * (parts, fetched values), and several transactions in one batch are served after the sync.
 */
#include "capture.h"

#include <string.h>

#include "p2p_stamp.h"

#include "arena.h"
#include "check.h"
#include "log.h"
#include "log_open.h"
#include "plants.h"
#include "random.h"
#include "versions.h"
#include "wal.h"
#include "world.h"

#define SLOW_SYNC 400 /* ticks */
#define UNSYNCED_BATCHES 4

static void capture_open(Node *node);
static bool capture_read(Node *node);
static void slot_confirm(Node *node);
static void record_read(Node *node, const Wal *record);
static void capture_floor_raise(Node *node, P2pStamp stamp);
static void local_read(Node *node, const Wal *record);
static P2pStamp stamp_give(Node *node, P2pStamp time);
static void capture_append(Node *node);
static void versions_enter(Node *node);
static void capture_publish(Node *node);

void
capture_stop(Node *node)
{
	node->capture.stage = CAPTURE_DOWN;
}

bool
capture_step(Node *node)
{
	Capture *c = &node->capture;

	switch ((CaptureStage) c->stage)
	{
		case CAPTURE_DOWN:
			capture_open(node);
			return true;
		case CAPTURE_READS:
			return capture_read(node);
		case CAPTURE_APPENDED:
			/* a slow disk */
			if (node->armed == ARM_OUT && c->out && !world.ending &&
				world.tick < c->appended_tick + SLOW_SYNC)
				return false;
			node->logs[node->index].synced = node->logs[node->index].count;
			log_recover_own(node, true);
			c->synced_lsn = c->position.lsn;
			c->unsynced = 0;
			c->stage = CAPTURE_SYNCED;
			return true;
		case CAPTURE_SYNCED:
			versions_enter(node);
			c->stage = CAPTURE_ENTERED;
			return true;
		case CAPTURE_ENTERED:
			capture_publish(node);
			c->stage = CAPTURE_READS;
			return true;
	}
	return false;
}

/* Continue from the position in the log. */
static void
capture_open(Node *node)
{
	Capture *c = &node->capture;
	Shared *shared = &node->shared;
	const Position *p = &node->disk.position;
	uint32_t start = p->there ? p->lsn : node->disk.confirmed;

	memset(c->captured, 0, sizeof(c->captured));
	c->nbody = c->npending = 0;
	c->below_xid = c->confirm_lsn = 0;
	c->seq = 0;
	c->stamp = c->floor = 0;
	if (p->there)
	{
		if (p->lsn < node->disk.confirmed)
			violation("slot: the log of node %u ends at LSN %u, the slot has confirmed %u",
					  node->index, p->lsn, node->disk.confirmed);
		memcpy(c->captured, p->vector, sizeof(c->captured));
		c->seq = p->seq;
		c->stamp = p->stamp;
		if (shared->last_stamp < p->stamp)
			shared->last_stamp = p->stamp;
		if (shared->own_time < p->stamp)
			shared->own_time = p->stamp;
		c->floor = p->floor;
	}
	c->captured[node->index] = c->seq;
	if (!shared->capture_ready && !PLANTED(kept_versions))
		versions_retain(node);
	for (uint32_t i = start; i < node->flushed && PLANTED(floor_as_read); i++)
	{
		if (shared->floor < node->wal[i].stamp)
			shared->floor = node->wal[i].stamp;
	}
	if (!PLANTED(no_refill))
		versions_refill(node, node->disk.confirmed, start);
	c->read_lsn = PLANTED(again_from_slot) ? node->disk.confirmed : start;
	c->synced_lsn = p->there ? start : 0;
	c->appended = !p->there;         /* the first position must be written */
	c->alone = UNSYNCED_BATCHES + 1; /* one more can be out during a sync */
	c->out = false;
	c->unsynced = 0;
	c->stage = CAPTURE_READS;
	shared->capture_ready = true;
	if (p->there)
		capture_publish(node);
}

/* Read the next records. If there are none, or enough, append or publish. */
static bool
capture_read(Node *node)
{
	Capture *c = &node->capture;
	Shared *shared = &node->shared;
	uint32_t limit;
	bool read = false;

	if (random_chance(&node->random, 50))
		wal_flush(node, node->nwal);
	if (c->below_xid == 0)
	{
		c->below_xid = xid_oldest_running(node);
		c->below_lsn = node->nwal;
	}
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		if (i != node->index && shared->catalog.members[i] != MEMBER_FREE &&
			c->captured[i] < shared->required[i])
			c->captured[i] = shared->required[i];
	}
	limit = c->read_lsn + 1 + random_below(&node->random, 6);
	while (c->read_lsn < node->flushed && c->read_lsn < limit)
	{
		record_read(node, &node->wal[c->read_lsn]);
		c->read_lsn++;
		read = true;
	}
	if (c->nbody > 0 && c->read_lsn < node->flushed && random_chance(&node->random, 60))
		return true;
	if (c->nbody > 0 || c->appended ||
		(c->read_lsn != c->synced_lsn && random_chance(&node->random, 25)))
	{
		capture_append(node);
		c->stage = CAPTURE_APPENDED;
		if (c->out && c->unsynced < UNSYNCED_BATCHES && random_chance(&node->random, 60))
		{
			const Log *log = &node->logs[node->index];

			check_register(node, log->batches[log->count - 1]);
			c->unsynced++;
			c->stage = CAPTURE_SYNCED;
		}
		return true;
	}
	if (shared->captured_lsn < c->read_lsn || read)
		capture_publish(node);
	else
		slot_confirm(node);
	return read;
}

/*
 * From time to time advance the slot to the durable position of the log. This releases WAL. So wait
 * until the other logs durably have the batches that were noted before that position
 * (src/pg/wal/batch_note.c).
 */
static void
slot_confirm(Node *node)
{
	Capture *c = &node->capture;
	const Shared *shared = &node->shared;

	if (c->confirm_lsn == 0 && c->synced_lsn > node->disk.confirmed &&
		random_chance(&node->random, 10))
	{
		c->confirm_lsn = c->synced_lsn;
		memcpy(c->confirm_noted, shared->noted_seq, sizeof(c->confirm_noted));
	}
	if (c->confirm_lsn == 0)
		return;
	for (uint32_t i = 0; i < world.nnodes && node->status >= STATUS_CATCHUP; i++)
	{
		uint32_t noted =
			c->confirm_noted[i] < shared->noted_seq[i] ? c->confirm_noted[i] : shared->noted_seq[i];

		if ((!shared->notes_known || shared->stored[i] < noted) && !PLANTED(confirmed_notes))
			return;
	}
	for (uint32_t i = 0; i < node->nversions; i++)
		node->versions[i].synced = true;
	node->disk.confirmed = c->confirm_lsn;
	c->confirm_lsn = 0;
}

/* Read one record. */
static void
record_read(Node *node, const Wal *record)
{
	Capture *c = &node->capture;

	switch ((WalKind) record->kind)
	{
		case WAL_LOCAL:
			local_read(node, record);
			break;
		case WAL_REMOTE:
			if (!PLANTED(no_floor))
				capture_floor_raise(node, record->stamp);
			versions_put(node, record->xid, record->origin, record->seq, record->stamp);
			if (c->captured[record->origin] < record->seq)
				c->captured[record->origin] = record->seq;
			break;
		case WAL_COPY:
			if (!PLANTED(no_copy_floor))
				capture_floor_raise(node, record->stamp);
			break;
		case WAL_FLOOR:
			capture_floor_raise(node, record->stamp);
			break;
		case WAL_BATCH:
		case WAL_BARRIER:
			break;
	}
}

/* Later commits in the WAL get a greater stamp. */
static void
capture_floor_raise(Node *node, P2pStamp stamp)
{
	Capture *c = &node->capture;

	if (c->floor < stamp)
		c->floor = stamp;
	if (PLANTED(floor_as_read) && node->shared.floor < stamp)
		node->shared.floor = stamp;
}

/* Capture a local transaction: give it seq, stamp and deps. */
static void
local_read(Node *node, const Wal *record)
{
	Capture *c = &node->capture;
	Captured *t = arena_take(sizeof(Captured));
	Local *local = record->local;

	t->local = local;
	t->seq = ++c->seq;
	t->xid = record->xid;
	t->stamp = stamp_give(node, record->time);
	t->deps = vector_keep(PLANTED(shared_deps) ? node->shared.applied : c->captured);
	c->captured[node->index] = t->seq;
	c->stamp = t->stamp;
	if (!local->registered && !local->is_out)
	{
		local->version.stamp = t->stamp;
		local->version.dot.origin = world.origins[node->index];
		local->version.dot.seq = t->seq;
	}
	check_captured(node, local);
	if (c->nbody == MAX_SEQ)
		violation("limit: the body of node %u is full", node->index);
	c->body[c->nbody++] = t;
	c->pending[c->npending++] = (PendingVersion) {t->xid, t->seq, t->stamp};
	TRACE("node %u captures local %u as seq %u, stamp %ld", node->index, local->number, t->seq,
		  (long) t->stamp);
}

static P2pStamp
stamp_give(Node *node, P2pStamp time)
{
	const Capture *c = &node->capture;
	Shared *shared = &node->shared;
	P2pStamp stamp = p2p_stamp_next(time, PLANTED(kept_stamp) ? shared->last_stamp : c->stamp,
									PLANTED(floor_as_read) ? shared->floor : c->floor);

	if (PLANTED(raw_stamps))
		stamp = time;
	if (shared->last_stamp < stamp)
		shared->last_stamp = stamp;
	if (stamp == time)
		shared->own_time = stamp;
	return stamp;
}

/* Seal the transactions that were read, and append them and a position. */
static void
capture_append(Node *node)
{
	Capture *c = &node->capture;
	Log *log = &node->logs[node->index];
	uint32_t done = 0;
	uint32_t before = log->count;

	while (done < c->nbody)
	{
		uint32_t n = 1 + random_below(&node->random, node->batch_size);
		Batch *batch;

		if (c->alone > 0 && !PLANTED(sealed_with_more))
			n = 1;
		if (c->alone > 0)
			c->alone--;
		if (n > c->nbody - done)
			n = c->nbody - done;
		batch = arena_take(sizeof(Batch) + n * sizeof(Captured *));
		batch->origin = node->index;
		batch->count = n;
		memcpy(batch->transactions, &c->body[done], n * sizeof(Captured *));
		batch->span.first_seq = batch->transactions[0]->seq;
		batch->span.last_seq = batch->transactions[n - 1]->seq;
		batch->span.final = true;
		batch->last_stamp = batch->transactions[n - 1]->stamp;
		log_append(node, log, batch);
		done += n;
	}
	c->nbody = 0;
	c->out = log->count == before + 1 && batch_is_out(log->batches[before]);
	c->appended_tick = world.tick;
	c->appended = false;
	c->position.there = true;
	c->position.lsn = c->read_lsn;
	c->position.seq = c->seq;
	c->position.stamp = c->stamp;
	c->position.floor = PLANTED(floor_as_read) ? node->shared.floor : c->floor;
	c->position.batches = log->count;
	memcpy(c->position.vector, c->captured, sizeof(c->captured));
	if (PLANTED(early_confirm))
		node->disk.confirmed = c->read_lsn;
}

/* Write the version entries of transactions that are durable now. */
static void
versions_enter(Node *node)
{
	Capture *c = &node->capture;

	for (uint32_t i = 0; i < c->npending; i++)
		versions_put(node, c->pending[i].xid, node->index, c->pending[i].seq, c->pending[i].stamp);
	c->npending = 0;
}

/* Publish the progress of capture to the other workers of the node. */
static void
capture_publish(Node *node)
{
	Capture *c = &node->capture;
	Shared *shared = &node->shared;

	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		if (shared->captured[i] < c->captured[i])
			shared->captured[i] = c->captured[i];
	}
	if (shared->captured_lsn < c->read_lsn)
		shared->captured_lsn = c->read_lsn;
	if (shared->floor < c->floor)
		shared->floor = c->floor;
	if (c->below_xid != 0 && c->below_lsn <= c->read_lsn)
	{
		if (shared->captured_below < c->below_xid)
			shared->captured_below = c->below_xid;
		c->below_xid = 0;
	}
	shared->stored[node->index] = c->seq;
	if (shared->applied[node->index] < c->seq)
		shared->applied[node->index] = c->seq;
}
