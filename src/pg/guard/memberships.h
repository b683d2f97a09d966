/*
 * memberships.h
 *	  Keeps ordinary roles from changing the memberships of a group on one server only.
 */
#ifndef RP_GUARD_MEMBERSHIPS_H
#define RP_GUARD_MEMBERSHIPS_H

#include "postgres.h"

#include "support/utility_call.h"

/*
 * Step of the ProcessUtility hook: raise an ERROR if an ordinary role changes a membership between
 * roles of a group, or passes on a privilege on a node's database, in a database that would not
 * send the command.
 */
void rp_memberships_utility(RpUtilityCall *call);

#endif /* RP_GUARD_MEMBERSHIPS_H */
