/*
 * pull.c
 *	  The model of src/pg/gossip/pull.c and src/pg/gossip/serve.c: which peer to ask for the batches
 *	  of which origin, the answer, and storing it.
 */
#include "pull.h"

#include <string.h>

#include "p2p_cursor.h"
#include "p2p_member.h"
#include "p2p_plan.h"
#include "p2p_relay.h"

#include "check.h"
#include "log.h"
#include "members.h"
#include "plants.h"
#include "random.h"
#include "world.h"

#define PENALTY 300            /* ticks */
#define SILENCE 400            /* time to ignore a peer that did not answer */
#define PULL_TIMEOUT_TICKS 150 /* ticks until a PULL is given up */
#define RELAY_TIMEOUT_TICKS 400
#define FANOUT 2 /* low, so that small groups have relays, too */
#define SLOW_SYNC 400

static bool link_is_open(const Node *node, uint32_t peer);
static void batch_take(Node *node, uint32_t peer, Batch *batch);

/* Return the relay between a node and an origin, or NONE. `set` has a bit for each member. */
static uint8_t
relay_among(uint32_t set, uint32_t self, uint32_t origin)
{
	P2pOrigin members[MAX_NODES];
	uint8_t nodes[MAX_NODES];
	uint32_t n = 0;
	uint32_t relay;

	for (uint32_t i = 0; i < MAX_NODES; i++)
	{
		if ((set >> i & 1) == 0)
			continue;
		members[n] = world.origins[i];
		nodes[n++] = (uint8_t) i;
	}
	if (!p2p_relay_find(members, n, &world.origins[self], &world.origins[origin], FANOUT, &relay))
		return NONE;
	return nodes[relay];
}

/*
 * Return the relay between this node and an origin if it can be asked, or NONE. The relay depends
 * only on the set of members, so it is computed once for each set.
 */
static uint8_t
relay_of(Node *node, uint32_t origin)
{
	static uint8_t relays[1 << MAX_NODES][MAX_NODES][MAX_NODES]; /* 0 = not known yet */
	P2pRelayTrust *trust = &node->gossip.trust[origin];
	uint64_t have_seq = node->logs[origin].cursor.seq;
	uint32_t set = 0;
	uint8_t *known;

	if (node->gossip.over_relay[origin])
		(void) p2p_relay_detect_late(trust, have_seq, world.tick, RELAY_TIMEOUT_TICKS);
	if (node->status == STATUS_CATCHUP || !p2p_relay_is_trusted(trust, world.tick))
		return NONE;
	for (uint32_t i = 0; i < world.nnodes; i++)
		set |= (uint32_t) (node->shared.catalog.members[i] == MEMBER_ADMITTED) << i;
	known = &relays[set][node->index][origin];
	if (*known == 0)
		*known = (uint8_t) (relay_among(set, node->index, origin) - NONE + 1);
	return (uint8_t) (*known + NONE - 1);
}

void
pull_plan(Node *node)
{
	P2pPlanPeer peers[MAX_NODES];
	uint8_t nodes[MAX_NODES];
	P2pVector mine;

	for (uint32_t origin = 0; origin < world.nnodes; origin++)
	{
		const Log *log = &node->logs[origin];
		uint8_t relay = NONE;
		uint32_t n = 0;
		uint32_t choice;
		uint32_t seqs[MAX_NODES] = {0};
		P2pMemberLog member;
		bool donor_only = !PLANTED(any_donor) && node->status == STATUS_CATCHUP &&
						  log->cursor.seq < node->shared.required[origin];
		uint8_t current = node->gossip.source[origin];

		node->gossip.source[origin] = NONE;
		if (origin == node->index || !log->open)
			continue;
		member = member_log(node, origin);
		if (p2p_member_is_complete(&member, log->cursor.seq))
			continue;
		relay = relay_of(node, origin);
		node->gossip.over_relay[origin] = false;
		for (uint32_t peer = 0; peer < world.nnodes; peer++)
		{
			if (peer == node->index || !link_is_open(node, peer) ||
				node->gossip.silent[peer] > world.tick ||
				node->gossip.penalty[origin][peer] > world.tick ||
				(donor_only && peer != node->disk.donor))
				continue;
			peers[n].origin = world.origins[peer];
			peers[n].reachable = true;
			peers[n].distrusted = false; /* all members of this world are honest */
			peers[n].is_indirect = false;
			peers[n].is_current = peer == current;
			peers[n].rtt_us = world.rtt[node->index][peer];
			peers[n].stored =
				node->shared.states[peer] == NULL ? NULL : node->shared.states[peer]->stored;
			node->gossip.over_relay[origin] |= peer == relay;
			nodes[n++] = (uint8_t) peer;
		}
		if (node->gossip.over_relay[origin])
		{
			node->gossip.source[origin] = relay;
			continue;
		}
		p2p_relay_forget(&node->gossip.trust[origin]);
		seqs[origin] = (uint32_t) log->cursor.seq;
		vector_build(&mine, seqs);
		p2p_plan_pulls(peers, n, &world.origins[origin], 1, &mine, &choice);
		if (choice != P2P_PLAN_NOBODY)
			node->gossip.source[origin] = nodes[choice];
	}
}

/* Return whether this node has a link to a peer. It has none to former members. */
static bool
link_is_open(const Node *node, uint32_t peer)
{
	return node->shared.catalog.members[peer] == MEMBER_ADMITTED ||
		   (node->shared.catalog.members[peer] == MEMBER_EVICTED && PLANTED(open_evicted));
}

