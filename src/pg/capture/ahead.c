/*
 * ahead.c
 *	  Lets capture decode and sign a commit while its client still flushes the WAL.
 *
 * A client wakes capture just before it inserts its commit record. When capture runs, the record is
 * usually in the server's buffers, and the client waits for the disk:
 *
 *	  client	insert | flush ............... |
 *	  capture		   | decode, sign | wait   | publish
 *
 * The server does not say which insertions are finished. So capture tries, and takes the first
 * invalid record as the end.
 *
 * A crash can still remove what capture has read in this way, and the server then uses the same
 * LSNs and xids again. So nothing that results from it may outlast a crash, or leave this process,
 * before the flush. A batch may be written to the log, because recovery removes what follows the
 * last position. Only a leader sends it, too (early.c). contrib/sim/commit models the order.
 */
#include "postgres.h"

#include <sched.h>

#include "access/rmgr.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "storage/lwlock.h"

#include "capture/ahead.h"
#include "node/progress/progress.h"
#include "query/catalog.h"
#include "server/compat_origins.h"
#include "server/wal_buffers.h"
#include "support/monotonic.h"
#include "wal/wal_note.h"

/* Beyond so much unflushed WAL, a large transaction runs, and a flush more does not count. */
#define MOST_BYTES ((XLogRecPtr) 256 * 1024)
/* For so long, capture waits for the commit record of a client that has woken it. */
#define INSERT_US 100

void
rp_ahead_prepare(void)
{
	RpArg args[] = {rp_arg_text(RP_WAL_BUFFERS_NAME), rp_arg_text(RP_SHMEM_NAME)};
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	if (rp_catalog_run("SELECT wal.off - ours.off, wal.size FROM pg_get_shmem_allocations() wal,"
					   " pg_get_shmem_allocations() ours WHERE wal.name = $1 AND ours.name = $2",
					   SPI_OK_SELECT, args, lengthof(args)) == 1)
		rp_wal_buffers_attach((const char *) rp_shared + DatumGetInt64(rp_column(0, 1)),
							  (Size) DatumGetInt64(rp_column(0, 2)));
	rp_catalog_close(&catalog);
}

bool
rp_ahead_is_useful(const RpCapture *capture, XLogRecPtr inserted)
{
	XLogRecPtr flushed = GetFlushRecPtr(NULL);

	if (capture->early_tenure != 0)
		return capture->has_read_start && inserted <= flushed + MOST_BYTES;
	return capture->started && inserted > flushed && inserted <= flushed + XLOG_BLCKSZ;
}

/*
 * The kernel often lets a process run as soon as it is woken, on the processor of the client that
 * woke it. That client cannot wake capture again until its commit has returned.
 */
bool
rp_ahead_commit_await(const RpCapture *capture)
{
	static XLogRecPtr awaited = InvalidXLogRecPtr;
	static int64 until_us = 0;
	XLogRecPtr committing = pg_atomic_read_u64(&capture->node->progress->committing_lsn);

	if (capture->commit_end_lsn > committing || capture->appended || capture->body.first_seq != 0)
		return false;
	if (committing != awaited)
		until_us = rp_monotonic_us() + INSERT_US;
	awaited = committing;
	if (rp_monotonic_us() >= until_us)
		return false;
	(void) sched_yield();
	return true;
}

/*
 * Return whether processing a record changes only the memory and the temporary files of capture.
 * Decoding stores a snapshot for a record of the running transactions, for example, and a commit of
 * apply goes into the version index.
 */
static bool
leaves_no_trace(XLogReaderState *reader)
{
	RmgrId kind = XLogRecGetRmid(reader);
	RpWalNote note;

	if (kind == RM_XACT_ID)
		return XLogRecGetOrigin(reader) == InvalidRepOriginId;
	return kind == RM_HEAP_ID || kind == RM_HEAP2_ID || GetRmgr(kind).rm_decode == NULL ||
		   rp_wal_note_parse(reader, &note);
}

void
rp_ahead_record_admit(XLogReaderState *reader)
{
	if (!leaves_no_trace(reader))
		XLogFlush(reader->EndRecPtr);
}

void
rp_ahead_flush_await(const RpCapture *capture)
{
	XLogFlush(capture->done_lsn);
}

/*
 * XLogFlush() could wait for two flushes. After the first of them, there are usually earlier
 * commits to publish, and later ones to send.
 */
bool
rp_ahead_next_flush_await(const RpCapture *capture)
{
	if (capture->commit_end_lsn <= capture->published_lsn)
		return false;
	if (GetFlushRecPtr(NULL) == capture->published_lsn &&
		LWLockAcquireOrWait(WALWriteLock, LW_EXCLUSIVE))
	{
		LWLockRelease(WALWriteLock);
		XLogFlush(capture->commit_end_lsn);
	}
	return true;
}
