/*
 * open_transactions.h
 *	  Finds the transactions that were open at the position where capture continues after a start.
 */
#ifndef RP_CAPTURE_OPEN_TRANSACTIONS_H
#define RP_CAPTURE_OPEN_TRANSACTIONS_H

#include "postgres.h"

#include "capture/capture.h"

/* Read the WAL from the slot's restart_lsn to the start position. Call this before decoding. */
void rp_open_transactions_find(RpCapture *capture);
/*
 * Return whether the record that decoding has just read belongs to a transaction that had ended at
 * the start position, or that was open there and has been aborted.
 */
bool rp_record_is_obsolete(const RpCapture *capture);

#endif /* RP_CAPTURE_OPEN_TRANSACTIONS_H */
