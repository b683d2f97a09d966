/*
 * slow_code.c
 *	  Code of a table's owner that takes too long during a join (support/time_limit.h).
 *
 * A function in an index, a generated column or a constraint could stop a join forever. It is
 * cancelled after replp2p.change_timeout, and the join fails with an error that names the table.
 * The limit holds
 *
 *	  for each row				 while rows are inserted (receive_table.c)
 *	  for each function call	 in statements, such as those that build an index: they may have to
 *								 read a whole table (support/function_owner.c)
 *
 * The limit for a call needs this process to make the calls, so join/schema.c builds such indexes
 * without parallel workers. A materialized view whose query takes long is filled after the join
 * (join/schema.c).
 *
 *	  runs -> slow		 for a second or more: health() names the table
 *	  slow -> cancelled	 after replp2p.change_timeout: the attempt to join fails
 *	  slow -> ended		 if the code catches its cancellation until the worker exits. Then the next
 *						 attempt fails without running the code
 *
 * RpApplyStatus.overdue belongs to the join until apply starts. If several processes copy, it names
 * the table that became slow last.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "node/apply_status.h"
#include "support/owner.h"
#include "transfer/slow_code.h"

static RpNode *node;             /* the node that this process serves */
static char schema[NAMEDATALEN]; /* of the table that it works on; empty: none */
static char table[NAMEDATALEN];
static bool failing = false; /* rp_slow_code_report() has raised an ERROR */

static void code_watch(RpSlowCode what);

void
rp_slow_code_init(RpNode *of_node)
{
	node = of_node;
	node->applying->overdue.since = 0;
	rp_time_limit_watch(code_watch);
	rp_owners_limit();
}

void
rp_slow_code_place(Oid relation)
{
	const char *name = OidIsValid(relation) ? get_rel_name(relation) : NULL;

	strlcpy(schema, name ? get_namespace_name(get_rel_namespace(relation)) : "", NAMEDATALEN);
	strlcpy(table, name ? name : "", NAMEDATALEN);
}

/* Called when code takes long, in a signal handler. */
static void
code_watch(RpSlowCode what)
{
	RpOverdue *overdue = &node->applying->overdue;

	switch (what)
	{
		case RP_CODE_IS_SLOW:
			strlcpy(overdue->schema, schema, NAMEDATALEN);
			strlcpy(overdue->table, table, NAMEDATALEN);
			pg_write_barrier();
			overdue->since = GetCurrentTimestamp();
			break;
		case RP_CODE_HAS_ENDED:
			overdue->since = 0;
			break;
		case RP_CODE_ENDS_PROCESS:
			overdue->ended_join = node->workers[RP_WORKER_JOIN].pid == MyProcPid;
			break;
	}
}

bool
rp_slow_code_explain(ErrorData *error)
{
	if (!rp_time_limit_stop() && !failing)
		return false;
	failing = false;
	rp_time_limit_explain(error,
						  table[0] != '\0' ? quote_qualified_identifier(schema, table) : NULL);
	return true;
}

void
rp_slow_code_report(void)
{
	if (!node->applying->overdue.ended_join)
		return;
	node->applying->overdue.ended_join = false;
	strlcpy(schema, node->applying->overdue.schema, NAMEDATALEN);
	strlcpy(table, node->applying->overdue.table, NAMEDATALEN);
	failing = true;
	ereport(ERROR, errcode(ERRCODE_QUERY_CANCELED),
			errmsg("code of the table's owner was canceled before"));
}
