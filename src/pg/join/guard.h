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
 * The next statement of this process is a schema change of the group (replay.c), and may run in the
 * name of any role.
 */
void rp_join_guard_pass_next(void);

/* Refuse a query or COPY that uses a table which is being copied. */
void rp_join_guard_tables(List *range_table);

/* Refuse TRUNCATE of such a table, and schema changes of ordinary users. */
void rp_join_guard_utility(RpUtilityCall *call);

#endif /* RP_JOIN_GUARD_H */
