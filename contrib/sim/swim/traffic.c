/*
 * traffic.c
 *	  Counts the bytes of gossip in a group that writes.
 *
 * The nodes sign real states, and exchange real messages. As in the server, p2p_swim.c chooses the
 * full exchanges, p2p_spread.c chooses all others and their contents, and p2p_message.c and
 * p2p_delta.c encode them. The receiver knows only what it decodes.
 *
 * The rows themselves are not sent. Each reaches the other nodes within ROW_DELAY, so states that
 * are signed at about the same time differ. No node fails, and no message is lost.
 */
#include "traffic.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "p2p_delta.h"
#include "p2p_spread.h"

#include "random.h"

#define MS INT64_C(1000)
#define SECOND (1000 * MS)
#define STEP (5 * MS)
#define DELAY (20 * MS) /* of a message, at most */
#define ROW_DELAY (100 * MS)
/* The defaults of the server. */
#define INTERVAL SECOND
#define DEAD_AFTER (10 * SECOND)
#define ACKS_HURRY_MS 2000
#define ACKS_REPEAT (500 * MS)
/* Bytes are counted from START to END. */
#define START (4 * SECOND)
#define END (16 * SECOND)
#define CLOCK INT64_C(850000000000000) /* microseconds since 2000, at time 0 */
#define HUBS 2

/*
 * What the server adds to a message without TLS: TCP and IP with timestamps, the frame of the
 * session, and the messages of PostgreSQL's protocol around a CALL. The client acknowledges a reply
 * with a packet of its own.
 */
#define PACKET 52
#define PACKET_PAYLOAD 1448
#define REQUEST_OVERHEAD (1 + P2P_SEAL_OVERHEAD + 50)
#define REPLY_OVERHEAD (1 + P2P_SEAL_OVERHEAD + 65)

/* One direction of a session, with the message that is on its way. */
typedef struct Direction
{
	P2pDeltaBases sent;
	P2pDeltaBases received;
	uint8_t *bytes; /* NULL = none */
	size_t length;
} Direction;

/* The control link from a client to a server. */
typedef struct Link
{
	int64_t arrives; /* the request or the reply; 0 = the link is ready */
	bool is_heard;
	bool is_full_due;
	int64_t awaited; /* when the client has last asked the server to hurry */
	P2pPartner partner;
	Direction request;
	Direction reply;
} Link;

/* What a node has of one member. */
typedef struct Known
{
	P2pDigestEntry entry; /* the counter is 0 if there is no state yet */
	P2pRenewal renewal;
	size_t length;
	int64_t missed;        /* when the member signed the first state that is not here; or 0 */
	int64_t awaits_relays; /* until when it waits for the states of others */
	uint8_t bytes[P2P_STATE_MAX_SIZE];
} Known;

typedef struct Node
{
	uint8_t secret_key[P2P_SECRET_KEY_SIZE];
	P2pNodeState own;
	uint8_t own_bytes[P2P_STATE_MAX_SIZE];
	P2pVector applied;
	int64_t rows_due; /* when it applies all rows that are written; 0 = it has them */
	P2pSwim swim;
	Link *links[P2P_MAX_MEMBERS];
	Known *known;
	bool needs_relays;
	bool has_news;
	int64_t tick;
	int64_t published;
	int64_t wanted; /* until when a member waits for its states */
	int64_t arrivals;
	int64_t news;
	NodeTraffic traffic;
} Node;

typedef struct Group
{
	Load load;
	Random random;
	P2pId id;
	P2pVector written;
	int64_t now;
	Node *nodes;
} Group;

static void *
allocate(size_t size)
{
	void *memory = calloc(1, size);

	if (memory == NULL)
		abort();
	return memory;
}

static void
require(bool condition, const char *what)
{
	if (condition)
		return;
	printf("not ok - traffic: %s\n", what);
	exit(1);
}

static int64_t
random_time(Group *group, int64_t most)
{
	return 1 + random_below(&group->random, (uint32_t) most);
}

static bool
is_linked(const Load *load, int a, int b)
{
	switch (load->shape)
	{
		case SHAPE_MESH:
			break;
		case SHAPE_SPOKES:
			return a != b && (a < HUBS || b < HUBS);
		case SHAPE_RING:
			return (a + 1) % load->nodes == b || (b + 1) % load->nodes == a;
	}
	return a != b;
}

