/*
 * commit.c
 *	  Applies one transaction of another node, or several of them, in one local transaction.
 *
 * For example, transaction 41 of node A has updated two rows of table items. Apply begins a local
 * transaction, say with xid 900, and records that xid 900 has the version of A's transaction 41. It
 * passes each change to change.c, and commits. Both rows now have xmin 900, and the replication
 * origin of A is at 41. If 42 and 43 are ready, too, all three share the commit, as the
 * subtransactions 901, 902 and 903.
 *
 * The session uses the replication origin of the transaction, with origin_lsn = seq and
 * origin_timestamp = stamp. So rows and progress commit together, and each transaction is applied
 * exactly once, even after a crash. Capture later reads from the commit record which transaction it
 * was. Every local transaction gets an xid, even if all its changes lose, because a transaction
 * without an xid records no progress.
 *
 * The order matters:
 *
 *	  1  Before the first lookup, the node's floor is raised to the stamp, with a note in the WAL
 *		 (wal/wal_note.c). Capture derives the stamp of a local transaction from the notes that
 *		 precede its commit record.
 *	  2  Before the changes are applied, the version index gets the entry of our xid
 *	     (versions/xid_versions.h).
 *	  3  Before the commit record is written, every batch that we read must be durable, or be in
 *	     the WAL, so that it is durable if the commit is (stream.c).
 *
 * Commit groups: while several transactions are queued, they go into one local commit, because a
 * commit costs more than a row. This is a commit group, and each of its grouped
 * transactions is a subtransaction with an xid of its own. So every row's xmin names the
 * transaction that wrote it, the version index gives each xid its own seq and stamp, and every row
 * gets the same version as if the transactions were applied one by one. A note in the WAL before
 * the commit record says which subtransaction is which transaction (wal/commit_group_note.c).
 *
 * Two nodes that write at the same time soon see each other's transactions. Then A's 42 depends on
 * C's 9, and C's 10 on A's 42. So when the next transaction of its origin is not ready, a commit
 * group goes on with another origin. The commit record has the last seq and stamp of the first
 * origin. A row stores the progress of the others (membership/applied_vector.c).
 *
 * Apply never waits for a commit group to fill. A commit group does not wait for clients either,
 * because it holds the locks of its earlier transactions; only its first one may wait for the lock
 * of a table. If a transaction would have to wait, or cannot be part of a commit group
 * (rp_apply_require_alone), it raises an error. Then the whole commit group is rolled back. The
 * earlier transactions form a commit group again, and the one that failed is applied alone. If the
 * next commit groups fail early, too, more and more transactions after it are applied one by one
 * before another commit group is tried.
 *
 * A commit group has the same result as applying its transactions one by one, for nodes, clients
 * and joins:
 *
 *	  versions		One stamp for the whole commit would make nodes differ. With its own xid, each
 *					transaction keeps its own. If it finds a row of an earlier grouped transaction,
 *					it sees the version of that transaction (versions/row_version.c).
 *	  floor			It is raised to each transaction's stamp before its first lookup.
 *	  deletes		A transaction finds the tombstones of earlier ones (versions/key_index.c). All
 *					inserts are compared with the local deletes (versions/new_keys.c).
 *	  vectors		Vectors, acks and tokens advance over all grouped transactions at once, and
 *					never differ from what the tables have.
 *	  snapshots		A snapshot sees all grouped transactions or none, and the version index has an
 *					xid for each seq. So a joining node can copy from here (transfer/snapshot.c).
 *
 * Large transactions are not grouped, nor are those of an origin with failed or skipped changes.
 * rp_apply_require_alone also excludes transactions with a TRUNCATE, a change of membership or
 * handlers, or a conflict in a second unique index. Such transactions wait for clients, or change
 * state in apply's memory that the abort of a subtransaction would not restore.
 *
 * Early transactions: a large transaction arrives in parts. If nothing else is to be applied, apply
 * begins it with the first part (early.c). If that attempt fails, it leaves no trace, and the
 * transaction is applied once all its parts are here.
 *
 * Called by apply.c. For a backlog, commit_group.c takes the same steps with a copy of the changes.
 */
