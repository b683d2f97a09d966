/*
 * group.c
 *	  A group of nodes that detect failures with src/core/p2p_swim.c.
 *
 * Each node is a worker, which begins exchanges, and backends, which answer those of other nodes,
 * as in the server. Messages take up to 20 ms, and some are lost. A node that stalls does so in one
 * of four ways, each time for a random time:
 *
 *	  worker	does nothing, and then finds all answers at once. The backends answer.
 *	  host		nothing runs. All messages arrive at the end.
 *	  network	each message to or from the node is late.
 *	  deaf		no message reaches the node.
 *
 * A host that stalls for longer than the shortest suspicion cannot be told from a dead one, so it
 * stalls for less. A deaf node may be taken for dead, but must not take the others for dead.
 */
#include "group.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "p2p_swim.h"

#include "random.h"

#define MS INT64_C(1000)
#define SECOND (1000 * MS)
/* The defaults of replp2p.gossip_interval and replp2p.dead_after. */
#define INTERVAL SECOND
#define DEAD_AFTER (10 * SECOND)

/*
 * A node that is not suspected announces a state this rarely. In the server it does so all the
 * time.
 */
#define HEARTBEAT (60 * SECOND)

#define DELAY (20 * MS)
#define HOST_STALL (2 * SECOND)
#define OTHER_STALL (20 * SECOND)
#define NETWORK_DELAY (400 * MS)
#define DEAF (8 * SECOND)
/* Number of members that have no connection to the first one, if links are cut. */
#define CUT 3
/* A node runs for a second, and up to this time, between two stalls. */
#define RUNS (5 * SECOND)
/* The nodes get to know one another in this time. */
#define START (10 * SECOND)

typedef enum Stall
{
	STALL_NONE,
	STALL_WORKER,
	STALL_HOST,
	STALL_NETWORK,
	STALL_DEAF
} Stall;
#define STALLS 4

static const char *const stall_names[] = {"runs", "its worker stalls", "its host stalls",
										  "its network is slow", "it gets no messages"};

typedef struct Node
{
	P2pSwim swim;
	uint64_t counter;
	Stall stall;
	int64_t stall_ends;
	int64_t late; /* by so much its network delays each message */
	int64_t deaf_until;
	int64_t died;    /* 0 = alive */
	int64_t tick;    /* when its next tick is scheduled */
	int64_t changes; /* when it next announces a state without being suspected */
} Node;

/* What one member says about all others. */
typedef struct Message
{
	int from;
	int to;
	bool is_answer;
	uint64_t counters[P2P_MAX_MEMBERS];
	bool has_suspicion[P2P_MAX_MEMBERS];
	P2pSwimSuspicion suspicions[P2P_MAX_MEMBERS];
} Message;

typedef enum EventKind
{
	EVENT_ARRIVAL, /* before a tick at the same time, as the worker reads first */
	EVENT_TICK,
	EVENT_STALL
} EventKind;

typedef struct Event
{
	int64_t at;
	EventKind kind;
	uint64_t number; /* of events with the same time, the first comes first */
	int node;
	Message *message;
} Event;

typedef struct Group
{
	Setting setting;
	Result result;
	Random random;
	int64_t now;
	Node *nodes;
	Event *events; /* a heap */
	size_t nevents;
	size_t capacity;
	uint64_t number;
} Group;

static bool
comes_before(const Event *a, const Event *b)
{
	if (a->at != b->at)
		return a->at < b->at;
	return a->kind != b->kind ? a->kind < b->kind : a->number < b->number;
}

static void
schedule(Group *group, int64_t at, EventKind kind, int node, Message *message)
{
	Event event = {at, kind, group->number++, node, message};
	size_t place = group->nevents++;

	if (group->nevents > group->capacity)
	{
		group->capacity = group->capacity * 2 + 64;
		group->events = realloc(group->events, group->capacity * sizeof(Event));
		if (group->events == NULL)
			abort();
	}
	for (; place > 0 && comes_before(&event, &group->events[(place - 1) / 2]);
		 place = (place - 1) / 2)
		group->events[place] = group->events[(place - 1) / 2];
	group->events[place] = event;
}

static Event
next_event(Group *group)
{
	Event first = group->events[0];
	Event last = group->events[--group->nevents];
	size_t place = 0;

	for (;;)
	{
		size_t child = 2 * place + 1;

		if (child + 1 < group->nevents &&
			comes_before(&group->events[child + 1], &group->events[child]))
			child++;
		if (child >= group->nevents || !comes_before(&group->events[child], &last))
			break;
		group->events[place] = group->events[child];
		place = child;
	}
	group->events[place] = last;
	return first;
}

static int64_t
random_time(Group *group, int64_t most)
{
	return 1 + random_below(&group->random, (uint32_t) most);
}

/* Return the time at which a node can do something: now, or the end of its stall. */
static int64_t
runs_at(const Group *group, const Node *node, bool worker)
{
	bool stalls = node->stall == STALL_HOST || (worker && node->stall == STALL_WORKER);

	return stalls ? node->stall_ends : group->now;
}

