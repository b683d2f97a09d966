/*
 * placement_sql.h
 *	  Refuses schema changes that a placed table does not support.
 */
#ifndef RP_PLACEMENT_PLACEMENT_SQL_H
#define RP_PLACEMENT_PLACEMENT_SQL_H

#include "postgres.h"

#include "support/utility_call.h"

/*
 * Step for commands that define a table, its indexes or its triggers: afterwards, raise an ERROR if
 * a placed table has a definition that is supported only for tables on all nodes.
 */
void rp_placement_guard_utility(RpUtilityCall *call);

#endif /* RP_PLACEMENT_PLACEMENT_SQL_H */
