/*
 * p2p_turn.c
 *	  The turn: all nodes run the same schema changes in the same order.
 *
 * Causal delivery gives that order if each author has applied all earlier schema changes. So there
 * is one owner for each turn, and it has applied the end of the turn before.
 *
 *	  IDLE --a wish--> ASKING --a quorum--> HOLDING --has committed--> ENDING --its end--> IDLE
 *						  |					   |
 *						  +------withdraws-----+-----> IDLE
 *
 * One owner. A member has one vote for each number, and flushes it before it says so. A quorum is
 * more than half of the voters, or exactly half with the tie-breaker. Only the end of a turn
 * changes these, so all requests for one number count the same voters, and two quorums have one in
 * common. That voter takes its vote back only when the request can have no effect any more:
 *
 *	  withdrawn		A later message of the requester is not open, and does not call the turn used.
 *					A node that has committed a command calls it used, also after a restart.
 *	  evicted		The eviction is final. So the voter has applied all commands of that node
 *					that will ever count, and knows whether the turn is used.
 *
 * The votes of all members are a quorum, too, once all evictions are final. This frees a group
 * that has lost most of its voters. It needs the spokes as well: two nodes could each take the
 * other for a spoke.
 *
 * Spokes are often off, so they are no voters, unless no other member is left. They ask for the
 * turn like any member. A node that renews the voters has applied the last end, and so each change
 * of a dsn that its author had applied. Therefore two nodes cannot undo each other's voters. An
 * older release would add the spokes again, so none is removed until all members are updated. None
 * is added either, because nodes learn of the update at different times.
 *
 * A turn never expires. The server commits before any other node has the command, so a fence could
 * reject that commit only afterwards, with all later transactions of its node.
 *
 * A voter need not have applied the earlier turns: a command can take an hour there. It keeps only
 * the last message of each member. If that has a greater number, an earlier vote for that member
 * may have been used, so the voter refuses the lower number. Its requester will learn that the turn
 * is over. This must not outlast an eviction, as the rule of Raft would: the survivors may need a
 * number again that only the evicted node had used.
 *
 * Progress. The node whose transaction has waited longest goes first. The others withdraw, and an
 * owner ends its turn. That also resolves split votes. A node takes a turn without a transaction if
 * the voters are outdated, or if it retires while it is the tie-breaker of an even number of
 * voters.
 *
 * A forced turn needs no votes, so two nodes can then commit commands concurrently. Apply must
 * notice that: the deps of a command must cover all commands that its node has applied.
 */
#include <assert.h>
#include <string.h>

#include "p2p_turn.h"

static P2pTurnNumber next_number(const P2pTurnLog *turn_log);
static bool is_open(const P2pTurnLog *turn_log);
static bool is_own_open(const P2pTurnFacts *facts);
static const P2pTurnMember *member_find(const P2pTurnFacts *facts, const P2pOrigin *origin);
static bool is_present(const P2pTurnFacts *facts, const P2pOrigin *origin);
static bool is_alive(const P2pTurnFacts *facts, const P2pOrigin *origin);
static int peer_find(const P2pTurn *turn, const P2pOrigin *origin);
static void peers_forget(P2pTurn *turn, const P2pTurnFacts *facts);
static P2pTurnPhase phase_next(P2pTurn *turn, const P2pTurnFacts *facts);
static bool asks(const P2pTurn *turn, const P2pTurnFacts *facts);
static bool should_ask(const P2pTurn *turn, const P2pTurnFacts *facts);
static bool is_preceded(const P2pTurn *turn, const P2pTurnFacts *facts);
static bool wants_end(const P2pTurn *turn, const P2pTurnFacts *facts);
static bool voters_are_outdated(const P2pTurnFacts *facts);
static bool is_next_voter(const P2pTurnFacts *facts, const P2pOrigin *origin);
static bool has_joined(const P2pTurnFacts *facts, const P2pTurnMember *member);
static bool only_spokes_are_left(const P2pTurnFacts *facts);
static bool can_break_ties(const P2pTurn *turn, const P2pTurnFacts *facts, const P2pOrigin *origin);
static bool tie_breaker_stays(const P2pTurn *turn, const P2pTurnFacts *facts);
static const P2pOrigin *tie_breaker_choose(const P2pTurn *turn, const P2pTurnFacts *facts);
static bool vote_is_free(const P2pTurn *turn, const P2pTurnNumber *number);
static bool has_quorum(const P2pTurn *turn, const P2pTurnFacts *facts);
static bool has_vote_of(const P2pTurn *turn, const P2pTurnFacts *facts, const P2pOrigin *origin);
static void votes_give(P2pTurn *turn, const P2pTurnFacts *facts);

