/*
 * compat_planner.h
 *	  Differences between server versions: the planner, its hooks, and EXPLAIN.
 */
#ifndef RP_SERVER_COMPAT_PLANNER_H
#define RP_SERVER_COMPAT_PLANNER_H

#include "postgres.h"

#include "access/stratnum.h"
#include "commands/explain.h"
#include "optimizer/pathnode.h"
#include "optimizer/plancat.h"
#include "tcop/tcopprot.h"
#if PG_VERSION_NUM >= 180000
#include "commands/explain_format.h"
#endif

/* The parameters of planner_hook. _ARGS declares them, and _PASS passes them on. */
#if PG_VERSION_NUM >= 190000
#define RP_PLANNER_ARGS \
	Query *parse, const char *query_string, int cursor_options, ParamListInfo params, \
		struct ExplainState *explain
#define RP_PLANNER_PASS parse, query_string, cursor_options, params, explain
#else
#define RP_PLANNER_ARGS \
	Query *parse, const char *query_string, int cursor_options, ParamListInfo params
#define RP_PLANNER_PASS parse, query_string, cursor_options, params
#endif

/*
 * The server's hook that runs when the planner has found out the size of a relation. _ARGS declares
 * its parameters, and _PASS passes them on. In all versions they include root (PlannerInfo) and rel
 * (RelOptInfo).
 */
#if PG_VERSION_NUM >= 190000
#define rp_plan_relation_hook build_simple_rel_hook
#define rp_plan_relation_hook_type build_simple_rel_hook_type
#define RP_PLAN_RELATION_ARGS PlannerInfo *root, RelOptInfo *rel, RangeTblEntry *range_entry
#define RP_PLAN_RELATION_PASS root, rel, range_entry
#else
#define rp_plan_relation_hook get_relation_info_hook
#define rp_plan_relation_hook_type get_relation_info_hook_type
#define RP_PLAN_RELATION_ARGS PlannerInfo *root, Oid relation, bool is_parent, RelOptInfo *rel
#define RP_PLAN_RELATION_PASS root, relation, is_parent, rel
#endif

/* Plan a query with pg_plan_query(). */
#if PG_VERSION_NUM >= 190000
#define rp_query_plan(query, text, options, params) \
	pg_plan_query(query, text, options, params, NULL)
#else
#define rp_query_plan(query, text, options, params) pg_plan_query(query, text, options, params)
#endif

/* Return whether a PathKey sorts in descending order. */
#if PG_VERSION_NUM >= 180000
#define rp_path_key_descends(key) ((key)->pk_cmptype == COMPARE_GT)
#else
#define rp_path_key_descends(key) ((key)->pk_strategy == BTGreaterStrategyNumber)
#endif

#endif /* RP_SERVER_COMPAT_PLANNER_H */
