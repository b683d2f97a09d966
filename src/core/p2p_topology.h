/*
 * p2p_topology.h
 *	  From which other member a node gets the batches of an origin, if it does not pull them from
 *	  the origin.
 */
#ifndef P2P_TOPOLOGY_H
#define P2P_TOPOLOGY_H

#include "p2p_types.h"

typedef enum P2pTopology
{
	P2P_TOPOLOGY_MESH = 0, /* directly; in large groups over a tree of members */
	P2P_TOPOLOGY_RING,     /* from a neighbour */
	P2P_TOPOLOGY_HUB       /* from a relay node */
} P2pTopology;

/* A present member, as one node sees it. */
typedef struct P2pTopologyNode
{
	P2pOrigin member;
	bool reachable;       /* it can be asked. True for the node itself */
	bool is_hub;          /* a relay node */
	const char *location; /* where it is; "" = not known */
} P2pTopologyNode;

/*
 * Is there a member between self and origin? If so, *relay is its index. places: at most
 * P2P_MAX_MEMBERS present members, in any order; self and origin are indexes in it.
 */
bool p2p_topology_relay(P2pTopology topology, const P2pTopologyNode *places, uint32_t n,
						uint32_t self, uint32_t origin, uint32_t *relay);

#endif /* P2P_TOPOLOGY_H */
