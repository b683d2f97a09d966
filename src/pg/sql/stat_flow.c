/*
 * stat_flow.c
 *	  The view stat_flow: for which member the writers of this node are delayed, and by how much.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "utils/array.h"

#include "membership/node_view.h"
#include "node/subjects/flow_state.h"
#include "support/row_builder.h"

PG_FUNCTION_INFO_V1(rp_get_stat_flow);

static const char *const verdict_names[] = {
	[RP_FLOW_OFF] = "off",           [RP_FLOW_IGNORED] = "ignored",   [RP_FLOW_STALLED] = "stalled",
	[RP_FLOW_APPLYING] = "applying", [RP_FLOW_LIMITING] = "limiting",
};

/* Return the roles whose next transaction would wait, as a regrole[]. */
static Datum
delayed_roles(P2pShare *share)
{
	Datum roles[P2P_SHARE_ACCOUNTS];
	int n = 0;

	for (int i = 0; i < P2P_SHARE_ACCOUNTS; i++)
	{
		Oid role = share->accounts[i].role;

		if (OidIsValid(role) &&
			p2p_share_wait_us(share, p2p_share_ticket(share, role), share->paid_us) > 0)
			roles[n++] = ObjectIdGetDatum(role);
	}
	return PointerGetDatum(construct_array(roles, n, REGROLEOID, sizeof(Oid), true, TYPALIGN_INT));
}

static void
put_interval_if(RpRow *row, bool is_known, int64 microseconds)
{
	if (is_known)
		rp_row_interval(row, microseconds);
	else
		rp_row_null(row);
}

static void
put_member(RpRow *row, const RpNodeView *view, RpFlow *flow, int slot)
{
	const RpFlowMember *member = &flow->members[slot];
	RpFlowVerdict verdict = member->verdict;

	if (verdict == RP_FLOW_LIMITING && !rp_flow_is_limited(flow))
		verdict = RP_FLOW_IGNORED; /* gossip does not work */
	rp_row_name(row, view->members[slot].m.name);
	rp_row_text(row, verdict_names[verdict]);
	put_interval_if(row, verdict != RP_FLOW_OFF,
					(int64) pg_atomic_read_u32(&flow->max_lag_ms) * 1000);
	put_interval_if(row, verdict == RP_FLOW_APPLYING || verdict == RP_FLOW_LIMITING,
					member->lag_us);
	put_interval_if(row, verdict == RP_FLOW_LIMITING, flow->delay_us);
	rp_row_datum(row, delayed_roles(&flow->share), verdict != RP_FLOW_LIMITING);
	rp_row_int64(row, member->delayed);
	rp_row_interval(row, member->delayed_us);
	rp_row_time(row, view->stats_reset);
	rp_row_end(row);
}

/* stat_flow: one row for each peer. */
Datum
rp_get_stat_flow(PG_FUNCTION_ARGS)
{
	RpNodeView *view = rp_node_view();
	RpFlow *shared;
	RpFlow copy;
	RpRow row;

	rp_row_begin(&row, fcinfo);
	if (view == NULL)
		return (Datum) 0;
	shared = rp_node_required()->flow;
	LWLockAcquire(&shared->lock, LW_SHARED);
	copy = *shared;
	LWLockRelease(&shared->lock);
	for (int slot = RP_SELF + 1; slot < view->nmembers; slot++)
		if (view->members[slot].m.status == RP_MEMBER_ADMITTED)
			put_member(&row, view, &copy, slot);
	return (Datum) 0;
}
