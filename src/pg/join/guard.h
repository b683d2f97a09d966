/*
 * guard.h
 *	  Keeps clients out of the tables that are being copied.
 */
#ifndef RP_JOIN_GUARD_H
#define RP_JOIN_GUARD_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "support/utility_call.h"

/*
 * Exempt the next utility statement of this process from the check for schema changes. replay.c
 * uses this to run a schema change of the group as any role.
 */
void rp_join_guard_pass_next(void);

/* Refuse a query or COPY command that uses a table which is being copied. */
void rp_join_guard_tables(List *range_table);

/* Refuse TRUNCATE of a table that is being copied, and schema changes by ordinary users. */
void rp_join_guard_utility(RpUtilityCall *call);

#endif /* RP_JOIN_GUARD_H */
