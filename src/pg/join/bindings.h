/*
 * bindings.h
 *	  Checks that the copied schema calls the same functions as that of the sponsor.
 */
#ifndef RP_JOIN_BINDINGS_H
#define RP_JOIN_BINDINGS_H

#include "postgres.h"

#include "transfer/donor_session.h"

/* Ask the sponsor which object calls which function. Returns their hashes: char *. */
List *rp_join_bindings(RpJoin *join);
/* ERROR if this transaction has added a call that is not among these. */
void rp_join_bindings_check(List *bindings);

#endif /* RP_JOIN_BINDINGS_H */
