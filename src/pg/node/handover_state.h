/*
 * handover_state.h
 *	  What this node notes about a member so that the two do not write to their copies of a table at the same time
 *	  (home/handover.c). Part of RpMember. Lock: RpNode.vector_lock.
 */
#ifndef RP_NODE_HANDOVER_STATE_H
#define RP_NODE_HANDOVER_STATE_H

#include "postgres.h"

typedef struct RpHandover
{
	/* Counter of the first state in which the member had its present service; 0: none yet. Writer: membership/member_states.c. */
	uint64		service_counter;
	/* How often the link to the member was established. Writer: gossip. */
	uint64		links;
	/* The term in which the member has last given way to this node. Writer: home/handover.c. */
	uint64		settled_term;

	/*
	 * When this node has last given way to the member, monotonic: for the tables on whose list the member comes earlier, and for
	 * those on whose list it comes later. Writer: serve/give_way.c.
	 */
	int64		earlier_us;
	int64		later_us;
} RpHandover;

#endif							/* RP_NODE_HANDOVER_STATE_H */
