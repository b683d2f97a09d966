/*
 * placement_sql.h
 *	  Refuses schema changes that a placed table does not support.
 */
#ifndef RP_PLACEMENT_PLACEMENT_SQL_H
#define RP_PLACEMENT_PLACEMENT_SQL_H

#include "postgres.h"

#include "support/utility_call.h"

/*
 * Run a utility command, and then raise an ERROR if it has given a placed table a definition that
 * is supported only for tables on all nodes. This is a step of the ProcessUtility hook.
 */
void rp_placement_guard_utility(RpUtilityCall *call);

#endif /* RP_PLACEMENT_PLACEMENT_SQL_H */
