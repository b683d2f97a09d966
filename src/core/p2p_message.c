/*
 * p2p_message.c
 *	  Encode and decode requests, replies, and the signed states of members.
 *
 *	  GOSSIP(_REPLY)  i64 clock, u32 awaits_stored_ms, u32 awaits_applied_ms, u32 awaits_state_ms,
 *	                  varint n, n * { origin, u64 counter, u64 incarnation },
 *	                  varint m, m * block (a signed state), varint d, d * { origin, u64 counter,
 *	                  varint a, a * origin (accusers), u8 asks, origin (asker) },
 *	                  varint r, r * { origin, u64 same_since, u64 counter, u32 age_s,
 *	                  64 signature }, u8 is_brief, varint applied_seq, u8 cannot_apply,
 *	                  u8 wants_push, block events, varint events_digest; u8 relays unless it is 0
 *	  PULL            u32 wait_ms, u32 max_bytes, u32 max_replies, varint n,
 *	                  n * { origin, u64 after_seq, u32 parts, u8 from_start }; if reply_bytes is
 *	                  not 0, then u32 reply_bytes, u8 continues, n * varint offset
 *	  PULL_REPLY      block (a batch or a fragment) to the end. A fragment is "P2PF", origin,
 *	                  u64 first_seq, u64 last_seq, u32 part, u8 partial, u8 final,
 *	                  u32 batch_length, u32 offset, and bytes to the end of the block
 *	  ACKS            u64 incarnation, u64 counter, u64 stored_seq, u64 applied_seq, i64 yields_to
 *	  JOIN(_CHECK)    32 secret, text name, text dsn, u32 server_version, text encoding
 *	  JOIN_REPLY      text group_name, sponsor (origin), text sponsor_name, u64 admission_seq
 *	  REJOIN          u64 incarnation, 32 secret_hash
 *	  EVICTED         group id, u8 change, origin (subject), the rest of the row, 64 signature
 *	  ERROR           u16 code, text
 *
 * This is what follows the kind byte, with integers as in p2p_buf.h. A message must have exactly
 * the right length. If it is too long or too short, the result is P2P_CORRUPT: the session has
 * authenticated its length, so it cannot be incomplete. A count beyond its limit is P2P_TOO_LARGE.
 * These functions do not check whether the sender has the right to send the message.
 */
#include "p2p_message.h"

#include <assert.h>
#include <string.h>

#include "p2p_event.h"

#define STATE_TAG "replp2p state 1"
#define STATE_GROUP_AT 1
#define FRAGMENT_MAGIC "P2PF"
#define FRAGMENT_MAGIC_SIZE 4
#define FRAGMENT_HEADER_SIZE 54

/* Return P2P_OK if the reader has read exactly the whole message. */
static P2pStatus
finish(const P2pReader *r)
{
	return (r->bad || p2p_reader_left(r) > 0) ? P2P_CORRUPT : P2P_OK;
}

/* Read a count, which must be at most max. */
static P2pStatus
get_count(P2pReader *r, uint32_t max, uint32_t *count)
{
	uint64_t declared = p2p_get_varint(r);

	*count = 0;
	if (r->bad)
		return P2P_CORRUPT;
	if (declared > max)
		return P2P_TOO_LARGE;
	*count = (uint32_t) declared;
	return P2P_OK;
}

/* Does this build know the phase? */
static bool
phase_known(uint8_t phase)
{
	return phase >= P2P_PHASE_JOINING && phase <= P2P_PHASE_LEAVING;
}

static void
put_turn_message(P2pWriter *w, const P2pTurnMessage *turn_message)
{
	p2p_put_varint(w, turn_message->next.rank);
	p2p_put_id(w, &turn_message->next.forcer);
	p2p_put_varint(w, turn_message->next.count);
	p2p_put_varint(w, turn_message->request);
	p2p_put_u8(w, turn_message->asks);
	p2p_put_i64(w, turn_message->waits_since);
	p2p_put_u8(w, turn_message->retires);
	p2p_put_origin(w, &turn_message->vote.member);
	p2p_put_varint(w, turn_message->vote.request);
}

