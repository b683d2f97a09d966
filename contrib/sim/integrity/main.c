/*
 * main.c
 *	  A model of foreign keys that hold on every node, tried with random histories.
 *
 *	  integrity FROM TO [NAME]	try these seeds, by the rules or with one departure from them
 *	  integrity SEED [NAME]		print the history of one seed
 *	  integrity plants			is each planted bug found?
 *
 * An orphan, a row whose parent is missing, is displaced, and returns with its parent. For ON
 * DELETE SET NULL, the table keeps a stand-in with NULL meanwhile. Three nodes have two clients, an
 * apply worker and parallel workers each. The heads of orphans.c, apply.c, walk.c, due.c and
 * client.c have the rules. These are the invariants:
 *
 *	  - After each local commit, all constraints hold, except for keys that are exempt or ending.
 *	  - Each winning version is in its table or displaced, with all its values.
 *	  - If no walk or scan is due, the tables are the function of check.c.
 *	  - Walks end, and all nodes converge.
 *	  - A history without concurrency displaces nothing.
 *
 * Left out: partitions, composite foreign keys, exclusion constraints, other handlers, joins, and
 * commits that a crash loses. Capture takes no time: a client's commit at once supersedes displaced
 * rows, makes others due, and counts its deletes. A write locks its key even if that has no row.
 * No step waits halfway, so there are no deadlocks.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "apply.h"
#include "check.h"
#include "client.h"
#include "history.h"
#include "scenes.h"
#include "schema.h"
#include "session.h"
#include "trace.h"
#include "upkeep.h"

constexpr int MAX_SETTLE_STEPS = 5000;
constexpr unsigned long MAX_PLANT_SEEDS = 20000;
constexpr Set ALL_ORIGINS = (1 << NODES) - 1;

static const char *const plants[PLANTS] = {
	[NO_PLANT] = "none",
	[NO_GRANDCHILDREN] = "no_grandchildren",
	[PARENT_UNLOCKED] = "parent_unlocked",
	[NO_DELETE_LOCK] = "no_delete_lock",
	[SKIP_DESPITE_DELETE] = "skip_despite_delete",
	[SKIP_DESPITE_DISPLACED] = "skip_despite_displaced",
	[SKIP_FOR_UNIQUE_COLUMN] = "skip_for_unique_column",
	[SKIP_FOR_LATE_ROW] = "skip_for_late_row",
	[SKIP_AFTER_CONFLICT] = "skip_after_conflict",
	[SKIP_FOR_DISPLACED_CHILD] = "skip_for_displaced_child",
	[SKIP_FOR_CHANGED_KEY] = "skip_for_changed_key",
	[LOCAL_DELETE_UNCOUNTED] = "local_delete_uncounted",
	[DISPLACED_DELETE_UNCOUNTED] = "displaced_delete_uncounted",
	[IDLE_DELETE_UNCOUNTED] = "idle_delete_uncounted",
	[LATER_DELETE_IS_SEEN] = "later_delete_is_seen",
	[VECTOR_LOST] = "vector_lost",
	[WORKER_CHECKS_EARLY] = "worker_checks_early",
	[WALK_BESIDE_WORKER] = "walk_beside_worker",
	[PARENT_WAKES_NO_CHILD] = "parent_wakes_no_child",
	[NOTHING_DUE_AFTER_START] = "nothing_due_after_start",
	[NO_PINS_FOR_ORPHANS] = "no_pins_for_orphans",
	[NO_CLAIMS] = "no_claims",
	[ONE_BY_ONE] = "one_by_one",
	[GREATER_ROW_WAITS] = "greater_row_waits",
	[NEW_CLAIM_WAKES_NO_RIVAL] = "new_claim_wakes_no_rival",
	[LOST_CLAIM_WAKES_NO_RIVAL] = "lost_claim_wakes_no_rival",
	[CLAIM_IGNORES_PARENTS] = "claim_ignores_parents",
	[STAND_IN_DISPLACED] = "stand_in_displaced",
	[NO_SCAN_FOR_NEW_KEY] = "no_scan_for_new_key",
	[NO_SCAN_AFTER_END] = "no_scan_after_end",
	[ENDING_LOST] = "ending_lost",
	[END_IGNORES_WRITERS] = "end_ignores_writers",
	[END_WAKES_NOTHING] = "end_wakes_nothing",
	[DISPLACEMENT_UNCOUNTED] = "displacement_uncounted",
	[SKIP_DESPITE_END] = "skip_despite_end",
};

typedef enum Event
{
	CLIENT_STEP,
	APPLY_STEP,
	UPKEEP_STEP,
	END_EXEMPTION,
	TOGGLE_KEY,
	FORGET,
	TIMEOUT,
	CRASH,
	SETTLE,
	EVENTS
} Event;

/* How often each event happens on each node, and how often a session goes on at once. */
static int weights[NODES][EVENTS];
static int haste_percent;

