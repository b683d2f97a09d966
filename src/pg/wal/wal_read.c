/*
 * wal_read.c
 *	  Reads this server's WAL record by record, up to a limit.
 *
 * The limit is a static variable, because the private data of a reader belongs to logical decoding.
 * So all readers of a process have the same limit. The caller sets the limit before it reads. The
 * limit is not beyond the flush pointer, so that no record is read that a crash could remove. Only
 * capture/ahead.c makes an exception.
 * Nothing here waits: at the limit, the caller sets a new one and reads again.
 *
 * On PostgreSQL 15, every role can write a record that is too large for any reader, in any
 * database: a logical message, or an update or delete with a huge old row. The message or the old
 * row is at the end of the record. So the reader gets the record without it
 * (server/huge_record.c). Our own messages are small, and capture stops at a change that lacks its
 * old row.
 *
 * Called by capture, for decoding and for the creation of its slot, and by batch_note.c.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogutils.h"
#include "catalog/pg_control.h"
#include "miscadmin.h"
#include "utils/memutils.h"

#include "server/huge_record.h"
#include "server/wal_buffers.h"
#include "wal/wal_read.h"

/* Records of more bytes are huge. The server reads no record of about 1 GB. */
#define LARGEST_RECORD (1000 * 1024 * 1024)
/* So much of a huge record is read. That is more than two page images and a new row. */
#define HEAD_SIZE (4 * BLCKSZ)

static XLogRecPtr read_limit = InvalidXLogRecPtr;
static bool is_unsure = false; /* records before that limit may be incomplete */
/* Whether rp_wal_page_read() stops at a huge record, and the start of the one that it has met. */
static bool stops_at_huge = false;
static XLogRecPtr huge_record = InvalidXLogRecPtr;

static XLogRecPtr record_start_after(XLogRecPtr end);
static bool record_read(XLogReaderState *reader, MemoryContext memory);
static XLogRecPtr head_read(XLogReaderState *reader, XLogRecPtr start, char *head, bool *is_whole);
static bool is_of_client(const XLogRecord *record);

/*
 * The page_read callback: read a page up to the limit; -1: the required bytes are beyond the limit.
 */
int
rp_wal_page_read(XLogReaderState *reader, XLogRecPtr page, int required, XLogRecPtr target,
				 char *buffer)
{
	TimeLineID timeline;
	XLogRecPtr limit = read_limit;
	XLogRecPtr flushed = GetFlushRecPtr(&timeline);
	WALReadError error;

	XLogReadDetermineTimeline(reader, page, required, timeline);
	if (reader->currTLI != timeline && reader->currTLIValidUntil < limit)
		limit = reader->currTLIValidUntil;
	if (page + required > limit)
		return -1;
	if (is_unsure && rp_wal_buffers_read(page, buffer))
	{
		/* the reader notes the segment of this page, and WALRead() would take the open file for it
		 */
		if (reader->seg.ws_file >= 0 && !XLByteInSeg(page, reader->seg.ws_segno, wal_segment_size))
			wal_segment_close(reader);
	}
	else
	{
		/* after the flush position, the file can have pages from before a crash */
		if (page + required > (limit = Min(limit, flushed)))
			return -1;
		if (!WALRead(reader, buffer, page, XLOG_BLCKSZ, reader->currTLI, &error))
			WALReadRaiseError(&error);
	}
	/* the reader allocates memory for a record only when it has read its second page */
	if (stops_at_huge && page > target && ((XLogPageHeader) buffer)->xlp_rem_len > LARGEST_RECORD)
	{
		huge_record = record_start_after(target);
		return -1;
	}
	return (int) Min((XLogRecPtr) XLOG_BLCKSZ, limit - page);
}

/* Set the limit. */
void
rp_wal_read_limit(XLogRecPtr limit)
{
	Assert(limit <= GetFlushRecPtr(NULL));
	read_limit = limit;
	is_unsure = false;
}

void
rp_wal_read_ahead(XLogRecPtr limit)
{
	read_limit = limit;
	is_unsure = true;
}

/* Create a reader that starts at the record after `after`. */
XLogReaderState *
rp_wal_reader_open(XLogRecPtr after)
{
	XLogReaderState *reader = XLogReaderAllocate(wal_segment_size, NULL,
												 XL_ROUTINE(.page_read = rp_wal_page_read,
															.segment_open = wal_segment_open,
															.segment_close = wal_segment_close),
												 NULL);

	if (reader == NULL)
		ereport(ERROR, errcode(ERRCODE_OUT_OF_MEMORY), errmsg("out of memory"));
	XLogBeginRead(reader, record_start_after(after));
	return reader;
}

