/*
 * fences.c
 *	  Transactions that a snapshot must see, because tables had wrong or missing rows before them.
 *
 * A snapshot can outlive a node, so fences belong to the database. A database without a process has
 * no snapshot, and its entry can be reused. So MaxBackends entries are enough.
 *
 * Set by a join and by placement/fill.c. Read before the statements of clients.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "storage/procarray.h"
#include "utils/snapmgr.h"

#include "node/shmem.h"
#include "node/subjects/fences.h"

static bool wanted[RP_FENCES]; /* by the current transaction */

static RpFences *
entry_find(void)
{
	for (int i = 0; i < MaxBackends && OidIsValid(rp_shared->fences[i].dboid); i++)
	{
		if (rp_shared->fences[i].dboid == MyDatabaseId)
			return &rp_shared->fences[i];
	}
	return NULL;
}

/* A reused entry keeps its xids. They have ended, so they can refuse only an old snapshot. */
static RpFences *
entry_reserve(void)
{
	RpFences *entry = entry_find();

	for (int i = 0; entry == NULL && i < MaxBackends; i++)
	{
		Oid dboid = rp_shared->fences[i].dboid;

		if (!OidIsValid(dboid) || CountDBBackends(dboid) == 0)
			entry = &rp_shared->fences[i];
	}
	if (entry == NULL)
		elog(ERROR, "no free entry for the fences of a database");
	entry->dboid = MyDatabaseId;
	return entry;
}

/* A fence also refuses new snapshots while its transaction runs. So it is set at the very end. */
static void
transaction_ends(XactEvent event, void *arg)
{
	for (int fence = 0; fence < RP_FENCES; fence++)
	{
		if (wanted[fence] && event == XACT_EVENT_PRE_COMMIT)
		{
			uint64 xid = U64FromFullTransactionId(GetTopFullTransactionId());

			LWLockAcquire(&rp_shared->lock, LW_EXCLUSIVE);
			pg_atomic_write_u64(&entry_reserve()->xids[fence], xid);
			LWLockRelease(&rp_shared->lock);
		}
		wanted[fence] = false;
	}
}

void
rp_fence_set(RpFence fence)
{
	static bool registered = false;

	if (!registered)
		RegisterXactCallback(transaction_ends, NULL);
	registered = wanted[fence] = true;
}

uint64
rp_fence_xid(RpFence fence)
{
	RpFences *entry = rp_shared != NULL ? entry_find() : NULL;

	return entry != NULL ? pg_atomic_read_u64(&entry->xids[fence]) : 0;
}

/* A fence that is older than 2^31 transactions can give a needless false. */
bool
rp_fences_are_passed(void)
{
	RpFences *entry = entry_find();

	for (int fence = 0; entry != NULL && fence < RP_FENCES; fence++)
	{
		uint64 xid = pg_atomic_read_u64(&entry->xids[fence]);

		if (xid != 0 && !TransactionIdPrecedes((TransactionId) xid, TransactionXmin))
			return false;
	}
	return true;
}
