/*
 * kept_batches.h
 *	  The batches in which this process has last looked up a transaction.
 */
#ifndef RP_VERSIONS_KEPT_BATCHES_H
#define RP_VERSIONS_KEPT_BATCHES_H

#include "postgres.h"

#include "log/changelog.h"

/* A batch that was read and checked. It is the only chunk of its memory context. */
typedef struct RpKeptBatch
{
	P2pBatch batch; /* without its pointers */
	P2pBlock body;  /* unpacked */
	uint64 opened;  /* RpLogExtent.opened of its log */
	int64 used_us;
} RpKeptBatch;

/* Keep a copy of a batch, unless it is huge or a part of a transaction. */
void rp_kept_batch_add(const P2pBatch *batch, const P2pBlock *body, uint64 opened);
/*
 * Return the batch with a transaction, or NULL. It belongs to CurrentMemoryContext until
 * rp_kept_batch_put_back(), so that no nested lookup can free it.
 */
RpKeptBatch *rp_kept_batch_take(const P2pOrigin *origin, uint64 seq, uint64 opened);
void rp_kept_batch_put_back(RpKeptBatch *taken);
/* Free the batches that were not used since this time (support/monotonic.h). */
void rp_kept_batches_forget(int64 since_us);

#endif /* RP_VERSIONS_KEPT_BATCHES_H */
