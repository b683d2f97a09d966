/*
 * search.c
 *	  Tries every order of events in a group of three with a leader: terms_search DEPTH.
 *
 * No time passes, and no lease binds a node. Any node can stand at any moment. A request arrives
 * with its reply, or the reply is lost. The search ends after DEPTH events.
 */
#include <stdio.h>
#include <stdlib.h>

#include "group.h"
#include "model.h"
#include "seen.h"

#define MAX_STANDS 2
#define MAX_WRITES 2
#define MAX_CRASHES 1

typedef enum Event
{
	EXCHANGE,
	REQUEST,
	PULL,
	REGAIN,
	STAND,
	WRITE,
	FLUSH,
	CRASH,
	EVENTS
} Event;

static const char *const names[] = {"exchange", "request", "pull",  "regain",
									"stand",    "write",   "flush", "crash"};

typedef struct State
{
	Group group;
	int stands;
	int writes;
	int crashes;
	int depth;
} State;

static int max_depth;

/* Let an event happen. Returns false if it cannot. */
static bool
happen(State *s, Event event, int i, int other)
{
	Group *g = &s->group;
	Message m;

	switch (event)
	{
		case EXCHANGE:
		case REQUEST:
			if (!g->nodes[i].e.leads && !g->nodes[i].e.asks)
				return false;
			if (message_make(g, i, other, &m) && message_deliver(g, &m) && event == EXCHANGE)
				(void) message_deliver(g, &m);
			return true;
		case PULL:
			return node_pull(g, i, other, other);
		case REGAIN:
			return node_pull(g, i, other, i);
		case STAND:
			p2p_terms_resign(node_enter(g, i));
			node_work(g, i);
			p2p_terms_stand(node_enter(g, i));
			return s->stands++ < MAX_STANDS;
		case WRITE:
			client_write_early(g, i);
			client_write_early(g, i);
			return g->nodes[i].e.state == P2P_ELECTION_LEADING && s->writes++ < MAX_WRITES;
		case FLUSH:
			return node_flush(g, i);
		case CRASH:
			node_crash(g, i);
			return s->crashes++ < MAX_CRASHES;
		case EVENTS:
			break;
	}
	return false;
}

/* Let all nodes do what needs no other node. */
static void
settle(Group *g)
{
	for (int i = 0; i < g->n; i++)
	{
		g->nodes[i].e.bound_until_us = 0;
		g->nodes[i].e.eligible_us = INT64_MAX / 2;
		node_apply(g, i);
		node_capture(g, i);
		node_work(g, i);
		node_work(g, i);
		client_read(g, i);
		g->nodes[i].e.state_changes = 0;
	}
}

static bool
explore(const State *s)
{
	if (s->group.wrong != NULL)
		return model_wrong(s->group.wrong, s->depth);
	if (s->depth == max_depth || !seen_is_new(s, sizeof(*s)))
		return true;
	for (int choice = 0; choice < EVENTS * NODES * NODES; choice++)
	{
		Event event = (Event) (choice % EVENTS);
		int i = choice / EVENTS % NODES;
		int other = choice / EVENTS / NODES;
		State next;

		if ((event >= STAND) != (i == other))
			continue;
		next = *s;
		if (!happen(&next, event, i, other))
			continue;
		settle(&next.group);
		model_event(next.depth++, names[event], i, other);
		if (!explore(&next))
			return false;
	}
	return true;
}

static bool
all_right(void)
{
	static State first;
	Group *g = &first.group;
	P2pOrigin leader = origin_of(0);

	group_init(g, NODES);
	g->sends_early = true;
	p2p_terms_order(node_enter(g, 0), P2P_ORDER_LEADER, &leader);
	while (g->nodes[0].e.state != P2P_ELECTION_LEADING)
		group_round(g);
	settle(g);
	seen_clear();
	if (!explore(&first))
		return false;
	printf("ok - terms: %zu states within %d events\n", seen_count(), max_depth);
	return true;
}

int
main(int argc, char **argv)
{
	static const Model model = {.actors = {"node", "other"}, .all_right = all_right};

	if (argc != 2)
		return 2;
	max_depth = (int) strtol(argv[1], NULL, 10);
	return model_main(&model, 1, argv);
}
