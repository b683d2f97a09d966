/*
 * verify.h
 *	  Compares tables with other members, for verify() and repair().
 */
#ifndef RP_COMPARE_VERIFY_H
#define RP_COMPARE_VERIFY_H

#include "postgres.h"

#include "fmgr.h"
#include "nodes/pg_list.h"

#include "node/shmem.h"

/*
 * Return all present members that have tables, or (only >= 0) the one in this slot, as a list of
 * RpOther.
 */
List *rp_verify_members(RpNode *node, int only);
/* Return the oid of a table, or those of its partitions. ERROR unless it can be compared. */
List *rp_verify_table(Oid relid);
/*
 * Compare tables with these members, and put the rows that differ into the result set of the
 * calling SQL function. Returns the number of keys that differ. With `record`, the result is stored
 * for the view stat_verify. ERROR if a member fails and no difference is found on the other
 * members.
 */
uint64 rp_verify_run(RpNode *node, List *tables, List *members, bool record,
					 FunctionCallInfo fcinfo);

#endif /* RP_COMPARE_VERIFY_H */
