/*
 * p2p_place.h
 *	  Which nodes have replicas of a placed table, that is, a table that is not on all nodes.
 *
 * The list of a table says for each node whether it has a replica. It travels to all nodes as a
 * schema change (src/pg/rows/placement_label.h), so two nodes can have different lists for a while.
 * p2p_place.c has the rules by which the list changes, and when a node may drop its replica.
 */
#ifndef P2P_PLACE_H
#define P2P_PLACE_H

#include "p2p_types.h"

/* The mark of a node in the list. */
typedef enum P2pPlaceMark
{
	P2P_PLACE_NONE = 0,  /* no replica, or a replica that must be dropped */
	P2P_PLACE_FILLS = 1, /* it must fill a replica */
	P2P_PLACE_HOLDS = 2  /* it has a complete replica */
} P2pPlaceMark;

typedef struct P2pPlace
{
	P2pPlaceMark mark;
	bool usable;   /* the node is eligible for a replica */
	uint64_t rank; /* p2p_place_rank() */
	bool is_down;  /* its replica cannot be used at the moment */
} P2pPlace;

/* What a node does next. */
typedef enum P2pPlaceStep
{
	P2P_PLACE_REST,
	P2P_PLACE_FILL,      /* copy the table from any node that has it */
	P2P_PLACE_SAY_HOLDS, /* mark itself as HOLDS */
	P2P_PLACE_SAY_FILLS, /* mark itself as FILLS */
	P2P_PLACE_DROP       /* drop the replica, if rule 4 allows it */
} P2pPlaceStep;

/*
 * Return the rank of a node for a table, which does not depend on the other nodes. key is the key
 * in the table's label (p2p_label.h).
 */
uint64_t p2p_place_rank(uint32_t key, const P2pId *node);
/*
 * Rules 1 and 2: change the marks so that `copies` nodes get or keep a replica; 0 = all usable
 * nodes. Return whether a mark has changed.
 */
bool p2p_place_plan(P2pPlace *places, uint32_t n, uint32_t copies);
/* Rule 3: return the next step of a node with this mark. has_replica: the node has all rows. */
P2pPlaceStep p2p_place_step(P2pPlaceMark mark, bool has_replica);

#endif /* P2P_PLACE_H */
