/*
 * log_recover.c
 *	  Finds where a log ends. Called once, when its writer opens it.
 *
 * A crash may leave anything after the last flush: nothing, half a record, zeros, or a later record
 * without an earlier one, since the kernel writes pages in any order. So recovery accepts a log up
 * to the first record that is torn, has a wrong checksum, or does not continue the records before
 * it (seq, part, hash chain). It removes the rest. Zeros up to the end of the file are space that
 * the writer had prepared, and also mark the end. The node's own log is truncated further, to the
 * last POSITION record. Capture decodes everything after it again. The result is the same, so it
 * does not matter if peers have some of it already.
 *
 *	  own      | P B B P | P B P B P B ~~~~      B batch, P position, ~ torn
 *	                               ^ truncated here
 *	  foreign  | B B B B | B B B ~~~~
 *	                            ^ truncated here
 *
 * Damage to flushed records looks like a torn tail. A foreign log may lose such records, since
 * gossip pulls them again. The own log may not, because peers have them under these seqs. One flush
 * writes one POSITION record, so at most one complete POSITION can follow a torn record. If more
 * than one follows, the log is damaged, and recovery raises an ERROR. It cannot tell damage inside
 * the last flush from a torn tail. Capture notices that case: the slot has then been confirmed
 * beyond the position that is left.
 *
 * A row in a torn batch can contain bytes that look like POSITION records. So only those count that
 * have the salt of the log, which no client knows.
 *
 * Normally recovery reads only the last segment. If that does not contain a batch and the end of a
 * transaction, it reads the last 2, 4, 8 ... segments. Doubling limits the repeated work if a large
 * transaction extends over many segments. If a reader has marked the log as suspect, recovery
 * checks all of it. A foreign log is truncated at the damage. The own log continues to be used and
 * keeps the suspect flag, which health() reports, until recovery finds it undamaged at a later
 * start. Damage in older segments of a log without that flag is found by the first reader that gets
 * there.
 *
 * Records that a newer release has written are not damage. Recovery refuses such a log with an
 * ERROR and leaves it unchanged.
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "miscadmin.h"
#include "pgstat.h"
#include "storage/fd.h"
#include "utils/memutils.h"
#include "utils/wait_event.h"

#include "log/log_recover.h"
#include "log/log_window.h"
#include "support/wait.h"
#include "wal/wal_read.h"

/* Hint of errors about the own log, which peers cannot restore. */
#define RESTORE_HINT \
	"Restore the damaged or missing file from a backup of this data directory." \
	" If that is impossible: " RP_REJOIN_HINT

/* What is known at one place of the log, at the end of a record. */
typedef struct ScanPlace
{
	int segment; /* index into SegmentScan.segments; -1 = before the first */
	uint64 offset;
	P2pCursor cursor;
	bool has_batch; /* cursor.hash is that of a batch */
	bool has_stamp;
	P2pStamp stamp;
} ScanPlace;

typedef struct SegmentScan
{
	const char *folder;
	const P2pOrigin *origin;
	bool own;
	bool tolerant; /* raise no ERROR: we only ask whether there is damage */
	RpLogSegment *segments;
	int count;
	RpLogWindow window;
	ScanPlace here; /* after the last valid record */
	ScanPlace keep; /* where the log will end */
	bool has_position;
	P2pPosition position;
	bool damaged; /* the record at here.segment, here.offset is invalid */
} SegmentScan;

static bool is_whole(SegmentScan *scan);
static void scan_log(SegmentScan *scan, bool whole);
static void scan_from(SegmentScan *scan, int start);
static bool scan_is_enough(const SegmentScan *scan);
static bool scan_segment(SegmentScan *scan);
static void refuse_newer(const SegmentScan *scan);
static bool is_blank_from(SegmentScan *scan, uint64 offset);
static P2pStatus scan_batch(SegmentScan *scan, const uint8 *payload, size_t length);
static P2pStatus scan_position(SegmentScan *scan, const uint8 *payload, size_t length);
static void check_own_damage(SegmentScan *scan);
static int count_positions(SegmentScan *scan, int limit);
static uint64 tail_truncate(SegmentScan *scan);
static void segment_truncate(const char *path, uint64 length);
static void fill_recovery(const SegmentScan *scan, uint64 truncated_bytes, RpLogRecovery *recovery);
static void close_scan(void *arg);

