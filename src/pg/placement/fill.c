/*
 * fill.c
 *	  Fills a replica: copies one table from a donor to this node, which is already active.
 *
 * The table is set aside: apply skips its changes, and clients use it as a shell. The clients and
 * the filling transaction ignore each other's rows (placement/access.c). Steps 1 to 4 are one local
 * transaction:
 *
 *	  1  Copy all rows that a first snapshot of the donor shows. Then wait until this node has
 *		 applied all that the donor has: definition_await().
 *	  2  Lock the table, to block further changes by apply and by clients. The set of skipped
 *		 changes is now final.
 *	  3  Take a second snapshot that shows all skipped changes. Replace the rows whose keys have
 *		 changed between the two snapshots (join/tables/patch.c says why the table then equals the
 *		 donor's).
 *	  4  Commit. From then on, apply no longer skips changes. The copied rows already contain some
 *		 of the changes that are still to be applied. So an older change can overwrite a row until
 *		 the later changes have arrived, too.
 *	  5  When all those changes are applied, remove the table from aside_tables, so that clients use
 *		 the replica. Clients that write wait for this step.
 *
 * All rows have the xid of this transaction, which says nothing about their versions. So the table
 * is noted as rewritten: apply then finds the versions in the change logs here
 * (schema/late_rows/translate.c). The logs contain every transaction that is not stable.
 *
 * The first transaction at the donor stays open, so that the donor keeps the logs for step 3. Its
 * lock also keeps the table from being rewritten after the second snapshot. A schema change that
 * waits for a lock cancels the copy (node/lifecycle/blockers.c).
 *
 * The donor can be lost at any step, so each wait watches it. Up to step 4, the transaction aborts.
 * In step 5, the rows may contain changes that no other member has. Then they become leftovers,
 * which the worker drops before it begins again.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "replication/origin.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "link/answer.h"
#include "node/lifecycle/at_commit.h"
#include "node/progress/applied.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"
#include "node/subjects/fences.h"
#include "node/workers/worker.h"
#include "placement/access.h"
#include "placement/connection.h"
#include "placement/fill.h"
#include "placement/order.h"
#include "placement/shell.h"
#include "placement/state.h"
#include "placement/table_lock.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "schema/late_rows/table_changes.h"
#include "server/compat_origins.h"
#include "support/crashpoint.h"
#include "support/monotonic.h"
#include "support/wait.h"
#include "tables/excluded.h"
#include "tables/repack.h"
#include "transfer/key_table.h"
#include "transfer/lists.h"
#include "transfer/receive_table.h"
#include "wal/barrier.h"

#define LOCK_WAIT_MS 10000
#define BARRIER_MS 60000
/* Maximum attempts to get a snapshot of the donor that shows the changes skipped here. */
#define SNAPSHOTS 100
#define SNAPSHOT_PAUSE_MS 100
/* Timeout for each reply of the donor while writers wait for the lock of step 2. */
#define LOCKED_TIMEOUT_MS (3 * RP_ANSWER_PACE_MS)
/* Interval at which a wait for apply checks the donor. */
#define WATCH_US 200000

/* Callback of rp_peer_session_watch(). */
static bool
donor_is_lost(void *fill)
{
	return rp_holder_is_lost(((RpReplicaFill *) fill)->node, ((RpReplicaFill *) fill)->donor);
}

static void
donor_open(RpReplicaFill *fill, RpJoin *join)
{
	rp_join_donor_open(join);
	rp_peer_session_watch(join->donor, donor_is_lost, fill);
}

/* Wait until this node has applied a vector of the donor. ERROR if it is lost with the donor. */
static void
donor_await(const RpReplicaFill *fill, const P2pVector *vector)
{
	RpNode *node = fill->node;

	while (!rp_captured_vector_await(node, vector, rp_monotonic_us() + WATCH_US))
	{
		if (rp_holder_is_lost(node, fill->donor) && !rp_order_can_reach(node, vector))
			ereport(
				ERROR, errcode(ERRCODE_CONNECTION_FAILURE),
				errmsg("node \"%s\" was lost during the copy, with changes that no other node has",
					   node->members[fill->donor].name),
				errhint("This is tried again."));
	}
}

/* Return the names of the key's columns, quoted and separated by commas. */
static char *
key_names(Oid relation)
{
	char *names = "";
	ListCell *cell;

	foreach(cell, rp_copy_key(relation))
		names =
			psprintf("%s%s%s", names, names[0] != '\0' ? ", " : "",
					 quote_identifier(get_attname(relation, (AttrNumber) lfirst_int(cell), false)));
	return names;
}

/*
 * Make sure that the donor has no schema change of the table that this node lacks. It would be
 * applied to the copied rows a second time. The table is locked on both nodes by now. So if there
 * is such a change, apply waits for the lock here, which cancels the copy.
 */
static void
definition_await(const RpReplicaFill *fill, RpJoin *later)
{
	rp_join_snapshot_take(later, LOCK_WAIT_MS);
	rp_join_snapshot_end(later);
	RP_CRASH_POINT("fill_awaits_donor");
	donor_await(fill, &later->vector);
}

