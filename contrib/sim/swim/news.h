/*
 * news.h
 *	  How news spreads through a group that gossips with the partners of src/core/p2p_swim.c.
 */
#ifndef SWIM_NEWS_H
#define SWIM_NEWS_H

#include <stdint.h>

#include "random.h"

typedef struct News
{
	double rounds;   /* gossip intervals until all nodes have it */
	double payloads; /* that arrive, for each living node */
} News;

/*
 * Let one node have news. loss: percent of all messages. dead: percent of the nodes, which have
 * just died. Nobody knows that yet, and the news must reach all others.
 */
News news_spread(Random *random, int nodes, int loss, int dead);

#endif /* SWIM_NEWS_H */
