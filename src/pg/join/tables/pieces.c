/*
 * pieces.c
 *	  Copies the pieces of tables, in the join worker and in additional processes, the copiers.
 *
 * A piece is a range of blocks of a table at the donor, or a whole table if it is small. One
 * transaction locks the piece, inserts its rows, and records that it is copied (plan.c). So each
 * row is copied exactly once, even if a process dies. Small pieces share a transaction, and one
 * round trip.
 *
 *	  join worker   Takes the sponsor's snapshot, and keeps it in the transaction of its session.
 *					Publishes name and stamp of the snapshot in shared memory (RpJoinProgress).
 *					Starts up to replp2p.join_workers - 1 copiers, and copies pieces, too. Then it
 *					waits for the copiers, and copies the pieces that they have left. So an error in
 *					a copier does not make the join fail.
 *	  copier        A dynamic background worker with its own session, in which the donor imports
 *					the snapshot. It exits when no piece is free, or when its join worker has
 *					exited.
 *
 * If tables are copied from other members, too (other_donors.c), a copier begins with one of these
 * members, and continues with the sponsor. Tables that the copiers have not completed from another
 * member are copied from the sponsor instead.
 *
 * A copier can outlive its join worker, but then completes at most one transaction. Its pieces are
 * valid: like every piece, they are recorded together with their snapshot.
 *
 * Locks at the donor. The session of the join worker has locked all tables there. If another
 * session requests an ACCESS EXCLUSIVE lock on one of them, it waits for the join worker. A copier
 * would wait for that session, and the join worker for the copier. So a copier waits only
 * COPIER_LOCK_WAIT_MS for a lock. The join worker then copies the piece, and needs no new lock for
 * it.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/wait_event.h"

#include "join/plan/plan.h"
#include "join/progress.h"
#include "join/tables/other_donors.h"
#include "join/tables/pieces.h"
#include "join/write.h"
#include "node/subjects/join_progress.h"
#include "node/workers/worker.h"
#include "support/crashpoint.h"
#include "support/settings.h"
#include "transfer/receive_table.h"

#define COPIER_LOCK_WAIT_MS 2000
/*
 * A transaction takes further pieces until it has this size. Smaller ones are committed
 * asynchronously. After a crash they may have to be copied again.
 */
#define DURABLE_BYTES (1024 * 1024)
/* Each piece of a transaction needs a few locks. */
#define MAX_PIECES 64

/* The copiers that this join worker has started. */
static BackgroundWorkerHandle *copiers[RP_JOIN_WORKERS_LIMIT];
static int ncopiers;

/* Lock the table of a piece, and fill in the request for its rows. */
static Relation
piece_open(const RpJoinPiece *piece, P2pCopy *copy)
{
	Relation rel = table_open(piece->relation, RowExclusiveLock);

	rp_join_request(copy, P2P_COPY_ROWS, rel);
	copy->first_block = (uint64) piece->first_block;
	copy->end_block = piece->end_block < 0 ? P2P_COPY_TO_END : (uint64) piece->end_block;
	return rel;
}

/*
 * Copy the next free pieces after *last in one transaction, and describe the last of them there.
 * Returns false if none is free.
 */
static bool
next_pieces_copy(RpJoin *join, RpJoinPiece *last)
{
	RpJoinPiece pieces[MAX_PIECES];
	P2pCopy *copy = palloc(sizeof(P2pCopy));
	int64 bytes = 0;
	int n = 0;

	rp_join_write_begin(join);
	while (n < MAX_PIECES && bytes < DURABLE_BYTES && rp_join_piece_take(join, last))
	{
		pieces[n++] = *last;
		bytes += last->bytes;
		table_close(piece_open(last, copy), NoLock);
		rp_join_ask_ahead(join, copy);
	}
	for (int i = 0; i < n; i++)
	{
		Relation rel = piece_open(&pieces[i], copy);
		int64 rows = rp_join_copy_rows(join, copy, rel);

		table_close(rel, NoLock);
		rp_join_piece_set_done(join, &pieces[i], rows);
		RP_CRASH_POINT("join_before_piece");
	}
	if (bytes >= DURABLE_BYTES)
		ForceSyncCommit();
	rp_join_write_commit(join);
	if (n == 0)
		return false;
	RP_CRASH_POINT("join_after_piece");
	if (join->donor_name != NULL)
		RP_CRASH_POINT("join_after_other_piece");
	LWLockAcquire(&join->node->join->lock, LW_EXCLUSIVE);
	join->node->join->bytes_processed += bytes;
	LWLockRelease(&join->node->join->lock);
	return true;
}

