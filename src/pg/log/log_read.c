/*
 * log_read.c
 *	  The reader of a change log: seek, read, unpack.
 *
 * Readers run in any process (apply, gossip, capture, backends that serve peers). They share with
 * the writer only the files and a published limit: a seq, and for apply also how many parts of the
 * next transaction are written. Data within the limit never changes, though the writer may truncate
 * the log and append the same bytes again. Data beyond the limit may be half written, or rolled
 * back and replaced by something else. So a reader
 *
 * - touches the file only if the limit says that its next batch is there,
 * - moves past records, positions included, only when it has found that batch,
 * - and discards bytes that it read ahead under a limit that did not cover the batch.
 *
 * A reader gets many batches with one pread of up to 256 kB. At the end of a segment it opens the
 * next one by the name that it must have. If that file does not exist, the log was truncated and
 * written again, as happens to a foreign log after damage. The reader then looks up its position in
 * the list of files. A segment that is unlinked while it is open stays readable.
 *
 * If a record within the limit is invalid, the reader looks it up again from the list of files. If
 * it is still invalid, it is damaged: the reader marks the log as suspect, so that its writer
 * checks the whole log when it opens it next.
 */
#include "postgres.h"

#include <unistd.h>

#include "miscadmin.h"
#include "utils/memutils.h"

#include "log/changelog.h"
#include "log/log_dir.h"
#include "log/log_trim.h"
#include "log/log_pack.h"
#include "log/log_window.h"

/*
 * The segments are listed at most this many times for one lookup, because trimming may remove a
 * segment that was just listed.
 */
#define MAX_LOOKUPS 5

/* A record that is invalid is read this many times before it counts as damaged. */
#define MAX_READ_ATTEMPTS 3

struct RpLogReader
{
	MemoryContext context;
	MemoryContextCallback callback;
	char folder[MAXPGPATH];
	P2pOrigin origin;
	bool reads_kept; /* also reads trimmed segments: log_trim.c */
	bool from_start; /* looking for the oldest transaction, whatever its seq */
	bool positioned;
	RpLogPlace near;    /* during rp_log_seek_from() */
	RpLogSegment next;  /* what to read next */
	RpLogWindow window; /* on the open segment */
	RpLogSegment segment;
	uint64 offset;           /* end of the last batch that was read */
	RpLogLimit window_limit; /* the limit when the window was filled */
	uint8 *unpacked;
	size_t unpacked_size;
};

typedef enum Lookup
{
	LOOKUP_FOUND,
	LOOKUP_TRIMMED,
	LOOKUP_ABSENT /* not written yet, or lost */
} Lookup;

/* Where a batch is, relative to the one that we look for. */
typedef enum Side
{
	SIDE_BEFORE,
	SIDE_HERE,
	SIDE_AFTER
} Side;

static void reader_close_file(void *arg);
static Lookup reader_find_place(RpLogReader *reader);
static Lookup reader_find_listed(RpLogReader *reader, const RpLogSegment *segments, int count);
static int segment_to_begin_with(const RpLogReader *reader, const RpLogSegment *segments,
								 int count);
static Lookup reader_walk_segment(RpLogReader *reader);
static Side reader_compare_span(const RpLogReader *reader, const P2pSpan *span);
static bool reader_open_segment(RpLogReader *reader, const RpLogSegment *segment);
static bool reader_open_next(RpLogReader *reader);
static bool limit_covers(const RpLogLimit *limit, uint64 seq, uint32 part);
static P2pStatus reader_read_segment(RpLogReader *reader, const RpLogLimit *limit, P2pBlock *bytes,
									 P2pBatch *batch);
static void reader_step_over(RpLogReader *reader, const P2pSpan *span);

/* Open a reader on the log of origin, which need not exist yet. */
RpLogReader *
rp_log_open_reader(Oid dboid, const P2pOrigin *origin)
{
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "change log reader", ALLOCSET_SMALL_SIZES);
	RpLogReader *reader = MemoryContextAllocZero(context, sizeof(RpLogReader));
	char *folder = rp_log_folder(dboid, origin);

	reader->context = context;
	reader->origin = *origin;
	strlcpy(reader->folder, folder, MAXPGPATH);
	pfree(folder);
	rp_window_init(&reader->window, context);
	reader->callback.func = reader_close_file;
	reader->callback.arg = reader;
	MemoryContextRegisterResetCallback(context, &reader->callback);
	return reader;
}