int
p2p_turn_compare(const P2pTurnNumber *a, const P2pTurnNumber *b)
{
	int order = p2p_id_compare(&a->forcer, &b->forcer);

	if (a->rank != b->rank)
		return a->rank < b->rank ? -1 : 1;
	return order != 0 ? order : (a->count > b->count) - (a->count < b->count);
}

void
p2p_turn_note_command(P2pTurnLog *turn_log, const P2pTurnNumber *number, const P2pOrigin *author)
{
	if (p2p_turn_compare(number, &turn_log->used) <= 0)
		return;
	turn_log->used = *number;
	turn_log->user = *author;
}

void
p2p_turn_note_end(P2pTurnLog *turn_log, const P2pTurnEnd *end)
{
	if (p2p_turn_compare(&end->number, &turn_log->end.number) >= 0)
		turn_log->end = *end;
}

/* Return the first turn that has neither a command nor an end. */
static P2pTurnNumber
next_number(const P2pTurnLog *turn_log)
{
	P2pTurnNumber number = is_open(turn_log) ? turn_log->used : turn_log->end.number;

	number.count++;
	return number;
}

/* Return whether the last turn has a command, but no end. */
static bool
is_open(const P2pTurnLog *turn_log)
{
	return p2p_turn_compare(&turn_log->used, &turn_log->end.number) > 0;
}

static bool
is_own_open(const P2pTurnFacts *facts)
{
	return is_open(&facts->turn_log) && p2p_origin_equal(&facts->turn_log.user, &facts->self);
}

static const P2pTurnMember *
member_find(const P2pTurnFacts *facts, const P2pOrigin *origin)
{
	for (uint32_t i = 0; i < facts->nmembers; i++)
	{
		if (p2p_origin_equal(&facts->members[i].origin, origin))
			return &facts->members[i];
	}
	return NULL;
}

static bool
is_present(const P2pTurnFacts *facts, const P2pOrigin *origin)
{
	const P2pTurnMember *member = member_find(facts, origin);

	return member != NULL && !member->is_gone;
}

static bool
is_alive(const P2pTurnFacts *facts, const P2pOrigin *origin)
{
	return is_present(facts, origin) && member_find(facts, origin)->is_alive;
}

bool
p2p_turn_is_voter(const P2pTurnEnd *end, const P2pOrigin *origin)
{
	for (uint32_t i = 0; i < end->nvoters; i++)
	{
		if (p2p_origin_equal(&end->voters[i], origin))
			return true;
	}
	return false;
}

/* Return the index of a member in the record, or -1 if nothing was heard from it. */
static int
peer_find(const P2pTurn *turn, const P2pOrigin *origin)
{
	for (uint32_t i = 0; i < turn->record.npeers; i++)
	{
		if (p2p_origin_equal(&turn->record.peers[i].origin, origin))
			return (int) i;
	}
	return -1;
}

/*
 * Remove the released members from the record, and the former ones once the evictions are final.
 * Their cuts cannot change, so they must not bind the vote again during a later eviction or join.
 */
static void
peers_forget(P2pTurn *turn, const P2pTurnFacts *facts)
{
	P2pTurnRecord *record = &turn->record;

	for (uint32_t i = record->npeers; i > 0; i--)
	{
		const P2pTurnMember *member = member_find(facts, &record->peers[i - 1].origin);

		if (member != NULL && !(member->is_gone && facts->evictions_are_final))
			continue;
		record->peers[i - 1] = record->peers[--record->npeers];
		turn->is_dirty = true;
	}
}

void
p2p_turn_hear(P2pTurn *turn, const P2pTurnFacts *facts, const P2pOrigin *from,
			  const P2pTurnMessage *message)
{
	P2pTurnRecord *record = &turn->record;
	P2pTurnPeer *peer;

	if (!is_present(facts, from) || p2p_origin_equal(from, &facts->self))
		return;
	peers_forget(turn, facts);
	if (peer_find(turn, from) < 0)
	{
		assert(record->npeers < P2P_MAX_MEMBERS);
		memset(&record->peers[record->npeers], 0, sizeof(*peer));
		record->peers[record->npeers++].origin = *from;
	}
	peer = &record->peers[peer_find(turn, from)];
	/* a request is open first, and closed later */
	if (message->request < peer->request ||
		(message->request == peer->request && message->asks && !peer->asks))
		return;
	peer->has_our_vote &= message->asks && message->request == peer->request;
	peer->next = message->next;
	peer->request = message->request;
	peer->asks = message->asks;
	peer->waits_since = message->waits_since;
	peer->retires = message->retires;
	if (p2p_origin_equal(&message->vote.member, &facts->self) &&
		message->vote.request > peer->voted_request)
		peer->voted_request = message->vote.request;
}