#include "postgres.h"

#include "access/xact.h"
#include "apply/group/read_ahead.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/pmsignal.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "apply/write/change.h"
#include "apply/group/commit.h"
#include "apply/choose/early.h"
#include "apply/fail/failed_changes.h"
#include "apply/write/keyless.h"
#include "apply/write/lost_rows.h"
#include "apply/write/notifications.h"
#include "apply/write/run.h"
#include "apply/write/truncate.h"
#include "apply/write/void_updates.h"
#include "conflict/key_set.h"
#include "conflict/orphans.h"
#include "conflict/unique.h"
#include "conflict/writing.h"
#include "membership/applied_vector.h"
#include "membership/origins.h"
#include "node/progress/acks.h"
#include "node/progress/apply_status.h"
#include "node/progress/progress.h"
#include "node/subjects/ended.h"
#include "node/workers/worker.h"
#include "rows/triggers.h"
#include "support/crashpoint.h"
#include "support/monotonic.h"
#include "versions/key_index.h"
#include "versions/key_versions.h"
#include "versions/new_keys.h"
#include "versions/xid_versions.h"
#include "wal/barrier.h"
#include "wal/wal_note.h"

/*
 * While it applies a transaction, apply checks after this many changes that the postmaster is
 * alive.
 */
#define CHANGES_PER_CHECK 1024
/* How often the timeouts of a transaction are adapted to the time that it has worked. */
#define CHANGES_PER_TIMEOUT_UPDATE 64
/* After failed commit groups, at most this many transactions are applied one by one. */
#define MAX_ALONE 1000
/* After a write has met a conflict, so many transactions look for one before each write. */
#define AFTER_CONFLICT RP_COMMIT_GROUP_MAX

static MemoryContext change_context = NULL; /* reset after each change */
static const RpCommit *current = NULL;      /* the commit that has begun and not ended */

static bool commit_group_is_possible(const RpApplyOrigin *origin);
static RpApplyOrigin *commit_group_next(const RpCommit *commit, P2pBegin *begin,
										const P2pVector **deps);
static void part_enter(RpCommit *commit, const P2pBegin *begin);
static void subtransaction_begin(RpCommit *commit);
static void timeouts_set(const RpCommit *commit);
static void items_apply(RpCommit *commit);
static void progress_publish(const RpCommit *commit);

void
rp_commit_begin(RpCommit *commit, RpApplyOrigin *origin)
{
	commit->origin = origin;
	rp_apply_ready_begin();
	commit->grouped = false;
	commit->early = false;
	commit->n = 0;
	commit->nparts = 0;
	commit->reads_ahead = false;
	commit->txn.storing_run = false;
	commit->txn.complete = false;
	commit->txn.met_conflict = false;
	commit->stream = NULL;
	commit->set_table = NULL;
	current = commit;
}

void
rp_commit_apply(RpCommit *commit, const P2pBegin *begin, const P2pVector *deps)
{
	MemoryContext context = CurrentMemoryContext;
	RpApplyOrigin *origin = commit->origin;
	P2pBegin next = *begin;

	Assert(begin->seq == origin->applied_seq + 1);
	commit->seq = begin->seq;
	commit->grouped = commit_group_is_possible(origin);
	commit->early = !rp_stream_has(origin->stream, begin->seq - 1, 1);
	rp_commit_start(commit, begin);
	do
	{
		commit->stream = origin->stream;
		rp_commit_enter(commit, origin, &next, deps);
		items_apply(commit);
		rp_commit_leave(commit);
		origin->queued_seq = next.seq;
	} while ((origin = commit_group_next(commit, &next, &deps)) != NULL);
	rp_applying->change = 0;
	rp_apply_close_relations(&commit->txn);
	for (int i = 0; i < commit->nparts; i++)
		rp_stream_make_durable(commit->parts[i].origin->stream, commit->parts[i].seq);
	rp_commit_finish(commit);
	MemoryContextSwitchTo(context);
	/* a commit group has succeeded, so the next failure suspends grouping for a shorter time */
	for (int i = 0; i < commit->nparts && commit->n > 1; i++)
		commit->parts[i].origin->alone /= 2;
}

