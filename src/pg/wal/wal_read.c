/*
 * wal_read.c
 *	  Reads this server's WAL record by record, up to a limit.
 *
 * The limit is a static variable, because the private data of a reader belongs to logical decoding.
 * So all readers of a process have the same limit. The caller sets the limit before it reads. The
 * limit must not be beyond the flush pointer, so that no record is read that a crash could remove.
 * Nothing here waits: at the limit, the caller sets a new one and reads again.
 *
 * Called by capture, for decoding and for the creation of its slot, and by batch_note.c.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogutils.h"
#include "utils/memutils.h"

#include "wal/wal_read.h"

static XLogRecPtr read_limit = InvalidXLogRecPtr;

static XLogRecPtr record_start_after(XLogRecPtr end);

/*
 * The page_read callback: read a page up to the limit; -1: the required bytes are beyond the limit.
 */
int
rp_wal_page_read(XLogReaderState *reader, XLogRecPtr page, int required, XLogRecPtr target,
				 char *buffer)
{
	TimeLineID timeline;
	XLogRecPtr limit = read_limit;
	WALReadError error;

	(void) target;
	(void) GetFlushRecPtr(&timeline);
	XLogReadDetermineTimeline(reader, page, required, timeline);
	if (reader->currTLI != timeline && reader->currTLIValidUntil < limit)
		limit = reader->currTLIValidUntil;
	if (page + required > limit)
		return -1;
	if (!WALRead(reader, buffer, page, XLOG_BLCKSZ, reader->currTLI, &error))
		WALReadRaiseError(&error);
	return (int) Min((XLogRecPtr) XLOG_BLCKSZ, limit - page);
}

/* Set the limit. */
void
rp_wal_read_limit(XLogRecPtr limit)
{
	Assert(limit <= GetFlushRecPtr(NULL));
	read_limit = limit;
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

/*
 * Read the next record. The reader allocates memory for a record that is too large for its buffer,
 * and frees it in the next call. So this needs a context that lives as long as the reader.
 */
bool
rp_wal_record_read(XLogReaderState *reader, MemoryContext memory)
{
	char *error = NULL;
	MemoryContext old = MemoryContextSwitchTo(memory);
	bool found = XLogReadRecord(reader, &error) != NULL;

	MemoryContextSwitchTo(old);
	if (found)
		return true;
	if (error != NULL)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("could not read WAL at %X/%X: %s", LSN_FORMAT_ARGS(reader->EndRecPtr),
					   error),
				errhint("This is retried automatically. If the WAL is lost, and cannot be "
						"restored: " RP_REJOIN_HINT));
	return false;
}
