/*
 * handover.c
 *	  Keeps two nodes from writing to their copies of a table at the same time.
 *
 * The first node on a table's list that is up to date runs the writes (holder.c). So they pass to another node when one falls
 * behind, catches up, or comes back. Nodes learn that at different times, and for a moment two of them believe that they are the
 * first. Both would update the same row, and one update would be lost. The rules that prevent this:
 *
 *	  1. Before a node writes, it asks each other node with a copy to give way. An answer is for all tables. It holds for a term,
 *		 which ends when the service of one of the two nodes changes, or the link between them is established again.
 *	  2. The other node answers when it has heard of the asker's service (serve/give_way.c), and the asker waits until it has heard
 *		 of the other's. So both choose the same node.
 *	  3. The other node's open transactions fail at their commit if they have written to a table for which the asker is chosen.
 *		 The answer waits for commits that have begun.
 *	  4. The asker applies all that the other node had committed when it answered.
 *
 * contrib/sim/handover tries this in every order of events, and shows that no rule can be left out.
 *
 * A node that cannot be reached is not asked. What it has written and not sent yet can conflict with later writes here.
 */
#include "postgres.h"

#include "access/xact.h"

#include "home/connection.h"
#include "home/handover.h"
#include "home/holder.h"
#include "home/placement.h"
#include "home/remote.h"
#include "node/applied.h"
#include "serve/give_way.h"
#include "support/monotonic.h"
#include "support/pause.h"

#define RECENT_US 1000000

/* What is known about this node and a member at one moment. */
typedef struct Pair
{
	uint64		term;			/* never 0 */
	uint64		own_counter;	/* RpHandover.service_counter of this node */
	uint64		heard_counter;	/* of the member's newest state */
	bool		is_settled;
	bool		is_linked;
	bool		was_linked;		/* since this server was started */
} Pair;

/* Since when the current transaction relies on a member not writing; monotonic, 0 = it does not. See RpHandover. */
typedef struct Reliance
{
	int64		earlier_us;
	int64		later_us;
} Reliance;

static Reliance reliances[RP_MAX_MEMBERS];	/* by slot */
static RpNode *relying = NULL;	/* NULL: all of them are 0 */

static Pair
pair_read(RpNode *node, int slot)
{
	const RpMember *member = &node->members[slot];
	Pair		pair;

	SpinLockAcquire(&node->vector_lock);
	pair.own_counter = node->members[RP_SELF].handover.service_counter;
	pair.term = 1 + pair.own_counter + member->handover.service_counter + member->handover.links;	/* all only grow */
	pair.heard_counter = member->heard_counter;
	pair.is_settled = member->handover.settled_term == pair.term;
	pair.is_linked = member->connected;
	pair.was_linked = member->handover.links > 0;
	SpinLockRelease(&node->vector_lock);
	return pair;
}

static void
term_settle(RpNode *node, int slot, uint64 term)
{
	SpinLockAcquire(&node->vector_lock);
	node->members[slot].handover.settled_term = term;
	SpinLockRelease(&node->vector_lock);
}

/* Ask a member once to give way, and apply what it has written, at most until end_us. Returns whether the term is settled. */
static bool
way_ask(RpNode *node, int slot, const Pair *before, int64 end_us)
{
	P2pStatement *request = palloc0(sizeof(P2pStatement));
	P2pVector  *written = palloc0(sizeof(P2pVector));
	StringInfoData answer;
	uint64		counter;
	char	   *error;
	P2pReader	r;
	Pair		after;

	request->step = P2P_STEP_GIVE_WAY;
	request->counter = before->own_counter;
	initStringInfo(&answer);
	if (!rp_connection_call_alone(slot, request, &answer, &error))
		return false;
	p2p_reader_init(&r, answer.data, (size_t) answer.len);
	(void) p2p_get_u8(&r);
	counter = p2p_get_u64(&r);
	(void) p2p_vector_set(written, &node->members[slot].origin, p2p_get_u64(&r));
	if (r.bad || counter == 0 || !rp_applied_await(node, written, Min(end_us, rp_monotonic_us() + RP_NOTICE_US)))
		return false;
	after = pair_read(node, slot);
	return after.is_linked && after.heard_counter >= counter;
}

/* Return whether a member had given way already, or need not. Otherwise ask it. */
static bool
has_given_way(RpNode *node, int slot, const char *name, int64 end_us)
{
	Pair		pair = pair_read(node, slot);

	if (pair.is_settled || (pair.was_linked && !pair.is_linked) || !rp_remote_is_reachable(node, name))
		return true;
	if (!rp_remote_opens(node, name))
		term_settle(node, slot, pair.term); /* the term ends when the member is back */
	else if (pair.own_counter != 0 && way_ask(node, slot, &pair, end_us))
	{
		term_settle(node, slot, pair.term);
		rp_connection_close(slot);	/* a session of the first node rarely needs it again */
	}
	else if (rp_monotonic_us() < end_us)
		rp_pause(RP_NOTICE_LOOK_MS);
	else
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errmsg("could not take over the writes to a table from node \"%s\"", name),
				 errdetail("That node has a copy, too. It has no link to this one, or this node has not applied all its changes."),
				 errhint("Run the transaction again. If this goes on, call replp2p.health() on both nodes.")));
	return false;
}