static void
get_turn_message(P2pReader *r, P2pTurnMessage *turn_message)
{
	turn_message->next.rank = p2p_get_varint(r);
	p2p_get_id(r, &turn_message->next.forcer);
	turn_message->next.count = p2p_get_varint(r);
	turn_message->request = p2p_get_varint(r);
	turn_message->asks = p2p_get_bool(r);
	turn_message->waits_since = p2p_get_i64(r);
	turn_message->retires = p2p_get_bool(r);
	p2p_get_origin(r, &turn_message->vote.member);
	turn_message->vote.request = p2p_get_varint(r);
}

/* Encode the part of a state that is signed. */
static P2pWriter
state_encode(const P2pNodeState *state, const P2pId *group, uint8_t *memory, size_t capacity)
{
	P2pWriter w;

	p2p_writer_init(&w, memory, capacity);
	p2p_put_u8(&w, state->protocol);
	p2p_put_id(&w, group);
	p2p_put_u8(&w, state->reads);
	p2p_put_origin(&w, &state->node);
	p2p_put_u64(&w, state->counter);
	p2p_put_u8(&w, (uint8_t) state->phase);
	p2p_put_u64(&w, state->log_bytes);
	p2p_put_vector(&w, &state->stored);
	p2p_put_vector(&w, &state->oldest);
	p2p_put_vector(&w, &state->ack);
	p2p_put_u64(&w, state->dsn_serial);
	p2p_put_text_field(&w, state->dsn, sizeof(state->dsn));
	p2p_put_incarnation(&w, &state->incarnation);
	p2p_put_report(&w, &state->report);
	p2p_put_text_field(&w, state->location, sizeof(state->location));
	p2p_put_i64(&w, state->yields_to);
	p2p_put_u8(&w, (uint8_t) state->service);
	put_turn_message(&w, &state->turn_message);
	p2p_put_u32(&w, state->turn_session_pid);
	p2p_put_u64(&w, state->same_since);
	return w;
}

/* Encode and sign a state into memory. */
P2pStatus
p2p_state_seal(P2pNodeState *state, const P2pId *group,
			   const uint8_t secret_key[P2P_SECRET_KEY_SIZE], uint8_t *memory, size_t capacity)
{
	P2pWriter w = state_encode(state, group, memory, capacity);

	if (w.overflow || capacity - w.length < P2P_SIGNATURE_SIZE)
		return P2P_NO_SPACE;
	p2p_sign(STATE_TAG, memory, w.length, secret_key, memory + w.length);
	state->bytes = memory;
	state->length = w.length + P2P_SIGNATURE_SIZE;
	return P2P_OK;
}

/* Parse a state without verifying it. state->bytes points into bytes. */
P2pStatus
p2p_state_parse(const void *bytes, size_t length, P2pNodeState *state)
{
	P2pReader r;
	uint8_t phase;

	if (length > P2P_STATE_MAX_SIZE)
		return P2P_TOO_LARGE;
	p2p_reader_init(&r, bytes, length);
	state->protocol = p2p_get_u8(&r);
	if (!r.bad && !p2p_version_is_readable(state->protocol))
		return P2P_BAD_VERSION;
	(void) p2p_get_bytes(&r, P2P_ID_SIZE);
	state->reads = p2p_get_u8(&r);
	p2p_get_origin(&r, &state->node);
	state->counter = p2p_get_u64(&r);
	phase = p2p_get_u8(&r);
	state->log_bytes = p2p_get_u64(&r);
	p2p_get_vector(&r, &state->stored);
	p2p_get_vector(&r, &state->oldest);
	p2p_get_vector(&r, &state->ack);
	state->dsn_serial = p2p_get_u64(&r);
	p2p_get_text(&r, state->dsn, sizeof(state->dsn));
	p2p_get_incarnation(&r, &state->incarnation);
	p2p_get_report(&r, &state->report);
	p2p_get_text(&r, state->location, sizeof(state->location));
	state->yields_to = p2p_get_i64(&r);
	state->service = (P2pService) p2p_get_u8(&r);
	get_turn_message(&r, &state->turn_message);
	state->turn_session_pid = p2p_get_u32(&r);
	state->same_since = p2p_get_u64(&r);
	(void) p2p_get_bytes(&r, P2P_SIGNATURE_SIZE);
	if (finish(&r) != P2P_OK)
		return P2P_CORRUPT;
	if (!phase_known(phase))
		return P2P_BAD_VERSION;
	state->phase = (P2pNodePhase) phase;
	state->bytes = bytes;
	state->length = length;
	return P2P_OK;
}