void
pull_request(Node *node, uint32_t peer)
{
	Message m;
	bool any = false;

	for (uint32_t origin = 0; origin < world.nnodes; origin++)
		any |= node->gossip.source[origin] == peer;
	if (!any || !link_is_open(node, peer))
		return;
	if (node->gossip.asked[peer] != 0)
	{
		if (world.tick < node->gossip.asked[peer] + PULL_TIMEOUT_TICKS)
			return;
		node->gossip.asked[peer] = 0;
		node->gossip.silent[peer] = world.tick + random_below(&node->random, SILENCE);
		return;
	}
	m = (Message) {.kind = MESSAGE_PULL, .from = node->index, .to = (uint8_t) peer};
	for (uint32_t origin = 0; origin < world.nnodes; origin++)
	{
		const Log *log = &node->logs[origin];

		if (node->gossip.source[origin] != peer)
			continue;
		m.wanted[origin] = true;
		m.after[origin] = (uint32_t) log->cursor.seq;
		m.from_start[origin] = !log->cursor.started && (node->shared.required[origin] > 0 ||
														node->shared.applied[origin] > 0);
	}
	node->gossip.asked[peer] = world.tick;
	message_send(&m);
}

/*
 * Return the last seq of an origin that can be served: the durable ones, and of the node's own log
 * also a batch that could be made again exactly.
 */
static uint32_t
served_seq(const Node *node, uint32_t origin)
{
	const Log *log = &node->logs[origin];

	if (PLANTED(served_unsynced) ||
		(origin == node->index && node->capture.stage == CAPTURE_APPENDED && node->capture.out))
		return (uint32_t) log->cursor.seq;
	return node->shared.stored[origin];
}

void
pull_serve(Node *node, const Message *request)
{
	Message m = {.kind = MESSAGE_BATCHES, .from = node->index, .to = request->from};
	uint32_t each = 1 + random_below(&node->random, 3);

	if (node->status < STATUS_CATCHUP)
		return;
	if (node->shared.catalog.members[request->from] == MEMBER_EVICTED)
		member_refuse(node, request->from);
	if (node->shared.catalog.members[request->from] != MEMBER_ADMITTED)
		return;
	for (uint32_t origin = 0; origin < world.nnodes; origin++)
	{
		const Log *log = &node->logs[origin];
		uint32_t served = served_seq(node, origin);
		uint32_t end = log->count;
		uint32_t i = log->first;
		uint32_t left = each;

		if (!request->wanted[origin] || served <= request->after[origin])
			continue;
		if (!request->from_start[origin])
		{
			while (i < end && log->batches[i]->span.last_seq <= request->after[origin])
				i++;
			if (i < end && log->batches[i]->span.first_seq != request->after[origin] + 1)
			{
				m.gone[origin] = true;
				continue;
			}
		}
		for (; i < end && left > 0 && m.nbatches < MAX_REPLY; i++, left--)
		{
			if (log->batches[i]->span.last_seq > served)
				break;
			m.batches[m.nbatches++] = log->batches[i];
		}
	}
	message_send(&m);
}

void
pull_receive(Node *node, const Message *reply)
{
	node->gossip.asked[reply->from] = 0;
	node->gossip.silent[reply->from] = 0;
	if (!link_is_open(node, reply->from) && !PLANTED(open_replies))
		return; /* its link is closed */
	for (uint32_t origin = 0; origin < world.nnodes; origin++)
	{
		if (reply->gone[origin])
			node->gossip.penalty[origin][reply->from] = world.tick + PENALTY;
	}
	for (uint32_t i = 0; i < reply->nbatches; i++)
		batch_take(node, reply->from, reply->batches[i]);
}

/* Store one batch if it is the next one of its log. */
static void
batch_take(Node *node, uint32_t peer, Batch *batch)
{
	Log *log = &node->logs[batch->origin];
	P2pMemberLog member = member_log(node, batch->origin);

	if (batch->origin == node->index || !log->open)
		return;
	switch (p2p_cursor_judge(&log->cursor, &batch->span))
	{
		case P2P_ARRIVAL_DUPLICATE:
			return;
		case P2P_ARRIVAL_GAP:
			node->gossip.penalty[batch->origin][peer] = world.tick + PENALTY;
			return;
		case P2P_ARRIVAL_NEXT:
			break;
	}
	if (log->cursor.started ? memcmp(batch->previous, log->cursor.hash, P2P_HASH_SIZE) != 0
							: !p2p_member_may_begin(&member, &batch->span, batch->previous))
	{
		if (log->cursor.started)
			violation("chain: batch %u..%u of node %u does not continue its log on node %u",
					  (uint32_t) batch->span.first_seq, (uint32_t) batch->span.last_seq,
					  batch->origin, node->index);
		node->gossip.penalty[batch->origin][peer] = world.tick + PENALTY;
		return;
	}
	log_append(node, log, batch);
	check_batch_taken(node, batch);
	check_cut(node, batch);
	if (!node->gossip.dirty)
		node->gossip.dirty_since = world.tick;
	node->gossip.dirty = true;
}

bool
pull_commit(Node *node, bool slowly)
{
	if (!node->gossip.dirty || (slowly && node->armed == ARM_NOTED && !world.ending &&
								world.tick < node->gossip.dirty_since + SLOW_SYNC))
		return false;
	node->gossip.dirty = false;
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		Log *log = &node->logs[i];

		if (i == node->index || !log->open)
			continue;
		log->synced = log->count;
		node->shared.stored[i] = (uint32_t) log->cursor.seq;
	}
	return true;
}
