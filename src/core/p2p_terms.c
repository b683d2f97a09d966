/*
 * p2p_terms.c
 *	  The election of a leader, and the choice of its transactions.
 *
 * The rules are those of Paxos (Lamport, 1998), with the up-to-date candidate, the pre-vote and the
 * joint consensus of Raft (Ongaro, 2014). The change logs are the log, and gossip carries them. So
 * the nodes only decide how much of each leader's log counts.
 *
 *	  promise	A candidate asks for promises for a new term. A node gives one promise in a term,
 *				and votes in no lower term afterwards.
 *	  propose	The candidate needs the promises of a majority that has no more than itself: first
 *				by the term of the configuration, then by the length of that term's log. It proposes
 *				what it has as the cuts of a new configuration.
 *	  adopt		A node takes over any later configuration when it stores the cuts. That is a vote,
 *				unless it has promised a greater term. Its length then is a vote for the leader's
 *				log.
 *	  choose	What a majority has voted for is chosen. Any node passes that on.
 *
 * Two majorities share a node. So each proposal contains all that was or will be chosen in lower
 * terms. A transaction beyond the cut of a chosen configuration is void. It stays in the logs, and
 * all nodes pass over it (p2p_voids.c). Its origin rewinds its tables, and votes meanwhile.
 *
 * A leader sends batches before it has flushed them, and chooses none that it has not flushed. So
 * after a crash it has all that was chosen in its term, even if others have more (p2p_reserve.c).
 *
 * A leader begins a new term to change the voters or the mode, or to overtake a failed candidate.
 * Its clients do not notice that. All these terms form a tenure, and its batches name the tenure.
 *
 * Only a chosen configuration can be followed by one with other voters. The new configuration needs
 * a majority of both sets. A group without a leader has no voters, so there a candidate needs all
 * members.
 *
 * Lease. A node that votes for a leader's request is bound for the time of a lease, also after a
 * restart. Meanwhile it supports no other tenure. The leader counts from when it sent the request,
 * and steps down when the lease of a majority ends. Only reads and locks rely on that. No clock
 * decides what is chosen.
 *
 * Clones. Votes are replies, so they come from the server at a member's address. But a candidate
 * also counts itself. So a server stands only after a member has connected to it. Until then it
 * does not announce the end of a tenure either, because the original may still lead.
 *
 * Spokes. They are members, but no voters. p2p_spoke_terms.c says how hubs speak for them.
 *
 * Called by src/pg/leader, and by contrib/sim/terms, which also breaks each rule.
 */
#include "p2p_terms.h"

#include <assert.h>

#include "p2p_spoke_terms.h"
#include "p2p_succession.h"

/* A leader gives up this part of each lease, since clocks differ in their speed. */
#define DRIFT_PARTS 10
/* A candidate waits this part of a lease for each better one: a time slice. */
#define SLICE_PARTS 10
/*
 * A successor, or a node of a higher rank, gets so many time slices. It may have to fetch batches.
 */
#define PREFERRED_SLICES 3

/* Return the time at which a part of a lease will have passed. */
static int64_t
after_part(const P2pElector *e, int parts)
{
	return e->facts.now_us + p2p_elector_lease_us(e) / parts;
}

/* Return for how long a leader relies on a vote, from the time of its request. */
static int64_t
held_us(const P2pElector *e)
{
	return p2p_elector_lease_us(e) - p2p_elector_lease_us(e) / DRIFT_PARTS;
}

static P2pTermPeer
own(const P2pElector *e)
{
	return p2p_elector_peer(e, &e->self);
}

/*
 * Measures of members
 */

static bool
has_more(const P2pTermPeer *a, const P2pTermPeer *b)
{
	return a->term != b->term ? a->term > b->term : a->length > b->length;
}

/*
 * Return whether a member can have a chosen transaction that this node lacks. A crash takes only
 * early batches from a leader. If it lacks more, its disk has gone back to an older state.
 */
