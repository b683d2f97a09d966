/*
 * start.c
 *	  Loads what the apply worker must know before it can apply anything.
 *
 *	  wait until the logs hold everything that is in the tables
 *		-> load the conflict handlers
 *		-> load siblings and displaced rows from their tables
 *		-> load tombstones, versions of copied rows, and key sets from the logs
 *
 * All of this is in the apply worker's memory, and is rebuilt at each start (versions/key_index.h,
 * conflict/key_set.h, conflict/displaced.h). It is complete for everything that is applied here,
 * and for every local transaction that committed before the barrier in indexes_load().
 *
 * Called by apply.c, once for each worker.
 */
#include "postgres.h"

#include "access/xact.h"
#include "pgstat.h"
#include "storage/ipc.h"
#include "utils/snapmgr.h"

#include "p2p_member.h"

#include "apply/start.h"
#include "apply/choose/stream.h"
#include "conflict/displaced.h"
#include "conflict/handlers.h"
#include "conflict/indexes.h"
#include "conflict/key_set.h"
#include "conflict/siblings.h"
#include "node/progress/progress.h"
#include "node/workers/worker.h"
#include "versions/log_pass.h"
#include "versions/own_log.h"
#include "versions/removals.h"
#include "wal/barrier.h"

#define READY_RECHECK_MS 1000

static void handlers_load(void);
static void indexes_load(RpNode *node);

/*
 * Wait until the join has copied all tables, and the logs hold every unstable change that is in the
 * tables, whether it was copied or applied. Only then are the versions of all rows known.
 *
 * After a start of the server, gossip first opens the logs and restores the batches that only the
 * WAL still has. Then it pulls again what the disk has lost.
 */
void
rp_apply_wait_until_ready(RpNode *node)
{
	for (;;)
	{
		RpNodeStatus status = rp_node_status(node);
		bool ready = status == RP_NODE_ACTIVE || status == RP_NODE_CATCHUP ||
					 status == RP_NODE_REWINDING || status == RP_NODE_LEAVING;

		rp_progress_write_begin(node);
		ready &= node->progress->capture.ready && node->progress->notes_known;
		for (int slot = 1; slot < node->nmembers && ready; slot++)
		{
			P2pMemberLog log = {.stored_seq = node->progress->origins[slot].stored_seq,
								.applied_seq = node->progress->origins[slot].applied_seq,
								.required_seq = node->progress->origins[slot].required_seq};

			ready = p2p_member_tables_are_covered(&log);
		}
		rp_progress_write_end(node);
		if (ready)
			return;
		if (status == RP_NODE_EVICTED)
			proc_exit(0);
		rp_worker_wait(node, RP_WORKER_APPLY, READY_RECHECK_MS);
	}
}

static void
handlers_load(void)
{
	StartTransactionCommand();
	rp_handlers_load();
	CommitTransactionCommand();
}

/*
 * Load the indexes from all logs. A barrier makes them complete for local transactions that
 * committed before this call.
 */
static void
indexes_load(RpNode *node)
{
	XLogRecPtr captured;
	uint64 own_seq;
	uint64 own_oldest;

	StartTransactionCommand();
	rp_barrier(node, 0);
	LWLockAcquire(&node->progress->lock, LW_SHARED);
	captured = node->progress->capture.captured_lsn;
	own_seq = node->progress->origins[RP_SELF].captured_seq;
	LWLockRelease(&node->progress->lock);
	PushActiveSnapshot(GetTransactionSnapshot());
	/* our tables are locked in the same order as by DROP EXTENSION, which avoids deadlocks */
	rp_siblings_load();
	rp_removals_reset(node);
	rp_displaced_load(node);
	for (int slot = 1; slot < node->nmembers; slot++)
	{
		uint64 applied;
		uint64 required;
		uint64 oldest = rp_log_first_seq(node, slot);

		LWLockAcquire(&node->progress->lock, LW_SHARED);
		applied = node->progress->origins[slot].applied_seq;
		required = node->progress->origins[slot].required_seq;
		LWLockRelease(&node->progress->lock);
		if (oldest > 0 && applied >= oldest)
			rp_foreign_log_index(node, slot, oldest - 1, applied, required);
	}
	own_oldest = rp_log_first_seq(node, RP_SELF);
	rp_own_log_start(own_oldest > 0 ? own_oldest - 1 : 0, rp_own_log_index);
	rp_own_log_follow(own_seq);
	rp_keysets_touch_contested(InvalidOid);
	PopActiveSnapshot();
	CommitTransactionCommand();
	rp_keysets_commit();
	rp_apply_deletes_set_known(captured);
}

void
rp_apply_load(RpNode *node)
{
	if (rp_apply_rewinds)
	{
		/* it applies only rows that cannot conflict */
		rp_own_log_start(PG_UINT64_MAX, rp_own_log_index);
		return;
	}
	handlers_load();
	indexes_load(node);
}
