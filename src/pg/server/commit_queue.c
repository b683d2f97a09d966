/*
 * commit_queue.c
 *	  Reads the server's queues of commits that wait for synchronous standbys.
 *
 * Relies on: the queues in PostgreSQL's walsender_private.h. SyncRepWaitForLSN() in
 * PostgreSQL's syncrep.c sorts them by LSN, and keeps the state and the LSN of a commit in its
 * PGPROC.
 *
 * If a server differs: the sync worker does not notice that a commit waits. Synchronous commits
 * become slow, and replp2p.synchronous_timeout does not end them.
 *
 * Test: "commit_queue" in t/server/private_state.pl.
 */
#include "postgres.h"

#include "replication/syncrep.h"
#include "replication/walsender_private.h"

#include "server/commit_queue.h"

/*
 * Return the first process whose commit waits for synchronous standbys in this mode
 * (SYNC_REP_WAIT_*), or NULL. The caller holds SyncRepLock. From PostgreSQL 16 on, the waiting
 * processes are in a dlist instead of a SHM_QUEUE.
 */
static const PGPROC *
first_waiting(int mode)
{
#if PG_VERSION_NUM >= 160000
	dlist_head *queue = &WalSndCtl->SyncRepQueue[mode];

	return dlist_is_empty(queue) ? NULL : dlist_head_element(PGPROC, syncRepLinks, queue);
#else
	SHM_QUEUE *queue = &WalSndCtl->SyncRepQueue[mode];

	return (PGPROC *) SHMQueueNext(queue, queue, offsetof(PGPROC, syncRepLinks));
#endif
}

XLogRecPtr
rp_commit_queue_first(bool remote_apply)
{
	XLogRecPtr least = InvalidXLogRecPtr;

	LWLockAcquire(SyncRepLock, LW_SHARED);
	for (int mode = 0; mode < NUM_SYNC_REP_WAIT_MODE; mode++)
	{
		const PGPROC *first = first_waiting(mode);

		if (first != NULL && (mode == SYNC_REP_WAIT_APPLY) == remote_apply &&
			(XLogRecPtrIsInvalid(least) || first->waitLSN < least))
			least = first->waitLSN;
	}
	LWLockRelease(SyncRepLock);
	return least;
}

bool
rp_commit_is_queued(const volatile PGPROC *process)
{
	return process->syncRepState == SYNC_REP_WAITING;
}

XLogRecPtr
rp_commit_awaited_lsn(const volatile PGPROC *process)
{
	return rp_commit_is_queued(process) ? process->waitLSN : InvalidXLogRecPtr;
}
