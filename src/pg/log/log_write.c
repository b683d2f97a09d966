/*
 * log_write.c
 *	  The writer of a change log: append, flush, roll back, rotate.
 *
 *	  append ... append  ->  flush ->  (rotate)
 *
 * Each log has one writer: capture for the own log, gossip for the others. An append collects
 * records in 256 kB of memory; a larger record goes to the operating system immediately. Nothing is
 * certain to survive until rp_log_sync() has returned. An ERROR while appending, writing or syncing
 * leaves the writer failed. It then refuses everything. Its worker exits, and the next one
 * recovers the log (log_recover.c).
 *
 * A failed fsync is not retried: the kernel may have dropped the pages, and a second fsync would
 * report success. Instead the writer truncates the unflushed tail, which certainly drops those
 * pages; the tail may then be appended again. If the truncation fails too, the server's policy for
 * its own data files applies: PANIC, unless data_sync_retry is on.
 *
 * A flush can begin in the background, by aio_fsync(). The C library may use a thread for that,
 * which runs none of our code and takes no signal.
 *
 * In the own log the POSITION record waits in memory for the flush. So one flush writes at most one
 * position, as its last record. Recovery relies on that.
 *
 * Prepared space. A flush that makes the file longer also makes the file system write its journal,
 * which costs more than our few bytes. So when a small flush reaches the end of the file, it
 * appends PREPARE_SIZE bytes of zeros, and about the next hundred flushes write into those. No
 * record begins with zeros (core/p2p_logrec.h), so readers and recovery take them as the end of the
 * log. Large flushes do not prepare space, since they would write most of it twice. The writer
 * truncates the zeros when it leaves the segment. As long as batches are small, the zeros do not
 * run out: when few are left, rp_log_prepare() appends more and flushes them at a moment when
 * nothing waits for this writer.
 *
 * Rotation. A foreign log starts its next segment with the next batch, whose seq and part name the
 * file. The own log starts its next segment immediately, by repeating the last POSITION record. The
 * writer writes and flushes the file under a temporary name and then renames it, so there is always
 * a segment with a position. If the full segment contains only positions (other nodes write, this
 * one doesn't), the new segment has the same name and replaces it. A failed rotation is not an
 * error: the writer continues in the old segment, and the next flush retries.
 *
 * A segment that is not full ends, too, when a batch is a period later than its first one
 * (rp_log_period_us()). Otherwise a log that grows slowly would keep old rows for ever.
 */
#include "postgres.h"

#include <aio.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/file_utils.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "port/pg_iovec.h"
#include "storage/fd.h"
#include "utils/memutils.h"
#include "utils/wait_event.h"

#include "log/log_recover.h"
#include "log/log_window.h"
#include "node/workers/worker.h"
#include "support/crashpoint.h"
#include "support/directory.h"
#include "support/random.h"
#include "support/wait.h"

/*
 * How many zeros a small flush appends when it reaches the end of the file, and the maximum size of
 * a small flush.
 */
#define PREPARE_SIZE ((size_t) 128 * 1024)
#define PREPARE_SYNC_SIZE ((size_t) 32 * 1024)
/* rp_log_prepare() does nothing while there is this much room. */
#define PREPARE_ROOM ((uint64) 32 * 1024)

/* The state of a writer now, or at the last flush. */
typedef struct WriterPlace
{
	uint64 length; /* bytes of the segment passed to the operating system */
	P2pCursor cursor;
} WriterPlace;

struct RpLogWriter
{
	MemoryContext context;
	MemoryContextCallback callback;
	char folder[MAXPGPATH];
	P2pOrigin origin;
	bool own;
	bool failed; /* an ERROR has interrupted its work */
	int fd;      /* -1: the next batch begins a segment */
	RpLogSegment segment;
	P2pStamp segment_stamp; /* of its first batch, or the last before a start; 0 = none */
	WriterPlace now;
	WriterPlace synced;
	uint64 prepared; /* the file is at least this long */
	bool small;      /* the last flush was small */
	uint8 *buffer;   /* records that are not written yet */
	size_t buffered;
	struct aiocb begun;      /* a flush in the background */
	uint64 begun_length;     /* the length of the segment when it began; 0 = there is none */
	bool position_waits;     /* position is to be written by the next flush */
	bool closed_by_position; /* the last flush ended with a position */
	P2pPosition position;    /* the last one appended */
};

