/*
 * p2p_lock_grants.c
 *	  Advisory locks that hold for the whole group: how a node answers the others.
 *
 * A grant needs two things. The lock must be free here, and the commits of its former holders must
 * have a seq that the grant can name. Tools such as Flyway keep the lock in one session and work in
 * another one, so all commits of the node count that precede the release.
 *
 * The latest seq would always do. But then no lock could be taken while apply is behind, for
 * example during a bulk load. So a lock leaves a trace: the seq that the node had soon after its
 * release.
 *
 *	  USED --a sweep finds no holder--> FREE --capture has the commits up to then--> SETTLED
 *		^-----------------------------------a session takes the lock-------------------+
 *
 * A bucket of keys has one trace for the key that was taken last, and one for all its other keys.
 *
 * A node is idle if it has no request, and all its traces are settled. Its answers are then
 * standing grants (p2p_locks.c).
 */
#include "p2p_lock_grants.h"

/* An ASK that has not been repeated for so long belongs to a session that has given up. */
static const int64_t owed_us = 4 * (int64_t) P2P_LOCK_REPEAT_US;

/* What has become of an ASK. */
typedef enum Outcome
{
	OUTCOME_BUSY,
	OUTCOME_UNCAPTURED,
	OUTCOME_GRANTED
} Outcome;

static Outcome owed_settle(P2pLocks *locks, const P2pLockServer *server, P2pLockOwed *owed);
static void traces_settle(P2pLocks *locks, const P2pLockServer *server);

/* Fibonacci hashing spreads both consecutive keys and those that differ only in the upper half. */
static P2pLockBucket *
bucket_of(P2pLocks *locks, const P2pLockKey *key)
{
	return &locks->buckets[((key->number * UINT64_C(0x9E3779B97F4A7C15)) >> 32) % P2P_LOCK_BUCKETS];
}

static P2pLockTrace *
trace_of(P2pLocks *locks, const P2pLockKey *key)
{
	P2pLockBucket *bucket = bucket_of(locks, key);

	return bucket->last_key == key->number ? &bucket->last : &bucket->others;
}

void
p2p_lock_trace_begin(P2pLocks *locks, const P2pLockKey *key)
{
	P2pLockBucket *bucket = bucket_of(locks, key);

	if (bucket->last_key != key->number)
	{
		if (bucket->last.state < bucket->others.state)
			bucket->others.state = bucket->last.state;
		if (bucket->last.seq > bucket->others.seq)
			bucket->others.seq = bucket->last.seq;
		bucket->last_key = key->number;
	}
	bucket->last.state = P2P_TRACE_USED;
	locks->is_settled = false;
}

bool
p2p_lock_is_idle(const P2pLocks *locks)
{
	return locks->is_settled && locks->requests == NULL;
}

void
p2p_lock_traces_sweep(P2pLocks *locks, const P2pLockServer *server, const P2pLockKey *held,
					  size_t nheld)
{
	/* a later position would keep the free traces from settling while capture is behind */
	if (locks->has_free)
		return;
	for (P2pLockBucket *bucket = locks->buckets; bucket < locks->buckets + P2P_LOCK_BUCKETS;
		 bucket++)
	{
		if (bucket->last.state == P2P_TRACE_USED)
			bucket->last.state = P2P_TRACE_FREE;
		if (bucket->others.state == P2P_TRACE_USED)
			bucket->others.state = P2P_TRACE_FREE;
	}
	for (size_t i = 0; i < nheld; i++)
		trace_of(locks, &held[i])->state = P2P_TRACE_USED;
	locks->has_free = true;
	locks->free_position = server->commits(server->context).committed;
	traces_settle(locks, server);
}

/* Settle a trace if it is free. Return whether it is settled. */
static bool
trace_settle(P2pLockTrace *trace, uint64_t seq)
{
	if (trace->state == P2P_TRACE_FREE)
		*trace = (P2pLockTrace) {P2P_TRACE_SETTLED, seq};
	return trace->state == P2P_TRACE_SETTLED;
}

