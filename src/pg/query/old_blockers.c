/*
 * old_blockers.c
 *	  Keeps a worker from queueing for a lock behind an old transaction.
 *
 * While a worker waits for a strong lock, all clients that need the table queue up after it. That
 * is the only way to get the lock of a busy table, so the first attempt does it, until its lock
 * timeout. But each further attempt behind the same transaction, such as that of pg_dump, would
 * stall the clients for nothing.
 *
 * So the worker remembers the transactions that had the lock at the timeout: the blockers. Before
 * the next attempt it waits for their end, as CREATE INDEX CONCURRENTLY does. No client queues up
 * after that wait. Yet it is a wait for a lock, so other processes find the blocker as before: to
 * name it, to end it if it is idle (node/lifecycle/blockers.c), or to detect a deadlock between
 * nodes.
 *
 * A schema change needs a long lock timeout, to get past ordinary transactions and to cancel
 * autovacuum. So its first attempt is a probe, with a short one: PROBE_MS, or as long as its
 * transaction has worked, because a timeout wastes that work. If no blocker is older than OLD_MS
 * then, the worker remembers none. The next attempt follows at once, and has the whole time.
 *
 * Most of these locks are taken inside the server's commands, and the error does not say which one
 * has timed out. But the timeout raises SIGINT while the process is still in the queue. So a signal
 * handler copies the tag of the lock.
 */
#include "postgres.h"

#include <signal.h>

#include "miscadmin.h"
#include "storage/lock.h"
#include "storage/proc.h"
#include "storage/procarray.h"
#include "utils/backend_status.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "query/old_blockers.h"
#include "server/compat_sessions.h"
#include "server/interrupts.h"
#include "server/processes.h"
#include "server/xact_flags.h"

#define TIMEOUT_MESSAGE "canceling statement due to lock timeout"
#define PROBE_MS 50
/* A transaction that began so long ago is unlikely to end within a lock timeout. */
#define OLD_MS 1000

typedef struct Request
{
	LOCKTAG tag;
	LOCKMODE mode; /* NoLock: the wait has kept no client waiting */
	bool is_probe;
} Request;

/* The transactions that had a lock when a task gave up waiting for it. */
typedef struct Blockers
{
	RpLockTask task;
	uint32 id;
	Request request;
	int n;
	VirtualTransactionId transactions[FLEXIBLE_ARRAY_MEMBER];
} Blockers;

static volatile Request interrupted;                  /* the wait at the last SIGINT */
static volatile sig_atomic_t awaits_blockers = false; /* in rp_old_blockers_await() */
static List *known = NIL;                             /* Blockers *, in TopMemoryContext */

/* The last transaction that has asked for its lock timeout. */
static struct
{
	LocalTransactionId id;
	bool may_queue; /* it follows a probe that has found no old blocker */
	bool is_probe;
} attempt;
static bool were_young = false; /* the blockers at the last probe; the next attempt resets it */

static LocalTransactionId
transaction_id(void)
{
	VirtualTransactionId self = {0};

	if (MyProc != NULL)
		GET_VXID_FROM_PGPROC(self, *MyProc);
	return self.localTransactionId;
}

/*
 * Clients also wait for a worker that waits for a weak lock or a row, if it has a strong lock. A
 * command that cannot even read a table waits for a migration, which may need its other locks.
 */
static void
cancel_see(void)
{
	const volatile PGPROC *self = MyProc;
	const LOCK *lock = self != NULL ? self->waitLock : NULL;
	Request request = {0};

	if (lock != NULL && !awaits_blockers)
	{
		bool is_on_object =
			lock->tag.locktag_type == LOCKTAG_RELATION || lock->tag.locktag_type == LOCKTAG_OBJECT;
		bool cannot_read = self->waitLockMode == AccessShareLock && attempt.id == transaction_id();

		if ((is_on_object && self->waitLockMode >= ShareLock) || cannot_read ||
			rp_xact_locked_exclusively())
			request = (Request) {lock->tag, self->waitLockMode};
	}
	request.is_probe = attempt.is_probe && attempt.id == transaction_id();
	interrupted = request;
}

void
rp_old_blockers_watch(void)
{
	rp_cancel_watch(cancel_see);
}

int
rp_old_blockers_timeout_ms(int longest_ms)
{
	int64 worked_ms;

	if (attempt.id != transaction_id())
	{
		attempt.id = transaction_id();
		attempt.may_queue = were_young;
		were_young = false;
	}
	/* A timeout wastes the work of the transaction. Its now() is that of the command's origin. */
	worked_ms =
		TimestampDifferenceMilliseconds(MyBEEntry->st_xact_start_timestamp, GetCurrentTimestamp());
	attempt.is_probe = !attempt.may_queue && worked_ms < longest_ms;
	return attempt.is_probe ? Max(PROBE_MS, (int) worked_ms) : longest_ms;
}

bool
rp_old_blockers_were_none(void)
{
	return were_young;
}

static Blockers *
blockers_find(RpLockTask task, uint32 id)
{
	ListCell *cell;

	foreach(cell, known)
	{
		Blockers *blockers = lfirst(cell);

		if (blockers->task == task && blockers->id == id)
			return blockers;
	}
	return NULL;
}

static bool
blockers_include(const Blockers *blockers, VirtualTransactionId transaction)
{
	for (int i = 0; i < blockers->n; i++)
	{
		if (VirtualTransactionIdEquals(blockers->transactions[i], transaction))
			return true;
	}
	return false;
}

