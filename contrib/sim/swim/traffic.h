/*
 * traffic.h
 *	  Counts the bytes of gossip in a group that writes.
 */
#ifndef SWIM_TRAFFIC_H
#define SWIM_TRAFFIC_H

#include <stdbool.h>
#include <stdint.h>

/* Which members have links. */
typedef enum Shape
{
	SHAPE_MESH,
	SHAPE_SPOKES, /* the first two nodes are hubs, and the others have links only to these */
	SHAPE_RING
} Shape;

typedef struct Load
{
	Shape shape;
	int nodes;
	int rows;        /* a second, in the whole group; each at a random node */
	bool last_waits; /* a client of the last node is in wait_for_replication() all the time */
	uint64_t seed;
} Load;

/* What one node sees. */
typedef struct NodeTraffic
{
	double received; /* bytes a second, with the headers of TCP and IP */
	double sent;
	double copies; /* how often a state arrives, on average */
	int64_t
		delay_us; /* the longest time from the signing of a state until it or a later one is here */
} NodeTraffic;

typedef struct Traffic
{
	NodeTraffic hub;   /* the first node */
	NodeTraffic other; /* means of all nodes but the first two and the last; the longest delay */
	NodeTraffic last;
} Traffic;

/* Let a group of at least four nodes run for some seconds. */
Traffic traffic_run(const Load *load);

#endif /* SWIM_TRAFFIC_H */
