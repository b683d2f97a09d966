/*
 * free_slots.c
 *	  Frees the slots of released members (membership/release.c), so that new members can have them.
 *
 * Apply and gossip refer to slots all over their memory. So both exit when they see a release, and
 * the next apply worker takes these steps before it loads anything:
 *
 *	  1  Wait until capture has read the release, which is durable then, and until the next gossip
 *		 worker runs. That one trims nothing before step 5.
 *	  2  Clear the slot in shared memory.
 *	  3  Let capture remove the member from its vector, and so from the deps of new transactions.
 *	  4  Remove its entries in the version index, and its change log.
 *	  5  Move its row in replp2p.members out of the slot, with all that refers to it.
 *
 * After a crash, all steps are repeated. An admission can use the slot only after the last one.
 */
#include "postgres.h"

#include "access/xact.h"
#include "storage/ipc.h"

#include "apply/free_slots.h"
#include "log/changelog.h"
#include "membership/members.h"
#include "node/lifecycle/at_commit.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "support/crashpoint.h"
#include "versions/xid_versions.h"
#include "wal/barrier.h"

#define RECHECK_MS 10

#define IS_RELEASED "m.released_stamp IS NOT NULL"
#define IS_FREED IS_RELEASED " AND m.slot > 0"

/* Step 5. */
static const struct
{
	int result;
	const char *sql;
} statements[] = {
	/*
	 * These rows were displaced or pinned after this node was done with the member. Their versions
	 * could have been trimmed before that, so they may count as older than everything.
	 */
	{SPI_OK_UPDATE, "UPDATE replp2p.displaced_rows d SET seq = 0, stamp = 0, epoch = 0,"
					" node_id = decode(repeat('00', 16), 'hex')"
					" FROM replp2p.members m WHERE d.node_id = m.node_id AND " IS_RELEASED},
	{SPI_OK_UPDATE, "UPDATE replp2p.displaced_rows SET by_seq = 0 FROM replp2p.members m"
					" WHERE by_node_id = m.node_id AND by_seq <> 0 AND " IS_RELEASED},
	{SPI_OK_DELETE, "DELETE FROM replp2p.displacing_rows d USING replp2p.members m"
					" WHERE d.node_id = m.node_id AND " IS_RELEASED},
	/* all writes of this node are later than those of its sponsor that a copied row knows */
	{SPI_OK_UPDATE, "UPDATE replp2p.displaced_rows SET known_slot = 0, known_seq = 0"
					" FROM replp2p.members m WHERE known_slot = m.slot AND " IS_FREED},
	{SPI_OK_UPDATE, "UPDATE replp2p.conflict_history SET local_slot = -m.position"
					" FROM replp2p.members m WHERE local_slot = m.slot AND " IS_FREED},
	{SPI_OK_UPDATE, "UPDATE replp2p.conflict_history SET remote_slot = -m.position"
					" FROM replp2p.members m WHERE remote_slot = m.slot AND " IS_FREED},
	{SPI_OK_DELETE, "DELETE FROM replp2p.failed_transactions f USING replp2p.members m"
					" WHERE f.slot = m.slot AND " IS_FREED},
	{SPI_OK_DELETE, "DELETE FROM replp2p.skipped_changes s USING replp2p.members m"
					" WHERE s.slot = m.slot AND " IS_FREED},
	{SPI_OK_UPDATE, "UPDATE replp2p.members m SET slot = -position WHERE " IS_FREED},
};

/* Set the origin for each slot to be freed. The others keep epoch 0. */
static void
freed_read(P2pOrigin *freed)
{
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT slot, node_id, epoch FROM replp2p.members m WHERE " IS_FREED,
					   SPI_OK_SELECT, NULL, 0);
	for (uint64 row = 0; row < n; row++)
	{
		/* rp_members_load() has checked the slot */
		P2pOrigin *origin = &freed[DatumGetInt32(rp_column(row, 1))];

		rp_column_bytes(row, 2, &origin->id, P2P_ID_SIZE);
		origin->epoch = (uint32) DatumGetInt32(rp_column(row, 3));
	}
	rp_catalog_close(&catalog);
}

/* Wait until another worker has set a variable to a value. */
static void
worker_await(RpNode *node, RpWorkerKind kind, pg_atomic_uint32 *variable, uint32 value)
{
	while (pg_atomic_read_u32(variable) != value)
	{
		if (rp_node_status(node) == RP_NODE_EVICTED)
			proc_exit(0);
		rp_worker_wake(node, kind);
		rp_worker_wait(node, RP_WORKER_APPLY, RECHECK_MS);
	}
}

/* Callback of rp_versions_retain(). */
static bool
entry_stays(const RpVersionEntry *entry, void *freed)
{
	return entry->slot >= RP_MAX_MEMBERS || ((P2pOrigin *) freed)[entry->slot].epoch == 0;
}

/* Steps 1 to 4. */
static void
slots_clear(RpNode *node)
{
	P2pOrigin freed[RP_MAX_MEMBERS] = {0};

	StartTransactionCommand();
	rp_barrier(node, 0);
	freed_read(freed);
	CommitTransactionCommand();
	worker_await(node, RP_WORKER_GOSSIP, &node->gossip_released, node->nreleased);

	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS; slot++)
		if (freed[slot].epoch != 0)
			rp_member_forget(node, slot);
	LWLockRelease(&node->lock);

	pg_atomic_write_u32(&node->capture_forgets, 1);
	worker_await(node, RP_WORKER_CAPTURE, &node->capture_forgets, 0);

	rp_versions_retain(entry_stays, freed);
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS; slot++)
		if (freed[slot].epoch != 0)
			rp_log_remove(node->dboid, &freed[slot]);
}

void
rp_apply_free_slots(RpNode *node)
{
	/* the previous worker may have ended right after it had committed a release */
	StartTransactionCommand();
	(void) rp_members_load(node);
	CommitTransactionCommand();
	if (node->nreleased == 0)
		return;
	if (node->is_releasing)
	{
		RP_CRASH_POINT("release_before_clear");
		slots_clear(node);
		RP_CRASH_POINT("release_after_clear");
	}
	/* always, because a join may have copied displaced rows before its sponsor took this step */
	StartTransactionCommand();
	for (size_t i = 0; i < lengthof(statements); i++)
		(void) rp_catalog_execute(statements[i].sql, statements[i].result, NULL, 0);
	rp_members_changed(node);
	CommitTransactionCommand();
}