static void
clients_commit(Node *node)
{
	for (int client = 0; client < CLIENTS; client++)
		if (node->sessions[client].phase != IDLE)
			client_commit(node, client);
}

/* Let a node apply all that there is, and come to rest. */
static void
node_settle(Node *node)
{
	clients_commit(node);
	for (int step = 0; w.wrong == nullptr; step++)
	{
		if (!apply_enqueue(node, ALL_ORIGINS) && node->memory.nqueued == 0 && !upkeep_is_due(node))
			break;
		require(step < MAX_SETTLE_STEPS, "a walk does not end");
		if (node->memory.nqueued > 0)
			apply_step(node, chance(60) ? 0 : any(node->memory.nqueued));
		if (chance(50))
			upkeep_step(node);
	}
	check_rest(node);
}

static void
world_settle(void)
{
	for (int n = 0; n < NODES; n++)
		clients_commit(&w.nodes[n]);
	for (int n = 0; n < NODES; n++)
		node_settle(&w.nodes[n]);
	check_convergence();
}

static void
client_step(Node *node)
{
	int client = any(CLIENTS);
	const Session *s = &node->sessions[client];
	bool was_idle = s->phase == IDLE;

	for (int attempt = 0; attempt < 3 && s->phase == IDLE; attempt++)
		client_begin(node, client, false);
	if (s->phase != IDLE && (!was_idle || chance(haste_percent)))
		client_commit(node, client);
}

static void
queue_step(Node *node)
{
	int position;

	if (node->memory.nqueued == 0 || chance(50))
		apply_enqueue(node, chance(50) ? ALL_ORIGINS : bit((node->number + 1 + any(2)) % NODES));
	if (node->memory.nqueued == 0)
		return;
	position = chance(50) ? 0 : any(node->memory.nqueued);
	for (int step = 0; step < 3 && (step == 0 || chance(haste_percent)); step++)
		apply_step(node, position);
}

static void
event_run(Node *node, Event event)
{
	switch (event)
	{
		case CLIENT_STEP:
			client_step(node);
			break;
		case APPLY_STEP:
			queue_step(node);
			break;
		case UPKEEP_STEP:
			do
				upkeep_step(node);
			while (chance(haste_percent));
			break;
		case END_EXEMPTION:
			for (int fk = 0; fk < w.schema.nfks; fk++)
				if (chance(70))
					client_end_exemptions(node, fk);
			break;
		case TOGGLE_KEY:
			client_toggle_key(node, 0);
			break;
		case FORGET:
			upkeep_forget(node);
			break;
		case TIMEOUT:
			apply_roll_back(node, any(MAX_QUEUED));
			session_abort(&node->sessions[any(QUEUE)]);
			break;
		case CRASH:
			node_crash(node);
			break;
		case SETTLE:
		case EVENTS:
			world_settle();
			break;
	}
}

static Event
event_draw(const int *node_weights)
{
	int sum = 0;
	Event event = CLIENT_STEP;

	for (int i = 0; i < EVENTS; i++)
		sum += node_weights[i];
	for (int rest = any(sum); rest >= node_weights[event]; event++)
		rest -= node_weights[event];
	return event;
}

/* The seed decides how frequent each kind of event and statement is. */
static void
world_draw(void)
{
	w.first_declared = bit(w.schema.nfks) - 1;
	w.nids = 2 + any(IDS - 1);
	w.nvalues = 2 + any(IDS - 1);
	w.skew = 1 << 2 * any(3);
	w.max_grouped = 1 + any(MAX_GROUPED);
	w.parallel_percent = 45 * any(3);
	w.unchecked_percent = chance(30) ? 10 << any(2) : 0;
	w.whole_percent = chance(15) ? 50 << any(2) : 0;
	w.delete_percent = 10 + 20 * any(3);
	w.new_key_percent = 15 * any(3);
	haste_percent = 30 + 30 * any(3);
	for (int n = 0; n < NODES; n++)
	{
		int *weight = weights[n];

		weight[CLIENT_STEP] = 8 << any(3);
		weight[APPLY_STEP] = 8 << any(4);
		weight[UPKEEP_STEP] = 1 << any(6);
		weight[END_EXEMPTION] = w.unchecked_percent > 0 ? 4 << any(3) : 0;
		weight[TOGGLE_KEY] =
			n == 0 && w.schema.nfks > 0 && chance(15) ? 4 : 0; /* it has the turn */
		weight[FORGET] = 3 * any(3);
		weight[TIMEOUT] = any(2);
		weight[CRASH] = 2 * any(2);
		weight[SETTLE] = chance(30);
	}
	if (weights[0][TOGGLE_KEY] > 0 && chance(50))
		w.first_declared &= ~bit(0);
	for (int n = 0; n < NODES; n++)
	{
		w.nodes[n].number = n;
		w.nodes[n].catalog.declared = w.first_declared;
		for (int i = 0; i < SESSIONS; i++)
			w.nodes[n].sessions[i].node = &w.nodes[n];
	}
}

