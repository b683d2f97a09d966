/*
 * sessions.c
 *	  The sessions of clients, as the leader worker sees them.
 *
 * A session writes its entry, and then reads the gate. The worker changes the gate, and then reads
 * the entries. So one of them sees the other.
 *
 * A commit that waits for a majority becomes visible when its session ends. So these sessions end
 * last, when no reader is left.
 */
#include "postgres.h"

#include <signal.h>

#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/proc.h"

#include "leader/sessions.h"

static RpSession *own = NULL;

static void
session_leave(int code, Datum arg)
{
	pg_atomic_write_u64(&own->tenure, 0);
	own->is_committing = false;
	own->pid = 0;
}

RpSession *
rp_session(void)
{
	if (own != NULL)
		return own;
	Assert(MyProc - ProcGlobal->allProcs < MaxBackends);
	own = &rp_shared->sessions[MyProc - ProcGlobal->allProcs];
	own->dboid = MyDatabaseId;
	own->is_released = false;
	own->pid = MyProcPid;
	on_shmem_exit(session_leave, (Datum) 0);
	return own;
}

bool
rp_sessions_commit(void)
{
	pg_memory_barrier();
	for (int i = 0; i < MaxBackends; i++)
	{
		if (rp_shared->sessions[i].is_committing && rp_shared->sessions[i].dboid == MyDatabaseId)
			return true;
	}
	return false;
}

/* Terminate the sessions of a tenure, with or without those that commit. Returns their number. */
static int
sessions_terminate(uint64 tenure, bool with_commits)
{
	int n = 0;

	pg_memory_barrier();
	for (RpSession *session = rp_shared->sessions; session < rp_shared->sessions + MaxBackends;
		 session++)
	{
		pid_t pid = session->pid;

		if (pid == 0 || session->dboid != MyDatabaseId ||
			pg_atomic_read_u64(&session->tenure) != tenure ||
			(session->is_committing && !with_commits))
			continue;
		session->is_released = with_commits;
		(void) kill(pid, SIGTERM);
		n++;
	}
	return n;
}

bool
rp_sessions_end(uint64 tenure)
{
	return tenure == 0 ||
		   (sessions_terminate(tenure, false) == 0 && sessions_terminate(tenure, true) == 0);
}
