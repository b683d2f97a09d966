/*
 * memory.c
 *	  How much memory the server's decoding may use, and what it does with the rest.
 *
 * When the changes of running transactions exceed the limit, the server hands over those of one
 * transaction, and capture spools them (spool.c). That need not be a large one: the server passes
 * over a transaction that is in the middle of a row.
 *
 * A spooled transaction gives other bytes than one that is decoded as a whole. So after a start,
 * nothing is spooled until capture has reproduced all batches that peers may have. Meanwhile the
 * server writes the excess to files of its own, which changes no byte of a batch.
 */
#include "postgres.h"

#include "utils/guc.h"

#include "capture/memory.h"
#include "server/reorder_buffer.h"

#define DECODING_MEMORY "8MB"
/* Higher, because the server's files are slower than a spool. */
#define START_DECODING_MEMORY "64MB"

void
rp_capture_starting(RpCapture *capture)
{
	SetConfigOption("logical_decoding_work_mem", START_DECODING_MEMORY, PGC_SUSET, PGC_S_OVERRIDE);
	rp_reorder_streaming_pause(capture->decoding);
}

void
rp_capture_started(RpCapture *capture)
{
	rp_reorder_streaming_resume(capture->decoding);
	capture->started = true;
	SetConfigOption("logical_decoding_work_mem", DECODING_MEMORY, PGC_SUSET, PGC_S_OVERRIDE);
}
