/*
 * wal_note.c
 *	  Writes and reads notes: WAL records that contain information for this node itself.
 *
 * A WAL record is durable if any later record is. So this node uses a record of its own for
 * information that must be durable as soon as a local commit is, or whose order relative to local
 * commits matters:
 *
 *	  FLOOR	 Written before the first lookup for a transaction of another node. The lookup may miss
 *			 a local transaction whose commit record is after this note, so the local transaction
 *			 gets a greater stamp. If the commit record is before the note, the lookup finds the
 *			 local transaction, or waits for it (capture/capture.c).
 *	  BATCH	 Written before the commit of a transaction whose batch is not yet durable in its
 *			 log. If the commit is durable, the batch is, too, and can be put back into the log
 *			 (gossip/pull_refill.c). PACKED_BATCH is the same, compressed.
 *	  TENURE Written by a client of the leader before its commit. Its batch names the tenure.
 *	  VALUE	 Written by a client before an update (guard/unchanged_values.c). So is REFERENCE.
 *	  SHAPE	 Written by a client before an update (guard/shapes.c). UPSERT precedes an insert.
 *	  GROUP	 Written by apply before it commits a commit group (commit_group_note.c).
 *
 * The record is an XLOG_NOOP. Recovery ignores it, and output plugins do not see it. It contains
 *
 *	  4 bytes	 magic, also the version of this format
 *	  4 bytes	 oid of the database
 *	  1 byte	 kind (RpWalNoteKind, ONLY APPEND)
 *	  n bytes	 FLOOR, TENURE: the number, 8 bytes. BATCH: the batch as it is in the log.
 *				 VALUE: RpToastId and the value. REFERENCE: RpReferenceNote.
 *				 SHAPE, UPSERT: RpShapeNote. GROUP: see commit_group_note.c
 *
 * in the machine's byte order, because only this server reads it. The record of a barrier
 * (barrier.c) is an XLOG_NOOP of one byte. Clients cannot forge such records.
 *
 * Written by apply, joins and clients, read by capture and gossip.
 */
#include "postgres.h"

#include <lz4.h>

#include "access/xact.h"
#include "access/xlog.h"
#include "access/xloginsert.h"
#include "access/xlogrecord.h"
#include "catalog/pg_control.h"
#include "miscadmin.h"

#include "node/progress/progress.h"
#include "node/workers/worker.h"
#include "wal/wal_note.h"

#define MAGIC 0x72703201 /* ONLY APPEND */
/* A shorter batch consists mostly of hashes and its signature. */
#define PACK_FROM 768

typedef struct NoteHeader
{
	uint32 magic;
	Oid dboid;
	uint8 kind;
} NoteHeader;

#define HEADER_SIZE (offsetof(NoteHeader, kind) + sizeof(uint8))

static void note_insert(RpWalNoteKind kind, const void *fixed, uint32 size, const void *bytes,
						uint32 length);
static void floor_note(P2pStamp floor);

/*
 * Raise the node's floor to at least stamp. The note is inserted before shared memory is changed,
 * so the floor in shared memory is always in the WAL, too. If that floor is already high enough, no
 * note is needed.
 */
void
rp_floor_raise(RpNode *node, P2pStamp stamp)
{
	P2pStamp floor = rp_capture_progress(node).floor;

	Assert(rp_in_worker);
	if (floor >= stamp)
		return;
	floor_note(stamp);
	rp_progress_write_begin(node);
	node->progress->capture.floor = Max(node->progress->capture.floor, stamp);
	rp_progress_write_end(node);
}

/* Insert a note with a new floor into the WAL. The WAL is not flushed. */
static void
floor_note(P2pStamp floor)
{
	note_insert(RP_WAL_NOTE_FLOOR, &floor, sizeof(floor), NULL, 0);
}

void
rp_wal_note_tenure(uint64 tenure)
{
	note_insert(RP_WAL_NOTE_TENURE, &tenure, sizeof(tenure), NULL, 0);
}

void
rp_wal_note_value(const RpToastId *id, const struct varlena *value)
{
	(void) GetCurrentTransactionId();
	note_insert(RP_WAL_NOTE_VALUE, id, sizeof(*id), value, VARSIZE(value));
}

void
rp_wal_note_reference(const RpReferenceNote *reference)
{
	Assert(TransactionIdIsValid(GetCurrentTransactionIdIfAny()));
	note_insert(RP_WAL_NOTE_REFERENCE, reference, sizeof(*reference), NULL, 0);
}

void
rp_wal_note_shape(RpWalNoteKind kind, const RpShapeNote *shape, uint32 nbytes)
{
	(void) GetCurrentTransactionId();
	note_insert(kind, NULL, 0, shape, RP_SHAPE_NOTE_SIZE(nbytes));
}

