/*
 * p2p_election_state.c
 *	  The election state of a node: what clients can do there, as the election goes on.
 *
 *	  FREE -> CLOSING => FOLLOWING -> PREPARING => LEADING -> PAUSING => PAUSED -> FREE
 *	   ^                  |    ^                      |          |         |
 *	   +------------------+    +--- DOUBTING <= ENDING <---------+---------+
 *	                           |         |
 *	                           +<= VOID <+
 *
 * At each => the caller has done a task:
 *
 *	  CLOSING, PAUSING	 wait until the running commits have ended, and are captured
 *	  PREPARING			 raise the sequences, empty the unlogged tables, await the running commits
 *	  ENDING			 end the sessions of the tenure, and wait until their commits are captured
 *	  VOID				 give the tables the rows of the group
 *
 * PAUSING also waits until a crash would leave no reserve (p2p_reserve.c). Only a later tenure
 * settles a reserve, and none follows if the leader is switched off.
 *
 * A commit that waits for a majority becomes visible when its session ends, or the server restarts.
 * That is why a former leader hides its tables until it knows the fate of its last commit.
 */
#include "p2p_election_state.h"

P2pElectionState
p2p_election_state_at_start(const P2pTermRecord *record)
{
	if (record->has_led)
		return P2P_ELECTION_ENDING;
	return p2p_record_is_off(record) ? P2P_ELECTION_FREE : P2P_ELECTION_CLOSING;
}

static void
state_set(P2pElector *e, P2pElectionState state)
{
	bool has_led = p2p_election_leads(state) || p2p_election_hides(state);

	e->is_dirty |= has_led != e->record.has_led;
	e->record.has_led = has_led;
	e->state = state;
	e->state_changes++;
}

static bool
shall_serve(const P2pElector *e)
{
	return e->leads && e->record.config.mode == P2P_MODE_ON && !p2p_elector_must_yield(e);
}

static bool
can_begin(const P2pElector *e)
{
	return shall_serve(e) && p2p_elector_is_established(e) && p2p_elector_has_cut_reserve(e) &&
		   p2p_vector_covers(&e->facts.applied, &e->record.config.cuts);
}

/* Return the next election state of a node that serves as leader. */
static P2pElectionState
leader_next(const P2pElector *e)
{
	if (e->state == P2P_ELECTION_PAUSED && p2p_record_is_off(&e->record) &&
		p2p_elector_fate(e) == P2P_FATE_CHOSEN)
		return P2P_ELECTION_FREE;
	if (!e->leads)
		return P2P_ELECTION_ENDING;
	if (shall_serve(e))
		return P2P_ELECTION_LEADING;
	return e->state == P2P_ELECTION_LEADING ? P2P_ELECTION_PAUSING : e->state;
}

static P2pElectionState
state_next(const P2pElector *e)
{
	static const P2pElectionState by_fate[] = {
		[P2P_FATE_CHOSEN] = P2P_ELECTION_FOLLOWING,
		[P2P_FATE_OPEN] = P2P_ELECTION_DOUBTING,
		[P2P_FATE_VOID] = P2P_ELECTION_VOID,
	};

	switch (e->state)
	{
		case P2P_ELECTION_FREE:
		case P2P_ELECTION_CLOSING:
			return p2p_record_is_off(&e->record) ? P2P_ELECTION_FREE : P2P_ELECTION_CLOSING;
		case P2P_ELECTION_FOLLOWING:
			if (p2p_record_is_off(&e->record))
				return P2P_ELECTION_FREE;
			return can_begin(e) ? P2P_ELECTION_PREPARING : e->state;
		case P2P_ELECTION_PREPARING:
			return shall_serve(e) ? e->state : P2P_ELECTION_FOLLOWING;
		case P2P_ELECTION_LEADING:
		case P2P_ELECTION_PAUSING:
		case P2P_ELECTION_PAUSED:
			return leader_next(e);
		case P2P_ELECTION_DOUBTING:
			return by_fate[p2p_elector_fate(e)];
		case P2P_ELECTION_ENDING:
		case P2P_ELECTION_VOID:
			break;
	}
	return e->state;
}

void
p2p_election_state_follow(P2pElector *e)
{
	P2pElectionState next;

	/* the tables end exactly at the cut, so there is nothing to take back */
	if (p2p_reserve_is_open(&e->facts.reserve, &e->record) &&
		p2p_elector_fate(e) == P2P_FATE_CHOSEN)
	{
		e->record.rewound_seq = e->facts.led_seq;
		e->is_dirty = true;
	}
	while ((next = state_next(e)) != e->state)
		state_set(e, next);
}

void
p2p_election_state_done(P2pElector *e, uint32_t state_changes)
{
	if (state_changes != e->state_changes)
		return;
	if (e->state == P2P_ELECTION_VOID)
		e->record.rewound_seq = e->facts.led_seq;
	if (e->state == P2P_ELECTION_CLOSING || e->state == P2P_ELECTION_ENDING ||
		e->state == P2P_ELECTION_VOID)
	{
		e->closed_seq = p2p_vector_get(&e->facts.applied, &e->self);
		state_set(e,
				  e->state == P2P_ELECTION_ENDING ? P2P_ELECTION_DOUBTING : P2P_ELECTION_FOLLOWING);
	}
	else if (e->state == P2P_ELECTION_PREPARING)
		state_set(e, P2P_ELECTION_LEADING);
	else if (e->state == P2P_ELECTION_PAUSING)
		state_set(e, P2P_ELECTION_PAUSED);
	p2p_election_state_follow(e);
}
