/*
 * memory.h
 *	  How much memory the server's decoding may use.
 */
#ifndef RP_CAPTURE_MEMORY_H
#define RP_CAPTURE_MEMORY_H

#include "postgres.h"

#include "capture/capture.h"

/*
 * The value of logical_decoding_work_mem while the capture worker starts. It applies until capture
 * has reproduced all batches that an earlier worker may have published.
 */
#define RP_START_DECODING_MEMORY "64MB"

/*
 * End the start phase of the capture worker, and lower logical_decoding_work_mem to its normal
 * value. Call this when the change log again contains every batch that an earlier worker may have
 * sent to peers.
 */
void rp_capture_started(RpCapture *capture);
/*
 * Return whether a transaction is too small to be written to a spool (spool.c), even if a restarted
 * capture worker decodes it again.
 */
bool rp_capture_is_small(const ReorderBufferTXN *txn);

#endif /* RP_CAPTURE_MEMORY_H */
