/*
 * group.h
 *	  A group of nodes that detect failures with src/core/p2p_swim.c.
 */
#ifndef SWIM_GROUP_H
#define SWIM_GROUP_H

#include <stdbool.h>
#include <stdint.h>

/* Rules that a run can leave out, to see that something goes wrong then. */
typedef enum Plant
{
	PLANT_NOTHING,
	PLANT_NO_HEALTH,       /* Lifeguard: a slow node has no longer timeouts than others */
	PLANT_NO_NACKS,        /* Lifeguard: answers of helpers don't show that the node is well */
	PLANT_SHORT_SUSPICION, /* Lifeguard: a suspicion needs no confirmation */
	PLANT_LONG_SUSPICION,  /* Lifeguard: confirmations don't shorten it */
	PLANT_NO_BUDDY,        /* Lifeguard: a suspect is not told by the members that it talks to */
	PLANT_NO_HELPERS,      /* SWIM: nobody else tries to reach a member */
	PLANT_NO_DEFENCE,      /* SWIM: a suspect does not announce a new incarnation */
	N_PLANTS
} Plant;

typedef struct Setting
{
	int nodes;
	int loss;        /* percent of all messages */
	int stalled;     /* every so many-th node stalls again and again; 0 = none */
	bool cut;        /* some members have no connection to the first one */
	int killed;      /* so many nodes die together */
	int64_t seconds; /* that the run lasts */
	uint64_t seed;
	Plant plant;
	bool trace;
} Setting;

typedef struct Result
{
	int false_deaths;
	int64_t slowest_us; /* the longest time until all had seen a death */
	int64_t exchanges;
	int64_t suspicions; /* of nodes that were alive */
} Result;

/* Let a group live for a time. */
Result group_run(const Setting *setting);

#endif /* SWIM_GROUP_H */
