/*
 * p2p_place.c
 *	  Which nodes have the copies of a table that is not on all of them.
 *
 * The rules:
 *
 *	  1. Wanted are the k usable nodes with the greatest ranks. The rank of a node is a hash of the
 *		 table's key and the node's id. So if a node is added or lost, only the tables move that it
 *		 gets or had. This is rendezvous hashing (Thaler and Ravishankar 1998).
 *	  2. A node that has a copy writes the list: wanted nodes without a copy are to get one. When
 *		 all wanted nodes have one and are running, the others are taken from the list, and not
 *		 before.
 *	  3. A node on the list copies the table from any node that has it, and then says so in the
 *		 list. A node that the list takes for a holder, although it has no copy, corrects that.
 *	  4. A node that is not on the list drops its copy when every holder on the list has confirmed
 *		 that it has one, and there is at least one. A node confirms that only if it is on its own
 *		 list, too. The list must be the same at the drop as when the node began to ask. If the list
 *		 has too few holders, it puts itself on the list.
 *
 * So a table never loses its last copy, in whatever order the changes of the list arrive: of the
 * nodes that have confirmed, one has dropped its copy last, and it needed a later confirmation.
 * contrib/sim/place tries this in every order of events, with the functions of this file, and shows
 * that no part of rule 4 can be left out.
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
		complete &= places[i].mark == P2P_PLACE_HOLDS && !places[i].is_down;
		if (places[i].mark == P2P_PLACE_NONE)
		{
			places[i].mark = P2P_PLACE_FILLS;
			changed = true;
		}
	}
	for (uint32_t i = 0; i < n; i++)
	{
		if (places[i].mark == P2P_PLACE_NONE || is_wanted(places, n, copies, i) ||
			(places[i].mark == P2P_PLACE_HOLDS && !(complete && any)))
			continue;
		places[i].mark = P2P_PLACE_NONE;
		changed = true;
	}
	return changed;
}

P2pPlaceStep
p2p_place_step(P2pPlaceMark mark, bool has_replica)
{
	switch (mark)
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