/* Take a snapshot that shows everything up to a vector. */
static void
snapshot_take(RpJoin *later, const P2pVector *passed)
{
	for (int i = 0; i < SNAPSHOTS; i++)
	{
		rp_join_snapshot_take(later, LOCK_WAIT_MS);
		if (rp_vector_covers(later->node, &later->vector, passed))
			return;
		rp_join_snapshot_end(later);
		rp_pause(SNAPSHOT_PAUSE_MS, RP_WAIT_RETRY);
	}
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("node \"%s\" has not applied in time what this node has", later->donor_name),
			errhint("This is tried again."));
}

/* Replace the rows whose keys have changed between the two snapshots. */
static void
changes_follow(const RpJoin *first, RpJoin *later, Relation rel)
{
	uint64 rows = 0;

	if (!rp_join_rows_replace(later, &first->vector, key_names(RelationGetRelid(rel)), rel, &rows))
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("table \"%s\" was truncated or altered while it was copied",
					   RelationGetRelationName(rel)),
				errhint("This is tried again."));
}

/* Prepare step 2. */
static void
lock_prepare(RpNode *node)
{
	rp_barrier(node, BARRIER_MS); /* so that the barrier under the lock is short */
	/*
	 * a subscription that conflicts with a copied row waits for this transaction, and holds a lock
	 * on the table
	 */
	(void) rp_catalog_execute("SELECT pg_terminate_backend(pid) FROM pg_stat_subscription"
							  " WHERE pg_backend_pid() = ANY (pg_blocking_pids(pid))",
							  SPI_OK_SELECT, NULL, 0);
}

void
rp_replica_fill(RpReplicaFill *fill, Oid relation)
{
	RpNode *node = fill->node;
	RpJoin *first = rp_join_for_member(node, fill->donor);
	RpJoin *later = rp_join_for_donor(first, &first->donor_id, first->donor_name, first->donor_dsn);
	Relation rel = table_open(relation, RowExclusiveLock);
	P2pCopy *copy = palloc(sizeof(P2pCopy));
	P2pVector *passed = palloc(sizeof(P2pVector));
	RpArg args[] = {rp_arg_oid(relation)};
	RpAccess *access;

	Assert(rp_in_worker && !ActiveSnapshotSet());
	Assert(replorigin_session_origin == RP_COPY_ORIGIN);
	/* the name must denote the same table on the donor; a rename that arrives cancels the copy */
	(void) rp_name_pin(relation);
	rp_barrier(node, BARRIER_MS);
	rp_vector_captured(node, passed);
	donor_open(fill, first);
	snapshot_take(first, passed);
	rp_join_request(copy, P2P_COPY_ROWS, rel);
	copy->end_block = P2P_COPY_TO_END;
	pg_atomic_write_u32(&node->placement->filling_xid, GetTopTransactionId());
	access = rp_access_begin(relation, RP_ACCESS_FILL);
	(void) rp_join_copy_rows(first, copy, rel); /* step 1 */
	rp_access_end(access);
	donor_open(fill, later);
	definition_await(fill, later);

	first->timeout_ms = later->timeout_ms = LOCKED_TIMEOUT_MS;
	rp_placement_lock(node, relation, ExclusiveLock, lock_prepare);
	if (rp_repack_trigger(rel) >= 0) /* it has not fired for the copied rows */
		rp_repack_absent_required();
	rp_barrier(node, BARRIER_MS);
	rp_vector_captured(node, passed);
	snapshot_take(later, passed);
	PushActiveSnapshot(GetLatestSnapshot());
	changes_follow(first, later, rel);
	PopActiveSnapshot();
	rp_join_snapshot_end(later);
	rp_join_snapshot_end(first);

	rp_table_copied_note(node, relation, GetCurrentTransactionId());
	(void) rp_catalog_execute(
		"UPDATE replp2p.aside_tables SET copying = true, emptied = false WHERE relation = $1",
		SPI_OK_UPDATE, args, lengthof(args));
	rp_shells_changed(relation);
	table_close(rel, NoLock);
	fill->shown = later->vector;
	/* no later change here gets a stamp that is less than those of the rows (join/write.c) */
	replorigin_session_origin_lsn = (XLogRecPtr) Max(later->stamp, 1);
	RP_CRASH_POINT("table_copied");
}

void
rp_replica_fill_end(const RpReplicaFill *fill, Oid relation)
{
	RpNode *node = fill->node;
	RpArg args[] = {rp_arg_oid(relation)};

	Assert(!IsTransactionState());
	donor_await(fill, &fill->shown);
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	/* unless somebody has set it aside again */
	(void) rp_catalog_execute("DELETE FROM replp2p.aside_tables WHERE relation = $1 AND copying",
							  SPI_OK_DELETE, args, lengthof(args));
	rp_fence_set(RP_FENCE_FILLED);
	rp_shells_changed(relation);
	rp_members_changed(node);
	PopActiveSnapshot();
	CommitTransactionCommand();
	ConditionVariableBroadcast(&node->placement->filled_cv);
}

/*
 * This takes no lock, which a reader could deny for hours. So a transaction of apply may still
 * write to such a table. Its rows are leftovers, too.
 */
void
rp_replica_fills_abandon(RpNode *node)
{
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	if (rp_catalog_execute(
			"UPDATE replp2p.aside_tables SET copying = false WHERE placed AND copying",
			SPI_OK_UPDATE, NULL, 0) > 0)
		rp_shells_changed(InvalidOid);
	PopActiveSnapshot();
	CommitTransactionCommand();
	ConditionVariableBroadcast(&node->placement->filled_cv);
}