/* Find the end of a log, remove what follows it, and make the result durable. */
void
rp_log_recover(const char *folder, const P2pOrigin *origin, bool own, RpLogRecovery *recovery)
{
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "change log recovery", ALLOCSET_DEFAULT_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(context);
	MemoryContextCallback *callback = palloc0(sizeof(MemoryContextCallback));
	SegmentScan *scan = palloc0(sizeof(SegmentScan));
	bool suspect = rp_log_suspect_get(folder);
	bool whole = true;
	uint64 truncated_bytes;

	scan->folder = folder;
	scan->origin = origin;
	scan->own = own;
	rp_window_init(&scan->window, context);
	callback->func = close_scan;
	callback->arg = scan;
	MemoryContextRegisterResetCallback(context, callback);

	rp_log_remove_unfinished(folder);
	scan->segments = rp_log_list(folder, &scan->count);
	if (suspect && own)
		whole = is_whole(scan);
	scan_log(scan, suspect && !own);
	truncated_bytes = tail_truncate(scan);
	if (suspect && whole)
		rp_log_suspect_clear(folder);
	fsync_fname(folder, true);
	fill_recovery(scan, truncated_bytes, recovery);

	MemoryContextSwitchTo(caller);
	MemoryContextDelete(context);
	if (truncated_bytes > 0)
		ereport(LOG,
				errmsg("removed %llu bytes from the end of change log \"%s\"",
					   (unsigned long long) truncated_bytes, folder),
				errdetail("The log now ends at sequence number %llu.",
						  (unsigned long long) recovery->end.cursor.seq));
}

/* Close the file of a scan. A reset callback, so it also runs after an error. */
static void
close_scan(void *arg)
{
	rp_window_close(&((SegmentScan *) arg)->window);
}

/* Return whether all segments are undamaged. */
static bool
is_whole(SegmentScan *scan)
{
	scan->tolerant = true;
	scan_from(scan, 0);
	scan->tolerant = false;
	return !scan->damaged;
}

/* Scan the whole log, or only as many segments at its end as are needed. */
static void
scan_log(SegmentScan *scan, bool whole)
{
	int back = whole ? scan->count : 1;

	for (;;)
	{
		int start = Max(scan->count - back, 0);

		scan_from(scan, start);
		if (start == 0 || scan_is_enough(scan))
			break;
		back *= 2;
	}
	if (scan->own && scan->has_position && !scan->keep.has_batch && scan->position.seq > 0)
	{
		rp_log_suspect_set(scan->folder);
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("change log \"%s\" has lost its last batch", scan->folder),
				errhint(RESTORE_HINT));
	}
}

/* Return whether the scan has found the last batch and stamp; in the own log, the last position. */
static bool
scan_is_enough(const SegmentScan *scan)
{
	if (scan->own)
		return scan->has_position && (scan->keep.has_batch || scan->position.seq == 0);
	return scan->keep.has_batch && scan->keep.has_stamp;
}

/* Scan from segment `start` to the end of the log or to the first damage. */
static void
scan_from(SegmentScan *scan, int start)
{
	scan->damaged = false;
	scan->has_position = false;
	memset(&scan->here, 0, sizeof(ScanPlace));
	memset(&scan->keep, 0, sizeof(ScanPlace));
	scan->keep.segment = start - 1;
	if (start == scan->count)
		return;
	scan->here.cursor.seq = scan->segments[start].seq - 1;
	scan->here.cursor.parts = scan->segments[start].part;
	scan->here.cursor.started = true;

	for (int i = start; i < scan->count; i++)
	{
		const P2pCursor *cursor = &scan->here.cursor;
		RpLogSegment expected = {cursor->seq + 1, cursor->parts};

		scan->here.segment = i;
		scan->here.offset = 0;
		if (rp_log_segment_compare(&scan->segments[i], &expected) != 0 || !scan_segment(scan))
		{
			scan->damaged = true;
			break;
		}
	}
	if (scan->damaged && scan->own && !scan->tolerant)
		check_own_damage(scan);
}

