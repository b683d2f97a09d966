/*
 * query_snapshot.c
 *	  Lets a function that runs for hours release the snapshot of the calling query.
 *
 * A query holds its snapshot until it ends, even while a function that it has called is waiting.
 * Meanwhile VACUUM keeps the rows that were deleted since, in all tables. Only a procedure could
 * release its snapshot, but it returns no rows.
 *
 * A query that reads no table does not need the snapshot: SELECT * FROM replp2p.verify('t'). In a
 * READ COMMITTED transaction it can also get a later one when the function returns. Other functions
 * that it calls then see the same as in the next query. The portal holds the snapshot in three
 * places: the stack of active snapshots, the description of the query, and the state of the
 * executor.
 *
 * Relies on: PortalStart() and PortalRunSelect() in PostgreSQL's pquery.c, and
 * standard_ExecutorStart() in PostgreSQL's execMain.c, hold the snapshot in no further place.
 *
 * If a server differs: VACUUM keeps dead rows while such a function runs, or the query fails at its
 * end.
 *
 * Test: "query_snapshot" in t/server/private_state.pl.
 */
#include "postgres.h"

#include "access/xact.h"
#include "executor/execdesc.h"
#include "nodes/execnodes.h"
#include "nodes/plannodes.h"
#include "tcop/pquery.h"
#include "utils/portal.h"
#include "utils/resowner.h"
#include "utils/snapmgr.h"

#include "server/query_snapshot.h"

static bool
reads_tables(const PlannedStmt *statement)
{
	ListCell *cell;

	foreach(cell, statement->rtable)
	{
		if (lfirst_node(RangeTblEntry, cell)->rtekind == RTE_RELATION)
			return true;
	}
	return false;
}

bool
rp_query_snapshot_release(FunctionCallInfo fcinfo)
{
	QueryDesc *query = ActivePortal == NULL ? NULL : ActivePortal->queryDesc;

	/*
	 * A STABLE function between the query and the call shares the snapshot, and may catch an ERROR.
	 */
	if (query == NULL || query->estate == NULL || fcinfo->flinfo == NULL ||
		fcinfo->flinfo->fn_mcxt != query->estate->es_query_cxt ||
		CurrentResourceOwner != ActivePortal->resowner)
		return false;
	if (!ActiveSnapshotSet() || IsolationUsesXactSnapshot() ||
		query->snapshot != GetActiveSnapshot() || query->estate->es_snapshot != query->snapshot ||
		query->plannedstmt->commandType != CMD_SELECT || reads_tables(query->plannedstmt))
		return false;
	PopActiveSnapshot();
	UnregisterSnapshot(query->estate->es_snapshot);
	UnregisterSnapshot(query->snapshot);
	query->estate->es_snapshot = InvalidSnapshot;
	query->snapshot = InvalidSnapshot;
	InvalidateCatalogSnapshot();
	return true;
}

void
rp_query_snapshot_renew(void)
{
	QueryDesc *query = ActivePortal->queryDesc;

	Assert(query->snapshot == InvalidSnapshot && query->estate->es_snapshot == InvalidSnapshot);
	PushActiveSnapshot(GetTransactionSnapshot());
	query->snapshot = RegisterSnapshot(GetActiveSnapshot());
	query->estate->es_snapshot = RegisterSnapshot(GetActiveSnapshot());
}