/*
 * Verify that a parsed state belongs to `group`, that public_key is the key of its node, and that
 * this key has signed it. Returns P2P_OK, P2P_FOREIGN_GROUP or P2P_BAD_SIGNATURE.
 */
P2pStatus
p2p_state_verify(const P2pNodeState *state, const P2pId *group,
				 const uint8_t public_key[P2P_PUBLIC_KEY_SIZE])
{
	size_t signed_length = state->length - P2P_SIGNATURE_SIZE;
	P2pId owner;

	if (memcmp(state->bytes + STATE_GROUP_AT, group->bytes, P2P_ID_SIZE) != 0)
		return P2P_FOREIGN_GROUP;
	p2p_id_of_key(public_key, &owner);
	if (p2p_id_compare(&state->node.id, &owner) != 0)
		return P2P_BAD_SIGNATURE;
	if (!p2p_verify(STATE_TAG, state->bytes, signed_length, public_key,
					state->bytes + signed_length))
		return P2P_BAD_SIGNATURE;
	return P2P_OK;
}

bool
p2p_state_is_same(const P2pNodeState *state, const P2pNodeState *sealed)
{
	uint8_t memory[P2P_STATE_MAX_SIZE];
	P2pNodeState copy = *state;
	P2pId group;
	P2pWriter w;

	memcpy(group.bytes, sealed->bytes + STATE_GROUP_AT, P2P_ID_SIZE);
	copy.counter = sealed->counter;
	copy.same_since = sealed->same_since;
	copy.report.age_s = sealed->report.age_s;
	w = state_encode(&copy, &group, memory, sizeof(memory));
	return w.length + P2P_SIGNATURE_SIZE == sealed->length &&
		   memcmp(memory, sealed->bytes, w.length) == 0;
}

P2pRenewal
p2p_renewal_of(const P2pNodeState *state)
{
	P2pRenewal renewal = {state->node, state->same_since, state->counter, state->report.age_s, {0}};

	memcpy(renewal.signature, state->bytes + state->length - P2P_SIGNATURE_SIZE,
		   P2P_SIGNATURE_SIZE);
	return renewal;
}

bool
p2p_renewal_suffices(const P2pRenewal *renewal, uint64_t known_counter)
{
	return renewal->same_since != 0 && known_counter >= renewal->same_since;
}

bool
p2p_state_renew(P2pNodeState *state, const P2pRenewal *renewal, uint8_t *memory)
{
	P2pId group;
	P2pWriter w;

	if (renewal->same_since != state->same_since || renewal->counter <= state->counter)
		return false;
	memcpy(group.bytes, state->bytes + STATE_GROUP_AT, P2P_ID_SIZE);
	state->counter = renewal->counter;
	state->report.age_s = renewal->age_s;
	w = state_encode(state, &group, memory, P2P_STATE_MAX_SIZE);
	p2p_put_bytes(&w, renewal->signature, P2P_SIGNATURE_SIZE);
	state->bytes = memory;
	state->length = w.length;
	return !w.overflow;
}

static void
put_renewal(P2pWriter *w, const P2pRenewal *renewal)
{
	p2p_put_origin(w, &renewal->node);
	p2p_put_u64(w, renewal->same_since);
	p2p_put_u64(w, renewal->counter);
	p2p_put_u32(w, renewal->age_s);
	p2p_put_bytes(w, renewal->signature, P2P_SIGNATURE_SIZE);
}

static void
get_renewal(P2pReader *r, P2pRenewal *renewal)
{
	const uint8_t *signature;

	p2p_get_origin(r, &renewal->node);
	renewal->same_since = p2p_get_u64(r);
	renewal->counter = p2p_get_u64(r);
	renewal->age_s = p2p_get_u32(r);
	signature = p2p_get_bytes(r, P2P_SIGNATURE_SIZE);
	if (!r->bad)
		memcpy(renewal->signature, signature, P2P_SIGNATURE_SIZE);
}