/*
 * Return the start of the record that follows a record's end: after the page header, if there is
 * one.
 */
static XLogRecPtr
record_start_after(XLogRecPtr end)
{
	if (end % XLOG_BLCKSZ != 0)
		return end;
	return end +
		   (XLogSegmentOffset(end, wal_segment_size) == 0 ? SizeOfXLogLongPHD : SizeOfXLogShortPHD);
}

bool
rp_wal_record_read(XLogReaderState *reader, MemoryContext memory)
{
	static union
	{
		XLogRecord record;
		char bytes[HEAD_SIZE];
	} head;

	for (;;)
	{
		XLogRecPtr end;
		bool found;

		huge_record = InvalidXLogRecPtr;
		stops_at_huge = true;
		found = record_read(reader, memory);
		stops_at_huge = false;
		if (found || XLogRecPtrIsInvalid(huge_record))
			return found;
		end = head_read(reader, huge_record, head.bytes, &found);
		if (XLogRecPtrIsInvalid(end))
			return false;
		if (found && !is_of_client(&head.record))
			return record_read(reader, memory);
		rp_reader_skip(reader, end, record_start_after(end));
		if (found)
		{
			rp_reader_head_decode(reader, &head.record, HEAD_SIZE, huge_record, memory);
			return true;
		}
	}
}

bool
rp_wal_record_is_start(XLogReaderState *reader)
{
	uint8 kind = XLogRecGetInfo(reader) & ~XLR_INFO_MASK;

	return XLogRecGetRmid(reader) == RM_XLOG_ID &&
		   (kind == XLOG_CHECKPOINT_SHUTDOWN || kind == XLOG_END_OF_RECOVERY);
}

/*
 * Copy the first HEAD_SIZE bytes of a huge record. Returns its end, or Invalid if that is beyond
 * the limit. After a crash, other records can follow a part of the record; *is_whole is false then.
 */
static XLogRecPtr
head_read(XLogReaderState *reader, XLogRecPtr start, char *head, bool *is_whole)
{
	PGAlignedXLogBlock buffer;
	XLogPageHeader header = (XLogPageHeader) buffer.data;
	XLogRecPtr page = start - start % XLOG_BLCKSZ;
	Size copied = Min(HEAD_SIZE, page + XLOG_BLCKSZ - start);
	XLogRecPtr end;

	if (rp_wal_page_read(reader, page, XLOG_BLCKSZ, start, buffer.data) < 0)
		return InvalidXLogRecPtr;
	memcpy(head, buffer.data + (start - page), copied);
	do
	{
		Size more;

		CHECK_FOR_INTERRUPTS();
		page += XLOG_BLCKSZ;
		if (rp_wal_page_read(reader, page, SizeOfXLogShortPHD, start, buffer.data) < 0)
			return InvalidXLogRecPtr;
		more = Min(HEAD_SIZE - copied, XLOG_BLCKSZ - XLogPageHeaderSize(header));
		memcpy(head + copied, buffer.data + XLogPageHeaderSize(header), more);
		copied += more;
		*is_whole = (header->xlp_info & XLP_FIRST_IS_CONTRECORD) != 0;
		end = page + XLogPageHeaderSize(header) + (*is_whole ? MAXALIGN(header->xlp_rem_len) : 0);
	} while (end > page + XLOG_BLCKSZ);
	return end <= read_limit ? end : InvalidXLogRecPtr;
}

/* Return whether a huge record ends with a logical message or an old row. */
static bool
is_of_client(const XLogRecord *record)
{
	return record->xl_rmid == RM_LOGICALMSG_ID || record->xl_rmid == RM_HEAP_ID;
}

/*
 * Read the next record. The reader allocates memory for a record that is too large for its buffer,
 * and frees it in the next call. So this needs a context that lives as long as the reader.
 */
static bool
record_read(XLogReaderState *reader, MemoryContext memory)
{
	char *error = NULL;
	MemoryContext old = MemoryContextSwitchTo(memory);
	bool found = XLogReadRecord(reader, &error) != NULL;

	MemoryContextSwitchTo(old);
	if (found)
		return true;
	if (error != NULL && !is_unsure)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("could not read WAL at %X/%X: %s", LSN_FORMAT_ARGS(reader->EndRecPtr),
					   error),
				errhint("This is retried automatically. If the WAL is lost, and cannot be "
						"restored: " RP_REJOIN_HINT));
	return false;
}
