/*
 * run.c
 *	  One run of a schedule: which process does the next step, which message arrives, and what
 *	  happens from outside.
 *
 * In each tick there is one step: of a random worker or client, by weight, or the arrival of a
 * random message. So messages arrive late and in any order. A worker may continue with its next
 * step at once. A node with low weights is a slow one. All random choices depend on the seed.
 *
 * After the schedule all faults are repaired, and all processes take turns until nothing is left to
 * do. Time also passes, so that no stamp is held forever.
 */
#include "run.h"

#include <string.h>

#include "apply.h"
#include "arena.h"
#include "capture.h"
#include "check_end.h"
#include "client.h"
#include "gossip.h"
#include "join.h"
#include "leave.h"
#include "log_open.h"
#include "members.h"
#include "node.h"
#include "numbers_catalog.h"
#include "operator.h"
#include "pull.h"
#include "random.h"
#include "truth.h"
#include "wal.h"
#include "world.h"

#define END_ROUNDS 6000

static void run_schedule(void);
static void group_start(void);
static void event_happen(const Event *event);
static void links_cut(const Event *event);
static void worker_end(Node *node, const Event *event);
static void group_step(void);
static void node_step(Node *node, uint32_t worker);
static void message_arrive(uint32_t which);
static void group_finish(void);

bool
run_once(void)
{
	static uint64_t network;
	static uint64_t node_random[MAX_NODES];
	static int64_t offsets[MAX_NODES];
	static int64_t drifts[MAX_NODES];
	static uint32_t weights[MAX_NODES][5];
	static uint32_t trims[MAX_NODES];
	static uint64_t of_seed = UINT64_MAX;
	static bool known = false;

	/* the schedule is drawn once, and can run many times from the same state */
	if (!known || of_seed != world.seed || world.fresh)
	{
		known = true;
		of_seed = world.seed;
		world.fresh = false;
		network = world.network.state;
		for (uint32_t i = 0; i < MAX_NODES; i++)
		{
			node_random[i] = world.nodes[i].random.state;
			offsets[i] = world.nodes[i].clock_offset;
			drifts[i] = world.nodes[i].clock_drift;
			memcpy(weights[i], world.nodes[i].weights, sizeof(weights[i]));
			trims[i] = world.nodes[i].trim_chance;
		}
	}
	world.network.state = network;
	for (uint32_t i = 0; i < MAX_NODES; i++)
	{
		world.nodes[i].random.state = node_random[i];
		world.nodes[i].clock_offset = offsets[i];
		world.nodes[i].clock_drift = drifts[i];
		memcpy(world.nodes[i].weights, weights[i], sizeof(weights[i]));
		world.nodes[i].trim_chance = trims[i];
	}
	arena_reset();
	world.tick = 0;
	world.jumped_us = 0;
	world.ending = false;
	world.nlocals = world.nvalues = 0;
	world.nmessages = 0;
	memset(world.cut, 0, sizeof(world.cut));
	memset(world.evicts, 0, sizeof(world.evicts));
	memset(world.nregistered, 0, sizeof(world.nregistered));
	memset(world.nknown, 0, sizeof(world.nknown));
	memset(world.nflushed, 0, sizeof(world.nflushed));
	world.violation[0] = '\0';
	if (setjmp(world.stop) == 0)
		run_schedule();
	return world.violation[0] == '\0';
}

/* Run the schedule, from the first tick to the last. */
static void
run_schedule(void)
{
	uint32_t next = 0;

	group_start();
	while (world.tick < world.profile.horizon)
	{
		world.tick++;
		while (next < world.nevents && world.events[next].tick <= world.tick)
		{
			if (!world.events[next].deleted)
				event_happen(&world.events[next]);
			next++;
		}
		group_step();
	}
	group_finish();
	check_end();
}

