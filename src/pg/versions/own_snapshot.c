/*
 * own_snapshot.c
 *	  A snapshot that shows exactly the transactions of the own log up to some seq.
 *
 * A transaction gets its seq from the position of its commit record, but it becomes visible later,
 * for example after a synchronous node has answered. So a snapshot can lack a transaction and show
 * a later one. This file takes snapshots until one has no such gap. The version index gives the
 * seqs of the transactions that a snapshot considers running.
 *
 * Called by apply/write/keyless.c.
 */
#include "postgres.h"

#include "access/transam.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/resowner.h"
#include "utils/snapmgr.h"

#include "node/progress/progress.h"
#include "versions/own_snapshot.h"
#include "versions/xid_versions.h"
#include "wal/barrier.h"

/* The captured transactions that a snapshot does not show. */
typedef struct Hidden
{
	uint64 captured_seq;
	List *distances;  /* of their seqs from captured_seq, each once */
	uint64 first_seq; /* captured_seq + 1 if there is none */
	TransactionId first_xid;
} Hidden;

static void hidden_find(RpNode *node, Snapshot snapshot, Hidden *hidden);
static void hidden_note(uint64 xid, const RpVersionEntry *entry, void *arg);

Snapshot
rp_own_snapshot(RpApplyTransaction *txn, RpOpenRelation *open, uint64 *seq)
{
	uint64 seen = p2p_vector_get(txn->deps, &txn->node->members[RP_SELF].origin);

	for (;;)
	{
		Snapshot snapshot =
			RegisterSnapshotOnOwner(GetLatestSnapshot(), TopTransactionResourceOwner);
		Hidden hidden;

		CHECK_FOR_INTERRUPTS();
		hidden_find(txn->node, snapshot, &hidden);
		*seq = hidden.first_seq - 1;
		if (hidden.distances == NIL ||
			(*seq >= seen && *seq + list_length(hidden.distances) == hidden.captured_seq))
			return snapshot;
		UnregisterSnapshotFromOwner(snapshot, TopTransactionResourceOwner);
		if (open->never_wait)
			rp_relation_fail_busy(open->map);
		XactLockTableWait(hidden.first_xid, NULL, NULL, XLTW_None);
	}
}

/*
 * Wait until capture has read every transaction that a snapshot shows. Then find the captured
 * transactions that it does not show.
 */
static void
hidden_find(RpNode *node, Snapshot snapshot, Hidden *hidden)
{
	RpVersionEntry entry;

	rp_barrier(node, 0);
	hidden->captured_seq = rp_origin_progress(node, RP_SELF).captured_seq;
	hidden->distances = NIL;
	hidden->first_seq = hidden->captured_seq + 1;
	for (uint32 i = 0; i < snapshot->xcnt; i++)
	{
		uint64 xid = rp_versions_full_xid(snapshot->xip[i]);

		if (rp_versions_get(xid, &entry))
			hidden_note(xid, &entry, hidden);
	}
	rp_versions_scan(rp_versions_full_xid(snapshot->xmax),
					 U64FromFullTransactionId(ReadNextFullTransactionId()), hidden_note, hidden);
}

/* Note an xid that the snapshot does not show. Subtransactions have the seq of their parent. */
static void
hidden_note(uint64 xid, const RpVersionEntry *entry, void *arg)
{
	Hidden *hidden = arg;

	if (entry->slot != RP_SELF || entry->returned || entry->seq > hidden->captured_seq)
		return;
	hidden->distances =
		list_append_unique_int(hidden->distances, (int) (hidden->captured_seq - entry->seq));
	if (entry->seq < hidden->first_seq)
	{
		hidden->first_seq = entry->seq;
		hidden->first_xid = (TransactionId) xid;
	}
}