static void logs_lock(const char *folder, bool own);
static void writer_close_file(void *arg);
static void writer_begin_segment(RpLogWriter *writer, const P2pSpan *span);
static int open_segment_file(const char *path, int flags, int elevel);
static void writer_begin_work(RpLogWriter *writer);
static void writer_put_record(RpLogWriter *writer, P2pLogType type, const void *first,
							  size_t first_length, const void *second, size_t second_length);
static void writer_write_pieces(RpLogWriter *writer, struct iovec *pieces, int npieces,
								size_t length);
static void writer_flush_buffer(RpLogWriter *writer);
static void writer_put_position(RpLogWriter *writer);
static void writer_prepare_space(RpLogWriter *writer);
static void writer_put_zeros(RpLogWriter *writer);
static int writer_begun_await(RpLogWriter *writer);
static void writer_make_durable(RpLogWriter *writer);
static void writer_lose_tail(RpLogWriter *writer);
static void writer_rotate_aged(RpLogWriter *writer, const P2pBatch *batch);
static void writer_rotate(RpLogWriter *writer);
static void writer_leave_segment(RpLogWriter *writer);
static bool writer_rotate_own(RpLogWriter *writer);
static int writer_create_segment(RpLogWriter *writer, const char *path, size_t *length);
static void writer_truncate(RpLogWriter *writer, int elevel);

/* Recover a log and open it for writing after its last record. */
RpLogWriter *
rp_log_open_writer(Oid dboid, const P2pOrigin *origin, bool own, RpLogEnd *end)
{
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "change log writer", ALLOCSET_DEFAULT_SIZES);
	RpLogWriter *writer = MemoryContextAllocZero(context, sizeof(RpLogWriter));
	RpLogRecovery *recovery = MemoryContextAllocZero(context, sizeof(RpLogRecovery));
	char *folder = rp_log_folder_make(dboid, origin);
	char path[MAXPGPATH];

	Assert(rp_worker_is(own ? RP_WORKER_CAPTURE : RP_WORKER_GOSSIP));
	writer->context = context;
	writer->origin = *origin;
	writer->own = own;
	writer->fd = -1;
	writer->buffer = MemoryContextAlloc(context, RP_LOG_BUFFER_SIZE);
	strlcpy(writer->folder, folder, MAXPGPATH);
	pfree(folder);
	writer->callback.func = writer_close_file;
	writer->callback.arg = writer;
	MemoryContextRegisterResetCallback(context, &writer->callback);
	logs_lock(writer->folder, own);

	rp_log_recover(writer->folder, origin, own, recovery);
	*end = recovery->end;
	writer->now.cursor = end->cursor;
	writer->position = end->position;
	if (own && !end->has_position)
		rp_random(&writer->position.salt, sizeof(uint64));
	writer->closed_by_position = end->has_position;
	if (!recovery->empty)
	{
		writer->segment = recovery->last;
		writer->segment_stamp = end->last_stamp;
		writer->now.length = recovery->length;
		writer->prepared = recovery->length;
		rp_log_segment_path(writer->folder, &writer->segment, path);
		writer->fd = open_segment_file(path, O_RDWR, ERROR);
	}
	writer->synced = writer->now;
	pfree(recovery);
	return writer;
}

/* Close a log and free the writer. Records that were appended since the last flush may be lost. */
void
rp_log_close_writer(RpLogWriter *writer)
{
	MemoryContextDelete(writer->context);
}

/*
 * Lock the logs that this process writes, until it exits: a clone of this node may have a link to
 * them. Capture locks the folder of the own log, and gossip locks the folder that contains all
 * logs. One lock for each log would need too many descriptors.
 */
static void
logs_lock(const char *folder, bool own)
{
	static int lock = -1;
	char *path;

	if (lock >= 0)
		return;
	path = own ? pstrdup(folder) : psprintf("%s/..", folder);
	if (!rp_folder_lock(path, &lock))
		ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
				errmsg("change log \"%s\" is in use by another server", folder),
				errdetail("This node and a clone of it are both running, and have the same change "
						  "logs."),
				errhint("Stop one of the two."));
	pfree(path);
}

/*
 * Close a writer's file. The reset callback of its memory context, so it also runs after an error.
 */
static void
writer_close_file(void *arg)
{
	RpLogWriter *writer = arg;

	(void) writer_begun_await(writer);
	if (writer->fd >= 0)
	{
		close(writer->fd);
		writer->fd = -1;
		ReleaseExternalFD();
	}
}