static void
events_run(int count)
{
	for (; count > 0 && w.wrong == nullptr; count--)
	{
		Node *node = &w.nodes[any(NODES)];
		Vector applied = node->applied;

		event_run(node, event_draw(weights[node->number]));
		if (w.is_serial)
			world_settle();
		else if (!vector_covers(applied, node->applied) && !upkeep_is_due(node))
			check_rest(node);
	}
}

static void
random_run(void)
{
	schema_draw();
	world_draw();
	trace_schema();
	for (int n = 4 * any(3); n > 0; n--)
	{
		client_begin(&w.nodes[0], 0, true);
		clients_commit(&w.nodes[0]);
	}
	world_settle();
	w.is_serial = chance(2);
	events_run(20 << any(4));
}

static void
cue_run(const Cue *cue)
{
	Node *node = &w.nodes[cue->node];

	switch (cue->kind)
	{
		case NO_CUE:
			break;
		case WRITES:
		case WRITES_UNCHECKED:
			client_run(node, cue->change, cue->kind == WRITES_UNCHECKED);
			break;
		case APPLIES:
			for (int step = 0; step < MAX_TXNS; step++)
				if (node->memory.nqueued > 0 || apply_enqueue(node, ALL_ORIGINS))
					apply_step(node, 0);
			break;
		case RESTS:
			node_settle(node);
			upkeep_forget(node);
			break;
		case ENDS_EXEMPTION:
			client_end_exemptions(node, 0);
			break;
	}
}

static void
scene_run(const Scene *scene)
{
	int between = chance(60) ? 0 : 2 << any(3);

	w.schema = scene->schema;
	world_draw();
	trace_schema();
	w.nids = IDS;
	w.skew = 1;
	for (int n = 0; n < NODES && chance(90); n++)
		weights[n][CLIENT_STEP] = weights[n][SETTLE] = 0;
	foreach(i, bit(MAX_FIRST_ROWS) - 1)
		if (exists(scene->first_rows[i].row))
			client_run(&w.nodes[0], scene->first_rows[i], false);
	world_settle();
	for (const Cue *cue = scene->cues; cue->kind != NO_CUE; cue++)
	{
		cue_run(cue);
		events_run(any(between));
	}
	events_run(30);
}

/* An odd seed has a random schema and random statements, and an even one plays a scene. */
static void
seed_run(unsigned long seed)
{
	w = (World) {.random = {seed}};
	history_clear();
	if (seed % 2 == 1)
		random_run();
	else
		scene_run(scene_draw());
	world_settle();
}

/* Run seeds until one goes wrong, and return the last one that ran. */
static unsigned long
seeds_run(unsigned long seed, unsigned long last)
{
	seed_run(seed);
	while (w.wrong == nullptr && seed < last)
		seed_run(++seed);
	return seed;
}

static bool
plant_is_harmless(void)
{
	unsigned long seed = seeds_run(1, MAX_PLANT_SEEDS);

	if (w.wrong != nullptr)
		printf("# seed %lu: %s\n", seed, w.wrong);
	return w.wrong == nullptr;
}

/* Plant the bug with this name. Return whether there is one. */
static bool
plant_choose(const char *name)
{
	while (model_plant < PLANTS && strcmp(name, plants[model_plant]) != 0)
		model_plant++;
	return model_plant < PLANTS;
}

int
main(int argc, char **argv)
{
	static const Model model = {.plants = plants, .nplants = BUGS, .all_right = plant_is_harmless};
	unsigned long seeds[2] = {};
	unsigned long last;
	int nseeds = 0;

	if (argc == 2 && strcmp(argv[1], "plants") == 0)
		return model_main(&model, argc, argv);
	while (nseeds < 2 && nseeds + 1 < argc &&
		   (seeds[nseeds] = strtoul(argv[nseeds + 1], nullptr, 10)) != 0)
		nseeds++;
	if (nseeds == 0 || argc > nseeds + 2 || (argc == nseeds + 2 && !plant_choose(argv[argc - 1])))
	{
		fprintf(stderr, "usage: integrity FROM [TO] [NAME] | integrity plants\n");
		return 2;
	}
	is_traced = nseeds == 1;
	last = seeds_run(seeds[0], seeds[nseeds - 1]);
	if (w.wrong != nullptr)
	{
		printf("WRONG: seed %lu: %s\n", last, w.wrong);
		return 1;
	}
	printf("ok - integrity: seeds %lu to %lu, %ld transactions, %ld merged rows, %ld orphans, "
		   "%ld stand-ins, %ld skipped lookups, %ld parallel commits, %ld groups that gave up, "
		   "%ld claims, %ld joint returns, %ld ends of exemptions, %ld crashes\n",
		   seeds[0], last, totals.txns, totals.merges, totals.orphans, totals.stand_ins,
		   totals.skips, totals.parallel_commits, totals.give_ups, totals.claims,
		   totals.joint_returns, totals.ends, totals.crashes);
	return 0;
}
