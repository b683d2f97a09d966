/*
 * handover_state.h
 *	  What this node notes about a member so that the two do not write to their copies of a table at the same time
 *	  (home/handover.c). Part of RpMember. Lock: RpNode.vector_lock.
 */
#ifndef RP_NODE_HANDOVER_STATE_H
#define RP_NODE_HANDOVER_STATE_H

#include "postgres.h"

/* Where the member is on the list of a table, seen from this node. */
typedef enum RpOrder
{
	RP_EARLIER,					/* it runs the writes unless its service is worse */
	RP_LATER,					/* only if its service is better */
	RP_ORDERS
} RpOrder;

/* About the tables on whose lists the member has one of these places. Writer: serve/give_way.c. */
typedef struct RpWay
{
	int64		given_us;		/* when this node has last given way, monotonic */
	uint64		commits;		/* transactions that have written to such tables here */
	uint64		covered;		/* how many of them given_seq covers */
} RpWay;

typedef struct RpHandover
{
	/* Counter of the first state in which the member had its present service; 0: none yet. Writer: membership/member_states.c. */
	uint64		service_counter;
	/* How often the link to the member was established. Writer: gossip. */
	uint64		links;
	/* The term in which the member has last given way to this node, and the seq in its answer. Writer: home/handover.c. */
	uint64		settled_term;
	uint64		taken_seq;
	/* The term in which this node has caught up with the member after it was lost. Writer: home/handover.c. */
	uint64		inherited_term;
	/* The seq in this node's last answer to the member. Writer: serve/give_way.c. */
	uint64		given_seq;
	RpWay		ways[RP_ORDERS];
} RpHandover;

#endif							/* RP_NODE_HANDOVER_STATE_H */
