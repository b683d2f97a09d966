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
#define WAIT_US 1000000
#define LOOK_AGAIN_MS 5

/* Return the lock that committing transactions share. Nobody takes it in another mode, so nobody waits for it. */
static LOCKTAG
commit_lock(void)
{
	LOCKTAG		tag;

	SET_LOCKTAG_OBJECT(tag, MyDatabaseId, SecLabelRelationId, InvalidOid, 0);
	return tag;
}

void
rp_give_way_postpone(void)
{
	LOCKTAG		tag = commit_lock();

	(void) LockAcquire(&tag, RowExclusiveLock, false, false);
}

/* Note that this node gives way, if it has heard of the member's service. Returns the counter of its own service, or else 0. */
static uint64
way_note(RpNode *node, int slot, uint64 counter)
{
	const RpMember *self = &node->members[RP_SELF];
	RpMember   *member = &node->members[slot];
	bool		died = rp_detector_has_died(node, slot);
	uint64		own = 0;

	SpinLockAcquire(&node->vector_lock);
	if (member->connected && !died && member->heard_counter >= counter)
		own = self->handover.service_counter;
	if (own != 0 && member->service >= self->service)
		member->handover.earlier_us = rp_monotonic_us();
	if (own != 0 && member->service > self->service)
		member->handover.later_us = rp_monotonic_us();
	SpinLockRelease(&node->vector_lock);
	return own;
}

/* Wait for the transactions that are committing now. Returns whether they have ended before end_us (monotonic). */
static bool
commits_await(int64 end_us)
{
	LOCKTAG		tag = commit_lock();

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

void
rp_give_way(RpNode *node, int slot, uint64 counter, RpCopyAnswer *answer)
{
	int64		end_us = rp_monotonic_us() + WAIT_US;
	uint64		own;
	uint64		seq = 0;

	while ((own = way_note(node, slot, counter)) == 0 && rp_monotonic_us() < end_us)
		rp_pause(LOOK_AGAIN_MS);
	if (own != 0 && commits_await(end_us) && rp_captured_await(node, rp_barrier_insert(), end_us))
	{
		SpinLockAcquire(&node->vector_lock);
		seq = node->members[RP_SELF].captured_seq;
		SpinLockRelease(&node->vector_lock);
	}
	else
		own = 0;
	rp_answer_put_u64(answer, own);
	rp_answer_put_u64(answer, seq);
}
