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
 *	  4. The asker applies all that the other node has written to such tables. Statements that have begun before then fail, because
 *		 their snapshots do not show it.
 *
 * contrib/sim/handover tries this in every order of events, and shows that no rule can be left out.
 *
 * A node that cannot be reached is not asked. If it comes earlier in the list, this node first applies what has arrived of it, here
 * or on other members. What it has not sent yet can conflict with later writes here.
 *
 * The rules assume that both nodes have the same list. When the list changes, its first node hands over by the order of its own
 * transactions (sql/placement_steps.c), and a new copy comes last.
 */
#include "postgres.h"

#include "access/xact.h"

#include "home/connection.h"
#include "home/handover.h"
#include "home/holder.h"
#include "home/placement.h"
#include "home/remote.h"
#include "membership/others.h"
#include "node/applied.h"
#include "serve/give_way.h"
#include "support/monotonic.h"
#include "support/pause.h"

/* See rp_handover_is_recent(). */
#define RECENT_US 1000000

/* What is known about this node and a member at one moment. */
typedef struct Pair
{
	uint64		term;			/* never 0 */
	uint64		own_counter;	/* RpHandover.service_counter of this node */
	uint64		heard_counter;	/* of the member's newest state */
	uint64		taken_seq;
	uint64		written_seq;	/* what has arrived here of the member */
	bool		is_settled;
	bool		is_inherited;
	bool		is_linked;
	bool		was_linked;		/* since this server was started */
} Pair;

/* Another node on the list of a table. */
typedef struct Other
{
	int			slot;
	bool		is_earlier;		/* than this node */
	bool		holds;			/* false: it is making its copy */
} Other;

/* Since when the current transaction relies on a member not writing, by slot; monotonic, 0 = it does not. */
static int64 reliances[RP_MAX_MEMBERS][RP_ORDERS];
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
	pair.taken_seq = member->handover.taken_seq;
	pair.is_settled = member->handover.settled_term == pair.term;
	pair.is_inherited = member->handover.inherited_term == pair.term;
	pair.written_seq = member->written_seq;
	pair.is_linked = member->connected;
	pair.was_linked = member->handover.links > 0;
	SpinLockRelease(&node->vector_lock);
	return pair;
}

static void
term_settle(RpNode *node, int slot, uint64 term, uint64 seq)
{
	RpHandover *handover = &node->members[slot].handover;

	SpinLockAcquire(&node->vector_lock);
	handover->settled_term = term;
	handover->taken_seq = Max(handover->taken_seq, seq);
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
	uint64		seq;
	char	   *error;
	P2pReader	r;
	Pair		after;

	request->step = P2P_STEP_GIVE_WAY;
	request->counter = before->own_counter;
	request->lock_wait_ms = (uint32) Max((end_us - rp_monotonic_us()) / 1000, 1);
	initStringInfo(&answer);
	if (!rp_connection_call_alone(slot, request, &answer, &error))
	{
		if (!pair_read(node, slot).is_linked)	/* it answers no request: it is joining again, for example */
			term_settle(node, slot, before->term, 0);
		return false;
	}
	p2p_reader_init(&r, answer.data, (size_t) answer.len);
	(void) p2p_get_u8(&r);
	counter = p2p_get_u64(&r);
	seq = p2p_get_u64(&r);
	(void) p2p_vector_set(written, &node->members[slot].origin, seq);
	/* look again in between, since the member can be lost before its changes have arrived */
	if (r.bad || counter == 0 || !rp_applied_await(node, written, Min(end_us, rp_monotonic_us() + RP_NOTICE_US)))
		return false;
	after = pair_read(node, slot);
	if (!after.is_linked || after.heard_counter < counter)
		return false;
	term_settle(node, slot, before->term, seq);
	return true;
}

/* Return whether a member can be asked to give way. After a start of this server, any may be running. */
static bool
can_answer(RpNode *node, int slot, const Pair *pair)
{
	return (pair->is_linked || (!pair->was_linked && !pair->is_settled)) && rp_remote_is_reachable(node, node->members[slot].name);
}

/* Return whether this node has to wait before it writes, because of a member. */
static bool
is_in_the_way(RpNode *node, const Other *other)
{
	Pair		pair = pair_read(node, other->slot);

	if (pair.is_settled && pair.is_linked && !other->is_earlier)
		return false;
	if (can_answer(node, other->slot, &pair))
		return !pair.is_settled;
	return other->is_earlier && !pair.is_inherited && node->members[other->slot].status == RP_MEMBER_ADMITTED;
}

/*
 * Apply what has arrived of a lost member, at most until end_us. Returns whether that is done. What other members say that they have
 * is awaited only for a moment, since they may never deliver it.
 */
static bool
lost_follow(RpNode *node, int slot, const Pair *before, int64 end_us)
{
	RpMember   *member = &node->members[slot];
	int64		soon_us = Min(end_us, rp_monotonic_us() + RP_NOTICE_US);
	P2pVector  *told = palloc(sizeof(P2pVector));
	P2pVector  *wanted = palloc0(sizeof(P2pVector));
	uint64		seq;

	/* after a start of this server, the others have not said anything yet */
	while (!before->was_linked && !rp_others_have(node, 1, told) && rp_monotonic_us() < soon_us)
		rp_pause(RP_NOTICE_LOOK_MS);
	(void) rp_others_have(node, 1, told);
	(void) p2p_vector_set(wanted, &member->origin, p2p_vector_get(told, &member->origin));
	(void) rp_applied_await(node, wanted, soon_us);
	seq = pair_read(node, slot).written_seq;
	(void) p2p_vector_set(wanted, &member->origin, seq);
	if (!rp_applied_await(node, wanted, soon_us))
		return false;
	SpinLockAcquire(&node->vector_lock);
	member->handover.inherited_term = before->term;
	member->handover.taken_seq = Max(member->handover.taken_seq, seq);
	SpinLockRelease(&node->vector_lock);
	return true;
}

