/*
 * memory.h
 *	  How much memory the server's decoding may use.
 */
#ifndef RP_CAPTURE_MEMORY_H
#define RP_CAPTURE_MEMORY_H

#include "postgres.h"

#include "capture/capture.h"

/* Set the limit for the record that capture has just read. Call this before it is decoded. */
void rp_decoding_memory_limit(const RpCapture *capture);
/*
 * Return whether the transaction of the current commit record would not be spooled if capture
 * started again at the last durable position. first_lsn is the start of its first record.
 */
bool rp_transaction_stays_in_memory(const RpCapture *capture, XLogRecPtr first_lsn);

#endif /* RP_CAPTURE_MEMORY_H */
