/*
 * release.c
 *	  Releases the commits that enough members have acknowledged.
 *
 * A server has one position for all databases. It is the one before which every commit of every
 * node is acknowledged (acked.c), or the flush position if none is outstanding. The commits of a
 * leader wait until they are chosen, in place of being stored. Beside a leader, another node counts
 * only while one of its commits waits (demand.c).
 *
 * The process that learns of an acknowledgement does this itself, so a commit needs no further
 * wake-up. Several processes can report at once, and in any order. That is safe, because a position
 * stays true once it was true, and the server keeps the greatest one.
 *
 * Called by gossip, capture, the leader worker, the backends of peers, and the sync worker.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "postmaster/interrupt.h"

#include "node/progress/leadership.h"
#include "server/walsender_slot.h"
#include "sync/acked.h"
#include "sync/demand.h"
#include "sync/release.h"

/*
 * A valid position before every commit. The server ignores a standby without a valid position, and
 * would let commits return when the next one in synchronous_standby_names has them.
 */
#define FIRST_LSN ((XLogRecPtr) 1)

/* Return whether commits of a node may be waiting until they are chosen. */
static bool
needs_majority(RpNode *node)
{
	RpElection election = rp_election_runs(node) ? rp_election(node) : (RpElection) {0};

	return p2p_election_leads(election.state) ||
		   (election.state == P2P_ELECTION_ENDING && election.tenure != 0);
}

bool
rp_needs_acks(RpNode *node, RpAckKind kind)
{
	return kind != RP_ACK_STORED || !needs_majority(node);
}

static void
lsn_lower(XLogRecPtr *lsn, XLogRecPtr limit)
{
	*lsn = Min(*lsn, limit);
}

static void
reach_lower(RpReach *reach, RpAckKind kind, RpNode *node, bool counts)
{
	XLogRecPtr lsn = rp_acked_lsn(node, kind, reach->flushed);

	lsn_lower(&reach->acked[kind], lsn);
	if (counts)
		lsn_lower(&reach->released[kind], lsn);
}

/*
 * The flush position is read first. So a node that begins to lead meanwhile has no commit of its
 * tenure before the result.
 */
RpReach
rp_reach_find(void)
{
	XLogRecPtr flushed = GetFlushRecPtr(NULL);
	XLogRecPtr most = rp_shared->nodes_known ? flushed : InvalidXLogRecPtr;
	RpReach reach = {flushed, flushed, {most, most}, {most, most}};
	bool any_leads = false;

	for (int i = 0; i < rp_shared->max_nodes; i++)
		any_leads |= rp_node_at(i) != NULL && needs_majority(&rp_shared->nodes[i]);
	for (int i = 0; i < rp_shared->max_nodes; i++)
	{
		RpNode *node = rp_node_at(i);
		bool counts;

		if (node == NULL)
			continue;
		counts = !any_leads || rp_demand_exists(node);
		if (needs_majority(node))
			lsn_lower(&reach.chosen, rp_chosen_lsn(node));
		else
			reach_lower(&reach, RP_ACK_STORED, node, counts);
		reach_lower(&reach, RP_ACK_APPLIED, node, counts);
	}
	return reach;
}

void
rp_reach_report(const RpReach *reach)
{
	RpStandbyPositions positions = {
		.sent = reach->flushed,
		.stored = Max(FIRST_LSN, Min(reach->chosen, reach->released[RP_ACK_STORED])),
		.applied = Max(FIRST_LSN, Min(reach->chosen, reach->released[RP_ACK_APPLIED]))};

	rp_walsender_report(rp_sync_walsender(), &positions);
}

void
rp_commits_release(void)
{
	RpReach reach;

	if (rp_sync_walsender() == 0)
		return;
	/* the settings of this process may be out of date */
	if (ConfigReloadPending)
	{
		rp_sync_wake();
		return;
	}
	reach = rp_reach_find();
	rp_reach_report(&reach);
}
