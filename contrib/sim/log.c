/*
 * log.c
 *	  The model of the change logs.
 *
 * The origin makes a batch once, and it never changes. The logs of all nodes point to the same
 * batches. A log contains the batches [first, count), of which [first, synced) are durable. The
 * core's cursor says where the next batch must begin.
 */
#include "log.h"

#include <string.h>

#include "p2p_cursor.h"

#include "plants.h"
#include "random.h"
#include "world.h"

#define SMALL 2 /* operations of a transaction that can be made again exactly */

static void batch_hash(Batch *batch);

void
log_append(Node *node, Log *log, Batch *batch)
{
	if (log == &node->logs[node->index])
	{
		memcpy(batch->previous, log->cursor.hash, P2P_HASH_SIZE);
		batch_hash(batch);
	}
	if (p2p_cursor_judge(&log->cursor, &batch->span) != P2P_ARRIVAL_NEXT)
		violation("dense: batch %u of node %u does not follow %u on node %u",
				  (uint32_t) batch->span.first_seq, batch->origin, (uint32_t) log->cursor.seq,
				  node->index);
	if (log->count == MAX_SEQ)
		violation("limit: the log of node %u on node %u is full", batch->origin, node->index);
	log->batches[log->count++] = batch;
	p2p_cursor_advance(&log->cursor, &batch->span, batch->hash);
}

/* Compute a hash of everything that matters. The model needs no cryptography. */
static void
batch_hash(Batch *batch)
{
	Random mix = {0};

	memcpy(&mix.state, batch->previous, sizeof(mix.state));
	for (uint32_t i = 0; i < batch->count; i++)
	{
		const Captured *t = batch->transactions[i];

		mix.state += t->seq * 31 + (uint64_t) t->stamp + ((uint64_t) t->local->number << 40);
		mix.state = random_next(&mix);
		for (uint32_t d = 0; d < t->deps->count; d++)
		{
			mix.state += t->deps->entries[d].seq * 31 + t->deps->entries[d].origin.id.bytes[0];
			mix.state = random_next(&mix);
		}
	}
	for (size_t i = 0; i < P2P_HASH_SIZE; i += 8)
	{
		uint64_t word = random_next(&mix);

		memcpy(batch->hash + i, &word, 8);
	}
}

void
log_cursor_find(Log *log)
{
	p2p_cursor_init(&log->cursor);
	if (log->count > log->first)
	{
		const Batch *last = log->batches[log->count - 1];

		log->cursor.started = true;
		log->cursor.seq = last->span.last_seq;
		memcpy(log->cursor.hash, last->hash, P2P_HASH_SIZE);
	}
	else
		log->first = log->count = log->synced = 0;
}

bool
batch_is_out(const Batch *batch)
{
	return batch->count == 1 && batch->transactions[0]->local->nops <= SMALL;
}

uint32_t
log_synced_seq(const Log *log)
{
	return log->synced > log->first ? (uint32_t) log->batches[log->synced - 1]->span.last_seq : 0;
}

Captured *
log_find(const Log *log, uint32_t seq)
{
	const Batch *b = log_batch(log, seq);

	return b == NULL ? NULL : b->transactions[seq - b->span.first_seq];
}

Batch *
log_batch(const Log *log, uint32_t seq)
{
	uint32_t low = log->first;
	uint32_t high = log->count;

	while (low < high)
	{
		uint32_t middle = (low + high) / 2;
		Batch *b = log->batches[middle];

		if (seq < b->span.first_seq)
			high = middle;
		else if (seq > b->span.last_seq)
			low = middle + 1;
		else
			return b;
	}
	return NULL;
}

uint32_t
log_oldest(const Log *log)
{
	return log->first < log->count ? (uint32_t) log->batches[log->first]->span.first_seq : 0;
}

void
log_trim(Node *node, const P2pVector *held)
{
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		Log *log = &node->logs[i];
		uint32_t limit = node->shared.stable[i];

		if (vector_seq(held, i) < limit && !PLANTED(late_trim))
			limit = vector_seq(held, i);
		while (log->first + 1 < log->synced && log->batches[log->first]->span.last_seq <= limit)
			log->first++;
	}
}
