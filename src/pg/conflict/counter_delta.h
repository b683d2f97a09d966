/*
 * counter_delta.h
 *	  What a version adds to the counters of its row.
 */
#ifndef RP_CONFLICT_COUNTER_DELTA_H
#define RP_CONFLICT_COUNTER_DELTA_H

#include "postgres.h"

#include "conflict/handlers.h"
#include "conflict/key_set.h"

/*
 * Compute the deltas of version, which are the amounts that it adds to the counter columns of its
 * row. Store them in payload, allocated in CurrentMemoryContext. The caller must have set the
 * version's dot, deps and op. An insert adds the value in row, and an update adds the difference
 * between row and old. A delete adds nothing. A column gets no delta if the version has not seen
 * its merge, or if a value is null or missing. If an update changes the key, its version of the new
 * key counts as an insert.
 */
void rp_counter_deltas(const RpTableHandlers *handlers, const P2pKeyVersion *version,
					   TupleTableSlot *old, TupleTableSlot *row, RpKeyPayload *payload);
/* Return the numeric `sum` plus one of these deltas. ERROR if that overflows. */
Datum rp_counter_add(Datum sum, const bytea *delta);

#endif /* RP_CONFLICT_COUNTER_DELTA_H */
