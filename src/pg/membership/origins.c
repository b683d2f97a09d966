/*
 * origins.c
 *	  Drops the replication origins of former members, and creates them again if necessary.
 *
 * A server has only a few states for replication origins, 10 by default. So a node does not wait
 * until an eviction is final, which takes as long as any member is down. It drops the
 * origin as soon as the origin is idle, in these steps:
 *
 *	  1  Wait until the replication slot is confirmed beyond the last commit under the origin. If
 *		 capture read that commit again, it would take it for a local one.
 *	  2  Store the progress in replp2p.members, durably. From now on, shared memory does not have
 *		 the id of the origin, and capture no longer takes that id for the member's.
 *	  3  Drop the origin. This needs a transaction of its own, because a rollback does not bring the
 *		 progress back. After a crash, the next apply worker repeats this step.
 *
 * If another transaction of the member arrives, it gets a new origin. The progress is the greater
 * of the stored one and that of the origin.
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "replication/origin.h"

#include "membership/members.h"
#include "membership/origins.h"
#include "node/lifecycle/at_commit.h"
#include "node/names.h"
#include "node/progress/progress.h"
#include "query/catalog.h"
#include "rows/transaction.h"
#include "server/compat_origins.h"
#include "wal/barrier.h"

/* By slot: no commit under the origin ends after this position. Invalid if that is not known. */
static XLogRecPtr idle_lsn[RP_MAX_MEMBERS];
/* By slot: this process knows that the origin does not exist. */
static bool is_dropped[RP_MAX_MEMBERS];

static bool origin_drop(RpNode *node, int slot);

/*
 * Store the progress of a member and whether it has an origin, commit, and update shared memory.
 * Return false if a user's transaction has locked the row and `wait` is false.
 */
static bool
progress_store(RpNode *node, int slot, bool has_origin, bool wait)
{
	RpArg args[] = {rp_arg_int4(slot), rp_arg_bool(has_origin),
					rp_arg_int8((int64) rp_origin_progress(node, slot).applied_seq)};
	bool stored = rp_catalog_execute(psprintf("UPDATE replp2p.members"
											  " SET has_origin = $2, applied_seq = $3 WHERE slot ="
											  " (SELECT slot FROM replp2p.members WHERE slot = $1"
											  " FOR UPDATE %s)",
											  wait ? "" : "SKIP LOCKED"),
									 SPI_OK_UPDATE, args, lengthof(args)) > 0;

	if (stored)
		rp_members_changed(node);
	ForceSyncCommit();
	CommitTransactionCommand();
	StartTransactionCommand();
	(void) rp_members_load(node);
	CommitTransactionCommand();
	return stored;
}

void
rp_origin_require(RpNode *node, int slot)
{
	MemoryContext context = CurrentMemoryContext;

	idle_lsn[slot] = InvalidXLogRecPtr;
	if (likely(node->members[slot].roident != InvalidRepOriginId) || slot == RP_SELF)
		return;
	(void) origin_drop(node, slot); /* a join can leave an origin whose progress it has not set */
	is_dropped[slot] = false;
	StartTransactionCommand();
	(void) rp_member_origin_create(&node->members[slot].origin);
	(void) progress_store(node, slot, true, true);
	MemoryContextSwitchTo(context);
}

/* Take the steps that are possible now. Return whether the origin is dropped. */
static bool
origin_drop(RpNode *node, int slot)
{
	char name[RP_ORIGIN_NAME_SIZE];
	RpCatalog catalog;

	if (node->members[slot].roident != InvalidRepOriginId)
	{
		if (XLogRecPtrIsInvalid(idle_lsn[slot]))
		{
			idle_lsn[slot] = rp_barrier_insert();
			XLogFlush(idle_lsn[slot]);
		}
		if (rp_capture_progress(node).confirmed_lsn < idle_lsn[slot])
			return false;
		StartTransactionCommand();
		if (!progress_store(node, slot, false, false))
			return false;
	}
	rp_apply_origin_release();
	rp_origin_name(node->dboid, &node->members[slot].origin, name, sizeof(name));
	StartTransactionCommand();
	rp_catalog_open(&catalog);
	replorigin_drop_by_name(name, true, true);
	rp_catalog_close(&catalog);
	CommitTransactionCommand();
	return true;
}

bool
rp_origins_drop_unused(RpNode *node)
{
	bool any_left = false;

	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		if (is_dropped[slot] || !rp_member_is_former(&node->members[slot]))
			continue;
		is_dropped[slot] = origin_drop(node, slot);
		any_left |= !is_dropped[slot];
	}
	return any_left;
}
