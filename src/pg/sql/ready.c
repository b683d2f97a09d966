/*
 * ready.c
 *	  SQL functions is_ready() and set_maintenance(): whether clients should use this node.
 *
 * Load balancers call is_ready() all the time. So it reads only shared memory.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "fmgr.h"
#include "utils/fmgrprotos.h"
#include "utils/timestamp.h"

#include "leader/leader_sql.h"
#include "membership/majority.h"
#include "membership/node_view.h"
#include "membership/setup.h"
#include "membership/write_refusal.h"
#include "node/lifecycle/shutdown.h"
#include "node/progress/leadership.h"
#include "node/status/faults.h"
#include "node/status/maintenance.h"
#include "query/catalog.h"

PG_FUNCTION_INFO_V1(rp_is_ready);
PG_FUNCTION_INFO_V1(rp_set_maintenance);

static bool
exceeds(int64 us, Datum interval)
{
	Interval span = {.time = us};

	return DatumGetBool(DirectFunctionCall2(interval_gt, IntervalPGetDatum(&span), interval));
}

/* Return whether no origin lags by more than max_lag. A node that is cut off cannot know that. */
static bool
is_up_to_date(RpNode *node, Datum max_lag)
{
	const RpNodeView *view = rp_node_view();
	int members;
	int contacts = rp_majority_contacts(node, &members);

	if (view == NULL || contacts * 2 <= members)
		return false;
	for (int slot = RP_SELF + 1; slot < view->nmembers; slot++)
	{
		if (view->members[slot].m.status == RP_MEMBER_ADMITTED &&
			exceeds(rp_view_lag_us(view, slot), max_lag))
			return false;
	}
	return true;
}

/* SQL: is_ready(writes boolean, max_lag interval) -> boolean. */
Datum
rp_is_ready(PG_FUNCTION_ARGS)
{
	RpNode *node = rp_shared != NULL ? rp_node_current() : NULL;

	rp_arg_required(fcinfo, 0, "writes");
	if (!PG_ARGISNULL(1) && exceeds(0, PG_GETARG_DATUM(1)))
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("max_lag must not be negative"), errhint("Use NULL to accept any lag."));
	PG_RETURN_BOOL(
		node != NULL && ((volatile RpNode *) node)->status == RP_NODE_ACTIVE &&
		pg_atomic_read_u32(&node->checked_by) != 0 && rp_node_faults(node) == 0 &&
		!rp_node_is_relay(node) && !rp_must_hide_tables(node, rp_election(node)) &&
		!rp_is_in_maintenance(node) && !rp_shutdown_has_begun() && !node->leadership->is_silent &&
		(node->leadership->is_in_service || rp_election(node).state == P2P_ELECTION_FREE) &&
		(!PG_GETARG_BOOL(0) || rp_write_refusal_now() == NULL) &&
		(PG_ARGISNULL(1) || is_up_to_date(node, PG_GETARG_DATUM(1))));
}

/* Error context callback. */
static void
wait_explain(void *unused)
{
	errcontext("the node stays in maintenance");
}

/* SQL: set_maintenance(enabled boolean, timeout interval). */
Datum
rp_set_maintenance(PG_FUNCTION_ARGS)
{
	ErrorContextCallback callback = {error_context_stack, wait_explain, NULL};
	RpArg timeout[] = {{INTERVALOID, PG_GETARG_DATUM(1), false}};
	RpNode *node;

	rp_arg_required(fcinfo, 0, "enabled");
	rp_arg_required(fcinfo, 1, "timeout");
	node = rp_active_node_required("replp2p.set_maintenance()");
	if (PG_GETARG_BOOL(0))
		rp_follower_required(node, "replp2p.set_maintenance()");
	rp_maintenance_set(node, PG_GETARG_BOOL(0));
	error_context_stack = &callback;
	if (PG_GETARG_BOOL(0))
		(void) rp_catalog_execute("SELECT replp2p.wait_for_replication(timeout => $1)",
								  SPI_OK_SELECT, timeout, lengthof(timeout));
	error_context_stack = callback.previous;
	PG_RETURN_VOID();
}
