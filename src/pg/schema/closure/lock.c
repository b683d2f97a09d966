/*
 * lock.c
 *	  Closes tables for LOCK TABLE or TRUNCATE, and waits as these would on one server.
 *
 * The closure is a precaution, and needs neither the turn nor a majority. But applications rely on
 * the lock, so it is more patient than that of a migration (precaution.c). It waits without a limit
 * for the queue of its tables, and for a member that reports that the closure waits for its writers
 * (waits.c). It goes on without a member that
 *
 *	  - is joining, or whose changes an operator has paused here;
 *	  - has been silent for replp2p.dead_after. So a member that restarts in less time is awaited,
 *		and its last commits are not missed. A node counts that time from its own start at the
 *		earliest;
 *	  - is alive, but has not answered for replp2p.dead_after and BEHIND_US more. Later locks do not
 *		wait for it until it answers, or for SKIPPED_US.
 *
 * That last time counts for the node, and not for a statement. Otherwise each lock with NOWAIT
 * would fail for as long as a member is behind.
 *
 * Called by send/lock_statements.c.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/proc.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "membership/start_check.h"
#include "membership/write_refusal.h"
#include "node/progress/contacts.h"
#include "node/status/faults.h"
#include "schema/closure/gate.h"
#include "schema/closure/lock.h"
#include "schema/closure/own_closure.h"
#include "schema/closure/waits.h"
#include "schema/closure/writers.h"
#include "support/monotonic.h"
#include "support/settings.h"

/* A member that has just started confirms nothing for about so long. */
#define BEHIND_US (5 * USECS_PER_SEC)
#define SKIPPED_US (60 * USECS_PER_SEC)
/* A short lock_timeout is meant for other transactions, and must leave time for the round trip. */
#define ROUND_TRIP_US (2 * USECS_PER_SEC)
/* A longer time between two looks at a member means that no session has waited in between. */
#define LONGEST_LOOK_US 200000

static List *awaited_members(RpNode *node);
static bool confirmations_look(const RpGroupLock *lock, const List *tables);
static bool member_is_awaited(RpNode *node, int slot, bool has_answered);
static void timeout_check(const RpGroupLock *lock, Oid table, bool is_queued);

static int64
patience_us(void)
{
	return rp_dead_after_s * USECS_PER_SEC + BEHIND_US;
}

RpNode *
rp_group_lock_node(void)
{
	bool has_others = false;
	RpNode *node;

	if (!rp_start_check_await(rp_monotonic_us() + patience_us()))
	{
		rp_write_refuse_if_unready();
		return NULL;
	}
	node = rp_node_current();
	if (node == NULL || rp_node_faults(node) != 0)
		return NULL;
	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
		has_others |= node->members[slot].status == RP_MEMBER_ADMITTED;
	has_others &= node->status == RP_NODE_ACTIVE || node->status == RP_NODE_LEAVING;
	LWLockRelease(&node->lock);
	return has_others ? node : NULL;
}

static bool
has_timeout(const RpGroupLock *lock)
{
	return lock->is_nowait || LockTimeout > 0;
}

/* Return when a statement with a timeout gives up. */
static int64
timeout_us(const RpGroupLock *lock, bool is_queued)
{
	int64 us = lock->is_nowait ? 0 : LockTimeout * INT64CONST(1000);

	return lock->began_us + (is_queued ? us : Max(us, ROUND_TRIP_US));
}

/* Let gossip send the closure. Return false if the transaction is to go on without an answer. */
static bool
closure_send(const RpGroupLock *lock, const List *tables)
{
	RpClosureLabel label = {.kind = lock->kind, .truncates = lock->truncates};
	const List *awaited = awaited_members(lock->node);
	int64 deadline_us = rp_monotonic_us() + (awaited != NIL ? patience_us() : 0);

	if (has_timeout(lock))
		deadline_us = Min(deadline_us, timeout_us(lock, false));
	if (rp_own_closure_add(lock->node, tables, label, deadline_us))
		return true;
	if (awaited == NIL)
		return false;
	timeout_check(lock, linitial_oid(tables), false);
	ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
			errmsg("could not close table \"%s\" in time", get_rel_name(linitial_oid(tables))),
			errdetail("This node cannot send its request to the other members."),
			errhint("See replp2p.health(), and run the transaction again."));
}