static bool
has_more_chosen(const P2pElector *e, const P2pTermPeer *peer)
{
	const P2pReserve *reserve = &e->facts.reserve;
	P2pTermPeer me = own(e);

	return has_more(peer, &me) && !(peer->term == me.term && me.tenure == reserve->tenure &&
									peer->length < reserve->last_seq);
}

static uint64_t
would_support(const P2pElector *e, const P2pTermPeer *peer)
{
	return p2p_peer_is_fresh(e, peer) && !peer->is_bound && !has_more_chosen(e, peer);
}

static uint64_t
supports(const P2pElector *e, const P2pTermPeer *peer)
{
	return p2p_origin_equal(&peer->promised_to, &e->self) && peer->promised == e->record.promised &&
		   !has_more_chosen(e, peer);
}

/* Return 0 if a member has not voted for the configuration, and else 1 + its length. */
static uint64_t
vote_of(const P2pElector *e, const P2pTermPeer *peer)
{
	bool votes = peer->term == e->record.config.term && peer->promised == peer->term;

	return votes ? 1 + peer->length : 0;
}

static uint64_t
lease_of(const P2pElector *e, const P2pTermPeer *peer)
{
	(void) e;
	return (uint64_t) peer->lease_until_us;
}

static uint64_t
is_at_hand(const P2pElector *e, const P2pTermPeer *peer)
{
	return peer->lease_until_us > after_part(e, 2);
}

/* Return whether a member refuses writes, and this node has applied what it wrote before. */
static uint64_t
is_drained(const P2pElector *e, const P2pTermPeer *peer)
{
	return peer->tenure == e->record.config.tenure && peer->state == P2P_ELECTION_FOLLOWING &&
		   p2p_vector_get(&e->facts.applied, &peer->origin) >= peer->closed_seq;
}

/*
 * The leader
 */

void
p2p_terms_resign(P2pElector *e)
{
	if (e->leads && e->ended < e->record.config.tenure)
	{
		e->ended = e->record.config.tenure;
		e->successor = e->order == P2P_ORDER_LEADER ? e->ordered : (P2pOrigin) {0};
		e->retires_by_itself = e->retires_us != 0;
		e->speaks_until_us = after_part(e, 1);
	}
	e->leads = e->asks = false;
	e->gives_up_us = e->lease_until_us = e->retires_us = 0;
	p2p_election_state_follow(e);
}

/* Let another node try first. */
static void
stand_back(P2pElector *e)
{
	p2p_terms_resign(e);
	e->eligible_us = after_part(e, 3);
}

/* Return whether no client can commit here, and all earlier commits are chosen. */
static bool
is_at_rest(const P2pElector *e)
{
	return (e->state == P2P_ELECTION_PAUSED || e->state == P2P_ELECTION_FOLLOWING) &&
		   p2p_elector_fate(e) == P2P_FATE_CHOSEN;
}

/* Choose the next voters: the present ones that are members, and those that can become one. */
static void
voters_choose(const P2pElector *e, P2pVoters *voters)
{
	const P2pVoters *present = &e->record.config.voters;

	p2p_vector_clear(voters);
	for (uint32_t i = 0; i < e->facts.members.count; i++)
	{
		const P2pOrigin *member = &e->facts.members.entries[i].origin;
		P2pTermPeer peer = p2p_elector_peer(e, member);

		if (p2p_member_is_spoke(e, member))
			continue;
		if (p2p_voters_have(present, member) ||
			(is_at_hand(e, &peer) && peer.obstacle != P2P_OBSTACLE_STATUS))
			(void) p2p_vector_set(voters, member, 1);
	}
	if (voters->count == 0 || !p2p_majority_reach(e, voters, is_at_hand))
		*voters = *present;
}