/* Scan one segment; return false if the record at here.offset is invalid. */
static bool
scan_segment(SegmentScan *scan)
{
	char path[MAXPGPATH];
	RpLogRecord record;
	const uint8 *bytes;
	P2pStatus status;

	rp_log_segment_path(scan->folder, &scan->segments[scan->here.segment], path);
	if (!rp_window_open(&scan->window, path))
		return false;

	while ((status = rp_window_record(&scan->window, scan->here.offset, &record, &bytes)) == P2P_OK)
	{
		const uint8 *payload = bytes + P2P_LOGREC_HEADER_SIZE;
		size_t length = (size_t) record.size - P2P_LOGREC_HEADER_SIZE;

		CHECK_FOR_INTERRUPTS();
		if (record.type == P2P_LOG_BATCH)
			status = scan_batch(scan, payload, length);
		else
			status = scan_position(scan, payload, length);
		if (status == P2P_BAD_VERSION)
			refuse_newer(scan);
		if (status != P2P_OK)
			return false;
		scan->here.offset += record.size;
		if (!scan->own || record.type == P2P_LOG_POSITION)
			scan->keep = scan->here;
	}
	return status == P2P_END && is_blank_from(scan, scan->here.offset);
}

/* Raise an ERROR: a complete record has a protocol version that this release does not know. */
static void
refuse_newer(const SegmentScan *scan)
{
	ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			errmsg("change log \"%s\" was written by a newer release of replp2p", scan->folder),
			errdetail("This is release %s, which reads protocol versions up to %d.", p2p_release,
					  p2p_versions.newest),
			errhint("Install the newer release again. The change log has not been modified."));
}

/* Return whether the segment ends at offset or contains only zeros from there on. */
static bool
is_blank_from(SegmentScan *scan, uint64 offset)
{
	for (;;)
	{
		size_t available;
		const uint8 *bytes = rp_window_read(&scan->window, offset, RP_LOG_BUFFER_SIZE, &available);

		CHECK_FOR_INTERRUPTS();
		for (size_t i = 0; i < available; i++)
		{
			if (bytes[i] != 0)
				return false;
		}
		if (available < RP_LOG_BUFFER_SIZE)
			return true;
		offset += available;
	}
}

/* Accept a batch if it is the next one of this log. */
static P2pStatus
scan_batch(SegmentScan *scan, const uint8 *payload, size_t length)
{
	ScanPlace *here = &scan->here;
	P2pBatch batch;
	P2pStatus status = p2p_batch_parse(payload, length, &batch);

	if (status != P2P_OK)
		return status;
	if (!p2p_origin_equal(&batch.origin, scan->origin) ||
		p2p_cursor_judge(&here->cursor, &batch.span) != P2P_ARRIVAL_NEXT)
		return P2P_CORRUPT;
	if (here->has_batch && !p2p_batch_continues(&batch, &here->cursor))
		return P2P_CORRUPT;

	p2p_batch_append(&batch, &here->cursor);
	here->has_batch = true;
	if (batch.span.final)
	{
		here->has_stamp = true;
		here->stamp = batch.last_stamp;
	}
	return P2P_OK;
}

/* Accept a position if it fits the batches before it. */
static P2pStatus
scan_position(SegmentScan *scan, const uint8 *payload, size_t length)
{
	P2pPosition position;
	P2pStatus status = p2p_get_position(payload, length, &position);

	if (status != P2P_OK)
		return status;
	if (!p2p_version_is_readable(position.protocol))
		return P2P_BAD_VERSION;
	if (!scan->own || position.seq != scan->here.cursor.seq || scan->here.cursor.parts != 0)
		return P2P_CORRUPT;
	scan->position = position;
	scan->has_position = true;
	return P2P_OK;
}

/* Raise an ERROR unless a crash can have left the invalid record at here.offset of the own log. */
static void
check_own_damage(SegmentScan *scan)
{
	const RpLogSegment *segment = &scan->segments[scan->here.segment];
	bool last = scan->here.segment == scan->count - 1;
	/* every segment but the first gets its name when it contains a flushed POSITION */
	bool born_synced = scan->here.offset == 0 && segment->seq > 1;
	char path[MAXPGPATH];

	if (last && !born_synced && count_positions(scan, 2) < 2)
		return;
	rp_log_segment_path(scan->folder, segment, path);
	rp_log_suspect_set(scan->folder); /* for health() and rejoin() */
	ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
			errmsg("change log segment \"%s\" is damaged at byte %llu", path,
				   (unsigned long long) scan->here.offset),
			errdetail("The data after this position was already durable and may have been sent to "
					  "other nodes."),
			errhint(RESTORE_HINT));
}

