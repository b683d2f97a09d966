/*
 * incarnation.c
 *	  Clones of a node (src/core/p2p_incarnation.c), in every order of events.
 *
 * usage: incarnation [plants]
 *
 * A node and two other members talk to one another. The node restarts. Somebody copies its disk, at
 * any time, and starts the clone. Links fail and come back, and the other members restart and
 * forget. The times that the rules speak of are longer than news takes over the links that are up.
 * So they pass only when no message would change anything (is_quiet).
 *
 * What must be true depends on the setting:
 *
 *	  - an ordinary restart is never taken for a clone, whatever else happens;
 *	  - while the node runs and is connected, it is never disturbed by a clone, no acknowledgement
 *		of the clone counts, and the clone gives up;
 *	  - after anything at all, once all links are up and nothing more happens, at most one server
 *		counts, and all members follow it. After the decision of an operator, exactly one counts.
 *
 * With `plants`, the program makes mistakes on purpose, one at a time, and must find each.
 *
 * Exit status: 0 if everything is right, 1 if not, with the events that led there.
 */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "p2p_incarnation.h"

#include "model.h"
#include "seen.h"

#define SERVERS 2 /* 0 is the node, 1 its clone */
#define PEERS 2

typedef enum Plant
{
	NOTHING,
	NO_DENIAL,         /* nobody denies a clone */
	ESTABLISH_AT_ONCE, /* an incarnation acknowledges from its start on */
	GIVE_UP_TOGETHER,  /* an established incarnation gives up as soon as a newcomer */
	FORGET_GIVING_UP,  /* a server that has given up forgets that in a restart */
	FORGET_EARLIER,    /* an incarnation does not name its ancestors */
	N_PLANTS
} Plant;

static const char *const plant_names[N_PLANTS] = {"nothing",           "no_denial",
												  "establish_at_once", "give_up_together",
												  "forget_giving_up",  "forget_earlier"};

/* An incarnation as it was at some time. */
typedef struct Known
{
	P2pIncarnation is;
	uint64_t version; /* increases with each change */
} Known;

typedef struct State
{
	Known servers[SERVERS]; /* id = 0: does not exist */
	Known followed[PEERS];
	uint8_t running[SERVERS];
	uint8_t up[SERVERS][PEERS];
	uint8_t peers_up;
	uint8_t starts;
	uint8_t peer_starts;
	uint8_t cuts;
	uint8_t decided; /* 1 + the server */
	uint8_t copied;
} State;

typedef struct Setting
{
	const char *name;
	int starts; /* how many of each there may be */
	int peer_starts;
	int cuts;
	bool copied;
	/*
	 * the node has been running for some time when the clone starts, and goes on until that gives
	 * up
	 */
	bool calm;
	bool decided;
} Setting;

static const Setting settings[] = {
	{"restarts", 5, 1, 2, false, false, false},
	{"a clone of a running node", 4, 1, 0, true, true, false},
	{"anything", 4, 1, 2, true, false, true},
};

static const Setting *setting;

_Static_assert(sizeof(State) % 8 == 0, "the hash covers the whole state");

static bool explore(const State *state, int depth);

/* Go on from the state after an event. */
static bool
then(const State *state, int depth, const char *event, int server, int peer)
{
	model_event(depth, event, server, peer);
	return explore(state, depth + 1);
}

/* A member hears of an incarnation. */
static void
hear(Known *followed, const Known *heard)
{
	if (heard->is.id == 0 ||
		(followed->is.id == heard->is.id && heard->version <= followed->version))
		return;
	if (p2p_incarnation_hear(&followed->is, &heard->is) == P2P_HEARD_FOLLOW)
		*followed = *heard;
}

static void
give_up(Known *server, bool by_decision)
{
	p2p_incarnation_give_up(&server->is, by_decision);
	server->version++;
}

/* What a server does when it hears which incarnation a member follows. */
static P2pIncarnationAct
act_on(const Known *server, const Known *followed)
{
	P2pIncarnationAct act = followed->is.id == 0
								? P2P_ACT_NOTHING
								: p2p_incarnation_act(&server->is, &followed->is, true);

	if (model_plant == GIVE_UP_TOGETHER && act == P2P_ACT_GIVE_UP_LATER)
		return P2P_ACT_GIVE_UP;
	return model_plant == NO_DENIAL && act == P2P_ACT_DENY ? P2P_ACT_NOTHING : act;
}

