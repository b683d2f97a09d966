/*
 * lines.c
 *	  Random histories on lines with a delay: the rules of src/core/p2p_canvass.c.
 *
 * Each node has a connection to each other one. It delivers in order, and a request can wait at its
 * receiver, as in src/pg/leader/serve.c. Node 0 leads first. In addition to the invariants of
 * group.c, a leader must never rely on a member for longer than that member is bound.
 */
#include "lines.h"

#include <string.h>

#include "p2p_canvass.h"
#include "random.h"

#define N 3
#define LEASE_US (LEASE_MS * INT64_C(1000))
#define COMMITS (LOG_SIZE - NODES)

/* A request, and later its reply. */
typedef struct Call
{
	Message message;
	int64_t arrives_us;
	int64_t until_us; /* while it waits at its receiver; else 0 */
	uint64_t known_length;
} Call;

typedef struct Connection
{
	P2pCanvass canvass;
	Call calls[P2P_CANVASS_MAX_OPEN]; /* a ring */
	uint32_t sent;
	uint32_t served;
	uint32_t heard;
} Connection;

static Group *g;
static Random dice;
static Connection connections[N][N];
static int64_t delay_us[N][N];             /* from one node to another */
static int64_t committed_us[LOG_SIZE + 1]; /* of node 0 */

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
request_send(int from, int to)
{
	Connection *c = &connections[from][to];
	const P2pElector *e = &g->nodes[from].e;
	P2pCanvassFacts facts = {.now_us = g->now_us,
							 .lease_us = LEASE_US,
							 .rtt_us = delay_us[from][to] + delay_us[to][from],
							 .speaks = p2p_terms_must_send(e)};
	Message m = {.from = from, .to = to};

	p2p_terms_tell(e, &m.vote_message);
	if (p2p_canvass_due_us(&c->canvass, &facts, &m.vote_message) > g->now_us)
		return;
	p2p_canvass_send(&c->canvass, &facts, &m.vote_message);
	c->calls[c->sent++ % P2P_CANVASS_MAX_OPEN] =
		(Call) {m, g->now_us + delay_us[from][to], 0, m.vote_message.known_length};
}

static void
requests_serve(int from, int to)
{
	for (Connection *c = &connections[from][to]; c->served < c->sent; c->served++)
	{
		Call *call = &c->calls[c->served % P2P_CANVASS_MAX_OPEN];
		P2pVoteMessage *reply = &call->message.vote_message;
		uint64_t granted;

		if (call->arrives_us > g->now_us)
			return;
		if (call->until_us == 0)
		{
			call->until_us = g->now_us + INT64_C(1000) * reply->wait_ms;
			(void) message_deliver(g, &call->message);
		}
		granted = reply->granted;
		p2p_terms_tell(&g->nodes[to].e, reply);
		reply->granted = granted;
		if (reply->length <= call->known_length && g->now_us < call->until_us)
			return;
		call->arrives_us = g->now_us + delay_us[to][from];
	}
}

static void
replies_hear(int from, int to)
{
	const P2pElector *leader = &g->nodes[from].e;
	const P2pElector *voter = &g->nodes[to].e;

	for (Connection *c = &connections[from][to]; c->heard < c->served; c->heard++)
	{
		Call *call = &c->calls[c->heard % P2P_CANVASS_MAX_OPEN];
		int64_t relies_us;

		if (call->arrives_us > g->now_us)
			return;
		call->message.sent_us = p2p_canvass_hear(&c->canvass, &call->message.vote_message);
		(void) message_deliver(g, &call->message);
		relies_us = p2p_elector_peer(leader, &voter->self).lease_until_us;
		expect(!p2p_elector_is_established(leader) || relies_us <= g->now_us ||
				   relies_us <= voter->bound_until_us,
			   "a leader relies on a member that is not bound");
	}
}

static void
connection_reset(int from, int to)
{
	Connection *c = &connections[from][to];

	c->heard = c->served = c->sent;
	p2p_canvass_break(&c->canvass);
}