/*
 * Open a segment. The descriptor stays open until writer_close_file(), also beyond a transaction.
 * Returns -1 on failure if elevel is below ERROR.
 */
static int
open_segment_file(const char *path, int flags, int elevel)
{
	int fd = -1;

	if (AcquireExternalFD())
	{
		fd = BasicOpenFile(path, flags | O_CLOEXEC | PG_BINARY);
		if (fd < 0)
			ReleaseExternalFD();
	}
	if (fd < 0)
		ereport(elevel, errcode_for_file_access(), errmsg("could not open file \"%s\": %m", path));
	return fd;
}

/* Append a batch, which must be the next one of this log. */
void
rp_log_append_batch(RpLogWriter *writer, const P2pBatch *batch, const void *header,
					size_t header_length, const void *body, size_t body_length)
{
	P2pCursor *cursor = &writer->now.cursor;

	writer_rotate_aged(writer, batch);
	writer_begin_work(writer);
	if (!p2p_origin_equal(&batch->origin, &writer->origin) ||
		p2p_cursor_judge(cursor, &batch->span) != P2P_ARRIVAL_NEXT ||
		(cursor->started && !p2p_batch_continues(batch, cursor)))
		elog(ERROR, "batch of seq %llu to %llu, part %u, does not continue change log \"%s\"",
			 (unsigned long long) batch->span.first_seq, (unsigned long long) batch->span.last_seq,
			 batch->span.part, writer->folder);

	/* A waiting position is dropped: the position after this batch supersedes it. */
	writer->position_waits = false;
	if (writer->fd < 0)
		writer_begin_segment(writer, &batch->span);
	writer_put_record(writer, P2P_LOG_BATCH, header, header_length, body, body_length);
	p2p_batch_append(batch, cursor);
	if (writer->segment_stamp == 0)
		writer->segment_stamp = batch->last_stamp;
	writer->failed = false;
}

/* Append a position after all batches so far. The next flush writes it. */
void
rp_log_append_position(RpLogWriter *writer, const P2pPosition *position)
{
	const P2pCursor *cursor = &writer->now.cursor;
	uint64 salt = writer->position.salt;

	if (!writer->own || position->seq != cursor->seq || cursor->parts != 0)
		elog(ERROR, "position of seq %llu does not continue change log \"%s\"",
			 (unsigned long long) position->seq, writer->folder);
	writer_begin_work(writer);
	writer->position = *position;
	writer->position.salt = salt;
	writer->position_waits = true;
	writer->failed = false;
}

/* Pass everything appended so far to the operating system. */
void
rp_log_write(RpLogWriter *writer)
{
	writer_begin_work(writer);
	writer_flush_buffer(writer);
	writer->failed = false;
}

/* Make everything appended so far durable, then rotate if the segment is full. */
void
rp_log_sync(RpLogWriter *writer)
{
	bool closed_by_position = writer->position_waits;

	writer_begin_work(writer);
	if (writer->position_waits)
		writer_put_position(writer);
	if (writer->buffered > 0 || writer->now.length != writer->synced.length)
	{
		writer_flush_buffer(writer);
		writer_prepare_space(writer);
		RP_CRASH_POINT("log_after_write");
		writer_make_durable(writer);
		RP_CRASH_POINT("log_after_sync");
		writer->closed_by_position = closed_by_position;
	}
	writer->position_waits = false;
	writer->synced = writer->now;
	writer->failed = false;
	if (writer->now.length >= RP_LOG_SEGMENT_SIZE)
		writer_rotate(writer);
}

/* If the flush cannot begin, rp_log_sync() does all of it. */
void
rp_log_sync_begin(RpLogWriter *writer)
{
	Assert(!writer->own && writer->begun_length == 0);
	rp_log_write(writer);
	writer_prepare_space(writer);
	writer->begun =
		(struct aiocb) {.aio_fildes = writer->fd, .aio_sigevent.sigev_notify = SIGEV_NONE};
	if (enableFsync && aio_fsync(O_DSYNC, &writer->begun) == 0)
		writer->begun_length = writer->now.length;
}

void
rp_log_roll_back(RpLogWriter *writer)
{
	writer_begin_work(writer);
	(void) writer_begun_await(writer);
	writer_truncate(writer, ERROR);
	writer->failed = false;
}

bool
rp_log_writer_is_usable(const RpLogWriter *writer)
{
	return !writer->failed;
}