/* A server and a member talk. */
static void
talk(State *state, int server, int peer)
{
	Known *it = &state->servers[server];
	Known *followed = &state->followed[peer];

	hear(followed, it);
	switch (act_on(it, followed))
	{
		case P2P_ACT_DENY:
			it->is.denied = followed->is.id;
			it->version++;
			break;
		case P2P_ACT_GIVE_UP:
			give_up(it, followed->is.decided > it->is.decided);
			break;
		case P2P_ACT_NOTHING:
		case P2P_ACT_GIVE_UP_LATER:
			break;
	}
}

/* The two other members talk. */
static void
peers_talk(State *state)
{
	Known first = state->followed[0];

	hear(&state->followed[0], &state->followed[1]);
	hear(&state->followed[1], &first);
}

/* Return whether no message would change anything. */
static bool
is_quiet(const State *state)
{
	State next = *state;

	for (int server = 0; server < SERVERS; server++)
		for (int peer = 0; peer < PEERS; peer++)
			if (state->running[server] && state->up[server][peer])
				talk(&next, server, peer);
	if (state->peers_up)
		peers_talk(&next);
	return memcmp(&next, state, sizeof next) == 0;
}

/* Every message that may come next. Return whether all that follows is right. */
static bool
messages_explore(const State *state, int depth)
{
	State next = *state;

	for (int server = 0; server < SERVERS; server++)
		for (int peer = 0; peer < PEERS; peer++)
		{
			if (!state->running[server] || !state->up[server][peer])
				continue;
			next = *state;
			talk(&next, server, peer);
			if (!then(&next, depth, "talk", server, peer))
				return false;
		}
	next = *state;
	if (state->peers_up)
		peers_talk(&next);
	return then(&next, depth, "members talk", -1, -1);
}

/*
 * What happens after some time without news. *idle: nothing. Return whether all that follows is
 * right.
 */
static bool
time_explore(const State *state, int depth, bool *idle)
{
	for (int server = 0; server < SERVERS; server++)
		for (int peer = 0; peer < PEERS; peer++)
		{
			State next = *state;
			Known *it = &next.servers[server];

			if (!state->running[server] || !state->up[server][peer])
				continue;
			if (it->is.stage == P2P_INCARNATION_YOUNG)
			{
				it->is.stage = P2P_INCARNATION_ESTABLISHED;
				it->version++;
				*idle = false;
				if (!then(&next, depth, "is established", server, peer))
					return false;
			}
			else if (act_on(it, &state->followed[peer]) == P2P_ACT_GIVE_UP_LATER)
			{
				give_up(it, false);
				*idle = false;
				if (!then(&next, depth, "gives up later", server, peer))
					return false;
			}
		}
	return true;
}

/* A server starts or ends, or its disk is copied. */
static bool
servers_explore(const State *state, int depth, bool quiet)
{
	for (int server = 0; server < SERVERS; server++)
	{
		State next = *state;
		Known *it = &next.servers[server];

		if (it->is.id == 0 && server > 0)
			continue;
		if (state->running[server])
		{
			if (setting->calm && state->running[1] && !quiet)
				continue;
			next.running[server] = 0;
			if (!then(&next, depth, "ends", server, -1))
				return false;
		}
		else if (state->starts < setting->starts &&
				 (!setting->calm || server == 0 || !p2p_incarnation_counts(&it->is) ||
				  (state->running[0] && state->servers[0].is.stage == P2P_INCARNATION_ESTABLISHED)))
		{
			if (model_plant == FORGET_GIVING_UP && !p2p_incarnation_counts(&it->is))
				it->is.stage = P2P_INCARNATION_YOUNG;
			next.starts++;
			p2p_incarnation_next(&it->is, next.starts);
			if (model_plant == FORGET_EARLIER)
				memset(it->is.earlier, 0, sizeof it->is.earlier);
			if (model_plant == ESTABLISH_AT_ONCE && p2p_incarnation_counts(&it->is))
				it->is.stage = P2P_INCARNATION_ESTABLISHED;
			it->version = 0;
			next.running[server] = 1;
			if (!then(&next, depth, "starts", server, -1))
				return false;
		}
	}
	if (setting->copied && !state->copied && state->servers[0].is.id != 0 &&
		(!setting->calm || state->running[0]))
	{
		State next = *state;

		next.servers[1] = state->servers[0];
		next.copied = 1;
		return then(&next, depth, "is copied", 0, -1);
	}
	return true;
}

