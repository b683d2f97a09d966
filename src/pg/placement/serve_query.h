/*
 * serve_query.h
 *	  Checks the query in a FETCH, and plans it.
 */
#ifndef RP_PLACEMENT_SERVE_QUERY_H
#define RP_PLACEMENT_SERVE_QUERY_H

#include "postgres.h"

#include "executor/execdesc.h"
#include "nodes/pathnodes.h"

#include "p2p_fetch.h"

typedef struct RpFetchPlan
{
	PlannedStmt *statement;
	const char *text;
	ParamListInfo params;
} RpFetchPlan;

/*
 * Parse, check and plan the query in a FETCH request, and return its plan. The
 * caller must have locked rel. ERROR if the query reads another table, or uses expressions that are
 * not built in (placement/builtin.h). Also ERROR if a collation of the query sorts differently here
 * than on the sender.
 */
RpFetchPlan rp_fetch_plan(const P2pFetch *fetch, Relation rel);

/*
 * Planner hook: in the session of a peer, hide each index whose predicate is not built in. A bitmap
 * scan would evaluate it, and the executor of a holder must run no code of users.
 */
void rp_fetch_indexes_limit(RelOptInfo *rel);

#endif /* RP_PLACEMENT_SERVE_QUERY_H */
