/*
 * role_size.h
 *	  Limits the size of what a role can store about itself in the shared catalogs.
 */
#ifndef RP_GUARD_ROLE_SIZE_H
#define RP_GUARD_ROLE_SIZE_H

#include "postgres.h"

#include "support/utility_call.h"

/* Step of the utility hook: ERROR if ALTER ROLE stores too much, except for a superuser. */
void rp_role_size_utility(RpUtilityCall *call);

#endif /* RP_GUARD_ROLE_SIZE_H */
