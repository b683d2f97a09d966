/*
 * memory.h
 *	  How much memory the server's decoding may use.
 */
#ifndef RP_CAPTURE_MEMORY_H
#define RP_CAPTURE_MEMORY_H

#include "postgres.h"

#include "capture/capture.h"

/* Begin the start phase of the capture worker. Call this before it decodes the first record. */
void rp_capture_starting(RpCapture *capture);
/*
 * End the start phase, and let the server hand over running transactions. Call this when the change
 * log again contains every batch that an earlier worker may have sent to peers.
 */
void rp_capture_started(RpCapture *capture);

#endif /* RP_CAPTURE_MEMORY_H */
