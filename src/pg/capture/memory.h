/*
 * memory.h
 *	  How much memory the server's decoding may use.
 */
#ifndef RP_CAPTURE_MEMORY_H
#define RP_CAPTURE_MEMORY_H

#include "postgres.h"

#include "capture/capture.h"

/*
 * The memory limit in the start phase, until capture has reproduced all batches that an earlier
 * worker may have published.
 */
#define RP_START_DECODING_MEMORY "64MB"

/*
 * End the start phase: every batch that peers may have received from an earlier worker is in the
 * log again.
 */
void rp_capture_started(RpCapture *capture);
/* Is a transaction so small that it is not spooled, even if it is decoded again after a start? */
bool rp_capture_is_small(const ReorderBufferTXN *txn);

#endif /* RP_CAPTURE_MEMORY_H */
