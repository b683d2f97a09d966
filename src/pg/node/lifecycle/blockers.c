/*
 * blockers.c
 *	  Finds the sessions whose locks block apply or other nodes, and terminates those that are idle.
 *
 * Apply waits for a lock only for a moment. Then it rolls the transaction back, applies
 * transactions of other origins, and retries (apply/apply.c). Another process can identify the lock
 * blocker only while apply is waiting. So the launcher polls until it has found the session.
 *
 * Once other nodes have applied the transaction, everything that they write depends on it. So an
 * idle session that holds a lock would eventually block all changes of all nodes. Such a session is
 * terminated after replp2p.blocker_timeout. A session that is working is only reported, in health()
 * and stat_lag. The same holds for a session that blocks the join of this node, a repair, or the
 * build of an index for which apply waits.
 *
 * A join or rewind keeps its locks for long, and a client locks its tables before any hook can
 * refuse it. So a busy reader of two tables would cause a deadlock in each attempt. Its statement
 * is canceled before the server can choose the worker as the victim.
 *
 * The timeout also applies to a session that has changed the schema and left its transaction open:
 * no other node can change the schema meanwhile (schema/turn). Gossip looks at that session
 * while another node waits.
 *
 * A temporary object can prevent a schema change (schema/run/failure_cause.c). It outlasts
 * transactions, so its session also counts as idle outside of one.
 *
 * Filling a replica (placement/fill.c) can take hours, and keeps the table locked here and on the
 * other node. So the copy is canceled as soon as it blocks a schema change, as autovacuum is, and
 * is retried later.
 */
#include "postgres.h"

#include <signal.h>

#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "utils/backend_status.h"
#include "utils/builtins.h"

#include "node/lifecycle/blockers.h"
#include "node/progress/apply_status.h"
#include "node/subjects/copying.h"
#include "node/subjects/join_progress.h"
#include "node/subjects/repair_state.h"
#include "node/subjects/schema_state.h"
#include "query/blocking.h"
#include "server/callbacks.h"
#include "server/compat_sessions.h"
#include "support/monotonic.h"
#include "support/scratch.h"
#include "support/settings.h"

/* Polling interval until the session is found, and afterwards. */
#define SEARCH_MS 20
#define FOUND_MS 1000
/* Polling interval while a table is copied. It is shorter than apply's lock timeout. */
#define COPY_MS 100
/* Polling interval during a join or repair. It is shorter than their lock timeouts. */
#define WORKER_MS 100
/* For so long after the launcher has canceled clients, a canceled statement counts as one of them.
 */
#define CANCEL_US USECS_PER_SEC
/* Maximum length of a chain of lock waiters that is followed. */
#define MAX_QUEUE 64

static int64 table_copies_watch(RpNode *node);
static int64 apply_watch(RpNode *node);
static int64 join_watch(RpNode *node);
static int64 worker_watch(pid_t worker, const char *work);
static int64 repair_watch(RpNode *node);
static int slot_in_progress(RpNode *node, pid_t *apply, int64 *blocked_us);
static bool any_is_blocked(RpNode *node);
static pid_t first_blocker(pid_t waiting);
static pid_t last_blocker(pid_t waiting);
static const PgBackendStatus *session_find(pid_t pid);
static bool is_idle_in_transaction(const PgBackendStatus *session);
static bool session_read(RpNode *node, pid_t pid, RpBlocker *blocker);
static bool may_terminate(const RpBlocker *blocker, int64 held_up_us);
static void session_terminate(RpNode *node, int slot, const RpBlocker *blocker, int64 blocked_us);

int64
rp_blockers_watch(RpNode *node)
{
	int64 next_us = table_copies_watch(node);
	int64 apply_us = apply_watch(node);
	int64 join_us = rp_status_copies(rp_node_status(node)) ? join_watch(node) : PG_INT64_MAX;
	int64 repair_us = repair_watch(node);

	return Min(Min(next_us, apply_us), Min(join_us, repair_us));
}

int64
rp_blockers_watch_rejoin(void)
{
	return rp_shared->rejoin_pid != 0 ? worker_watch(rp_shared->rejoin_pid, "join") : PG_INT64_MAX;
}

