/*
 * gate.c
 *	  The process that lets the writers of closed tables wait.
 *
 * A writer must wait before the server parses its statement, because the table gets other columns.
 * Only a lock of the server can do that, and it also obeys lock_timeout. Apply cannot keep such a
 * lock, since each abort releases it. So the gate holds it, as a member of the lock group of apply.
 * Its locks then do not stop apply, which even goes ahead of the waiting writers.
 *
 * A writer may have taken another lock before, which apply needs. That is a deadlock, in which the
 * writer fails (deadlock.c).
 *
 * A process waits for one lock at a time, and a table with a long transaction must not hold up the
 * closures of other tables. So the gate queues only briefly. After a timeout, it waits outside of
 * the queue until the transactions that had the table have ended. If others have come meanwhile,
 * the next attempt is longer. So it gets even a table that is never idle.
 *
 * Closures of one table can follow each other without a gap. So a closure does not get a table that
 * the gate has locked for an earlier one, if writers wait for it. They go first, as on one server.
 *
 * If apply keeps failing for another reason than a lock, the gate releases the tables, because an
 * operator or an index build may need them. No rule depends on the gate: without it, writers fail
 * (confirm.c).
 */
#include "postgres.h"

#include <signal.h>

#include "access/xact.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/lmgr.h"
#include "storage/proc.h"
#include "storage/procarray.h"
#include "utils/hsearch.h"
#include "utils/memutils.h"

#include "node/progress/apply_status.h"
#include "node/workers/worker.h"
#include "schema/closure/gate.h"
#include "schema/closure/writers.h"
#include "server/callbacks.h"
#include "server/lock_queue.h"
#include "support/attempt.h"
#include "support/monotonic.h"
#include "support/wait.h"
#include "wal/barrier.h"

/* The time between two steps, if nothing has changed; and while a table is in use. */
#define LOOK_MS 50
#define RETRY_MS 5
/* A step reads all closed tables, so the pause after it grows with their number. */
#define TABLES_PER_MS 4
/* Apply counts as stuck if it pauses for so long after an error. */
#define STUCK_US (3 * USECS_PER_SEC / 2)
/* The gate stays for so long without a closed table, because migrations come in series. */
#define LINGER_US (2 * USECS_PER_SEC)
/* The first attempt to lock a table, the factor by which further ones grow, and the longest one. */
#define FIRST_ATTEMPT_MS 25
#define ATTEMPT_FACTOR 4
#define LONGEST_ATTEMPT_MS 30000
/* A worker gives way only to a process in the queue. The gate queues for one at this interval. */
#define WORKER_INTERVAL_US (5 * USECS_PER_SEC)
/* The longest time for which a session waits until the gate has released a table. */
#define RELEASE_US USECS_PER_SEC

/* A table that the gate has locked, or has tried to lock. */
typedef struct Table
{
	Oid oid;
	bool is_wanted; /* in this step */
	bool is_held;
	int attempt_ms;
	int64 queued_for_worker_us;
	int nblockers;
	VirtualTransactionId *blockers; /* had it after the last attempt; in TopMemoryContext */
} Table;

static HTAB *tables = NULL;  /* of Table */
static List *admitted = NIL; /* uint64 *: keys of the closures that may have their tables */
static MemoryContext admitted_memory = NULL;
static BackgroundWorkerHandle *gate = NULL; /* in the apply worker */

static bool gate_step(RpNode *node, bool *is_blocked);
static bool apply_is_stuck(RpNode *node);
static void tables_release(const List *kept);
static bool lets_writers_go_first(const RpClosure *closure, const List *closures);
static bool tables_hold(const RpClosure *closure);
static void ready_publish(RpNode *node, const List *ready);

/* Exit callback. */
static void
gate_leave(int code, Datum node)
{
	((RpNode *) DatumGetPointer(node))->closure->gate_has_locks = false;
	ready_publish((RpNode *) DatumGetPointer(node), NIL);
}