void
rp_log_read_kept(RpLogReader *reader)
{
	reader->reads_kept = true;
}

/* Close the file and free the reader. */
void
rp_log_close_reader(RpLogReader *reader)
{
	MemoryContextDelete(reader->context);
}

/*
 * Close a reader's file. The reset callback of its memory context, so it also runs after an error.
 */
static void
reader_close_file(void *arg)
{
	rp_window_close(&((RpLogReader *) arg)->window);
}

/* Move to transaction after_seq + 1 without its first parts, or to the oldest transaction. */
bool
rp_log_seek(RpLogReader *reader, uint64 after_seq, uint32 parts, bool from_start)
{
	reader->from_start = from_start;
	reader->next.seq = from_start ? 0 : after_seq + 1;
	reader->next.part = from_start ? 0 : parts;
	reader->positioned = reader_find_place(reader) == LOOKUP_FOUND;
	return reader->positioned;
}

/* As in log_trim.c, the last transaction stays, and so does the hold of the first one that stays.
 */
bool
rp_log_seek_needed(RpLogReader *reader, uint64 needless_seq, uint64 last_seq)
{
	RpLogLimit limit = {last_seq, 0, true};
	P2pBlock bytes;
	P2pBatch batch;

	if (rp_log_seek(reader, Min(needless_seq, last_seq - 1), 0, false) &&
		rp_log_read_to(reader, &limit, &bytes, &batch) == P2P_OK)
	{
		uint64 first = batch.span.first_seq;

		if (rp_log_seek(reader, first - Min(Max(batch.held, 1), first), 0, false))
			return true;
	}
	return rp_log_seek(reader, 0, 0, true);
}

bool
rp_log_seek_from(RpLogReader *reader, uint64 seq, RpLogPlace *place)
{
	reader->near = *place;
	if (rp_log_seek(reader, seq - 1, 0, false))
		*place = (RpLogPlace) {reader->segment.seq, reader->segment.part, reader->offset};
	reader->near = (RpLogPlace) {0};
	return reader->positioned;
}

/* Find the segment and offset of reader->next from the list of files. */
static Lookup
reader_find_place(RpLogReader *reader)
{
	Lookup result = LOOKUP_TRIMMED;

	for (int i = 0; i < MAX_LOOKUPS && result == LOOKUP_TRIMMED; i++)
	{
		int count;
		RpLogSegment *segments = reader->reads_kept ? rp_log_list_all(reader->folder, &count)
													: rp_log_list(reader->folder, &count);

		result = reader_find_listed(reader, segments, count);
		pfree(segments);
	}
	return result;
}

/*
 * Find the place in these segments. LOOKUP_TRIMMED if it is before all of them, or if one no longer
 * exists.
 */
static Lookup
reader_find_listed(RpLogReader *reader, const RpLogSegment *segments, int count)
{
	int i = segment_to_begin_with(reader, segments, count);

	if (i < 0)
		return LOOKUP_TRIMMED;
	for (; i < count; i++)
	{
		Lookup result;

		if (!reader_open_segment(reader, &segments[i]))
			return LOOKUP_TRIMMED;
		if (reader->near.segment_seq == segments[i].seq &&
			reader->near.segment_part == segments[i].part)
			reader->offset = reader->near.offset;
		result = reader_walk_segment(reader);
		if (result == LOOKUP_FOUND || !reader->from_start)
			return result;
	}
	return LOOKUP_ABSENT;
}

/*
 * Return the index of the segment that may contain what we look for; -1 if all segments are after
 * it.
 */