static void
put_suspicion(P2pWriter *w, const P2pGossipSuspicion *suspicion)
{
	p2p_put_origin(w, &suspicion->member);
	p2p_put_u64(w, suspicion->counter);
	p2p_put_varint(w, suspicion->naccusers);
	for (uint32_t i = 0; i < suspicion->naccusers; i++)
		p2p_put_origin(w, &suspicion->accusers[i]);
	p2p_put_u8(w, suspicion->asks);
	p2p_put_origin(w, &suspicion->asker);
}

static P2pStatus
get_suspicion(P2pReader *r, P2pGossipSuspicion *suspicion)
{
	P2pStatus status;

	p2p_get_origin(r, &suspicion->member);
	suspicion->counter = p2p_get_u64(r);
	status = get_count(r, P2P_SWIM_ACCUSERS, &suspicion->naccusers);
	for (uint32_t i = 0; i < suspicion->naccusers; i++)
		p2p_get_origin(r, &suspicion->accusers[i]);
	suspicion->asks = p2p_get_bool(r);
	p2p_get_origin(r, &suspicion->asker);
	return status;
}

static P2pRelays
get_relays(P2pReader *r)
{
	uint8_t relays;

	if (p2p_reader_left(r) == 0)
		return P2P_RELAYS_ALL;
	relays = p2p_get_u8(r);
	if (relays == P2P_RELAYS_SOME || relays == P2P_RELAYS_NONE)
		return (P2pRelays) relays;
	p2p_reader_fail(r);
	return P2P_RELAYS_ALL;
}

/* Write GOSSIP or GOSSIP_REPLY. */
void
p2p_put_gossip(P2pWriter *w, P2pMessageKind kind, const P2pGossip *gossip)
{
	assert(kind == P2P_MSG_GOSSIP || kind == P2P_MSG_GOSSIP_REPLY);
	if (gossip->ndigest > P2P_MAX_MEMBERS || gossip->nstates > P2P_MAX_MEMBERS ||
		gossip->nsuspicions > P2P_MAX_MEMBERS || gossip->nrenewals > P2P_MAX_MEMBERS)
	{
		w->overflow = true;
		return;
	}
	p2p_put_u8(w, (uint8_t) kind);
	p2p_put_i64(w, gossip->clock);
	p2p_put_u32(w, gossip->awaits_stored_ms);
	p2p_put_u32(w, gossip->awaits_applied_ms);
	p2p_put_u32(w, gossip->awaits_state_ms);
	p2p_put_varint(w, gossip->ndigest);
	for (uint32_t i = 0; i < gossip->ndigest; i++)
	{
		p2p_put_origin(w, &gossip->digest[i].node);
		p2p_put_u64(w, gossip->digest[i].counter);
		p2p_put_u64(w, gossip->digest[i].incarnation);
	}
	p2p_put_varint(w, gossip->nstates);
	for (uint32_t i = 0; i < gossip->nstates; i++)
		p2p_put_block(w, gossip->states[i].bytes, gossip->states[i].length);
	p2p_put_varint(w, gossip->nsuspicions);
	for (uint32_t i = 0; i < gossip->nsuspicions; i++)
		put_suspicion(w, &gossip->suspicions[i]);
	p2p_put_varint(w, gossip->nrenewals);
	for (uint32_t i = 0; i < gossip->nrenewals; i++)
		put_renewal(w, &gossip->renewals[i]);
	p2p_put_u8(w, gossip->is_brief);
	p2p_put_varint(w, gossip->applied_seq);
	p2p_put_u8(w, gossip->cannot_apply);
	p2p_put_u8(w, gossip->wants_push);
	p2p_put_block(w, gossip->events.bytes, gossip->events.length);
	p2p_put_varint(w, gossip->events_digest);
	if (gossip->relays != P2P_RELAYS_ALL)
		p2p_put_u8(w, (uint8_t) gossip->relays);
}

