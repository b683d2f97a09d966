/*
 * p2p_topology.h
 *	  From which other member a node gets the batches of an origin, if it does not pull them from
 *	  the origin.
 */
#ifndef P2P_TOPOLOGY_H
#define P2P_TOPOLOGY_H

#include "p2p_types.h"

/* The route by which a node gets the batches of an origin. */
typedef enum P2pTopology
{
	P2P_TOPOLOGY_MESH = 0, /* from the origin; in large groups through a tree of members */
	P2P_TOPOLOGY_RING,     /* from a neighbour in a ring of all members */
	P2P_TOPOLOGY_HUB       /* from a relay node */
} P2pTopology;

/* A present member as this node sees it, as input for p2p_topology_relay(). */
typedef struct P2pTopologyNode
{
	P2pOrigin member;
	bool reachable;       /* this node can pull from the member; true for this node itself */
	bool is_hub;          /* the member is a relay node for P2P_TOPOLOGY_HUB */
	const char *location; /* where the member's server is; "" = not known */
} P2pTopologyNode;

/*
 * Find the member from which `self` gets the batches of `origin` in the given topology. If there is
 * such a relay, set *relay and return true. Return false if self pulls directly from the origin.
 *
 * places lists the n present members in any order, at most P2P_MAX_MEMBERS. self, origin and *relay
 * are indexes into places.
 */
bool p2p_topology_relay(P2pTopology topology, const P2pTopologyNode *places, uint32_t n,
						uint32_t self, uint32_t origin, uint32_t *relay);

#endif /* P2P_TOPOLOGY_H */
