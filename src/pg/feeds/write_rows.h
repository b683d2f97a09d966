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
	bool is_held;   /* an earlier attempt has found references, so the old row stays */
	RpKeyWait wait; /* the result */
} RpReceivedRow;

/* What the rows of one round have in common. It is zero at first, except for two fields. */
typedef struct RpRoundWrites
{
	const RpPartner *partner;
	bool is_careful;  /* each row is written in a subtransaction */
	List *references; /* RpFeedReferences *, which are checked at the end of the round */
	bool has_written;
} RpRoundWrites;

/*
 * Give a table the entries (RpReceivedRow *) of an answer. table->snapshot must be SnapshotSelf. A
 * row that does not fit the table can raise an ERROR, unless the round is careful. Only the worker
 * calls this.
 */
void rp_received_rows_write(RpRoundWrites *round, RpFeedTable *table, const List *entries);

#endif /* RP_FEEDS_WRITE_ROWS_H */
