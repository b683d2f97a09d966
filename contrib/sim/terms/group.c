/*
 * group.c
 *	  A group that elects its leader by src/core/p2p_terms.c. The events check these invariants:
 *
 *	  - Of two transactions of leaders that clients have seen, one has seen the other.
 *	  - Such a transaction has seen all earlier writes of the time without a leader.
 *	  - No client sees a transaction that any node passes over, or that its origin undoes.
 *	  - No seq gets a second transaction, and no node applies a placeholder that is chosen.
 *	  - If no clock jumps, a leader with a lease has all that any client has seen.
 */
#include "group.h"

#include <string.h>

P2pOrigin
origin_of(int i)
{
	return (P2pOrigin) {{{(uint8_t) i}}, 1};
}

static bool
covers(const Seqs a, const Seqs b)
{
	for (int o = 0; o < NODES; o++)
	{
		if (a[o] < b[o])
			return false;
	}
	return true;
}

static void
vector_make(P2pVector *v, const Seqs seqs)
{
	v->count = 0;
	for (int o = 0; o < NODES; o++)
	{
		if (seqs[o] == 0)
			continue;
		v->entries[v->count].origin = origin_of(o);
		v->entries[v->count++].seq = seqs[o];
	}
}

static P2pFate
fate_at(const Group *g, int i, int o, int seq)
{
	const P2pTermRecord *record = &g->nodes[i].e.record;
	P2pOrigin origin = origin_of(o);

	return p2p_fate(record, &origin, (uint64_t) seq, g->nodes[o].log[seq].tenure);
}

/* Note that a client has seen a transaction. */
static void
show(Group *g, int o, uint8_t seq)
{
	Transaction *t = &g->nodes[o].log[seq];

	t->is_shown = true;
	if (t->is_passed)
		g->wrong = "a client has seen a void transaction";
	if (t->tenure == 0 || seq <= g->shown[o])
		return;
	g->shown[o] = seq;
	for (int other = 0; other < g->n; other++)
	{
		for (int s = t->deps[other] + 1; s <= g->shown[other]; s++)
		{
			if (g->nodes[other].log[s].tenure != 0 && g->nodes[other].log[s].is_shown &&
				g->nodes[other].log[s].deps[o] < seq)
				g->wrong = "two transactions have overlooked each other";
		}
		if (t->deps[other] < t->free_writes[other] && !g->nodes[other].is_gone)
			g->wrong = "a leader has overlooked a write from the time without a leader";
	}
}

/* Note that the tables of a node lack a transaction for good. */
static void
pass_over(Group *g, int o, uint8_t seq)
{
	g->nodes[o].log[seq].is_passed = true;
	if (g->nodes[o].log[seq].is_shown)
		g->wrong = "a node has passed over a transaction that a client has seen";
}

static void
stable_make(const Group *g, P2pVector *v)
{
	Seqs stable;

	memset(stable, LOG_SIZE, sizeof(stable));
	for (const Node *node = g->nodes; node < g->nodes + g->n; node++)
	{
		for (int o = 0; o < NODES && !node->is_gone; o++)
			stable[o] = node->applied[o] < stable[o] ? node->applied[o] : stable[o];
	}
	vector_make(v, stable);
}

static void
tail_report(Group *g, Node *node)
{
	const P2pConfiguration *config = &node->e.record.config;
	int leader = config->leader.id.bytes[0];

	if (node == &g->nodes[leader])
		return;
	for (int seq = node->stored[leader]; seq > 0 && config->tenure != 0; seq--)
	{
		const Transaction *t = &g->nodes[leader].log[seq];
		P2pVector tail;

		if (t->tenure != config->tenure || !covers(node->stored, t->deps))
			continue;
		vector_make(&tail, t->deps);
		p2p_terms_reach(&node->e, t->tenure, &tail);
		return;
	}
}

bool
are_linked(const Group *g, int a, int b)
{
	uint32_t of_a = g->nodes[a].hubs;
	uint32_t of_b = g->nodes[b].hubs;

	if (of_a != 0 && of_b != 0)
		return a == b;
	return (of_a | of_b) == 0 || (of_a >> b & 1) != 0 || (of_b >> a & 1) != 0;
}

