/*
 * p2p_succession.h
 *	  Which node should lead next.
 */
#ifndef P2P_SUCCESSION_H
#define P2P_SUCCESSION_H

#include "p2p_election_state.h"

/* Return whether a leader with this obstacle serves its clients until another node can lead. */
static inline bool
p2p_obstacle_is_mild(P2pObstacle obstacle)
{
	return obstacle == P2P_OBSTACLE_SHUTDOWN || obstacle == P2P_OBSTACLE_SILENT ||
		   obstacle == P2P_OBSTACLE_PRIORITY;
}

/* Let e->readiness follow the time and the facts. */
void p2p_readiness_follow(P2pElector *e);
/* Return the priority of a member if it is up to date, and otherwise 0. */
uint32_t p2p_peer_rank(const P2pTermPeer *peer);
/* Return how many members with a higher rank than this node can be expected to stand. */
int p2p_superiors_count(const P2pElector *e);
/* Return the member to which this leader should hand over now, or NULL. */
const P2pTermPeer *p2p_successor_find(const P2pElector *e);

#endif /* P2P_SUCCESSION_H */