/* Return whether the join worker for which this process copies is still running. */
static bool
leader_is_running(RpJoin *join)
{
	bool there;

	LWLockAcquire(&join->node->lock, LW_SHARED);
	there = join->node->workers[RP_WORKER_JOIN].pid == join->leader;
	LWLockRelease(&join->node->lock);
	return there;
}

/* Pass over the pieces once, and copy those that are free. */
static void
pieces_copy(RpJoin *join)
{
	MemoryContext context =
		AllocSetContextCreate(join->memory, "replp2p join piece", ALLOCSET_DEFAULT_SIZES);
	RpJoinPiece piece = {0};
	bool taken = true;

	while (taken && leader_is_running(join))
	{
		rp_worker_check(join->node, RP_WORKER_JOIN);
		MemoryContextSwitchTo(context);
		taken = next_pieces_copy(join, &piece);
		MemoryContextSwitchTo(join->memory);
		MemoryContextReset(context);
	}
	MemoryContextDelete(context);
}

/* Start a copier. Returns false if max_worker_processes are in use. */
static bool
copier_start(RpNode *node)
{
	if (!rp_worker_start(node->dboid, "copier", "rp_copier_main", (uint32) MyProcPid,
						 &copiers[ncopiers]))
		return false;
	ncopiers++;
	return true;
}

/* Cleanup after an ERROR or at exit: terminate the copiers, and wait until they have exited. */
static void
copiers_stop(int code, Datum arg)
{
	(void) code;
	(void) arg;
	for (int i = 0; i < ncopiers; i++)
		TerminateBackgroundWorker(copiers[i]);
	for (; ncopiers > 0; ncopiers--)
	{
		(void) WaitForBackgroundWorkerShutdown(copiers[ncopiers - 1]);
		pfree(copiers[ncopiers - 1]);
	}
}

/* Wait until all copiers have exited. */
static void
copiers_wait(RpJoin *join)
{
	for (; ncopiers > 0; ncopiers--)
	{
		pid_t pid;

		while (GetBackgroundWorkerPid(copiers[ncopiers - 1], &pid) != BGWH_STOPPED)
			rp_worker_wait(join->node, RP_WORKER_JOIN, -1);
		pfree(copiers[ncopiers - 1]);
	}
}

/* Publish the sponsor's snapshot for the copiers. */
static void
snapshot_show(RpJoin *join)
{
	RpNode *node = join->node;

	LWLockAcquire(&node->join->lock, LW_EXCLUSIVE);
	strlcpy(node->join->snapshot, join->snapshot, sizeof(node->join->snapshot));
	node->join->stamp = join->stamp;
	LWLockRelease(&node->join->lock);
}

/* Return the number of pieces that are not copied yet, and update stat_join. */
static int64
pieces_count(RpJoin *join)
{
	int64 left;

	rp_join_write_begin(join);
	rp_join_progress_load(join->node);
	left = rp_join_pieces_left();
	rp_join_write_commit(join);
	return left;
}

/*
 * When no copier runs any more, assign the tables that other donors have not completed to the
 * sponsor. Returns the number of pieces that are not copied yet.
 */
static int64
tables_take_over(RpJoin *join)
{
	ListCell *cell;

	rp_join_write_begin(join);
	foreach(cell, rp_join_tables_of_other_donors())
	{
		const RpJoinForeign *foreign = lfirst(cell);

		if (foreign->complete)
			continue;
		ereport(LOG, errmsg("copying table \"%s\" from the sponsor instead",
							get_rel_name(foreign->relation)));
		rp_join_table_to_sponsor(join, foreign->relation, false);
	}
	rp_join_write_commit(join);
	return pieces_count(join);
}