void
spokes_learn(Group *g, int i)
{
	g->nodes[i].spokes = 0;
	for (int o = 0; o < g->n; o++)
		g->nodes[i].spokes |= (uint32_t) (g->nodes[o].hubs != 0) << o;
}

P2pElector *
node_enter(Group *g, int i)
{
	Node *node = &g->nodes[i];
	P2pTermFacts *facts = &node->e.facts;
	Seqs members;
	Seqs spokes;

	facts->is_hub = false;
	for (int o = 0; o < NODES; o++)
	{
		members[o] = node->members >> o & 1;
		spokes[o] = (node->members & node->spokes) >> o & 1;
		facts->is_hub |= spokes[o] != 0 && o != i && are_linked(g, i, o);
	}
	vector_make(&facts->members, members);
	vector_make(&facts->spokes, spokes);
	vector_make(&facts->stored, node->stored);
	vector_make(&facts->applied, node->applied);
	stable_make(g, &facts->stable);
	facts->now_us = g->now_us + node->clock_us;
	facts->led_seq = node->stored[i];
	while (facts->led_seq > 0 && node->log[facts->led_seq].tenure == 0)
		facts->led_seq--;
	facts->led_tenure = node->log[facts->led_seq].tenure;
	facts->reserve = node->reserve;
	facts->priority = node->priority;
	facts->probation_us = INT64_C(1000) * PROBATION_LEASES * LEASE_MS;
	facts->obstacle = node->priority == 0 ? P2P_OBSTACLE_PRIORITY : node->trouble;
	if (node->is_relay)
		facts->obstacle = P2P_OBSTACLE_RELAY;
	if (node->sponsor != 0)
		facts->obstacle = P2P_OBSTACLE_STATUS;
	if (node->hubs != 0)
		facts->obstacle = P2P_OBSTACLE_SPOKE;
	facts->hears_leader = true;
	facts->lease_ms = LEASE_MS;
	p2p_elector_facts_limit(&node->e);
	tail_report(g, node);
	return &node->e;
}

/* Return how much of its own log a node may serve as far as a reserve is concerned. */
static uint64_t
own_limit(const Node *node)
{
	return p2p_reserve_limit(&node->reserve, &node->e.record, &node->e.self);
}

void
node_leave(Group *g, int i)
{
	Node *node = &g->nodes[i];

	if (node->e.is_dirty)
		node->disk = node->e.record;
	node->e.is_dirty = false;
	if (p2p_vector_get(&node->disk.config.cuts, &node->e.self) > own_limit(node))
		g->wrong = "a node has voted for a cut that it lacks";
	while (node->visible < node->stored[i] &&
		   fate_at(g, i, i, node->visible + 1) == P2P_FATE_CHOSEN)
		show(g, i, ++node->visible);
	for (int o = 0; o < g->n; o++)
	{
		const P2pElector *origin = &g->nodes[o].e;

		if (fate_at(g, i, o, g->shown[o]) == P2P_FATE_VOID)
			g->wrong = "a client has seen a void transaction";
		if (origin->state == P2P_ELECTION_VOID && g->shown[o] >= origin->facts.led_seq)
			g->wrong = "a client has seen a transaction that its origin undoes";
	}
}

/* Append a transaction to the own log, without a flush. Its deps include itself. */
static Transaction *
append(Group *g, int i, uint64_t tenure)
{
	Node *node = &g->nodes[i];
	uint8_t seq = node->stored[i] + ++node->unflushed;
	Transaction *t = &node->log[seq];

	if (t->is_sent)
		g->wrong = "a seq has got a second transaction";
	*t = (Transaction) {.tenure = tenure};
	memcpy(t->deps, node->applied, sizeof(Seqs));
	t->deps[i] = seq;
	memcpy(t->free_writes, g->free_writes, sizeof(Seqs));
	return t;
}

bool
node_flush(Group *g, int i)
{
	Node *node = &g->nodes[i];

	if (node->unflushed == 0)
		return false;
	node->unflushed--;
	node->applied[i] = ++node->stored[i];
	return true;
}

static void
flush_all(Group *g, int i)
{
	while (node_flush(g, i))
		;
}