void
rp_closure_gate_main(Datum dboid)
{
	uint32 apply;
	PGPROC *leader;
	RpNode *node;
	int64 until_us;

	/* a process must join a lock group before it takes any lock */
	memcpy(&apply, MyBgworkerEntry->bgw_extra, sizeof(apply));
	leader = BackendPidGetProc((int) apply);
	if (leader == NULL || !BecomeLockGroupMember(leader, (int) apply))
		proc_exit(0);
	node = rp_worker_open_helper(DatumGetObjectId(dboid), "gate");
	rp_before_exit(gate_leave, PointerGetDatum(node));
	tables = hash_create("replp2p gate", 64,
						 &(HASHCTL) {.keysize = sizeof(Oid), .entrysize = sizeof(Table)},
						 HASH_ELEM | HASH_BLOBS);
	admitted_memory = AllocSetContextCreate(TopMemoryContext, "replp2p gate", ALLOCSET_SMALL_SIZES);
	until_us = rp_monotonic_us() + LINGER_US;
	while (rp_apply_pid(node) == (pid_t) apply && rp_monotonic_us() < until_us)
	{
		uint64 wanted = pg_atomic_read_u64(&node->closure->wanted);
		bool is_blocked = false;
		int64 due_us;

		if (gate_step(node, &is_blocked))
			until_us = rp_monotonic_us() + LINGER_US;
		due_us = rp_monotonic_us() + ((is_blocked ? RETRY_MS : LOOK_MS) +
									  hash_get_num_entries(tables) / TABLES_PER_MS) *
										 INT64CONST(1000);
		while (pg_atomic_read_u64(&node->closure->wanted) == wanted &&
			   rp_sleep_on(&node->closure->changed_cv, due_us, LOOK_MS, RP_WAIT_APPLIED))
			;
		ConditionVariableCancelSleep();
	}
	proc_exit(0);
}

static bool
was_admitted(const RpClosure *closure)
{
	const ListCell *cell;

	foreach(cell, admitted)
	{
		if (*(const uint64 *) lfirst(cell) == closure->key)
			return true;
	}
	return false;
}

static void
admitted_remember(const List *closures)
{
	MemoryContext caller;
	const ListCell *cell;

	MemoryContextReset(admitted_memory);
	caller = MemoryContextSwitchTo(admitted_memory);
	admitted = NIL;
	foreach(cell, closures)
	{
		admitted = lappend(admitted, palloc_object(uint64));
		*(uint64 *) llast(admitted) = ((const RpClosure *) lfirst(cell))->key;
	}
	MemoryContextSwitchTo(caller);
}

/* Lock the closed tables, and release the others. Return whether another node has a closure. */
static bool
gate_step(RpNode *node, bool *is_blocked)
{
	RpClosureState *state = node->closure;
	uint64 wanted = pg_atomic_read_u64(&state->wanted);
	bool is_stuck = apply_is_stuck(node);
	bool has_any = false;
	const List *closures;
	List *kept = NIL;
	List *fresh = NIL;
	List *ready = NIL;
	const ListCell *cell;

	StartTransactionCommand();
	closures = rp_closures_read(node);
	foreach(cell, closures)
	{
		RpClosure *closure = lfirst(cell);

		has_any |= closure->slot != RP_SELF;
		/* a precaution lapses first, or else its writers would fail */
		if (closure->slot == RP_SELF || (is_stuck && closure->label.kind == RP_CLOSURE_STRICT) ||
			!(closure->is_enforced || rp_closure_is_due(closure, closures)))
			continue;
		if (closure->is_enforced || was_admitted(closure))
			kept = lappend(kept, closure);
		else
			fresh = lappend(fresh, closure);
	}
	state->apply_is_stuck = is_stuck && has_any;
	tables_release(kept);
	state->gate_has_locks = kept != NIL || fresh != NIL;
	if (pg_atomic_exchange_u64(&state->followed, wanted) != wanted)
		ConditionVariableBroadcast(&state->changed_cv);
	foreach(cell, fresh)
	{
		if (!lets_writers_go_first(lfirst(cell), closures))
			kept = lappend(kept, lfirst(cell));
	}
	admitted_remember(kept);
	foreach(cell, kept)
	{
		if (!tables_hold(lfirst(cell)))
			*is_blocked = true;
		else if (!is_stuck && rp_closure_is_unconfirmed(lfirst(cell)))
			ready = lappend(ready, lfirst(cell));
	}
	ready_publish(node, ready);
	CommitTransactionCommand();
	return has_any;
}

/* Return whether a transaction has failed several times, and is still not applied. */
static bool
apply_is_stuck(RpNode *node)
{
	static int64 pauses_since_us = 0;
	static bool is_stuck = false;
	bool has_failed = false;
	bool pauses = false;

	LWLockAcquire(&node->applying->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		const RpOriginStatus *origin = &node->applying->origins[slot];

		/* on one server, writers also queue behind a command that waits for a lock */
		if (origin->blocked_us != 0)
			continue;
		has_failed |= origin->error.message[0] != '\0';
		pauses |= origin->state == RP_APPLY_ERROR;
	}
	LWLockRelease(&node->applying->lock);
	if (!pauses || pauses_since_us == 0)
		pauses_since_us = rp_monotonic_us();
	is_stuck = has_failed && (is_stuck || rp_monotonic_us() - pauses_since_us > STUCK_US);
	return is_stuck;
}