static void
rejoin_end(int code, Datum arg)
{
	if (rp_shared->rejoin_pid == MyProcPid)
		rp_shared->rejoin_pid = 0;
}

void
rp_blockers_rejoin_begin(void)
{
	rp_on_exit(rejoin_end, (Datum) 0);
	rp_shared->rejoin_pid = MyProcPid;
	rp_launcher_wake();
}

pid_t
rp_blocker_of_join(RpNode *node)
{
	pid_t join = ((volatile RpNode *) node)->workers[RP_WORKER_JOIN].pid;

	return join != 0 ? last_blocker(join) : 0;
}

/*
 * Terminate an idle session that blocks a worker. The worker may retry its lock, so only the idle
 * time of the session counts. Returns the result of last_blocker().
 */
static pid_t
worker_unblock(pid_t worker, const char *work)
{
	RpBlocker blocker = {worker != 0 ? last_blocker(worker) : 0};

	if (blocker.pid != 0 && session_read(NULL, blocker.pid, &blocker) &&
		may_terminate(&blocker, GetCurrentTimestamp() - blocker.state_since))
	{
		ereport(LOG,
				errmsg("terminating session with PID %d, which is idle in a transaction and holds "
					   "up a %s",
					   (int) blocker.pid, work),
				errhint("replp2p.blocker_timeout sets after which time this happens."));
		(void) kill(blocker.pid, SIGTERM);
	}
	return blocker.pid;
}

static int64
worker_watch(pid_t worker, const char *work)
{
	(void) worker_unblock(worker, work);
	return rp_monotonic_us() + WORKER_MS * INT64CONST(1000);
}

/* Cancel the clients that block the join worker, and wait for it. */
static int64
join_watch(RpNode *node)
{
	pid_t worker = node->workers[RP_WORKER_JOIN].pid;
	RpScratch scratch = rp_scratch_begin();
	pid_t pids[RP_BLOCKING_MAX];

	for (int n = worker != 0 ? rp_blocking_pids(worker, pids) : 0; n > 0; n--)
	{
		pid_t pid = pids[n - 1];
		const PgBackendStatus *session = pid != 0 ? session_find(pid) : NULL;

		if (session == NULL || session->st_backendType != B_BACKEND ||
			!list_member_int(rp_blocking_chain(list_make1_int(pid), 0), worker))
			continue;
		pg_atomic_write_u64(&node->join->canceled_us, (uint64) rp_monotonic_us());
		(void) kill(pid, SIGINT);
	}
	rp_scratch_end(scratch);
	return worker_watch(worker, "join");
}

/* If a later server ignores these changes, the client gets the error of a cancellation. */
void
rp_blockers_error_explain(ErrorData *error)
{
	RpNode *node = error->sqlerrcode == ERRCODE_QUERY_CANCELED && MyBackendType == B_BACKEND
					   ? rp_node_current()
					   : NULL;

	if (node == NULL ||
		rp_monotonic_us() - (int64) pg_atomic_read_u64(&node->join->canceled_us) > CANCEL_US)
		return;
	error->sqlerrcode = ERRCODE_CANNOT_CONNECT_NOW;
	error->message = pstrdup("cannot use the tables of this node while it replaces them");
	error->hint = pstrdup("Use another node, or wait with replp2p.wait_for_ready().");
}

/* All of these workers count, because the awaited command may wait for one to become free. */
const char *
rp_blockers_builds_wanted(void)
{
	pid_t workers[RP_BLOCKING_MAX];
	const char *cause = "";

	for (int n = rp_blocked_workers(MyDatabaseId, "schema", workers); n > 0; n--)
	{
		pid_t blocker = worker_unblock(workers[n - 1], "schema change");

		if (blocker != 0)
			cause = blocker < 0
						? "; a build waits for a prepared transaction"
						: psprintf("; a build waits for the session with PID %d", (int) blocker);
	}
	return cause;
}