/* Let the session write in the name of a transaction of the origin. */
static void
origin_use(const RpCommit *commit, const P2pBegin *begin)
{
	RpNode *node = rp_this_node();

	/* only one process at a time can hold a replication origin; see rp_commit_finish() */
	if (!rp_apply_may(&commit->txn)->has_worker_state)
		rp_apply_origin_set_for_rows(node, commit->origin->slot, begin->stamp);
	else
		rp_apply_origin_set(node, commit->origin->slot, begin->seq, begin->stamp);
}

/* After a failure, apply goes row by row, so that an error shows which change has caused it. */
static RpApplyMode
mode_choose(const RpCommit *commit, const P2pBegin *first)
{
	const RpApplyOrigin *origin = commit->origin;
	bool is_careful = origin->retry.delay_ms != 0 || first->seq <= origin->careful_until;

	Assert(!(commit->grouped && commit->early));
	if (!rp_worker_is(RP_WORKER_APPLY))
	{
		Assert(!is_careful);
		if (commit->grouped)
			return RP_APPLY_PARALLEL;
		return commit->early ? RP_APPLY_LARGE_EARLY : RP_APPLY_LARGE;
	}
	if (commit->grouped)
		return is_careful ? RP_APPLY_GROUPED_CAREFUL : RP_APPLY_GROUPED;
	if (commit->early)
		return is_careful ? RP_APPLY_EARLY_CAREFUL : RP_APPLY_EARLY;
	return is_careful ? RP_APPLY_CAREFUL : RP_APPLY_ALONE;
}

void
rp_commit_start(RpCommit *commit, const P2pBegin *first)
{
	RpNode *node = rp_this_node();
	const RpApplyOrigin *origin = commit->origin;

	Assert(commit->n == 0);
	if (change_context == NULL)
		change_context =
			AllocSetContextCreate(TopMemoryContext, "replp2p change", ALLOCSET_DEFAULT_SIZES);
	commit->note.n = 0;
	commit->txn = (RpApplyTransaction) {
		.node = node,
		.change_context = change_context,
		.mode = mode_choose(commit, first),
		.commit_group = commit->grouped ? &commit->note : NULL,
	};
	commit->txn.writes_first =
		rp_apply_may(&commit->txn)->takes_shortcuts && first->seq > origin->looks_first_until;
	commit->txn.stores_runs =
		rp_apply_may(&commit->txn)->takes_shortcuts && first->seq > origin->conflict_seq;
	commit->began_us = rp_monotonic_us();
	timeouts_set(commit);
	if (rp_apply_may(&commit->txn)->has_worker_state)
		rp_origin_require(node, origin->slot);
	rp_writing_begin();
	origin_use(commit, first);
	commit->note.xid = GetTopTransactionId();
}

/* Return whether no recent failure keeps transaction seq of an origin out of commit groups. */
static bool
may_group(const RpApplyOrigin *origin, uint64 seq)
{
	return origin->retry.delay_ms == 0 && (seq < origin->alone_from || seq > origin->alone_until) &&
		   !rp_failure_any(origin->slot);
}

bool
rp_commit_may_mix(const RpApplyOrigin *origin)
{
	const RpMember *member = &rp_this_node()->members[origin->slot];

	/* the replication origin of a former member can be dropped (membership/origins.c) */
	return origin->stream != NULL && origin->retry.due_us == 0 && !rp_apply_rewinds &&
		   !origin->is_with_worker && member->status == RP_MEMBER_ADMITTED &&
		   member->roident != InvalidRepOriginId &&
		   rp_apply_last_seq(origin) >= Max(origin->careful_until, origin->looks_first_until) &&
		   may_group(origin, rp_apply_last_seq(origin) + 1);
}

/*
 * Return whether at least two whole transactions are here, and nothing that is known beforehand
 * keeps them out of a commit group.
 */
static bool
commit_group_is_possible(const RpApplyOrigin *origin)
{
	return may_group(origin, origin->applied_seq + 1) &&
		   rp_stream_has(origin->stream, origin->applied_seq, 2) &&
		   !rp_stream_is_large(origin->stream);
}

