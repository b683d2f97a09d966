/*
 * news.c
 *	  How news spreads through a group that gossips with the partners of src/core/p2p_swim.c.
 *
 * Each node begins an exchange whenever P2P_SWIM_PARTNERS of them fit into an interval, at a time
 * of its own. An exchange goes both ways, and digests go before payloads:
 *
 *	  a -> b	digest of a
 *	  b -> a	digest of b, and the news if a lacks it
 *	  a -> b	the news if b lacks it
 *
 * A node can get the news from two others at the same time. Then both payloads count.
 *
 * The server does the same with the states of members. But each member sends its own state to all
 * others at once, so that acknowledgements do not wait for a turn (pg/gossip/peers.c).
 */
#include "news.h"

#include <stdbool.h>
#include <stdlib.h>

#include "p2p_swim.h"

#define MS 1000
#define INTERVAL (1000 * MS)
#define TURN (INTERVAL / P2P_SWIM_PARTNERS)
#define DELAY (20 * MS)
#define NEVER INT64_MAX
/* News that has not reached everybody by then never will. */
#define LAST (100 * INTERVAL)

typedef struct Node
{
	int64_t turn; /* when it has its turns */
	P2pSwimOrder order;
	int64_t knows; /* since when it has the news */
	bool dead;
} Node;

static int
compare_turns(const void *a, const void *b)
{
	int64_t left = ((const Node *) a)->turn;
	int64_t right = ((const Node *) b)->turn;

	return (left > right) - (left < right);
}

/* Send a message at a time. Return when it arrives, NEVER if it is lost. */
static int64_t
arrival(Random *random, int loss, int64_t time)
{
	int64_t delay = 1 + random_below(random, DELAY);

	return time == NEVER || random_chance(random, (uint32_t) loss) ? NEVER : time + delay;
}

/* Give the news to a node, unless the message is lost. Returns the number of payloads. */
static int
inform(Node *node, int64_t time)
{
	if (time < node->knows)
		node->knows = time;
	return time != NEVER;
}

/* Let two nodes exchange what they know. Returns the number of payloads that arrive. */
static int
exchange(Random *random, int loss, Node *a, Node *b, int64_t time)
{
	int64_t asked = arrival(random, loss, time);
	int64_t answered = arrival(random, loss, asked);
	bool a_knows = a->knows <= time;
	bool b_knows = b->knows <= asked;

	if (asked == NEVER || a_knows == b_knows)
		return 0;
	return b_knows ? inform(a, answered) : inform(b, arrival(random, loss, answered));
}

/*
 * Make nodes, some of them dead, and give the news to a living one. Returns the number of living
 * nodes.
 */
static int
begin(Random *random, Node *all, int nodes, int dead)
{
	int living = 0;
	uint32_t first;

	for (int i = 0; i < nodes; i++)
	{
		all[i] = (Node) {.turn = random_below(random, TURN), .knows = NEVER};
		all[i].dead = dead > 0 && random_chance(random, (uint32_t) dead);
		living += !all[i].dead;
	}
	qsort(all, (size_t) nodes, sizeof(Node), compare_turns);
	do
		first = random_below(random, (uint32_t) nodes);
	while (living > 0 && all[first].dead);
	all[first].knows = 0;
	return living;
}

News
news_spread(Random *random, int nodes, int loss, int dead)
{
	Node *all = calloc((size_t) nodes, sizeof(Node));
	int64_t last = 0;
	int payloads = 0;
	int informed = 0;
	int living;

	if (all == NULL)
		abort();
	living = begin(random, all, nodes, dead);
	for (int64_t start = 0; informed < living && start < LAST; start += TURN)
	{
		for (int i = 0; i < nodes; i++)
		{
			int partner =
				(int) p2p_swim_order_next(&all[i].order, (uint32_t) nodes, &random->state);

			if (partner != i && !all[i].dead && !all[partner].dead)
				payloads += exchange(random, loss, &all[i], &all[partner], start + all[i].turn);
		}
		informed = 0;
		for (int i = 0; i < nodes; i++)
			informed += all[i].knows != NEVER;
	}
	for (int i = 0; i < nodes; i++)
		last = all[i].knows > last && !all[i].dead ? all[i].knows : last;
	free(all);
	return (News) {(double) last / INTERVAL, (double) payloads / living};
}
