/*
 * waits.c
 *	  What the other members have said about the closures that wait there.
 *
 * A member that does not confirm a closure at once reports why (deadlock.c). A report replaces the
 * former one of that member, and has a text with two hexadecimal numbers for each wait:
 *
 *	  KEY 0			The member has this closure, which waits for locks there. So the member is not
 *					behind, and the closing node waits for as long as on one server (lock.c).
 *	  OWNER OWNER	The first transaction cannot go on before the second one does.
 *
 * Reports are kept only in shared memory, and for a few seconds.
 */
#include "postgres.h"

#include "schema/closure/waits.h"
#include "support/monotonic.h"

#define KEPT_US (3 * RP_WAITS_REPEAT_US)

List *
rp_waits_texts(const List *waits)
{
	List *texts = NIL;
	const ListCell *cell;

	foreach(cell, waits)
	{
		const RpClosureWait *wait = lfirst(cell);

		texts = lappend(texts, psprintf("%llx %llx", (unsigned long long) wait->waiting,
										(unsigned long long) wait->awaited));
	}
	return texts;
}

void
rp_waits_receive(RpNode *node, int sender, const List *texts)
{
	RpClosureState *state = node->closure;
	int64 now_us = rp_monotonic_us();
	const ListCell *cell;
	int n = 0;

	LWLockAcquire(&state->lock, LW_EXCLUSIVE);
	for (int i = 0; i < state->nwaits; i++)
	{
		if (state->waits[i].slot != sender && now_us - state->waits[i].heard_us < KEPT_US)
			state->waits[n++] = state->waits[i];
	}
	foreach(cell, texts)
	{
		char *rest;
		uint64 waiting = strtoull(lfirst(cell), &rest, 16);

		if (n < RP_REPORTED_WAITS)
			state->waits[n++] = (RpClosureWait) {waiting, strtoull(rest, NULL, 16), sender, now_us};
	}
	state->nwaits = n;
	LWLockRelease(&state->lock);
}

List *
rp_waits_reported(RpNode *node)
{
	RpClosureState *state = node->closure;
	int64 now_us = rp_monotonic_us();
	List *waits = NIL;

	LWLockAcquire(&state->lock, LW_SHARED);
	for (int i = 0; i < state->nwaits; i++)
	{
		if (now_us - state->waits[i].heard_us >= KEPT_US)
			continue;
		waits = lappend(waits, palloc_object(RpClosureWait));
		*(RpClosureWait *) llast(waits) = state->waits[i];
	}
	LWLockRelease(&state->lock);
	return waits;
}

bool
rp_waits_include(const List *waits, uint64 key, int slot)
{
	const ListCell *cell;

	foreach(cell, waits)
	{
		const RpClosureWait *wait = lfirst(cell);

		if (wait->waiting == key && wait->awaited == 0 && (slot < 0 || wait->slot == slot))
			return true;
	}
	return false;
}

/* A member that was left out has caught up when it answers that transaction, or a later one. */
void
rp_waits_answer_note(RpNode *node, int sender, uint64 owner)
{
	RpUnanswered *member = &node->closure->unanswered[sender];

	LWLockAcquire(&node->closure->lock, LW_EXCLUSIVE);
	if (owner >= member->skipped_by)
		member->skipped_until_us = 0;
	LWLockRelease(&node->closure->lock);
}
