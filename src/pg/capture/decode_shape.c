/*
 * decode_shape.c
 *	  Gives the changes of a transaction what its client has noted about their statements.
 *
 * guard/shapes.c writes the notes. A SHAPE note holds until the next one, so an update of many rows
 * has one. An update without a note, such as that of a subscription, sets and reads all columns.
 *
 * Called by decode.c.
 */
#include "postgres.h"

#include "capture/decode_shape.h"

void
rp_decode_shape_expect(RpShapeNotes *notes, RpWalNoteKind kind, const RpShapeNote *note, Size size)
{
	Assert(size >= RP_SHAPE_NOTE_SIZE(0) && size <= sizeof(*note));
	if (kind == RP_WAL_NOTE_UPSERT)
		notes->upserted = note->table;
	else if (kind == RP_WAL_NOTE_ON_CONFLICT)
		notes->has_on_conflict = true;
	else
	{
		memcpy(&notes->shape, note, size);
		notes->nbytes = size - RP_SHAPE_NOTE_SIZE(0);
	}
}

void
rp_decode_put_insert(RpShapeNotes *notes, P2pWriter *writer, const RpDecodeRelation *entry)
{
	P2pInsertKind kind = notes->upserted == entry->relid ? P2P_INSERT_UPDATES
						 : notes->has_on_conflict        ? P2P_INSERT_GIVES_WAY
														 : P2P_INSERT_FAILS;

	p2p_body_put_insert_of_kind(writer, entry->relno,
								entry->by_statement ? kind : P2P_INSERT_FAILS);
	notes->upserted = InvalidOid;
}

/* A note counts all attributes, and a change only the columns that are sent. */
void
rp_decode_put_update(RpShapeNotes *notes, P2pWriter *writer, const RpDecodeRelation *entry,
					 bool has_old)
{
	size_t noted_half = notes->nbytes / 2;
	size_t half = p2p_shape_half(entry->description.ncolumns);
	const uint8 *noted = notes->shape.bytes;
	uint8 sent[sizeof(notes->shape.bytes)];

	notes->upserted = InvalidOid;
	if (!entry->by_statement || notes->shape.table != entry->relid ||
		noted_half != p2p_shape_half(entry->natts))
	{
		p2p_body_put_update(writer, entry->relno, has_old);
		return;
	}
	memset(sent, 0, 2 * half);
	for (uint32 i = 0; i < entry->description.ncolumns; i++)
	{
		int a = entry->columns[i].attno;

		sent[i / 8] |= (noted[a / 8] >> a % 8 & 1) << i % 8;
		sent[half + i / 8] |= (noted[noted_half + a / 8] >> a % 8 & 1) << i % 8;
	}
	p2p_body_put_shaped(writer, entry->relno, has_old, sent, 2 * half);
}