static P2pLeaderMode
mode_choose(const P2pElector *e)
{
	if (e->order == P2P_ORDER_OFF && is_at_rest(e))
		return P2P_MODE_OFF;
	if (e->record.config.mode == P2P_MODE_OPENING && !e->facts.is_evicting &&
		p2p_all_reach(e, &e->facts.members, is_drained))
		return P2P_MODE_ON;
	return e->record.config.mode;
}

static uint64_t
greatest_promise(const P2pElector *e)
{
	uint64_t greatest =
		e->record.promised > e->record.chosen_term ? e->record.promised : e->record.chosen_term;

	for (uint32_t i = 0; i < e->npeers; i++)
	{
		if (e->peers[i].promised > greatest)
			greatest = e->peers[i].promised;
	}
	return greatest;
}

static bool
needs_new_term(const P2pElector *e)
{
	P2pVoters voters;

	if (greatest_promise(e) > e->record.promised)
		return true;
	if (e->asks)
		return false;
	voters_choose(e, &voters);
	return mode_choose(e) != e->record.config.mode ||
		   (!p2p_elector_has_cut_reserve(e) &&
			p2p_vector_get(&e->reach, &e->self) >= e->facts.reserve.last_seq) ||
		   !p2p_vector_equal(&voters, &e->record.config.voters);
}

static void
votes_count(P2pElector *e)
{
	P2pTermRecord *record = &e->record;
	uint64_t votes = p2p_quorum_reach(e, vote_of);
	uint64_t flushed = own(e).length;

	if (votes == 0)
		return;
	if (votes > 1 + flushed)
		votes = 1 + flushed;
	(void) p2p_vector_raise(&record->chosen, &e->self, votes - 1);
	if (p2p_record_is_chosen(record))
		return;
	(void) p2p_vector_merge(&record->chosen, &record->config.ends);
	record->chosen_voids = record->config.voids;
	record->chosen_term = record->config.term;
	record->chosen_tenure = record->config.tenure;
	e->is_dirty = true;
}

static bool
successor_is_ready(const P2pElector *e)
{
	P2pTermPeer next = p2p_elector_peer(e, &e->ordered);

	return e->order == P2P_ORDER_LEADER && p2p_elector_must_yield(e) && is_at_rest(e) &&
		   is_at_hand(e, &next) && next.obstacle == P2P_CAN_LEAD && vote_of(e, &next) > 0 &&
		   next.applied >= e->facts.led_seq;
}

/* Hand over without an operator, if another node should lead. */
static void
handover_consider(P2pElector *e)
{
	const P2pTermPeer *next = p2p_successor_find(e);

	if (next == NULL)
		e->retires_us = 0;
	else if (e->retires_us == 0)
	{
		p2p_terms_order(e, P2P_ORDER_LEADER, &next->origin);
		e->retires_us = e->order_until_us = after_part(e, 1);
		e->stays_until_us = e->retires_us + e->facts.probation_us;
	}
	else if (e->facts.now_us >= e->retires_us)
		p2p_terms_resign(e);
}

static void
lead(P2pElector *e)
{
	votes_count(e);
	if (p2p_record_is_off(&e->record) || successor_is_ready(e))
	{
		p2p_terms_resign(e);
		e->order = P2P_ORDER_NONE;
		return;
	}
	e->lease_until_us = (int64_t) p2p_quorum_reach(e, lease_of);
	if (!p2p_elector_is_established(e))
		return;
	e->gives_up_us = 0;
	if (needs_new_term(e))
		p2p_terms_stand(e);
	handover_consider(e);
}

/*
 * A candidate
 */

static void
promise(P2pElector *e, uint64_t term, const P2pOrigin *to)
{
	e->record.promised = term;
	e->record.promised_to = *to;
	e->is_dirty = true;
}

void
p2p_terms_stand(P2pElector *e)
{
	promise(e, greatest_promise(e) + 1, &e->self);
	e->asks = true;
	if (!e->leads)
		e->gives_up_us = after_part(e, 2);
}

