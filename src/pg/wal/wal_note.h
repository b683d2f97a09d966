/*
 * wal_note.h
 *	  Notes: WAL records that contain information for this node itself.
 */
#ifndef RP_WALNOTE_H
#define RP_WALNOTE_H

#include "postgres.h"

#include "access/htup_details.h"
#include "access/xlogreader.h"

#include "p2p_batch.h"
#include "p2p_body.h"
#include "node/shmem.h"

/* The kinds of notes in the WAL. ONLY APPEND: the numbers are stored in the WAL. */
typedef enum RpWalNoteKind
{
	/* A new floor. Apply is about to begin transactions with stamps up to this value. */
	RP_WAL_NOTE_FLOOR = 1,
	/* A whole batch. Apply commits its transaction before the batch is durable in its log. */
	RP_WAL_NOTE_BATCH = 2,
	/* A client of the leader is about to commit. */
	RP_WAL_NOTE_TENURE = 3,
	/* A client is about to update a row, and leaves this TOAST value unchanged. */
	RP_WAL_NOTE_VALUE = 4,
	/* Apply is about to commit several transactions at once (commit_group_note.c). */
	RP_WAL_NOTE_COMMIT_GROUP = 5,
	/* Like VALUE, but other nodes need no further copy of the value. */
	RP_WAL_NOTE_REFERENCE = 6,
	/* Like BATCH, as an LZ4 block. */
	RP_WAL_NOTE_PACKED_BATCH = 7,
	/* Like COMMIT_GROUP, for transactions of several origins, or in another order. */
	RP_WAL_NOTE_MIXED_GROUP = 8,
	/* The next updates of a table in this transaction have this shape (RpShapeNote). */
	RP_WAL_NOTE_SHAPE = 9,
	/* The next insert into a table would update the row if its key existed. */
	RP_WAL_NOTE_UPSERT = 10,
	/* The next insert has ON CONFLICT. Capture makes this note from the record of the insert. */
	RP_WAL_NOTE_ON_CONFLICT = 11,
} RpWalNoteKind;

/* Identifies a TOAST value. It is stored in the WAL. */
typedef struct RpToastId
{
	Oid toast_table;
	Oid value;
	int32 column; /* the attribute number in the row that points to it */
} RpToastId;

/* It is stored in the WAL. */
typedef struct RpReferenceNote
{
	RpToastId id;
	P2pOrigin origin;    /* whose change log has the anchor */
	P2pReference anchor; /* seq 0: the value is omitted */
} RpReferenceNote;

/* It is stored in the WAL, up to the end of the bytes in use. An UPSERT note uses none. */
typedef struct RpShapeNote
{
	Oid table;
	/*
	 * The columns that are set, then those that are read, in as many bytes. Attribute a + 1 is the
	 * bit 1 << a % 8 of byte a / 8.
	 */
	uint8 bytes[2 * (MaxHeapAttributeNumber / 8)];
} RpShapeNote;

#define RP_SHAPE_NOTE_SIZE(nbytes) (offsetof(RpShapeNote, bytes) + (nbytes))

/* A note that rp_wal_note_parse() has read from the WAL. */
typedef struct RpWalNote
{
	RpWalNoteKind kind;
	P2pStamp floor;        /* FLOOR only: the new floor */
	uint64 tenure;         /* TENURE only */
	RpReferenceNote toast; /* REFERENCE; of a VALUE only the id */
	/*
	 * BATCH: as stored in a log. VALUE: a varlena, not aligned. GROUP: see commit_group_note.c.
	 * SHAPE, UPSERT: an RpShapeNote, not aligned. The WAL reader owns the bytes.
	 */
	const void *bytes;
	uint32 length;
} RpWalNote;

/* Maximum size in bytes of a batch that is written into the WAL as a note. */
#define RP_WAL_NOTE_MAX_BATCH 8192

/*
 * Return whether apply should write this batch into the WAL, instead of waiting until the batch's
 * change log is flushed. Apply does so only if the batch is small and contains exactly one
 * transaction. If many transactions share a batch, one flush is cheaper than writing the batch to
 * the WAL.
 */
static inline bool
rp_wal_note_takes(const P2pBatch *batch)
{
	return batch->span.first_seq == batch->span.last_seq && !batch->span.partial &&
		   batch->header_length + batch->body_length <= RP_WAL_NOTE_MAX_BATCH;
}

/*
 * Raise the node's floor to at least `stamp`, so that local transactions which commit later get
 * greater stamps. The new floor is written to the WAL as a note. Call this before looking up the
 * first row for a remote transaction with this stamp.
 */
void rp_floor_raise(RpNode *node, P2pStamp stamp);
/*
 * Insert a note with a whole batch into the WAL. The WAL is not flushed. `length` must not exceed
 * RP_WAL_NOTE_MAX_BATCH.
 */
void rp_wal_note_batch(const void *batch, uint32 length);
/* Return the batch in a note, which is valid until the next call. bytes is NULL if it has none. */
P2pBlock rp_wal_note_batch_of(const RpWalNote *note);
/*
 * Parse the reader's current WAL record into *note. Returns false if the record is not a note
 * of this database.
 */
bool rp_wal_note_parse(XLogReaderState *reader, RpWalNote *note);

/* Insert a note with the bytes that commit_group_note.c has made. The WAL is not flushed. */
void rp_wal_note_commit_group(RpWalNoteKind kind, const void *bytes, uint32 length);
/* Note that the current transaction needs a majority. Call before its commit, at the top level. */
void rp_wal_note_tenure(uint64 tenure);
/* Insert a note with a value, which may be compressed. The transaction gets an xid. */
void rp_wal_note_value(const RpToastId *id, const struct varlena *value);
/* Insert a REFERENCE note. The transaction has an xid. */
void rp_wal_note_reference(const RpReferenceNote *reference);
/* Insert a SHAPE or UPSERT note. The transaction gets an xid. */
void rp_wal_note_shape(RpWalNoteKind kind, const RpShapeNote *shape, uint32 nbytes);

#endif /* RP_WALNOTE_H */
