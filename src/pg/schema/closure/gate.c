/*
 * gate.c
 *	  The process that lets the writers of closed tables wait.
 *
 * A writer must wait before the server parses its statement, because the table gets other columns.
 * Only a lock of the server can do that, and it also obeys lock_timeout. Apply cannot keep such a
 * lock, since each abort releases it. So the gate holds it, as a member of the lock group of apply.
 * Its locks then do not stop apply, which even goes ahead of the waiting writers.
 *
 * A writer may have taken another lock before, which apply needs. That is a deadlock. The server
 * would always choose apply as its victim, because that waits last. So we fail the writer.
 *
 * If apply keeps failing for another reason than a lock, the gate releases the tables, because an
 * operator or an index build may need them. No rule depends on the gate: without it, writers fail
 * (confirm.c).
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/lmgr.h"
#include "storage/proc.h"
#include "storage/procarray.h"
#include "utils/memutils.h"

#include "node/progress/apply_status.h"
#include "node/subjects/closure_state.h"
#include "node/workers/worker.h"
#include "query/blocking.h"
#include "schema/closure/closed_tables.h"
#include "schema/closure/gate.h"
#include "server/callbacks.h"
#include "server/lock_queue.h"
#include "support/attempt.h"
#include "support/monotonic.h"
#include "support/wait.h"
#include "wal/barrier.h"

/* The time between two looks at apply. It is shorter than apply waits for a lock. */
#define LOOK_MS 50
/* A step reads all closed tables, so the pause after it grows with their number. */
#define TABLES_PER_MS 4
/* Apply counts as stuck if it pauses for so long after an error. */
#define STUCK_US (3 * USECS_PER_SEC / 2)
/* The gate stays for so long without a closed table, because migrations come in series. */
#define LINGER_US (2 * USECS_PER_SEC)
/* The longest chain of waiting processes that is followed. */
#define MAX_CHAIN 4

static List *held = NIL; /* the tables that the gate has locked; in TopMemoryContext */
static BackgroundWorkerHandle *gate = NULL; /* in the apply worker */

static bool gate_step(RpNode *node);
static bool apply_is_stuck(RpNode *node);
static bool tables_hold(const List *tables);
static void blockers_fail(pid_t apply, pid_t waiting, int depth);

static pid_t
apply_pid(RpNode *node)
{
	return ((volatile RpNode *) node)->workers[RP_WORKER_APPLY].pid;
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
	/* autovacuum gives way after deadlock_timeout. Apply must not queue behind us much longer */
	rp_waits_limit(DeadlockTimeout + RP_LOCK_TIMEOUT_MS, 0);
	until_us = rp_monotonic_us() + LINGER_US;
	ConditionVariablePrepareToSleep(&node->closure->changed_cv);
	while (apply_pid(node) == (pid_t) apply && rp_monotonic_us() < until_us)
	{
		if (gate_step(node))
			until_us = rp_monotonic_us() + LINGER_US;
		(void) rp_sleep_on(&node->closure->changed_cv, RP_NO_DEADLINE,
						   LOOK_MS + list_length(held) / TABLES_PER_MS, RP_WAIT_APPLIED);
	}
	proc_exit(0);
}

