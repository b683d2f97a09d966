/*
 * p2p_swim.c
 *	  Failure detection: which members are alive, and with which member to exchange messages next.
 *
 * This is SWIM (Das, Gupta, Motivala: SWIM: Scalable Weakly-consistent Infection-style Process
 * Group Membership Protocol, DSN 2002) with Lifeguard (Dadgar, Phillips, Currey: Lifeguard: Local
 * Health Awareness for More Accurate Failure Detection, DSN 2018). A node exchanges messages with a
 * few members in each interval, so its work does not grow with the group:
 *
 *	  rests --exchange begun--> asked --no answer--> helped --no sign of life--> rests
 *	    ^                         |                    |       (and is accused)
 *	    +-------------------------+--------------------+---- it answers, or announces a new state
 *
 *	  alive --this node accuses it--> suspect --time passes--> dead
 *	    ^                                |                      |
 *	    +--------------------------------+----------------------+---- same events
 *
 * SWIM:
 *
 * - Members are probed in a random order, each once in a pass. So a dead member is noticed within
 *   two passes (SWIM 4.3).
 * - If a member does not answer, this node asks some other members, the helpers, to probe it (SWIM
 *   3.1). This distinguishes a broken link from a dead member.
 * - A member that cannot be reached is a suspect for a time, and can defend itself (SWIM 4.2). It
 *   announces a new state with a greater counter, the incarnation number of SWIM. Because the
 *   member signs it, any member can relay it, and no member can forge it.
 *
 * Lifeguard, against false alarms of nodes that are slow or cut off themselves:
 *
 * - Local health: a node that gets no answers in time, or is accused, may be slow itself, and waits
 *   longer for the next answers. If the helpers answer, but have not reached the member, the fault
 *   is that member's.
 * - A suspicion starts with a long timeout, and each confirmation by another member shortens the
 *   timeout. Confirmations do not count while no member answers this node, because this node would
 *   not hear of the suspect's return.
 * - A node that exchanges messages with a suspect always tells it about the suspicion.
 *
 * Our own rules:
 *
 * - Time in which this node did not run does not count: there may be answers that it has not read.
 * - A node declares a member dead only if it has failed to reach it itself. An accusation by
 *   another member makes the node probe at once. So a false accusation cannot get a member declared
 *   dead.
 * - A member to which this node is to have no link (is_indirect) is dead if no new state of it has
 *   arrived for dead_after_us, or for half of that if another member accuses it. A live member
 *   announces a state twice in that half, so a false accusation is harmless here, too.
 * - Bad health does not make exchanges rarer, because they also carry what members have applied.
 *
 * Values: 500 ms for an answer, 3 helpers, 3 partners, a worst health of 8, and a longest suspicion
 * that is 6 times the shortest are those of memberlist (config.go, DefaultLANConfig), the
 * implementation by Lifeguard's authors. However, memberlist contacts 3 partners every 200 ms, and
 * requires 2 confirmations instead of 3. With our values, a group of five sees a death within 5 s:
 * contrib/sim/swim measures that.
 *
 * Called by the gossip worker and backends of the server (pg/membership/detector.c), and by
 * contrib/sim/swim.
 */
#include "p2p_swim.h"

#include <assert.h>
#include <string.h>

/* A member that does not answer is asked again after this time, because messages can be lost. */
#define REPEAT_US 200000

/* A node that has had no answer from any member for this time may be cut off itself. */
#define ALONE_US 1000000

/* Return the next random number (xorshift64*; Vigna 2016). */
static uint64_t
next_random(uint64_t *state)
{
	*state ^= *state >> 12;
	*state ^= *state << 25;
	*state ^= *state >> 27;
	return *state * UINT64_C(0x2545F4914F6CDD1D);
}

/* Return a random number below n. */
static uint32_t
random_below(uint64_t *state, uint32_t n)
{
	return (uint32_t) ((next_random(state) >> 32) * n >> 32);
}

static uint32_t
common_divisor(uint32_t a, uint32_t b)
{
	while (b != 0)
	{
		uint32_t rest = a % b;

		a = b;
		b = rest;
	}
	return a;
}