/* Start the group. Its nodes know each other and have no rows. */
static void
group_start(void)
{
	world.nnodes = world.profile.nnodes;
	for (uint32_t i = 0; i < MAX_NODES; i++)
	{
		if (i >= world.nnodes)
		{
			world.nodes[i].status = STATUS_UNBORN;
			world.nodes[i].up = false;
			continue;
		}
		{
			int64_t offset = world.nodes[i].clock_offset;
			int64_t drift = world.nodes[i].clock_drift;

			node_init(&world.nodes[i], i, STATUS_ACTIVE);
			world.nodes[i].clock_offset = offset;
			world.nodes[i].clock_drift = drift;
		}
		for (uint32_t m = 0; m < world.nnodes; m++)
			world.nodes[i].catalog.members[m] = MEMBER_ADMITTED;
		numbers_start(&world.nodes[i].catalog);
		world.nodes[i].disk.catalog = world.nodes[i].catalog;
		node_start(&world.nodes[i]);
	}
}

/* Carry out an event from outside. */
static void
event_happen(const Event *event)
{
	Node *node = &world.nodes[event->node];

	switch ((EventKind) event->kind)
	{
		case EVENT_CLIENT:
			if (node->up && node->status >= STATUS_CATCHUP && node->status <= STATUS_LEAVING)
				client_begin(node, event);
			break;
		case EVENT_CRASH:
			if (!node->up || node->status >= STATUS_GONE)
				break;
			if (event->peer != ARM_NONE)
			{
				node->armed = event->peer;
				node->armed_power = event->power;
				node->armed_ticks = (uint32_t) event->amount;
				break;
			}
			node_crash(node, event->power);
			node->restart_tick = world.tick + (uint32_t) event->amount;
			break;
		case EVENT_CUT:
			links_cut(event);
			break;
		case EVENT_HEAL:
			memset(world.cut, 0, sizeof(world.cut));
			TRACE("the network is healed");
			break;
		case EVENT_CLOCK:
			node->clock_offset += event->amount;
			TRACE("the clock of node %u is set by %ld", event->node, (long) event->amount);
			break;
		case EVENT_JOIN:
			join_begin(event->node);
			break;
		case EVENT_LEAVE:
			leave_begin(node);
			break;
		case EVENT_EVICT:
			operator_evict(node, event->peer);
			break;
		case EVENT_WORKER:
			if (node->up)
				worker_end(node, event);
			break;
		case EVENT_PAUSE:
			node->paused[event->peer] = world.tick + (uint32_t) event->amount;
			TRACE("node %u does not apply what node %u makes for %ld ticks", event->node,
				  event->peer, (long) event->amount);
			break;
		case EVENT_SPEED:
			if (event->peer < 5)
				node->weights[event->peer] = (uint32_t) event->amount;
			else
				node->trim_chance = (uint32_t) event->amount;
			break;
	}
}

/* Cut links: of one node, of one link, in one direction, or between two halves of the group. */
static void
links_cut(const Event *event)
{
	for (uint32_t i = 0; i < MAX_NODES; i++)
	{
		if (event->amount == 2)
		{
			/* two halves: each bit of peer says in which half a node is */
			for (uint32_t j = 0; j < MAX_NODES; j++)
				world.cut[i][j] |= ((event->peer >> (i % 8)) & 1) != ((event->peer >> (j % 8)) & 1);
			continue;
		}
		if (event->peer != NONE && i != event->peer)
			continue;
		world.cut[event->node][i] = true;
		if (event->amount == 0)
			world.cut[i][event->node] = true;
	}
	TRACE("node %u is cut off (peer %u%s)", event->node, event->peer,
		  event->amount == 0 ? "" : ", one way");
}

/* End one worker of a running node. */
static void
worker_end(Node *node, const Event *event)
{
	TRACE("worker %u of node %u ends%s", (uint32_t) event->amount, event->node,
		  event->power ? ", as a sync failed" : "");
	if (event->amount == 0)
	{
		if (node->capture.stage != CAPTURE_DOWN)
			log_recover_own(node, true);
		capture_stop(node);
		tops_rebuild(node);
	}
	else if (event->amount == 1)
	{
		log_reopen(node, event->power);
		gossip_stop(node);
	}
	else
		apply_stop(node);
}