/* Links fail and come back, members restart, an operator decides. */
static bool
others_explore(const State *state, int depth, bool quiet)
{
	State next = *state;

	for (int peer = 0; peer < PEERS; peer++)
	{
		if (state->cuts < setting->cuts)
			for (int server = 0; server < SERVERS; server++)
			{
				next = *state;
				next.cuts++;
				next.up[server][peer] ^= 1;
				if (!then(&next, depth, "link changes", server, peer))
					return false;
			}
		if (state->peer_starts < setting->peer_starts)
		{
			next = *state;
			next.peer_starts++;
			memset(&next.followed[peer], 0, sizeof(Known));
			if (!then(&next, depth, "member restarts", -1, peer))
				return false;
		}
	}
	if (state->cuts < setting->cuts)
	{
		next = *state;
		next.cuts++;
		next.peers_up ^= 1;
		if (!then(&next, depth, "link of members changes", -1, -1))
			return false;
	}
	for (int server = 0;
		 server < SERVERS && setting->decided && state->copied && quiet && !state->decided;
		 server++)
	{
		next = *state;
		if (!state->running[server])
			continue;
		next.servers[server].is.decided = 1;
		next.servers[server].is.stage = P2P_INCARNATION_ESTABLISHED;
		next.servers[server].version++;
		next.decided = (uint8_t) (server + 1);
		if (!then(&next, depth, "is decided for", server, -1))
			return false;
	}
	return true;
}

static bool
all_links_are_up(const State *state)
{
	for (int server = 0; server < SERVERS; server++)
		for (int peer = 0; peer < PEERS; peer++)
			if (!state->up[server][peer])
				return false;
	return state->peers_up;
}

/* What must be true when nothing more happens. */
static bool
end_is_right(const State *state, int depth)
{
	int counting = -1;

	for (int server = 0; server < SERVERS; server++)
	{
		if (!state->running[server] || !p2p_incarnation_counts(&state->servers[server].is))
			continue;
		if (counting >= 0)
			return model_wrong("two servers count", depth);
		counting = server;
	}
	for (int peer = 0; counting >= 0 && peer < PEERS; peer++)
		if (state->followed[peer].is.id != state->servers[counting].is.id)
			return model_wrong("a member does not follow the server that counts", depth);
	if (state->decided != 0 && state->running[state->decided - 1] && counting != state->decided - 1)
		return model_wrong("the decision has no effect", depth);
	return true;
}

/* What must always be true in this setting. */
static bool
state_is_right(const State *state, int depth, bool quiet)
{
	if ((!setting->copied || setting->calm) && state->running[0] &&
		!p2p_incarnation_counts(&state->servers[0].is))
		return model_wrong("the node has given up", depth);
	if (!setting->calm)
		return true;
	for (int peer = 0; peer < PEERS; peer++)
		if (state->servers[1].is.id != state->servers[0].is.id && state->copied &&
			state->running[1] && state->followed[peer].is.id == state->servers[1].is.id &&
			state->followed[peer].is.stage == P2P_INCARNATION_ESTABLISHED)
			return model_wrong("an acknowledgement of the clone counts", depth);
	return !quiet || !state->running[1] || !p2p_incarnation_counts(&state->servers[1].is) ||
		   model_wrong("the clone does not give up", depth);
}

/* Try everything that can happen from here on. */
static bool
explore(const State *state, int depth)
{
	bool quiet;
	bool idle = true;

	if (!seen_is_new(state, sizeof *state))
		return true;
	quiet = is_quiet(state);
	if (!state_is_right(state, depth, quiet))
		return false;
	if (!quiet && !messages_explore(state, depth))
		return false;
	if (quiet && !time_explore(state, depth, &idle))
		return false;
	if (quiet && idle && all_links_are_up(state) && !end_is_right(state, depth))
		return false;
	return servers_explore(state, depth, quiet) && others_explore(state, depth, quiet);
}

static bool
all_right(void)
{
	for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++)
	{
		State start;
		bool right;

		setting = &settings[i];
		seen_clear();
		memset(&start, 0, sizeof start);
		memset(start.up, 1, sizeof start.up);
		start.peers_up = 1;
		right = explore(&start, 0);
		if (model_plant == NOTHING)
			printf("clones of a node: %s: %9zu states: %s\n", setting->name, seen_count(),
				   right ? "right" : "WRONG");
		if (!right)
			return false;
	}
	return true;
}

int
main(int argc, char **argv)
{
	static const Model model = {plant_names, N_PLANTS, {"server", "member"}, all_right};

	return model_main(&model, argc, argv);
}