/* Return whether all members decide, in place of the voters. */
static bool
all_members_decide(const P2pElector *e)
{
	return p2p_record_is_off(&e->record) || (e->order == P2P_ORDER_FORCE && !e->leads);
}

static void
non_spokes_find(const P2pElector *e, P2pVoters *set)
{
	p2p_vector_clear(set);
	for (uint32_t i = 0; i < e->facts.members.count; i++)
	{
		if (!p2p_member_is_spoke(e, &e->facts.members.entries[i].origin))
			set->entries[set->count++] = e->facts.members.entries[i];
	}
}

static uint64_t
is_self(const P2pElector *e, const P2pTermPeer *peer)
{
	return p2p_origin_equal(&peer->origin, &e->self);
}

static bool
has_electorate(const P2pElector *e, P2pMeasure measure)
{
	return (all_members_decide(e) ? p2p_all_reach(e, &e->facts.members, measure)
								  : p2p_quorum_reach(e, measure)) != 0;
}

/* Return whether this node could win. Hubs report on their spokes only when it has stood. */
static bool
has_prospects(const P2pElector *e)
{
	P2pVoters others;

	if (!all_members_decide(e))
		return p2p_quorum_reach(e, would_support) != 0;
	non_spokes_find(e, &others);
	return p2p_all_reach(e, &others, would_support) != 0;
}

/*
 * Return whether this node may lead or stand. Most obstacles do not count for switching the mode
 * off. But if a relay won, all nodes with tables could have void commits.
 */
static bool
is_eligible(const P2pElector *e)
{
	P2pObstacle obstacle = own(e).obstacle;

	if (obstacle == P2P_OBSTACLE_COMMITS || obstacle == P2P_OBSTACLE_RELAY ||
		obstacle == P2P_OBSTACLE_SPOKE ||
		(e->record.chosen_term > e->record.config.term && !all_members_decide(e)))
		return false;
	if (e->facts.may_be_clone && !e->leads && !has_electorate(e, is_self))
		return false;
	if (p2p_record_is_off(&e->record))
		return obstacle == P2P_CAN_LEAD && e->order == P2P_ORDER_LEADER &&
			   !p2p_elector_must_yield(e);
	return obstacle == P2P_CAN_LEAD || e->order == P2P_ORDER_OFF ||
		   e->record.config.mode == P2P_MODE_OFF ||
		   (p2p_obstacle_is_mild(obstacle) && p2p_election_leads(e->state));
}

/* Set the mode and the voters of the next configuration. */
static void
configuration_choose(const P2pElector *e, P2pConfiguration *next)
{
	if (all_members_decide(e))
	{
		next->mode = next->mode == P2P_MODE_OFF ? P2P_MODE_OPENING : next->mode;
		non_spokes_find(e, &next->voters);
		p2p_vector_clear(&next->old_voters);
	}
	else if (p2p_record_is_chosen(&e->record))
	{
		next->old_voters = next->voters;
		if (!e->leads)
			return;
		next->mode = mode_choose(e);
		voters_choose(e, &next->voters);
		if (next->mode == P2P_MODE_OFF)
			p2p_vector_clear(&next->voters);
	}
}

/* Say in the next configuration which transactions of the earlier terms count. */
static void
past_describe(const P2pElector *e, P2pConfiguration *next)
{
	const P2pTermRecord *record = &e->record;
	const P2pOrigin *last = &record->config.leader;

	/* only force lets a node lead that could not adopt the last chosen configuration */
	if (record->config.term < record->chosen_term)
	{
		next->ends = record->chosen;
		next->voids = record->chosen_voids;
	}
	else if (p2p_vector_covers(&e->facts.stable, &record->config.cuts))
		p2p_voids_forget(&next->voids);
	if (record->config.tenure >= record->chosen_tenure)
		(void) p2p_vector_raise(&next->ends, last, p2p_vector_get(&e->reach, last));
	if (p2p_elector_owes_voids(e, next))
		p2p_voids_add(&next->voids, e->facts.led_tenure, p2p_vector_get(&next->ends, &e->self));
	next->cuts = e->reach;
}

