/*
 * deadlock.c
 *	  Finds the deadlocks that involve closed tables, and so more than one node.
 *
 * A session waits for another node in two ways: at the gate, for a table that is closed there, or
 * for the confirmations of a closure of its own. Either way it waits for the owner of a closure.
 * So a cycle across nodes is a cycle of owners, and each node finds the edges that run through its
 * own locks. An owner waits for another one
 *
 *	  - if its closure is later in the queue. Every node knows these edges;
 *	  - on its own node, if its session waits for a lock, and the chain of blockers leads to a
 *		session that waits for the other owner;
 *	  - on a member, if such a chain begins with a session that keeps the gate from locking a table.
 *
 * For example, X on a inserts into orders, and Y on b into items. Then X locks items, and Y locks
 * orders. Node b finds that X waits for Y, and node a finds that Y waits for X. Both report that
 * (waits.c). The victim is the youngest owner of the cycle. Its node fails it when the cycle has
 * lasted for deadlock_timeout.
 *
 * Two kinds of cycles need no report, and their victim is a writer that waits at the gate. One runs
 * through a single owner. The other runs through apply, which brings the messages that would end
 * the wait. The server would always choose apply as the victim, because that waits last. A session
 * that waits for confirmations looks for itself whether it blocks apply (writers.c).
 *
 * Called by gossip/gossip.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "common/hashfn.h"
#include "storage/proc.h"

#include "node/status/protocol.h"
#include "node/subjects/schema_state.h"
#include "query/blocking.h"
#include "schema/closure/closed_tables.h"
#include "schema/closure/deadlock.h"
#include "schema/closure/waits.h"
#include "schema/closure/writers.h"
#include "server/lock_queue.h"
#include "support/monotonic.h"
#include "support/own_lock.h"
#include "support/wait.h"

/* The time between two looks. It is shorter than apply waits for a lock. */
#define LOOK_US 100000
/* Only a closure that was there at the last look counts. That look remembers so many. */
#define MAX_REMEMBERED 1024

/* One look. */
typedef struct Look
{
	RpNode *node;
	pid_t apply; /* the server gives its PID to the gate, too */
	const List *closures;
	const LockData *locks;
	List *waits; /* RpClosureWait *: first those of this node, then all */
} Look;

static List *lasting_closures(const List *closures);
static void unconfirmed_follow(Look *look, const RpClosure *closure);
static void chain_follow(Look *look, uint64 owner, List *pids);
static pid_t session_of(const Look *look, const RpClosure *closure);
static bool awaits_members(const Look *look, pid_t pid);
static void waits_report(const Look *look);
static void queue_add(Look *look);
static void victim_choose(const Look *look);

int64
rp_closure_deadlocks_watch(RpNode *node)
{
	static int64 due_us = 0;
	MemoryContext caller = CurrentMemoryContext;
	Look look = {node, rp_apply_pid(node)};
	const ListCell *cell;

	if (pg_atomic_read_u32(&node->closure->are_none) != 0 &&
		pg_atomic_read_u32(&node->closure->are_open) != 0)
		return RP_NO_DEADLINE;
	if (!node->schema->is_voting)
		return RP_NO_DEADLINE;
	if (rp_monotonic_us() < due_us)
		return due_us;
	StartTransactionCommand();
	foreach(cell, rp_apply_blockers(node))
		(void) rp_lock_wait_fail(lfirst_int(cell), look.apply);
	look.closures = lasting_closures(rp_closures_read(node));
	look.locks = look.closures != NIL ? GetLockStatusData() : NULL;
	foreach(cell, look.closures)
	{
		const RpClosure *closure = lfirst(cell);
		pid_t session = session_of(&look, closure);

		if (rp_closure_is_unconfirmed(closure))
			unconfirmed_follow(&look, closure);
		else if (session != 0 && !awaits_members(&look, session))
			chain_follow(&look, closure->label.owner, list_make1_int(session));
	}
	if (rp_protocol_group(node) >= P2P_PROTOCOL_LOCKS)
	{
		waits_report(&look);
		look.waits = list_concat(look.waits, rp_waits_reported(node));
		queue_add(&look);
		victim_choose(&look);
	}
	CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
	return due_us = rp_monotonic_us() + LOOK_US;
}

