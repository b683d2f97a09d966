/*
 * tracked_follow.c
 *	  Follow up local writes to tracked tables: merge rows again, and delete covered siblings.
 *
 * A local client writes its row and knows nothing of key sets. Usually, its version has seen all
 * others and covers them, so the row is right. But if a key has no row, there is nothing to lock.
 * Then apply can handle a change while a client inserts the key, and neither sees the other. The
 * table has the client's row, although by the key set the row should be made from several versions.
 *
 * Such a row is recognized by its xmin, which belongs to a local transaction. A row that apply has
 * made from several versions has an xmin of apply. So a row is merged again only once. That matters
 * after a restart, when the log may no longer have all versions that the row was made from.
 *
 * These transactions commit under RP_COPY_ORIGIN without a position, so capture reads no version
 * from them. No new version is needed, because every node merges the row in the same way.
 *
 * Apply calls this between the transactions of origins. A key that fails is retried later, after
 * the other keys. Until it succeeds, no version is dropped as stable (displaced_follow.c), because
 * the versions of both sides are needed to judge the key.
 */
#include "postgres.h"

#include "access/xact.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "replication/origin.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "conflict/displaced.h"
#include "conflict/displaced_follow.h"
#include "conflict/key_set.h"
#include "conflict/key_set_build.h"
#include "conflict/orphans.h"
#include "conflict/siblings.h"
#include "conflict/tracked.h"
#include "conflict/tracked_follow.h"
#include "conflict/unique.h"
#include "conflict/writing.h"
#include "node/progress/progress.h"
#include "rights/owner.h"
#include "rows/triggers.h"
#include "server/compat_origins.h"
#include "support/backoff.h"
#include "support/error_text.h"
#include "support/monotonic.h"
#include "support/time_limit.h"
#include "versions/key_index.h"
#include "wal/barrier.h"

#define RETRY_FIRST_MS 100
#define RETRY_LAST_MS 30000

static uint64 followed_seq = 0; /* the own log was followed up to here */
static bool left_over = true;   /* there may be keys left, from the start or a failure */
static RpBackoff retry;
static char last_error[RP_ERROR_TEXT_SIZE]; /* logged already */

static bool key_follow_next(RpNode *node);
static void key_follow(RpApplyTransaction *txn, Oid relid, RpKeyHash hash);
static void row_follow(RpApplyTransaction *txn, RpTrackedKey *t);
static bool row_is_raw(RpTrackedKey *t);
static void key_follow_failed(RpNode *node);

bool
rp_tracked_follow_up(RpNode *node)
{
	uint64 own_seq;
	bool touched = rp_keysets_any_touched();
	volatile bool done = false;
	MemoryContext context = CurrentMemoryContext;
	RepOriginId origin = replorigin_session_origin;

	Assert(!IsTransactionOrTransactionBlock());
	if (!rp_handlers_in_use() && !touched)
		return false;
	own_seq = rp_origin_progress(node, RP_SELF).captured_seq;
	if (own_seq == followed_seq && !left_over && !touched)
		return false;
	if (!rp_backoff_is_due(&retry))
		return false;
	PG_TRY();
	{
		replorigin_session_origin = RP_COPY_ORIGIN;
		replorigin_session_origin_lsn = InvalidXLogRecPtr;
		replorigin_session_origin_timestamp = 0;
		while (key_follow_next(node))
			done = true;
		done |= touched; /* displaced_follow.c waits until none is touched */
		rp_displaced_keys_followed();
		followed_seq = own_seq;
		pg_atomic_write_u64(&node->progress->remerged_seq, own_seq);
		left_over = false;
		rp_backoff_reset(&retry);
		last_error[0] = '\0';
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		key_follow_failed(node);
	}
	PG_END_TRY();
	replorigin_session_origin = origin;
	MemoryContextSwitchTo(context);
	return done;
}

int64
rp_tracked_due_us(void)
{
	return left_over ? retry.due_us : 0;
}

/* Follow up one touched key, in a transaction of its own; false: there is none. */
static bool
key_follow_next(RpNode *node)
{
	RpApplyTransaction txn = {.node = node};
	Oid relid;
	RpKeyHash hash;
	bool found;

	CHECK_FOR_INTERRUPTS();
	rp_writing_begin();
	rp_keysets_follow_own();
	found = rp_keysets_next_touched(&relid, &hash);
	if (found)
	{
		MemoryContextSwitchTo(TopTransactionContext);
		txn.change_context =
			AllocSetContextCreate(TopTransactionContext, "replp2p change", ALLOCSET_DEFAULT_SIZES);
		MemoryContextSwitchTo(txn.change_context);
		key_follow(&txn, relid, hash);
		rp_unique_resolve(&txn);
		rp_triggers_end();
		rp_orphans_displace(&txn);
	}
	PopActiveSnapshot();
	CommitTransactionCommand();
	rp_keysets_commit();
	return found;
}

