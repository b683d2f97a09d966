/*
 * messages.c
 *	  Receives lock messages, and hands out those that wait to be sent.
 *
 * Gossip sends them in a request LOCKS (gossip/lock_routes.c). The backend that receives it runs
 * the rules, and its reply has all messages that wait for the sender. So an ASK for a free lock
 * costs one round trip, and no worker of the other node. A GRANT that becomes possible later is
 * sent by gossip there, as is a message for a third member.
 */
#include "postgres.h"

#include "locks/clashes.h"
#include "locks/deadlock.h"
#include "locks/messages.h"
#include "locks/rules.h"
#include "support/monotonic.h"

/* A message without a route can still leave in the reply to the next repetition of an ASK. */
#define KEPT_US (2 * (int64) P2P_LOCK_REPEAT_US)

/* A probe, which is followed without RpLocks.lock. */
typedef struct Probe
{
	int slot;
	P2pLockMessage message;
} Probe;

static void posts_take(RpLocks *locks, RpLockRoute route, void *context, StringInfo *requests);

/* Act on one message, or pass it on. Returns a probe, or NULL. */
static Probe *
envelope_receive(RpLocks *locks, const P2pLockServer *server, int peer, P2pLockEnvelope *envelope)
{
	int from = rp_lock_member_find(locks, &envelope->from);
	int to = rp_lock_member_find(locks, &envelope->to);
	const P2pLockMessage *message = &envelope->message;

	if (from <= RP_SELF || to < RP_SELF)
		return NULL;
	if (to != RP_SELF && envelope->relays++ < P2P_LOCK_MAX_RELAYS)
		rp_lock_post(locks, envelope, to, peer);
	if (to != RP_SELF || !locks->is_running)
		return NULL;
	p2p_locks_hear(&locks->rules, server, from, message);
	if (message->kind == P2P_LOCK_HOLD || message->kind == P2P_LOCK_CLASH)
		rp_clash_hear(locks, server, from, message);
	if (message->kind != P2P_LOCK_PROBE)
		return NULL;
	return memcpy(palloc(sizeof(Probe)), &(Probe) {from, *message}, sizeof(Probe));
}

/* Callback of posts_take(). */
static int
route_back(void *peer, const RpLockPost *post)
{
	return post->to == *(const int *) peer ? post->to : -1;
}

P2pStatus
rp_lock_messages_receive(RpNode *node, int slot, P2pReader *r, StringInfo reply)
{
	RpLocks *locks = node->locks;
	StringInfo replies[RP_MAX_MEMBERS] = {0};
	P2pLockServer server;
	List *probes = NIL;
	const ListCell *cell;
	bool is_owed;

	if (reply != NULL)
		appendStringInfoChar(replies[slot] = reply, (char) P2P_MSG_LOCKS);
	(void) rp_lock_scope(node);
	server = rp_lock_rules_begin(node);
	for (int n = 0; p2p_reader_left(r) > 0 && !r->bad; n++)
	{
		P2pLockEnvelope envelope;
		Probe *probe;

		p2p_get_lock_envelope(r, &envelope);
		if (n == RP_MAX_LOCK_POSTS)
			p2p_reader_fail(r);
		if (!r->bad && (probe = envelope_receive(locks, &server, slot, &envelope)) != NULL)
			probes = lappend(probes, probe);
	}
	if (reply != NULL)
		posts_take(locks, route_back, &slot, replies);
	/* the holder may have looked for waiting members just before this one was entered */
	is_owed = locks->rules.nowed > 0;
	rp_lock_rules_end(node);
	if (is_owed || locks->nposts > 0)
		rp_locks_wake(node);
	foreach(cell, probes)
		rp_deadlock_probe_hear(node, ((Probe *) lfirst(cell))->slot,
							   &((Probe *) lfirst(cell))->message);
	return r->bad ? P2P_CORRUPT : P2P_OK;
}

static void
envelope_append(StringInfo *request, const P2pLockEnvelope *envelope)
{
	uint8 bytes[P2P_LOCK_MESSAGE_MAX_SIZE];
	P2pWriter w;

	if (*request == NULL)
		appendStringInfoChar(*request = makeStringInfo(), (char) P2P_MSG_LOCKS);
	p2p_writer_init(&w, bytes, sizeof(bytes));
	p2p_put_lock_envelope(&w, envelope);
	Assert(!w.overflow);
	appendBinaryStringInfo(*request, (const char *) bytes, (int) w.length);
}

static void
posts_take(RpLocks *locks, RpLockRoute route, void *context, StringInfo *requests)
{
	int64 now_us = rp_monotonic_us();
	int nkept = 0;

	for (const RpLockPost *post = locks->posts; post < locks->posts + locks->nposts; post++)
	{
		int peer = route(context, post);

		if (peer > RP_SELF)
			envelope_append(&requests[peer], &post->envelope);
		else if (now_us - post->posted_us < KEPT_US)
			locks->posts[nkept++] = *post;
	}
	locks->nposts = nkept;
}

void
rp_lock_messages_take(RpNode *node, RpLockRoute route, void *context, StringInfo *requests)
{
	LWLockAcquire(&node->lock, LW_SHARED);
	(void) rp_lock_rules_begin(node);
	posts_take(node->locks, route, context, requests);
	rp_lock_rules_end(node);
	LWLockRelease(&node->lock);
}
