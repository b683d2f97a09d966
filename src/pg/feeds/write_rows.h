/*
 * write_rows.h
 *	  Writes the entries of an answer to a received table.
 */
#ifndef RP_FEEDS_WRITE_ROWS_H
#define RP_FEEDS_WRITE_ROWS_H

#include "postgres.h"

#include "feeds/state.h"

/* An entry of an answer, and what has become of it. */
typedef struct RpReceivedRow
{
	P2pFeedEntry entry;
	bool is_held;      /* an earlier attempt has found references, so the old row stays */
	RpWaitCause waits; /* the result */
} RpReceivedRow;

/* What the rows of one round have in common. It is zero at first, except for `partner`. */
typedef struct RpRoundWrites
{
	const RpPartner *partner;
	List *references; /* RpFeedReferences *, which are checked at the end of the round */
	bool has_written;
} RpRoundWrites;

/*
 * Give a table the rows (RpReceivedRow *) of an answer. table->snapshot must be SnapshotSelf. ERROR
 * if a value does not fit its column or violates a CHECK constraint. Only the worker calls this.
 */
void rp_received_rows_write(RpRoundWrites *round, RpFeedTable *table, const List *rows);

#endif /* RP_FEEDS_WRITE_ROWS_H */