/* Read GOSSIP or GOSSIP_REPLY. The states point into the message and are not verified. */
P2pStatus
p2p_get_gossip(P2pReader *r, P2pGossip *gossip)
{
	P2pStatus status;

	gossip->nstates = 0;
	gossip->nsuspicions = 0;
	gossip->nrenewals = 0;
	gossip->clock = p2p_get_i64(r);
	gossip->awaits_stored_ms = p2p_get_u32(r);
	gossip->awaits_applied_ms = p2p_get_u32(r);
	gossip->awaits_state_ms = p2p_get_u32(r);
	status = get_count(r, P2P_MAX_MEMBERS, &gossip->ndigest);
	if (status != P2P_OK)
		return status;
	for (uint32_t i = 0; i < gossip->ndigest; i++)
	{
		p2p_get_origin(r, &gossip->digest[i].node);
		gossip->digest[i].counter = p2p_get_u64(r);
		gossip->digest[i].incarnation = p2p_get_u64(r);
	}
	status = get_count(r, P2P_MAX_MEMBERS, &gossip->nstates);
	if (status != P2P_OK)
		return status;
	for (uint32_t i = 0; i < gossip->nstates; i++)
	{
		P2pBlock *state = &gossip->states[i];

		state->bytes = p2p_get_block(r, P2P_STATE_MAX_SIZE, &state->length);
	}
	status = get_count(r, P2P_MAX_MEMBERS, &gossip->nsuspicions);
	for (uint32_t i = 0; i < gossip->nsuspicions && status == P2P_OK; i++)
		status = get_suspicion(r, &gossip->suspicions[i]);
	if (status == P2P_OK)
		status = get_count(r, P2P_MAX_MEMBERS, &gossip->nrenewals);
	for (uint32_t i = 0; i < gossip->nrenewals; i++)
		get_renewal(r, &gossip->renewals[i]);
	gossip->is_brief = p2p_get_bool(r);
	gossip->applied_seq = p2p_get_varint(r);
	gossip->cannot_apply = p2p_get_bool(r);
	gossip->wants_push = p2p_get_bool(r);
	gossip->events.bytes = p2p_get_block(r, P2P_EVENTS_BLOCK_SIZE, &gossip->events.length);
	gossip->events_digest = p2p_get_varint(r);
	gossip->relays = get_relays(r);
	return status == P2P_OK ? finish(r) : status;
}

/* Return an upper bound of the bytes that p2p_put_gossip writes. */
size_t
p2p_gossip_size(const P2pGossip *gossip)
{
	size_t size = P2P_GOSSIP_HEAD_SIZE + 10 + 10 + 10 + 10 + 1 + 10 + 1 + 1 + 10 + 1;

	size += 10 + gossip->events.length;
	size += (size_t) gossip->ndigest * P2P_DIGEST_ENTRY_SIZE;
	for (uint32_t i = 0; i < gossip->nstates; i++)
		size += 10 + gossip->states[i].length;
	size +=
		(size_t) gossip->nsuspicions * ((2 + P2P_SWIM_ACCUSERS) * (P2P_ID_SIZE + 4) + 8 + 10 + 1);
	size += (size_t) gossip->nrenewals * (P2P_ID_SIZE + 4 + 8 + 8 + 4 + P2P_SIGNATURE_SIZE);
	return size;
}

/* Write a PULL request. Sets w->overflow if it names more than P2P_MAX_MEMBERS origins. */
void
p2p_put_pull(P2pWriter *w, const P2pPull *pull)
{
	if (pull->nwants > P2P_MAX_MEMBERS)
	{
		w->overflow = true;
		return;
	}
	p2p_put_u8(w, P2P_MSG_PULL);
	p2p_put_u32(w, pull->wait_ms);
	p2p_put_u32(w, pull->max_bytes);
	p2p_put_u32(w, pull->max_replies);
	p2p_put_varint(w, pull->nwants);
	for (uint32_t i = 0; i < pull->nwants; i++)
	{
		const P2pPullWant *want = &pull->wants[i];

		p2p_put_origin(w, &want->origin);
		p2p_put_u64(w, want->after_seq);
		p2p_put_u32(w, want->parts);
		p2p_put_u8(w, want->from_start);
	}
	if (pull->reply_bytes == 0)
		return;
	p2p_put_u32(w, pull->reply_bytes);
	p2p_put_u8(w, pull->continues);
	for (uint32_t i = 0; i < pull->nwants; i++)
		p2p_put_varint(w, pull->wants[i].offset);
}