/* Let some time pass. Batches of node 0 take as long as its requests, and batch_us more. */
static void
step(int64_t step_us, int64_t batch_us)
{
	g->now_us += step_us;
	for (int i = 0; i < N; i++)
	{
		while (g->now_us >= committed_us[g->nodes[i].stored[0] + 1] + delay_us[0][i] + batch_us &&
			   node_pull(g, i, 0, 0))
			;
		node_apply(g, i);
		node_work(g, i);
		client_read(g, i);
	}
	for (int pair = 0; pair < N * N; pair++)
	{
		if (pair / N == pair % N)
			continue;
		replies_hear(pair / N, pair % N);
		request_send(pair / N, pair % N);
		requests_serve(pair / N, pair % N);
	}
}

static void
commit(void)
{
	client_write(g, 0);
	client_write(g, 0);
	committed_us[g->nodes[0].stored[0]] = g->now_us;
}

static void
delays_set(int64_t rtt_us)
{
	for (int pair = 0; pair < N * N; pair++)
		delay_us[pair / N][pair % N] = rtt_us / 2;
}

/* The queue of a line grows until a round trip takes 70 % of the lease, and batches are late. */
static void
line_fills(void)
{
	int64_t batch_us = any(2 * LEASE_MS) * INT64_C(1000);

	for (int64_t i = 0; i < 400; i++)
	{
		delays_set(LEASE_US * 7 / 10 * (i < 200 ? i : 200) / 200);
		if (any(25) == 0)
			commit();
		step(LEASE_US / 100, batch_us);
		expect(g->nodes[0].e.leads, "a slow line deposes the leader");
	}
}

/* Commits follow each other within a round trip. */
static void
clients_commit(void)
{
	int64_t rtt_us = (50 + any(300)) * INT64_C(1000);
	int64_t flush_us = any(3) * rtt_us / 50;
	const Node *leader = &g->nodes[0];

	delays_set(rtt_us);
	for (int i = 0; i < 400; i++)
	{
		if (i >= 100 && any(10) == 0 && leader->stored[0] < COMMITS)
			commit();
		step(rtt_us / 100, flush_us);
		expect(leader->visible == leader->stored[0] ||
				   g->now_us - committed_us[leader->visible + 1] <= rtt_us * 125 / 100,
			   "a commit takes much more than a round trip");
	}
}

/* Delays jump, up to more than a lease and in each direction alone, and connections are reset. */
static void
lines_fail(void)
{
	for (int i = 0; i < 400; i++)
	{
		if (any(8) == 0)
			delay_us[any(N)][any(N)] = any(any(2) ? LEASE_MS / 4 : 2 * LEASE_MS) * INT64_C(1000);
		if (any(16) == 0)
			connection_reset(any(N), any(N));
		if (any(25) == 0)
			commit();
		step(LEASE_US / 50, 0);
	}
}

/* After a reset, the replies belong to the new requests. */
static void
connections_return(void)
{
	delays_set(LEASE_US / 2);
	for (int i = 0; i < 20; i++)
		step(LEASE_US / 50, 0);
	delays_set(any(LEASE_MS / 10) * INT64_C(1000));
	for (int i = 1; i < N; i++)
		connection_reset(0, i);
	for (int i = 0; i < 100; i++)
		step(LEASE_US / 50, 0);
	expect(g->nodes[0].e.leads && connections[0][1].canvass.answered_us > g->now_us - LEASE_US / 3,
		   "a leader does not recover from a reset");
}

void
lines_run(Group *group, uint64_t seed)
{
	static void (*const histories[])(void) = {line_fills, clients_commit, lines_fail,
											  connections_return};
	P2pOrigin first = origin_of(0);

	g = group;
	dice = (Random) {seed};
	group_init(g, N);
	g->trusts_clocks = true;
	memset(connections, 0, sizeof(connections));
	memset(committed_us, 0, sizeof(committed_us));
	p2p_terms_order(node_enter(g, 0), P2P_ORDER_LEADER, &first);
	delays_set(LEASE_US / 100);
	for (int i = 0; i < 100; i++)
		step(LEASE_US / 100, 0);
	expect(g->nodes[0].e.state == P2P_ELECTION_LEADING, "no leader is elected");
	histories[any(sizeof(histories) / sizeof(histories[0]))]();
}