void
rp_blockers_temporary_wanted(pid_t pid, TimestampTz since)
{
	const PgBackendStatus *session = session_find(pid);
	RpBlocker blocker = {pid};

	if (session == NULL)
		return;
	blocker.idle = is_idle_in_transaction(session) ||
				   (session->st_backendType == B_BACKEND && session->st_state == STATE_IDLE);
	blocker.state_since = session->st_state_start_timestamp;
	if (!may_terminate(&blocker, GetCurrentTimestamp() - Max(since, blocker.state_since)))
		return;
	ereport(LOG,
			errmsg("terminating session with PID %d, which is idle, and whose temporary objects "
				   "prevent a schema change of another node",
				   (int) pid),
			errhint("replp2p.blocker_timeout sets after which time this happens."));
	(void) kill(pid, SIGTERM);
}

static int64
repair_watch(RpNode *node)
{
	pid_t pids[RP_BLOCKING_MAX];

	if (!OidIsValid(rp_job_database(&node->repair->job)))
		return PG_INT64_MAX;
	return worker_watch(rp_blocked_workers(node->dboid, "repair", pids) > 0 ? pids[0] : 0,
						"repair");
}

/*
 * Terminate each process that copies a single table and blocks a schema change. Returns the time of
 * the next check.
 */
static int64
table_copies_watch(RpNode *node)
{
	pid_t pids[RP_MAX_COPYING];
	int n = rp_copying_tables(node, pids);

	for (int i = 0; i < n; i++)
	{
		if (!rp_blocking_schema_change(pids[i]))
			continue;
		ereport(LOG,
				errmsg("terminating process with PID %d, which copies a table for which a schema "
					   "change waits",
					   (int) pids[i]),
				errdetail("The copy is made again later."));
		(void) kill(pids[i], SIGTERM);
	}
	return n > 0 ? rp_monotonic_us() + COPY_MS * INT64CONST(1000) : PG_INT64_MAX;
}

/* Find the session for which apply waits. Returns the time of the next check. */
static int64
apply_watch(RpNode *node)
{
	RpBlocker blocker = {0};
	int64 blocked_us = 0;
	pid_t apply;
	int slot;

	if (!any_is_blocked(node))
		return PG_INT64_MAX;
	slot = slot_in_progress(node, &apply, &blocked_us);
	if (slot < 0 || (blocker.pid = last_blocker(apply)) == 0 ||
		!session_read(node, blocker.pid, &blocker))
		return rp_monotonic_us() + SEARCH_MS * INT64CONST(1000);
	blocker.seen_us = rp_monotonic_us();
	LWLockAcquire(&node->applying->lock, LW_EXCLUSIVE);
	node->applying->origins[slot].blocker = blocker;
	LWLockRelease(&node->applying->lock);
	session_terminate(node, slot, &blocker, blocked_us);
	return rp_monotonic_us() + FOUND_MS * INT64CONST(1000);
}

