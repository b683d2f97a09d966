/*
 * log_open.c
 *	  What a node finds in its change logs after a crash or the end of a worker.
 *
 * Apply commits from batches that are written but not synced, with a note of the batch in the WAL
 * (apply.c). So when a log is opened, the node restores batches that the log has lost and the WAL
 * has noted (src/pg/gossip/pull_refill.c).
 */
#include "log_open.h"

#include <string.h>

#include "p2p_cursor.h"
#include "p2p_member.h"

#include "check.h"
#include "log.h"
#include "members.h"
#include "plants.h"
#include "random.h"
#include "world.h"

static void log_tail_lose(Node *node, Log *log);
static void noted_batches_put_back(Node *node, const bool *opened);

void
log_recover_own(Node *node, bool survives)
{
	Log *log = &node->logs[node->index];
	Position *position = &node->disk.position;
	uint32_t registered = world.nregistered[node->index];

	if (node->capture.stage == CAPTURE_APPENDED && survives)
		*position = node->capture.position;
	log->count = position->there ? position->batches : 0;
	log->synced = log->count;
	for (uint32_t i = log->first; i < log->count; i++)
	{
		if (log->batches[i]->span.last_seq > registered)
			check_register(node, log->batches[i]);
	}
	log_cursor_find(log);
	if (node->shared.stored[node->index] > position->seq)
		node->shared.stored[node->index] = position->seq;
}

void
log_recover(Node *node, bool power)
{
	if (node->capture.stage != CAPTURE_DOWN)
		log_recover_own(node, !power || random_chance(&node->random, 50));
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		Log *log = &node->logs[i];

		if (i == node->index)
			continue;
		if (power)
			log_tail_lose(node, log);
		log->open = false;
	}
}

/* Lose everything that was not synced, or some of it. */
static void
log_tail_lose(Node *node, Log *log)
{
	log->count = log->synced + random_below(&node->random, log->count - log->synced + 1);
	log->synced = log->count;
	log_cursor_find(log);
}

void
log_reopen(Node *node, bool failed)
{
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		if (i == node->index)
			continue;
		if (failed)
			log_tail_lose(node, &node->logs[i]);
		node->logs[i].open = false;
	}
}

void
log_open_all(Node *node)
{
	Shared *shared = &node->shared;
	bool opened[MAX_NODES] = {false};
	bool any = false;

	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		Log *log = &node->logs[i];

		if (i == node->index || shared->catalog.members[i] == MEMBER_FREE || log->open)
			continue;
		log->open = opened[i] = any = true;
		log->synced = log->count;
		shared->opened[i]++;
	}
	if (any)
		noted_batches_put_back(node, opened);
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		const Log *log = &node->logs[i];

		if (!opened[i])
			continue;
		check_stored(node, i, node->wal_vector[i]);
		shared->stored[i] = (uint32_t) log->cursor.seq;
		if (shared->noted_seq[i] > log->cursor.seq)
			shared->noted_seq[i] = (uint32_t) log->cursor.seq;
		if (PLANTED(assumed_floor) && log->count > 0 &&
			shared->noted < log->batches[log->count - 1]->last_stamp)
			shared->noted = log->batches[log->count - 1]->last_stamp;
	}
	shared->notes_known = true;
}

/*
 * Append and sync the batches that the WAL has notes of, if they are the next ones of their logs.
 * The slot limits how far back the WAL is kept.
 */
static void
noted_batches_put_back(Node *node, const bool *opened)
{
	for (uint32_t i = node->disk.confirmed; i < node->nwal; i++)
	{
		Batch *batch = node->wal[i].batch;
		P2pMemberLog member;
		Log *log;

		if (node->wal[i].kind != WAL_BATCH || !opened[batch->origin])
			continue;
		log = &node->logs[batch->origin];
		member = member_log(node, batch->origin);
		if (p2p_member_is_complete(&member, log->cursor.seq) ||
			(!log->cursor.started && batch->span.first_seq != 1) ||
			p2p_cursor_judge(&log->cursor, &batch->span) != P2P_ARRIVAL_NEXT ||
			(log->cursor.started && memcmp(batch->previous, log->cursor.hash, P2P_HASH_SIZE) != 0))
			continue;
		log_append(node, log, batch);
		log->synced = log->count;
		check_batch_taken(node, batch);
		check_cut(node, batch);
		TRACE("node %u puts back %u..%u of node %u", node->index, (uint32_t) batch->span.first_seq,
			  (uint32_t) batch->span.last_seq, batch->origin);
	}
}
