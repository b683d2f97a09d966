/*
 * p2p_place.h
 *	  Which nodes have replicas of a placed table, that is, a table that is not on all nodes.
 *
 * The list of a table says for each node whether it has a replica. It travels to all nodes as a
 * schema change (src/pg/tables/placement_label.h), so two nodes can have different lists for a
 * while. p2p_place.c has the rules by which the list changes, and when a node may drop its replica.
 */
#ifndef P2P_PLACE_H
#define P2P_PLACE_H

#include "p2p_types.h"

/* What the list of a placed table's replicas says about one node. */
typedef enum P2pReplicaState
{
	P2P_PLACE_NONE = 0,  /* no replica, or a replica that must be dropped */
	P2P_PLACE_FILLS = 1, /* the node must fill a replica */
	P2P_PLACE_HOLDS = 2  /* the node has a complete replica */
} P2pReplicaState;

/*
 * One node as a candidate for a replica of a placed table. This is the input and output of
 * p2p_place_plan().
 */
typedef struct P2pPlace
{
	P2pReplicaState replica_state;
	bool usable;   /* the node is eligible for a replica */
	uint64_t rank; /* result of p2p_place_rank() */
	bool is_down;  /* its replica cannot be used at the moment */
} P2pPlace;

/* What a node must do next about its replica of a placed table. */
typedef enum P2pPlaceStep
{
	P2P_PLACE_REST,      /* nothing */
	P2P_PLACE_FILL,      /* fill the replica from any holder */
	P2P_PLACE_SAY_HOLDS, /* change its replica state in the list to P2P_PLACE_HOLDS */
	P2P_PLACE_SAY_FILLS, /* change its replica state in the list to P2P_PLACE_FILLS */
	P2P_PLACE_DROP       /* drop the replica, if rule 4 in p2p_place.c allows it */
} P2pPlaceStep;

/*
 * Return the rank of a node for a placed table. The nodes with the greatest ranks get the replicas.
 * The rank is a hash of the node id and of `key`, which is from the table's label (p2p_label.h). It
 * does not depend on the other nodes.
 */
uint64_t p2p_place_rank(uint32_t key, const P2pId *node);

/*
 * Change the replica states of the n nodes in `places` so that `copies` nodes get or keep a replica
 * of a table. If copies is 0, all usable nodes do. Returns whether any replica state has changed.
 * These are rules 1 and 2 in p2p_place.c.
 */
bool p2p_place_plan(P2pPlace *places, uint32_t n, uint32_t copies);

/*
 * Return what a node must do next about its replica of a table (rule 3 in p2p_place.c).
 * replica_state is the node's entry in the table's list of replicas. has_replica says whether the
 * node has all rows.
 */
P2pPlaceStep p2p_place_step(P2pReplicaState replica_state, bool has_replica);

#endif /* P2P_PLACE_H */
