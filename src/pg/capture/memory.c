/*
 * memory.c
 *	  How much memory the server's decoding may use, and what it does with the rest.
 *
 * When the changes of running transactions exceed the limit, the server hands over those of one
 * transaction, and capture spools them (spool.c). That need not be a large one: the server passes
 * over a transaction that is in the middle of a row.
 *
 * A spooled transaction gives other bytes than one that is decoded as a whole. So a transaction
 * that peers got before it was durable (batch.c) must not be spooled when it is decoded again. Two
 * rules ensure that. Such a transaction lies in a window of the WAL around the last durable
 * position. And after a start, there is no limit in the window around the start position. That
 * window reaches twice as far back, because a worker that has failed during its own start may have
 * advanced the position.
 */
#include "postgres.h"

#include "replication/reorderbuffer.h"
#include "utils/guc.h"

#include "capture/memory.h"

#define DECODING_MEMORY_KB (8 * 1024)
/* The window reaches so far to each side. Very narrow rows need ten times their WAL in memory. */
#define WINDOW_BYTES ((XLogRecPtr) 2 * 1024 * 1024)

void
rp_decoding_memory_limit(const RpCapture *capture)
{
	const XLogReaderState *reader = capture->decoding->reader;
	bool is_in_window = !capture->started &&
						reader->ReadRecPtr + 2 * WINDOW_BYTES >= capture->start_lsn &&
						reader->EndRecPtr <= capture->start_lsn + WINDOW_BYTES;

	logical_decoding_work_mem = is_in_window ? MAX_KILOBYTES : DECODING_MEMORY_KB;
}

bool
rp_transaction_stays_in_memory(const RpCapture *capture, XLogRecPtr first_lsn)
{
	return first_lsn + WINDOW_BYTES >= capture->synced_lsn &&
		   capture->decoding->reader->EndRecPtr <= capture->synced_lsn + WINDOW_BYTES;
}
