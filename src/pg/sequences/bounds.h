/*
 * bounds.h
 *	  Tells the other nodes where to continue the whole sequences of the leader.
 */
#ifndef RP_SEQUENCES_BOUNDS_H
#define RP_SEQUENCES_BOUNDS_H

#include "postgres.h"

#include "sequences/led_table.h"

/* Return the sequences that this transaction may have drawn from or set, ordered by OID. */
List *rp_sequences_used(void);
/* Return whether this transaction has created, altered or restarted one of those. */
bool rp_sequence_is_altered(Oid relation);
/* Return whether a sequence is gone, is not logged, or belongs to an excluded table. */
bool rp_sequence_is_local(Oid relation);

/*
 * Before a commit on the leader: send a new bound of a used sequence, if it needs one. Returns
 * whether the sequence is whole, and so has a bound.
 */
bool rp_bound_renew(Oid relation);
/* Return whether a whole sequence has not passed its bound. */
bool rp_bound_holds(const RpLed *led);
/* Let a whole sequence continue at its bound. */
void rp_bound_take(const RpLed *led);
/* Do that on a node that has joined or was elected, if the sequence is whole. */
void rp_bound_resume(Oid relation);

#endif /* RP_SEQUENCES_BOUNDS_H */