/* Some members have no connection to the first one. */
static bool
is_cut(int a, int b)
{
	return (a == 0 && b >= 1 && b <= CUT) || (b == 0 && a >= 1 && a <= CUT);
}

static void
send(Group *group, int from, int to, bool is_answer)
{
	const P2pSwim *swim = &group->nodes[from].swim;
	int64_t delay = random_time(group, DELAY);
	Message *message;

	group->result.exchanges += !is_answer;
	if (random_chance(&group->random, (uint32_t) group->setting.loss) ||
		(group->setting.cut && is_cut(from, to)))
		return;
	delay += group->nodes[from].late + group->nodes[to].late;
	message = malloc(sizeof(Message));
	if (message == NULL)
		abort();
	message->from = from;
	message->to = to;
	message->is_answer = is_answer;
	for (int i = 0; i < group->setting.nodes; i++)
	{
		message->counters[i] =
			i == from ? group->nodes[from].counter : swim->members[i].suspicion.counter;
		message->has_suspicion[i] = p2p_swim_suspicion_get(swim, i, &message->suspicions[i]) &&
									!(group->setting.plant == PLANT_NO_BUDDY && i == to);
	}
	schedule(group, group->now + delay, EVENT_ARRIVAL, to, message);
}

/* Leave out a rule, by changing what the core knows. */
static void
plant(const Group *group, P2pSwim *swim)
{
	Plant plant = group->setting.plant;

	if (plant == PLANT_NO_HEALTH)
		swim->health = 0;
	for (int i = 0; i < group->setting.nodes; i++)
	{
		P2pSwimMember *m = &swim->members[i];

		if (plant == PLANT_NO_NACKS)
			m->answered_us = 0;
		if (plant == PLANT_NO_HELPERS && m->stage == P2P_SWIM_HELPED)
			m->until_us = 0;
		if (m->state != P2P_SWIM_SUSPECT)
			continue;
		if (plant == PLANT_SHORT_SUSPICION)
			m->suspicion.naccusers = P2P_SWIM_ACCUSERS;
		if (plant == PLANT_LONG_SUSPICION)
			m->suspicion.naccusers = 1;
	}
}

/* Return whether a node is one of those that stall again and again. */
static bool
stalls(const Setting *setting, int number)
{
	return setting->stalled != 0 && number % setting->stalled == setting->stalled - 1;
}

/* Compare what a node believes with the truth. before: the states that it knew. */
static void
judge(Group *group, int number, const P2pSwimState *before)
{
	const P2pSwim *swim = &group->nodes[number].swim;

	for (int i = 0; i < group->setting.nodes; i++)
	{
		P2pSwimState state = swim->members[i].state;
		bool wrong;

		if (state == before[i] || group->now < START || i == number)
			continue;
		wrong = group->nodes[i].died == 0 && group->now > group->nodes[i].deaf_until + SECOND;
		group->result.suspicions +=
			wrong && state == P2P_SWIM_SUSPECT && !stalls(&group->setting, i);
		group->result.false_deaths += wrong && state == P2P_SWIM_DEAD;
		if (group->setting.trace)
			printf("%10.3f  %d: %d is %s%s\n", (double) group->now / (double) SECOND, number, i,
				   state == P2P_SWIM_ALIVE     ? "alive"
				   : state == P2P_SWIM_SUSPECT ? "suspect"
											   : "dead",
				   state == P2P_SWIM_DEAD && wrong ? ", which is wrong" : "");
	}
}

static void
tick(Group *group, int number)
{
	Node *node = &group->nodes[number];
	P2pSwimState before[P2P_MAX_MEMBERS];
	int member;

	for (int i = 0; i < group->setting.nodes; i++)
		before[i] = node->swim.members[i].state;
	plant(group, &node->swim);
	p2p_swim_tick(&node->swim, group->now);
	if ((node->swim.suspected && group->setting.plant != PLANT_NO_DEFENCE) ||
		group->now >= node->changes)
	{
		p2p_swim_announced(&node->swim, number, ++node->counter, group->now);
		node->changes = group->now + HEARTBEAT;
	}
	while ((member = p2p_swim_next(&node->swim, group->now)) >= 0)
		send(group, number, member, false);
	judge(group, number, before);
	node->tick = node->swim.due_us;
	schedule(group, node->tick, EVENT_TICK, number, NULL);
}

/* Let the worker run now, because something has changed. */
static void
wake(Group *group, int number)
{
	Node *node = &group->nodes[number];

	if (node->tick <= group->now)
		return;
	node->tick = group->now;
	schedule(group, group->now, EVENT_TICK, number, NULL);
}

static void
receive(Group *group, const Message *message)
{
	Node *node = &group->nodes[message->to];
	P2pSwimState before[P2P_MAX_MEMBERS];

	for (int i = 0; i < group->setting.nodes; i++)
		before[i] = node->swim.members[i].state;
	for (int i = 0; i < group->setting.nodes; i++)
	{
		if (i != message->to)
			p2p_swim_announced(&node->swim, i, message->counters[i], group->now);
		if (message->has_suspicion[i])
			p2p_swim_suspicion_received(&node->swim, message->from, i, &message->suspicions[i]);
	}
	if (message->is_answer)
		p2p_swim_answered(&node->swim, message->from, group->now);
	judge(group, message->to, before);
	if (!message->is_answer)
		send(group, message->to, message->from, true);
	wake(group, message->to);
}