/* Read a PULL request. r must be positioned after the kind byte. */
P2pStatus
p2p_get_pull(P2pReader *r, P2pPull *pull)
{
	P2pStatus status;

	pull->wait_ms = p2p_get_u32(r);
	pull->max_bytes = p2p_get_u32(r);
	pull->max_replies = p2p_get_u32(r);
	status = get_count(r, P2P_MAX_MEMBERS, &pull->nwants);
	if (status != P2P_OK)
		return status;
	for (uint32_t i = 0; i < pull->nwants; i++)
	{
		P2pPullWant *want = &pull->wants[i];

		p2p_get_origin(r, &want->origin);
		want->after_seq = p2p_get_u64(r);
		want->parts = p2p_get_u32(r);
		want->from_start = p2p_get_bool(r);
		want->offset = 0;
	}
	pull->reply_bytes = 0;
	pull->continues = false;
	if (p2p_reader_left(r) == 0)
		return finish(r);
	pull->reply_bytes = p2p_get_u32(r);
	pull->continues = p2p_get_bool(r);
	for (uint32_t i = 0; i < pull->nwants && status == P2P_OK; i++)
		status = get_count(r, UINT32_MAX, &pull->wants[i].offset);
	if (status != P2P_OK)
		return status;
	return pull->reply_bytes == 0 ? P2P_CORRUPT : finish(r);
}

/* Write the start of PULL_REPLY; p2p_put_block adds each batch. */
void
p2p_put_pull_reply_start(P2pWriter *w)
{
	p2p_put_u8(w, P2P_MSG_PULL_REPLY);
}

/* Read the next batch of PULL_REPLY. It points into the message. */
P2pStatus
p2p_pull_reply_next(P2pReader *r, P2pBlock *batch)
{
	batch->bytes = NULL;
	batch->length = 0;
	if (r->bad)
		return P2P_CORRUPT;
	if (p2p_reader_left(r) == 0)
		return P2P_END;
	batch->bytes =
		p2p_get_block(r, (size_t) P2P_BATCH_MAX_HEADER + P2P_BATCH_MAX_BODY, &batch->length);
	if (!r->bad && batch->length == 0)
		p2p_reader_fail(r);
	return r->bad ? P2P_CORRUPT : P2P_OK;
}

void
p2p_put_fragment(P2pWriter *w, const P2pFragment *fragment)
{
	p2p_put_varint(w, FRAGMENT_HEADER_SIZE + fragment->bytes.length);
	p2p_put_bytes(w, FRAGMENT_MAGIC, FRAGMENT_MAGIC_SIZE);
	p2p_put_origin(w, &fragment->origin);
	p2p_put_u64(w, fragment->span.first_seq);
	p2p_put_u64(w, fragment->span.last_seq);
	p2p_put_u32(w, fragment->span.part);
	p2p_put_u8(w, fragment->span.partial);
	p2p_put_u8(w, fragment->span.final);
	p2p_put_u32(w, fragment->batch_length);
	p2p_put_u32(w, fragment->offset);
	p2p_put_bytes(w, fragment->bytes.bytes, fragment->bytes.length);
}

bool
p2p_is_fragment(const P2pBlock *block)
{
	return block->length >= FRAGMENT_MAGIC_SIZE &&
		   memcmp(block->bytes, FRAGMENT_MAGIC, FRAGMENT_MAGIC_SIZE) == 0;
}

P2pStatus
p2p_get_fragment(const P2pBlock *block, P2pFragment *fragment)
{
	P2pReader r;

	if (!p2p_is_fragment(block) || block->length <= FRAGMENT_HEADER_SIZE)
		return P2P_CORRUPT;
	p2p_reader_init(&r, block->bytes + FRAGMENT_MAGIC_SIZE, block->length - FRAGMENT_MAGIC_SIZE);
	p2p_get_origin(&r, &fragment->origin);
	fragment->span.first_seq = p2p_get_u64(&r);
	fragment->span.last_seq = p2p_get_u64(&r);
	fragment->span.part = p2p_get_u32(&r);
	fragment->span.partial = p2p_get_bool(&r);
	fragment->span.final = p2p_get_bool(&r);
	fragment->batch_length = p2p_get_u32(&r);
	fragment->offset = p2p_get_u32(&r);
	fragment->bytes.length = p2p_reader_left(&r);
	fragment->bytes.bytes = p2p_get_bytes(&r, fragment->bytes.length);
	if (fragment->batch_length > P2P_BATCH_MAX_HEADER + P2P_BATCH_MAX_BODY)
		return P2P_TOO_LARGE;
	if ((uint64_t) fragment->offset + fragment->bytes.length > fragment->batch_length)
		return P2P_CORRUPT;
	return finish(&r);
}

