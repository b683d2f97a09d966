/*
 * temporary_casts.h
 *	  Refuses casts that end with a session.
 */
#ifndef RP_GUARD_TEMPORARY_CASTS_H
#define RP_GUARD_TEMPORARY_CASTS_H

#include "postgres.h"

#include "support/utility_call.h"

/* Step of the ProcessUtility hook: raise an ERROR if CREATE CAST involves a temporary object. */
void rp_temporary_casts_utility(RpUtilityCall *call);

#endif /* RP_GUARD_TEMPORARY_CASTS_H */