/* Begin or end a stall. */
static void
change_stall(Group *group, int number)
{
	Node *node = &group->nodes[number];
	int64_t time;

	if (node->stall != STALL_NONE)
	{
		node->stall = STALL_NONE;
		node->late = 0;
		schedule(group, group->now + SECOND + random_time(group, RUNS), EVENT_STALL, number, NULL);
		return;
	}
	node->stall = (Stall) (STALL_WORKER + random_below(&group->random, STALLS));
	time = random_time(group, node->stall == STALL_HOST   ? HOST_STALL
							  : node->stall == STALL_DEAF ? DEAF
														  : OTHER_STALL);
	node->stall_ends = group->now + time;
	if (node->stall == STALL_NETWORK)
		node->late = random_time(group, NETWORK_DELAY);
	if (node->stall == STALL_DEAF)
		node->deaf_until = node->stall_ends;
	schedule(group, node->stall_ends, EVENT_STALL, number, NULL);
	if (group->setting.trace)
		printf("%10.3f  %d: %s for %.3f s\n", (double) group->now / (double) SECOND, number,
			   stall_names[node->stall], (double) time / (double) SECOND);
}

static void
handle(Group *group, const Event *event)
{
	Node *node = &group->nodes[event->node];
	bool worker =
		event->kind == EVENT_TICK || (event->kind == EVENT_ARRIVAL && event->message->is_answer);
	int64_t at = event->kind == EVENT_STALL ? group->now : runs_at(group, node, worker);

	if (node->died != 0 || (event->kind == EVENT_ARRIVAL && node->stall == STALL_DEAF) ||
		(event->kind == EVENT_TICK && event->at != node->tick))
		free(event->message);
	else if (at > group->now)
	{
		if (event->kind == EVENT_TICK)
			node->tick = at;
		else
			at += MS; /* the worst case: the worker has stopped just before it reads */
		schedule(group, at, event->kind, event->node, event->message);
	}
	else if (event->kind == EVENT_STALL)
		change_stall(group, event->node);
	else if (event->kind == EVENT_ARRIVAL)
	{
		receive(group, event->message);
		free(event->message);
	}
	else
		tick(group, event->node);
}

/* Return whether all living nodes know that a node is dead. */
static bool
all_know(const Group *group, int dead)
{
	for (int i = 0; i < group->setting.nodes; i++)
	{
		if (group->nodes[i].died == 0 && group->nodes[i].swim.members[dead].state != P2P_SWIM_DEAD)
			return false;
	}
	return true;
}

static void
run_until(Group *group, int64_t end)
{
	while (group->nevents > 0 && group->events[0].at < end)
	{
		Event event = next_event(group);

		group->now = event.at;
		handle(group, &event);
	}
	group->now = end;
}

/* Kill the first nodes together, and measure until all others have seen it. */
static void
kill_nodes(Group *group, int killed)
{
	int64_t start = group->now;
	bool seen = false;

	for (int i = 0; i < killed; i++)
		group->nodes[i].died = start;
	while (!seen && group->now < start + 60 * SECOND)
	{
		run_until(group, group->now + 10 * MS);
		seen = true;
		for (int i = 0; i < killed; i++)
			seen &= all_know(group, i);
	}
	group->result.slowest_us = group->now - start;
}

static void
start(Group *group, const Setting *setting)
{
	group->setting = *setting;
	group->random.state = setting->seed;
	group->nodes = calloc((size_t) setting->nodes, sizeof(Node));
	if (group->nodes == NULL)
		abort();
	for (int i = 0; i < setting->nodes; i++)
	{
		Node *node = &group->nodes[i];

		p2p_swim_init(&node->swim, i, random_next(&group->random));
		node->swim.interval_us = INTERVAL;
		node->swim.dead_after_us = DEAD_AFTER;
		p2p_swim_announced(&node->swim, i, ++node->counter, 0);
		for (int j = 0; j < setting->nodes; j++)
			p2p_swim_admit(&node->swim, j, 0);
		node->tick = random_time(group, INTERVAL);
		schedule(group, node->tick, EVENT_TICK, i, NULL);
		if (stalls(setting, i))
			schedule(group, START + random_time(group, RUNS), EVENT_STALL, i, NULL);
	}
}

Result
group_run(const Setting *setting)
{
	Group group = {0};

	start(&group, setting);
	run_until(&group, START + random_time(&group, SECOND));
	if (setting->killed > 0)
		kill_nodes(&group, setting->killed);
	run_until(&group, setting->seconds * SECOND);
	while (group.nevents > 0)
		free(next_event(&group).message);
	free(group.events);
	free(group.nodes);
	return group.result;
}
