/*
 * p2p_locks.c
 *	  Advisory locks that hold for the whole group: how a session gets one.
 *
 * A session takes the lock on its own node, and then asks all other members at once, as in the
 * algorithm of Ricart and Agrawala. A member grants the lock unless one of its sessions has it, or
 * has asked for it earlier (p2p_lock_grants.c). The grant names the last transaction of that member
 * which a former holder can have committed. For example, a session of berlin has lock 7, and one of
 * oslo wants it:
 *
 *	  oslo		ASK 7 to berlin and lisbon
 *	  lisbon	GRANT 7, seq 0
 *	  berlin	BUSY 7. Its session commits transaction 41, and releases the lock
 *	  berlin	GRANT 7, seq 41
 *	  oslo		applies berlin's 41, and lets its session go on
 *
 * No node stores the locks of another one. So nothing must be rebuilt after a crash: the sessions
 * of that node are gone, and its next ones ask like any other.
 *
 * One holder. A node that grants a lock which one of its own sessions wants discards the grant that
 * this session has from the asker, and asks again with a new ticket. Suppose that sessions of A and
 * B both had the lock. B's grant is later than A's last ASK, which is later than A's grant. The
 * same is true with A and B exchanged, so each grant would be later than the other. No clock enters
 * this argument. The ages of the wishes only ensure that one of the two goes on.
 *
 * Standing grants. A member whose sessions use no locks grants all of them at once, until it asks
 * for one itself. So an application that takes its locks on one node waits for no other node, and
 * does not notice their crashes. Each question of the member ends its standing grant, which is the
 * same rule as above.
 *
 * Silence. No request waits for a member that has not answered for dead_after. Each side of a cut
 * then grants locks, and the caller compares the holders afterwards.
 *
 * Deadlocks. A session that has waited for a while sends a probe along the waits, as Chandy, Misra
 * and Haas describe. A probe ends at a request that is younger than its own. So only the youngest
 * request of a cycle gets its probe back, and fails.
 */
#include <assert.h>

#include "p2p_lock_grants.h"
#include "p2p_locks.h"

static void silence_follow(P2pLockMember *peer, const P2pLockServer *server, int member);
static void question_hear(P2pLocks *locks, const P2pLockServer *server, int member);
static void answer_hear(P2pLocks *locks, const P2pLockServer *server, int member,
						const P2pLockMessage *message);
static void ping_send(P2pLocks *locks, const P2pLockServer *server, int member);

/* Return whether a member can have locks, and so must be asked. */
static bool
can_hold(const P2pLockMember *peer)
{
	return peer->facts.is_present && (!peer->facts.is_joining || peer->has_asked);
}

/* Return whether a request waits for the grant of a member. */
static bool
awaits_grant(const P2pLocks *locks, const P2pLockRequest *request, int member)
{
	const P2pLockMember *peer = &locks->members[member];

	return request->phase == P2P_LOCK_ASKING && can_hold(peer) && !peer->is_silent &&
		   request->answers[member].state != P2P_ANSWER_GRANTED;
}

void
p2p_lock_enter(P2pLocks *locks, P2pLockRequest *request)
{
	request->id = ++locks->ticket;
	request->phase = P2P_LOCK_QUEUED;
	request->is_deadlocked = false;
	request->next = locks->requests;
	locks->requests = request;
}

void
p2p_lock_ask(P2pLocks *locks, const P2pLockServer *server, P2pLockRequest *request)
{
	assert(request->phase != P2P_LOCK_ASKING);
	request->phase = P2P_LOCK_ASKING;
	locks->ticket++;
	for (int member = 0; member < P2P_MAX_MEMBERS; member++)
	{
		const P2pLockMember *peer = &locks->members[member];

		request->answers[member] = (P2pLockAnswer) {.ticket = locks->ticket};
		/* the grant for this key may need fewer transactions than the standing one */
		if (member < locks->nmembers && peer->has_standing &&
			server->progress(server->context, member).applied >= peer->standing_seq)
			request->answers[member] =
				(P2pLockAnswer) {P2P_ANSWER_GRANTED, true, locks->ticket, peer->standing_seq};
	}
	p2p_lock_repeat(locks, server, request);
}

void
p2p_lock_repeat(P2pLocks *locks, const P2pLockServer *server, const P2pLockRequest *request)
{
	for (int member = 0; member < locks->nmembers; member++)
	{
		if (awaits_grant(locks, request, member))
			p2p_lock_ask_send(locks, server, request, member);
	}
}