static bool
waits(const Group *group, const Node *node)
{
	return group->load.last_waits && node == &group->nodes[group->load.nodes - 1];
}

/* The result is valid until the next call. */
static const P2pHeld *
held_by(const Group *group, const Node *node)
{
	static P2pHeld held;

	held.self = node->own.node;
	held.n = 0;
	for (const Known *known = node->known; known < node->known + group->load.nodes; known++)
	{
		if (known->length > 0)
			held.states[held.n++] =
				(P2pHeldState) {known->entry, &known->renewal, {known->bytes, known->length}};
	}
	return &held;
}

static P2pUrgency
urgency_of(const Group *group, const Node *node, int partner)
{
	return (P2pUrgency) {.needs_relays = node->needs_relays,
						 .is_awaited = waits(group, node),
						 .is_wanted = node->wanted > group->now,
						 .partner_waits = node->known[partner].awaits_relays > group->now};
}

static Known *
known_of(const Group *group, Node *node, const P2pOrigin *member)
{
	int i = 0;

	while (!p2p_origin_equal(&group->nodes[i].own.node, member))
		i++;
	return &node->known[i];
}

/* Keep a state if it is new. */
static void
state_hear(Group *group, Node *node, const P2pNodeState *state)
{
	Known *known = known_of(group, node, &state->node);
	const Node *author = &group->nodes[known - node->known];
	bool counts = group->now >= START && author != node;

	if (state->counter <= known->entry.counter)
		return;
	if (state->counter == author->own.counter)
		require(state->length == author->own.length &&
					memcmp(state->bytes, author->own.bytes, state->length) == 0,
				"a state has changed on its way");
	node->news += counts;
	if (counts && group->now - known->missed > node->traffic.delay_us)
		node->traffic.delay_us = group->now - known->missed;
	known->missed = state->counter == author->own.counter ? 0 : author->published;
	known->entry = (P2pDigestEntry) {state->node, state->counter, state->incarnation.id};
	known->renewal = p2p_renewal_of(state);
	known->length = state->length;
	memcpy(known->bytes, state->bytes, state->length);
	node->has_news |= state->same_since == state->counter || author == node;
}

static void
publish(Group *group, int number)
{
	Node *node = &group->nodes[number];
	P2pNodeState *own = &node->own;
	bool is_same = own->length > 0 && p2p_vector_equal(&own->ack, &node->applied);

	if (is_same && group->now < node->published + DEAD_AFTER / 4)
		return;
	own->counter = (uint64_t) (CLOCK + group->now + random_time(group, STEP));
	own->report.age_s = (uint32_t) (group->now / SECOND + number) % 10;
	if (!is_same)
	{
		own->same_since = own->counter;
		own->stored = own->ack = node->applied;
		own->log_bytes += 300;
	}
	require(p2p_state_seal(own, &group->id, node->secret_key, node->own_bytes,
						   sizeof(node->own_bytes)) == P2P_OK,
			"a state does not fit");
	node->published = group->now;
	for (int i = 0; i < group->load.nodes; i++)
	{
		if (group->nodes[i].known[number].missed == 0)
			group->nodes[i].known[number].missed = group->now;
	}
	state_hear(group, node, own);
}

static void
bytes_count(const Group *group, Node *from, Node *to, size_t payload)
{
	size_t packets = payload / PACKET_PAYLOAD + 1;
	double rate = (double) (payload + packets * PACKET) * SECOND / (END - START);

	if (group->now < START)
		return;
	from->traffic.sent += rate;
	to->traffic.received += rate;
}