/* Put placeholders at the end of the own log. Node.log keeps the early batches that others have. */
static void
reserve_make(Group *g, int i)
{
	Node *node = &g->nodes[i];

	for (int n = 0; n < P2P_RESERVE_SEQS; n++)
	{
		uint8_t seq = node->stored[i] + 1;

		if (node->log[seq].is_sent)
			node->unflushed++;
		else
			(void) append(g, i, node->early_tenure);
		(void) node_flush(g, i);
		node->placeholders[i] |= 1u << seq;
		node->undone |= 1u << seq;
	}
	node->reserve = (P2pReserve) {node->stored[i], node->early_tenure};
	node->early_tenure = 0;
}

void
node_crash(Group *g, int i)
{
	Node *node = &g->nodes[i];

	node->unflushed = 0;
	if (node->early_tenure != 0)
		reserve_make(g, i);
	memset(&node->e, 0, sizeof(node->e));
	node->e.self = origin_of(i);
	node->e.record = node->disk;
	node->visible = node->stored[i];
	node->is_writing = false;
	p2p_terms_start(node_enter(g, i));
}

void
group_init(Group *g, int n)
{
	memset(g, 0, sizeof(*g));
	g->now_us = 1;
	g->n = n;
	for (int i = 0; i < NODES; i++)
		g->nodes[i].priority = 1;
	for (int i = 0; i < n; i++)
	{
		g->nodes[i].members = (1u << n) - 1;
		node_crash(g, i);
	}
}

/* Return whether clients can use a node. The end of its log is kept for admissions and a reserve.
 */
static bool
has_room(const Group *g, int i)
{
	const Node *node = &g->nodes[i];

	return node->stored[i] + node->unflushed < LOG_SIZE - NODES - P2P_RESERVE_SEQS &&
		   node->sponsor == 0;
}

void
node_capture(Group *g, int i)
{
	Node *node = &g->nodes[i];
	bool is_early = p2p_elector_may_send_early(&node->e) && g->sends_early &&
					(node->early_tenure != 0 || has_room(g, i));
	uint64_t tenure = is_early ? node->e.record.config.tenure : 0;

	if (tenure != node->early_tenure)
		flush_all(g, i);
	node->early_tenure = tenure;
}

void
node_work(Group *g, int i)
{
	Node *node = &g->nodes[i];
	P2pElector *e = node_enter(g, i);

	if (e->state == P2P_ELECTION_ENDING)
		node->visible = node->stored[i];
	if (!node->is_writing && node->early_tenure == 0 && e->state != P2P_ELECTION_VOID)
		p2p_election_state_done(e, e->state_changes);
	p2p_terms_step(e);
	if (e->state == P2P_ELECTION_PREPARING && e->facts.obstacle != P2P_CAN_LEAD)
		g->wrong = "a node with an obstacle is about to lead";
	node_leave(g, i);
}

/* Return the last transaction of an origin that a node gives to others. */
static uint64_t
served_seq(const Group *g, int i, int origin)
{
	const Node *node = &g->nodes[i];
	uint64_t seq = node->stored[origin] + (origin == i ? node->unflushed : 0u);

	return origin == i && own_limit(node) < seq ? own_limit(node) : seq;
}

static bool
regain(Group *g, int i, int from)
{
	Node *node = &g->nodes[i];
	uint64_t seq = own_limit(node);

	if (g->nodes[from].stored[i] <= seq || (g->nodes[from].placeholders[i] >> ++seq & 1) != 0)
		return false;
	node->placeholders[i] &= ~(1u << seq);
	node->reserve.regained_seq = seq;
	return true;
}

bool
node_pull(Group *g, int i, int from, int origin)
{
	Node *node = &g->nodes[i];
	uint32_t placeholder;

	if (g->nodes[from].is_gone || !are_linked(g, i, from) || from == i)
		return false;
	if (origin == i)
		return regain(g, i, from);
	if (served_seq(g, from, origin) <= node->stored[origin])
		return false;
	placeholder = g->nodes[from].placeholders[origin] & 1u << ++node->stored[origin];
	node->placeholders[origin] |= placeholder;
	g->nodes[origin].log[node->stored[origin]].is_sent |= placeholder == 0;
	return true;
}