/* Append zeros for the next small flushes if everything is durable and little room is left. */
void
rp_log_prepare(RpLogWriter *writer)
{
	if (writer->fd < 0 || !writer->small || writer->buffered > 0 ||
		writer->now.length != writer->synced.length ||
		writer->prepared >= writer->now.length + PREPARE_ROOM)
		return;
	writer_begin_work(writer);
	writer_put_zeros(writer);
	writer_make_durable(writer);
	writer->failed = false;
}

/*
 * Raise an ERROR if the writer has failed. Else mark it as failed until the caller has finished its
 * work.
 */
static void
writer_begin_work(RpLogWriter *writer)
{
	if (writer->failed)
		elog(ERROR, "change log \"%s\" is used after an error", writer->folder);
	writer->failed = true;
}

/* Create the segment that begins with this batch. */
static void
writer_begin_segment(RpLogWriter *writer, const P2pSpan *span)
{
	char path[MAXPGPATH];

	Assert(writer->fd < 0 && writer->buffered == 0);
	writer->segment.seq = span->first_seq;
	writer->segment.part = span->part;
	writer->segment_stamp = 0;
	writer->now.length = 0;
	/* so that a truncation removes the segment */
	writer->synced.length = 0;
	writer->prepared = 0;
	rp_log_segment_path(writer->folder, &writer->segment, path);
	writer->fd = open_segment_file(path, O_RDWR | O_CREAT | O_TRUNC, ERROR);
	fsync_fname(writer->folder, true);
}

/* Append one record to the buffer, or write it directly if it is larger than the buffer. */
static void
writer_put_record(RpLogWriter *writer, P2pLogType type, const void *first, size_t first_length,
				  const void *second, size_t second_length)
{
	uint8 header[P2P_LOGREC_HEADER_SIZE];
	struct iovec pieces[3];
	size_t total = sizeof(header) + first_length + second_length;

	if (first_length + second_length > P2P_LOGREC_MAX_PAYLOAD)
		elog(ERROR, "change log record of %zu bytes is too large", total);
	p2p_logrec_header(type, first, (uint32) first_length, second, (uint32) second_length, header);
	pieces[0].iov_base = header;
	pieces[0].iov_len = sizeof(header);
	pieces[1].iov_base = unconstify(void *, first);
	pieces[1].iov_len = first_length;
	pieces[2].iov_base = unconstify(void *, second);
	pieces[2].iov_len = second_length;

	if (writer->buffered + total > RP_LOG_BUFFER_SIZE)
		writer_flush_buffer(writer);
	if (total > RP_LOG_BUFFER_SIZE)
	{
		writer_write_pieces(writer, pieces, second_length > 0 ? 3 : 2, total);
		return;
	}
	for (int i = 0; i < 3; i++)
	{
		if (pieces[i].iov_len > 0)
			memcpy(writer->buffer + writer->buffered, pieces[i].iov_base, pieces[i].iov_len);
		writer->buffered += pieces[i].iov_len;
	}
}

/* Append the waiting position to the buffer. */
static void
writer_put_position(RpLogWriter *writer)
{
	uint8 payload[P2P_POSITION_MAX_SIZE];
	P2pWriter w;

	Assert(writer->own && writer->position.seq == writer->now.cursor.seq &&
		   writer->now.cursor.parts == 0);
	if (writer->fd < 0)
	{
		P2pSpan next = {.first_seq = writer->now.cursor.seq + 1};

		writer_begin_segment(writer, &next);
	}
	p2p_writer_init(&w, payload, sizeof(payload));
	p2p_put_position(&w, &writer->position);
	Assert(!w.overflow);
	writer_put_record(writer, P2P_LOG_POSITION, payload, w.length, NULL, 0);
}

/* Write out the buffer. */
static void
writer_flush_buffer(RpLogWriter *writer)
{
	struct iovec piece;

	if (writer->buffered == 0)
		return;
	piece.iov_base = writer->buffer;
	piece.iov_len = writer->buffered;
	writer_write_pieces(writer, &piece, 1, writer->buffered);
	writer->buffered = 0;
}