static void
propose(P2pElector *e)
{
	P2pConfiguration next = e->record.config;

	assert(e->record.promised > next.term);
	configuration_choose(e, &next);
	next.term = e->record.promised;
	next.leader = e->self;
	past_describe(e, &next);
	if (!e->leads)
	{
		next.tenure = next.term;
		next.lease_ms = e->facts.lease_ms;
		e->gives_up_us = after_part(e, 1);
		for (uint32_t i = 0; i < e->npeers; i++)
			e->peers[i].lease_until_us = 0;
	}
	e->record.config = next;
	e->is_dirty = e->leads = true;
	e->asks = false;
	e->bound_until_us = 0;
}

/*
 * Return how many time slices this node leaves to others: to a successor, and to those that are
 * ahead. A crashed leader leaves a whole lease to a member that has more of its log. That is safer
 * if its disk has lost more than it should.
 */
static int64_t
slices_to_wait(const P2pElector *e)
{
	P2pTermPeer me = own(e);
	bool has_successor = e->ended == me.tenure && e->successor.epoch != 0;
	int64_t slices = (int64_t) PREFERRED_SLICES * (has_successor + p2p_superiors_count(e));

	if (all_members_decide(e) || (has_successor && p2p_origin_equal(&e->successor, &e->self)))
		return 0;
	for (uint32_t i = 0; i < e->npeers; i++)
	{
		const P2pTermPeer *peer = &e->peers[i];
		bool is_ahead = peer->applied != me.applied
							? peer->applied > me.applied
							: p2p_origin_compare(&peer->origin, &e->self) > 0;

		if (p2p_peer_is_fresh(e, peer) && has_more(peer, &me) && !has_more_chosen(e, peer))
			slices += SLICE_PARTS;
		slices += p2p_peer_is_fresh(e, peer) && peer->obstacle == P2P_CAN_LEAD &&
				  p2p_peer_rank(peer) == p2p_peer_rank(&me) &&
				  (has_more(peer, &me) || (is_ahead && !has_more(&me, peer)));
	}
	return slices;
}

/* Stand only if a majority would agree. So a node with a bad link deposes no leader. */
static void
candidacy_consider(P2pElector *e)
{
	int64_t now_us = e->facts.now_us;

	if (own(e).is_bound || !is_eligible(e) || !has_prospects(e))
		e->eligible_us = e->eligible_us > now_us ? e->eligible_us : now_us;
	else if (now_us >= e->eligible_us + slices_to_wait(e) * p2p_elector_lease_us(e) / SLICE_PARTS)
		p2p_terms_stand(e);
}

/*
 * All nodes
 */

void
p2p_terms_start(P2pElector *e)
{
	const P2pConfiguration *config = &e->record.config;

	e->state = p2p_election_state_at_start(&e->record);
	e->reach = config->cuts;
	if (p2p_origin_equal(&config->leader, &e->self))
		e->ended = config->tenure;
	else if (!p2p_record_is_off(&e->record))
		e->bound_until_us = after_part(e, 1); /* it may have given a lease */
}

void
p2p_terms_reach(P2pElector *e, uint64_t tenure, const P2pVector *tail)
{
	if (tenure == e->record.config.tenure)
		(void) p2p_vector_merge(&e->reach, tail);
}

/* End what has run out. A late message must not revive it. */
static void
time_pass(P2pElector *e)
{
	int64_t end_us = e->gives_up_us != 0 ? e->gives_up_us : e->lease_until_us;

	(void) p2p_vector_merge(&e->reach, &e->facts.applied);
	p2p_readiness_follow(e);
	if (e->facts.is_hub && e->state != P2P_ELECTION_FREE)
		e->tells_until_us = after_part(e, 1);
	if (e->facts.now_us >= e->order_until_us)
		e->order = P2P_ORDER_NONE;
	if ((e->leads || e->asks) && (e->facts.now_us >= end_us || !is_eligible(e)))
		stand_back(e);
}