void
p2p_turn_step(P2pTurn *turn, const P2pTurnFacts *facts)
{
	P2pTurnPhase next;

	peers_forget(turn, facts);
	/* at most to IDLE, and from there to the end of a new turn */
	for (int i = 0; i <= P2P_TURN_ENDING + 1 && (next = phase_next(turn, facts)) != turn->phase;
		 i++)
		turn->phase = next;
	votes_give(turn, facts);
}

/* Return the phase that follows the present one now. */
static P2pTurnPhase
phase_next(P2pTurn *turn, const P2pTurnFacts *facts)
{
	switch (turn->phase)
	{
		case P2P_TURN_IDLE:
			if (is_own_open(facts)) /* after a restart */
			{
				turn->number = facts->turn_log.used;
				return P2P_TURN_ENDING;
			}
			if (!should_ask(turn, facts))
				return P2P_TURN_IDLE;
			turn->number = next_number(&facts->turn_log);
			turn->record.request++;
			turn->is_dirty = true;
			return P2P_TURN_ASKING;
		case P2P_TURN_ASKING:
			if (!asks(turn, facts) || !should_ask(turn, facts))
				return P2P_TURN_IDLE;
			return has_quorum(turn, facts) ? P2P_TURN_HOLDING : P2P_TURN_ASKING;
		case P2P_TURN_HOLDING:
			if (facts->is_busy)
				return P2P_TURN_HOLDING;
			if (!p2p_turn_may_enter(turn, facts))
				return P2P_TURN_IDLE;
			if (!is_preceded(turn, facts) &&
				(facts->waits_since != 0 || !(facts->is_idle || facts->retires)))
				return P2P_TURN_HOLDING;
			return is_own_open(facts) || wants_end(turn, facts) ? P2P_TURN_ENDING : P2P_TURN_IDLE;
		case P2P_TURN_ENDING:
			break;
	}
	return p2p_turn_compare(&facts->turn_log.end.number, &turn->number) >= 0 ? P2P_TURN_IDLE
																			 : P2P_TURN_ENDING;
}

/* Return whether the request of this node is open: its turn has no record yet. */
static bool
asks(const P2pTurn *turn, const P2pTurnFacts *facts)
{
	P2pTurnNumber next = next_number(&facts->turn_log);

	return turn->phase != P2P_TURN_IDLE && p2p_turn_compare(&turn->number, &next) == 0;
}

/* Return whether this node wants the next turn, and nothing keeps it from asking. */
static bool
should_ask(const P2pTurn *turn, const P2pTurnFacts *facts)
{
	const P2pTurnLog *turn_log = &facts->turn_log;
	P2pTurnNumber next = next_number(turn_log);

	/* a final eviction ends the turn of that node */
	if (is_open(turn_log) && (is_present(facts, &turn_log->user) || !facts->evictions_are_final))
		return false;
	return (facts->waits_since != 0 || wants_end(turn, facts)) && !is_preceded(turn, facts) &&
		   vote_is_free(turn, &next);
}

/*
 * Return whether a living member goes first. Of two nodes without a waiting transaction, the lower
 * one does so, but only while it asks for the same turn: it may be too far behind to get one.
 */
static bool
is_preceded(const P2pTurn *turn, const P2pTurnFacts *facts)
{
	P2pTurnNumber next = next_number(&facts->turn_log);

	for (uint32_t i = 0; i < turn->record.npeers; i++)
	{
		const P2pTurnPeer *peer = &turn->record.peers[i];
		bool is_rival =
			peer->waits_since != 0 || (peer->asks && p2p_turn_compare(&peer->next, &next) == 0);

		if (!is_rival || !is_alive(facts, &peer->origin))
			continue;
		if (peer->waits_since == facts->waits_since
				? p2p_origin_compare(&peer->origin, &facts->self) < 0
				: peer->waits_since != 0 &&
					  (facts->waits_since == 0 || peer->waits_since < facts->waits_since))
			return true;
	}
	return false;
}

