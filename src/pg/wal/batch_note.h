/*
 * batch_note.h
 *	  Notes in the WAL that contain whole batches, so that apply can commit a transaction whose
 *	  batch is not yet durable in its change log.
 */
#ifndef RP_BATCHNOTE_H
#define RP_BATCHNOTE_H

#include "node/shmem.h"

/*
 * Apply: note a batch of the origin in slot. The batch ends with last_seq, and was read from the
 * log when that had been opened `opened` times. False: the log was opened again since, and may
 * lack the batch; nothing is noted.
 */
bool rp_batch_note(RpNode *node, int slot, uint64 opened, uint64 last_seq, const P2pBlock *bytes);

/* Gossip: the log in slot was opened. Batches that apply has read from it before are not noted. */
void rp_batch_notes_stop(RpNode *node, int slot);
/* Gossip: may the WAL contain notes of batches after seq, where the log in slot ends? */
bool rp_batch_notes_are_wanted(RpNode *node, int slot, uint64 seq);
typedef void (*RpBatchNoteTake)(const void *bytes, size_t length, void *arg);
/*
 * Gossip: call take() for every noted batch that may be missing in its log. Must not be called in a
 * transaction.
 */
void rp_batch_notes_read(RpNode *node, RpBatchNoteTake take, void *arg);
/* Gossip: the notes have been read for the log in slot, which now ends at seq. */
void rp_batch_notes_are_back(RpNode *node, int slot, uint64 seq);
/* Gossip: the notes have been read for all logs since the start of the server. */
void rp_batch_notes_are_known(RpNode *node);

/* The noted_seq of each log at one moment. */
typedef struct RpBatchMark
{
	uint64 noted_seq[RP_MAX_MEMBERS];
} RpBatchMark;

/* Capture: remember which batches are noted in the WAL read so far. */
void rp_batch_notes_mark(RpNode *node, RpBatchMark *mark);
/* Capture: may that WAL be released, because no log needs a note in it? */
bool rp_batch_notes_may_go(RpNode *node, const RpBatchMark *mark);

#endif /* RP_BATCHNOTE_H */
