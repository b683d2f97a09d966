/*
 * clashes.c
 *	  Finds the advisory locks that both sides of a cut have granted.
 *
 * When a member that was left out answers again, this node sends it a HOLD for each of its locks.
 * The member replies with CLASH if a session there has that lock, too. Both nodes then remember the
 * clash, and repeat its HOLD for as long as they get that reply. No session loses its lock.
 */
#include "postgres.h"

#include "locks/clashes.h"
#include "locks/holders.h"
#include "support/monotonic.h"

/* The most HOLDs that a member gets in one round. */
#define HOLDS_PER_ROUND 128
/* A HOLD can be lost, so each is sent in so many rounds. */
#define REPETITIONS 3
/* A clash has ended if the member has not confirmed it for so long. */
#define ENDED_US (3 * USECS_PER_SEC)
/* A late HOLD can meet the next holder. So a clash counts only if it lasts for so long. */
#define LASTING_US (USECS_PER_SEC / 2)

static void
hold_send(const P2pLockServer *server, P2pLockKind kind, int slot, const RpHolder *holder)
{
	server->send(server->context, slot,
				 &(P2pLockMessage) {.kind = kind, .wish = holder->wish, .pid = holder->pid});
}

static bool
is_current(const RpClash *clash, int64 now_us)
{
	return clash->slot != RP_SELF && now_us - clash->last_us < ENDED_US;
}

void
rp_clashes_compare(RpLocks *locks, const P2pLockServer *server, const List *holders)
{
	static int nunsent[RP_MAX_MEMBERS]; /* HOLDs, with their repetitions */
	const ListCell *cell;

	for (int slot = RP_SELF + 1; slot < locks->rules.nmembers; slot++)
	{
		P2pLockMember *member = &locks->rules.members[slot];

		if (!member->facts.is_present || member->unanswered_us != 0)
			continue;
		if (member->was_left_out || holders == NIL)
			nunsent[slot] = REPETITIONS * list_length(holders);
		member->was_left_out = false;
		for (int n = Min(list_length(holders), HOLDS_PER_ROUND); n > 0 && nunsent[slot] > 0; n--)
			hold_send(server, P2P_LOCK_HOLD, slot,
					  list_nth(holders, --nunsent[slot] % list_length(holders)));
	}
	for (const RpClash *clash = locks->clashes; clash < locks->clashes + RP_MAX_CLASHES; clash++)
	{
		foreach(cell, is_current(clash, server->now_us) ? holders : NIL)
		{
			const RpHolder *holder = lfirst(cell);

			if (holder->pid == clash->pid && p2p_lock_wishes_match(&holder->wish, &clash->wish))
				hold_send(server, P2P_LOCK_HOLD, clash->slot, holder);
		}
	}
}

static void
clash_note(RpLocks *locks, const RpClash *found)
{
	RpClash *unused = NULL;

	for (RpClash *clash = locks->clashes; clash < locks->clashes + RP_MAX_CLASHES; clash++)
	{
		if (!is_current(clash, found->last_us))
			unused = clash;
		else if (clash->slot == found->slot && clash->pid == found->pid &&
				 p2p_lock_wishes_match(&clash->wish, &found->wish))
		{
			clash->other_pid = found->other_pid;
			clash->last_us = found->last_us;
			return;
		}
	}
	if (unused != NULL)
		*unused = *found;
}

void
rp_clash_hear(RpLocks *locks, const P2pLockServer *server, int slot, const P2pLockMessage *message)
{
	RpHolder holder;

	if (!rp_holder_find(&message->wish, &holder))
		return;
	clash_note(locks, &(RpClash) {holder.wish, slot, holder.pid, (pid_t) message->pid,
								  server->now_us, server->now_us});
	if (message->kind == P2P_LOCK_HOLD)
		hold_send(server, P2P_LOCK_CLASH, slot, &holder);
}

List *
rp_clashes_list(RpNode *node)
{
	RpClash *clashes = palloc(sizeof(node->locks->clashes));
	List *current = NIL;

	LWLockAcquire(&node->locks->lock, LW_SHARED);
	memcpy(clashes, node->locks->clashes, sizeof(node->locks->clashes));
	LWLockRelease(&node->locks->lock);
	for (RpClash *clash = clashes; clash < clashes + RP_MAX_CLASHES; clash++)
	{
		if (is_current(clash, rp_monotonic_us()) && clash->last_us - clash->first_us >= LASTING_US)
			current = lappend(current, clash);
	}
	return current;
}
