/*
 * gossip.c
 *	  The model of src/pg/gossip/gossip.c and src/pg/membership/member_states.c: the worker that
 *	  talks to other nodes, and the states that members publish.
 *
 * A state never changes after it is made, so messages contain pointers to it. Every member passes
 * on the states of all others.
 */
#include "gossip.h"

#include <string.h>

#include "p2p_clock.h"
#include "p2p_member.h"
#include "p2p_relay.h"
#include "p2p_stability.h"
#include "p2p_vector.h"

#include "arena.h"
#include "freeze.h"
#include "log_open.h"
#include "members.h"
#include "numbers.h"
#include "plants.h"
#include "pull.h"
#include "random.h"
#include "stability.h"
#include "world.h"

static void state_publish(Node *node);
static bool copy_is_covered(const Node *node);
static void gossip_send(Node *node, uint32_t to, const Message *request);
static void state_hear(Node *node, const State *state);
static void group_time_update(Node *node);

void
gossip_stop(Node *node)
{
	memset(&node->gossip, 0, sizeof(node->gossip));
	memset(node->gossip.source, NONE, sizeof(node->gossip.source));
	for (uint32_t i = 0; i < MAX_NODES; i++)
		p2p_ack_init(&node->acks[i]);
}

bool
gossip_step(Node *node)
{
	uint32_t peer = random_below(&node->random, world.nnodes);

	if (node->status < STATUS_CATCHUP)
		return false;
	if (node->shared.loaded_generation != node->shared.wanted_generation)
	{
		members_load(node);
		return true;
	}
	log_open_all(node);
	freeze_former_members(node);
	if (random_chance(&node->random, node->talk_chance))
		numbers_follow(node);
	if (random_chance(&node->random, node->talk_chance))
		state_publish(node);
	if (random_chance(&node->random, node->talk_chance) && peer != node->index &&
		node->shared.catalog.members[peer] == MEMBER_ADMITTED)
		gossip_send(node, peer, NULL);
	if (random_chance(&node->random, node->talk_chance))
		stability_step(node);
	if (random_below(&node->random, 800) < node->trim_chance)
		stability_trim(node);
	if (random_chance(&node->random, 40))
	{
		if (random_chance(&node->random, 40))
			pull_plan(node);
		for (peer = 0; peer < world.nnodes; peer++)
		{
			if (peer != node->index)
				pull_request(node, peer);
		}
	}
	if (random_chance(&node->random, 50))
		(void) pull_commit(node, true);
	return true;
}

/* Make a new state of this node. */
static void
state_publish(Node *node)
{
	Shared *shared = &node->shared;
	static const uint32_t nothing[MAX_NODES];
	State *state = arena_take(sizeof(State));
	const State *old = shared->states[node->index];
	uint64_t known =
		old != NULL && old->counter > shared->heard_self ? old->counter : shared->heard_self;
	uint32_t ack[MAX_NODES];

	if (!node->shared.capture_ready || (old != NULL && random_chance(&node->random, 50)))
		return;
	memcpy(ack, PLANTED(early_ack) ? node->wal_vector : shared->captured, sizeof(ack));
	state->node = node->index;
	state->phase = node->status;
	state->counter = known + 1;
	if (node_clock(node) > 0 && (uint64_t) node_clock(node) > state->counter)
		state->counter = (uint64_t) node_clock(node);
	state->stored = vector_keep(shared->stored);
	state->ack = vector_keep(copy_is_covered(node) || PLANTED(early_join_ack) ? ack : nothing);
	shared->states[node->index] = state;
}

/* Return whether the logs have everything that the copy of this node covers. */
static bool
copy_is_covered(const Node *node)
{
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		P2pMemberLog log = member_log(node, i);

		if (i != node->index && !p2p_member_copy_is_covered(&log))
			return false;
	}
	return true;
}

/* Send the known states, or answer a message with them. */
static void
gossip_send(Node *node, uint32_t to, const Message *request)
{
	Message m = {.kind = request == NULL ? MESSAGE_GOSSIP : MESSAGE_GOSSIP_REPLY,
				 .from = node->index,
				 .to = (uint8_t) to};

	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		if (i == node->index || node->shared.catalog.members[i] == MEMBER_ADMITTED)
			m.states[i] = node->shared.states[i];
	}
	m.asked_at = request == NULL ? node_clock(node) : request->asked_at;
	m.time = node_clock(node);
	message_send(&m);
}

void
gossip_receive(Node *node, const Message *m)
{
	if (node->status < STATUS_CATCHUP || node->shared.catalog.members[m->from] == MEMBER_FREE)
		return;
	if (node->shared.catalog.members[m->from] == MEMBER_EVICTED)
	{
		member_refuse(node, m->from);
		return;
	}
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		if (m->states[i] != NULL)
			state_hear(node, m->states[i]);
	}
	if (m->kind == MESSAGE_GOSSIP)
		gossip_send(node, m->from, m);
	else
	{
		node->shared.offsets[m->from] = p2p_clock_offset(m->asked_at, m->time, node_clock(node));
		node->shared.offset_known[m->from] = true;
		group_time_update(node);
	}
}

/* Store a state if it belongs to a member and is newer than the known one. */
static void
state_hear(Node *node, const State *state)
{
	Shared *shared = &node->shared;
	const State *known = shared->states[state->node];

	if (state->node == node->index)
	{
		if (state->counter > shared->heard_self)
			shared->heard_self = state->counter;
		return;
	}
	if (shared->catalog.members[state->node] != MEMBER_ADMITTED)
		return;
	if (known != NULL && state->counter <= known->counter)
		return;
	shared->states[state->node] = state;
	if (node->gossip.over_relay[state->node])
		p2p_relay_expect(&node->gossip.trust[state->node],
						 p2p_vector_get(state->stored, &world.origins[state->node]),
						 node->logs[state->node].cursor.seq, world.tick);
}

/* Compute the group time again. */
static void
group_time_update(Node *node)
{
	int64_t offsets[MAX_NODES];
	uint32_t n = 0;

	offsets[n++] = 0;
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		if (i != node->index && node->shared.catalog.members[i] == MEMBER_ADMITTED &&
			node->shared.offset_known[i])
			offsets[n++] = node->shared.offsets[i];
	}
	node->shared.group_offset = p2p_clock_upper_median(offsets, n);
}