/* Encode a message, and put it on its way. Returns its length. */
static size_t
message_send(Group *group, Link *link, P2pMessageKind kind, P2pGossip *gossip)
{
	Direction *direction = kind == P2P_MSG_GOSSIP ? &link->request : &link->reply;
	size_t size = p2p_gossip_size(gossip);
	P2pWriter plain;
	P2pWriter delta;

	gossip->clock = CLOCK + group->now + random_time(group, STEP);
	p2p_writer_init(&plain, allocate(size), size);
	p2p_put_gossip(&plain, kind, gossip);
	p2p_writer_init(&delta, allocate(p2p_delta_size(size)), p2p_delta_size(plain.length));
	p2p_put_delta(&delta, &direction->sent, plain.data, plain.length);
	require(!plain.overflow && !delta.overflow, "a message does not fit");
	free(plain.data);
	direction->bytes = delta.data;
	direction->length = delta.length;
	link->arrives = group->now + random_time(group, DELAY);
	return delta.length;
}

/* Decode the message that has arrived, and keep its states. The result has only its other fields.
 */
static const P2pGossip *
message_receive(Group *group, Node *node, Direction *direction)
{
	static P2pGossip gossip;
	static P2pNodeState state;
	static uint8_t memory[P2P_STATE_MAX_SIZE];
	P2pReader r;
	size_t length;
	uint8_t *plain;

	p2p_reader_init(&r, direction->bytes + 1, direction->length - 1);
	length = p2p_get_delta_length(&r);
	plain = allocate(length);
	require(p2p_get_delta(&r, &direction->received, plain, length) == P2P_OK, "malformed DELTA");
	p2p_reader_init(&r, plain + 1, length - 1);
	require(p2p_get_gossip(&r, &gossip) == P2P_OK, "malformed GOSSIP");
	node->arrivals += group->now >= START ? gossip.nstates + gossip.nrenewals : 0;
	for (const P2pBlock *bytes = gossip.states; bytes < gossip.states + gossip.nstates; bytes++)
	{
		require(p2p_state_parse(bytes->bytes, bytes->length, &state) == P2P_OK, "malformed state");
		state_hear(group, node, &state);
	}
	for (uint32_t i = 0; i < gossip.nrenewals; i++)
	{
		const Known *known = known_of(group, node, &gossip.renewals[i].node);

		if (p2p_state_parse(known->bytes, known->length, &state) == P2P_OK &&
			p2p_state_renew(&state, &gossip.renewals[i], memory))
			state_hear(group, node, &state);
	}
	free(plain);
	free(direction->bytes);
	direction->bytes = NULL;
	return &gossip;
}

static P2pRelays
relays_of(const Node *node)
{
	return node->needs_relays ? P2P_RELAYS_SOME : P2P_RELAYS_NONE;
}

static void
request_send(Group *group, Node *client, int server)
{
	static P2pGossip request;
	Link *link = client->links[server];
	P2pUrgency urgency = urgency_of(group, client, server);

	request.is_brief = !link->is_full_due;
	request.relays = relays_of(client);
	request.awaits_state_ms = request.awaits_applied_ms = urgency.is_awaited ? ACKS_HURRY_MS : 0;
	p2p_spread_request(&link->partner, held_by(group, client), &urgency, group->now, &request);
	link->is_full_due = false;
	link->awaited = group->now;
	bytes_count(group, client, &group->nodes[server],
				message_send(group, link, P2P_MSG_GOSSIP, &request) + REQUEST_OVERHEAD);
}

static void
request_answer(Group *group, int client, int number)
{
	static P2pGossip reply;
	Node *server = &group->nodes[number];
	Node *node = &group->nodes[client];
	Link *link = node->links[number];
	const P2pGossip *request = message_receive(group, server, &link->request);

	if (request->awaits_state_ms != 0)
		server->wanted = group->now + request->awaits_state_ms * MS;
	if (request->awaits_state_ms != 0 && request->relays != P2P_RELAYS_NONE)
		server->known[client].awaits_relays = server->wanted;
	reply.relays = relays_of(server);
	reply.applied_seq = p2p_vector_get(&server->applied, &node->own.node);
	reply.events_digest = UINT64_MAX;
	p2p_spread_answer(held_by(group, server), &node->own.node, request, &reply);
	bytes_count(group, server, node,
				message_send(group, link, P2P_MSG_GOSSIP_REPLY, &reply) + REPLY_OVERHEAD);
	bytes_count(group, node, server, 0);
}