/* Rule 3: ERROR if this node has given way to a member on which the transaction relies. */
static void
reliances_check(RpNode *node)
{
	rp_give_way_postpone();
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		const Reliance *reliance = &reliances[slot];
		RpHandover	given;

		SpinLockAcquire(&node->vector_lock);
		given = node->members[slot].handover;
		SpinLockRelease(&node->vector_lock);
		if ((reliance->earlier_us != 0 && reliance->earlier_us <= given.earlier_us) ||
			(reliance->later_us != 0 && reliance->later_us <= given.later_us))
			ereport(ERROR,
					(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
					 errmsg("node \"%s\" has taken over the writes to a table that this transaction has changed",
							node->members[slot].name),
					 errhint("Run the transaction again.")));
	}
}

static void
handover_xact_event(XactEvent event, void *arg)
{
	(void) arg;
	if (relying == NULL)
		return;
	/* a transaction that has its other part elsewhere has written to no copy here */
	if ((event == XACT_EVENT_PRE_COMMIT || event == XACT_EVENT_PRE_PREPARE) && rp_remote_node() == NULL &&
		TransactionIdIsValid(GetTopTransactionIdIfAny()))
		reliances_check(relying);
	if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT || event == XACT_EVENT_PREPARE)
	{
		memset(reliances, 0, sizeof(reliances));
		relying = NULL;
	}
}

/* Note that the transaction relies on the other nodes of a list not writing, from since_us on. */
static void
reliances_note(RpNode *node, const RpPlacement *placement, int64 since_us)
{
	static bool registered = false;
	bool		is_earlier = true;
	ListCell   *cell;

	if (!registered)
		RegisterXactCallback(handover_xact_event, NULL);
	registered = true;
	relying = node;
	foreach(cell, placement->nodes)
	{
		const RpPlace *place = lfirst(cell);
		int			slot = place->mark == P2P_PLACE_HOLDS ? rp_member_by_name(node, place->node) : -1;
		int64	   *noted_us = slot <= RP_SELF ? NULL : is_earlier ? &reliances[slot].earlier_us : &reliances[slot].later_us;

		is_earlier &= slot != RP_SELF;
		if (noted_us != NULL && *noted_us == 0)
			*noted_us = since_us;
	}
}

/* Return whether all other nodes of a list had given way. Otherwise ask one of them. */
static bool
all_have_given_way(RpNode *node, const RpPlacement *placement, int64 end_us)
{
	ListCell   *cell;

	foreach(cell, placement->nodes)
	{
		const RpPlace *place = lfirst(cell);
		int			slot = place->mark == P2P_PLACE_HOLDS ? rp_member_by_name(node, place->node) : -1;

		if (slot > RP_SELF && !has_given_way(node, slot, place->node, end_us))
			return false;
	}
	return true;
}

/* Return whether this node is the one that rp_holder_find() finds. *found: it finds one. */
static bool
is_chosen(RpNode *node, const RpHome *home, char name[NAMEDATALEN], bool *found)
{
	*found = rp_holder_find(node, home, name);
	return *found && strcmp(name, node->members[RP_SELF].name) == 0;
}

bool
rp_handover_find_writer(RpNode *node, const RpHome *home, char name[NAMEDATALEN])
{
	int64		began_us = rp_monotonic_us();
	int64		end_us = began_us + rp_home_lock_timeout_ms * INT64CONST(1000);
	RpPlacement placement;
	bool		found;

	/* a transaction that has its other part elsewhere cannot write here, and its connection is in use */
	if (!is_chosen(node, home, name, &found) || rp_remote_node() != NULL || !rp_placement_read(home->placement, &placement))
		return found;
	while (!all_have_given_way(node, &placement, end_us))
	{
		began_us = rp_monotonic_us();
		if (!is_chosen(node, home, name, &found))
			return found;
	}
	reliances_note(node, &placement, began_us);
	return true;
}

bool
rp_handover_is_recent(RpNode *node, const char *name)
{
	int			slot = rp_member_by_name(node, name);
	int64		given_us = 0;

	SpinLockAcquire(&node->vector_lock);
	if (slot > RP_SELF)
		given_us = node->members[slot].handover.earlier_us;
	SpinLockRelease(&node->vector_lock);
	return given_us != 0 && rp_monotonic_us() - given_us < RECENT_US;
}
