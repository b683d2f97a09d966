/*
 * included.h
 *	  Refuses to include a table whose rows differ from those of the group.
 */
#ifndef RP_COMPARE_INCLUDED_H
#define RP_COMPARE_INCLUDED_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * ERROR unless each of these tables (OIDs) has the same rows here as on the members that replicate
 * it. The caller has locked the tables against writers.
 */
void rp_included_rows_check(RpNode *node, const List *tables);

#endif /* RP_COMPARE_INCLUDED_H */