/* Return the next number. A pass begins anywhere, and uses a step that is coprime to n. */
uint32_t
p2p_swim_order_next(P2pSwimOrder *order, uint32_t n, uint64_t *random)
{
	assert(n > 0);
	if (order->left == 0 || order->n != n)
	{
		order->n = n;
		order->left = n;
		order->at = random_below(random, n);
		do
			order->step = 1 + random_below(random, n);
		while (common_divisor(order->step, n) != 1);
	}
	order->left--;
	order->at = (uint32_t) (((uint64_t) order->at + order->step) % n);
	return order->at;
}

/* Return the time in which this node was able to run. */
static int64_t
own_time(const P2pSwim *swim, int64_t now_us)
{
	return now_us - swim->lost_us;
}

/* Return how long to wait for an answer. */
static int64_t
answer_timeout_us(const P2pSwim *swim)
{
	return P2P_SWIM_TIMEOUT_US * (1 + (int64_t) swim->health);
}

static void
worsen(P2pSwim *swim, uint32_t by)
{
	swim->health += by;
	if (swim->health > P2P_SWIM_WORST_HEALTH)
		swim->health = P2P_SWIM_WORST_HEALTH;
}

void
p2p_swim_init(P2pSwim *swim, int self, uint64_t seed)
{
	memset(swim, 0, sizeof(*swim));
	swim->self = self;
	swim->random = seed | 1;
}

void
p2p_swim_admit(P2pSwim *swim, int member, int64_t now_us)
{
	P2pSwimMember *m = &swim->members[member];

	assert(member >= 0 && member < P2P_MAX_MEMBERS);
	if (m->state != P2P_SWIM_ABSENT || member == swim->self)
		return;
	memset(m, 0, sizeof(*m));
	m->state = P2P_SWIM_DEAD;
	m->since_us = now_us;
	m->wanted = true;
	if (swim->n <= member)
		swim->n = member + 1;
}

void
p2p_swim_set_indirect(P2pSwim *swim, int member, bool is_indirect, int64_t now_us)
{
	P2pSwimMember *m = &swim->members[member];

	if (m->state == P2P_SWIM_ABSENT || m->is_indirect == is_indirect)
		return;
	m->is_indirect = is_indirect;
	m->wanted = !is_indirect;
	m->stage = P2P_SWIM_RESTS;
	m->heard_us = own_time(swim, now_us);
	m->suspicion = (P2pSwimSuspicion) {.counter = m->suspicion.counter};
	if (m->state == P2P_SWIM_SUSPECT)
		m->state = P2P_SWIM_ALIVE;
}

/* Return whether this node exchanges messages with a member. */
static bool
is_partner(const P2pSwimMember *m)
{
	return m->state != P2P_SWIM_ABSENT && !m->is_indirect;
}

/* Return whether a member can probe another one for this node, or confirm a suspicion. */
static bool
can_help(const P2pSwimMember *m)
{
	return m->state == P2P_SWIM_ALIVE && !m->is_indirect;
}

void
p2p_swim_remove(P2pSwim *swim, int member)
{
	if (member != swim->self)
		memset(&swim->members[member], 0, sizeof(P2pSwimMember));
}

/* Return the place of an accuser in the list, or the number of accusers. */
static int
accuser_place(const P2pSwimSuspicion *suspicion, int accuser)
{
	int place = 0;

	while (place < suspicion->naccusers && suspicion->accusers[place] != accuser)
		place++;
	return place;
}

/* Note a sign of life: this node accuses the member no longer. */
static void
revive(const P2pSwim *swim, P2pSwimMember *m, int64_t now_us)
{
	P2pSwimSuspicion *suspicion = &m->suspicion;
	int place = accuser_place(suspicion, swim->self);

	if (place < suspicion->naccusers)
		suspicion->accusers[place] = suspicion->accusers[--suspicion->naccusers];
	suspicion->asks = false;
	if (m->state == P2P_SWIM_DEAD)
		m->since_us = now_us;
	m->state = P2P_SWIM_ALIVE;
	m->stage = P2P_SWIM_RESTS;
}

void
p2p_swim_answered(P2pSwim *swim, int member, int64_t now_us)
{
	P2pSwimMember *m = &swim->members[member];
	int64_t t = own_time(swim, now_us);

	if (m->state == P2P_SWIM_ABSENT)
		return;
	if (m->stage == P2P_SWIM_ASKED && t < m->until_us && swim->health > 0)
		swim->health--;
	m->answered_us = t;
	m->broken_us = 0;
	swim->answered_us = t;
	revive(swim, m, now_us);
}

