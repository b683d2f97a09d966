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
 * Return the other members to compare with, as a list of RpOther. These are all admitted members
 * except relays. If `only` is not negative, consider only the member in that slot.
 */
List *rp_members_to_verify(RpNode *node, int only);
/*
 * Compare `tables` (OIDs) with `members` (RpOther), and put the rows that differ into the result
 * set of the SQL function call fcinfo. Returns the number of keys that differ. If `record` is set,
 * also store the result for the view stat_verify. ERROR if a member fails and no difference is
 * found on the other members.
 */
uint64 rp_verify_run(RpNode *node, List *tables, List *members, bool record,
					 FunctionCallInfo fcinfo);

#endif /* RP_COMPARE_VERIFY_H */