void
node_apply(Group *g, int i)
{
	Node *node = &g->nodes[i];

	for (int o = 0; o < g->n; o++)
	{
		while (node->applied[o] < node->stored[o])
		{
			uint8_t seq = ++node->applied[o];
			const Transaction *t = &g->nodes[o].log[seq];

			if (!covers(node->applied, t->deps) || fate_at(g, i, o, seq) == P2P_FATE_OPEN ||
				(t->tenure != 0 && p2p_election_hides(node->e.state)))
			{
				node->applied[o]--;
				break;
			}
			if (fate_at(g, i, o, seq) == P2P_FATE_VOID)
				pass_over(g, o, seq);
			else if (node->placeholders[o] >> seq & 1)
				g->wrong = "a node has a placeholder for a chosen transaction";
			else
				show(g, o, seq);
			node->members |= t->admits != 0 ? 1u << t->admits : 0;
		}
	}
}

/* Append a transaction to the own log, and flush it. */
static Transaction *
commit(Group *g, int i, uint64_t tenure)
{
	Transaction *t = append(g, i, tenure);

	flush_all(g, i);
	return t;
}

void
node_join(Group *g, int sponsor)
{
	Node *from = &g->nodes[sponsor];
	Node *node = &g->nodes[g->n];

	if (g->n == NODES || from->is_gone || from->is_relay || from->hubs != 0 || from->sponsor != 0 ||
		p2p_elector_fate(node_enter(g, sponsor)) != P2P_FATE_CHOSEN)
		return;
	commit(g, sponsor, 0)->admits = (uint8_t) g->n;
	node->members = from->members |= 1u << g->n;
	node->spokes = from->spokes;
	node->sponsor = 1 + sponsor;
	memcpy(node->stored, from->applied, sizeof(Seqs));
	memcpy(node->applied, from->applied, sizeof(Seqs));
	memcpy(node->placeholders, from->placeholders, sizeof(node->placeholders));
	for (int o = 0; o < NODES; o++)
		node->placeholders[o] &= (2u << node->stored[o]) - 1;
	node_crash(g, g->n++);
}

void
node_rewind(Group *g, int i, int donor)
{
	Node *node = &g->nodes[i];
	const Node *from = &g->nodes[donor];

	if (node->e.state != P2P_ELECTION_VOID || from->is_gone || from->is_relay ||
		from->sponsor != 0 || p2p_elector_fate(node_enter(g, donor)) != P2P_FATE_CHOSEN ||
		!covers(from->applied, node->applied) || !covers(node->stored, from->applied))
		return;
	for (uint8_t seq = 1; seq <= node->stored[i]; seq++)
	{
		if (fate_at(g, i, i, seq) == P2P_FATE_VOID)
		{
			pass_over(g, i, seq);
			node->undone |= 1u << seq;
		}
		else if (seq > p2p_reserve_kept_seq(&node->reserve) && seq <= node->reserve.regained_seq)
		{
			node->undone &= ~(1u << seq);
			g->regained++;
		}
	}
	memcpy(node->applied, from->applied, sizeof(Seqs));
	node->members |= from->members;
	p2p_election_state_done(node_enter(g, i), node->e.state_changes);
	node_leave(g, i);
}

/* Return whether a node sends a request to another one now. */
static bool
is_due(const Group *g, int from, int to)
{
	const Node *node = &g->nodes[from];

	if (p2p_terms_must_send(&node->e) || node->sponsor == 1 + to)
		return true;
	if (node->hubs != 0)
		return node->e.state != P2P_ELECTION_FREE && p2p_spoke_must_ask(&node->e);
	if (node->spokes >> to & 1)
		return p2p_hub_must_tell(&node->e);
	return g->now_us % 16 == 0; /* a follower keeps its links alive */
}

bool
message_make(Group *g, int from, int to, Message *m)
{
	const Node *node = &g->nodes[from];
	P2pOrigin receiver = origin_of(to);

	if (from == to || (node->members >> to & 1) == 0 || !are_linked(g, from, to) ||
		!is_due(g, from, to))
		return false;
	p2p_terms_step(node_enter(g, from));
	node_leave(g, from);
	m->from = from;
	m->to = to;
	m->is_reply = false;
	m->sent_us = node->e.facts.now_us;
	p2p_terms_tell(&node->e, &m->vote_message);
	/* as p2p_canvass.c does */
	if (p2p_member_is_spoke(&node->e, &receiver) &&
		!p2p_record_has_voter(&node->e.record, &receiver) &&
		p2p_elector_peer(&node->e, &receiver).term == node->e.record.config.term)
		p2p_vote_message_shorten(&m->vote_message);
	return true;
}