void
p2p_put_push(P2pWriter *w, const P2pPush *push)
{
	p2p_put_u8(w, P2P_MSG_PUSH);
	p2p_put_u64(w, push->incarnation);
	p2p_put_bytes(w, push->batches.bytes, push->batches.length);
}

P2pStatus
p2p_get_push(P2pReader *r, P2pPush *push)
{
	push->incarnation = p2p_get_u64(r);
	push->batches.length = p2p_reader_left(r);
	push->batches.bytes = p2p_get_bytes(r, push->batches.length);
	return finish(r);
}

void
p2p_put_acks(P2pWriter *w, const P2pAcks *acks)
{
	p2p_put_u8(w, P2P_MSG_ACKS);
	p2p_put_u64(w, acks->incarnation);
	p2p_put_u64(w, acks->counter);
	p2p_put_u64(w, acks->stored_seq);
	p2p_put_u64(w, acks->applied_seq);
	p2p_put_i64(w, acks->yields_to);
}

P2pStatus
p2p_get_acks(P2pReader *r, P2pAcks *acks)
{
	acks->incarnation = p2p_get_u64(r);
	acks->counter = p2p_get_u64(r);
	acks->stored_seq = p2p_get_u64(r);
	acks->applied_seq = p2p_get_u64(r);
	acks->yields_to = p2p_get_i64(r);
	return finish(r);
}

/* Write JOIN_CHECK or JOIN. */
void
p2p_put_join(P2pWriter *w, P2pMessageKind kind, const P2pJoin *join)
{
	assert(kind == P2P_MSG_JOIN_CHECK || kind == P2P_MSG_JOIN);
	p2p_put_u8(w, (uint8_t) kind);
	p2p_put_bytes(w, join->secret, P2P_SECRET_SIZE);
	p2p_put_text_field(w, join->name, sizeof(join->name));
	p2p_put_text_field(w, join->dsn, sizeof(join->dsn));
	p2p_put_u32(w, join->server_version);
	p2p_put_text_field(w, join->encoding, sizeof(join->encoding));
}

/* Read JOIN_CHECK or JOIN. */
P2pStatus
p2p_get_join(P2pReader *r, P2pJoin *join)
{
	p2p_get_raw(r, join->secret, P2P_SECRET_SIZE);
	p2p_get_text(r, join->name, sizeof(join->name));
	p2p_get_text(r, join->dsn, sizeof(join->dsn));
	join->server_version = p2p_get_u32(r);
	p2p_get_text(r, join->encoding, sizeof(join->encoding));
	return finish(r);
}

/* Write JOIN_REPLY. */
void
p2p_put_join_reply(P2pWriter *w, const P2pJoinReply *reply)
{
	p2p_put_u8(w, P2P_MSG_JOIN_REPLY);
	p2p_put_text_field(w, reply->group_name, sizeof(reply->group_name));
	p2p_put_origin(w, &reply->sponsor);
	p2p_put_text_field(w, reply->sponsor_name, sizeof(reply->sponsor_name));
	p2p_put_u64(w, reply->admission_seq);
}

/* Read JOIN_REPLY. */
P2pStatus
p2p_get_join_reply(P2pReader *r, P2pJoinReply *reply)
{
	p2p_get_text(r, reply->group_name, sizeof(reply->group_name));
	p2p_get_origin(r, &reply->sponsor);
	p2p_get_text(r, reply->sponsor_name, sizeof(reply->sponsor_name));
	reply->admission_seq = p2p_get_u64(r);
	return finish(r);
}

