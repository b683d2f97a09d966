/*
 * sequences.h
 *	  Lets the sequences of a joining node continue after those of the sponsor.
 */
#ifndef RP_JOIN_SEQUENCES_H
#define RP_JOIN_SEQUENCES_H

#include "postgres.h"

#include "transfer/donor_session.h"

/* Set all sequences, including those of identity columns, to their state at the sponsor. */
void rp_join_sequences_copy(RpJoin *join);

#endif /* RP_JOIN_SEQUENCES_H */