void
rp_group_lock_take(const RpGroupLock *lock, const List *tables)
{
	MemoryContext memory;
	MemoryContext caller;
	RpWritersWait wait = {0};

	if (!closure_send(lock, tables))
		return;
	memory = AllocSetContextCreate(CurrentMemoryContext, "replp2p lock", ALLOCSET_DEFAULT_SIZES);
	caller = MemoryContextSwitchTo(memory);
	while (!confirmations_look(lock, tables))
	{
		/* to go on would lose the rows that the lock is meant to protect */
		if (!rp_writers_pause(lock->node, &wait))
			ereport(ERROR, errcode(ERRCODE_T_R_DEADLOCK_DETECTED), errmsg("deadlock detected"),
					errdetail("The lock on table \"%s\" waits for the changes of other nodes. One "
							  "of them waits for a lock that this transaction has taken before.",
							  get_rel_name(linitial_oid(tables))),
					errhint("Run the transaction again. To avoid this, lock the table first."));
		MemoryContextReset(memory);
	}
	rp_writers_wait_end(&wait);
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(memory);
	/* the gate may still have a table for the transaction before ours */
	if (has_timeout(lock))
		rp_closure_gate_await(lock->node);
}

/* Return the slots of the members that can write, and are worth waiting for. */
static List *
awaited_members(RpNode *node)
{
	int64 now_us = rp_monotonic_us();
	List *slots = NIL;
	ListCell *cell;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		const RpMember *member = &node->members[slot];

		if (member->status == RP_MEMBER_ADMITTED && member->role != RP_ROLE_RELAY &&
			!member->paused && node->contacts->members[slot].heard_phase != P2P_PHASE_JOINING &&
			now_us >= node->closure->unanswered[slot].skipped_until_us)
			slots = lappend_oid(slots, slot);
	}
	LWLockRelease(&node->lock);
	foreach(cell, slots)
	{
		if (rp_member_is_silent(node, (int) lfirst_oid(cell), rp_dead_after_s * USECS_PER_SEC))
			slots = foreach_delete_current(slots, cell);
	}
	return slots;
}

/* Return whether the transaction has its tables now. */
static bool
confirmations_look(const RpGroupLock *lock, const List *tables)
{
	const List *closures = rp_closures_read(lock->node);
	const List *own = rp_own_closures(closures, tables);
	const List *waits = rp_waits_reported(lock->node);
	bool is_done = true;
	bool is_queued = false;
	const ListCell *member;
	const ListCell *cell;

	foreach(cell, own)
		is_done &= rp_closure_is_due(lfirst(cell), closures);
	foreach(member, awaited_members(lock->node))
	{
		int slot = (int) lfirst_oid(member);
		bool is_missing = false;
		bool has_answered = true;

		foreach(cell, own)
		{
			const RpClosure *closure = lfirst(cell);

			if (rp_slots_has(&closure->confirmed, slot))
				continue;
			is_missing = true;
			has_answered &= rp_waits_include(waits, closure->key, slot);
		}
		is_queued |= is_missing && has_answered;
		is_done &= !(member_is_awaited(lock->node, slot, has_answered) && is_missing);
	}
	if (!is_done)
		timeout_check(lock, linitial_oid(tables), is_queued);
	return is_done;
}

/* Count the time for which a member that is alive does not answer. Return false if that is over. */
static bool
member_is_awaited(RpNode *node, int slot, bool has_answered)
{
	RpUnanswered *member = &node->closure->unanswered[slot];
	bool is_absent = rp_absent_members(node, list_make1_oid(slot)) != NIL;
	uint64 incarnation = node->members[slot].incarnation.id;
	int64 now_us = rp_monotonic_us();
	bool is_over;

	LWLockAcquire(&node->closure->lock, LW_EXCLUSIVE);
	if (has_answered || is_absent || incarnation != member->incarnation)
		member->waited_us = 0;
	else
		member->waited_us += Min(Max(now_us - member->counted_us, 0), LONGEST_LOOK_US);
	member->incarnation = incarnation;
	member->counted_us = now_us;
	if ((is_over = member->waited_us >= patience_us()))
		*member = (RpUnanswered) {.skipped_until_us = now_us + SKIPPED_US,
								  .skipped_by = rp_own_closure_owner()};
	LWLockRelease(&node->closure->lock);
	if (is_over)
		ereport(LOG, errmsg("locks of tables go on without the latest rows of member %s",
							rp_members_quoted(node, list_make1_oid(slot))));
	return !is_over;
}

/* is_queued: a member has said that another transaction is in the way. */
static void
timeout_check(const RpGroupLock *lock, Oid table, bool is_queued)
{
	if (!has_timeout(lock) || rp_monotonic_us() < timeout_us(lock, is_queued))
		return;
	ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
			lock->is_nowait
				? errmsg("could not obtain lock on relation \"%s\"", get_rel_name(table))
				: errmsg("canceling statement due to lock timeout"),
			is_queued ? errdetail("A transaction of the group has locked or written a table.")
					  : errdetail("Not all members have answered in time."),
			errhint("Run the transaction again. If this continues, see replp2p.health()."));
}