/* Try once to get a member out of the way. Returns false if that has failed. */
static bool
way_clear(RpNode *node, int slot, int64 end_us)
{
	Pair		pair = pair_read(node, slot);

	if (!can_answer(node, slot, &pair))
		return lost_follow(node, slot, &pair, end_us);
	if (!rp_remote_opens(node, node->members[slot].name))
	{
		term_settle(node, slot, pair.term, 0);	/* the term ends when the member is back */
		return true;
	}
	if (pair.own_counter == 0 || !way_ask(node, slot, &pair, end_us))
		return false;
	rp_connection_close(slot);	/* a session of the first node rarely needs it again */
	return true;
}

pg_noreturn static void
way_refuse(const char *name)
{
	ereport(ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errmsg("could not take over the writes to a table from node \"%s\"", name),
			 errdetail("That node has a copy, too. What it has written is not applied here, or it has no link to this node."),
			 errhint("Run the transaction again. If this goes on, look at replp2p.health() and pg_prepared_xacts on both nodes.")));
}

/* Rule 3: ERROR if this node has given way to a member on which the transaction relies. */
static void
reliances_check(RpNode *node)
{
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		for (RpOrder order = RP_EARLIER; order < RP_ORDERS; order++)
		{
			if (reliances[slot][order] != 0 && !rp_way_is_kept(node, slot, order, reliances[slot][order]))
				ereport(ERROR,
						(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
						 errmsg("node \"%s\" has taken over the writes to a table that this transaction has changed",
								node->members[slot].name),
						 errhint("Run the transaction again.")));
		}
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

/* Note that the transaction relies on the other nodes of a list not writing, from since_us on. A new copy will come last. */
static void
reliances_note(RpNode *node, const List *others, int64 since_us)
{
	static bool registered = false;
	ListCell   *cell;

	if (!registered)
		RegisterXactCallback(handover_xact_event, NULL);
	registered = true;
	relying = node;
	foreach(cell, others)
	{
		const Other *other = lfirst(cell);
		int64	   *noted_us = &reliances[other->slot][other->is_earlier && other->holds ? RP_EARLIER : RP_LATER];

		if (*noted_us == 0)
			*noted_us = since_us;
	}
}

/* Return the other nodes on a list that have a copy or are making one, as Other. */
static List *
others_list(RpNode *node, const RpPlacement *placement)
{
	List	   *others = NIL;
	bool		is_earlier = true;
	ListCell   *cell;

	foreach(cell, placement->nodes)
	{
		const RpPlace *place = lfirst(cell);
		Other	   *other = palloc_object(Other);

		*other = (Other) {rp_member_by_name(node, place->node), is_earlier, place->mark == P2P_PLACE_HOLDS};
		is_earlier &= other->slot != RP_SELF;
		if (other->slot > RP_SELF && place->mark != P2P_PLACE_NONE)
			others = lappend(others, other);
	}
	return others;
}

/* Return the slot of one of these that is in the way, or -1. */
static int
obstacle_find(RpNode *node, const List *others)
{
	ListCell   *cell;

	foreach(cell, others)
	{
		const Other *other = lfirst(cell);

		if (other->holds && is_in_the_way(node, other))
			return other->slot;
	}
	return -1;
}

/* Rule 4: ERROR if one of these has written more than this node had applied when the statement began to wait. */
static void
snapshot_check(RpNode *node, const List *others, const P2pVector *applied)
{
	ListCell   *cell;

	foreach(cell, others)
	{
		int			slot = ((Other *) lfirst(cell))->slot;
		const RpMember *member = &node->members[slot];

		if (pair_read(node, slot).taken_seq > p2p_vector_get(applied, &member->origin))
			ereport(ERROR,
					(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
					 errmsg("this node has just taken over the writes to a table from node \"%s\"", member->name),
					 errdetail("The statement would not see the last changes of that node."),
					 errhint("Run the transaction again.")));
	}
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
	P2pVector  *applied = NULL;
	RpPlacement placement;
	List	   *others;
	bool		found;
	int			slot;

	/* a transaction that has its other part elsewhere cannot write here, and its connection is in use */
	if (!is_chosen(node, home, name, &found) || rp_remote_node() != NULL || !rp_placement_read(home->placement, &placement))
		return found;
	others = others_list(node, &placement);
	while ((slot = obstacle_find(node, others)) >= 0)
	{
		if (applied == NULL)
			rp_vector_applied(node, applied = palloc(sizeof(P2pVector)));
		if (!way_clear(node, slot, end_us))
			rp_pause(RP_NOTICE_LOOK_MS);
		if (rp_monotonic_us() >= end_us && obstacle_find(node, others) == slot)
			way_refuse(node->members[slot].name);
		began_us = rp_monotonic_us();
		if (!is_chosen(node, home, name, &found))
			return found;
	}
	if (applied != NULL)
		snapshot_check(node, others, applied);
	reliances_note(node, others, began_us);
	return true;
}

bool
rp_handover_is_recent(RpNode *node, const char *name)
{
	int			slot = rp_member_by_name(node, name);
	int64		given_us = 0;

	SpinLockAcquire(&node->vector_lock);
	if (slot > RP_SELF)
		given_us = node->members[slot].handover.ways[RP_EARLIER].given_us;
	SpinLockRelease(&node->vector_lock);
	return given_us != 0 && rp_monotonic_us() - given_us < RECENT_US;
}