/* Release all tables but those of some closures. */
static void
tables_release(const List *kept)
{
	HASH_SEQ_STATUS scan;
	Table *table;
	const ListCell *cell;
	const ListCell *oid;

	foreach(cell, kept)
	{
		foreach(oid, ((const RpClosure *) lfirst(cell))->tables)
		{
			if ((table = hash_search(tables, &lfirst_oid(oid), HASH_FIND, NULL)) != NULL)
				table->is_wanted = true;
		}
	}
	hash_seq_init(&scan, tables);
	while ((table = hash_seq_search(&scan)) != NULL)
	{
		if (table->is_wanted)
		{
			table->is_wanted = false;
			continue;
		}
		if (table->is_held)
			UnlockRelationIdForSession(&(LockRelId) {table->oid, MyDatabaseId}, ShareLock);
		if (table->blockers != NULL)
			pfree(table->blockers);
		(void) hash_search(tables, &table->oid, HASH_REMOVE, NULL);
	}
}

static bool
lets_writers_go_first(const RpClosure *closure, const List *closures)
{
	bool follows = false;
	const ListCell *cell;

	foreach(cell, closure->label.overtakes ? NIL : closures)
		follows |= rp_closure_follows(closure, lfirst(cell));
	foreach(cell, follows ? closure->tables : NIL)
	{
		const Table *table = hash_search(tables, &lfirst_oid(cell), HASH_FIND, NULL);
		LOCKTAG tag;

		SET_LOCKTAG_RELATION(tag, MyDatabaseId, lfirst_oid(cell));
		if (table != NULL && table->is_held && LockHasWaiters(&tag, ShareLock, true))
			return true;
	}
	return false;
}

/* Return the transactions whose locks keep the gate out of a table. */
static VirtualTransactionId *
blockers_find(const Table *table, int *n)
{
	LOCKTAG tag;

	SET_LOCKTAG_RELATION(tag, MyDatabaseId, table->oid);
	return GetLockConflicts(&tag, ShareLock, n);
}

static bool
has_old_blocker(const Table *table)
{
	int n = 0;
	const VirtualTransactionId *now = table->nblockers > 0 ? blockers_find(table, &n) : NULL;

	for (int i = 0; i < n; i++)
	{
		for (int j = 0; j < table->nblockers; j++)
		{
			if (VirtualTransactionIdEquals(now[i], table->blockers[j]))
				return true;
		}
	}
	return false;
}

/* Callback of rp_attempt_any(). The abort of a subtransaction keeps the locks of the session. */
static void
table_lock(void *id)
{
	LockRelationIdForSession(id, ShareLock);
}

static void
table_attempt(Table *table, int timeout_ms)
{
	const VirtualTransactionId *now;

	rp_waits_limit(timeout_ms, 0);
	table->is_held = rp_attempt_any(table_lock, &(LockRelId) {table->oid, MyDatabaseId}) == NULL;
	rp_waits_limit(0, 0);
	if (table->is_held)
		return;
	if (table->blockers != NULL)
		pfree(table->blockers);
	now = blockers_find(table, &table->nblockers);
	table->blockers = MemoryContextAlloc(TopMemoryContext, table->nblockers * sizeof(*now));
	memcpy(table->blockers, now, table->nblockers * sizeof(*now));
}

/*
 * Queue for a table that workers have. Autovacuum gives way after deadlock_timeout. The build of an
 * index ends only for a TRUNCATE, or else frequent locks would keep it from ever finishing.
 */
static void
workers_displace(Table *table, const RpClosure *closure)
{
	const List *workers = rp_lock_holding_workers(table->oid, ShareLock);
	const ListCell *cell;

	foreach(cell, closure->label.truncates ? workers : NIL)
	{
		const char *type = GetBackgroundWorkerTypeByPid(lfirst_int(cell));

		if (type != NULL && strcmp(type, "replp2p schema") == 0)
			(void) kill(lfirst_int(cell), SIGTERM);
	}
	if (workers != NIL)
		table_attempt(table, DeadlockTimeout + RP_LOCK_TIMEOUT_MS);
}

/* Try to lock a table of a closure, unless that is of no use now. */
static void
table_hold(Table *table, const RpClosure *closure)
{
	int64 now_us = rp_monotonic_us();

	if (!has_old_blocker(table))
	{
		if (table->nblockers > 0)
			table->attempt_ms = Min(table->attempt_ms * ATTEMPT_FACTOR, LONGEST_ATTEMPT_MS);
		table_attempt(table, table->attempt_ms);
	}
	else if (now_us - table->queued_for_worker_us >= WORKER_INTERVAL_US)
	{
		table->queued_for_worker_us = now_us;
		workers_displace(table, closure);
	}
}

