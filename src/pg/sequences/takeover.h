/*
 * takeover.h
 *	  Lets the sequences of a new leader pass the values of the earlier leaders.
 */
#ifndef RP_SEQUENCES_TAKEOVER_H
#define RP_SEQUENCES_TAKEOVER_H

#include "postgres.h"

/*
 * Advance one sequence on a node that was elected. is_first is true if this node has switched the
 * mode on. An error becomes a WARNING: one sequence must not leave all tables without a leader.
 */
void rp_sequence_take_over(Oid relation, bool is_first);

#endif /* RP_SEQUENCES_TAKEOVER_H */
