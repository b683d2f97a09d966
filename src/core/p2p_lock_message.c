/*
 * p2p_lock_message.c
 *	  Encodes and decodes lock messages. p2p_lock_message.h has the format.
 */
#include "p2p_lock_message.h"

/* The groups of fields that a message can have, in the order of the format. */
enum
{
	HAS_WISH = 1 << 0,
	HAS_TICKET = 1 << 1,
	HAS_TRY = 1 << 2,
	HAS_SEQ = 1 << 3,
	HAS_STANDING = 1 << 4,
	HAS_PID = 1 << 5,
	HAS_PROBE = 1 << 6
};

static const uint8_t fields_by_kind[] = {
	[P2P_LOCK_ASK] = HAS_WISH | HAS_TICKET | HAS_TRY,
	[P2P_LOCK_BUSY] = HAS_WISH | HAS_TICKET,
	[P2P_LOCK_GRANT] = HAS_WISH | HAS_TICKET | HAS_SEQ | HAS_STANDING,
	[P2P_LOCK_PING] = HAS_TICKET,
	[P2P_LOCK_PONG] = HAS_TICKET | HAS_STANDING,
	[P2P_LOCK_RETIRE] = 0,
	[P2P_LOCK_HOLD] = HAS_WISH | HAS_PID,
	[P2P_LOCK_CLASH] = HAS_WISH | HAS_PID,
	[P2P_LOCK_PROBE] = HAS_WISH | HAS_PROBE,
};

static bool
keys_are_equal(const P2pLockKey *a, const P2pLockKey *b)
{
	return a->number == b->number && a->is_pair == b->is_pair;
}

bool
p2p_lock_wishes_conflict(const P2pLockWish *a, const P2pLockWish *b)
{
	return keys_are_equal(&a->key, &b->key) && !(a->is_shared && b->is_shared);
}

bool
p2p_lock_wishes_match(const P2pLockWish *a, const P2pLockWish *b)
{
	return keys_are_equal(&a->key, &b->key) && a->is_shared == b->is_shared;
}

void
p2p_put_lock_envelope(P2pWriter *w, const P2pLockEnvelope *envelope)
{
	const P2pLockMessage *message = &envelope->message;
	uint8_t fields = fields_by_kind[message->kind];

	p2p_put_origin(w, &envelope->from);
	p2p_put_origin(w, &envelope->to);
	p2p_put_u8(w, envelope->relays);
	p2p_put_u8(w, (uint8_t) message->kind);
	if (fields & HAS_WISH)
	{
		p2p_put_u64(w, message->wish.key.number);
		p2p_put_u8(w, message->wish.key.is_pair);
		p2p_put_u8(w, message->wish.is_shared);
		p2p_put_i64(w, message->wish.since);
	}
	if (fields & HAS_TICKET)
		p2p_put_u64(w, message->ticket);
	if (fields & HAS_TRY)
		p2p_put_u8(w, message->is_try);
	if (fields & HAS_SEQ)
	{
		p2p_put_varint(w, message->seq);
		p2p_put_u8(w, message->was_held);
	}
	if (fields & HAS_STANDING)
	{
		p2p_put_u8(w, message->is_standing);
		p2p_put_varint(w, message->standing_seq);
	}
	if (fields & HAS_PID)
		p2p_put_u32(w, message->pid);
	if (fields & HAS_PROBE)
	{
		p2p_put_u64(w, message->probe.waiter);
		p2p_put_i64(w, message->probe.began);
		p2p_put_u32(w, message->probe.round);
		p2p_put_u8(w, message->probe.hops);
		p2p_put_u64(w, message->probe.table);
	}
}

static void
fields_get(P2pReader *r, uint8_t fields, P2pLockMessage *message)
{
	if (fields & HAS_WISH)
	{
		message->wish.key.number = p2p_get_u64(r);
		message->wish.key.is_pair = p2p_get_bool(r);
		message->wish.is_shared = p2p_get_bool(r);
		message->wish.since = p2p_get_i64(r);
	}
	if (fields & HAS_TICKET)
		message->ticket = p2p_get_u64(r);
	if (fields & HAS_TRY)
		message->is_try = p2p_get_bool(r);
	if (fields & HAS_SEQ)
	{
		message->seq = p2p_get_varint(r);
		message->was_held = p2p_get_bool(r);
	}
	if (fields & HAS_STANDING)
	{
		message->is_standing = p2p_get_bool(r);
		message->standing_seq = p2p_get_varint(r);
	}
	if (fields & HAS_PID)
		message->pid = p2p_get_u32(r);
	if (fields & HAS_PROBE)
	{
		message->probe.waiter = p2p_get_u64(r);
		message->probe.began = p2p_get_i64(r);
		message->probe.round = p2p_get_u32(r);
		message->probe.hops = p2p_get_u8(r);
		message->probe.table = p2p_get_u64(r);
	}
}

void
p2p_get_lock_envelope(P2pReader *r, P2pLockEnvelope *envelope)
{
	uint8_t kind;

	*envelope = (P2pLockEnvelope) {0};
	p2p_get_origin(r, &envelope->from);
	p2p_get_origin(r, &envelope->to);
	envelope->relays = p2p_get_u8(r);
	kind = p2p_get_u8(r);
	if (kind < P2P_LOCK_ASK || kind > P2P_LOCK_PROBE || envelope->relays > P2P_LOCK_MAX_RELAYS)
	{
		p2p_reader_fail(r);
		return;
	}
	envelope->message.kind = (P2pLockKind) kind;
	fields_get(r, fields_by_kind[kind], &envelope->message);
}
