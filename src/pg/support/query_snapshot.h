/*
 * query_snapshot.h
 *	  Lets a function that runs for hours give up the snapshot of the query that has called it.
 */
#ifndef RP_QUERY_SNAPSHOT_H
#define RP_QUERY_SNAPSHOT_H

#include "postgres.h"

#include "fmgr.h"

/*
 * Give up the snapshot of the present query, so that VACUUM can remove what only this snapshot
 * sees. Returns false, and does nothing, unless the query is one of the client that reads no table,
 * in a READ COMMITTED transaction, and has itself called the function of fcinfo.
 */
bool rp_query_snapshot_release(FunctionCallInfo fcinfo);
/* Give the query another snapshot, before the function returns. Not necessary after an ERROR. */
void rp_query_snapshot_renew(void);

#endif /* RP_QUERY_SNAPSHOT_H */