/*
 * Return whether the group needs an end of this node, even of a turn without a command. A spoke
 * leaves that to the voters: it can be switched off at any moment, and would keep their votes.
 */
static bool
wants_end(const P2pTurn *turn, const P2pTurnFacts *facts)
{
	const P2pTurnEnd *end = &facts->turn_log.end;

	return is_next_voter(facts, &facts->self) &&
		   (voters_are_outdated(facts) ||
			(end->nvoters % 2 == 0 && p2p_origin_equal(&end->tie_breaker, &facts->self) &&
			 tie_breaker_choose(turn, facts) != &facts->self));
}

static bool
voters_are_outdated(const P2pTurnFacts *facts)
{
	const P2pTurnEnd *end = &facts->turn_log.end;
	bool is_outdated = false;

	for (uint32_t i = 0; i < end->nvoters; i++)
		is_outdated |= !is_next_voter(facts, &end->voters[i]);
	for (uint32_t i = 0; i < facts->nmembers; i++)
	{
		const P2pOrigin *member = &facts->members[i].origin;

		is_outdated |= !p2p_turn_is_voter(end, member) && is_next_voter(facts, member);
	}
	return is_outdated;
}

/* Return whether an end that this node writes now names a member as a voter. */
static bool
is_next_voter(const P2pTurnFacts *facts, const P2pOrigin *origin)
{
	const P2pTurnMember *member = member_find(facts, origin);

	if (member == NULL || !has_joined(facts, member))
		return false;
	if (!member->is_spoke || only_spokes_are_left(facts))
		return true;
	return p2p_turn_is_voter(&facts->turn_log.end, origin) && !facts->all_are_updated;
}

/* Return whether a member is present, and this node or the author of the last end saw it active. */
static bool
has_joined(const P2pTurnFacts *facts, const P2pTurnMember *member)
{
	return !member->is_gone &&
		   (member->can_vote || p2p_turn_is_voter(&facts->turn_log.end, &member->origin));
}

static bool
only_spokes_are_left(const P2pTurnFacts *facts)
{
	for (uint32_t i = 0; i < facts->nmembers; i++)
	{
		if (!facts->members[i].is_spoke && has_joined(facts, &facts->members[i]))
			return false;
	}
	return true;
}

/* Return whether another member is a next voter that lives, and does not retire. */
static bool
can_break_ties(const P2pTurn *turn, const P2pTurnFacts *facts, const P2pOrigin *origin)
{
	int i = peer_find(turn, origin);

	return i >= 0 && !turn->record.peers[i].retires && is_alive(facts, origin) &&
		   is_next_voter(facts, origin);
}

/* Return whether the tie-breaker stays: this turn only renews the voters, or is that of a spoke. */
static bool
tie_breaker_stays(const P2pTurn *turn, const P2pTurnFacts *facts)
{
	return (!is_open(&facts->turn_log) || !is_next_voter(facts, &facts->self)) &&
		   can_break_ties(turn, facts, &facts->turn_log.end.tie_breaker);
}

/* Return this node. If it retires or is no voter, prefer a voter that can break ties. */
static const P2pOrigin *
tie_breaker_choose(const P2pTurn *turn, const P2pTurnFacts *facts)
{
	bool votes = is_next_voter(facts, &facts->self);

	for (uint32_t i = 0; i < turn->record.npeers && (facts->retires || !votes); i++)
	{
		if (can_break_ties(turn, facts, &turn->record.peers[i].origin))
			return &turn->record.peers[i].origin;
	}
	for (uint32_t i = 0; i < facts->nmembers && !votes; i++)
	{
		if (is_next_voter(facts, &facts->members[i].origin))
			return &facts->members[i].origin;
	}
	return &facts->self;
}

/* Return whether no other member has this node's vote for a turn, or may have used it. */
static bool
vote_is_free(const P2pTurn *turn, const P2pTurnNumber *number)
{
	for (uint32_t i = 0; i < turn->record.npeers; i++)
	{
		const P2pTurnPeer *peer = &turn->record.peers[i];
		int order = p2p_turn_compare(&peer->next, number);

		if (order > 0 || (order == 0 && peer->has_our_vote))
			return false;
	}
	return true;
}