static void
reply_receive(Group *group, Node *client, int server)
{
	Link *link = client->links[server];
	const P2pGossip *reply = message_receive(group, client, &link->reply);
	P2pUrgency urgency = urgency_of(group, client, server);

	p2p_spread_replied(&link->partner, held_by(group, client), &urgency, group->now, reply);
	p2p_swim_answered(&client->swim, server, group->now);
	link->is_heard = true;
	link->arrives = 0;
}

/* Make full exchanges due, and plan the others. */
static void
exchanges_plan(Group *group, Node *node)
{
	const P2pHeld *held = node->has_news ? held_by(group, node) : NULL;
	P2pPartner *partners[P2P_MAX_MEMBERS];
	int64_t due;
	int chosen;

	p2p_swim_tick(&node->swim, group->now);
	while ((chosen = p2p_swim_next(&node->swim, group->now)) >= 0)
	{
		if (node->links[chosen] != NULL)
			node->links[chosen]->is_full_due = true;
		else
			p2p_swim_answered(&node->swim, chosen, group->now); /* it is known to be relayed */
	}
	for (int i = 0; i < group->load.nodes; i++)
	{
		Link *link = node->links[i];

		partners[i] = link != NULL && link->is_heard ? &link->partner : NULL;
		if (partners[i] != NULL && held != NULL)
		{
			P2pUrgency urgency = urgency_of(group, node, i);

			p2p_spread_plan(partners[i], held, &urgency, group->now);
		}
		if (link != NULL && waits(group, node) && group->now >= link->awaited + ACKS_REPEAT)
			link->is_full_due = true;
	}
	node->has_news = false;
	if (node->needs_relays &&
		(chosen = p2p_spread_source(partners, group->load.nodes, INTERVAL, group->now, &due)) >= 0)
		node->links[chosen]->is_full_due = true;
}

/* One round of the gossip worker, and of the backends that answer it. */
static void
node_step(Group *group, int number)
{
	Node *node = &group->nodes[number];
	bool applies = node->rows_due != 0 && group->now >= node->rows_due;

	if (applies)
	{
		node->applied = group->written;
		node->rows_due = 0;
	}
	if (group->now >= node->tick || (applies && node->wanted > group->now))
		publish(group, number);
	if (group->now >= node->tick)
	{
		node->tick = group->now + INTERVAL;
		node->has_news = true;
	}
	exchanges_plan(group, node);
	for (int i = 0; i < group->load.nodes; i++)
	{
		Link *link = node->links[i];

		if (link == NULL || link->arrives > group->now)
			continue;
		if (link->request.bytes != NULL)
			request_answer(group, number, i);
		else if (link->reply.bytes != NULL)
			reply_receive(group, node, i);
		else if (link->is_full_due ||
				 (link->partner.due_us != 0 && group->now >= link->partner.due_us))
			request_send(group, node, i);
	}
}

static void
row_write(Group *group)
{
	P2pVectorEntry *entry =
		&group->written.entries[random_below(&group->random, group->written.count)];

	entry->seq++;
	for (Node *node = group->nodes; node < group->nodes + group->load.nodes; node++)
	{
		if (node->rows_due == 0)
			node->rows_due = group->now + random_time(group, ROW_DELAY);
	}
}

/* Make a node that has been started twice, and whose origin has written for a while. */
static void
node_make(Group *group, int number)
{
	Node *node = &group->nodes[number];
	P2pNodeState *own = &node->own;
	uint8_t seed[P2P_SEED_SIZE] = {(uint8_t) number};
	uint8_t public_key[P2P_PUBLIC_KEY_SIZE];

	p2p_keypair_from_seed(seed, public_key, node->secret_key);
	p2p_id_of_key(public_key, &own->node.id);
	own->node.epoch = 1;
	own->protocol = own->reads = p2p_versions.newest;
	own->phase = P2P_PHASE_ACTIVE;
	own->log_bytes = random_below(&group->random, UINT32_MAX);
	own->incarnation.id = random_next(&group->random);
	own->incarnation.earlier[0] = random_next(&group->random);
	snprintf(own->dsn, sizeof(own->dsn), "host=db%d.example.com dbname=app user=replp2p_peer",
			 number);
	(void) p2p_vector_set(&group->written, &own->node, 1000 + random_below(&group->random, 100000));
	node->known = allocate(sizeof(Known) * (size_t) group->load.nodes);
	node->tick = random_time(group, INTERVAL);
	p2p_swim_init(&node->swim, number, random_next(&group->random));
	node->swim.interval_us = INTERVAL;
	node->swim.dead_after_us = DEAD_AFTER;
	for (int i = 0; i < group->load.nodes; i++)
	{
		node->needs_relays |= i != number && !is_linked(&group->load, number, i);
		if (is_linked(&group->load, number, i))
			node->links[i] = allocate(sizeof(Link));
		/* a spoke probes only its hubs; in a ring, most probes go nowhere */
		if (node->links[i] != NULL || group->load.shape == SHAPE_RING)
			p2p_swim_admit(&node->swim, i, 0);
	}
}

