/*
 * keeper.c
 *	  The keeper: a worker that keeps the snapshot of a join while the joining node connects again.
 *
 * A snapshot ends with its session. With a new one, the joining node must get the schema again,
 * the keys of all rows that it has, and all rows of tables without a key (join/tables/renew.c). On
 * a line that keeps breaking, that would never end. So the session starts a keeper, which imports
 * the snapshot and exports it again. Later sessions import it from the keeper.
 *
 * The keeper locks no table, but it holds back VACUUM. So it exits when the node has had no session
 * for RP_KEEP_SNAPSHOT_US, has a newer keeper, or is not joining any more.
 *
 * Session and keeper pass the names of the snapshot in their entries of RpCopyings.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/latch.h"
#include "storage/proc.h"
#include "storage/procarray.h"
#include "utils/guc.h"
#include "utils/snapmgr.h"
#include "utils/wait_event.h"

#include "membership/members.h"
#include "node/subjects/copying.h"
#include "node/workers/worker.h"
#include "support/monotonic.h"
#include "transfer/keeper.h"

#define LOOK_MS 500

/* Return the entry of a process, or NULL. The caller holds RpCopyings.lock. */
static RpCopying *
entry_of(RpNode *node, pid_t pid)
{
	for (int i = 0; i < RP_MAX_COPYING; i++)
	{
		if (node->copying->entries[i].pid == pid)
			return &node->copying->entries[i];
	}
	return NULL;
}

/* Return a duplicate of the entry of a process, or zeros. */
static RpCopying
entry_read(RpNode *node, pid_t pid)
{
	RpCopying found = {0};

	LWLockAcquire(&node->copying->lock, LW_SHARED);
	if (entry_of(node, pid) != NULL)
		found = *entry_of(node, pid);
	LWLockRelease(&node->copying->lock);
	return found;
}

/* Show the name of a snapshot in the entry of this process. A keeper replaces earlier ones. */
static void
snapshot_publish(RpNode *node, const char *snapshot, bool keeps)
{
	RpCopying *own;

	LWLockAcquire(&node->copying->lock, LW_EXCLUSIVE);
	own = entry_of(node, MyProcPid);
	Assert(own != NULL);
	for (int i = 0; keeps && i < RP_MAX_COPYING; i++)
	{
		RpCopying *other = &node->copying->entries[i];

		if (other->keeps && p2p_id_compare(&other->peer, &own->peer) == 0)
			other->snapshot[0] = '\0';
	}
	strlcpy(own->snapshot, snapshot, sizeof(own->snapshot));
	own->keeps = keeps;
	LWLockRelease(&node->copying->lock);
}

static void
latch_wait(void)
{
	(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, LOOK_MS,
					 PG_WAIT_EXTENSION);
	ResetLatch(MyLatch);
	CHECK_FOR_INTERRUPTS();
}

void
rp_keeper_wake(pid_t pid)
{
	PGPROC *process = BackendPidGetProc(pid);

	if (process != NULL)
		SetLatch(&process->procLatch);
}

char *
rp_keeper_start(RpNode *node, const char *snapshot)
{
	BackgroundWorkerHandle *handle;
	BgwHandleStatus status;
	RpCopying keeper = {0};
	pid_t pid;

	snapshot_publish(node, snapshot, false);
	if (!rp_worker_start(node->dboid, "keeper", "rp_keeper_main", (uint32) MyProcPid, &handle))
	{
		rp_worker_slot_warn("keeper");
		return pstrdup(snapshot);
	}
	while ((status = GetBackgroundWorkerPid(handle, &pid)) != BGWH_STOPPED)
	{
		if (status == BGWH_STARTED)
			keeper = entry_read(node, pid);
		if (keeper.keeps)
			break;
		latch_wait();
	}
	pfree(handle);
	return pstrdup(keeper.snapshot[0] != '\0' ? keeper.snapshot : snapshot);
}

/* Return whether a joining node has a session in which it copies this node. */
static bool
has_session(RpNode *node, const P2pId *peer)
{
	bool found = false;

	LWLockAcquire(&node->copying->lock, LW_SHARED);
	for (int i = 0; i < RP_MAX_COPYING && !found; i++)
	{
		const RpCopying *entry = &node->copying->entries[i];

		found = entry->pid != 0 && !entry->keeps && p2p_id_compare(&entry->peer, peer) == 0;
	}
	LWLockRelease(&node->copying->lock);
	return found;
}

/* Wait as long as the joining node may need the snapshot. */
static void
snapshot_keep(RpNode *node, const P2pId *peer)
{
	int64 used_us = rp_monotonic_us();

	while (rp_monotonic_us() - used_us < RP_KEEP_SNAPSHOT_US &&
		   entry_read(node, MyProcPid).snapshot[0] != '\0' && rp_member_is_joining(node, peer) &&
		   rp_node_status(node) == RP_NODE_ACTIVE && !rp_workers_are_stopped(node))
	{
		latch_wait();
		if (has_session(node, peer))
			used_us = rp_monotonic_us();
	}
}

/* Run a keeper. */
void
rp_keeper_main(Datum dboid)
{
	RpNode *node = rp_worker_open_helper(DatumGetObjectId(dboid), "keeper");
	uint32 pid;
	RpCopying session;

	memcpy(&pid, MyBgworkerEntry->bgw_extra, sizeof(pid));
	session = entry_read(node, (pid_t) pid);
	if (session.snapshot[0] == '\0')
		return;
	rp_copying_begin(node, &session.peer, false);
	StartTransactionCommand();
	XactIsoLevel = XACT_REPEATABLE_READ;
	XactReadOnly = true;
	ImportSnapshot(session.snapshot);
	snapshot_publish(node, ExportSnapshot(GetTransactionSnapshot()), true);
	rp_keeper_wake(session.pid);
	snapshot_keep(node, &session.peer);
	CommitTransactionCommand();
}
