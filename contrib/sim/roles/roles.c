/*
 * roles.c
 *	  The generations of a role's name (src/pg/schema/roles/generations.c), in every order of
 *events.
 *
 * usage: roles [plants]
 *
 * All nodes begin with one role. Their clients drop it, create a role of the same name, and grant
 * something to that name. Commands reach the other nodes in causal order. A DROP ROLE can fail on a
 * node. It is then set aside and retried, and so is a command that has to wait for it.
 *
 *	  - A GRANT never reaches a successor or a predecessor of the role that it was meant for.
 *	  - When nothing more can happen, no command is set aside, and all nodes have the same role with
 *		the same privileges.
 *
 * With `plants`, the program makes mistakes on purpose, one at a time, and must find each.
 *
 * Exit status: 0 if everything is right, 1 if not, with the events that led there.
 */
#include <stdio.h>

#include "model.h"
#include "seen.h"

#define MAX_NODES 3
#define MAX_COMMANDS 8
#define BIT(i) (1u << (i))

typedef enum Plant
{
	NOTHING,
	FORMER_GRANT_RUNS,  /* a GRANT of an earlier generation goes to the present role */
	FORMER_DROP_RUNS,   /* the second of two concurrent DROPs drops the present role */
	FAILED_DROP_COUNTS, /* the generation grows although the role is still here */
	N_PLANTS
} Plant;

static const char *const plant_names[N_PLANTS] = {"nothing", "former_grant_runs",
												  "former_drop_runs", "failed_drop_counts"};

typedef enum Kind
{
	DROP,
	CREATE,
	GRANT
} Kind;

typedef struct Command
{
	Kind kind;
	unsigned seen;  /* the commands that had reached its node before */
	int generation; /* that it carries */
	int meant;      /* Node.predecessors of the role that it is about; no node reads this */
} Command;

typedef struct Node
{
	int has_role;
	int predecessors;  /* how many roles this node has really dropped */
	unsigned grants;   /* the commands whose privilege the role has */
	unsigned received; /* commands, including its own */
	unsigned failed;   /* the commands that are set aside */
	unsigned enders;   /* the DROPs that have a row in role_generations */

} Node;

typedef struct State
{
	Command commands[MAX_COMMANDS];
	Node nodes[MAX_NODES];
	int ncommands;
	int failures;
} State;

static const struct Setting
{
	int nodes;
	int commands;
	int failures;
} settings[] = {{2, 6, 2}, {3, 4, 1}}, *setting;

static bool explore(const State *state, int depth);

/* Return the generation of the name on a node, without the effect of the commands in `without`. */
static int
generation_here(const State *state, const Node *node, unsigned without)
{
	int generation = 0;

	if (model_plant != FAILED_DROP_COUNTS)
		without |= node->failed;
	for (int i = 0; i < state->ncommands; i++)
	{
		if ((node->enders & ~without & BIT(i)) && state->commands[i].generation >= generation)
			generation = state->commands[i].generation + 1;
	}
	return generation;
}

/* Try a command on a node. Returns false if a GRANT has reached the wrong role. */
static bool
command_try(State *state, Node *node, int i)
{
	const Command *command = &state->commands[i];
	int here = generation_here(state, node, BIT(i));
	bool runs_anyway = (command->kind == GRANT && model_plant == FORMER_GRANT_RUNS) ||
					   (command->kind == DROP && model_plant == FORMER_DROP_RUNS);

	node->failed &= ~BIT(i);
	if (command->generation < here && !runs_anyway)
		return true;
	if (command->generation > here || (command->kind != CREATE && !node->has_role))
	{
		node->failed |= BIT(i);
		return true;
	}
	node->has_role = command->kind != DROP;
	node->predecessors += command->kind == DROP;
	if (command->kind == DROP)
		node->grants = 0;
	if (command->kind == GRANT)
		node->grants |= BIT(i);
	return command->kind != GRANT || command->meant == node->predecessors;
}

/* Let a command reach a node, or try it again there. If `fails`, something keeps the role there. */
static bool
command_explore(const State *state, int n, int i, bool fails, int depth)
{
	State next = *state;
	Node *node = &next.nodes[n];
	const Command *command = &next.commands[i];

	model_event(depth, fails ? "fails on" : "is tried on", i, n);
	if (!(node->received & BIT(i)) && command->kind == DROP &&
		command->generation >= generation_here(&next, node, 0))
		node->enders |= BIT(i);
	node->received |= BIT(i);
	if (fails)
	{
		next.failures++;
		node->failed |= BIT(i);
	}
	else if (!command_try(&next, node, i))
		return model_wrong("a GRANT has reached another role", depth + 1);
	return explore(&next, depth + 1);
}

/* Let a client run a command on a node. */
static bool
client_explore(const State *state, int n, Kind kind, int depth)
{
	static const char *const events[] = {"drops on", "creates on", "grants on"};
	State next = *state;
	Node *node = &next.nodes[n];
	int i = next.ncommands++;

	if (node->has_role == (kind == CREATE))
		return true;
	next.commands[i] = (Command) {kind, node->received, generation_here(state, &state->nodes[n], 0),
								  node->predecessors};
	model_event(depth, events[kind], i, n);
	return command_explore(&next, n, i, false, depth + 1);
}

/* Return whether a retry would change something on a node. */
static bool
retry_helps(const State *state, int n, int i)
{
	State next = *state;

	(void) command_try(&next, &next.nodes[n], i);
	return !(next.nodes[n].failed & BIT(i));
}

static bool
end_is_right(const State *state, int depth)
{
	const Node *first = &state->nodes[0];

	for (const Node *node = first; node < first + setting->nodes; node++)
	{
		if (node->failed != 0)
			return model_wrong("a command is set aside for ever", depth);
		if (node->has_role != first->has_role || node->grants != first->grants)
			return model_wrong("the nodes differ", depth);
	}
	return true;
}

/* Try everything that can happen from here on. */
static bool
explore(const State *state, int depth)
{
	bool any = false;

	if (!seen_is_new(state, sizeof *state))
		return true;
	for (int n = 0; n < setting->nodes; n++)
	{
		const Node *node = &state->nodes[n];

		for (int i = 0; i < state->ncommands; i++)
		{
			bool arrives =
				!(node->received & BIT(i)) && (state->commands[i].seen & ~node->received) == 0;

			if (!arrives && !((node->failed & BIT(i)) && retry_helps(state, n, i)))
				continue;
			any = true;
			if (!command_explore(state, n, i, false, depth))
				return false;
			if (arrives && state->commands[i].kind == DROP && state->failures < setting->failures &&
				!command_explore(state, n, i, true, depth))
				return false;
		}
		for (Kind kind = DROP; kind <= GRANT && state->ncommands < setting->commands; kind++)
		{
			if (!client_explore(state, n, kind, depth))
				return false;
		}
	}
	return any || end_is_right(state, depth);
}

static bool
all_right(void)
{
	for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++)
	{
		static const State start = {.nodes = {{true}, {true}, {true}}};
		bool right;

		setting = &settings[i];
		seen_clear();
		right = explore(&start, 0);
		if (model_plant == NOTHING)
			printf("role names: %d nodes, %d commands, %d failures: %9zu states: %s\n",
				   setting->nodes, setting->commands, setting->failures, seen_count(),
				   right ? "right" : "WRONG");
		if (!right)
			return false;
	}
	return true;
}

int
main(int argc, char **argv)
{
	static const Model model = {plant_names, N_PLANTS, {"command", "node"}, all_right};

	return model_main(&model, argc, argv);
}
