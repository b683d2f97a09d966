/*
 * batch_note.c
 *	  Notes in the WAL that contain whole batches, so that apply can commit a transaction whose
 *	  batch is not yet durable in its change log.
 *
 * Apply may apply a batch as soon as gossip has written it to the log, while gossip still flushes
 * it. If apply committed at that moment and the machine failed, the transaction could survive in
 * the WAL but not in the log. It would be applied and acknowledged here, although perhaps no
 * remaining node has it in a log. So before such a commit, apply writes the batch itself into the
 * WAL (wal_note.h). A WAL record is durable if any later one is. So if the commit is durable, the
 * batch is, too:
 *
 *	  WAL     ... | note 11 | commit 11 | note 12 | commit 12 | ...
 *	  log     ... 9 10 | 11 12          (11 and 12 are written, but not durable)
 *
 * Invariant: a batch that is applied durably is durable in its log, or there is a note of it in WAL
 * that the server keeps.
 *
 * Three workers maintain this invariant. They communicate through shared memory:
 *
 *	  apply		Writes the note (and raises noted_seq), then commits.
 *	  gossip	Opens the log, after a crash or after an error of its own. Batches that were
 *				written but not flushed may then be missing. Gossip reads the WAL that is kept, and
 *				appends the noted batches that come next in the log (gossip/pull_refill.c). Before a
 *				freeze reports what is stored (membership/evict.c), gossip flushes everything that
 *				is written.
 *	  capture	Confirms the slot, which releases WAL, only up to a place before which all noted
 *				batches are durable in their logs (stored_seq).
 *
 * No note is missed. While apply holds notes_lock, it checks that the log was not opened again
 * since it read the batch, and inserts the note. Gossip counts each opening under this lock, too.
 * So when gossip reads the WAL after an opening, the WAL contains a note of every batch that apply
 * commits and that the log may have lost, even if the commit itself follows later. Batches that are
 * noted after the opening are in the file: gossip wrote them before apply could read them, and
 * flushes them. So one pass over the WAL for each opening is sufficient.
 *
 * No note is released too early. Apply raises noted_seq before it inserts the note. At some
 * position of the WAL, capture copies noted_seq of every log (RpNotedSeqs). It releases the WAL
 * before this position when stored_seq of every log has reached this copy. It does not wait for the
 * current noted_seq, which may always be ahead of stored_seq under load. After a start of the
 * server it is unknown which batches are noted, until gossip has read the WAL (notes_known). Until
 * then capture releases no WAL. Apply writes no notes, because it also waits for notes_known.
 *
 * No WAL is kept forever.
 *
 *	 - If a log was damaged on disk, it is truncated before the damage. The noted batches may then
 *	   begin after a gap, and cannot be appended. So noted_seq is lowered to the end of the log, and
 *	   gossip pulls everything after it from peers.
 *	 - The log of an evicted origin is treated like any other. The entries and logs of members are
 *	   removed only together with this node.
 *	 - A node that is still joining has applied nothing. A node that was evicted applies nothing and
 *	   sends nothing any more. Neither needs the notes in its WAL.
 *
 * The slot's restart_lsn is never after its confirmed position, and the server keeps the WAL from
 * restart_lsn on. A node without a slot cannot continue anyway (capture/position.c).
 *
 * A note without its commit does no harm: the batch has its origin's signature, and appending it is
 * like pulling it. A note whose batch is in the log does no harm, either.
 */
#include "postgres.h"

#include "access/xact.h"
#include "replication/slot.h"
#include "utils/memutils.h"

#include "node/names.h"
#include "node/progress/progress.h"
#include "node/status/faults.h"
#include "node/workers/worker.h"
#include "server/compat_slots.h"
#include "wal/barrier.h"
#include "wal/batch_note.h"
#include "wal/wal_note.h"
#include "wal/wal_read.h"

/* Interrupts and requests to stop are checked after this many WAL records. */
#define RECORDS_PER_CHECK 256

static XLogRecPtr notes_kept_from(RpNode *node);

/* Note a batch in the WAL, unless its log was opened again since the batch was read from it. */
bool
rp_batch_note(RpNode *node, int slot, uint64 opened, uint64 last_seq, const P2pBlock *bytes)
{
	RpOriginProgress *progress = &node->progress->origins[slot];
	bool same;

	Assert(rp_worker_is(RP_WORKER_APPLY));
	LWLockAcquire(&node->progress->notes_lock, LW_SHARED);
	rp_progress_write_begin(node);
	same = progress->opened == opened;
	if (same)
		progress->noted_seq = Max(progress->noted_seq, last_seq);
	rp_progress_write_end(node);
	if (same)
		rp_wal_note_batch(bytes->bytes, (uint32) bytes->length);
	LWLockRelease(&node->progress->notes_lock);
	return same;
}

