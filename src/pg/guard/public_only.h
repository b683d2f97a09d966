/*
 * public_only.h
 *	  Restricts the queries of code that runs as RP_PUBLIC_ONLY.
 */
#ifndef RP_GUARD_PUBLIC_ONLY_H
#define RP_GUARD_PUBLIC_ONLY_H

#include "postgres.h"

#include "nodes/pg_list.h"

/*
 * Raise an ERROR if the current user is RP_PUBLIC_ONLY, and must not use these relations. Call this
 * when a query starts, and whenever it runs: another user can have opened its cursor.
 */
void rp_public_only_guard(const List *range_table);

#endif /* RP_GUARD_PUBLIC_ONLY_H */