void
p2p_swim_failed(P2pSwim *swim, int member, int64_t now_us)
{
	P2pSwimMember *m = &swim->members[member];

	if (m->stage == P2P_SWIM_ASKED)
		m->until_us = own_time(swim, now_us);
	else if (m->state == P2P_SWIM_ALIVE && m->stage == P2P_SWIM_RESTS)
		m->wanted = true;
}

/*
 * Schedule exchanges with some random live members other than `except`. Stores them in `chosen`,
 * and returns their number.
 */
static uint8_t
want_some(P2pSwim *swim, int except, uint8_t chosen[P2P_SWIM_HELPERS])
{
	uint32_t n = 0;
	uint8_t nchosen;

	/* each of the n members so far has been chosen with the same probability */
	for (int i = 0; i < swim->n; i++)
	{
		uint32_t place;

		if (i == except || !can_help(&swim->members[i]))
			continue;
		n++;
		place = n <= P2P_SWIM_HELPERS ? n - 1 : random_below(&swim->random, n);
		if (place < P2P_SWIM_HELPERS)
			chosen[place] = (uint8_t) i;
	}
	nchosen = (uint8_t) (n < P2P_SWIM_HELPERS ? n : P2P_SWIM_HELPERS);
	for (int i = 0; i < nchosen; i++)
		swim->members[chosen[i]].wanted = true;
	return nchosen;
}

/* Schedule an exchange with a member, unless it is absent. */
static void
want(P2pSwim *swim, int member)
{
	if (member < swim->n && swim->members[member].state != P2P_SWIM_ABSENT)
		swim->members[member].wanted = true;
}

/* Schedule exchanges with all members that have raised a suspicion. */
static void
want_accusers(P2pSwim *swim, const P2pSwimSuspicion *suspicion)
{
	for (int i = 0; i < suspicion->naccusers && i < P2P_SWIM_ACCUSERS; i++)
		want(swim, suspicion->accusers[i]);
	if (suspicion->asks)
		want(swim, suspicion->asker);
}

void
p2p_swim_announced(P2pSwim *swim, int member, uint64_t counter, int64_t now_us)
{
	P2pSwimMember *m = &swim->members[member];

	if (counter <= m->suspicion.counter)
		return;
	m->suspicion.counter = counter;
	if (member == swim->self)
		swim->suspected = false;
	if (m->state == P2P_SWIM_ABSENT)
		return;
	want_accusers(swim, &m->suspicion);
	m->suspicion.naccusers = 0;
	m->heard_us = own_time(swim, now_us);
	/* It may have died since. So if there is a reason to ask, ask it again. */
	m->wanted |= m->state != P2P_SWIM_ALIVE || m->stage != P2P_SWIM_RESTS;
	revive(swim, m, now_us);
}

/* This node is suspected. Send a new state to all members that suspect it, not only to `from`. */
static void
defend(P2pSwim *swim, int from, const P2pSwimSuspicion *suspicion)
{
	if (suspicion->naccusers > 0 && !swim->suspected)
		worsen(swim, 1);
	swim->suspected = true;
	want(swim, from);
	want_accusers(swim, suspicion);
}

/*
 * Record a suspicion that another member reports. Ignore this node in the list of accusers: the
 * sender cannot know this node's latest probes, so the entry may be an old accusation that has been
 * withdrawn here.
 */
void
p2p_swim_suspicion_received(P2pSwim *swim, int from, int member, const P2pSwimSuspicion *suspicion)
{
	P2pSwimMember *m = &swim->members[member];
	bool is_new = false;

	if (suspicion->counter != m->suspicion.counter)
		return;
	if (member == swim->self)
		defend(swim, from, suspicion);
	if (m->state == P2P_SWIM_ABSENT)
		return;
	for (int i = 0; i < suspicion->naccusers && i < P2P_SWIM_ACCUSERS; i++)
	{
		uint8_t accuser = suspicion->accusers[i];

		if (accuser == swim->self || accuser == member ||
			m->suspicion.naccusers == P2P_SWIM_ACCUSERS ||
			accuser_place(&m->suspicion, accuser) < m->suspicion.naccusers)
			continue;
		m->suspicion.accusers[m->suspicion.naccusers++] = accuser;
		is_new = true;
	}
	if (suspicion->asks && suspicion->asker == from)
	{
		m->suspicion.asks = true;
		m->suspicion.asker = suspicion->asker;
		is_new = true;
	}
	if (is_new && m->state == P2P_SWIM_ALIVE && m->stage == P2P_SWIM_RESTS)
		m->wanted = true;
}

