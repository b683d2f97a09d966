/*
 * batch_note.h
 *	  Notes in the WAL that contain whole batches, so that apply can commit a transaction whose
 *	  batch is not yet durable in its change log.
 */
#ifndef RP_BATCHNOTE_H
#define RP_BATCHNOTE_H

#include "node/shmem.h"

/*
 * Write a whole batch into the WAL as a note, so that apply can commit before the batch is durable
 * in its change log. Only the apply worker calls this.
 *
 * The batch comes from the log of the member in `slot`, and ends with last_seq. `opened` is the
 * value that RpLogExtent.opened had when the batch was read. If the log has been reopened since
 * then, it may have lost the batch. The function then writes nothing, and returns false.
 */
bool rp_batch_note(RpNode *node, int slot, uint64 opened, uint64 last_seq, const P2pBlock *bytes);

/*
 * Record that the change log of the member in `slot` was opened, by incrementing
 * RpLogExtent.opened. From now on, rp_batch_note() refuses batches that apply read from this log
 * earlier. Only the gossip worker calls this.
 */
void rp_batch_notes_stop(RpNode *node, int slot);
/*
 * Return whether the WAL may contain batches that are missing in the change log of the member in
 * `slot`. The log ends at seq. Called by the gossip worker.
 */
bool rp_batch_notes_are_wanted(RpNode *node, int slot, uint64 seq);
/* The callback of rp_batch_notes_read(). It receives the bytes of one batch. */
typedef void (*RpBatchNoteTake)(const void *bytes, size_t length, void *arg);
/*
 * Call take() for every batch that rp_batch_note() has written to the WAL since the confirmed
 * position of the replication slot. These batches may be missing in their change logs. Called by
 * the gossip worker, outside of a transaction.
 */
void rp_batch_notes_read(RpNode *node, RpBatchNoteTake take, void *arg);
/*
 * Record that gossip has appended all batches that it could restore from the WAL to the change log
 * of the member in `slot`. The log now ends at seq. WAL is no longer kept for noted batches after
 * seq. Only the gossip worker calls this.
 */
void rp_batch_notes_set_restored(RpNode *node, int slot, uint64 seq);
/*
 * Record that gossip has searched the WAL for the missing batches of all change logs since the
 * server started. Until this call, capture releases no WAL and apply writes no batch notes. Called
 * by the gossip worker.
 */
void rp_batch_notes_set_searched(RpNode *node);

/*
 * For each member slot, the last seq that apply had written to the WAL with rp_batch_note() at one
 * moment.
 */
typedef struct RpNotedSeqs
{
	uint64 noted_seq[RP_MAX_MEMBERS];
} RpNotedSeqs;

/*
 * Store in *noted how far apply has written the batches of each member to the WAL (rp_batch_note).
 * The capture worker calls this when it chooses the next position to confirm.
 */
void rp_batch_notes_sample(RpNode *node, RpNotedSeqs *noted);
/*
 * Return whether capture may release the WAL that was written before rp_batch_notes_sample() filled
 * *noted. That is the case if every batch up to these seqs is durable in its change log, or is
 * no longer needed.
 */
bool rp_batch_notes_may_go(RpNode *node, const RpNotedSeqs *noted);

#endif /* RP_BATCHNOTE_H */
