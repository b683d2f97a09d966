/*
 * waits.c
 *	  The commits of this server that wait for synchronous standbys.
 *
 * The server keeps a queue of them for each level of synchronous_commit.
 *
 * A waiting commit keeps its locks. If apply needs one of these, the other node cannot get an
 * acknowledgement, and its own commits may block the commit here. So this node yields
 * (core/p2p_awaited.c). To detect this case, this file follows the chain of lock waits that starts
 * at the apply worker:
 *
 *	  apply -> client, which waits for a lock -> commit, which waits for other nodes
 *
 * Apply waits for a lock for some time before it gives up and tries again (apply/commit.c), so it
 * is found waiting.
 */
#include "postgres.h"

#include "storage/proc.h"
#include "storage/procarray.h"
#include "utils/memutils.h"

#include "node/progress/progress.h"
#include "node/progress/sync_state.h"
#include "query/blocking.h"
#include "server/commit_queue.h"
#include "server/processes.h"
#include "sync/waits.h"

/* Maximum number of processes that a search visits. */
#define MAX_PROCESSES 64

/* The commit to which each node yields, by the index of the node. */
typedef struct WaitingCommit
{
	const PGPROC *proc; /* NULL = none */
	XLogRecPtr lsn;
} WaitingCommit;

typedef struct Search
{
	int n;
	pid_t pids[MAX_PROCESSES];
	WaitingCommit found; /* the one with the least LSN */
} Search;

static void
search_note(Search *search, const PGPROC *proc)
{
	XLogRecPtr lsn = rp_commit_awaited_lsn(proc);

	if (!XLogRecPtrIsInvalid(lsn) && (search->found.proc == NULL || lsn < search->found.lsn))
		search->found = (WaitingCommit) {proc, lsn};
}

/*
 * A prepared transaction holds the lock. If it is being committed, another process waits in COMMIT
 * PREPARED, which has no transaction id of its own.
 */
static void
search_prepared(Search *search)
{
	for (int i = 0; i < rp_process_count(); i++)
	{
		const PGPROC *proc = rp_process_at(i);

		if (proc->pid != 0 && !TransactionIdIsValid(proc->xid))
			search_note(search, proc);
	}
}

/* Add the processes that hold the lock for which a process waits. */
static void
search_blockers(Search *search, pid_t pid)
{
	pid_t pids[RP_BLOCKING_MAX];
	int n = rp_blocking_pids(pid, pids);

	for (int i = 0; i < n; i++)
	{
		int known = 0;

		while (known < search->n && search->pids[known] != pids[i])
			known++;
		if (known == search->n && search->n < MAX_PROCESSES)
			search->pids[search->n++] = pids[i];
	}
}

/* Find the waiting commit that blocks the apply worker of a node. */
static WaitingCommit
blocker_find(RpNode *node)
{
	Search search = {0};
	PGPROC *apply;
	pid_t pid;

	LWLockAcquire(&node->lock, LW_SHARED);
	pid = node->workers[RP_WORKER_APPLY].pid;
	LWLockRelease(&node->lock);
	apply = pid != 0 ? BackendPidGetProc(pid) : NULL;
	if (apply == NULL || ((volatile PGPROC *) apply)->waitLock == NULL)
		return search.found;
	search_blockers(&search, pid);
	for (int i = 0; i < search.n; i++)
	{
		const PGPROC *proc = search.pids[i] != 0 ? BackendPidGetProc(search.pids[i]) : NULL;

		if (search.pids[i] == 0)
			search_prepared(&search);
		else if (proc != NULL && !XLogRecPtrIsInvalid(rp_commit_awaited_lsn(proc)))
			search_note(&search, proc);
		else if (proc != NULL)
			search_blockers(&search, search.pids[i]);
	}
	return search.found;
}

bool
rp_yields_to_update(RpNode *node)
{
	static WaitingCommit *blockers = NULL;
	WaitingCommit *blocker;
	P2pStamp before;
	P2pStamp after = 0;

	if (blockers == NULL)
		blockers =
			MemoryContextAllocZero(TopMemoryContext, rp_shared->max_nodes * sizeof(WaitingCommit));
	blocker = &blockers[node - rp_shared->nodes];
	if (blocker->proc == NULL || rp_commit_awaited_lsn(blocker->proc) != blocker->lsn)
		*blocker = blocker_find(node);

	rp_progress_write_begin(node);
	if (blocker->proc != NULL)
		after = p2p_awaited_stamp(&node->progress->awaited, blocker->lsn);
	before = node->progress->yields_to;
	node->progress->yields_to = after;
	rp_progress_write_end(node);
	return before != after;
}
