/*
 * kept_batches.c
 *	  The batches in which this process has last looked up a transaction.
 *
 * A log can only be read by whole batches, each with its checksum. Conflicts tend to need
 * neighbouring transactions: if two nodes update the same 1,000 rows, each conflict needs the next
 * transaction of one batch. Those of a hot row even need the same one. So a few batches stay in
 * memory.
 *
 * Called by log_pass.c and log_lookup.c.
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "support/monotonic.h"
#include "versions/kept_batches.h"

/* A conflict can need a row and an earlier large value from each of two origins. */
#define MAX_KEPT 4
#define MAX_BYTES (8 * 1024 * 1024)

static RpKeptBatch *kept[MAX_KEPT];

static void
batch_free(int i)
{
	if (kept[i] != NULL)
		MemoryContextDelete(GetMemoryChunkContext(kept[i]));
	kept[i] = NULL;
}

void
rp_kept_batch_add(const P2pBatch *batch, const P2pBlock *body, uint64 opened)
{
	RpKeptBatch *copy;

	if (batch->span.partial || body->length > MAX_BYTES)
		return;
	copy = MemoryContextAlloc(AllocSetContextCreate(CurrentMemoryContext, "replp2p kept batch",
													ALLOCSET_SMALL_SIZES),
							  sizeof(RpKeptBatch) + body->length);
	*copy =
		(RpKeptBatch) {*batch, {memcpy(copy + 1, body->bytes, body->length), body->length}, opened};
	copy->batch.body = copy->batch.signature = NULL;
	rp_kept_batch_put_back(copy);
}

RpKeptBatch *
rp_kept_batch_take(const P2pOrigin *origin, uint64 seq, uint64 opened)
{
	for (int i = 0; i < MAX_KEPT; i++)
	{
		RpKeptBatch *found = kept[i];

		if (found == NULL || found->opened != opened || seq < found->batch.span.first_seq ||
			seq > found->batch.span.last_seq || !p2p_origin_equal(&found->batch.origin, origin))
			continue;
		kept[i] = NULL;
		MemoryContextSetParent(GetMemoryChunkContext(found), CurrentMemoryContext);
		return found;
	}
	return NULL;
}

/* The batch takes a free place, or that of the one which was used least recently. */
void
rp_kept_batch_put_back(RpKeptBatch *taken)
{
	int place = 0;

	for (int i = 1; i < MAX_KEPT && kept[place] != NULL; i++)
	{
		if (kept[i] == NULL || kept[i]->used_us < kept[place]->used_us)
			place = i;
	}
	batch_free(place);
	MemoryContextSetParent(GetMemoryChunkContext(taken), TopMemoryContext);
	taken->used_us = rp_monotonic_us();
	kept[place] = taken;
}

void
rp_kept_batches_forget(int64 since_us)
{
	for (int i = 0; i < MAX_KEPT; i++)
	{
		if (kept[i] != NULL && kept[i]->used_us < since_us)
			batch_free(i);
	}
}