/* Start the copiers, and copy pieces until none is left. `left` is their number. */
static void
pieces_copy_all(RpJoin *join, int64 left)
{
	Assert(ncopiers == 0);
	/* a copier could not see the tables of an open transaction */
	for (int i = 1; i < rp_join_workers && i < left && !join->is_one_write; i++)
	{
		if (!copier_start(join->node))
			break;
	}
	while (left > 0)
	{
		pieces_copy(join);
		copiers_wait(join);
		rp_join_phase_set(join->node, "data", NULL);
		left = tables_take_over(join);
	}
}

void
rp_join_pieces_copy(RpJoin *join)
{
	int64 left = pieces_count(join);

	if (join->node->join->bytes_processed > 0 && !join->copied)
		ereport(LOG, errmsg("resuming the join: " INT64_FORMAT " of " INT64_FORMAT
							" bytes are already copied",
							join->node->join->bytes_processed, join->node->join->bytes_total));
	join->copied = true;
	snapshot_show(join);
	rp_join_donors_show(join);
	PG_ENSURE_ERROR_CLEANUP(copiers_stop, (Datum) 0);
	{
		pieces_copy_all(join, left);
	}
	PG_END_ENSURE_ERROR_CLEANUP(copiers_stop, (Datum) 0);
}

/* Read donor and snapshot that the join worker has published. number: as from donor_number. */
static void
snapshot_read(RpJoin *join, int number)
{
	RpNode *node = join->node;

	LWLockAcquire(&node->join->lock, LW_SHARED);
	join->stamp = node->join->stamp;
	strlcpy(join->snapshot, node->join->snapshot, sizeof(join->snapshot));
	join->donor_id = join->sponsor;
	join->donor_dsn = join->sponsor_dsn;
	join->donor_name = NULL;
	if (number >= 0 && number < node->join->nothers)
	{
		const RpJoinDonor *donor = &node->join->others[number];

		strlcpy(join->snapshot, donor->snapshot, sizeof(join->snapshot));
		join->donor_id = donor->id;
		join->donor_dsn = MemoryContextStrdup(join->memory, donor->dsn);
		join->donor_name = MemoryContextStrdup(join->memory, donor->name);
	}
	LWLockRelease(&node->join->lock);
}

/*
 * Return the number of the donor with which this copier begins, or -1 for the sponsor. The copiers
 * choose the other donors and the sponsor in turn.
 */
static int
donor_number(RpNode *node)
{
	int number;

	LWLockAcquire(&node->join->lock, LW_EXCLUSIVE);
	number = (int) (node->join->ncopiers++ % (node->join->nothers + 1));
	if (number == node->join->nothers)
		number = -1;
	LWLockRelease(&node->join->lock);
	return number;
}

/* Copy the free pieces of one donor. */
static void
donor_copy(RpJoin *join, int number)
{
	snapshot_read(join, number);
	rp_join_donor_open(join);
	rp_join_snapshot_import(join, COPIER_LOCK_WAIT_MS);
	pieces_copy(join);
	rp_peer_close(join->donor);
}

/* Copy pieces of the donor with which this copier begins, then of the sponsor. */
static void
donors_copy(RpNode *node, RpJoin *join)
{
	int number = donor_number(node);

	donor_copy(join, number);
	if (number >= 0)
		donor_copy(join, -1);
}

/* Run a copier. */
void
rp_copier_main(Datum dboid)
{
	RpNode *node = rp_worker_open_helper(DatumGetObjectId(dboid), "copier");
	RpJoin *join;

	MemoryContextSwitchTo(
		AllocSetContextCreate(TopMemoryContext, "replp2p copier", ALLOCSET_DEFAULT_SIZES));
	join = rp_join_begin(node);
	memcpy(&join->leader, MyBgworkerEntry->bgw_extra, sizeof(join->leader));
	donors_copy(node, join);
}
