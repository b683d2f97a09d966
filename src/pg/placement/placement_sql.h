/*
 * placement_sql.h
 *	  Tables with copies on some nodes: what schema changes must not make of them.
 */
#ifndef RP_PLACEMENT_PLACEMENT_SQL_H
#define RP_PLACEMENT_PLACEMENT_SQL_H

#include "postgres.h"

#include "support/utility_call.h"

/* Refuse a schema change after which a placed table would have to be on all nodes. */
void rp_placement_guard_utility(RpUtilityCall *call);

#endif /* RP_PLACEMENT_PLACEMENT_SQL_H */