bool
p2p_swim_suspicion_get(const P2pSwim *swim, int member, P2pSwimSuspicion *suspicion)
{
	const P2pSwimMember *m = &swim->members[member];

	*suspicion = m->suspicion;
	return is_partner(m) && (m->suspicion.naccusers > 0 || m->suspicion.asks);
}

/*
 * Accuse a member, and tell some other members. This node always gets a place in the list of
 * accusers, because it declares a member dead only on its own accusation.
 */
static void
accuse(P2pSwim *swim, int member, int64_t t)
{
	P2pSwimMember *m = &swim->members[member];
	uint8_t told[P2P_SWIM_HELPERS];

	m->stage = P2P_SWIM_RESTS;
	m->suspicion.asks = false;
	if (m->state != P2P_SWIM_ALIVE)
		return;
	m->state = P2P_SWIM_SUSPECT;
	m->suspect_us = t;
	if (m->suspicion.naccusers == P2P_SWIM_ACCUSERS)
		m->suspicion.naccusers--;
	m->suspicion.accusers[m->suspicion.naccusers++] = (uint8_t) swim->self;
	(void) want_some(swim, member, told);
}

/*
 * Return whether this node has had no connection to a member for long, but gets its states through
 * other members. Members announce a state at least four times in dead_after_us.
 */
static bool
is_relayed(const P2pSwim *swim, const P2pSwimMember *m, int64_t t)
{
	return t - m->broken_us > swim->dead_after_us && t - m->heard_us < swim->dead_after_us / 3;
}

/*
 * A member has not answered in time. Ask helpers to probe it, unless a new state of it has arrived
 * since the probe began.
 */
static void
seek_help(P2pSwim *swim, int member, int64_t t)
{
	P2pSwimMember *m = &swim->members[member];

	if (m->broken_us == 0)
		m->broken_us = t;
	if (m->state != P2P_SWIM_ALIVE || m->heard_us > m->begun_us || is_relayed(swim, m, t))
	{
		m->stage = P2P_SWIM_RESTS;
		return;
	}
	m->stage = P2P_SWIM_HELPED;
	m->until_us = t + answer_timeout_us(swim);
	m->suspicion.asks = true;
	m->suspicion.asker = (uint8_t) swim->self;
	m->nhelpers = want_some(swim, member, m->helpers);
	m->wanted = true;
}

/*
 * Neither this node nor its helpers have reached a member. If the helpers have not answered either,
 * this node itself may be slow or cut off.
 */
static void
give_up(P2pSwim *swim, int member, int64_t t)
{
	P2pSwimMember *m = &swim->members[member];

	for (int i = 0; i < m->nhelpers; i++)
	{
		if (swim->members[m->helpers[i]].answered_us < m->begun_us)
			worsen(swim, 1);
	}
	accuse(swim, member, t);
}

/*
 * Return how long a member stays a suspect: by the formula of Lifeguard, longest - (longest -
 * shortest) * log(C + 1) / log(K + 1) after C of K confirmations. K is less in a small group, where
 * all members that this node can reach must confirm it. If it can reach none, the suspicion is not
 * shortened.
 */
static int64_t
suspicion_timeout_us(const P2pSwim *swim, const P2pSwimMember *suspect, int64_t t)
{
	static const int64_t permille[P2P_SWIM_CONFIRMATIONS + 1][P2P_SWIM_CONFIRMATIONS + 1] = {
		{0}, {0, 1000}, {0, 631, 1000}, {0, 500, 792, 1000}};
	int64_t longest = swim->dead_after_us;
	int64_t shortest = longest / P2P_SWIM_SHORTENED;
	int wanted = 0;
	int confirmed = suspect->suspicion.naccusers - 1;

	/* this node is always among the accusers of a suspect */
	assert(suspect->state == P2P_SWIM_SUSPECT && confirmed >= 0);
	for (int i = 0; i < swim->n && wanted < P2P_SWIM_CONFIRMATIONS; i++)
		wanted += can_help(&swim->members[i]);
	if (confirmed > wanted)
		confirmed = wanted;
	if (t - swim->answered_us > ALONE_US)
		confirmed = 0;
	return longest - (longest - shortest) * permille[wanted][confirmed] / 1000;
}