void
p2p_put_rejoin(P2pWriter *w, const P2pRejoin *rejoin)
{
	p2p_put_u8(w, P2P_MSG_REJOIN);
	p2p_put_u64(w, rejoin->incarnation);
	p2p_put_bytes(w, rejoin->secret_hash, P2P_HASH_SIZE);
	p2p_put_u64(w, rejoin->requester);
	p2p_put_u8(w, (uint8_t) (rejoin->only_asks | rejoin->is_automatic << 1));
}

P2pStatus
p2p_get_rejoin(P2pReader *r, P2pRejoin *rejoin)
{
	uint8_t flags;

	rejoin->incarnation = p2p_get_u64(r);
	p2p_get_raw(r, rejoin->secret_hash, P2P_HASH_SIZE);
	rejoin->requester = p2p_get_u64(r);
	flags = p2p_get_u8(r);
	rejoin->only_asks = (flags & 1) != 0;
	rejoin->is_automatic = (flags & 2) != 0;
	return flags > 3 ? P2P_CORRUPT : finish(r);
}

void
p2p_put_membership_start(P2pWriter *w, const P2pId *group, uint8_t change, const P2pOrigin *subject)
{
	p2p_put_id(w, group);
	p2p_put_u8(w, change);
	p2p_put_origin(w, subject);
}

bool
p2p_get_evicted(P2pReader *r, const P2pId *group, const P2pOrigin *subject,
				const uint8_t key[P2P_PUBLIC_KEY_SIZE])
{
	size_t length = p2p_reader_left(r);
	const uint8_t *row = p2p_get_bytes(r, length);
	uint8_t start[2 * P2P_ID_SIZE + 5];
	P2pWriter w;

	if (length < sizeof(start) + P2P_SIGNATURE_SIZE)
		return false;
	length -= P2P_SIGNATURE_SIZE;
	p2p_writer_init(&w, start, sizeof(start));
	p2p_put_membership_start(&w, group, P2P_MEMBERSHIP_FREEZE, subject);
	return memcmp(row, start, sizeof(start)) == 0 &&
		   p2p_verify(P2P_MEMBERSHIP_TAG, row, length, key, row + length);
}

/* Write ERROR. If the text is too long, truncate it, but never within a UTF-8 character. */
void
p2p_put_error(P2pWriter *w, P2pErrorCode code, const char *text)
{
	size_t length = strlen(text);

	if (length > P2P_TEXT_SIZE - 1)
	{
		length = P2P_TEXT_SIZE - 1;
		while (length > 0 && ((uint8_t) text[length] & 0xc0) == 0x80)
			length--;
	}
	p2p_put_u8(w, P2P_MSG_ERROR);
	p2p_put_u16(w, (uint16_t) code);
	p2p_put_block(w, text, length);
}

/* Write an ERROR that concerns the change log of one origin only. */
void
p2p_put_origin_error(P2pWriter *w, P2pErrorCode code, const char *text, const P2pOrigin *origin)
{
	p2p_put_error(w, code, text);
	p2p_put_origin(w, origin);
}

/* Read an ERROR message, which may name an origin. An unknown code becomes P2P_ERROR_INTERNAL. */
P2pStatus
p2p_get_origin_error(P2pReader *r, P2pError *error)
{
	uint16_t number = p2p_get_u16(r);

	error->code = P2P_ERROR_INTERNAL;
	if (number >= P2P_ERROR_UNKNOWN_NODE && number <= P2P_ERROR_RESTORED)
		error->code = (P2pErrorCode) number;
	p2p_get_text(r, error->text, P2P_TEXT_SIZE);
	error->has_origin = p2p_reader_left(r) > 0;
	if (error->has_origin)
		p2p_get_origin(r, &error->origin);
	return finish(r);
}

/*
 * Read only the code and the text of an ERROR message. Use this for requests that concern no
 * origin.
 */
P2pStatus
p2p_get_error(P2pReader *r, P2pErrorCode *code, char text[P2P_TEXT_SIZE])
{
	P2pError error = {0};
	P2pStatus status = p2p_get_origin_error(r, &error);

	*code = error.code;
	memcpy(text, error.text, P2P_TEXT_SIZE);
	return status;
}
