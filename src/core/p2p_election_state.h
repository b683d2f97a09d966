/*
 * p2p_election_state.h
 *	  The election state of a node: what clients can do there, as the election goes on.
 */
#ifndef P2P_ELECTION_STATE_H
#define P2P_ELECTION_STATE_H

#include "p2p_elector.h"

/* Return the election state of a node that starts with this record. */
P2pElectionState p2p_election_state_at_start(const P2pTermRecord *record);
/* Let e->state follow the other fields. */
void p2p_election_state_follow(P2pElector *e);
/*
 * Report that the task of a state is done. `state_changes` is the value of e->state_changes from
 * before the task began; if that has changed, nothing happens. The facts must be from after the
 * task.
 */
void p2p_election_state_done(P2pElector *e, uint32_t state_changes);

/* Return whether a node in this state serves clients as their leader. */
static inline bool
p2p_election_leads(P2pElectionState state)
{
	return state == P2P_ELECTION_LEADING || state == P2P_ELECTION_PAUSING ||
		   state == P2P_ELECTION_PAUSED;
}

/* Return whether a node in this state must hide its tables. */
static inline bool
p2p_election_hides(P2pElectionState state)
{
	return state == P2P_ELECTION_ENDING || state == P2P_ELECTION_DOUBTING ||
		   state == P2P_ELECTION_VOID;
}

#endif /* P2P_ELECTION_STATE_H */