/* Return whether the next transaction of an origin can be grouped now. If so, it is peeked. */
static bool
next_is_groupable(const RpApplyOrigin *origin, P2pBegin *begin, const P2pVector **deps)
{
	uint64 last_seq = rp_apply_last_seq(origin);
	RpApplyState state;

	return last_seq + 1 != origin->alone_from && rp_stream_has(origin->stream, last_seq, 1) &&
		   rp_apply_next_is_ready(origin, last_seq, begin, deps, &state) &&
		   !rp_stream_is_large(origin->stream);
}

/* Return the origin whose next transaction goes into the commit group, or NULL if that ends. */
static RpApplyOrigin *
commit_group_next(const RpCommit *commit, P2pBegin *begin, const P2pVector **deps)
{
	RpNode *node = rp_this_node();

	/* a change of the catalog, such as a pause, ends the commit group: apply.c must load it */
	if (!commit->grouped || commit->n == RP_COMMIT_GROUP_MAX ||
		commit->txn.changes >= RP_COMMIT_GROUP_CHANGES ||
		pg_atomic_read_u64(&node->wanted_generation) > node->loaded_generation)
		return NULL;
	if (next_is_groupable(commit->origin, begin, deps))
		return commit->origin;
	for (int i = 1; i < node->nmembers && rp_commit_may_mix(commit->origin); i++)
	{
		RpApplyOrigin *other = &rp_apply_origins[(commit->origin->slot + i) % node->nmembers];

		if (rp_commit_may_mix(other) && next_is_groupable(other, begin, deps))
			return commit->nparts > 1 || rp_applied_vector_exists() ? other : NULL;
	}
	return NULL;
}

void
rp_commit_enter(RpCommit *commit, RpApplyOrigin *origin, const P2pBegin *begin,
				const P2pVector *deps)
{
	RpNode *node = rp_this_node();
	int slot = origin->slot;
	RpApplyTransaction *txn = &commit->txn;
	RpVersionEntry entry = {(uint16) slot, begin->seq, begin->stamp};

	Assert(commit->n == 0 || commit->grouped);
	if (origin != commit->origin)
		rp_keyindex_reveal();
	commit->origin = origin;
	commit->seq = begin->seq;
	part_enter(commit, begin);
	rp_floor_raise(node, begin->stamp);
	txn->slot_version = (RpSlotVersion) {(uint16) slot, begin->seq, begin->stamp};
	txn->version.stamp = begin->stamp;
	txn->version.dot.origin = node->members[slot].origin;
	txn->version.dot.seq = begin->seq;
	txn->deps = deps;
	txn->item = 0;
	txn->streak = 0;
	rp_notifications_separate();
	origin_use(commit, begin);
	if (commit->grouped)
		subtransaction_begin(commit);
	MemoryContextSwitchTo(TopTransactionContext);
	rp_versions_put(U64FromFullTransactionId(GetCurrentFullTransactionId()), &entry);
}

/* Set commit->part for the current transaction, and count that unless it was entered before. */
static void
part_enter(RpCommit *commit, const P2pBegin *begin)
{
	RpCommitPart *part = commit->parts;

	while (part < commit->parts + commit->nparts && part->origin != commit->origin)
		part++;
	if (part == commit->parts + commit->nparts)
		commit->parts[commit->nparts++] = (RpCommitPart) {commit->origin, begin->seq - 1};
	commit->part = part;
	/* the counters of txn cover the whole commit, so rp_commit_leave() adds what is new */
	part->changes -= commit->txn.changes;
	part->conflicts -= commit->txn.conflicts;
	if (begin->seq <= part->seq)
		return;
	Assert(begin->seq == part->seq + 1);
	part->seq = begin->seq;
	part->stamp = begin->stamp;
	part->transactions++;
	commit->n++;
}

void
rp_commit_leave(RpCommit *commit)
{
	RpApplyTransaction *txn = &commit->txn;

	(void) rp_run_flush(txn);
	rp_keyless_end();
	rp_void_updates_take_back(txn);
	rp_unique_resolve(txn);
	rp_triggers_end();
	commit->part->changes += txn->changes;
	commit->part->conflicts += txn->conflicts;
	if (commit->grouped)
		ReleaseCurrentSubTransaction();
	MemoryContextSwitchTo(TopTransactionContext);
}

