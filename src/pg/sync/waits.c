/*
 * waits.c
 *	  Finds a synchronous commit that blocks the apply worker, to break a deadlock between nodes.
 *
 * A commit that waits for other members keeps its locks. Suppose that clients on two nodes run
 * UPDATE accounts SET balance = 0 WHERE id = 1, with synchronous_commit = remote_apply:
 *
 *	  berlin	Commit B, with the stamp 10, locks row 1 and waits until lisbon has applied B.
 *	  lisbon	Commit L, with the stamp 12, locks row 1 and waits until berlin has applied L.
 *
 * Each apply worker needs the lock on row 1, so neither commit would ever return. Therefore a node
 * "yields": it lets commits of other nodes return although it has not applied them yet. Here lisbon
 * finds that L blocks its apply worker, and announces yields_to = 12. berlin then counts each of
 * its batches with a stamp up to 12 as acknowledged, once lisbon stores the batch (acked.c). So B
 * returns and releases its lock, berlin applies L, and L returns, too. berlin announces 10, which
 * has no effect on L. core/p2p_awaited.c says why this always ends the deadlock.
 *
 * This file only finds the commit, and sets RpProgress.yields_to. The commit can also block apply
 * through other sessions, so the search follows the lock waits, breadth first:
 *
 *	  apply -> client, which waits for a lock -> commit, which waits for other nodes
 *
 * The sync worker calls this repeatedly while commits wait (sync.c). Apply waits for a lock for
 * some time before it gives up and tries again (apply/group/commit.c), so one of the calls finds it
 * waiting.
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

/* A commit that waits for other members. The LSN tells it from later commits of its process. */
typedef struct WaitingCommit
{
	const PGPROC *proc; /* NULL = none */
	XLogRecPtr lsn;
} WaitingCommit;

typedef struct Search
{
	int n;
	pid_t pids[MAX_PROCESSES]; /* that block apply, directly or not; 0 = a prepared transaction */
	WaitingCommit found;       /* the earliest waiting commit among them */
} Search;

/*
 * If a process waits in its commit, consider that commit. Of several, the earliest is kept. If the
 * others still block apply after that commit has returned, a later search finds them.
 */
static void
search_note(Search *search, const PGPROC *proc)
{
	XLogRecPtr lsn = rp_commit_awaited_lsn(proc);

	if (!XLogRecPtrIsInvalid(lsn) && (search->found.proc == NULL || lsn < search->found.lsn))
		search->found = (WaitingCommit) {proc, lsn};
}

/*
 * A prepared transaction holds the lock, and has no process. If the transaction is being committed,
 * some session waits in COMMIT PREPARED. Such a session has no transaction id of its own, so
 * consider every process without one.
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

/* Add the processes that block `pid`. Each is added only once, since lock waits can be cyclic. */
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

/* Return the waiting commit that blocks the apply worker of a node. Its `proc` is NULL if none. */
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
	/* usually apply waits for no lock; find that out without locking the lock manager */
	if (apply == NULL || ((volatile PGPROC *) apply)->waitLock == NULL)
		return search.found;
	search_blockers(&search, pid);
	/* search.n grows in this loop. A process that has ended meanwhile is skipped */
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
	static WaitingCommit *blockers = NULL; /* the last result for each node of this server */
	WaitingCommit *blocker;
	P2pStamp before;
	P2pStamp after = 0;

	if (blockers == NULL)
		blockers =
			MemoryContextAllocZero(TopMemoryContext, rp_shared->max_nodes * sizeof(WaitingCommit));
	blocker = &blockers[node - rp_shared->nodes];
	/*
	 * Keep the commit that was found for as long as it waits. A new search would find nothing
	 * whenever apply is between two attempts.
	 */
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
