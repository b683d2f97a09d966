/*
 * bodies.h
 *	  Keeps the body of a table's function from passing its lent rights on to another role.
 */
#ifndef RP_GUARD_BODIES_H
#define RP_GUARD_BODIES_H

#include "postgres.h"

#include "nodes/nodes.h"

#include "support/utility_call.h"

/*
 * ERROR if a function with lent rights must not run a rewritten query, or an expression. Call this
 * before it is planned. Return whether another role must not use the same plan.
 */
bool rp_body_check(Node *query);
/* Do the same for CALL. This is a step of the utility hook. */
void rp_bodies_utility(RpUtilityCall *call);

#endif /* RP_GUARD_BODIES_H */
