/*
 * p2p_place.h
 *	  Which nodes have the copies of a table that is not on all of them.
 *
 * The list of a table says for each node whether it has a copy. It travels to all nodes as a schema
 * change (src/pg/rows/placement_label.h), so two nodes can have different lists for a while.
 * p2p_place.c has the rules by which the list changes, and when a node may drop its copy.
 */
#ifndef P2P_PLACE_H
#define P2P_PLACE_H

#include "p2p_types.h"

/* The mark of a node in the list. */
typedef enum P2pPlaceMark
{
	P2P_PLACE_NONE = 0,  /* no copy, or one that is to be dropped */
	P2P_PLACE_FILLS = 1, /* it is to get a copy */
	P2P_PLACE_HOLDS = 2  /* it has a complete copy */
} P2pPlaceMark;

typedef struct P2pPlace
{
	P2pPlaceMark mark;
	bool usable;   /* the node can have a copy from now on */
	uint64_t rank; /* p2p_place_rank() */
	bool is_down;  /* its copy cannot be used at the moment */
} P2pPlace;

/* What a node does next. */
typedef enum P2pPlaceStep
{
	P2P_PLACE_REST,
	P2P_PLACE_FILL,      /* copy the table from any node that has it */
	P2P_PLACE_SAY_HOLDS, /* mark itself as HOLDS */
	P2P_PLACE_SAY_FILLS, /* mark itself as COPIES */
	P2P_PLACE_DROP       /* drop the copy, if rule 4 allows it */
} P2pPlaceStep;

/*
 * Return the rank of a node for a table, which does not depend on the other nodes. key: of the
 * table.
 */
uint64_t p2p_place_rank(uint32_t key, const P2pId *node);
/*
 * Rules 1 and 2: change the marks so that `copies` nodes get or keep a copy; 0 = all usable ones.
 * Return whether a mark has changed.
 */
bool p2p_place_plan(P2pPlace *places, uint32_t n, uint32_t copies);
/* Rule 3: what does a node do that has this mark? has_replica: it has all rows. */
P2pPlaceStep p2p_place_step(P2pPlaceMark mark, bool has_replica);

#endif /* P2P_PLACE_H */
