/*
 * progress.c
 *	  Reads the progress of origins and of capture, and publishes local commits.
 */
#include "postgres.h"

#include "node/progress/progress.h"
#include "support/atomic_max.h"

/* Copy one seq of every member, all at the same moment. offset: of the seq in RpOriginProgress. */
static void
vector_copy(RpNode *node, size_t offset, P2pVector *v)
{
	uint64 seqs[RP_MAX_MEMBERS];
	int nmembers;

	p2p_vector_clear(v);
	LWLockAcquire(&node->lock, LW_SHARED);
	nmembers = node->nmembers;
	LWLockAcquire(&node->progress->lock, LW_SHARED);
	for (int i = 0; i < nmembers; i++)
		seqs[i] = *(uint64 *) ((char *) &node->progress->origins[i] + offset);
	LWLockRelease(&node->progress->lock);
	for (int i = 0; i < nmembers; i++)
	{
		if (node->members[i].status != RP_MEMBER_FREE)
			(void) p2p_vector_set(v, &node->members[i].origin, seqs[i]);
	}
	LWLockRelease(&node->lock);
}

void
rp_vector_stored(RpNode *node, P2pVector *v)
{
	vector_copy(node, offsetof(RpOriginProgress, stored_seq), v);
}

/* Copy the applied vector as capture has read it from the WAL. */
void
rp_vector_captured(RpNode *node, P2pVector *v)
{
	vector_copy(node, offsetof(RpOriginProgress, captured_seq), v);
}

void
rp_vector_applied(RpNode *node, P2pVector *v)
{
	vector_copy(node, offsetof(RpOriginProgress, applied_seq), v);
}

void
rp_vector_stable(RpNode *node, P2pVector *v)
{
	vector_copy(node, offsetof(RpOriginProgress, stable_seq), v);
}

/* Copy the first seq that is still in each change log. */
void
rp_vector_oldest(RpNode *node, P2pVector *v)
{
	vector_copy(node, offsetof(RpOriginProgress, oldest_seq), v);
}

void
rp_vector_judged(RpNode *node, P2pVector *v)
{
	rp_vector_applied(node, v);
	/* in this order: a transaction displaces its rows before it counts as applied */
	pg_read_barrier();
	if (node->progress->displaced != RP_DISPLACED_NONE)
		vector_copy(node, offsetof(RpOriginProgress, rechecked_seq), v);
}

void
rp_vector_droppable(RpNode *node, P2pVector *v)
{
	uint64 seqs[RP_MAX_MEMBERS];
	int n = node->nmembers;

	LWLockAcquire(&node->progress->lock, LW_SHARED);
	for (int slot = 0; slot < n; slot++)
		seqs[slot] = rp_droppable_seq(node, slot);
	LWLockRelease(&node->progress->lock);
	p2p_vector_clear(v);
	for (int slot = 0; slot < n; slot++)
	{
		if (node->members[slot].status != RP_MEMBER_FREE)
			(void) p2p_vector_set(v, &node->members[slot].origin, seqs[slot]);
	}
}

XLogRecPtr
rp_captured_lsn(RpNode *node)
{
	return rp_capture_progress(node).captured_lsn;
}

/*
 * Publish the end of a commit record. Capture sets capture_listens, then reads commit_lsn, with a
 * barrier in between. So either capture sees this commit, or this process sees that capture must be
 * woken. A commit that has waited for other nodes is captured already, and wakes nobody.
 */
void
rp_commit_publish(RpNode *node, XLogRecPtr end)
{
	rp_atomic_raise(&node->progress->commit_lsn, end);
	pg_memory_barrier();
	if (end > pg_atomic_read_u64(&node->progress->capture_listens))
		rp_worker_wake(node, RP_WORKER_CAPTURE);
}

RpLogExtent
rp_log_extent(RpNode *node, int slot)
{
	RpOriginProgress log = rp_origin_progress(node, slot);

	return (RpLogExtent) {log.opened, Max(log.stored_seq, slot == RP_SELF ? 0 : log.written_seq),
						  log.durable_seq};
}