/* Begin the subtransaction of the next grouped transaction, and add it to the note. */
static void
subtransaction_begin(RpCommit *commit)
{
	const RpMember *member = &rp_this_node()->members[commit->origin->slot];

	Assert(commit->note.n < RP_COMMIT_GROUP_MAX);
	BeginInternalSubTransaction(NULL);
	commit->note.transactions[commit->note.n++] =
		(RpGroupedTransaction) {GetCurrentTransactionId(), member->roident,
								commit->txn.slot_version};
}

/*
 * Return whether the transaction may wait for a table lock. An early transaction gives way to
 * clients. In a commit group only the first transaction may wait, because later ones already hold
 * locks.
 */
static bool
may_wait_for_tables(const RpApplyTransaction *txn)
{
	return !rp_apply_may(txn)->awaits_parts &&
		   (txn->commit_group == NULL || txn->commit_group->n <= 1);
}

/*
 * Limit how long the transaction waits for a lock of a client, and for capture. After the timeout
 * it is rolled back, and other origins are served. The timeout is at least the time that the
 * transaction has worked, so that at most half of the work is wasted.
 */
static void
timeouts_set(const RpCommit *commit)
{
	int worked_ms = (int) ((rp_monotonic_us() - commit->began_us) / 1000);

	/* longer after each attempt, or else busy clients could always be ahead of a slow capture */
	rp_waits_limit(Max(RP_LOCK_TIMEOUT_MS, worked_ms),
				   Max(Max(RP_CAPTURE_TIMEOUT_MS, commit->origin->retry.delay_ms), worked_ms));
}

void
rp_commit_read_ahead(RpCommit *commit, uint64 change)
{
	/* in a retry, each error must belong to the current change */
	if (!rp_apply_may(&commit->txn)->takes_shortcuts)
		return;
	commit->reads_ahead = true;
	rp_read_ahead(rp_this_node(), commit->origin->slot, commit->seq, change);
	commit->reads_ahead = false;
}

void
rp_commit_change_done(RpCommit *commit)
{
	RpApplyTransaction *txn = &commit->txn;

	if (txn->changes % CHANGES_PER_TIMEOUT_UPDATE == 0)
		timeouts_set(commit);
	if (txn->changes % CHANGES_PER_CHECK != 0)
		return;
	if (!PostmasterIsAlive())
		proc_exit(1);
	if (rp_apply_may(txn)->awaits_parts)
		rp_early_check(txn, commit->stream);
}

/* Apply all changes of the transaction that was peeked. */
static void
items_apply(RpCommit *commit)
{
	RpApplyTransaction *txn = &commit->txn;
	RpStream *stream = commit->origin->stream;
	RpStreamItem item;

	rp_relation_maps_hold(true);
	/* an origin with failed or skipped changes forms no commit groups */
	if (!commit->grouped)
		rp_failure_begin(txn, stream);
	if (commit->early)
		rp_early_begin(txn);
	while (rp_stream_next(stream, may_wait_for_tables(txn), &item))
	{
		CHECK_FOR_INTERRUPTS();
		/* the next part of a large transaction is not here; only an early attempt expects that */
		if (item.awaited)
		{
			if (!commit->early)
				rp_stream_fail_incomplete(stream);
			rp_applying->change = 0;
			rp_early_wait(txn, stream);
			continue;
		}
		txn->item++;
		txn->insert_kind = item.insert_kind;
		*rp_applying = (RpOverdueChange) {commit->origin->slot, commit->seq, item.change};
		rp_commit_read_ahead(commit, item.change);
		/* an operator has called skip_failed() for this change */
		if (item.skipped)
			rp_failure_skip(txn, item.change);
		else if (item.tag == P2P_TAG_TRUNCATE)
			rp_apply_truncate(txn, item.truncated, item.truncate_flags);
		else if (item.map == NULL)
		{
			rp_lost_row_if_dropped(txn, stream);
			txn->changes++;
		}
		/* a schema change on the origin sends all rows of the table again */
		else if (item.is_loaded)
			rp_apply_load_row(txn, item.map, item.new_values);
		else
			rp_apply_change(txn, item.map, item.tag, item.old_values, item.new_values);
		/*
		 * The previous worker exited in this transaction. Fire the triggers after each change, so
		 * that another exit is blamed on the right change (overdue.c).
		 */
		if (commit->seq == commit->origin->suspect_seq)
			rp_triggers_fire();
		/* the stream's maps of the tables may be out of date */
		if (txn->schema_changed)
		{
			rp_stream_tables_changed(stream);
			rp_key_versions_invalidate();
		}
		txn->schema_changed = false;
		rp_commit_change_done(commit);
	}
	txn->mode = rp_apply_may(txn)->when_complete;
	if (txn->is_migration)
		rp_lost_rows_after_drops(txn);
}

