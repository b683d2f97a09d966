/*
 * obstacles.h
 *	  Why a node cannot lead, in words for users.
 */
#ifndef RP_LEADER_OBSTACLES_H
#define RP_LEADER_OBSTACLES_H

#include "postgres.h"

#include "p2p_vote_message.h"

/* Return why a node cannot lead, as a clause that begins with "it" or "its". */
const char *rp_obstacle_text(P2pObstacle obstacle);

/* Return whether there is no obstacle, or an operator has chosen it. */
static inline bool
rp_obstacle_is_intended(P2pObstacle obstacle)
{
	return obstacle == P2P_CAN_LEAD || obstacle == P2P_OBSTACLE_READ_ONLY ||
		   obstacle == P2P_OBSTACLE_RELAY || obstacle == P2P_OBSTACLE_MAINTENANCE ||
		   obstacle == P2P_OBSTACLE_PRIORITY || obstacle == P2P_OBSTACLE_SPOKE;
}

#endif /* RP_LEADER_OBSTACLES_H */
