/*
 * memory.c
 *	  How much memory the server's decoding may use before it hands over a running transaction.
 */
#include "postgres.h"

#include "access/twophase.h"
#include "miscadmin.h"
#include "replication/reorderbuffer.h"
#include "utils/guc.h"

#include "capture/memory.h"

/*
 * Limits of the memory for decoded changes of running transactions. When it is exceeded, the server
 * hands over the changes of the largest transaction, and capture spools them (spool.c).
 *
 * After a start, the limit is RP_START_DECODING_MEMORY until capture has reproduced all batches
 * that peers may have. A spooled transaction can give other bytes than before, so this must not
 * happen to a transaction that was published before it was durable. Such transactions are smaller
 * than START_DECODING_BYTES / MAX_RUNNING (rp_capture_is_small). When the limit is exceeded, the
 * largest of at most MAX_RUNNING transactions has at least that size. MAX_RUNNING is four times the
 * number of transactions that can run at once, because a crash leaves unfinished transactions in
 * the WAL.
 */
#define DECODING_MEMORY "8MB"
#define START_DECODING_BYTES ((Size) 64 * 1024 * 1024)
#define MAX_RUNNING ((Size) 4 * (MaxBackends + max_prepared_xacts))

/* End the start phase: lower the memory limit of decoding to its normal value. */
void
rp_capture_started(RpCapture *capture)
{
	capture->started = true;
	SetConfigOption("logical_decoding_work_mem", DECODING_MEMORY, PGC_SUSET, PGC_S_OVERRIDE);
}

/* Is a transaction so small that it is not spooled, even if it is decoded again after a start? */
bool
rp_capture_is_small(const ReorderBufferTXN *txn)
{
	return !rbtxn_is_serialized(txn) && !rbtxn_is_streamed(txn) &&
		   txn->total_size < START_DECODING_BYTES / MAX_RUNNING;
}
