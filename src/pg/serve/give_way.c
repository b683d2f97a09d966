/*
 * give_way.c
 *	  Answers GIVE_WAY: another member is about to write to its copies of tables. home/handover.c has the rules.
 *
 * This node answers when it knows as much about the member as the member itself. From then on, it sends statements there for all
 * tables for which the member is the better node. Transactions that have written to such a table here can no longer commit. The
 * answer waits for those that are already committing, and names the seq that covers them.
 */
#include "postgres.h"

#include "catalog/pg_seclabel.h"
#include "miscadmin.h"
#include "storage/lock.h"

#include "membership/detector.h"
#include "serve/give_way.h"
#include "support/monotonic.h"
#include "support/pause.h"
#include "wal/barrier.h"

/* Longest wait, after which the member asks again. How often to look. */
#define MAX_WAIT_MS 10000
#define LOOK_AGAIN_MS 5

/* Return the lock that committing transactions share. Nobody takes it in another mode, so nobody waits for it. */
static LOCKTAG
commit_lock(int slot, RpOrder order)
{
	LOCKTAG		tag;

	SET_LOCKTAG_OBJECT(tag, MyDatabaseId, SecLabelRelationId, slot, order);
	return tag;
}

bool
rp_way_is_kept(RpNode *node, int slot, RpOrder order, int64 since_us)
{
	RpWay	   *way = &node->members[slot].handover.ways[order];
	LOCKTAG		tag = commit_lock(slot, order);
	bool		is_kept;

	(void) LockAcquire(&tag, RowExclusiveLock, false, false);
	SpinLockAcquire(&node->vector_lock);
	is_kept = way->given_us < since_us;
	way->commits += is_kept;
	SpinLockRelease(&node->vector_lock);
	return is_kept;
}

/*
 * Note that this node gives way, if it has heard of the member's service; gives[] says for which tables. Returns the counter of its
 * own service, or else 0.
 */
static uint64
way_note(RpNode *node, int slot, uint64 counter, bool gives[RP_ORDERS])
{
	const RpMember *self = &node->members[RP_SELF];
	RpMember   *member = &node->members[slot];
	bool		died = rp_detector_has_died(node, slot);
	uint64		own = 0;

	SpinLockAcquire(&node->vector_lock);
	if (member->connected && !died && member->heard_counter >= counter)
		own = self->handover.service_counter;
	gives[RP_EARLIER] = own != 0 && member->service >= self->service;
	gives[RP_LATER] = own != 0 && member->service > self->service;
	for (RpOrder order = RP_EARLIER; order < RP_ORDERS; order++)
	{
		if (gives[order])
			member->handover.ways[order].given_us = rp_monotonic_us();	/* no commit may look between the time and its note */
	}
	SpinLockRelease(&node->vector_lock);
	return own;
}

/* Wait for the transactions that have a lock now. Returns whether they have ended before end_us (monotonic). */
static bool
commits_await(LOCKTAG tag, int64 end_us)
{
	for (const VirtualTransactionId *next = GetLockConflicts(&tag, ShareLock, NULL); VirtualTransactionIdIsValid(*next); next++)
	{
		while (!VirtualXactLock(*next, false))
		{
			if (rp_monotonic_us() >= end_us)
				return false;
			rp_pause(LOOK_AGAIN_MS);
		}
	}
	return true;
}

/* Let given_seq cover all that was written here to tables for which this node has given way. Returns false at end_us. */
static bool
commits_cover(RpNode *node, int slot, RpOrder order, int64 end_us)
{
	RpHandover *handover = &node->members[slot].handover;
	RpWay		way;

	SpinLockAcquire(&node->vector_lock);
	way = handover->ways[order];
	SpinLockRelease(&node->vector_lock);
	if (way.covered == way.commits)
		return true;
	if (!commits_await(commit_lock(slot, order), end_us) || !rp_captured_await(node, rp_barrier_insert(), end_us))
		return false;
	SpinLockAcquire(&node->vector_lock);
	handover->given_seq = node->members[RP_SELF].captured_seq;
	handover->ways[order].covered = Max(handover->ways[order].covered, way.commits);
	SpinLockRelease(&node->vector_lock);
	return true;
}

void
rp_give_way(RpNode *node, int slot, const P2pStatement *request, RpCopyAnswer *answer)
{
	int64		end_us = rp_monotonic_us() + Min(request->lock_wait_ms, MAX_WAIT_MS) * INT64CONST(1000);
	bool		gives[RP_ORDERS];
	uint64		own;
	uint64		seq;

	while ((own = way_note(node, slot, request->counter, gives)) == 0 && rp_monotonic_us() < end_us)
		rp_pause(LOOK_AGAIN_MS);
	for (RpOrder order = RP_EARLIER; order < RP_ORDERS; order++)
	{
		if (gives[order] && !commits_cover(node, slot, order, end_us))
			own = 0;
	}
	SpinLockAcquire(&node->vector_lock);
	seq = node->members[slot].handover.given_seq;
	SpinLockRelease(&node->vector_lock);
	rp_answer_put_u64(answer, own);
	rp_answer_put_u64(answer, seq);
}