static void
traces_settle(P2pLocks *locks, const P2pLockServer *server)
{
	P2pLockCommits commits;

	if (!locks->has_free)
		return;
	commits = server->commits(server->context);
	if (commits.captured < locks->free_position)
		return;
	locks->is_settled = true;
	for (P2pLockBucket *bucket = locks->buckets; bucket < locks->buckets + P2P_LOCK_BUCKETS;
		 bucket++)
	{
		locks->is_settled &= trace_settle(&bucket->last, commits.seq);
		locks->is_settled &= trace_settle(&bucket->others, commits.seq);
	}
	locks->settled_seq = commits.seq;
	locks->has_free = false;
}

void
p2p_lock_member_expect(P2pLockMember *peer, const P2pLockServer *server)
{
	peer->unanswered_us = server->now_us;
	peer->is_silent = false;
}

void
p2p_lock_ask_send(P2pLocks *locks, const P2pLockServer *server, const P2pLockRequest *request,
				  int member)
{
	P2pLockMember *peer = &locks->members[member];

	if (peer->unanswered_us == 0)
		p2p_lock_member_expect(peer, server);
	peer->got_standing = false;
	server->send(server->context, member,
				 &(P2pLockMessage) {.kind = P2P_LOCK_ASK,
									.wish = request->wish,
									.ticket = request->answers[member].ticket,
									.is_try = request->is_try});
}

/* Send a GRANT or PONG. It is a standing grant if this node is idle. */
static void
consent_send(P2pLocks *locks, const P2pLockServer *server, int member, P2pLockMessage message)
{
	if (p2p_lock_is_idle(locks))
	{
		message.is_standing = locks->members[member].got_standing = true;
		message.standing_seq = locks->settled_seq;
	}
	server->send(server->context, member, &message);
}

/* Return the entry for an ASK that was heard before, or NULL. */
static P2pLockOwed *
owed_find(P2pLocks *locks, int member, const P2pLockWish *wish)
{
	for (P2pLockOwed *owed = locks->owed; owed < locks->owed + locks->nowed; owed++)
	{
		if (owed->member == member && p2p_lock_wishes_match(&owed->ask.wish, wish) &&
			owed->ask.wish.since == wish->since)
			return owed;
	}
	return NULL;
}

void
p2p_lock_question_answer(P2pLocks *locks, const P2pLockServer *server, int member,
						 const P2pLockMessage *question)
{
	P2pLockOwed owed = {member, *question, server->now_us, false, 0};
	P2pLockOwed *earlier;
	Outcome outcome;

	if (question->kind == P2P_LOCK_PING)
	{
		consent_send(locks, server, member,
					 (P2pLockMessage) {.kind = P2P_LOCK_PONG, .ticket = question->ticket});
		return;
	}
	if ((earlier = owed_find(locks, member, &question->wish)) != NULL)
	{
		/* a mere repetition must not wait for later commits, or it could wait for ever */
		owed.is_free = earlier->is_free && earlier->ask.ticket == question->ticket;
		owed.position = earlier->position;
		*earlier = locks->owed[--locks->nowed];
	}
	outcome = owed_settle(locks, server, &owed);
	if (outcome == OUTCOME_BUSY)
		server->send(server->context, member,
					 &(P2pLockMessage) {.kind = P2P_LOCK_BUSY,
										.wish = question->wish,
										.ticket = question->ticket});
	if (locks->nowed < P2P_LOCK_MAX_OWED &&
		(outcome == OUTCOME_UNCAPTURED || (outcome == OUTCOME_BUSY && !question->is_try)))
		locks->owed[locks->nowed++] = owed;
}

