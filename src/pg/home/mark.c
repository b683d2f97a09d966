/*
 * mark.c
 *	  Keeps statements as their clients have written them, so that they can be sent to another node.
 *
 * A plan does not tell what the client has written: rewriting has replaced views by their tables, and added defaults
 * and conditions of row-level security. The other node must do that itself, with its own definitions and rights. So a
 * copy of each statement is made after parse analysis. It travels to the executor in the range table, which rewriting,
 * copying and caching of plans leave alone, in an entry that nothing refers to:
 *
 *	  parse analysis		adds the entry, with the copy
 *	  planner				makes a plan without the copy, and then puts it back into the entry of the plan
 *	  rp_marked_query()		finds it there
 *
 * Only statements of databases in which tables have homes are copied. Statements that are not parsed are unknown: the
 * actions of rules, and the bodies of functions that the server has stored as parse trees (BEGIN ATOMIC).
 */
#include "postgres.h"

#include "access/parallel.h"
#include "nodes/makefuncs.h"
#include "optimizer/planner.h"
#include "parser/analyze.h"
#include "rewrite/rewriteHandler.h"
#include "tcop/utility.h"
#include "utils/rel.h"
#include "utils/relcache.h"

#include "home/homes.h"
#include "home/mark.h"
#include "node/worker.h"
#include "support/compat.h"

#define MARK "replp2p statement"

static post_parse_analyze_hook_type next_post_parse_analyze = NULL;
static planner_hook_type next_planner = NULL;
static ProcessUtility_hook_type next_process_utility = NULL;

/* CREATE VIEW is about to analyze the query that it stores, which must not change. */
static bool stores = false;

/* Number of statements that were marked in this session. */
static int	marks = 0;

/* Return the entry of a range table that has, or had, the copy. */
static RangeTblEntry *
mark_find(const List *range_table)
{
	ListCell   *cell;

	foreach(cell, range_table)
	{
		RangeTblEntry *entry = lfirst(cell);

		if (entry->rtekind == RTE_RESULT && entry->eref != NULL && strcmp(entry->eref->aliasname, MARK) == 0)
			return entry;
	}
	return NULL;
}

/* Return whether rules replace the statement by others, or add some. The rule of a view for SELECT does not count. */
static bool
has_rules(const Query *query)
{
	RangeTblEntry *target = query->resultRelation > 0 ? list_nth(query->rtable, query->resultRelation - 1) : NULL;
	Relation	rel = target != NULL ? RelationIdGetRelation(target->relid) : NULL;
	bool		found = false;

	if (rel == NULL)
		return false;
	for (int i = 0; rel->rd_rules != NULL && i < rel->rd_rules->numLocks; i++)
		found |= rel->rd_rules->rules[i]->event != CMD_SELECT;
	RelationClose(rel);
	return found;
}

/*
 * Return the query that a command runs, for commands for which some versions of the server do not call the hook again;
 * else the statement itself.
 */
static Query *
inner_query(Query *query)
{
	Node	   *command = query->commandType == CMD_UTILITY ? query->utilityStmt : NULL;

	if (command != NULL && IsA(command, DeclareCursorStmt))
		return castNode(Query, ((DeclareCursorStmt *) command)->query);
	if (command != NULL && IsA(command, CreateTableAsStmt) && ((CreateTableAsStmt *) command)->objtype == OBJECT_TABLE)
		return castNode(Query, ((CreateTableAsStmt *) command)->query);
	return query;
}

static void
mark_post_parse_analyze(ParseState *state, Query *query, RP_JUMBLE_STATE *jumble)
{
	if (next_post_parse_analyze)
		next_post_parse_analyze(state, query, jumble);
	query = inner_query(query);
	if (stores)
		stores = false;
	else if (query->commandType != CMD_UTILITY && (query->rtable != NIL || query->cteList != NIL || query->hasSubLinks) && !rp_in_worker &&
		rp_homes_exist() && !has_rules(query) && mark_find(query->rtable) == NULL)
	{
		RangeTblEntry *entry = makeNode(RangeTblEntry);

		entry->rtekind = RTE_RESULT;
		entry->eref = makeAlias(MARK, NIL);
		entry->functions = list_make2(copyObject(query), makeInteger(++marks));
		query->rtable = lappend(query->rtable, entry);
	}
}

static PlannedStmt *
mark_planner(RP_PLANNER_ARGS)
{
	RangeTblEntry *entry = rp_homes_exist() ? mark_find(parse->rtable) : NULL;
	List	   *original = entry != NULL ? entry->functions : NIL;
	PlannedStmt *plan;

	if (entry != NULL)
		entry->functions = NIL;
	plan = next_planner(RP_PLANNER_PASS);
	entry = original != NIL ? mark_find(plan->rtable) : NULL;
	if (entry != NULL)
		entry->functions = original;
	return plan;
}

static void
mark_process_utility(PlannedStmt *pstmt, const char *text, bool read_only_tree, ProcessUtilityContext context,
					 ParamListInfo params, QueryEnvironment *environment, DestReceiver *dest,
					 QueryCompletion *completion)
{
	if (!IsA(pstmt->utilityStmt, ViewStmt))
	{
		next_process_utility(pstmt, text, read_only_tree, context, params, environment, dest, completion);
		return;
	}
	stores = true;
	PG_TRY();
	{
		next_process_utility(pstmt, text, read_only_tree, context, params, environment, dest, completion);
	}
	PG_FINALLY();
	{
		stores = false;
	}
	PG_END_TRY();
}

void
rp_mark_install(void)
{
	next_post_parse_analyze = post_parse_analyze_hook;
	post_parse_analyze_hook = mark_post_parse_analyze;
	next_planner = planner_hook ? planner_hook : standard_planner;
	planner_hook = mark_planner;
	next_process_utility = ProcessUtility_hook ? ProcessUtility_hook : standard_ProcessUtility;
	ProcessUtility_hook = mark_process_utility;
}

const Query *
rp_marked_query(const PlannedStmt *plan)
{
	RangeTblEntry *entry = mark_find(plan->rtable);

	return entry != NULL && entry->functions != NIL ? linitial_node(Query, entry->functions) : NULL;
}

int
rp_mark_number(const PlannedStmt *plan)
{
	return intVal(lsecond(mark_find(plan->rtable)->functions));
}

PlannedStmt *
rp_query_plan(Query *query, const char *query_string)
{
	/* the names are those of RP_PLANNER_ARGS */
	int			cursor_options = 0;
	ParamListInfo params = NULL;
	struct ExplainState *explain = NULL;
	List	   *rewritten;
	Query	   *parse;

	(void) explain;
	AcquireRewriteLocks(query, true, false);
	rewritten = QueryRewrite(query);
	if (list_length(rewritten) != 1)
		return NULL;
	parse = linitial_node(Query, rewritten);
	return next_planner(RP_PLANNER_PASS);
}