/* Write pieces at the end of the segment. */
static void
writer_write_pieces(RpLogWriter *writer, struct iovec *pieces, int npieces, size_t length)
{
	ssize_t written;

	errno = 0;
	pgstat_report_wait_start(rp_wait_event(RP_WAIT_LOG_WRITE));
	written = pg_pwritev_with_retry(writer->fd, pieces, npieces, (off_t) writer->now.length);
	pgstat_report_wait_end();
	if (written != (ssize_t) length)
	{
		if (errno == 0)
			errno = ENOSPC;
		ereport(ERROR, errcode_for_file_access(),
				errmsg("could not write to change log \"%s\": %m", writer->folder));
	}
	/* let the kernel start writing now, so that the fsync waits less */
	if (length >= RP_LOG_BUFFER_SIZE)
		pg_flush_data(writer->fd, (off_t) writer->now.length, (off_t) length);
	writer->now.length += length;
}

/*
 * Append zeros after a small flush that has made the file longer. If that fails for lack of space,
 * no harm is done: the records have been written.
 */
static void
writer_prepare_space(RpLogWriter *writer)
{
	writer->small = writer->now.length - writer->synced.length <= PREPARE_SYNC_SIZE;
	if (writer->now.length <= writer->prepared)
		return;
	writer->prepared = writer->now.length;
	if (writer->small)
		writer_put_zeros(writer);
}

/* Append PREPARE_SIZE zeros to the file, or as many as fit. */
static void
writer_put_zeros(RpLogWriter *writer)
{
	static const uint8 zeros[PREPARE_SIZE];
	ssize_t written;

	pgstat_report_wait_start(rp_wait_event(RP_WAIT_LOG_WRITE));
	written = pg_pwrite(writer->fd, zeros, sizeof(zeros), (off_t) writer->prepared);
	pgstat_report_wait_end();
	if (written > 0)
		writer->prepared += (uint64) written;
}

/* Wait for the flush in the background, if there is one. Returns its errno, or 0. */
static int
writer_begun_await(RpLogWriter *writer)
{
	const struct aiocb *list[] = {&writer->begun};
	int error;

	if (writer->begun_length == 0)
		return 0;
	while ((error = aio_error(&writer->begun)) == EINPROGRESS)
		(void) aio_suspend(list, lengthof(list), NULL);
	(void) aio_return(&writer->begun);
	writer->begun_length = 0;
	return error;
}

/* fsync the segment. On failure remove what was not durable, and raise an ERROR. */
static void
writer_make_durable(RpLogWriter *writer)
{
	bool has_begun = writer->begun_length != 0 && writer->begun_length == writer->now.length;
	int error;

	Assert(writer->buffered == 0 && writer->now.length >= writer->synced.length);
	writer_lose_tail(writer);
	pgstat_report_wait_start(rp_wait_event(RP_WAIT_LOG_SYNC));
	error = writer_begun_await(writer);
	if (error == 0 && !has_begun && pg_fdatasync(writer->fd) != 0)
		error = errno;
	pgstat_report_wait_end();
	if (error == 0)
		return;

	writer_truncate(writer, data_sync_elevel(ERROR));
	errno = error;
	ereport(ERROR, errcode_for_file_access(),
			errmsg("could not fsync change log \"%s\": %m", writer->folder));
}

/*
 * In test builds, remove what is not durable and exit. This is like a power failure before the
 * fsync, except that the WAL survives.
 */
static void
writer_lose_tail(RpLogWriter *writer)
{
	if (writer->now.length == writer->synced.length)
		return;
	if (writer->own && RP_CRASH_POINT_IS_ARMED("own_tail_lost"))
	{
		writer_truncate(writer, LOG);
		RP_CRASH_POINT("own_tail_lost");
	}
	if (!writer->own && RP_CRASH_POINT_IS_ARMED("foreign_tail_lost"))
	{
		writer_truncate(writer, LOG);
		RP_CRASH_POINT("foreign_tail_lost");
	}
}

/* Truncate the segment to its durable length; remove it if nothing of it is durable. */
static void
writer_truncate(RpLogWriter *writer, int elevel)
{
	writer->buffered = 0;
	writer->position_waits = false;
	if (writer->fd >= 0 && ftruncate(writer->fd, (off_t) writer->synced.length) != 0)
		ereport(elevel, errcode_for_file_access(),
				errmsg("could not truncate change log \"%s\": %m", writer->folder));
	writer->prepared = writer->synced.length;
	if (writer->fd >= 0 && writer->synced.length == 0)
	{
		writer_close_file(writer);
		rp_log_segment_remove(writer->folder, &writer->segment);
	}
	writer->now = writer->synced;
}

/*
 * Leave the segment if it began a period before the next batch. The own log can do that only after
 * a position, so it may have to wait for a later batch.
 */
