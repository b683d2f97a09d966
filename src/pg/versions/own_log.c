/*
 * own_log.c
 *	  Reads this node's own change log for apply, which must also know the changes of local
 *	  transactions.
 *
 * Each change goes to the function that rp_own_log_start() was given, which adds it to apply's
 * indexes (conflict/indexes.c). Apply calls rp_own_log_follow() before it relies on the indexes for
 * local changes. Reading a change twice does no harm.
 *
 * Called by apply, in a transaction.
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/inval.h"
#include "utils/memutils.h"

#include "node/progress/progress.h"
#include "node/workers/worker.h"
#include "versions/log_pass.h"
#include "versions/own_log.h"
#include "wal/barrier.h"
#include "wal/local_deletes.h"
#include "wal/wal_read.h"

static RpPassVisit index_item;           /* adds a change to the indexes */
static MemoryContext own_context = NULL; /* memory of own_pass */
static RpLogPass *own_pass = NULL;       /* NULL: a new pass must be opened */
static uint64 own_seq = 0;               /* the indexes have the own log up to here */
static bool following = false;           /* so that a call from inside a visit returns at once */

/* The key index has all local deletes that committed up to here. */
static XLogRecPtr deletes_known_to = InvalidXLogRecPtr;

static void own_log_read(uint64 limit_seq);
static void own_log_open_pass(void);

void
rp_own_log_start(uint64 after_seq, RpPassVisit visit)
{
	index_item = visit;
	own_seq = after_seq;
	own_pass = NULL;
}

void
rp_own_log_follow(uint64 limit_seq)
{
	if (following || own_seq >= limit_seq)
		return;
	if (index_item == NULL)
		elog(ERROR, "this process has no indexes of the change logs");
	/*
	 * A conflict handler or column merge may have been set since apply last accepted invalidations.
	 * The function that sets it locks the table until its invalidations are sent. So a local write
	 * that needs the new handler is committed later, and this call accepts the invalidations before
	 * that write is indexed. For the writes of apply, its own lock on the table has the same effect
	 * (conflict/rules.c).
	 */
	AcceptInvalidationMessages();
	following = true;
	PG_TRY();
	{
		for (int attempt = 0; own_seq < limit_seq; attempt++)
		{
			/* after a crash, capture may still be writing the log's end again (capture/batch.c) */
			if (attempt == 1)
				rp_barrier(rp_this_node(), 0);
			if (attempt > 2)
				ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
						errmsg("change log of this node ends before transaction " UINT64_FORMAT,
							   limit_seq),
						errhint(RP_REJOIN_HINT));
			own_log_read(limit_seq);
		}
	}
	PG_FINALLY();
	{
		following = false;
	}
	PG_END_TRY();
}

uint64
rp_own_log_seq(void)
{
	return own_seq;
}

/* Continue the open pass. It stays open only if it reaches limit_seq, and not after an error. */
static void
own_log_read(uint64 limit_seq)
{
	RpLogPass *pass;

	if (own_pass == NULL)
		own_log_open_pass();
	pass = own_pass;
	own_pass = NULL;
	own_seq = rp_pass_run(pass, limit_seq);
	if (own_seq >= limit_seq)
		own_pass = pass;
}

void
rp_own_log_follow_captured(void)
{
	uint64 captured = rp_origin_progress(rp_this_node(), RP_SELF).captured_seq;

	rp_own_log_follow(captured);
}

void
rp_apply_deletes_set_known(XLogRecPtr lsn)
{
	deletes_known_to = lsn;
}

bool
rp_apply_deletes_are_new(const RpApplyTransaction *txn, Oid table)
{
	/* for a parallel worker, the apply worker looks for them before the commit */
	return rp_apply_may(txn)->has_worker_state &&
		   rp_deletes_since(txn->node, table, deletes_known_to);
}

bool
rp_apply_deletes_catch_up_all(RpNode *node, const Oid *tables, int n)
{
	bool are_known = true;
	bool are_pending = false;
	XLogRecPtr captured;
	uint64 seq;

	Assert(IsTransactionState() && !following);
	for (int i = 0; i < n && !are_pending; i++)
	{
		if (!rp_deletes_since(node, tables[i], deletes_known_to))
			continue;
		are_known = false;
		are_pending = rp_deletes_pending(node, tables[i]);
	}
	if (are_known)
		return false;
	if (are_pending)
		rp_barrier(node, 0);
	LWLockAcquire(&node->progress->lock, LW_SHARED);
	captured = node->progress->capture.captured_lsn;
	seq = node->progress->origins[RP_SELF].captured_seq;
	LWLockRelease(&node->progress->lock);
	rp_own_log_follow(seq);
	deletes_known_to = captured;
	return true;
}

bool
rp_apply_deletes_catch_up(RpApplyTransaction *txn, Oid table)
{
	return rp_apply_may(txn)->has_worker_state &&
		   rp_apply_deletes_catch_up_all(txn->node, &table, 1);
}

/* Open a new pass from own_seq on, in memory that outlives the transaction. */
static void
own_log_open_pass(void)
{
	MemoryContext old;

	if (own_context == NULL)
		own_context =
			AllocSetContextCreate(TopMemoryContext, "replp2p own log pass", ALLOCSET_DEFAULT_SIZES);
	else
		MemoryContextReset(own_context);
	old = MemoryContextSwitchTo(own_context);
	own_pass = rp_pass_begin(rp_this_node(), RP_SELF, own_seq, index_item, NULL);
	MemoryContextSwitchTo(old);
}
