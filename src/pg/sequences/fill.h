/*
 * fill.h
 *	  Keeps values unique when each node fills an added column from a new sequence.
 */
#ifndef RP_SEQUENCES_FILL_H
#define RP_SEQUENCES_FILL_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "rows/transaction.h"

/* Call this before ADD COLUMN, and after each sequence that the command creates. */
void rp_fill_prepare(void);
/* Call this after ADD COLUMN. */
void rp_fill_end(void);
/* Return whether the new sequences have enough values for that, after ADD COLUMN has run here. */
bool rp_fill_fits(void);
/* Call this before a command is sent for which other nodes compute values. Needs an open catalog.
 */
void rp_fill_announce(void);
/* Return whether a row of replp2p.sent_sequence_marks is such an announcement. If so, keep it. */
bool rp_fill_receive(const RpApplyTransaction *txn, TupleTableSlot *row);
/* Call this at the end of a transaction. */
void rp_fill_reset(void);

#endif /* RP_SEQUENCES_FILL_H */