/* Drop the transactions that have released the lock. Return whether any is left. */
static bool
blockers_refresh(Blockers *blockers)
{
	int n;
	int kept = 0;
	VirtualTransactionId *now =
		GetLockConflicts(&blockers->request.tag, blockers->request.mode, &n);

	for (int i = 0; i < n; i++)
	{
		if (blockers_include(blockers, now[i]))
			now[kept++] = now[i];
	}
	memcpy(blockers->transactions, now, kept * sizeof(*now));
	blockers->n = kept;
	pfree(now);
	return kept > 0;
}

/* Forget the tasks that nothing holds up any more. Some are never attempted again. */
static void
known_prune(void)
{
	ListCell *cell;

	foreach(cell, known)
	{
		if (blockers_refresh(lfirst(cell)))
			continue;
		pfree(lfirst(cell));
		known = foreach_delete_current(known, cell);
	}
}

static void
blockers_add(RpLockTask task, uint32 id, Request request)
{
	int n;
	VirtualTransactionId *now = GetLockConflicts(&request.tag, request.mode, &n);
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);
	Blockers *blockers = palloc(offsetof(Blockers, transactions) + n * sizeof(*now));

	*blockers = (Blockers) {task, id, request, n};
	memcpy(blockers->transactions, now, n * sizeof(*now));
	known = lappend(known, blockers);
	MemoryContextSwitchTo(old);
	pfree(now);
}

/* Return the start of a process's transaction, or 0 if that is not known. */
static TimestampTz
transaction_start(pid_t pid)
{
	for (int i = pgstat_fetch_stat_numbackends(); i > 0; i--)
	{
		const PgBackendStatus *session = &rp_session_status(i)->backendStatus;

		if (session->st_procpid == pid)
			return session->st_xact_start_timestamp;
	}
	return 0;
}

/*
 * Return the pid of the oldest blocker, and set *start to the start of its transaction. Both are 0
 * if only prepared transactions have the lock. The clients that had queued up after the worker have
 * the lock, too.
 */
static pid_t
oldest_find(const Blockers *blockers, TimestampTz *start)
{
	pid_t found = 0;

	*start = PG_INT64_MAX;
	rp_sessions_refresh();
	for (int i = 0; i < MaxBackends; i++)
	{
		const PGPROC *proc = rp_process_at(i);
		VirtualTransactionId transaction;
		TimestampTz began;

		GET_VXID_FROM_PGPROC(transaction, *proc);
		if (proc->pid == 0 || !blockers_include(blockers, transaction))
			continue;
		began = transaction_start(proc->pid);
		/* autovacuum gives way to a worker that queues */
		if (began == 0 || (proc->statusFlags & PROC_IS_AUTOVACUUM) != 0)
			began = PG_INT64_MAX;
		if (found != 0 && began >= *start)
			continue;
		*start = began;
		found = proc->pid;
	}
	if (found == 0)
		*start = 0;
	return found;
}

/* Call rp_old_blockers_note() with a copy of the current error. */
static bool
current_error_note(RpLockTask task, uint32 id)
{
	ErrorData *error = CopyErrorData();
	bool noted = rp_old_blockers_note(task, id, error);

	FreeErrorData(error);
	return noted;
}

bool
rp_old_blockers_note(RpLockTask task, uint32 id, ErrorData *error)
{
	Request request = interrupted;
	const Blockers *blockers;
	const char *message;
	TimestampTz start;
	pid_t oldest;

	if (error == NULL)
		return current_error_note(task, id);
	were_young = false;
	if (error->message_id == NULL || strcmp(error->message_id, TIMEOUT_MESSAGE) != 0)
		return false;
	if (request.mode != NoLock)
	{
		rp_old_blockers_forget(task, id);
		blockers_add(task, id, request);
	}
	known_prune();
	were_young = request.is_probe;
	if ((blockers = blockers_find(task, id)) == NULL)
		return request.is_probe || request.mode != NoLock;
	oldest = oldest_find(blockers, &start);
	were_young &= start > GetCurrentTimestamp() - OLD_MS * INT64CONST(1000);
	if (were_young)
		rp_old_blockers_forget(task, id);
	message = oldest != 0 ? psprintf("%s; the session with PID %d has the lock", error->message,
									 (int) oldest)
						  : psprintf("%s; a prepared transaction has the lock", error->message);
	error->message = MemoryContextStrdup(GetMemoryChunkContext(error), message);
	return true;
}

bool
rp_old_blockers_remain(RpLockTask task, uint32 id)
{
	Blockers *blockers = blockers_find(task, id);

	return blockers != NULL && blockers_refresh(blockers);
}

bool
rp_old_blockers_exclude(RpLockTask task, uint32 id, pid_t pid)
{
	const Blockers *blockers = blockers_find(task, id);
	const PGPROC *proc = BackendPidGetProc(pid);
	VirtualTransactionId transaction;

	if (blockers == NULL || proc == NULL)
		return false;
	GET_VXID_FROM_PGPROC(transaction, *proc);
	return !blockers_include(blockers, transaction);
}

/* Wait for the end of a transaction. */
static void
transaction_await(const VirtualTransactionId *transaction)
{
	awaits_blockers = true;
	PG_TRY();
	{
		(void) VirtualXactLock(*transaction, true);
	}
	PG_FINALLY();
	{
		awaits_blockers = false;
	}
	PG_END_TRY();
}

void
rp_old_blockers_await(RpLockTask task, uint32 id)
{
	while (rp_old_blockers_remain(task, id))
	{
		Blockers *blockers = blockers_find(task, id);

		transaction_await(&blockers->transactions[blockers->n - 1]);
		blockers->n--;
	}
	rp_old_blockers_forget(task, id);
}

void
rp_old_blockers_forget(RpLockTask task, uint32 id)
{
	Blockers *blockers = blockers_find(task, id);

	if (blockers == NULL)
		return;
	known = list_delete_ptr(known, blockers);
	pfree(blockers);
}