/* Store the progress of a commit group with several origins. */
static void
vector_store(const RpCommit *commit)
{
	RpNode *node = rp_this_node();
	P2pVector committing;

	p2p_vector_clear(&committing);
	for (const RpCommitPart *part = commit->parts; part < commit->parts + commit->nparts; part++)
		(void) p2p_vector_set(&committing, &node->members[part->origin->slot].origin, part->seq);
	rp_applied_vector_store(node, &committing);
}

void
rp_commit_finish(RpCommit *commit)
{
	RpApplyTransaction *txn = &commit->txn;
	const RpCommitPart *named = &commit->parts[0];

	Assert(!rp_apply_may(txn)->awaits_parts && !txn->storing_run && txn->opened == NIL);
	rp_orphans_displace(txn);
	rp_apply_origin_set(rp_this_node(), named->origin->slot, named->seq, named->stamp);
	if (!rp_apply_may(txn)->has_worker_state)
		rp_keyindex_abort(); /* the apply worker keeps the tombstones */
	if (commit->nparts > 1)
		vector_store(commit);
	if (commit->grouped)
	{
		RpVersionEntry entry = {(uint16) named->origin->slot, named->seq, named->stamp};

		rp_versions_put(U64FromFullTransactionId(GetTopFullTransactionId()), &entry);
		rp_commit_group_note_write(&commit->note);
		RP_CRASH_POINT("apply_group_before_commit");
	}
	else if (rp_apply_may(txn)->has_worker_state)
		rp_failure_end(txn);
	PopActiveSnapshot();
	RP_CRASH_POINT("apply_before_commit");
	/* the next apply worker continues from the progress in shared memory */
	HOLD_INTERRUPTS();
	rp_apply_origin_commit();
	rp_waits_limit(0, 0);
	RP_CRASH_POINT("apply_after_commit");
	progress_publish(commit);
	rp_keyindex_commit();
	rp_keysets_commit();
	current = NULL;
	RESUME_INTERRUPTS();
}

/* Publish the progress and the counters of one origin. The caller holds both locks. */
static void
part_publish(const RpCommit *commit, const RpCommitPart *part)
{
	RpNode *node = rp_this_node();
	RpOriginProgress *progress = &node->progress->origins[part->origin->slot];
	RpOriginStatus *applying = &node->applying->origins[part->origin->slot];

	Assert(!rp_apply_may(&commit->txn)->has_worker_state ||
		   part->seq == part->origin->applied_seq + part->transactions);
	part->origin->applied_seq = progress->applied_seq = part->seq;
	progress->applied_stamp = part->stamp;
	applying->transactions_applied += part->transactions;
	applying->changes_superseded += part->superseded;
	applying->changes_applied += part->changes;
	applying->conflicts += part->conflicts;
	applying->error.message[0] = '\0';
	applying->blocked_us = 0;
}

