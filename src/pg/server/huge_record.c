/*
 * huge_record.c
 *	  Gives a WAL reader the head of a record that is too large for it.
 *
 * Only PostgreSQL 15 writes such records. wal/wal_read.c finds them, and reads their heads.
 *
 * Relies on: the format of a record, as DecodeXLogRecord() in PostgreSQL's xlogreader.c reads it.
 * XLogReleasePreviousRecord() there frees an "oversized" record at the head of the reader's queue.
 *
 * If a server differs: capture fails at such a record after each restart.
 *
 * Test: t/capture/huge_message.pl. It writes several GB of WAL, and so is not a case of
 * t/server/private_state.pl.
 */
#include "postgres.h"

#include "access/heapam_xlog.h"
#include "replication/message.h"

#include "server/huge_record.h"

/* main_length_find() skips these parts of a record. */
StaticAssertDecl(sizeof(((DecodedXLogRecord *) NULL)->record_origin) == sizeof(uint16),
				 "a replication origin has two bytes");
StaticAssertDecl(MaxSizeOfXLogRecordBlockHeader == SizeOfXLogRecordBlockHeader +
													   SizeOfXLogRecordBlockImageHeader +
													   SizeOfXLogRecordBlockCompressHeader +
													   3 * sizeof(Oid) + sizeof(BlockNumber),
				 "the header of a block has no other parts");

static char *main_length_find(XLogRecord *record);
static void main_data_truncate(XLogReaderState *reader);

void
rp_reader_skip(XLogReaderState *reader, XLogRecPtr end, XLogRecPtr next)
{
	XLogBeginRead(reader, next);
	reader->EndRecPtr = end; /* callers compare it with their limit */
}

void
rp_reader_head_decode(XLogReaderState *reader, XLogRecord *head, uint32 size, XLogRecPtr start,
					  MemoryContext memory)
{
	DecodedXLogRecord *decoded = MemoryContextAlloc(memory, DecodeXLogRecordRequiredSpace(size));
	char *place = main_length_find(head);
	char *error = NULL;
	uint32 length;

	memcpy(&length, place, sizeof(length));
	length -= head->xl_tot_len - size;
	memcpy(place, &length, sizeof(length));
	head->xl_tot_len = size;
	decoded->oversized = true;
	if (!DecodeXLogRecord(reader, decoded, head, start, &error))
		elog(ERROR, "could not decode the start of a huge WAL record: %s", error);
	decoded->next_lsn = reader->EndRecPtr;
	reader->record = reader->decode_queue_head = reader->decode_queue_tail = decoded;
	reader->ReadRecPtr = start;
	main_data_truncate(reader);
}

/* Return where a record states the length of its main data. See XLogRecordDataHeaderLong. */
static char *
main_length_find(XLogRecord *record)
{
	char *next = (char *) record + SizeOfXLogRecord;

	while ((uint8) *next <= XLR_MAX_BLOCK_ID)
	{
		uint8 flags = (uint8) next[offsetof(XLogRecordBlockHeader, fork_flags)];

		next += SizeOfXLogRecordBlockHeader;
		if ((flags & BKPBLOCK_HAS_IMAGE) != 0)
		{
			uint8 info = (uint8) next[offsetof(XLogRecordBlockImageHeader, bimg_info)];

			next += SizeOfXLogRecordBlockImageHeader;
			if ((info & BKPIMAGE_HAS_HOLE) != 0 && BKPIMAGE_COMPRESSED(info))
				next += SizeOfXLogRecordBlockCompressHeader;
		}
		/* tablespace, database and file */
		next += ((flags & BKPBLOCK_SAME_REL) != 0 ? 0 : 3 * sizeof(Oid)) + sizeof(BlockNumber);
	}
	if ((uint8) *next == XLR_BLOCK_ID_ORIGIN)
		next += 1 + sizeof(uint16);
	if ((uint8) *next == XLR_BLOCK_ID_TOPLEVEL_XID)
		next += 1 + sizeof(TransactionId);
	if ((uint8) *next != XLR_BLOCK_ID_DATA_LONG)
		elog(ERROR, "a huge WAL record has no main data");
	return next + 1;
}

/* Let the current record say that its message is empty, or that it has no old row. */
static void
main_data_truncate(XLogReaderState *reader)
{
	void *data = XLogRecGetData(reader);

	if (XLogRecGetRmid(reader) == RM_LOGICALMSG_ID)
	{
		xl_logical_message *message = data;

		message->prefix_size = 1;
		message->message_size = 0;
		message->message[0] = '\0';
	}
	else if ((XLogRecGetInfo(reader) & XLOG_HEAP_OPMASK) == XLOG_HEAP_DELETE)
		((xl_heap_delete *) data)->flags &= ~XLH_DELETE_CONTAINS_OLD;
	else
		((xl_heap_update *) data)->flags &= ~XLH_UPDATE_CONTAINS_OLD;
}