/* Return whether a POSITION record of this log begins at `bytes`. */
static bool
is_position(const SegmentScan *scan, const uint8 *bytes, size_t available)
{
	P2pLogType type;
	uint32 length;
	P2pPosition position;

	if (p2p_logrec_peek(bytes, available, &type, &length) != P2P_OK || type != P2P_LOG_POSITION ||
		length > P2P_POSITION_MAX_SIZE || p2p_logrec_check(bytes, available) != P2P_OK ||
		p2p_get_position(bytes + P2P_LOGREC_HEADER_SIZE, length, &position) != P2P_OK)
		return false;
	/* the first position is flushed before any batch, so a crash cannot leave one without it */
	return !scan->has_position || position.salt == scan->position.salt;
}

/* Count valid POSITION records that begin at any byte after here.offset, up to limit. */
static int
count_positions(SegmentScan *scan, int limit)
{
	uint64 offset = scan->here.offset + 1;
	int found = 0;

	while (found < limit)
	{
		size_t available;
		const uint8 *bytes = rp_window_read(&scan->window, offset, RP_LOG_BUFFER_SIZE, &available);
		/* a position that begins later may extend beyond the buffer */
		size_t sure = available < RP_LOG_BUFFER_SIZE
						  ? available
						  : RP_LOG_BUFFER_SIZE - P2P_LOGREC_HEADER_SIZE - P2P_POSITION_MAX_SIZE;

		CHECK_FOR_INTERRUPTS();
		for (size_t i = 0; i < sure && found < limit; i++)
			found += is_position(scan, bytes + i, available - i);
		if (available < RP_LOG_BUFFER_SIZE)
			break;
		offset += sure;
	}
	return found;
}

/*
 * Remove everything after scan->keep, fsync what is left of that segment; return the bytes removed.
 */
static uint64
tail_truncate(SegmentScan *scan)
{
	const ScanPlace *keep = &scan->keep;
	uint64 removed = 0;
	char path[MAXPGPATH];
	uint64 size;

	rp_window_close(&scan->window);
	for (int i = scan->count - 1; i > keep->segment; i--)
	{
		removed += rp_log_segment_bytes(scan->folder, &scan->segments[i]);
		rp_log_segment_remove(scan->folder, &scan->segments[i]);
	}
	if (keep->segment < 0)
		return removed;

	size = rp_log_segment_bytes(scan->folder, &scan->segments[keep->segment]);
	rp_log_segment_path(scan->folder, &scan->segments[keep->segment], path);
	if (size <= keep->offset)
	{
		/* fsync_fname() would PANIC, for example for a file that root has copied */
		if (access(path, R_OK | W_OK) != 0)
			ereport(ERROR, errcode_for_file_access(),
					errmsg("could not open file \"%s\": %m", path));
		fsync_fname(path, false);
		return removed;
	}
	/* Zeros are prepared space: removing them loses nothing. */
	if (rp_window_open(&scan->window, path) && !is_blank_from(scan, keep->offset))
		removed += size - keep->offset;
	rp_window_close(&scan->window);
	segment_truncate(path, keep->offset);
	return removed;
}

/* Truncate a segment durably. */
static void
segment_truncate(const char *path, uint64 length)
{
	int fd = OpenTransientFile(path, O_RDWR | PG_BINARY);
	int result;

	if (fd < 0)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not open file \"%s\": %m", path));
	pgstat_report_wait_start(rp_wait_event(RP_WAIT_LOG_TRUNCATE));
	result = ftruncate(fd, (off_t) length);
	if (result == 0)
		result = pg_fsync(fd);
	pgstat_report_wait_end();
	if (result != 0)
		ereport(ERROR, errcode_for_file_access(),
				errmsg("could not truncate file \"%s\": %m", path));
	CloseTransientFile(fd);
}

/* Fill in what is left of the log. */
static void
fill_recovery(const SegmentScan *scan, uint64 truncated_bytes, RpLogRecovery *recovery)
{
	const ScanPlace *keep = &scan->keep;
	RpLogEnd *end = &recovery->end;

	memset(recovery, 0, sizeof(*recovery));
	end->truncated_bytes = truncated_bytes;
	recovery->empty = keep->segment < 0;
	if (recovery->empty)
		return;

	recovery->last = scan->segments[keep->segment];
	recovery->length = keep->offset;
	if (keep->has_batch)
	{
		end->cursor = keep->cursor;
		end->oldest_seq = rp_log_segment_first_seq(&scan->segments[0]);
		end->last_stamp = keep->stamp;
	}
	if (scan->own && scan->has_position)
	{
		end->has_position = true;
		end->position = scan->position;
		if (!keep->has_stamp)
			end->last_stamp = scan->position.stamp;
	}
}