/* A tenth of the logs of a node begin elsewhere than on the other nodes. */
static void
logs_make(Group *group, Node *node)
{
	node->applied = node->own.oldest = group->written;
	for (uint32_t i = 0; i < node->own.oldest.count; i++)
		node->own.oldest.entries[i].seq -= random_chance(&group->random, 10) ? 300 : 900;
}

/* Let each session of a node carry a digest and a state, as it has if it is not new. */
static void
sessions_warm(Group *group, Node *node)
{
	static const P2pGossip empty;
	static P2pGossip all;

	for (int i = 0; i < group->load.nodes; i++)
		state_hear(group, node, &group->nodes[i].own);
	p2p_spread_answer(held_by(group, node), &node->own.node, &empty, &all);
	all.nstates = 1;
	for (int i = 0; i < group->load.nodes; i++)
	{
		Link *link = node->links[i];

		if (link == NULL)
			continue;
		(void) message_send(group, link, P2P_MSG_GOSSIP, &all);
		(void) message_receive(group, &group->nodes[i], &link->request);
		(void) message_send(group, link, P2P_MSG_GOSSIP_REPLY, &all);
		(void) message_receive(group, node, &link->reply);
	}
}

/* Free a node, and return what it has seen. */
static NodeTraffic
node_end(const Group *group, Node *node)
{
	for (int i = 0; i < group->load.nodes; i++)
	{
		int64_t missed = node->known[i].missed;

		if (missed != 0 && group->now - missed > node->traffic.delay_us)
			node->traffic.delay_us = group->now - missed;
		if (node->links[i] == NULL)
			continue;
		free(node->links[i]->request.bytes);
		free(node->links[i]->reply.bytes);
		free(node->links[i]);
	}
	free(node->known);
	node->traffic.copies = (double) node->arrivals / (double) node->news;
	return node->traffic;
}

Traffic
traffic_run(const Load *load)
{
	Group group = {.load = *load, .random = {load->seed}, .now = STEP};
	int nothers = load->nodes - HUBS - 1;
	Traffic traffic = {0};
	int64_t rows = 0;

	require(p2p_crypto_init(), "libsodium does not start");
	group.nodes = allocate(sizeof(Node) * (size_t) load->nodes);
	for (int i = 0; i < load->nodes; i++)
		node_make(&group, i);
	for (int i = 0; i < load->nodes; i++)
	{
		logs_make(&group, &group.nodes[i]);
		publish(&group, i);
	}
	for (int i = 0; i < load->nodes; i++)
		sessions_warm(&group, &group.nodes[i]);
	for (; group.now < END; group.now += STEP)
	{
		for (; rows < group.now * load->rows / SECOND; rows++)
			row_write(&group);
		for (int i = 0; i < load->nodes; i++)
			node_step(&group, i);
	}
	for (int i = 0; i < load->nodes; i++)
	{
		NodeTraffic seen = node_end(&group, &group.nodes[i]);

		if (i == 0)
			traffic.hub = seen;
		if (i == load->nodes - 1)
			traffic.last = seen;
		else if (i >= HUBS)
		{
			traffic.other.received += seen.received / nothers;
			traffic.other.sent += seen.sent / nothers;
			traffic.other.copies += seen.copies / nothers;
			if (seen.delay_us > traffic.other.delay_us)
				traffic.other.delay_us = seen.delay_us;
		}
	}
	free(group.nodes);
	return traffic;
}