/* Do one step of a random process, or deliver a message. */
static void
group_step(void)
{
	uint32_t total = world.nmessages > 0 ? world.profile.net_weight + world.nmessages : 0;
	uint32_t net = total;
	uint32_t pick;

	world.steps++;
	for (uint32_t n = 0; n < world.nnodes; n++)
	{
		for (uint32_t w = 0; w < 5; w++)
			total += world.nodes[n].weights[w];
	}
	pick = random_below(&world.network, total);
	if (pick < net)
	{
		message_arrive(random_below(&world.network, world.nmessages));
		return;
	}
	pick -= net;
	for (uint32_t n = 0; n < world.nnodes; n++)
	{
		for (uint32_t w = 0; w < 5; w++)
		{
			if (pick < world.nodes[n].weights[w])
			{
				node_step(&world.nodes[n], w);
				return;
			}
			pick -= world.nodes[n].weights[w];
		}
	}
}

/* Do a step of a worker, and perhaps more. */
static void
node_step(Node *node, uint32_t worker)
{
	bool more = true;

	if (!node->up)
	{
		if (node->status < STATUS_GONE && node->status != STATUS_UNBORN &&
			(world.tick >= node->restart_tick || world.ending))
			node_start(node);
		return;
	}
	while (more)
	{
		switch (worker)
		{
			case 0:
				more = client_step(node);
				break;
			case 1:
				more = capture_step(node);
				break;
			case 2:
				more = apply_step(node);
				break;
			case 3:
				more = gossip_step(node);
				break;
			default:
				if (node->status == STATUS_JOINING || node->status == STATUS_CATCHUP)
					more = join_step(node);
				else if (node->status == STATUS_LEAVING)
					more = leave_step(node);
				else
				{
					wal_flush(node, node->flushed + random_below(&node->random,
																 node->nwal - node->flushed + 1));
					more = false;
				}
				break;
		}
		if (node->armed != ARM_NONE && node_crash_is_due(node))
		{
			node_crash(node, node->armed_power);
			node->restart_tick = world.tick + node->armed_ticks;
		}
		if (!node->up || !random_chance(&node->random, node->run_on))
			return;
	}
}

/* Deliver a message. It can arrive again. */
static void
message_arrive(uint32_t which)
{
	Message m = world.messages[which];
	Node *to = &world.nodes[m.to];

	if (world.ending || !random_chance(&world.network, world.profile.duplicates))
		world.messages[which] = world.messages[--world.nmessages];
	if (!to->up || world.cut[m.from][m.to])
		return;
	switch ((MessageKind) m.kind)
	{
		case MESSAGE_GOSSIP:
		case MESSAGE_GOSSIP_REPLY:
			gossip_receive(to, &m);
			break;
		case MESSAGE_PULL:
			pull_serve(to, &m);
			break;
		case MESSAGE_BATCHES:
			pull_receive(to, &m);
			break;
		case MESSAGE_EVICTED:
			if (to->shared.catalog.members[m.from] == MEMBER_ADMITTED)
				member_stop(to, "by a member");
			break;
	}
}

/* Repair all faults, and continue until nothing is left to do. */
static void
group_finish(void)
{
	char why[128] = "";

	TRACE("the end begins");
	world.ending = true;
	memset(world.cut, 0, sizeof(world.cut));
	for (uint32_t round = 0; round < END_ROUNDS; round++)
	{
		world.tick++;
		for (uint32_t n = 0; n < world.nnodes; n++)
		{
			for (uint32_t w = 0; w < 5; w++)
				node_step(&world.nodes[n], w);
		}
		while (world.nmessages > 0)
			message_arrive(world.nmessages - 1);
		if (round % 100 == 99)
			operator_repair(round < 1000);
		if (round % 8 == 7 && group_is_quiet(why, sizeof(why)))
			return;
		if (round > 200)
			world.jumped_us += world.profile.max_skew_us / 100;
	}
	violation("stuck: %s", why);
}
