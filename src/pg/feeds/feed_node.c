/*
 * feed_node.c
 *	  Which member writes what the group receives.
 *
 * If two members wrote rounds at once, the last writer would win for each row, and a row could be
 * older than the position that wins. So a member begins only when it has all earlier rounds:
 *
 *	  - A leader has all commits that count, and no other member can commit.
 *	  - Without a leader, set_feed_node() names the node, and lists its predecessors. The worker of
 *		each of these notes in replp2p_feeds.handovers that it has stopped. That row follows its
 *		last round in the causal order. A predecessor that is no member any more cannot do so. It
 *		is enough that all its transactions that count are applied.
 *
 * Nodes are named, so that a member that joins again continues.
 */
#include "postgres.h"

#include "feeds/feed_node.h"
#include "feeds/state.h"
#include "membership/evict.h"
#include "membership/write_refusal.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"

const char *
rp_feed_node_name(RpNode *node, const RpFeedDefinitions *definitions)
{
	int leader;

	if (rp_election(node).state == P2P_ELECTION_FREE)
		return definitions->node;
	leader = rp_leader_slot(node, rp_outcome(node));
	return leader >= 0 ? rp_member_name(node, leader) : NULL;
}

/* Return whether a former member with this name may have transactions that are not applied. */
static bool
former_is_pending(RpNode *node, const char *name)
{
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		const RpMember *member = &node->members[slot];
		uint64 applied_seq = rp_origin_progress(node, slot).applied_seq;
		bool is_pending;

		LWLockAcquire(&node->lock, LW_SHARED);
		is_pending = rp_member_is_former(member) && !member->is_done &&
					 strcmp(member->name, name) == 0 &&
					 (member->status == RP_MEMBER_LEFT ? applied_seq < member->left_seq
													   : !rp_evictions_were_final(node));
		LWLockRelease(&node->lock);
		if (is_pending)
			return true;
	}
	return false;
}

static int
members_named(RpNode *node, const char *name)
{
	int n = 0;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = 0; slot < node->nmembers; slot++)
		n += node->members[slot].status == RP_MEMBER_ADMITTED &&
			 strcmp(node->members[slot].name, name) == 0;
	LWLockRelease(&node->lock);
	return n;
}

static bool
has_handed_over(const RpFeedDefinitions *definitions, const char *name)
{
	static RpStatement query = {"SELECT FROM " RP_FEEDS_SCHEMA ".handovers"
								" WHERE node_name = $1 AND handover >= $2",
								SPI_OK_SELECT, true};
	RpArg args[] = {rp_arg_name(name), rp_arg_int8(definitions->handover)};
	RpCatalog catalog;
	bool has;

	rp_feed_state_open(&catalog);
	has = rp_statement_run(&query, args, lengthof(args)) > 0;
	rp_catalog_close(&catalog);
	return has;
}

/* Return whether this node has all rounds of a predecessor. */
static bool
predecessor_is_done(RpNode *node, const RpFeedDefinitions *definitions, const char *name)
{
	return (members_named(node, name) == 0 || has_handed_over(definitions, name)) &&
		   !former_is_pending(node, name);
}

/* The obstacles of the chosen node in a group without a leader. */
static const char *
succession_obstacle(RpNode *node, const RpFeedDefinitions *definitions)
{
	const ListCell *cell;

	if (rp_outcome(node)->record.config.term != 0 && !rp_leader_is_past(node))
		return "the feed node has not applied all transactions of the former leader";
	if (members_named(node, definitions->node) > 1 || former_is_pending(node, definitions->node))
		return "the feed node waits for the eviction of another member with its name";
	foreach(cell, definitions->former_nodes)
	{
		if (!predecessor_is_done(node, definitions, lfirst(cell)))
			return psprintf("the feed node waits until node \"%s\" has handed over, or is evicted",
							(char *) lfirst(cell));
	}
	return NULL;
}

const char *
rp_feed_node_obstacle(RpNode *node, const RpFeedDefinitions *definitions)
{
	RpElection election = rp_election(node);
	const char *chosen = rp_feed_node_name(node, definitions);
	const RpWriteRefusal *refusal;

	if (chosen == NULL)
		return "the group has no feed node now";
	if (strcmp(chosen, rp_member_name(node, RP_SELF)) != 0)
		return psprintf("the feed node is \"%s\", and not \"%s\"", chosen,
						rp_member_name(node, RP_SELF));
	if (rp_node_status(node) != RP_NODE_ACTIVE)
		return "the feed node is not active";
	if ((refusal = rp_write_refusal_now()) != NULL)
		return refusal->message;
	if (election.state == P2P_ELECTION_FREE)
		return succession_obstacle(node, definitions);
	return rp_leads_with_lease(node, election) ? NULL : "the group has no feed node now";
}

void
rp_feed_node_required(RpNode *node, const RpFeedDefinitions *definitions)
{
	const char *obstacle = rp_feed_node_obstacle(node, definitions);

	if (obstacle != NULL)
		ereport(ERROR, errcode(RP_FEED_ELSEWHERE), errmsg_internal("%s", obstacle));
}

/* The successor applies the new label after all that this node has applied. */
void
rp_feed_node_choose(RpNode *node, RpFeedDefinitions *definitions, const char *name)
{
	List *former = NIL;
	const ListCell *cell;

	if (strcmp(name, definitions->node) == 0)
		return;
	foreach(cell, definitions->former_nodes)
	{
		if (strcmp(lfirst(cell), name) != 0 &&
			!predecessor_is_done(node, definitions, lfirst(cell)))
			former = lappend(former, lfirst(cell));
	}
	definitions->former_nodes = lappend(former, unconstify(char *, definitions->node));
	definitions->node = name;
	definitions->handover++;
}

void
rp_feed_node_hand_over(RpNode *node, const RpFeedDefinitions *definitions)
{
	const char *name = rp_member_name(node, RP_SELF);
	RpArg args[] = {rp_arg_name(name), rp_arg_int8(definitions->handover)};
	const ListCell *cell;

	if (rp_election(node).state != P2P_ELECTION_FREE)
		return;
	foreach(cell, definitions->former_nodes)
	{
		if (strcmp(lfirst(cell), name) == 0 && !has_handed_over(definitions, name))
			(void) rp_catalog_execute("INSERT INTO " RP_FEEDS_SCHEMA ".handovers VALUES ($1, $2)"
									  " ON CONFLICT (node_name) DO UPDATE SET handover = $2",
									  SPI_OK_INSERT, args, lengthof(args));
	}
}
