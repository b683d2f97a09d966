/*
 * query_snapshot.h
 *	  Lets a function that runs for hours release the snapshot of the calling query.
 */
#ifndef RP_SERVER_QUERY_SNAPSHOT_H
#define RP_SERVER_QUERY_SNAPSHOT_H

#include "postgres.h"

#include "fmgr.h"

/*
 * Release the snapshot of the query that has called the function of fcinfo, so that VACUUM can
 * remove the rows that only this snapshot sees. Returns whether the snapshot was released.
 *
 * This works only for a client's top-level query in a READ COMMITTED transaction. The query must
 * read no table, and must have called the function directly.
 */
bool rp_query_snapshot_release(FunctionCallInfo fcinfo);
/*
 * Give the calling query a new snapshot after rp_query_snapshot_release() has returned true. Call
 * this before the SQL function returns. It is not necessary after an ERROR.
 */
void rp_query_snapshot_renew(void);

#endif /* RP_SERVER_QUERY_SNAPSHOT_H */