void
rp_wal_note_commit_group(RpWalNoteKind kind, const void *bytes, uint32 length)
{
	note_insert(kind, NULL, 0, bytes, length);
}

/* Most of a wide row's batch is the description of its table, which LZ4 shrinks to a third. */
void
rp_wal_note_batch(const void *batch, uint32 length)
{
	char packed[RP_WAL_NOTE_MAX_BATCH];
	int size = length >= PACK_FROM
				   ? LZ4_compress_default(batch, packed, (int) length, (int) length - 1)
				   : 0;

	Assert(length > 0 && length <= RP_WAL_NOTE_MAX_BATCH);
	if (size > 0)
		note_insert(RP_WAL_NOTE_PACKED_BATCH, NULL, 0, packed, (uint32) size);
	else
		note_insert(RP_WAL_NOTE_BATCH, NULL, 0, batch, length);
}

P2pBlock
rp_wal_note_batch_of(const RpWalNote *note)
{
	static uint8 batch[RP_WAL_NOTE_MAX_BATCH];
	int length;

	if (note->kind == RP_WAL_NOTE_BATCH)
		return (P2pBlock) {note->bytes, note->length};
	if (note->kind != RP_WAL_NOTE_PACKED_BATCH)
		return (P2pBlock) {NULL, 0};
	length = LZ4_decompress_safe(note->bytes, (char *) batch, (int) note->length, sizeof(batch));
	if (length <= 0)
		elog(ERROR, "could not decompress a batch in the WAL");
	return (P2pBlock) {batch, (size_t) length};
}

/* Insert one note. It is marked as unimportant, so that it alone does not cause a checkpoint. */
static void
note_insert(RpWalNoteKind kind, const void *fixed, uint32 size, const void *bytes, uint32 length)
{
	NoteHeader header = {MAGIC, MyDatabaseId, (uint8) kind};

	XLogBeginInsert();
	XLogSetRecordFlags(XLOG_MARK_UNIMPORTANT);
	XLogRegisterData((char *) &header, HEADER_SIZE);
	if (size > 0)
		XLogRegisterData(unconstify(char *, (const char *) fixed), (int) size);
	if (length > 0)
		XLogRegisterData(unconstify(char *, (const char *) bytes), (int) length);
	(void) XLogInsert(RM_XLOG_ID, XLOG_NOOP);
}

/* Parse the current record; false: it is not a note of this database. */
bool
rp_wal_note_parse(XLogReaderState *reader, RpWalNote *note)
{
	NoteHeader header;
	const char *data = XLogRecGetData(reader);
	uint32 length = XLogRecGetDataLen(reader);

	if (XLogRecGetRmid(reader) != RM_XLOG_ID ||
		(XLogRecGetInfo(reader) & ~XLR_INFO_MASK) != XLOG_NOOP || length <= HEADER_SIZE)
		return false;
	memcpy(&header, data, HEADER_SIZE);
	if (header.magic != MAGIC || header.dboid != MyDatabaseId)
		return false;
	data += HEADER_SIZE;
	length -= HEADER_SIZE;
	note->kind = (RpWalNoteKind) header.kind;
	switch (note->kind)
	{
		case RP_WAL_NOTE_FLOOR:
			if (length != sizeof(note->floor))
				return false;
			memcpy(&note->floor, data, sizeof(note->floor));
			return true;
		case RP_WAL_NOTE_TENURE:
			if (length != sizeof(note->tenure))
				return false;
			memcpy(&note->tenure, data, sizeof(note->tenure));
			return true;
		case RP_WAL_NOTE_BATCH:
		case RP_WAL_NOTE_PACKED_BATCH:
		case RP_WAL_NOTE_COMMIT_GROUP:
		case RP_WAL_NOTE_MIXED_GROUP:
		case RP_WAL_NOTE_SHAPE:
		case RP_WAL_NOTE_UPSERT:
			note->bytes = data;
			note->length = length;
			return true;
		case RP_WAL_NOTE_VALUE:
			if (length <= sizeof(RpToastId))
				return false;
			memcpy(&note->toast.id, data, sizeof(RpToastId));
			note->bytes = data + sizeof(RpToastId);
			note->length = length - sizeof(RpToastId);
			return true;
		case RP_WAL_NOTE_REFERENCE:
			if (length != sizeof(note->toast))
				return false;
			memcpy(&note->toast, data, sizeof(note->toast));
			return true;
		case RP_WAL_NOTE_ON_CONFLICT:
			break;
	}
	return false; /* written by a later release */
}