/* Return the closures that the last call has had, too. Most closures end before they count. */
static List *
lasting_closures(const List *closures)
{
	static uint64 keys[MAX_REMEMBERED];
	static int nkeys = 0;
	List *lasting = NIL;
	const ListCell *cell;

	foreach(cell, closures)
	{
		bool is_known = foreach_current_index(cell) >= MAX_REMEMBERED;

		for (int i = 0; i < nkeys && !is_known; i++)
			is_known = keys[i] == ((const RpClosure *) lfirst(cell))->key;
		if (is_known)
			lasting = lappend(lasting, lfirst(cell));
	}
	for (nkeys = 0; nkeys < Min(list_length(closures), MAX_REMEMBERED); nkeys++)
		keys[nkeys] = ((const RpClosure *) list_nth(closures, nkeys))->key;
	return lasting;
}

static void
wait_add(Look *look, uint64 waiting, uint64 awaited)
{
	look->waits = lappend(look->waits, palloc_object(RpClosureWait));
	*(RpClosureWait *) llast(look->waits) = (RpClosureWait) {waiting, awaited};
}

/* Note that a closure of another node waits here, and follow the sessions that keep the gate out.
 */
static void
unconfirmed_follow(Look *look, const RpClosure *closure)
{
	const LockData *all = look->locks;
	List *pids = NIL;

	/* without apply, this node would never confirm, and counts as behind */
	if (look->apply != 0)
		wait_add(look, closure->key, 0);
	if (!rp_closure_is_due(closure, look->closures))
		return;
	for (const LockInstanceData *lock = all->locks; lock < all->locks + all->nelements; lock++)
	{
		if (rp_closure_has_table(closure, rp_lock_table(lock)) && lock->leaderPid != look->apply &&
			rp_lock_conflicts(lock, ShareLock) && !rp_lock_is_behind_group(all, lock, look->apply))
			pids = list_append_unique_int(pids, lock->pid);
	}
	chain_follow(look, closure->label.owner, pids);
}

/* Return the table for which a process waits at the gate, or InvalidOid. */
static Oid
gate_awaited_by(const Look *look, pid_t pid)
{
	const LockData *all = look->locks;

	for (const LockInstanceData *lock = all->locks; lock < all->locks + all->nelements; lock++)
	{
		if (lock->pid == pid && rp_lock_is_behind_group(all, lock, look->apply))
			return rp_lock_table(lock);
	}
	return InvalidOid;
}

/* Add the owners for which some processes wait, directly or not, and which hold up `owner`. */
static void
chain_follow(Look *look, uint64 owner, List *pids)
{
	const ListCell *process;
	const ListCell *cell;

	foreach(process, rp_blocking_chain(pids, look->apply))
	{
		pid_t pid = lfirst_int(process);
		Oid table = gate_awaited_by(look, pid);
		bool is_closing = awaits_members(look, pid);

		foreach(cell, OidIsValid(table) || is_closing ? look->closures : NIL)
		{
			const RpClosure *other = lfirst(cell);

			if (is_closing ? session_of(look, other) != pid
						   : other->slot == RP_SELF || !rp_closure_has_table(other, table) ||
								 !(other->is_enforced || rp_closure_is_due(other, look->closures)))
				continue;
			if (other->label.owner != owner)
				wait_add(look, owner, other->label.owner);
			else if (!is_closing)
				(void) rp_lock_wait_fail(pid, look->apply);
		}
	}
}

/* Return a process that holds one of our locks in the shared mode, and is `pid` unless that is 0.
 */
static pid_t
holder_find(const Look *look, RpOwnLock lock, uint32 id, pid_t pid)
{
	const LockData *all = look->locks;
	LOCKTAG tag = rp_own_lock_tag(lock, id);

	for (const LockInstanceData *held = all->locks; held < all->locks + all->nelements; held++)
	{
		if ((pid == 0 || held->pid == pid) && (held->holdMask & LOCKBIT_ON(RP_SHARED)) != 0 &&
			memcmp(&held->locktag, &tag, sizeof(tag)) == 0)
			return held->pid;
	}
	return 0;
}