static int
segment_to_begin_with(const RpLogReader *reader, const RpLogSegment *segments, int count)
{
	int low = 0;
	int high = count;

	if (reader->from_start)
		return 0;
	while (low < high)
	{
		int middle = low + (high - low) / 2;

		if (rp_log_segment_compare(&segments[middle], &reader->next) <= 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low - 1;
}

/* Walk the open segment from reader->offset to the batch that we look for. */
static Lookup
reader_walk_segment(RpLogReader *reader)
{
	RpLogRecord record;

	for (;;)
	{
		P2pStatus status = rp_window_peek(&reader->window, reader->offset, &record);

		CHECK_FOR_INTERRUPTS();
		if (status == P2P_END)
			return LOOKUP_ABSENT;
		/* the next read determines whether this record is damaged or still being written */
		if (status != P2P_OK)
			return reader->from_start ? LOOKUP_ABSENT : LOOKUP_FOUND;
		if (record.type == P2P_LOG_BATCH)
		{
			switch (reader_compare_span(reader, &record.span))
			{
				case SIDE_BEFORE:
					break;
				case SIDE_HERE:
					if (reader->from_start)
						reader->next.seq = record.span.first_seq;
					reader->from_start = false;
					return LOOKUP_FOUND;
				case SIDE_AFTER:
					return LOOKUP_ABSENT;
			}
		}
		reader->offset += record.size;
	}
}

/* Return where a batch with this span is, relative to the one that we look for. */
static Side
reader_compare_span(const RpLogReader *reader, const P2pSpan *span)
{
	const RpLogSegment *next = &reader->next;

	if (reader->from_start)
		return span->part == 0 ? SIDE_HERE : SIDE_BEFORE;
	if (span->last_seq < next->seq)
		return SIDE_BEFORE;
	if (span->first_seq > next->seq)
		return SIDE_AFTER;
	if (!span->partial)
		return next->part == 0 ? SIDE_HERE : SIDE_AFTER;
	if (span->part == next->part)
		return SIDE_HERE;
	return span->part < next->part ? SIDE_BEFORE : SIDE_AFTER;
}

/* Open a segment at its beginning; return false if it no longer exists. */
static bool
reader_open_segment(RpLogReader *reader, const RpLogSegment *segment)
{
	char path[MAXPGPATH];

	rp_log_segment_path(reader->folder, segment, path);
	if (!rp_window_open(&reader->window, path))
	{
		if (!reader->reads_kept)
			return false;
		rp_log_kept_path(reader->folder, segment, path);
		if (!rp_window_open(&reader->window, path))
			return false;
	}
	reader->segment = *segment;
	reader->offset = 0;
	reader->window_limit = (RpLogLimit) {0, 0};
	return true;
}

/* Open the segment that must follow; return false if there is none. */
static bool
reader_open_next(RpLogReader *reader)
{
	if (rp_log_segment_compare(&reader->segment, &reader->next) == 0)
		return false;
	return reader_open_segment(reader, &reader->next);
}

/* Read the next batch, if limit_seq covers it. */
P2pStatus
rp_log_read(RpLogReader *reader, uint64 limit_seq, P2pBlock *bytes, P2pBatch *batch)
{
	RpLogLimit limit = {limit_seq, 0, false};

	return rp_log_read_to(reader, &limit, bytes, batch);
}

/*
 * Return whether the limit covers a batch that ends with seq and is this part of it (0 if not
 * divided).
 */
static bool
limit_covers(const RpLogLimit *limit, uint64 seq, uint32 part)
{
	return seq <= limit->seq || (seq == limit->seq + 1 && part < limit->parts);
}

/* Read the next batch, if the limit covers it. */
P2pStatus
rp_log_read_to(RpLogReader *reader, const RpLogLimit *limit, P2pBlock *bytes, P2pBatch *batch)
{
	P2pStatus status = P2P_END;

	if (!reader->positioned)
		elog(ERROR, "reader of change log \"%s\" is not positioned", reader->folder);
	if (!limit_covers(limit, reader->next.seq, reader->next.part))
		return P2P_END;

	for (int attempt = 0; attempt < MAX_READ_ATTEMPTS; attempt++)
	{
		Lookup found;

		if (reader->window.fd >= 0)
		{
			status = reader_read_segment(reader, limit, bytes, batch);
			if (status == P2P_OK || status == P2P_END)
				return status;
			if (reader_open_next(reader))
				continue;
		}
		found = reader_find_place(reader);
		/* kept segments can be removed in any order */
		if (found == LOOKUP_TRIMMED || (found == LOOKUP_ABSENT && reader->reads_kept))
		{
			reader->positioned = false;
			return P2P_REFUSED;
		}
		if (found == LOOKUP_ABSENT)
			break;
	}
	if (limit->unsure)
		return P2P_END;
	rp_log_suspect_set(reader->folder);
	return P2P_CORRUPT;
}

/*
 * Read the next batch from the open segment. P2P_TORN: it is not in this segment, and may be in the
 * next. P2P_CORRUPT: something else is in its place.
 */
static P2pStatus
reader_read_segment(RpLogReader *reader, const RpLogLimit *limit, P2pBlock *bytes, P2pBatch *batch)
{
	uint64 offset = reader->offset;
	RpLogRecord record;
	const uint8 *whole;
	P2pStatus status;

	/* these bytes were read ahead before the next batch was published */
	if (!limit_covers(&reader->window_limit, reader->next.seq, reader->next.part))
		rp_window_drop(&reader->window);
	for (;;)
	{
		if (reader->window.filled == 0)
			reader->window_limit = *limit;
		status = rp_window_peek(&reader->window, offset, &record);
		if (status != P2P_OK)
			return status == P2P_END ? P2P_TORN : status;
		if (record.type == P2P_LOG_POSITION)
		{
			offset += record.size;
			continue;
		}
		if (reader_compare_span(reader, &record.span) != SIDE_HERE)
			return P2P_CORRUPT;
		if (limit_covers(&reader->window_limit, record.span.last_seq, record.span.part))
			break;
		if (reader->window_limit.seq == limit->seq && reader->window_limit.parts == limit->parts)
		{
			/*
			 * The limit ends inside this batch, or the span is damaged and only seems to go so far.
			 */
			status = rp_window_record(&reader->window, offset, &record, &whole);
			return status == P2P_OK ? P2P_END : status;
		}
		/* the window was filled under an older limit: read again */
		rp_window_drop(&reader->window);
	}

	status = rp_window_record(&reader->window, offset, &record, &whole);
	if (status != P2P_OK)
		return status;
	bytes->bytes = whole + P2P_LOGREC_HEADER_SIZE;
	bytes->length = (size_t) record.size - P2P_LOGREC_HEADER_SIZE;
	if (p2p_batch_parse(bytes->bytes, bytes->length, batch) != P2P_OK ||
		!p2p_origin_equal(&batch->origin, &reader->origin))
		return P2P_CORRUPT;
	reader->offset = offset + record.size;
	reader_step_over(reader, &batch->span);
	return P2P_OK;
}

/* Set reader->next to what follows this batch. */
static void
reader_step_over(RpLogReader *reader, const P2pSpan *span)
{
	reader->next.seq = span->final ? span->last_seq + 1 : span->last_seq;
	reader->next.part = span->final ? 0 : span->part + 1;
}

/* Return the unpacked body of the batch that was just read. */
P2pStatus
rp_log_unpack(RpLogReader *reader, const P2pBatch *batch, P2pBlock *body)
{
	P2pStatus status;

	if (batch->compression == P2P_COMPRESSION_NONE)
	{
		body->bytes = batch->body;
		body->length = batch->body_length;
		return P2P_OK;
	}
	if (reader->unpacked_size < batch->raw_length ||
		(reader->unpacked_size > RP_LOG_KEEP_SIZE && batch->raw_length <= RP_LOG_KEEP_SIZE))
	{
		if (reader->unpacked != NULL)
			pfree(reader->unpacked);
		reader->unpacked = NULL;
		reader->unpacked_size = 0;
		reader->unpacked = MemoryContextAllocHuge(reader->context, Max(batch->raw_length, 1));
		reader->unpacked_size = batch->raw_length;
	}
	status = rp_log_unpack_into(batch, reader->unpacked);
	body->bytes = reader->unpacked;
	body->length = batch->raw_length;
	return status;
}