/* Correct the row and the siblings of one key. */
static void
key_follow(RpApplyTransaction *txn, Oid relid, RpKeyHash hash)
{
	RpTrackedKey t = {.node = txn->node, .hash = hash};
	RpOpenRelation *open;
	RpOwner before;

	open = rp_displaced_open(relid);
	if (open == NULL)
		return; /* the table was dropped, or has no replica identity any more */
	rp_keyindex_rewrites_load();
	t.open = open;
	t.handlers = rp_handlers_of(relid);
	rp_owner_begin(open->map->role, &before);
	if (t.handlers && t.handlers->tracked)
		row_follow(txn, &t);
	rp_owner_end(&before);
	ResetPerTupleExprContext(open->estate);
	rp_relation_close(open);
}

/*
 * Recompute the row if a local client wrote it without seeing all versions, or over a displaced row
 * whose counters must be added. Then update the siblings.
 *
 * A key without a row needs no correction. If more than the winner matters, apply holds such a key
 * until its commit, so a client that inserts it later has seen, and covers, everything that apply
 * judged.
 */
static void
row_follow(RpApplyTransaction *txn, RpTrackedKey *t)
{
	RpOpenRelation *open = t->open;
	TupleTableSlot *key = MakeSingleTupleTableSlot(RelationGetDescr(open->rel), &TTSOpsVirtual);

	t->set = rp_keyset_of(open->map->relid, t->hash);
	if (rp_tracked_key_values(t, key))
	{
		int rounds = 0;

		t->key = key;
		do
		{
			rp_unique_round_count(t->open, &rounds);
			rp_tracked_key_load(txn, t);
			t->hands_off = !row_is_raw(t) && !t->over_displaced;
		} while (!rp_tracked_resolve(txn, t));
	}
	else
	{
		t->newcomer = -1;
		t->hands_off = true;
		(void) rp_tracked_resolve(txn, t);
	}
	rp_siblings_show(t);
	ExecDropSingleTupleTableSlot(key);
}

/*
 * Return whether the row is still as a local client wrote it, although another version wins.
 *
 * If the client's version is no longer in the set, it is stable and its row is right. If it is the
 * winner, the row is right, too: where the row could depend on other versions, apply holds the key.
 * Besides, such a row need not be the client's. A displaced row that was made from several versions
 * comes back under the greatest of them, which may be a local one.
 */
static bool
row_is_raw(RpTrackedKey *t)
{
	if (!t->row_exists || t->row_version.seq == 0 || t->row_version.slot != RP_SELF)
		return false;
	for (uint32 i = 0; i < t->set->count; i++)
	{
		RpSlotVersion v = rp_tracked_slot_version(t->node, &t->set->versions[i]);

		if (v.slot == RP_SELF && v.seq == t->row_version.seq)
			return rp_tracked_slot_version(t->node, p2p_keyset_winner(t->set)).seq != v.seq ||
				   rp_tracked_slot_version(t->node, p2p_keyset_winner(t->set)).slot != v.slot;
	}
	return false;
}

/*
 * Abort the transaction, and retry later. Log the error, unless it repeats the last one. A timeout
 * while waiting for capture does not count as an error. A lock timeout is reported as the worker's
 * error only if it persists.
 */
static void
key_follow_failed(RpNode *node)
{
	bool overdue = rp_time_limit_stop();
	ErrorData *error = CopyErrorData();
	bool late = rp_error_is_pause(error->sqlerrcode) ||
				(error->sqlerrcode == ERRCODE_LOCK_NOT_AVAILABLE && retry.delay_ms < RETRY_LAST_MS);
	bool news;

	if (error->elevel >= FATAL || ProcDiePending)
		PG_RE_THROW();
	if (overdue)
		rp_time_limit_explain(error, NULL);
	news = !late && strncmp(last_error, error->message, RP_ERROR_TEXT_SIZE - 1) != 0;
	if (news && !overdue && error->sqlerrcode != ERRCODE_LOCK_NOT_AVAILABLE)
		EmitErrorReport();
	if (!late)
		strlcpy(last_error, error->message, RP_ERROR_TEXT_SIZE);
	FlushErrorState();
	if (news && overdue)
		ThrowErrorData(error); /* a warning */
	rp_writing_abort();
	rp_displaced_hold(node);
	if (!late)
		rp_worker_error_record(node, RP_WORKER_APPLY, error->message,
							   rp_error_quotes_rows(error->sqlerrcode));
	FreeErrorData(error);
	left_over = true;
	rp_backoff_fail(&retry, RETRY_FIRST_MS, RETRY_LAST_MS);
	if (overdue)
		rp_backoff_extend(&retry, rp_time_limit_retry_ms());
}