/* Lock the tables of a closure one after the other, and return whether the gate has them all. */
static bool
tables_hold(const RpClosure *closure)
{
	const ListCell *cell;

	foreach(cell, rp_closures_tables(list_make1(unconstify(RpClosure *, closure))))
	{
		bool is_known;
		Table *table = hash_search(tables, &lfirst_oid(cell), HASH_ENTER, &is_known);

		if (!is_known)
			*table = (Table) {lfirst_oid(cell), .attempt_ms = FIRST_ATTEMPT_MS};
		if (!table->is_held)
			table_hold(table, closure);
		if (!table->is_held)
			return false;
	}
	return true;
}

/* Tell apply which closures it can confirm. */
static void
ready_publish(RpNode *node, const List *ready)
{
	RpClosureState *state = node->closure;
	int n = Min(list_length(ready), RP_READY_CLOSURES);
	bool has_news = false;

	LWLockAcquire(&state->lock, LW_EXCLUSIVE);
	for (int i = 0; i < n; i++)
	{
		uint64 key = ((const RpClosure *) list_nth(ready, i))->key;

		has_news |= i >= state->nready || state->ready[i] != key;
		state->ready[i] = key;
	}
	state->nready = n;
	LWLockRelease(&state->lock);
	if (!has_news)
		return;
	pg_atomic_fetch_add_u64(&state->readied, 1);
	rp_worker_wake(node, RP_WORKER_APPLY);
}

bool
rp_closure_gate_has(RpNode *node, const RpClosure *closure)
{
	bool has = false;

	LWLockAcquire(&node->closure->lock, LW_SHARED);
	for (int i = 0; i < node->closure->nready; i++)
		has |= node->closure->ready[i] == closure->key;
	LWLockRelease(&node->closure->lock);
	return has;
}

void
rp_closure_gate_await(RpNode *node)
{
	RpClosureState *state = node->closure;
	int64 deadline_us = rp_monotonic_us() + RELEASE_US;
	uint64 wanted;

	if (!state->gate_has_locks)
		return;
	rp_closure_gate_notify(node);
	wanted = pg_atomic_read_u64(&state->wanted);
	while (state->gate_has_locks && pg_atomic_read_u64(&state->followed) < wanted &&
		   rp_sleep_on(&state->changed_cv, deadline_us, LOOK_MS, RP_WAIT_SCHEMA_LOCK))
		;
	ConditionVariableCancelSleep();
}

void
rp_closure_gate_notify(RpNode *node)
{
	pg_atomic_fetch_add_u64(&node->closure->wanted, 1);
	ConditionVariableBroadcast(&node->closure->changed_cv);
}

/*
 * Exit callback of apply. The server expects the leader of a lock group to exit last, as in a
 * parallel query.
 */
static void
gate_end(int code, Datum arg)
{
	if (gate == NULL)
		return;
	TerminateBackgroundWorker(gate);
	(void) WaitForBackgroundWorkerShutdown(gate);
}

bool
rp_closure_gate_start(RpNode *node)
{
	pid_t pid;

	if (gate != NULL && GetBackgroundWorkerPid(gate, &pid) != BGWH_STOPPED)
		return true;
	if (gate != NULL)
		pfree(gate);
	gate = NULL;
	node->closure->apply_is_stuck = false;
	BecomeLockGroupLeader();
	rp_before_exit(gate_end, 0);
	if (!rp_worker_start(node->dboid, "gate", "rp_closure_gate_main", MyProcPid, &gate))
		rp_worker_slot_warn("gate");
	return gate != NULL;
}

/* Apply would not even wait for such a writer, so deadlock.c cannot find it. */
void
rp_closure_gate_overtake(RpNode *node, const List *locked)
{
	const List *upgraded =
		locked != NIL && node->closure->gate_has_locks ? rp_lock_upgraded_tables() : NIL;
	const ListCell *cell;

	foreach(cell, locked)
	{
		/* at once, or else the writers would be back */
		if (list_member_oid(upgraded, lfirst_oid(cell)) && rp_lock_upgrades_fail(lfirst_oid(cell)))
			LockRelationOid(lfirst_oid(cell), AccessExclusiveLock);
	}
}

void
rp_closure_gate_overtake_for(RpNode *node, int slot)
{
	List *closures = node->closure->gate_has_locks ? rp_closures_read(node) : NIL;
	ListCell *cell;

	foreach(cell, closures)
	{
		if (((const RpClosure *) lfirst(cell))->slot != slot)
			closures = foreach_delete_current(closures, cell);
	}
	rp_closure_gate_overtake(node, rp_closures_tables(closures));
}