/* Return what a request waits for, as far as one member is concerned. */
static P2pLockWait
member_wait(const P2pLocks *locks, const P2pLockServer *server, const P2pLockRequest *request,
			int member)
{
	const P2pLockMember *peer = &locks->members[member];
	const P2pLockAnswer *answer = &request->answers[member];
	uint64_t seq = answer->state == P2P_ANSWER_GRANTED ? answer->seq : 0;

	if (awaits_grant(locks, request, member))
		return answer->state == P2P_ANSWER_BUSY ? P2P_WAIT_BUSY : P2P_WAIT_ANSWER;
	/* the rest may never arrive */
	if (peer->is_silent && (answer->state != P2P_ANSWER_GRANTED || peer->silent_seq < seq))
		seq = peer->silent_seq;
	return seq > 0 && server->progress(server->context, member).applied < seq ? P2P_WAIT_APPLY
																			  : P2P_WAIT_NONE;
}

P2pLockWait
p2p_lock_look(P2pLocks *locks, const P2pLockServer *server, const P2pLockRequest *request,
			  int *member)
{
	P2pLockWait first = P2P_WAIT_NONE;

	assert(request->phase != P2P_LOCK_QUEUED);
	for (int other = 0; other < locks->nmembers; other++)
	{
		P2pLockWait wait;

		if (!can_hold(&locks->members[other]))
			continue;
		silence_follow(&locks->members[other], server, other);
		if ((wait = member_wait(locks, server, request, other)) < first)
		{
			first = wait;
			*member = other;
		}
	}
	return first;
}

bool
p2p_lock_was_held_after(const P2pLocks *locks, const P2pLockRequest *request, const uint64_t *seqs)
{
	for (int member = 0; member < locks->nmembers; member++)
	{
		const P2pLockAnswer *answer = &request->answers[member];

		if (answer->state == P2P_ANSWER_GRANTED && answer->was_held && answer->seq > seqs[member])
			return true;
	}
	return false;
}

void
p2p_lock_rest(P2pLockRequest *request)
{
	assert(request->phase == P2P_LOCK_ASKING);
	request->phase = P2P_LOCK_RESTING;
}

void
p2p_lock_take(P2pLocks *locks, P2pLockRequest *request)
{
	assert(request->phase == P2P_LOCK_ASKING);
	for (int member = 0; member < locks->nmembers; member++)
	{
		P2pLockMember *peer = &locks->members[member];

		assert(!awaits_grant(locks, request, member));
		peer->was_left_out |=
			can_hold(peer) && request->answers[member].state != P2P_ANSWER_GRANTED;
	}
	p2p_lock_trace_begin(locks, &request->wish.key);
	/* a grant that only waits for capture must now include the commits of this holder */
	for (uint32_t i = 0; i < locks->nowed; i++)
		locks->owed[i].is_free &=
			!p2p_lock_wishes_conflict(&locks->owed[i].ask.wish, &request->wish);
	p2p_lock_leave(locks, request);
}

void
p2p_lock_leave(P2pLocks *locks, P2pLockRequest *request)
{
	P2pLockRequest **link = &locks->requests;

	/* the caller may have started again with an empty list */
	while (*link != NULL && *link != request)
		link = &(*link)->next;
	if (*link != NULL)
		*link = request->next;
}

/* An exclusive wish waits directly for all holders for which an earlier request can wait. */
bool
p2p_lock_probe_reaches(const P2pLocks *locks, const P2pLockRequest *request, int member,
					   const P2pLockWish *wish)
{
	return wish->is_shared && p2p_lock_precedes(locks, request, member, wish);
}

bool
p2p_lock_probe(P2pLocks *locks, const P2pLockServer *server, P2pLockRequest *request,
			   const P2pLockProbe *probe)
{
	P2pLockMessage message = {.kind = P2P_LOCK_PROBE, .wish = request->wish, .probe = *probe};

	if (request->id == probe->waiter && probe->hops > 0)
	{
		request->is_deadlocked = true;
		server->wake(server->context, request);
		return false;
	}
	if (request->began > probe->began ||
		(request->began == probe->began && request->id > probe->waiter) ||
		probe->hops >= P2P_LOCK_MAX_PROBE_HOPS)
		return false;
	message.probe.hops++;
	message.probe.table = 0;
	for (int member = 0; member < locks->nmembers; member++)
	{
		if (awaits_grant(locks, request, member))
			server->send(server->context, member, &message);
	}
	return request->phase == P2P_LOCK_RESTING;
}

static void
requests_wake(const P2pLocks *locks, const P2pLockServer *server)
{
	for (P2pLockRequest *request = locks->requests; request != NULL; request = request->next)
		server->wake(server->context, request);
}

