/*
 * placement_sql.h
 *	  Refuses schema changes that a placed table does not support.
 */
#ifndef RP_PLACEMENT_PLACEMENT_SQL_H
#define RP_PLACEMENT_PLACEMENT_SQL_H

#include "postgres.h"

#include "support/utility_call.h"

/* Refuse a schema change after which a placed table would have to be on all nodes. */
void rp_placement_guard_utility(RpUtilityCall *call);

#endif /* RP_PLACEMENT_PLACEMENT_SQL_H */
