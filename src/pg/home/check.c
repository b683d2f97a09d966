/*
 * check.c
 *	  Checks what runs here for clients of other nodes.
 *
 * The other node has decided that a statement runs here (route.c). That can be wrong, because the home of a table was just changed,
 * or because a function here writes to other tables. And a hostile member could send anything: it can run statements only on
 * nodes that are a home.
 */
#include "postgres.h"

#include "access/transam.h"
#include "nodes/parsenodes.h"
#include "utils/lsyscache.h"

#include "home/check.h"
#include "home/connection.h"
#include "home/handover.h"
#include "home/holder.h"
#include "home/homes.h"
#include "home/touched.h"
#include "node/shmem.h"
#include "serve/statement.h"
#include "support/monotonic.h"
#include "support/pause.h"

/*
 * Return whether a statement of another node may find its home here in a moment: the other node has noticed earlier that the first
 * copy of a table is lost. That copy is not lost if it has just taken over.
 */
static bool
home_may_come(const RpTouched *touched, int64 began_us)
{
	if (!OidIsValid(touched->homed.relation) || !touched->homed.placed || rp_monotonic_us() - began_us > RP_NOTICE_US ||
		rp_handover_is_recent(rp_node_current(), touched->homed.node))
		return false;
	rp_pause(RP_NOTICE_LOOK_MS);
	return true;
}

/* Return whether a table has its home on this node, or a copy. */
static bool
is_at_home(RpNode *node, Oid relation)
{
	const RpHome *home = rp_home_find(relation);

	return strcmp(home->node, node->members[RP_SELF].name) == 0 || rp_holder_is_here(node, home);
}

/* Return whether that holds for any table. */
static bool
any_is_at_home(RpNode *node)
{
	ListCell   *cell;

	foreach(cell, rp_homes_list())
	{
		if (is_at_home(node, lfirst_oid(cell)))
			return true;
	}
	return false;
}

/* ERROR if a table has its home elsewhere. Note whether one of those that a statement of another node names is at home here. */
static void
home_check(const RpTouched *touched, Oid relation, bool is_own)
{
	RpNode	   *node = rp_node_current();

	if (OidIsValid(touched->homed.relation) && !is_own)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("code that runs on node \"%s\" writes to table \"%s\", which has its home on node \"%s\"",
						node->members[RP_SELF].name, get_rel_name(touched->homed.relation), touched->homed.node),
				 touched->homed.placed ? errhint("Have that table on all nodes: call replp2p.set_placement() with copies => NULL.") :
				 errhint("Give both tables the same home by replp2p.set_home().")));
	if (OidIsValid(touched->homed.relation) && touched->homed.placed)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errmsg("the writes to table \"%s\" are passing from node \"%s\" to node \"%s\"",
						get_rel_name(touched->homed.relation), node->members[RP_SELF].name, touched->homed.node),
				 errhint("Run the transaction again.")));
	if (OidIsValid(touched->homed.relation))
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errmsg("table \"%s\" has its home on node \"%s\"", get_rel_name(touched->homed.relation), touched->homed.node),
				 errhint("The home has just changed. Run the transaction again.")));
	if (OidIsValid(relation) && !rp_statement_is_accepted() && is_at_home(node, relation))
		rp_statement_accept();
}

void
rp_home_check_query(const QueryDesc *query)
{
	const PlannedStmt *plan = query->plannedstmt;
	int64		began_us = rp_monotonic_us();
	bool		is_own = rp_statement_query_begin(query->sourceText);
	RpTouched	touched;
	ListCell   *cell;

	do
	{
		rp_plan_touches(plan, &touched);
		if (touched.inherits && OidIsValid(touched.homed.relation))
			rp_parameters_touch(query, &touched);
		if (OidIsValid(touched.divided))
			rp_partitions_touch(query, &touched);
	} while (home_may_come(&touched, began_us));
	home_check(&touched, touched.written, is_own);
	foreach(cell, plan->rtable)
	{
		const RangeTblEntry *entry = lfirst(cell);

		if (entry->rtekind == RTE_RELATION && entry->relid >= FirstNormalObjectId)
			home_check(&touched, entry->relid, is_own);
	}
	/* a query of a function can come before that of the statement, whose tables are not known yet */
	if (is_own || (!rp_statement_is_accepted() && !any_is_at_home(rp_node_current())))
		rp_statement_accepted_required();
}

/*
 * ERROR if a function that another node has called would exchange the prepared statement by which that node sends its messages.
 * They run with the rights of the role for peers.
 */
static void
prepare_refuse(const Node *statement)
{
	if (IsA(statement, PrepareStmt) || IsA(statement, DeallocateStmt))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot run %s in a statement of another node", IsA(statement, PrepareStmt) ? "PREPARE" : "DEALLOCATE"),
				 errdetail("The table of the statement has its home here, and its client is connected to another node."),
				 errhint("Use EXECUTE of PL/pgSQL with the text of the statement.")));
}

void
rp_home_check_utility(const Node *statement, const char *text)
{
	int64		began_us = rp_monotonic_us();
	RpTouched	touched;

	prepare_refuse(statement);
	if (!IsA(statement, TruncateStmt))
		return;
	while (rp_truncate_touches((const TruncateStmt *) statement, &touched) && home_may_come(&touched, began_us))
		;
	home_check(&touched, touched.written, rp_statement_query_begin(text));
	rp_statement_accepted_required();
}
