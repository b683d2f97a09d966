/*
 * delay.c
 *	  Flow control: delays a client's transaction before its first write.
 *
 * A transaction waits once, for at most replp2p.max_lag, and core/p2p_share.c says for how long. It
 * waits before it locks a replicated row or takes the schema lock. But the parser has locked its
 * tables by then, and no hook comes earlier. So the wait ends as soon as one of our workers needs a
 * lock of this session.
 *
 * Workers, backends that serve peers, and our own statements never wait. Nor do the schema changes
 * of a superuser, which may remove the cause of the lag.
 *
 * An ordinary role cannot avoid the wait. The account is that of the role which has logged in, and
 * a wait that was canceled begins again at the next write.
 *
 * Called by hooks.c.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "executor/executor.h"
#include "executor/instrument.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"

#include "guard/delay.h"
#include "leader/statement.h"
#include "node/subjects/flow_state.h"
#include "query/blocking.h"
#include "rights/actor.h"
#include "schema/command.h"
#include "schema/turn/lock.h"
#include "support/wait.h"
#include "tables/tables.h"

/* The weight of one wait in RpFlow.delay_us is 1 / AVERAGED_WAITS. */
#define AVERAGED_WAITS 8

static RpFlow *admitted = NULL; /* set when this transaction has had its wait */
static int64 records_before;    /* WAL records of this process at that time */

/* Return the flow control that this transaction has yet to pass, or NULL. */
static RpFlow *
flow_ahead(void)
{
	RpNode *node = admitted == NULL ? rp_client_node() : NULL;

	if (likely(node == NULL || pg_atomic_read_u32(&node->flow->max_lag_ms) == 0))
		return NULL;
	return rp_owner_is_catalog() ? NULL : node->flow;
}

/* Return whether a write may reach other nodes. An unlogged parent can have logged children. */
static bool
is_replicated(Oid relid)
{
	return rp_table_is_replicated(relid) || (get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE &&
											 get_rel_persistence(relid) == RELPERSISTENCE_UNLOGGED);
}

/* Sleep until the ticket is due, or something else ends the wait. */
static void
ticket_await(RpFlow *flow, P2pTicket ticket, int64 begun_us, int64 wait_us)
{
	while (wait_us > 0 && rp_flow_is_limited(flow) && !rp_blocking_our_worker() &&
		   rp_monotonic_us() - begun_us < (int64) pg_atomic_read_u32(&flow->max_lag_ms) * 1000)
	{
		rp_pause((long) (wait_us / 1000 + 1), RP_WAIT_FLOW_CONTROL);
		LWLockAcquire(&flow->lock, LW_EXCLUSIVE);
		wait_us = p2p_share_wait_us(&flow->share, ticket, rp_monotonic_us());
		LWLockRelease(&flow->lock);
	}
}

/* Wait until the earlier commits of this role are within the limit, and count the wait. */
static void
limit_await(RpFlow *flow)
{
	int64 begun_us = rp_monotonic_us();
	RpFlowMember *slowest;
	P2pTicket ticket;
	int64 wait_us;

	LWLockAcquire(&flow->lock, LW_EXCLUSIVE);
	slowest = &flow->members[flow->slowest];
	ticket = p2p_share_ticket(&flow->share, GetAuthenticatedUserId());
	wait_us = p2p_share_wait_us(&flow->share, ticket, begun_us);
	slowest->delayed += wait_us > 0;
	LWLockRelease(&flow->lock);
	if (wait_us == 0)
		return;

	ticket_await(flow, ticket, begun_us, wait_us);

	wait_us = rp_monotonic_us() - begun_us;
	LWLockAcquire(&flow->lock, LW_EXCLUSIVE);
	slowest->delayed_us += wait_us;
	flow->delay_us += (wait_us - flow->delay_us) / (flow->delay_us == 0 ? 1 : AVERAGED_WAITS);
	LWLockRelease(&flow->lock);
}

static void
transaction_admit(RpFlow *flow)
{
	if (rp_flow_is_limited(flow) && !rp_schema_has_turn())
		limit_await(flow);
	admitted = flow;
	records_before = pgWalUsage.wal_records;
}

void
rp_delay_statement(const QueryDesc *query, int eflags)
{
	const PlannedStmt *planned = query->plannedstmt;
	bool writes =
		query->operation != CMD_SELECT || planned->hasModifyingCTE || planned->rowMarks != NIL;
	RpFlow *flow = writes && (eflags & EXEC_FLAG_EXPLAIN_ONLY) == 0 ? flow_ahead() : NULL;
	const ListCell *cell;

	foreach(cell, flow != NULL ? planned->rtable : NIL)
	{
		const RangeTblEntry *entry = lfirst(cell);

		if (entry->rtekind == RTE_RELATION && entry->rellockmode > AccessShareLock &&
			is_replicated(entry->relid))
		{
			transaction_admit(flow);
			return;
		}
	}
}

static bool
command_waits(Node *statement)
{
	if (IsA(statement, CopyStmt))
		return ((CopyStmt *) statement)->is_from &&
			   is_replicated(RangeVarGetRelid(((CopyStmt *) statement)->relation, NoLock, true));
	return (IsA(statement, TruncateStmt) || rp_command_changes_schema(statement)) && !superuser();
}

void
rp_delay_utility(RpUtilityCall *call)
{
	RpFlow *flow = flow_ahead();

	if (flow != NULL && IsTransactionState() && command_waits(call->planned->utilityStmt))
		transaction_admit(flow);
	rp_utility_continue(call);
}

void
rp_delay_xact_event(XactEvent event)
{
	RpFlow *flow = admitted;
	int64 work;

	admitted = NULL;
	if (flow == NULL || (event != XACT_EVENT_PRE_COMMIT && event != XACT_EVENT_PRE_PREPARE))
		return;
	work = pgWalUsage.wal_records - records_before;
	pg_atomic_fetch_add_u64(&flow->work, work);
	if (!rp_flow_is_limited(flow))
		return;
	LWLockAcquire(&flow->lock, LW_EXCLUSIVE);
	p2p_share_charge(&flow->share, GetAuthenticatedUserId(), work, rp_monotonic_us());
	LWLockRelease(&flow->lock);
}
