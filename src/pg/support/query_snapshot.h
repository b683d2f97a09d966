/*
 * query_snapshot.h
 *	  Lets a function that runs for hours release the snapshot of the calling query.
 */
#ifndef RP_QUERY_SNAPSHOT_H
#define RP_QUERY_SNAPSHOT_H

#include "postgres.h"

#include "fmgr.h"

/*
 * Release the snapshot of the current query, so that VACUUM can remove what only this snapshot
 * sees. This works only for a client's top-level query that reads no table, runs in a READ
 * COMMITTED transaction, and has directly called the function of fcinfo. Otherwise it does nothing,
 * and returns false.
 */
bool rp_query_snapshot_release(FunctionCallInfo fcinfo);
/*
 * Give the query a new snapshot. Call this before the function returns. Not necessary after an
 * ERROR.
 */
void rp_query_snapshot_renew(void);

#endif /* RP_QUERY_SNAPSHOT_H */