bool
p2p_lock_precedes(const P2pLocks *locks, const P2pLockRequest *request, int member,
				  const P2pLockWish *wish)
{
	if (request->phase != P2P_LOCK_ASKING || !p2p_lock_wishes_conflict(&request->wish, wish))
		return false;
	return request->wish.since != wish->since ? request->wish.since < wish->since
											  : !locks->members[member].facts.goes_first;
}

static bool
is_preceded(const P2pLocks *locks, int member, const P2pLockWish *wish)
{
	for (const P2pLockRequest *request = locks->requests; request != NULL; request = request->next)
	{
		if (p2p_lock_precedes(locks, request, member, wish))
			return true;
	}
	return false;
}

/* A member is granted a lock. The requests here that conflict with it need a new grant. */
static void
requests_yield(P2pLocks *locks, const P2pLockServer *server, int member, const P2pLockWish *wish)
{
	for (P2pLockRequest *request = locks->requests; request != NULL; request = request->next)
	{
		if (request->phase != P2P_LOCK_ASKING || !p2p_lock_wishes_conflict(&request->wish, wish))
			continue;
		request->answers[member] = (P2pLockAnswer) {.ticket = ++locks->ticket};
		p2p_lock_ask_send(locks, server, request, member);
	}
}

/* Send the GRANT for an ASK, if that is possible now. */
static Outcome
owed_settle(P2pLocks *locks, const P2pLockServer *server, P2pLockOwed *owed)
{
	const P2pLockWish *wish = &owed->ask.wish;
	P2pLockTrace *trace = trace_of(locks, &wish->key);
	P2pLockMessage grant = {.kind = P2P_LOCK_GRANT,
							.wish = *wish,
							.ticket = owed->ask.ticket,
							.seq = trace->seq,
							.was_held = trace == &bucket_of(locks, &wish->key)->last};

	if (is_preceded(locks, owed->member, wish) ||
		(trace->state != P2P_TRACE_SETTLED && server->is_held(server->context, wish)))
	{
		owed->is_free = false;
		return OUTCOME_BUSY;
	}
	if (trace->state != P2P_TRACE_SETTLED)
	{
		/* after the look at the lock, or else its holder could commit and release it in between */
		P2pLockCommits commits = server->commits(server->context);

		if (!owed->is_free)
			owed->position = commits.committed;
		owed->is_free = true;
		if (commits.captured < owed->position)
			return OUTCOME_UNCAPTURED;
		grant.seq = commits.seq;
	}
	consent_send(locks, server, owed->member, grant);
	requests_yield(locks, server, owed->member, wish);
	return OUTCOME_GRANTED;
}

bool
p2p_lock_grants_step(P2pLocks *locks, const P2pLockServer *server)
{
	bool is_uncaptured = false;

	traces_settle(locks, server);
	for (uint32_t i = locks->nowed; i > 0; i--)
	{
		P2pLockOwed *owed = &locks->owed[i - 1];

		if (server->now_us - owed->heard_us >= owed_us ||
			!locks->members[owed->member].facts.is_present ||
			owed_settle(locks, server, owed) == OUTCOME_GRANTED)
			*owed = locks->owed[--locks->nowed];
		else
			is_uncaptured |= owed->is_free;
	}
	return is_uncaptured || locks->has_free;
}

/* The member must ask, because only its own ticket tells it whether a grant is current. */
bool
p2p_lock_retire(P2pLocks *locks, const P2pLockServer *server)
{
	bool is_lacking = false;

	for (int member = 0; member < locks->nmembers && p2p_lock_is_idle(locks); member++)
	{
		P2pLockMember *peer = &locks->members[member];

		if (!peer->facts.is_present || !peer->facts.is_alive || peer->facts.is_joining ||
			peer->got_standing)
			continue;
		is_lacking = true;
		if (server->now_us - peer->offered_us < P2P_LOCK_REPEAT_US)
			continue;
		peer->offered_us = server->now_us;
		server->send(server->context, member, &(P2pLockMessage) {.kind = P2P_LOCK_RETIRE});
	}
	return is_lacking;
}
