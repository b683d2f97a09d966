/*
 * transaction.c
 *	  The local transaction in which apply works, and its replication origin.
 *
 * The commit record has the seq and stamp of the transaction that is applied, as the progress of
 * its replication origin. So the progress commits together with the rows.
 *
 * Called by apply/group/commit.c, and by conflict/displaced_follow.c when it brings rows back.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "replication/origin.h"

#include "rows/transaction.h"
#include "server/compat_origins.h"
#include "server/now.h"

/* The replication origin that this session has set up. */
static RepOriginId session_origin = InvalidRepOriginId;
/* What the next commit records as the progress of the session's origin. */
static uint64 session_seq;
static P2pStamp session_stamp;

/*
 * Switch the session to the replication origin of slot. The next rp_apply_origin_commit() records
 * this seq and stamp. For defaults and triggers, now() is the time of the transaction that is
 * applied, the same on all nodes.
 */
void
rp_apply_origin_set(RpNode *node, int slot, uint64 seq, P2pStamp stamp)
{
	RepOriginId wanted = node->members[slot].roident;

	if (session_origin != wanted)
	{
		rp_apply_origin_release();
		rp_origin_session_setup(wanted);
		session_origin = wanted;
	}
	session_seq = seq;
	session_stamp = stamp;
	rp_apply_origin_set_for_rows(node, slot, stamp);
}

void
rp_apply_origin_set_for_rows(RpNode *node, int slot, P2pStamp stamp)
{
	replorigin_session_origin = node->members[slot].roident;
	replorigin_session_origin_lsn = InvalidXLogRecPtr;
	replorigin_session_origin_timestamp = 0;
	rp_now_set(stamp, stamp);
}

void
rp_apply_origin_release(void)
{
	if (session_origin != InvalidRepOriginId)
		replorigin_session_reset();
	session_origin = InvalidRepOriginId;
}

/*
 * Commit, with the seq and stamp of rp_apply_origin_set() as the origin's progress.
 *
 * From PostgreSQL 16 on, an abort also records the session's position as progress, and after a
 * restart the transaction would count as applied. So the position is set only for the commit
 * itself, and interrupts are held off meanwhile, so that nothing can end the process there.
 */
void
rp_apply_origin_commit(void)
{
	Assert(GetCurrentTransactionNestLevel() == 1);
	HOLD_INTERRUPTS();
	if (session_origin != InvalidRepOriginId && replorigin_session_origin == session_origin)
	{
		replorigin_session_origin_lsn = (XLogRecPtr) session_seq;
		replorigin_session_origin_timestamp = session_stamp;
	}
	CommitTransactionCommand();
	rp_apply_origin_forget();
	RESUME_INTERRUPTS();
}

void
rp_apply_origin_forget(void)
{
	replorigin_session_origin = InvalidRepOriginId;
	replorigin_session_origin_lsn = InvalidXLogRecPtr;
}

void
rp_apply_require_alone(const RpApplyTransaction *txn)
{
	if (!rp_apply_may(txn)->does_anything)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("transaction must be complete and applied alone"));
}

void
rp_apply_undo_write(RpApplyTransaction *txn)
{
	txn->met_conflict = true;
	ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			errmsg_internal("a row that was written has met a conflict"));
}
