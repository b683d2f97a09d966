/*
 * copying.c
 *	  The sessions in which joining nodes copy this node, or members copy one table.
 *
 * Called by the backends that serve a copy (transfer/serve.c), by the placement worker, and by the
 * search for blockers (blockers.c).
 */
#include "postgres.h"

#include "miscadmin.h"

#include "node/shmem.h"
#include "node/subjects/copying.h"
#include "server/callbacks.h"

/* Free the entry of this process, if it has one. The caller holds RpCopyings.lock. */
static void
entry_free(RpNode *node)
{
	Assert(LWLockHeldByMeInMode(&node->copying->lock, LW_EXCLUSIVE));
	for (int i = 0; i < RP_MAX_COPYING; i++)
	{
		if (node->copying->entries[i].pid == MyProcPid)
			node->copying->entries[i].pid = 0;
	}
}

/* Exit callback. */
static void
end_at_exit(int code, Datum node)
{
	(void) code;
	rp_copying_end((RpNode *) DatumGetPointer(node));
}

void
rp_copying_begin(RpNode *node, const P2pId *peer, bool one_table)
{
	bool entered = false;

	rp_before_exit(end_at_exit, PointerGetDatum(node));
	LWLockAcquire(&node->copying->lock, LW_EXCLUSIVE);
	entry_free(node);
	for (int i = 0; i < RP_MAX_COPYING && !entered; i++)
	{
		if (node->copying->entries[i].pid != 0)
			continue;
		node->copying->entries[i] = (RpCopying) {MyProcPid, *peer, one_table};
		entered = true;
	}
	LWLockRelease(&node->copying->lock);
	if (!entered)
		ereport(ERROR, errcode(ERRCODE_TOO_MANY_CONNECTIONS),
				errmsg("too many sessions copy this node"),
				errhint("The join is retried automatically."));
	if (one_table)
		rp_launcher_wake();
}

void
rp_copying_end(RpNode *node)
{
	LWLockAcquire(&node->copying->lock, LW_EXCLUSIVE);
	entry_free(node);
	LWLockRelease(&node->copying->lock);
}

void
rp_copying_hold(RpNode *node, const P2pVector *vector)
{
	bool held = false;

	LWLockAcquire(&node->copying->lock, LW_EXCLUSIVE);
	for (int i = 0; i < RP_MAX_COPYING; i++)
		held |= node->copying->entries[i].pid != 0 && node->copying->entries[i].holds;
	for (int slot = 0; slot < node->nmembers; slot++)
	{
		uint64 seq = p2p_vector_get(vector, &node->members[slot].origin);

		node->copying->held_seqs[slot] = held ? Min(node->copying->held_seqs[slot], seq) : seq;
	}
	for (int i = 0; i < RP_MAX_COPYING; i++)
		node->copying->entries[i].holds |= node->copying->entries[i].pid == MyProcPid;
	LWLockRelease(&node->copying->lock);
}

void
rp_copying_limit(const RpNode *node, uint64 *seqs, int nslots)
{
	bool held = false;

	LWLockAcquire(&node->copying->lock, LW_SHARED);
	for (int i = 0; i < RP_MAX_COPYING; i++)
		held |= node->copying->entries[i].pid != 0 && node->copying->entries[i].holds;
	for (int slot = 0; held && slot < nslots; slot++)
		seqs[slot] = Min(seqs[slot], node->copying->held_seqs[slot]);
	LWLockRelease(&node->copying->lock);
}

int
rp_copying_tables(RpNode *node, pid_t pids[RP_MAX_COPYING])
{
	int n = 0;

	LWLockAcquire(&node->copying->lock, LW_SHARED);
	for (int i = 0; i < RP_MAX_COPYING; i++)
	{
		if (node->copying->entries[i].pid != 0 && node->copying->entries[i].one_table)
			pids[n++] = node->copying->entries[i].pid;
	}
	LWLockRelease(&node->copying->lock);
	return n;
}

bool
rp_copying_serves_join(RpNode *node, pid_t pid)
{
	bool found = false;

	LWLockAcquire(&node->copying->lock, LW_SHARED);
	for (int i = 0; i < RP_MAX_COPYING && !found; i++)
		/* the copy of one table can be retried */
		found = node->copying->entries[i].pid == pid && !node->copying->entries[i].one_table;
	LWLockRelease(&node->copying->lock);
	return found;
}
