/*
 * rewrite.h
 *	  Refuses commands that would lose the versions of a table's rows.
 */
#ifndef RP_GUARD_REWRITE_H
#define RP_GUARD_REWRITE_H

#include "postgres.h"

#include "support/utility_call.h"

/*
 * Refuse REPACK (CONCURRENTLY) of a replicated table, because its rows would lose their versions. A
 * table without pages is allowed, unless it is a shell. This is a step of the ProcessUtility hook.
 */
void rp_rewrite_guard_utility(RpUtilityCall *call);

#endif /* RP_GUARD_REWRITE_H */