void
p2p_terms_step(P2pElector *e)
{
	time_pass(e);
	p2p_election_state_follow(e);
	if (!e->leads && !e->asks)
		candidacy_consider(e);
	if (e->asks && has_electorate(e, supports))
		propose(e);
	if (e->leads)
		lead(e);
	p2p_election_state_follow(e);
}

int64_t
p2p_terms_confirmed_us(const P2pElector *e)
{
	return e->lease_until_us - held_us(e);
}

void
p2p_terms_order(P2pElector *e, P2pOrder order, const P2pOrigin *ordered)
{
	e->order = order;
	e->ordered = *ordered;
	e->order_until_us = after_part(e, 3);
}

bool
p2p_terms_must_send(const P2pElector *e)
{
	return e->leads || e->facts.now_us < e->speaks_until_us ||
		   (!p2p_member_is_spoke(e, &e->self) && !own(e).is_bound &&
			(e->state != P2P_ELECTION_FREE || is_eligible(e)));
}

void
p2p_terms_tell(const P2pElector *e, P2pVoteMessage *vote_message)
{
	P2pTermPeer me = own(e);

	*vote_message = (P2pVoteMessage) {
		.record = e->record,
		.length = me.length,
		.applied = me.applied,
		.closed_seq = e->closed_seq,
		.ended = e->facts.may_be_clone ? 0 : e->ended,
		.successor = e->successor,
		.state = e->state,
		.obstacle = me.obstacle,
		.priority = me.priority,
		.readiness = me.readiness,
		.asks = e->asks,
		.leads = e->leads,
		.is_bound = me.is_bound,
	};
}

/* Return the entry of a member. If there is no room, it replaces the one that was silent longest.
 */
static P2pTermPeer *
peer_enter(P2pElector *e, const P2pOrigin *member)
{
	P2pTermPeer *peer = e->peers;

	for (uint32_t i = 0; i < e->npeers; i++)
	{
		if (p2p_origin_equal(member, &e->peers[i].origin))
			return &e->peers[i];
		if (e->peers[i].fresh_until_us < peer->fresh_until_us)
			peer = &e->peers[i];
	}
	if (e->npeers < P2P_MAX_MEMBERS)
		peer = &e->peers[e->npeers++];
	*peer = (P2pTermPeer) {.origin = *member};
	return peer;
}

static void
configuration_adopt(P2pElector *e, const P2pConfiguration *config)
{
	if (config->term <= e->record.config.term ||
		(own(e).is_bound && config->tenure != e->record.config.tenure) ||
		!p2p_vector_covers(&e->facts.stored, &config->cuts))
		return;
	stand_back(e);
	if (config->tenure != e->record.config.tenure)
		e->healthy_us = e->facts.now_us;
	if (config->term >= e->record.promised)
		promise(e, config->term, &config->leader);
	e->record.config = *config;
	e->reach = config->cuts;
	e->is_dirty = true;
}

void
p2p_terms_learn(P2pElector *e, const P2pTermRecord *other)
{
	P2pTermRecord *record = &e->record;

	/* without room for all ends, a chosen transaction would count as void */
	if (!p2p_vector_merge(&record->chosen, &other->chosen) ||
		other->chosen_term <= record->chosen_term)
		return;
	record->chosen_term = other->chosen_term;
	record->chosen_tenure = other->chosen_tenure;
	record->chosen_voids = other->chosen_voids;
	e->is_dirty = true;
}