/* Count an opening of a log. From now on, apply cannot note batches that it has read before. */
void
rp_batch_notes_stop(RpNode *node, int slot)
{
	Assert(rp_worker_is(RP_WORKER_GOSSIP));
	Assert(slot > RP_SELF && slot < RP_MAX_MEMBERS);
	LWLockAcquire(&node->progress->notes_lock, LW_EXCLUSIVE);
	rp_progress_write_begin(node);
	node->progress->origins[slot].opened++;
	rp_progress_write_end(node);
	LWLockRelease(&node->progress->notes_lock);
}

/* Return whether the WAL may contain notes of batches after seq, where the log ends. */
bool
rp_batch_notes_are_wanted(RpNode *node, int slot, uint64 seq)
{
	bool wanted;

	LWLockAcquire(&node->progress->lock, LW_SHARED);
	wanted = !node->progress->notes_known || node->progress->origins[slot].noted_seq > seq;
	LWLockRelease(&node->progress->lock);
	return wanted;
}

/*
 * Return the confirmed position of this node's slot: notes before it are no longer needed. Invalid:
 * there is no slot, the server has invalidated it, or its WAL may be unreadable. Gossip must still
 * run then, so that the node can join again.
 */
static XLogRecPtr
notes_kept_from(RpNode *node)
{
	XLogRecPtr from = InvalidXLogRecPtr;
	char name[NAMEDATALEN];
	ReplicationSlot *slot;

	rp_slot_name(node->dboid, name, sizeof(name));
	slot = SearchNamedReplicationSlot(name, true);
	if (slot == NULL || rp_node_has_fault(node, RP_FAULT_NO_CAPTURE))
		return InvalidXLogRecPtr;
	SpinLockAcquire(&slot->mutex);
	if (!XLogRecPtrIsInvalid(slot->data.restart_lsn) && rp_slot_invalidated_by(slot) == NULL)
		from = slot->data.confirmed_flush;
	SpinLockRelease(&slot->mutex);
	return from;
}

/* Call take() for every noted batch in the WAL from the slot's confirmed position up to now. */
void
rp_batch_notes_read(RpNode *node, RpBatchNoteTake take, void *arg)
{
	XLogRecPtr from = notes_kept_from(node);
	XLogReaderState *reader;
	uint64 records = 0;

	Assert(!IsTransactionState());
	if (XLogRecPtrIsInvalid(from))
		return;
	rp_wal_read_limit(rp_barrier_insert());
	reader = rp_wal_reader_open(from);
	while (rp_wal_record_read(reader, CurrentMemoryContext))
	{
		RpWalNote note;
		P2pBlock batch;

		if (rp_wal_note_parse(reader, &note) && (batch = rp_wal_note_batch_of(&note)).bytes != NULL)
			take(batch.bytes, (uint32) batch.length, arg);
		if (++records % RECORDS_PER_CHECK == 0)
			(void) rp_worker_check(node, RP_WORKER_GOSSIP);
	}
	XLogReaderFree(reader);
}

/* Stop keeping the notes of a log after seq, where the log ends. */
void
rp_batch_notes_set_restored(RpNode *node, int slot, uint64 seq)
{
	RpOriginProgress *progress = &node->progress->origins[slot];

	Assert(rp_worker_is(RP_WORKER_GOSSIP));
	Assert(slot > RP_SELF && slot < RP_MAX_MEMBERS);
	rp_progress_write_begin(node);
	progress->noted_seq = Min(progress->noted_seq, seq);
	rp_progress_write_end(node);
}

/* Allow capture to release WAL: gossip has read the notes since the start of the server. */
void
rp_batch_notes_set_searched(RpNode *node)
{
	rp_progress_write_begin(node);
	node->progress->notes_known = true;
	rp_progress_write_end(node);
}

/* Copy noted_seq of every log. */
void
rp_batch_notes_sample(RpNode *node, RpNotedSeqs *noted)
{
	memset(noted, 0, sizeof(*noted));
	LWLockAcquire(&node->progress->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
		noted->noted_seq[slot] = node->progress->origins[slot].noted_seq;
	LWLockRelease(&node->progress->lock);
}

/* Return whether every batch up to *noted is durable in its log, or its note is not needed. */
bool
rp_batch_notes_may_go(RpNode *node, const RpNotedSeqs *noted)
{
	bool may_go;

	switch (rp_node_status(node))
	{
		case RP_NODE_CATCHUP:
		case RP_NODE_REWINDING:
		case RP_NODE_ACTIVE:
		case RP_NODE_LEAVING:
			break;
		case RP_NODE_NONE:
		case RP_NODE_CREATING:
		case RP_NODE_JOINING:
		case RP_NODE_GONE:
		case RP_NODE_EVICTED:
			return true;
	}
	LWLockAcquire(&node->progress->lock, LW_SHARED);
	may_go = node->progress->notes_known;
	for (int slot = RP_SELF + 1; slot < node->nmembers && may_go; slot++)
	{
		const RpOriginProgress *progress = &node->progress->origins[slot];

		/* noted_seq is less than its copy if notes were given up since */
		may_go = progress->stored_seq >= Min(noted->noted_seq[slot], progress->noted_seq);
	}
	LWLockRelease(&node->progress->lock);
	return may_go;
}
