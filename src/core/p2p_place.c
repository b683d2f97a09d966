/*
 * p2p_place.c
 *	  Which nodes have replicas of a placed table, that is, a table that is not on all nodes.
 *
 * The rules:
 *
 *	  1. The wanted nodes are the k usable nodes with the greatest ranks. The rank of a node is a
 *		 hash of the table's key and the node's id. So if a node is added or lost, only the replicas
 *		 that this node gets or had are moved. This is rendezvous hashing (Thaler and Ravishankar
 *		 1998).
 *	  2. A node that has a replica writes the list. It marks each wanted node without a replica as
 *		 FILLS. It removes the other holders from the list only when all wanted nodes have a replica
 *		 and are running.
 *	  3. A node on the list fills its replica from any holder, and then marks itself as HOLDS. A
 *		 node that is marked as HOLDS but has no replica corrects its replica state.
 *	  4. A node that is not on the list drops its replica when the list has at least one holder, and
 *		 every holder on the list has confirmed that it has a replica. A holder confirms only if its
 *		 own version of the list contains it, too. The list must not change between the first
 *		 request for confirmation and the drop. If the list has too few holders, the node adds
 *		 itself to the list.
 *
 * So a table never loses its last replica, in whatever order the changes of the list arrive.
 * Otherwise some node would have been the last to drop its replica, but that node needed the
 * confirmation of a holder that drops later or never. contrib/sim/place tries this in every order
 * of events, with the functions of this file, and shows that no part of rule 4 can be left out.
 */
#include "p2p_place.h"

#include "p2p_buf.h"
#include "p2p_crypto.h"

uint64_t
p2p_place_rank(uint32_t key, const P2pId *node)
{
	uint8_t bytes[4];
	uint8_t hash[P2P_HASH_SIZE];
	P2pWriter w;
	P2pReader r;

	p2p_writer_init(&w, bytes, sizeof(bytes));
	p2p_put_u32(&w, key);
	p2p_hash(bytes, sizeof(bytes), node, sizeof(*node), hash);
	p2p_reader_init(&r, hash, sizeof(hash));
	return p2p_get_u64(&r);
}

/* Return whether fewer than `copies` usable nodes have a greater rank. */
static bool
is_wanted(const P2pPlace *places, uint32_t n, uint32_t copies, uint32_t i)
{
	uint32_t before = 0;

	for (uint32_t other = 0; other < n; other++)
	{
		if (places[other].usable && (places[other].rank > places[i].rank ||
									 (places[other].rank == places[i].rank && other < i)))
			before++;
	}
	return places[i].usable && (copies == 0 || before < copies);
}

bool
p2p_place_plan(P2pPlace *places, uint32_t n, uint32_t copies)
{
	bool complete = true;
	bool any = false;
	bool changed = false;

	for (uint32_t i = 0; i < n; i++)
	{
		if (!is_wanted(places, n, copies, i))
			continue;
		any = true;
		complete &= places[i].replica_state == P2P_PLACE_HOLDS && !places[i].is_down;
		if (places[i].replica_state == P2P_PLACE_NONE)
		{
			places[i].replica_state = P2P_PLACE_FILLS;
			changed = true;
		}
	}
	for (uint32_t i = 0; i < n; i++)
	{
		if (places[i].replica_state == P2P_PLACE_NONE || is_wanted(places, n, copies, i) ||
			(places[i].replica_state == P2P_PLACE_HOLDS && !(complete && any)))
			continue;
		places[i].replica_state = P2P_PLACE_NONE;
		changed = true;
	}
	return changed;
}

P2pPlaceStep
p2p_place_step(P2pReplicaState replica_state, bool has_replica)
{
	switch (replica_state)
	{
		case P2P_PLACE_NONE:
			return has_replica ? P2P_PLACE_DROP : P2P_PLACE_REST;
		case P2P_PLACE_FILLS:
			return has_replica ? P2P_PLACE_SAY_HOLDS : P2P_PLACE_FILL;
		case P2P_PLACE_HOLDS:
			return has_replica ? P2P_PLACE_REST : P2P_PLACE_SAY_FILLS;
	}
	return P2P_PLACE_REST;
}