bool
message_deliver(Group *g, Message *m)
{
	int i = m->to;
	Node *node = &g->nodes[i];
	P2pOrigin from = origin_of(m->from);
	P2pReplyForm form;
	uint64_t granted;

	if (node->is_gone || (node->members >> m->from & 1) == 0)
		return false;
	if (m->is_reply)
	{
		p2p_terms_hear(node_enter(g, i), &from, &m->vote_message, m->sent_us);
		node_leave(g, i);
		if (node->sponsor == 1 + m->from &&
			node->e.record.config.term >= m->vote_message.record.config.term)
			node->sponsor = 0;
		return false;
	}
	granted = p2p_terms_serve(node_enter(g, i), &from, &m->vote_message);
	node_leave(g, i);
	form = p2p_reply_form(&node->e, &m->vote_message);
	p2p_terms_tell(&node->e, &m->vote_message);
	p2p_reply_shape(&node->e, form, &m->vote_message);
	m->vote_message.granted = granted;
	m->to = m->from;
	m->from = i;
	m->is_reply = true;
	return true;
}

void
messages_exchange(Group *g, int from, int to)
{
	Message m;

	if (message_make(g, from, to, &m) && message_deliver(g, &m))
		(void) message_deliver(g, &m);
}

static bool
has_lease(const Group *g, const Node *node)
{
	return p2p_election_leads(node->e.state) && g->now_us + node->clock_us < node->e.lease_until_us;
}

void
client_read(Group *g, int i)
{
	const Node *node = &g->nodes[i];

	if (p2p_election_hides(node->e.state))
		return;
	for (uint8_t seq = g->shown[i]; seq <= node->visible; seq++)
	{
		if ((node->undone >> seq & 1) == 0)
			show(g, i, seq);
		else if (node->log[seq].is_shown)
			g->wrong = "a node serves tables that lack a transaction of its own";
	}
	if (!g->trusts_clocks || !has_lease(g, node))
		return;
	if (!covers(node->applied, g->shown))
		g->wrong = "a leader has served a stale read";
	for (int other = 0; other < g->n; other++)
	{
		if (other != i && has_lease(g, &g->nodes[other]))
			g->wrong = "two leaders have a lease";
	}
}

void
client_write(Group *g, int i)
{
	client_write_early(g, i);
	flush_all(g, i);
}

void
client_write_early(Group *g, int i)
{
	Node *node = &g->nodes[i];

	if (node->is_writing)
	{
		(void) append(g, i, node->writing);
		if (node->writing == 0 || node->writing != node->early_tenure ||
			!p2p_reserve_covers(node->stored[i], node->stored[i] + node->unflushed))
			flush_all(g, i);
		if (node->writing == 0)
			g->free_writes[i] = node->stored[i];
		node->is_writing = false;
		return;
	}
	node->writing = node->e.state == P2P_ELECTION_LEADING ? node->e.record.config.tenure : 0;
	node->is_writing = has_room(g, i) && (node->writing != 0 || node->e.state == P2P_ELECTION_FREE);
}

void
client_write_anywhere(Group *g, int i)
{
	if (has_room(g, i) && g->nodes[i].e.state == P2P_ELECTION_FOLLOWING)
		(void) commit(g, i, 0);
}

void
group_round(Group *g)
{
	for (int i = 0; i < g->n; i++)
	{
		if (g->nodes[i].is_gone)
			continue;
		if (g->nodes[i].is_writing)
			client_write(g, i);
		flush_all(g, i);
		node_capture(g, i);
		for (int other = 0; other < g->n; other++)
		{
			for (int o = 0; o < g->n; o++)
				while (node_pull(g, i, other, o))
					;
			messages_exchange(g, i, other);
			node_rewind(g, i, other);
		}
		node_apply(g, i);
		node_work(g, i);
		client_read(g, i);
	}
}
