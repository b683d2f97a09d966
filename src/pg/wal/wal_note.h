/*
 * wal_note.h
 *	  Notes: WAL records that contain information for this node itself.
 */
#ifndef RP_WALNOTE_H
#define RP_WALNOTE_H

#include "postgres.h"

#include "access/xlogreader.h"

#include "p2p_batch.h"
#include "node/shmem.h"

/* ONLY APPEND: the numbers are in the WAL. */
typedef enum RpWalNoteKind
{
	RP_WAL_NOTE_FLOOR = 1, /* apply is about to begin transactions with stamps up to the floor */
	RP_WAL_NOTE_BATCH = 2, /* apply commits from this batch before it is durable in its log */
} RpWalNoteKind;

typedef struct RpWalNote
{
	RpWalNoteKind kind;
	P2pStamp floor;    /* FLOOR */
	const void *batch; /* BATCH: bytes as in the log; the WAL reader owns them */
	uint32 length;
} RpWalNote;

/* The largest batch that can be noted, in bytes. */
#define RP_WAL_NOTE_MAX_BATCH 8192

/*
 * Return whether apply notes this batch instead of waiting until its log is flushed. Apply does so
 * only if the batch is small and contains exactly one transaction. If many transactions share a
 * batch, a flush costs less for each of them than writing the batch to the WAL.
 */
static inline bool
rp_wal_note_takes(const P2pBatch *batch)
{
	return batch->span.first_seq == batch->span.last_seq && !batch->span.partial &&
		   batch->header_length + batch->body_length <= RP_WAL_NOTE_MAX_BATCH;
}

/*
 * Raise the node's floor to at least stamp, with a note in the WAL. Must be called before the first
 * lookup for a transaction with this stamp.
 */
void rp_floor_raise(RpNode *node, P2pStamp stamp);
/* Insert a note. Nothing is flushed. */
void rp_wal_note_floor(P2pStamp floor);
void rp_wal_note_batch(const void *batch, uint32 length);
/* Parse the reader's current record; false: it is not a note of this database. */
bool rp_wal_note_parse(XLogReaderState *reader, RpWalNote *note);

#endif /* RP_WALNOTE_H */
