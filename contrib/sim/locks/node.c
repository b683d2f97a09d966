/*
 * node.c
 *	  The workers of a node, and the server as the rules see it.
 */
#include "group.h"

/* The context of the callbacks. Only one node runs at a time. */
typedef struct Place
{
	Group *g;
	int node;
} Place;

static Node *
node_of(void *context)
{
	const Place *place = context;

	return &place->g->nodes[place->node];
}

bool
session_holds(const Session *session, const P2pLockWish *wish)
{
	bool found = false;

	for (int i = 0; i < session->nheld; i++)
		found |= p2p_lock_wishes_conflict(&session->held[i].wish, wish);
	return found;
}

static bool
is_held(void *context, const P2pLockWish *wish)
{
	bool found = false;

	for (int i = 0; i < SESSIONS; i++)
		found |= session_holds(&node_of(context)->sessions[i], wish);
	return found;
}

static P2pLockCommits
commits(void *context)
{
	const Node *node = node_of(context);

	return (P2pLockCommits) {node->committed, node->captured, node->captured};
}

static P2pLockProgress
progress(void *context, int member)
{
	return (P2pLockProgress) {node_of(context)->applied[member], node_of(context)->applied[member]};
}

static void
message_send(void *context, int member, const P2pLockMessage *message)
{
	const Place *place = context;
	Group *g = place->g;
	uint32_t longest_us = random_chance(&g->random, 5) ? SECOND_US : g->delay_us;

	if (g->nin_flight < MAX_IN_FLIGHT)
		g->in_flight[g->nin_flight++] =
			(InFlight) {place->node, member, g->now_us + random_below(&g->random, longest_us),
						*message};
}

/* Sessions look at each of their steps. */
static void
wake(void *context, P2pLockRequest *request)
{
	(void) context;
	(void) request;
}

P2pLockServer
node_server(Group *g, int node)
{
	static Place place;

	place = (Place) {g, node};
	return (P2pLockServer) {&place,  g->now_us, DEAD_AFTER_US, is_held,
							commits, progress,  message_send,  wake};
}

bool
nodes_are_in_contact(const Group *g, int a, int b)
{
	return g->nodes[a].down_until_us == 0 && g->nodes[b].down_until_us == 0 && !g->is_cut[a][b];
}

static void
member_follow(Group *g, int node, int member, bool is_alive)
{
	P2pLockServer server = node_server(g, node);

	p2p_locks_member_set(&g->nodes[node].locks, &server, member,
						 (P2pLockMemberFacts) {.is_present = member != node,
											   .is_alive = is_alive,
											   .goes_first = member < node});
}

void
node_start(Group *g, int node)
{
	g->nodes[node].down_until_us = 0;
	g->nodes[node].locks = (P2pLocks) {.ticket = random_next(&g->random) >> 1};
	for (int member = 0; member < NODES; member++)
		member_follow(g, node, member, false);
}

void
node_crash(Group *g, int node, int64_t for_us)
{
	g->nodes[node].down_until_us = g->now_us + for_us;
	g->nodes[node].retires = false;
	for (int i = 0; i < SESSIONS; i++)
		g->nodes[node].sessions[i] = (Session) {0};
}

static void
traces_sweep(Node *node, const P2pLockServer *server)
{
	P2pLockKey held[SESSIONS * MAX_HELD];
	size_t nheld = 0;

	for (const Session *session = node->sessions; session < node->sessions + SESSIONS; session++)
	{
		for (int i = 0; i < session->nheld; i++)
			held[nheld++] = session->held[i].wish.key;
	}
	p2p_lock_traces_sweep(&node->locks, server, held, nheld);
}

static void
gossip_step(Group *g, int i)
{
	Node *node = &g->nodes[i];
	P2pLockServer server = node_server(g, i);

	if (g->now_us < node->gossip_us)
		return;
	node->gossip_us = g->now_us + random_below(&g->random, P2P_LOCK_REPEAT_US);
	if (g->now_us >= node->sweep_us)
	{
		node->sweep_us = g->now_us + random_below(&g->random, SECOND_US / 2);
		traces_sweep(node, &server);
	}
	(void) p2p_lock_grants_step(&node->locks, &server);
	(void) p2p_locks_step(&node->locks, &server);
	if (node->retires)
		(void) p2p_lock_retire(&node->locks, &server);
	for (int member = 0; member < NODES; member++)
	{
		if (node->locks.members[member].is_silent && !g->was_cut)
			g->wrong = "a member in contact counts as silent";
	}
}

void
node_step(Group *g, int i)
{
	Node *node = &g->nodes[i];
	int other = (int) random_below(&g->random, NODES);

	switch (random_below(&g->random, 4))
	{
		case 0:
			gossip_step(g, i);
			break;
		case 1:
			if (g->now_us >= node->capture_stuck_until_us && node->captured < node->committed)
				node->captured += 1 + (node->committed - node->captured) / 2;
			break;
		case 2:
			if (g->now_us >= node->apply_stuck_until_us && nodes_are_in_contact(g, i, other))
				node->applied[other] = g->nodes[other].captured;
			break;
		default:
			member_follow(g, i, other, nodes_are_in_contact(g, i, other));
			break;
	}
}
