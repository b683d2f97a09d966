/*
 * sessions.c
 *	  The sessions of clients, as the leader worker sees them.
 *
 * When a node stops leading, all sessions end that clients have opened before. A background worker
 * of another extension ends only if it has run a statement in the tenure.
 *
 * A session writes its entry, and then reads the election state. The worker changes the election
 * state, and then reads the entries. So one of them sees the other.
 *
 * A commit that waits for a majority becomes visible when its session ends. So these sessions end
 * last, when no reader is left.
 */
#include "postgres.h"

#include <signal.h>

#include "miscadmin.h"
#include "replication/syncrep.h"
#include "storage/proc.h"

#include "leader/sessions.h"
#include "node/progress/leadership.h"
#include "server/callbacks.h"
#include "server/commit_queue.h"
#include "server/processes.h"

static RpSession *own = NULL;

static void
session_leave(int code, Datum arg)
{
	rp_session_spare();
	own->is_committing = false;
	own->pid = 0;
}

RpSession *
rp_session(void)
{
	if (own != NULL)
		return own;
	Assert(rp_process_number() < MaxBackends);
	own = &rp_shared->sessions[rp_process_number()];
	own->dboid = MyDatabaseId;
	own->is_released = false;
	own->pid = MyProcPid;
	rp_on_exit(session_leave, (Datum) 0);
	return own;
}

void
rp_session_enlist(RpNode *node)
{
	RpElection election = node != NULL && rp_election_runs(node) ? rp_election(node)
																 : (RpElection) {P2P_ELECTION_FREE};

	(void) pg_atomic_exchange_u64(&rp_session()->ends_from, p2p_election_leads(election.state)
																? election.tenure
																: election.tenure + 1);
}

void
rp_session_spare(void)
{
	pg_atomic_write_u64(&rp_session()->tenure, 0);
	pg_atomic_write_u64(&rp_session()->ends_from, 0);
}

List *
rp_sessions_committing(bool with_waiting)
{
	List *pids = NIL;

	pg_memory_barrier();
	for (int i = 0; i < MaxBackends; i++)
	{
		const RpSession *session = &rp_shared->sessions[i];
		pid_t pid = session->pid;

		if (pid != 0 && session->is_committing && session->dboid == MyDatabaseId &&
			(with_waiting || !rp_commit_is_queued(rp_process_at(i))))
			pids = lappend_int(pids, pid);
	}
	return pids;
}

static bool
session_ends_with(RpSession *session, uint64 tenure)
{
	uint64 from = pg_atomic_read_u64(&session->ends_from);

	return pg_atomic_read_u64(&session->tenure) == tenure || (from != 0 && from <= tenure);
}

/*
 * Terminate the sessions of a tenure, with or without those that commit. Returns how many of them
 * must be awaited. A terminated session that waits for a lock reads nothing more. It may be
 * dropping its temporary objects, and need the lock of a commit.
 */
static int
sessions_terminate(uint64 tenure, bool with_commits)
{
	int n = 0;

	pg_memory_barrier();
	for (int i = 0; i < MaxBackends; i++)
	{
		const volatile PGPROC *process = rp_process_at(i);
		RpSession *session = &rp_shared->sessions[i];
		pid_t pid = session->pid;

		if (pid == 0 || session->dboid != MyDatabaseId ||
			(session->is_committing && !with_commits) || !session_ends_with(session, tenure))
			continue;
		session->is_released = with_commits;
		(void) kill(pid, SIGTERM);
		n += with_commits || process->waitLock == NULL;
	}
	return n;
}

/* A terminated reader can be slow to exit. That matters only while a commit waits. */
bool
rp_sessions_end(uint64 tenure)
{
	bool is_quiet = rp_sessions_committing(true) == NIL;

	if (tenure == 0)
		return true;
	/* a session that begins to commit from now on sees the election state */
	return (sessions_terminate(tenure, is_quiet) == 0 && sessions_terminate(tenure, true) == 0) ||
		   is_quiet;
}