void
p2p_locks_member_set(P2pLocks *locks, const P2pLockServer *server, int member,
					 P2pLockMemberFacts facts)
{
	P2pLockMember *peer = &locks->members[member];
	P2pLockMemberFacts before = peer->facts;

	peer->facts = facts;
	if (facts.is_present != before.is_present)
	{
		/* the number can pass to another member */
		*peer = (P2pLockMember) {.facts = facts, .asked_ticket = ++locks->ticket};
		for (P2pLockRequest *request = locks->requests; request != NULL; request = request->next)
			request->answers[member] = (P2pLockAnswer) {.ticket = locks->ticket};
		locks->nmembers = member >= locks->nmembers ? member + 1 : locks->nmembers;
		requests_wake(locks, server);
	}
	if (!facts.is_present)
		return;
	/* a member that is back gets the whole time to answer */
	if (facts.is_alive && !before.is_alive && peer->unanswered_us != 0)
		p2p_lock_member_expect(peer, server);
	/* the time runs from the loss of a member, and not from the first request after that */
	if (!facts.is_alive && (before.is_alive || !before.is_present) && peer->unanswered_us == 0)
		peer->unanswered_us = server->now_us;
}

static void
silence_follow(P2pLockMember *peer, const P2pLockServer *server, int member)
{
	if (peer->is_silent || peer->unanswered_us == 0 ||
		server->now_us - peer->unanswered_us < server->dead_after_us)
		return;
	peer->is_silent = true;
	peer->silent_seq = server->progress(server->context, member).stored;
	peer->has_standing = false; /* the member may be taking locks without us */
}

void
p2p_locks_hear(P2pLocks *locks, const P2pLockServer *server, int member,
			   const P2pLockMessage *message)
{
	assert(locks->members[member].facts.is_present);
	switch (message->kind)
	{
		case P2P_LOCK_BUSY:
		case P2P_LOCK_GRANT:
		case P2P_LOCK_PONG:
			answer_hear(locks, server, member, message);
			break;
		case P2P_LOCK_ASK:
		case P2P_LOCK_PING:
			question_hear(locks, server, member);
			p2p_lock_question_answer(locks, server, member, message);
			break;
		case P2P_LOCK_RETIRE:
			ping_send(locks, server, member);
			break;
		case P2P_LOCK_HOLD:
		case P2P_LOCK_CLASH:
		case P2P_LOCK_PROBE:
			question_hear(locks, server, member);
			break;
	}
}

/* A member has shown that it may take or have locks. */
static void
question_hear(P2pLocks *locks, const P2pLockServer *server, int member)
{
	P2pLockMember *peer = &locks->members[member];

	peer->has_asked = true;
	peer->has_standing = false;
	peer->asked_ticket = ++locks->ticket;
	if (peer->unanswered_us != 0)
		p2p_lock_member_expect(peer, server);
}

static void
answer_hear(P2pLocks *locks, const P2pLockServer *server, int member, const P2pLockMessage *message)
{
	P2pLockMember *peer = &locks->members[member];

	/* tickets begin at random, so one of an earlier start is too high, or lower than all others */
	if (message->ticket > locks->ticket)
		return;
	/* the last answer of a member can arrive after its loss is known */
	peer->unanswered_us = peer->facts.is_alive ? 0 : server->now_us;
	peer->is_silent = false;
	if (message->is_standing && message->ticket >= peer->asked_ticket)
	{
		peer->has_standing = true;
		peer->standing_seq = message->standing_seq;
	}
	if (message->kind == P2P_LOCK_PONG)
		return;
	for (P2pLockRequest *request = locks->requests; request != NULL; request = request->next)
	{
		P2pLockAnswer *answer = &request->answers[member];

		if (request->phase != P2P_LOCK_ASKING || answer->state == P2P_ANSWER_GRANTED ||
			!p2p_lock_wishes_match(&request->wish, &message->wish) ||
			message->ticket < answer->ticket)
			continue;
		answer->state = message->kind == P2P_LOCK_GRANT ? P2P_ANSWER_GRANTED : P2P_ANSWER_BUSY;
		answer->seq = message->seq;
		answer->was_held = message->was_held;
		server->wake(server->context, request);
	}
}

static void
ping_send(P2pLocks *locks, const P2pLockServer *server, int member)
{
	locks->members[member].pinged_us = server->now_us;
	locks->members[member].got_standing = false;
	server->send(server->context, member,
				 &(P2pLockMessage) {.kind = P2P_LOCK_PING, .ticket = locks->ticket});
}

/*
 * A PING finds out whether a member is silent. An ASK alone cannot: its answer may be waiting for
 * capture there, or may be lost when no request waits for it any more.
 */
bool
p2p_locks_step(P2pLocks *locks, const P2pLockServer *server)
{
	bool is_due = false;

	for (int member = 0; member < locks->nmembers; member++)
	{
		P2pLockMember *peer = &locks->members[member];

		if (!can_hold(peer) || peer->unanswered_us == 0)
			continue;
		silence_follow(peer, server, member);
		if (peer->facts.is_alive && server->now_us - peer->unanswered_us >= P2P_LOCK_REPEAT_US &&
			server->now_us - peer->pinged_us >= P2P_LOCK_REPEAT_US)
			ping_send(locks, server, member);
		is_due |= peer->facts.is_alive;
	}
	return is_due;
}
