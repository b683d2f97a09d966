/*
 * locks.h
 *	  Refuses a command before the server takes a strong lock for a role that may not run it.
 */
#ifndef RP_GUARD_LOCKS_H
#define RP_GUARD_LOCKS_H

#include "postgres.h"

#include "support/utility_call.h"

/*
 * A step of the utility hook. Check the privileges that the server would check only after it has
 * locked a relation or a database. Later steps get a copy of the statement, with qualified names.
 */
void rp_lock_guard_utility(RpUtilityCall *call);

#endif /* RP_GUARD_LOCKS_H */