static bool
any_is_blocked(RpNode *node)
{
	bool any = false;

	LWLockAcquire(&node->applying->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
		any |= node->applying->origins[slot].blocked_us != 0;
	LWLockRelease(&node->applying->lock);
	return any;
}

/* Return the blocked origin that apply is trying now, or -1. */
static int
slot_in_progress(RpNode *node, pid_t *apply, int64 *blocked_us)
{
	int found = -1;

	LWLockAcquire(&node->lock, LW_SHARED);
	*apply = node->workers[RP_WORKER_APPLY].pid;
	LWLockRelease(&node->lock);
	LWLockAcquire(&node->applying->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers && found < 0; slot++)
	{
		const RpOriginStatus *applying = &node->applying->origins[slot];

		if (applying->blocked_us == 0 || applying->state != RP_APPLY_APPLYING)
			continue;
		*blocked_us = applying->blocked_us;
		found = slot;
	}
	LWLockRelease(&node->applying->lock);
	return *apply != 0 ? found : -1;
}

/*
 * Return the PID of a process that blocks `waiting` now, -1 for a prepared transaction, or 0 if
 * `waiting` does not wait for a lock.
 */
static pid_t
first_blocker(pid_t waiting)
{
	pid_t pids[RP_BLOCKING_MAX];

	if (rp_blocking_pids(waiting, pids) == 0)
		return 0;
	return pids[0] == 0 ? -1 : pids[0];
}

/*
 * Like first_blocker(), but follow the chain of waiters to its end. Otherwise a client that waits
 * for an idle session would hide that session.
 */
static pid_t
last_blocker(pid_t waiting)
{
	pid_t last = first_blocker(waiting);
	pid_t next;

	/* a cycle is a deadlock, which the server resolves */
	for (int i = 0; i < MAX_QUEUE && last > 0 && (next = first_blocker(last)) != 0; i++)
		last = next;
	return last;
}

/* Return the present status of a session, or NULL if it has exited. */
static const PgBackendStatus *
session_find(pid_t pid)
{
	int n;

	rp_sessions_refresh();
	n = pgstat_fetch_stat_numbackends();
	for (int i = 1; i <= n; i++)
	{
		const PgBackendStatus *session = &rp_session_status(i)->backendStatus;

		if (session->st_procpid == pid)
			return session;
	}
	return NULL;
}

static bool
is_idle_in_transaction(const PgBackendStatus *session)
{
	return session->st_backendType == B_BACKEND &&
		   (session->st_state == STATE_IDLEINTRANSACTION ||
			session->st_state == STATE_IDLEINTRANSACTION_ABORTED);
}

/* Read what the session is doing. Return false if it has exited. */
static bool
session_read(RpNode *node, pid_t pid, RpBlocker *blocker)
{
	const PgBackendStatus *session;

	if (pid < 0)
		return true;
	if ((session = session_find(pid)) == NULL)
		return false;
	blocker->idle = is_idle_in_transaction(session);
	/* clients choose their application_name */
	blocker->copying = node != NULL && rp_copying_serves_join(node, pid);
	blocker->state_since = session->st_state_start_timestamp;
	blocker->role = session->st_userid;
	return true;
}

/* Return whether a session is idle, and has blocked other processes for too long. */
static bool
may_terminate(const RpBlocker *blocker, int64 held_up_us)
{
	/* a node that joins is idle between two requests */
	return blocker->idle && !blocker->copying && rp_blocker_timeout_ms != 0 &&
		   held_up_us >= rp_blocker_timeout_ms * INT64CONST(1000);
}

/*
 * Terminate a session if it has been idle, and an origin has been blocked, for too long. A client
 * that works is also idle for a moment after each statement.
 */
static void
session_terminate(RpNode *node, int slot, const RpBlocker *blocker, int64 blocked_us)
{
	static pid_t ending = 0; /* the last session, which needs a moment to exit */
	static int64 ending_us = 0;
	int64 idle_us = GetCurrentTimestamp() - blocker->state_since;

	if (!may_terminate(blocker, Min(rp_monotonic_us() - blocked_us, idle_us)) ||
		(blocker->pid == ending && rp_monotonic_us() < ending_us + FOUND_MS * INT64CONST(1000)))
		return;
	ending = blocker->pid;
	ending_us = rp_monotonic_us();
	ereport(LOG,
			errmsg("terminating session with PID %d, which is idle in a transaction and has held "
				   "up the changes of node \"%s\" for %d s",
				   (int) blocker->pid, rp_member_name(node, slot),
				   (int) ((rp_monotonic_us() - blocked_us) / 1000000)),
			errhint("replp2p.blocker_timeout sets after which time this happens."));
	(void) kill(blocker->pid, SIGTERM);
}

bool
rp_blockers_schema_lock(RpNode *node, RpBlocker *session)
{
	*session = (RpBlocker) {((volatile RpSchemaState *) node->schema)->turn_session_pid};
	return session->pid != 0 && session_read(node, session->pid, session);
}

void
rp_blockers_schema_lock_wanted(RpNode *node)
{
	RpBlocker session;
	TimestampTz now = GetCurrentTimestamp();

	if (!rp_blockers_schema_lock(node, &session) ||
		!may_terminate(&session, now - session.state_since))
		return;
	ereport(LOG,
			errmsg("terminating session with PID %d, which has changed the schema, and has been "
				   "idle in its transaction for %d s",
				   (int) session.pid, (int) ((now - session.state_since) / USECS_PER_SEC)),
			errdetail("Another node waits to change the schema."),
			errhint("replp2p.blocker_timeout sets after which time this happens."));
	(void) kill(session.pid, SIGTERM);
}