static void
writer_rotate_aged(RpLogWriter *writer, const P2pBatch *batch)
{
	if (writer->segment_stamp == 0 || batch->span.part > 0 ||
		batch->last_stamp - writer->segment_stamp < rp_log_period_us())
		return;
	if (!writer->own)
		rp_log_sync(writer);
	rp_log_rotate_after(writer, PG_UINT64_MAX);
}

void
rp_log_rotate_after(RpLogWriter *writer, uint64 seq)
{
	if (writer->fd >= 0 && writer->segment.seq <= seq && !writer->failed &&
		!writer->position_waits && writer->buffered == 0 &&
		writer->now.length == writer->synced.length)
		writer_rotate(writer);
}

/* Continue in another segment, or in this one if that fails. */
static void
writer_rotate(RpLogWriter *writer)
{
	Assert(writer->buffered == 0 && writer->now.length == writer->synced.length);
	if (!writer->own)
	{
		writer_leave_segment(writer);
		writer->now.length = writer->synced.length = 0;
	}
	else if (!writer->closed_by_position || !writer_rotate_own(writer))
		return;
	RP_CRASH_POINT("log_after_rotate");
}

/*
 * Close a full segment and remove the zeros at its end. If the truncation fails, they do no harm.
 */
static void
writer_leave_segment(RpLogWriter *writer)
{
	if (writer->prepared > writer->now.length &&
		ftruncate(writer->fd, (off_t) writer->now.length) != 0)
		ereport(LOG, errcode_for_file_access(),
				errmsg("could not truncate change log \"%s\": %m", writer->folder));
	writer_close_file(writer);
}

/*
 * Create the next segment of the own log, which begins with the last position. Returns false on
 * failure.
 */
static bool
writer_rotate_own(RpLogWriter *writer)
{
	RpLogSegment next = {writer->now.cursor.seq + 1, 0};
	char unfinished[MAXPGPATH];
	char path[MAXPGPATH];
	size_t length;
	int fd;

	rp_log_unfinished_path(writer->folder, unfinished);
	rp_log_segment_path(writer->folder, &next, path);
	fd = writer_create_segment(writer, unfinished, &length);
	if (fd < 0)
		return false;

	/*
	 * After the rename, the new segment is the last one of the log, even if fsync_fname() fails
	 * below. So the writer must continue in it.
	 */
	if (rename(unfinished, path) != 0)
	{
		ereport(LOG, errcode_for_file_access(),
				errmsg("could not rename file \"%s\" to \"%s\": %m", unfinished, path));
		close(fd);
		ReleaseExternalFD();
		return false;
	}
	writer_leave_segment(writer);
	writer->fd = fd;
	writer->segment = next;
	writer->segment_stamp = 0;
	writer->now.length = length;
	writer->synced = writer->now;
	writer->prepared = length;
	fsync_fname(writer->folder, true);
	return true;
}

/*
 * Create a file that contains the last position, and fsync the file but not its directory. Returns
 * -1 on failure.
 */
static int
writer_create_segment(RpLogWriter *writer, const char *path, size_t *length)
{
	uint8 record[P2P_LOGREC_HEADER_SIZE + P2P_POSITION_MAX_SIZE];
	P2pWriter w;
	int fd = open_segment_file(path, O_RDWR | O_CREAT | O_TRUNC, LOG);
	bool is_durable;

	if (fd < 0)
		return -1;
	p2p_writer_init(&w, record + P2P_LOGREC_HEADER_SIZE, P2P_POSITION_MAX_SIZE);
	p2p_put_position(&w, &writer->position);
	p2p_logrec_header(P2P_LOG_POSITION, record + P2P_LOGREC_HEADER_SIZE, (uint32) w.length, NULL, 0,
					  record);
	*length = P2P_LOGREC_HEADER_SIZE + w.length;

	errno = 0;
	pgstat_report_wait_start(rp_wait_event(RP_WAIT_LOG_SYNC));
	is_durable = pg_pwrite(fd, record, *length, 0) == (ssize_t) *length && pg_fsync(fd) == 0;
	pgstat_report_wait_end();
	if (is_durable)
		return fd;
	if (errno == 0)
		errno = ENOSPC;
	ereport(LOG, errcode_for_file_access(), errmsg("could not write file \"%s\": %m", path));
	close(fd);
	ReleaseExternalFD();
	return -1;
}