/* Lock the closed tables, and release the others. Return whether any table is closed. */
static bool
gate_step(RpNode *node)
{
	static uint64 last_wanted = 0;
	RpClosureState *closure = node->closure;
	uint64 wanted = pg_atomic_read_u64(&closure->wanted);
	const List *tables;

	StartTransactionCommand();
	tables = rp_closed_tables(RP_CLOSED_ELSEWHERE);
	/* a table may have been opened and closed again. Its writers have their turn in between */
	if (wanted != last_wanted && held != NIL)
	{
		const List *opened = list_difference_oid(held, rp_closed_tables(RP_CLOSED_ENFORCED));

		(void) tables_hold(list_difference_oid(held, opened));
	}
	last_wanted = wanted;
	closure->apply_is_stuck = apply_is_stuck(node) && tables != NIL;
	/* a precaution lapses first, or else its writers would fail */
	if (closure->apply_is_stuck)
		(void) tables_hold(rp_closed_tables(RP_CLOSED_CAUTIOUSLY));
	else if (tables_hold(tables) && pg_atomic_exchange_u64(&closure->locked, wanted) != wanted)
		rp_worker_wake(node, RP_WORKER_APPLY);
	CommitTransactionCommand();
	return tables != NIL;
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

/* Callback of rp_attempt_any(). The abort of a subtransaction keeps the locks of the session. */
static void
table_lock(void *id)
{
	LockRelationIdForSession(id, ShareLock);
}

/* Lock exactly these tables. Returns false after a timeout. */
static bool
tables_hold(const List *tables)
{
	const ListCell *cell;

	if (equal(held, tables))
		return true;
	foreach(cell, list_difference_oid(held, tables))
	{
		UnlockRelationIdForSession(&(LockRelId) {lfirst_oid(cell), MyDatabaseId}, ShareLock);
		held = list_delete_oid(held, lfirst_oid(cell));
	}
	foreach(cell, list_difference_oid(tables, held))
	{
		MemoryContext old;

		if (rp_attempt_any(table_lock, &(LockRelId) {lfirst_oid(cell), MyDatabaseId}) != NULL)
			return false;
		old = MemoryContextSwitchTo(TopMemoryContext);
		held = lappend_oid(held, lfirst_oid(cell));
		MemoryContextSwitchTo(old);
	}
	return true;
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
rp_closure_gate_is_ready(RpNode *node)
{
	pid_t pid;

	if (gate != NULL && GetBackgroundWorkerPid(gate, &pid) != BGWH_STOPPED)
		return pg_atomic_read_u64(&node->closure->locked) ==
			   pg_atomic_read_u64(&node->closure->wanted);
	if (gate != NULL)
		pfree(gate);
	gate = NULL;
	node->closure->apply_is_stuck = false;
	BecomeLockGroupLeader();
	rp_before_exit(gate_end, 0);
	if (!rp_worker_start(node->dboid, "gate", "rp_closure_gate_main", MyProcPid, &gate))
		rp_worker_slot_warn("gate");
	rp_worker_wake(node, RP_WORKER_GOSSIP);
	return gate == NULL;
}

/* Apply would not even wait for such a writer, so rp_closure_gate_watch() cannot find it. */
void
rp_closure_gate_overtake(RpNode *node)
{
	const List *closed;
	const List *upgraded;
	const ListCell *cell;

	if (pg_atomic_read_u32(&node->closure->are_none) != 0)
		return;
	closed = rp_closed_tables(RP_CLOSED_ELSEWHERE);
	upgraded = closed != NIL ? rp_lock_upgraded_tables() : NIL;
	foreach(cell, closed)
	{
		/* at once, or else the writers would be back */
		if (list_member_oid(upgraded, lfirst_oid(cell)) && rp_lock_upgrades_fail(lfirst_oid(cell)))
			LockRelationOid(lfirst_oid(cell), AccessExclusiveLock);
	}
}

int64
rp_closure_gate_watch(RpNode *node)
{
	static int64 due_us = 0;
	pid_t apply = apply_pid(node);

	if (pg_atomic_read_u32(&node->closure->are_none) != 0 || apply == 0)
		return RP_NO_DEADLINE;
	if (rp_monotonic_us() >= due_us)
	{
		blockers_fail(apply, apply, 0);
		due_us = rp_monotonic_us() + LOOK_MS * INT64CONST(1000);
	}
	return due_us;
}

/* Follow the processes that block one. The server gives a lock group the PID of its leader. */
static void
blockers_fail(pid_t apply, pid_t waiting, int depth)
{
	pid_t pids[RP_BLOCKING_MAX];

	for (int n = rp_blocking_pids(waiting, pids); n > 0; n--)
	{
		if (pids[n - 1] != apply && !rp_lock_wait_fail(pids[n - 1], apply) && depth < MAX_CHAIN)
			blockers_fail(apply, pids[n - 1], depth + 1);
	}
}
