/*
 * batch_note.h
 *	  Notes in the WAL that contain whole batches, so that apply can commit a transaction whose
 *	  batch is not yet durable in its change log.
 */
#ifndef RP_BATCHNOTE_H
#define RP_BATCHNOTE_H

#include "node/shmem.h"

/*
 * For the apply worker: write a batch of the origin in slot into the WAL. The batch ends with
 * last_seq. `opened` is the value that RpLogExtent.opened had when the batch was read. Returns
 * false, and writes nothing, if the log has been reopened since then: it may have lost the batch.
 */
bool rp_batch_note(RpNode *node, int slot, uint64 opened, uint64 last_seq, const P2pBlock *bytes);

/*
 * For the gossip worker: record that the log in slot was opened. From now on, rp_batch_note()
 * refuses batches that apply has read from the log before.
 */
void rp_batch_notes_stop(RpNode *node, int slot);
/*
 * For the gossip worker: return whether the WAL may contain notes of batches after seq, which is
 * the end of the log in slot.
 */
bool rp_batch_notes_are_wanted(RpNode *node, int slot, uint64 seq);
typedef void (*RpBatchNoteTake)(const void *bytes, size_t length, void *arg);
/*
 * For the gossip worker: call take() for every noted batch that may be missing in its log. Must not
 * be called in a transaction.
 */
void rp_batch_notes_read(RpNode *node, RpBatchNoteTake take, void *arg);
/*
 * For the gossip worker: record that the notes have been read for the log in slot, which now ends
 * at seq.
 */
void rp_batch_notes_are_back(RpNode *node, int slot, uint64 seq);
/*
 * For the gossip worker: record that the notes have been read for all logs since the start of the
 * server.
 */
void rp_batch_notes_are_known(RpNode *node);

/* The noted_seq of each log at one moment. */
typedef struct RpBatchMark
{
	uint64 noted_seq[RP_MAX_MEMBERS];
} RpBatchMark;

/* For the capture worker: remember which batches are noted in the WAL read so far. */
void rp_batch_notes_mark(RpNode *node, RpBatchMark *mark);
/*
 * For the capture worker: return whether the WAL before the mark may be released, because no log
 * needs a note in it.
 */
bool rp_batch_notes_may_go(RpNode *node, const RpBatchMark *mark);

#endif /* RP_BATCHNOTE_H */