static bool
has_quorum(const P2pTurn *turn, const P2pTurnFacts *facts)
{
	const P2pTurnEnd *end = &facts->turn_log.end;
	uint32_t votes = 0;
	bool has_all = facts->evictions_are_final;

	for (uint32_t i = 0; i < end->nvoters; i++)
		votes += has_vote_of(turn, facts, &end->voters[i]);
	for (uint32_t i = 0; i < facts->nmembers; i++)
		has_all &= facts->members[i].is_gone || has_vote_of(turn, facts, &facts->members[i].origin);
	return has_all || 2 * votes > end->nvoters ||
		   (2 * votes == end->nvoters && has_vote_of(turn, facts, &end->tie_breaker));
}

static bool
has_vote_of(const P2pTurn *turn, const P2pTurnFacts *facts, const P2pOrigin *origin)
{
	int i = peer_find(turn, origin);

	return p2p_origin_equal(origin, &facts->self) ||
		   (i >= 0 && turn->record.peers[i].voted_request == turn->record.request);
}

/* Vote for each open request of a living member, if the vote for its turn is free. */
static void
votes_give(P2pTurn *turn, const P2pTurnFacts *facts)
{
	P2pTurnNumber next = next_number(&facts->turn_log);

	for (uint32_t i = 0; i < turn->record.npeers; i++)
	{
		P2pTurnPeer *peer = &turn->record.peers[i];
		int order = p2p_turn_compare(&peer->next, &next);

		if (!peer->asks || !is_alive(facts, &peer->origin) || order < 0 ||
			(order == 0 && asks(turn, facts)) || !vote_is_free(turn, &peer->next))
			continue;
		peer->has_our_vote = true;
		turn->is_dirty = true;
	}
}

void
p2p_turn_message(const P2pTurn *turn, const P2pTurnFacts *facts, P2pTurnMessage *message)
{
	const P2pTurnPeer *chosen = NULL;

	assert(!turn->is_dirty);
	memset(message, 0, sizeof(*message));
	message->next = next_number(&facts->turn_log);
	message->request = turn->record.request;
	message->asks = asks(turn, facts);
	message->waits_since = facts->waits_since;
	message->retires = facts->retires;
	for (uint32_t i = 0; i < turn->record.npeers; i++)
	{
		const P2pTurnPeer *peer = &turn->record.peers[i];

		if (peer->has_our_vote && is_present(facts, &peer->origin) &&
			p2p_turn_compare(&peer->next, chosen != NULL ? &chosen->next : &message->next) >= 0)
			chosen = peer;
	}
	if (chosen != NULL)
		message->vote = (P2pTurnVote) {chosen->origin, chosen->request};
}

bool
p2p_turn_messages_equal(const P2pTurnMessage *a, const P2pTurnMessage *b)
{
	return p2p_turn_compare(&a->next, &b->next) == 0 && a->request == b->request &&
		   a->asks == b->asks && a->waits_since == b->waits_since && a->retires == b->retires &&
		   p2p_origin_equal(&a->vote.member, &b->vote.member) && a->vote.request == b->vote.request;
}

bool
p2p_turn_may_enter(const P2pTurn *turn, const P2pTurnFacts *facts)
{
	const P2pTurnLog *turn_log = &facts->turn_log;

	/* a forced turn of another node can overtake it */
	return turn->phase == P2P_TURN_HOLDING &&
		   p2p_turn_compare(&turn->number, &turn_log->used) >= 0 &&
		   p2p_turn_compare(&turn->number, &turn_log->end.number) > 0;
}

const P2pOrigin *
p2p_turn_user(const P2pTurnLog *turn_log)
{
	return is_open(turn_log) ? &turn_log->user : NULL;
}

void
p2p_turn_force(P2pTurn *turn, const P2pTurnFacts *facts)
{
	if (p2p_turn_may_enter(turn, facts))
		return;
	turn->number = next_number(&facts->turn_log);
	turn->number.rank++;
	turn->number.forcer = facts->self.id;
	turn->phase = P2P_TURN_HOLDING;
}

void
p2p_turn_end(const P2pTurn *turn, const P2pTurnFacts *facts, P2pTurnEnd *end)
{
	assert(turn->phase == P2P_TURN_ENDING);
	memset(end, 0, sizeof(*end));
	end->number = turn->number;
	end->tie_breaker = tie_breaker_stays(turn, facts) ? facts->turn_log.end.tie_breaker
													  : *tie_breaker_choose(turn, facts);
	for (uint32_t i = 0; i < facts->nmembers; i++)
	{
		if (is_next_voter(facts, &facts->members[i].origin))
			end->voters[end->nvoters++] = facts->members[i].origin;
	}
}
