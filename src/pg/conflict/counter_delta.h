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
 * Compute what a version adds to the counters of its row, and store it in payload, allocated in
 * CurrentMemoryContext.
 *
 * The caller has set the version's dot, deps and op. An insert adds its value, an update the
 * difference to the value in old, a delete nothing. There is no delta for a merge that the version
 * has not seen, nor for a value that is null or missing. If an update changes the key, its version
 * of the new key counts as an insert.
 */
void rp_counter_deltas(const RpTableHandlers *handlers, const P2pKeyVersion *version,
					   TupleTableSlot *old, TupleTableSlot *row, RpKeyPayload *payload);

#endif /* RP_CONFLICT_COUNTER_DELTA_H */