/* Learn from a request or a reply. */
static void
message_learn(P2pElector *e, const P2pVoteMessage *vote_message)
{
	P2pTermRecord *record = &e->record;

	time_pass(e);
	p2p_terms_learn(e, &vote_message->record);
	if (vote_message->ended > e->ended)
	{
		e->ended = vote_message->ended;
		e->successor = vote_message->successor;
	}
	if (vote_message->ended == record->config.tenure ||
		record->chosen_tenure > record->config.tenure)
		e->bound_until_us = 0;
	configuration_adopt(e, &vote_message->record.config);
	if (vote_message->is_bound && p2p_member_is_spoke(e, &e->self))
		e->told_until_us = after_part(e, 1);
}

/*
 * Give the leader a lease, if this node votes for it. A leader whose batches do not arrive gets
 * none, because it cannot commit.
 */
static bool
lease_grant(P2pElector *e, const P2pVoteMessage *request)
{
	const P2pConfiguration *config = &e->record.config;
	uint64_t stored = p2p_vector_get(&e->facts.stored, &config->leader);

	if (!request->leads || request->record.config.tenure != config->tenure ||
		e->record.promised != config->term || e->ended == config->tenure ||
		(stored < request->length && stored == e->bound_seq && !e->facts.hears_leader))
		return false;
	e->bound_until_us = e->facts.now_us + INT64_C(1000) * config->lease_ms;
	e->bound_seq = stored;
	e->eligible_us = e->facts.now_us;
	return true;
}

uint64_t
p2p_terms_serve(P2pElector *e, const P2pOrigin *from, const P2pVoteMessage *request)
{
	uint64_t term = request->record.promised;
	uint64_t granted;

	message_learn(e, request);
	granted = lease_grant(e, request) ? e->record.config.tenure : 0;
	if (request->asks && term > e->record.promised &&
		(!own(e).is_bound || p2p_origin_equal(from, &e->record.config.leader)))
	{
		stand_back(e);
		promise(e, term, from);
	}
	else if (request->asks && e->asks && term == e->record.promised &&
			 p2p_origin_compare(&e->self, from) > 0)
		p2p_terms_stand(e); /* breaks the tie */
	else if (p2p_member_is_spoke(e, &e->self) && term > e->record.promised && !own(e).is_bound)
		promise(e, term, &request->record.promised_to); /* that node may have no link to this one */
	if (request->asks && e->facts.is_hub)
		e->tells_until_us = after_part(e, 1);
	if (request->order != P2P_ORDER_NONE)
		p2p_terms_order(e, request->order, &request->ordered);
	p2p_terms_step(e);
	return granted;
}

void
p2p_terms_hear(P2pElector *e, const P2pOrigin *from, const P2pVoteMessage *reply, int64_t sent_us)
{
	P2pTermPeer *peer = peer_enter(e, from);
	int64_t until_us = sent_us + held_us(e);

	if (sent_us < peer->asked_us)
		return;
	message_learn(e, reply);
	peer->asked_us = sent_us;
	peer->promised = reply->record.promised;
	peer->promised_to = reply->record.promised_to;
	peer->term = reply->record.config.term;
	peer->tenure = reply->record.config.tenure;
	peer->length = reply->length;
	peer->applied = reply->applied;
	peer->closed_seq = reply->closed_seq;
	peer->state = reply->state;
	peer->obstacle = reply->obstacle;
	peer->priority = reply->priority;
	peer->readiness = reply->readiness;
	peer->is_bound = reply->is_bound;
	peer->fresh_until_us = after_part(e, 3);
	if (e->leads && reply->granted == e->record.config.tenure && until_us > peer->lease_until_us)
		peer->lease_until_us = until_us;
	for (const P2pSpokeReport *report = reply->reports; report < reply->reports + reply->nreports;
		 report++)
	{
		if (p2p_origin_equal(&report->origin, from) || p2p_member_is_spoke(e, &report->origin))
			p2p_report_take(peer_enter(e, &report->origin), report);
	}
	p2p_terms_step(e);
}