/* Publish a commit. Readers see the progress of all its origins advance at once. */
static void
progress_publish(const RpCommit *commit)
{
	RpNode *node = rp_this_node();
	const RpCommitPart *named = &commit->parts[0];
	RpOriginStatus *applying = &node->applying->origins[named->origin->slot];
	bool captured;

	LWLockAcquire(&node->applying->lock, LW_EXCLUSIVE);
	rp_progress_write_begin(node);
	for (int i = 0; i < commit->nparts; i++)
		part_publish(commit, &commit->parts[i]);
	captured = node->progress->origins[named->origin->slot].captured_seq >= named->seq;
	applying->commits_applied++;
	applying->parallel_commits += !rp_apply_may(&commit->txn)->has_worker_state;
	rp_progress_write_end(node);
	LWLockRelease(&node->applying->lock);
	ConditionVariableBroadcast(&node->progress->applied_cv);
	/* capture has read the commit before it was published here, so the ack is due now */
	if (captured)
		rp_acks_advanced(node);
}

/* Set the operation and the table in *change. Return false if no single change is at work. */
static bool
change_identify(const RpCommit *commit, RpStreamChange *change)
{
	/* these work on the rows of earlier or later changes, perhaps of other tables */
	if (commit->txn.storing_run || commit->reads_ahead || rp_triggers_are_firing())
		return false;
	if (commit->stream != NULL)
		return rp_stream_change(commit->stream, change);
	*change = (RpStreamChange) {.tag = commit->set_tag, .relation = commit->set_table};
	return commit->set_table != NULL;
}

void
rp_commit_error_context(void *arg)
{
	RpStreamChange change;
	const char *origin;
	uint64 seq;

	if (current == NULL)
		return;
	origin = rp_this_node()->members[current->origin->slot].name;
	seq = current->n > 0 ? current->seq : current->origin->applied_seq + 1;
	if (change_identify(current, &change))
		errcontext("applying transaction " UINT64_FORMAT " of node \"%s\": %s on table \"%s.%s\"",
				   seq, origin, rp_operation_name(change.tag), change.relation->schema,
				   change.relation->name);
	else
		errcontext("applying transaction " UINT64_FORMAT " of node \"%s\"", seq, origin);
}

bool
rp_commit_is_attempt(const RpCommit *commit)
{
	return commit->early || commit->grouped || commit->txn.storing_run ||
		   commit->txn.met_conflict || commit->reads_ahead;
}

void
rp_commit_met_conflict(const RpCommit *commit)
{
	/* such conflicts tend to come in numbers, and each one would cost another attempt */
	for (int i = 0; i < commit->nparts; i++)
	{
		commit->parts[i].origin->conflict_seq = commit->parts[i].seq;
		commit->parts[i].origin->looks_first_until = commit->parts[i].seq + AFTER_CONFLICT;
	}
}

/*
 * Roll back an attempt and decide how its transactions are retried: an early one once all its parts
 * are here, the grouped transaction that has failed alone, and after an error in a run row by row.
 * If the transactions before it fail again, they are applied one by one.
 */
void
rp_commit_give_up(RpCommit *commit)
{
	RpApplyOrigin *origin = commit->origin;

	rp_commit_undo(commit);
	if (commit->txn.met_conflict)
	{
		rp_commit_met_conflict(commit);
		return;
	}
	/* begun_early already prevents a second early attempt */
	if (commit->early)
		return;
	if (commit->txn.storing_run || commit->reads_ahead)
		origin->careful_until = commit->seq;
	origin->alone = Min(origin->alone * 2 + 1, MAX_ALONE);
	/* 0 after a repeated failure: then the earlier transactions are applied one by one, too */
	origin->alone_from = commit->seq > origin->alone_until ? commit->seq : 0;
	origin->alone_until = Max(origin->alone_until, commit->seq + origin->alone - 1);
}

void
rp_commit_undo(RpCommit *commit)
{
	rp_commit_abort();
	rp_stream_reset(commit->origin->stream);
	for (int i = 0; i < commit->nparts; i++)
	{
		rp_stream_reset(commit->parts[i].origin->stream);
		commit->parts[i].origin->queued_seq = 0;
	}
}

void
rp_commit_abort(void)
{
	current = NULL;
	rp_applying->change = 0;
	rp_waits_limit(0, 0);
	rp_writing_abort();
	rp_run_abort();
	rp_keyless_abort();
	if (change_context != NULL)
		MemoryContextReset(change_context);
}