/* Return the session of this node that relies on a closure, or 0. */
static pid_t
session_of(const Look *look, const RpClosure *closure)
{
	return closure->slot == RP_SELF ? holder_find(look, RP_LOCK_CLOSURE, closure->label.id, 0) : 0;
}

static bool
awaits_members(const Look *look, pid_t pid)
{
	return pid != 0 && holder_find(look, RP_LOCK_CONFIRMATIONS, 0, pid) != 0;
}

/* Send the waits of this node if they have changed, or would soon be forgotten. */
static void
waits_report(const Look *look)
{
	static uint64 sent_hash = 0;
	static int64 sent_us = 0;
	uint64 hash = 0;
	const ListCell *cell;

	foreach(cell, look->waits)
	{
		const RpClosureWait *wait = lfirst(cell);

		hash += hash_combine64(wait->waiting, wait->awaited);
	}
	if (hash == sent_hash && (hash == 0 || rp_monotonic_us() - sent_us < RP_WAITS_REPEAT_US))
		return;
	rp_closed_tables_report(rp_waits_texts(look->waits));
	sent_hash = hash;
	sent_us = rp_monotonic_us();
}

/* Add the edges of the queue. A member can also hold a closure back for its writers (gate.c). */
static void
queue_add(Look *look)
{
	const ListCell *cell;
	const ListCell *earlier;

	foreach(cell, look->closures)
	{
		const RpClosure *closure = lfirst(cell);
		bool is_held_back =
			!closure->label.overtakes && rp_waits_include(look->waits, closure->key, -1);

		foreach(earlier, look->closures)
		{
			if (rp_closure_awaits(closure, lfirst(earlier)) ||
				(is_held_back && rp_closure_follows(closure, lfirst(earlier))))
				wait_add(look, closure->label.owner, ((RpClosure *) lfirst(earlier))->label.owner);
		}
	}
}

/* Return whether an owner waits for itself, through older owners only. */
static bool
is_youngest_of_cycle(const Look *look, uint64 owner)
{
	uint64 *reached = palloc_array(uint64, list_length(look->waits) + 1);
	int n = 1;
	const ListCell *cell;

	reached[0] = owner;
	for (int i = 0; i < n; i++)
	{
		foreach(cell, look->waits)
		{
			const RpClosureWait *wait = lfirst(cell);
			int at = 0;

			if (wait->waiting != reached[i] || wait->awaited == 0 || wait->awaited > owner)
				continue;
			if (wait->awaited == owner)
				return true;
			while (at < n && reached[at] != wait->awaited)
				at++;
			if (at == n)
				reached[n++] = wait->awaited;
		}
	}
	return false;
}

/* Fail one victim, if that is a transaction of this node. Reports are late, so be patient. */
static void
victim_choose(const Look *look)
{
	static uint64 suspect = 0;
	static int64 since_us = 0;
	const RpClosure *victim = NULL;
	const ListCell *cell;
	pid_t session;

	foreach(cell, look->waits != NIL ? look->closures : NIL)
	{
		const RpClosure *closure = lfirst(cell);

		if ((victim == NULL || closure->label.owner == suspect) && session_of(look, closure) != 0 &&
			is_youngest_of_cycle(look, closure->label.owner))
			victim = closure;
	}
	if (victim == NULL || victim->label.owner != suspect)
	{
		suspect = victim != NULL ? victim->label.owner : 0;
		since_us = rp_monotonic_us();
		return;
	}
	if (rp_monotonic_us() - since_us < DeadlockTimeout * INT64CONST(1000))
		return;
	if (awaits_members(look, session = session_of(look, victim)))
		pg_atomic_write_u64(&look->node->closure->victim, suspect);
	else
		rp_lock_wait_end(look->locks, session);
	suspect = 0;
}
