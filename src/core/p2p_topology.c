/*
 * p2p_topology.c
 *	  The paths on which the batches of each origin reach the members.
 *
 *	  mesh	 Members at the location of the origin form the tree of p2p_relay.c. At each other
 *			 location, one member gets the batches from the origin, and the other members there form
 *			 a tree below that member. So the batches cross the network between two locations only
 *			 once. If no locations are set, all members count as one location.
 *	  ring	 The members form a circle in the order of their ids. Each gets the batches from its
 *			 neighbour on the shorter way to the origin.
 *	  hub	 Relay nodes get the batches from the origin, and all other members from a relay node,
 *			 at their own location if there is one.
 *
 * A member that cannot be reached is left out, so no member is indispensable. Two nodes that reach
 * different members can choose each other for a moment. So the caller trusts a path only while it
 * keeps up with the origin (p2p_relay.h), and asks the origin itself otherwise.
 *
 * Called by the gossip worker.
 */
#include "p2p_topology.h"

#include <assert.h>
#include <string.h>

#include "p2p_relay.h"

/* A selection of places, as p2p_relay.c takes members. */
typedef struct Chosen
{
	P2pOrigin members[P2P_MAX_MEMBERS];
	uint32_t index[P2P_MAX_MEMBERS];
	uint32_t n;
} Chosen;

static void
choose(Chosen *chosen, const P2pTopologyNode *places, uint32_t i)
{
	chosen->members[chosen->n] = places[i].member;
	chosen->index[chosen->n++] = i;
}

static bool
is_near(const P2pTopologyNode *a, const P2pTopologyNode *b)
{
	return strcmp(a->location, b->location) == 0;
}

/* Find the relay of self in the tree that some members form below root. */
static bool
tree_relay(const Chosen *tree, const P2pTopologyNode *places, uint32_t self, uint32_t root,
		   uint32_t *relay)
{
	uint32_t found;

	if (!p2p_relay_find(tree->members, tree->n, &places[self].member, &places[root].member,
						P2P_FANOUT, &found))
		return false;
	*relay = tree->index[found];
	return true;
}

static bool
mesh_relay(const P2pTopologyNode *places, uint32_t n, uint32_t self, uint32_t origin,
		   uint32_t *relay)
{
	Chosen near = {.n = 0};
	Chosen reachable = {.n = 0};
	uint32_t first;

	for (uint32_t i = 0; i < n; i++)
	{
		if (!is_near(&places[i], &places[self]))
			continue;
		choose(&near, places, i);
		if (places[i].reachable)
			choose(&reachable, places, i);
	}
	if (is_near(&places[self], &places[origin]))
		return tree_relay(&near, places, self, origin, relay);
	first =
		reachable.index[p2p_relay_first(reachable.members, reachable.n, &places[origin].member)];
	if (first == self)
		return false;
	if (!tree_relay(&near, places, self, first, relay))
		*relay = first;
	return true;
}

/*
 * Return how many members have an id between the ids of `self` and `other`, in ascending order with
 * wraparound.
 */
static uint32_t
steps_up(const P2pTopologyNode *places, uint32_t n, uint32_t self, uint32_t other)
{
	bool wraps = p2p_origin_compare(&places[other].member, &places[self].member) < 0;
	uint32_t steps = 0;

	for (uint32_t i = 0; i < n; i++)
	{
		bool above = p2p_origin_compare(&places[i].member, &places[self].member) > 0;
		bool below = p2p_origin_compare(&places[i].member, &places[other].member) < 0;

		steps += i != self && i != other && (wraps ? above || below : above && below);
	}
	return steps;
}

static bool
ring_relay(const P2pTopologyNode *places, uint32_t n, uint32_t self, uint32_t origin,
		   uint32_t *relay)
{
	uint32_t up = steps_up(places, n, self, origin);
	bool goes_up = 2 * up <= n - 2;
	uint32_t best = goes_up ? up : n - 2 - up; /* members on the way; the origin comes after them */
	bool any = false;

	for (uint32_t i = 0; i < n; i++)
	{
		uint32_t steps = goes_up ? steps_up(places, n, self, i) : steps_up(places, n, i, self);

		if (i == self || i == origin || !places[i].reachable || steps >= best)
			continue;
		best = steps;
		*relay = i;
		any = true;
	}
	return any;
}

static bool
hub_relay(const P2pTopologyNode *places, uint32_t n, uint32_t self, uint32_t origin,
		  uint32_t *relay)
{
	Chosen all = {.n = 0};
	Chosen near = {.n = 0};
	const Chosen *hubs;

	if (places[self].is_hub || places[origin].is_hub)
		return false;
	for (uint32_t i = 0; i < n; i++)
	{
		if (!places[i].is_hub || !places[i].reachable)
			continue;
		choose(&all, places, i);
		if (is_near(&places[i], &places[self]))
			choose(&near, places, i);
	}
	hubs = near.n > 0 ? &near : &all;
	if (hubs->n == 0)
		return false;
	*relay = hubs->index[p2p_relay_first(hubs->members, hubs->n, &places[self].member)];
	return true;
}

bool
p2p_topology_relay(P2pTopology topology, const P2pTopologyNode *places, uint32_t n, uint32_t self,
				   uint32_t origin, uint32_t *relay)
{
	if (self == origin || n > P2P_MAX_MEMBERS)
		return false;
	assert(self < n && origin < n);
	switch (topology)
	{
		case P2P_TOPOLOGY_MESH:
			return mesh_relay(places, n, self, origin, relay);
		case P2P_TOPOLOGY_RING:
			return ring_relay(places, n, self, origin, relay);
		case P2P_TOPOLOGY_HUB:
			return hub_relay(places, n, self, origin, relay);
	}
	return false;
}