/* Return whether this node waits for an answer of a member that it does not consider dead. */
static bool
is_awaited(const P2pSwimMember *m)
{
	return m->stage != P2P_SWIM_RESTS && m->state != P2P_SWIM_DEAD;
}

/* Do what is due for one member. */
static void
follow(P2pSwim *swim, int member, int64_t t, int64_t now_us)
{
	P2pSwimMember *m = &swim->members[member];

	if (m->is_indirect && m->state == P2P_SWIM_ALIVE &&
		t - m->heard_us >= swim->dead_after_us / (m->suspicion.naccusers > 0 ? 2 : 1))
	{
		m->state = P2P_SWIM_DEAD;
		m->since_us = now_us;
	}
	if (m->stage == P2P_SWIM_ASKED && t >= m->until_us)
		seek_help(swim, member, t);
	else if (m->stage == P2P_SWIM_HELPED && t >= m->until_us)
		give_up(swim, member, t);
	if (m->state == P2P_SWIM_SUSPECT && t >= m->suspect_us + suspicion_timeout_us(swim, m, t))
	{
		m->state = P2P_SWIM_DEAD;
		m->since_us = now_us;
	}
	else if (m->state == P2P_SWIM_SUSPECT && m->stage == P2P_SWIM_RESTS)
		m->wanted = true;
	if (is_awaited(m) && t >= m->sent_us + REPEAT_US)
		m->wanted = true;
}

/* Return when the next regular probe is due. */
static int64_t
next_probe_us(const P2pSwim *swim)
{
	int others = 0;

	for (int i = 0; i < swim->n && others < P2P_SWIM_PARTNERS; i++)
		others += is_partner(&swim->members[i]);
	return swim->probed_us + swim->interval_us / (others == 0 ? 1 : others);
}

/* Begin an exchange with the next member, if the time has come. */
static void
probe_if_due(P2pSwim *swim, int64_t t)
{
	bool alone = true;
	uint32_t member;

	if (t < next_probe_us(swim))
		return;
	swim->probed_us = t;
	for (int i = 0; i < swim->n && alone; i++)
		alone = !is_partner(&swim->members[i]);
	if (alone)
		return;
	do
		member = p2p_swim_order_next(&swim->order, (uint32_t) swim->n, &swim->random);
	while (!is_partner(&swim->members[member]));
	swim->members[member].wanted = true;
}

void
p2p_swim_tick(P2pSwim *swim, int64_t now_us)
{
	int64_t late_us = now_us - swim->due_us;
	int64_t t;

	if (swim->due_us != 0 && late_us > P2P_SWIM_LATE_US)
		swim->lost_us += late_us;
	t = own_time(swim, now_us);
	for (int member = 0; member < swim->n; member++)
		follow(swim, member, t, now_us);
	probe_if_due(swim, t);
}

int
p2p_swim_next(P2pSwim *swim, int64_t now_us)
{
	int64_t t = own_time(swim, now_us);
	int64_t due = next_probe_us(swim);

	for (int member = 0; member < swim->n; member++)
	{
		P2pSwimMember *m = &swim->members[member];

		if (m->is_indirect)
			continue;
		if (m->wanted && t >= m->sent_us + P2P_SWIM_PAUSE_US)
		{
			m->wanted = false;
			m->sent_us = t;
			if (m->stage == P2P_SWIM_RESTS)
			{
				m->stage = P2P_SWIM_ASKED;
				m->begun_us = t;
				m->until_us = t + answer_timeout_us(swim);
			}
			return member;
		}
		if (m->wanted && m->sent_us + P2P_SWIM_PAUSE_US < due)
			due = m->sent_us + P2P_SWIM_PAUSE_US;
		if (m->stage != P2P_SWIM_RESTS && m->until_us < due)
			due = m->until_us;
		if (is_awaited(m) && m->sent_us + REPEAT_US < due)
			due = m->sent_us + REPEAT_US;
		if (m->state == P2P_SWIM_SUSPECT && m->suspect_us + suspicion_timeout_us(swim, m, t) < due)
			due = m->suspect_us + suspicion_timeout_us(swim, m, t);
	}
	swim->due_us = (due > t ? due : t) + swim->lost_us;
	return -1;
}
