/*
 * pollers.c
 *	  Long polls of peers that wait at this node. A new batch wakes only the polls that wait for its
 *	  change log. An acknowledgement wakes only the poll of the origin.
 *
 * Every peer has a poll waiting here, most of them for logs that seldom grow: with relays, a node
 * serves only some origins to some peers. So a poll states the logs for which it waits. A condition
 * variable would wake all polls for each batch.
 *
 * No wakeup is lost if a backend first enters, and then resets its latch before each check for new
 * batches. This works because a batch is published before the polls are woken, and both take
 * RpPollers.lock. Setting the latch of a process that has exited, or that now waits for
 * something else, does no harm.
 *
 * Called by backends that serve a PULL (gossip/serve.c), by capture and gossip after they have
 * published batches, and by every worker whose progress lets this node acknowledge more.
 */
#include "postgres.h"

#include "miscadmin.h"

#include "node/progress/acks.h"
#include "node/progress/contacts.h"
#include "node/progress/pollers.h"
#include "node/progress/progress.h"
#include "node/progress/sync_state.h"
#include "node/shmem.h"

/* Take a free entry and return its number; -1 if there is none. */
int
rp_poller_enter(RpNode *node, const RpSlotSet *wanted, int peer, const P2pAcks *told)
{
	RpPollers *pollers = node->pollers;
	int number = 0;

	LWLockAcquire(&node->pollers->lock, LW_EXCLUSIVE);
	while (number < pollers->used && pollers->entry[number].latch != NULL)
		number++;
	if (number < RP_MAX_POLLERS)
	{
		pollers->entry[number].latch = MyLatch;
		pollers->entry[number].wanted = *wanted;
		pollers->entry[number].peer = peer;
		pollers->entry[number].told = *told;
		pollers->used = Max(pollers->used, number + 1);
	}
	LWLockRelease(&node->pollers->lock);
	return number < RP_MAX_POLLERS ? number : -1;
}

void
rp_poller_leave(RpNode *node, int number)
{
	RpPollers *pollers = node->pollers;

	Assert(number >= 0 && number < RP_MAX_POLLERS);
	Assert(pollers->entry[number].latch == MyLatch);
	LWLockAcquire(&node->pollers->lock, LW_EXCLUSIVE);
	pollers->entry[number].latch = NULL;
	while (pollers->used > 0 && pollers->entry[pollers->used - 1].latch == NULL)
		pollers->used--;
	LWLockRelease(&node->pollers->lock);
}

/* Return whether two sets have a slot in common. */
static bool
slots_overlap(const RpSlotSet *a, const RpSlotSet *b)
{
	uint64 common = 0;

	for (size_t i = 0; i < lengthof(a->bits); i++)
		common |= a->bits[i] & b->bits[i];
	return common != 0;
}

/*
 * Set the latches of all backends that wait for one of these logs. The latches are set after the
 * lock is released.
 */
void
rp_pollers_wake(RpNode *node, const RpSlotSet *grown)
{
	const RpPollers *pollers = node->pollers;
	Latch *latches[RP_MAX_POLLERS];
	int n = 0;

	LWLockAcquire(&node->pollers->lock, LW_SHARED);
	for (int i = 0; i < pollers->used; i++)
	{
		if (pollers->entry[i].latch != NULL &&
			(grown == NULL || slots_overlap(&pollers->entry[i].wanted, grown)))
			latches[n++] = pollers->entry[i].latch;
	}
	LWLockRelease(&node->pollers->lock);
	for (int i = 0; i < n; i++)
		SetLatch(latches[i]);
}

/* Which acknowledgements members wait for. */
typedef struct Wanted
{
	bool stored;
	bool applied;
} Wanted;

static Wanted
acks_wanted(RpNode *node)
{
	return (Wanted) {rp_acks_wanted(node, RP_ACK_STORED), rp_acks_wanted(node, RP_ACK_APPLIED)};
}

/*
 * Return what this node acknowledges of a member's transactions. Capture can read a commit of apply
 * a moment before it is visible. The caller holds RpContacts.lock and RpProgress.lock.
 */
static P2pAcks
acks_read(const RpNode *node, int peer)
{
	const RpOriginProgress *progress = &node->progress->origins[peer];

	Assert(LWLockHeldByMe(&node->contacts->lock));
	Assert(LWLockHeldByMe(&node->progress->lock));
	return (P2pAcks) {.counter = node->contacts->members[RP_SELF].heard_counter,
					  .stored_seq = progress->stored_seq,
					  .applied_seq = Min(progress->captured_seq, progress->applied_seq),
					  .yields_to = node->progress->yields_to};
}

/*
 * Is there something new that members wait for? After each new state, a member is told again: the
 * state may be older than the last acknowledgement, which it overwrites at the member.
 */
static bool
are_news(Wanted wanted, const P2pAcks *now, const P2pAcks *told)
{
	if (!wanted.stored && !wanted.applied)
		return false;
	return now->counter != told->counter || now->yields_to != told->yields_to ||
		   ((wanted.stored || now->yields_to != 0) && now->stored_seq > told->stored_seq) ||
		   (wanted.applied && now->applied_seq > told->applied_seq);
}

bool
rp_acks_are_news(RpNode *node, int peer, const P2pAcks *told, P2pAcks *acks)
{
	Wanted wanted = acks_wanted(node);

	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	LWLockAcquire(&node->progress->lock, LW_SHARED);
	*acks = acks_read(node, peer);
	LWLockRelease(&node->progress->lock);
	LWLockRelease(&node->contacts->lock);
	return are_news(wanted, acks, told);
}

void
rp_pollers_acknowledge(RpNode *node)
{
	const RpPollers *pollers = node->pollers;
	Wanted wanted = acks_wanted(node);
	Latch *latches[RP_MAX_POLLERS];
	int n = 0;

	if (!wanted.stored && !wanted.applied)
		return;
	LWLockAcquire(&node->pollers->lock, LW_SHARED);
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	LWLockAcquire(&node->progress->lock, LW_SHARED);
	for (int i = 0; i < pollers->used; i++)
	{
		P2pAcks now = acks_read(node, pollers->entry[i].peer);

		if (pollers->entry[i].latch != NULL && are_news(wanted, &now, &pollers->entry[i].told))
			latches[n++] = pollers->entry[i].latch;
	}
	LWLockRelease(&node->progress->lock);
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->pollers->lock);
	for (int i = 0; i < n; i++)
		SetLatch(latches[i]);
}
