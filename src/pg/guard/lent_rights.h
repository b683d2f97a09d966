/*
 * lent_rights.h
 *	  Keeps code from escaping a restriction because we run it as a lesser role.
 */
#ifndef RP_GUARD_LENT_RIGHTS_H
#define RP_GUARD_LENT_RIGHTS_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "support/utility_call.h"

/*
 * Raise an ERROR if the current user is RP_PUBLIC_ONLY, and must not use these relations. Call this
 * when a query starts, and whenever it runs: another user can have opened its cursor.
 */
void rp_lent_rights_guard(const List *range_table);
/* Likewise for TRUNCATE. */
void rp_lent_rights_utility(RpUtilityCall *call);

#endif /* RP_GUARD_LENT_RIGHTS_H */
