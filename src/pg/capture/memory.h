/*
 * memory.h
 *	  How much memory the server's decoding may use.
 */
#ifndef RP_CAPTURE_MEMORY_H
#define RP_CAPTURE_MEMORY_H

#include "postgres.h"

#include "capture/capture.h"

/* The limit until capture has produced everything again after a start. */
#define RP_START_DECODING_MEMORY "64MB"

/* End the start phase: everything that peers may have from before the start is captured again. */
void rp_capture_started(RpCapture *capture);
/* Is a transaction so small that it is not spooled, even if it is decoded again after a start? */
bool rp_capture_is_small(const ReorderBufferTXN *txn);

#endif /* RP_CAPTURE_MEMORY_H */
