/*
 * decode_shape.h
 *	  Gives the changes of a transaction what its client has noted about their statements.
 */
#ifndef RP_CAPTURE_DECODE_SHAPE_H
#define RP_CAPTURE_DECODE_SHAPE_H

#include "postgres.h"

#include "capture/decode_relation.h"
#include "wal/wal_note.h"

/* The last notes of one transaction. It has none if they are zero up to shape.table. */
typedef struct RpShapeNotes
{
	Oid upserted;         /* the table of an UPSERT note, until the next change */
	bool has_on_conflict; /* likewise for an ON_CONFLICT note */
	uint32 nbytes;        /* in use in `shape` */
	RpShapeNote shape;
} RpShapeNotes;

/* Remember a SHAPE, UPSERT or ON_CONFLICT note of `size` bytes. */
void rp_decode_shape_expect(RpShapeNotes *notes, RpWalNoteKind kind, const RpShapeNote *note,
							Size size);
/* Write the start of an insert or an update. It needs room for a shape. */
void rp_decode_put_insert(RpShapeNotes *notes, P2pWriter *writer, const RpDecodeRelation *entry);
void rp_decode_put_update(RpShapeNotes *notes, P2pWriter *writer, const RpDecodeRelation *entry,
						  bool has_old);

#endif /* RP_CAPTURE_DECODE_SHAPE_H */
