/*
 * succession.c
 *	  Random histories that check which node leads: the rules of src/core/p2p_succession.c.
 *
 * These rules promise something only while messages arrive. So each history has random priorities,
 * a random order of events, and a single fault. Node 0 leads first. seeds.c checks that the same
 * rules do no harm under all other faults.
 */
#include "succession.h"

#include "random.h"

#define STEPS_PER_LEASE 20
#define PROBATION (PROBATION_LEASES * STEPS_PER_LEASE)

static Group *g;
static Random dice;
static uint32_t stalled; /* the nodes that apply nothing unless they are elected */
static uint32_t mute;    /* the nodes whose requests are lost */
static int pauses;       /* steps after which node 0 has accepted no commit */

static int
any(int n)
{
	return (int) random_below(&dice, (uint32_t) n);
}

static void
expect(bool holds, const char *otherwise)
{
	if (!holds && g->wrong == NULL)
		g->wrong = otherwise;
}

static void
node_act(int i, bool asks_all)
{
	for (int k = 0, first = any(g->n); k < g->n; k++)
	{
		int other = (first + k) % g->n;

		for (int o = 0; o < g->n; o++)
			while (node_pull(g, i, other, o))
				;
		if ((mute >> i & 1) == 0 && (asks_all || p2p_terms_must_send(&g->nodes[i].e)))
			messages_exchange(g, i, other);
	}
	if ((stalled >> i & 1) == 0 || g->nodes[i].e.leads)
		node_apply(g, i);
	node_work(g, i);
	client_read(g, i);
}

static void
run(int steps)
{
	const int64_t step_us = LEASE_MS * 1000 / STEPS_PER_LEASE;

	for (; steps > 0; steps--)
	{
		int64_t step = g->now_us / step_us + 1;

		g->now_us = step * step_us;
		for (int k = 0, first = any(g->n); k < g->n; k++)
		{
			if (!g->nodes[(first + k) % g->n].is_gone)
				node_act((first + k) % g->n, step % STEPS_PER_LEASE == 0);
		}
		pauses += g->nodes[0].e.state != P2P_ELECTION_LEADING;
	}
}

static void
commit(void)
{
	client_write(g, 0);
	client_write(g, 0);
}

/* Return whether the leader has the highest priority of the nodes that are not in `except`. */
static bool
best_leads(uint32_t except)
{
	uint32_t highest = 0;
	uint32_t leading = 0;

	for (int i = 0; i < g->n; i++)
	{
		const Node *node = &g->nodes[i];

		if (except >> i & 1)
			continue;
		highest = node->priority > highest ? node->priority : highest;
		leading = node->e.state == P2P_ELECTION_LEADING ? node->priority : leading;
	}
	return leading == highest;
}

static void
leader_dies(void)
{
	stalled = any(2) ? 1 << 2 : 0;
	commit();
	run(3); /* until all know that it is chosen */
	commit();
	(void) node_pull(g, any(g->n), 0, 0); /* that node can have the priority 0 */
	g->nodes[0].is_gone = true;
	run(STEPS_PER_LEASE + 6);
	expect(best_leads(1 | stalled), "the best node that is up to date is not elected at once");
}

static void
leader_retires(void)
{
	client_write(g, 0);
	g->nodes[0].trouble = any(2) ? P2P_OBSTACLE_SHUTDOWN : P2P_OBSTACLE_SILENT;
	run(4);
	client_write(g, 0);
	run(10);
	expect(best_leads(1), "a leader that takes no clients does not hand over to the best node");
	expect(g->nodes[0].e.state == P2P_ELECTION_FOLLOWING, "a handover leaves void commits");
}

static void
successors_fail(void)
{
	for (int i = 0; i < g->n; i++)
		g->nodes[i].trouble = i == 0 ? P2P_CAN_LEAD : P2P_OBSTACLE_SHUTDOWN;
	run(1);
	g->nodes[0].trouble = P2P_OBSTACLE_SILENT;
	run(2 * STEPS_PER_LEASE);
	expect(pauses == 0, "a leader gives up although no other node can lead");
	stalled = ~0u;
	commit();
	g->nodes[1].trouble = P2P_CAN_LEAD;
	run(2 * STEPS_PER_LEASE);
	expect(g->nodes[1].e.state == P2P_ELECTION_LEADING,
		   "a successor that lags prevents the handover");
}

static void
superior_returns(void)
{
	Node *node = &g->nodes[1];
	int fault = any(4);

	run(PROBATION + STEPS_PER_LEASE);
	expect(pauses == 0, "the leader moves without a higher priority");
	node->trouble = fault == 0 ? P2P_OBSTACLE_APPLY : P2P_CAN_LEAD;
	node->is_gone = fault == 1;
	mute = fault == 2 ? 1 << 1 : 0;
	run(fault == 2 ? 3 * STEPS_PER_LEASE : STEPS_PER_LEASE + 1);
	if (fault == 3)
		node_crash(g, 1);
	node->trouble = P2P_CAN_LEAD;
	node->is_gone = false;
	node->priority = 9;
	mute = 0;
	run(PROBATION - 2);
	expect(pauses == 0, "a node takes over before it has been healthy for long");
	run(2 * STEPS_PER_LEASE);
	expect(best_leads(0), "the node with the highest priority does not take over");
}

/* Node 1 misses the move, and so is never without a leader. */
static void
operator_moves(void)
{
	P2pOrigin ordered = origin_of(2);

	g->nodes[1].priority = 3;
	g->nodes[2].priority = 1;
	run(PROBATION + STEPS_PER_LEASE);
	g->nodes[1].is_gone = true;
	p2p_terms_order(node_enter(g, 0), P2P_ORDER_LEADER, &ordered);
	run(8);
	g->nodes[0].priority = 1;
	g->nodes[1].is_gone = false;
	run(PROBATION - 10);
	expect(g->nodes[2].e.state == P2P_ELECTION_LEADING,
		   "a priority undoes an operator's move at once");
}

/* First a commit keeps the leader from coming to rest. Then the preferred node falls behind. */
static void
handover_fails(void)
{
	run(PROBATION + STEPS_PER_LEASE);
	client_write(g, 0);
	g->nodes[1].priority = 9;
	run(PROBATION - 2);
	expect(pauses <= STEPS_PER_LEASE + 1, "a priority keeps clients waiting for more than a lease");
	stalled = 1 << 1;
	g->nodes[1].priority = 1;
	client_write(g, 0);
	run(STEPS_PER_LEASE + 4);
	g->nodes[1].priority = 9;
	pauses = 0;
	run(STEPS_PER_LEASE);
	expect(pauses == 0, "clients wait for a node that is behind");
}

void
succession_run(Group *group, uint64_t seed)
{
	static void (*const histories[])(void) = {leader_dies,      leader_retires, successors_fail,
											  superior_returns, operator_moves, handover_fails};
	P2pOrigin first = origin_of(0);

	g = group;
	dice = (Random) {seed};
	group_init(g, any(2) ? 5 : 3);
	g->trusts_clocks = true;
	g->nodes[0].priority = 3;
	for (int i = 1; i < g->n; i++)
		g->nodes[i].priority = (uint32_t) (i == 1 ? 1 + any(3) : any(4));
	stalled = mute = 0;
	p2p_terms_order(node_enter(g, 0), P2P_ORDER_LEADER, &first);
	run(STEPS_PER_LEASE + any(STEPS_PER_LEASE));
	pauses = 0;
	histories[any(sizeof(histories) / sizeof(histories[0]))]();
}
