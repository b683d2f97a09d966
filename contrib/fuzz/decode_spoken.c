/*
 * decode_spoken.c
 *	  Decoders of what peers send, before and inside of a session, and of what
 *	  users paste (invites, tokens).
 */
#include <stdlib.h>
#include <string.h>

#include "p2p_hubs.h"
#include "p2p_body.h"
#include "p2p_dictionary.h"
#include "p2p_message.h"
#include "p2p_session.h"
#include "p2p_token.h"

#include "decoders.h"

static const P2pId group = {{0x47}};
static const uint8_t seed[P2P_SEED_SIZE] = {7};

/* Read back what w holds, behind its kind byte. */
static P2pReader
behind_kind(const P2pWriter *w)
{
	P2pReader r;

	FUZZ_REQUIRE(!w->overflow);
	p2p_reader_init(&r, w->data, w->length);
	(void) p2p_get_u8(&r);
	return r;
}

void
fuzz_hello(const uint8_t *bytes, size_t length)
{
	static P2pSession session;
	P2pWriter w = fuzz_writer();

	if (p2p_session_accept(&session, &p2p_versions, &group, fuzz_public_key, fuzz_secret_key, seed,
						   bytes, length, &w) == P2P_OK)
		FUZZ_REQUIRE(!w.overflow && w.length <= P2P_WELCOME_MAX_SIZE &&
					 session.state == P2P_SESSION_WELCOME_SENT);
	p2p_session_end(&session);
}

/* Nobody but the peer may answer, and none of the inputs is by it in this very session. */
void
fuzz_welcome(const uint8_t *bytes, size_t length)
{
	static P2pSession session;
	char text[P2P_REFUSAL_MAX_TEXT];
	P2pId peer;
	P2pWriter w = fuzz_writer();

	p2p_id_of_key(fuzz_peer_public_key, &peer);
	p2p_session_connect(&session, &p2p_versions, &group, &peer, fuzz_public_key, fuzz_secret_key,
						seed, &w);
	if (p2p_session_refusal(bytes, length, text))
		FUZZ_REQUIRE(memchr(text, '\0', sizeof(text)) != NULL);
	if (p2p_session_welcome(&session, bytes, length) == P2P_OK)
		FUZZ_REQUIRE(session.state == P2P_SESSION_OPEN);
	p2p_session_end(&session);
}

/* A server that has sent its WELCOME: whatever comes now is no frame of the client's. */
void
fuzz_frame(const uint8_t *bytes, size_t length)
{
	static P2pSession client;
	static P2pSession server;
	static P2pSession server_ready;
	static bool ready = false;
	static uint8_t plain[FUZZ_MAX_INPUT];
	size_t plain_length;

	if (length > sizeof(plain))
		return;
	if (!ready)
	{
		uint8_t hello[P2P_HELLO_MAX_SIZE];
		uint8_t welcome[P2P_WELCOME_MAX_SIZE];
		P2pWriter h;
		P2pWriter w;
		P2pId id;

		p2p_id_of_key(fuzz_public_key, &id);
		p2p_writer_init(&h, hello, sizeof(hello));
		p2p_session_connect(&client, &p2p_versions, &group, &id, fuzz_peer_public_key,
							fuzz_peer_secret_key, seed, &h);
		p2p_writer_init(&w, welcome, sizeof(welcome));
		FUZZ_REQUIRE(p2p_session_accept(&server_ready, &p2p_versions, &group, fuzz_public_key,
										fuzz_secret_key, seed, hello, h.length, &w) == P2P_OK);
		ready = true;
	}
	server = server_ready;
	if (p2p_session_unseal(&server, bytes, length, plain, &plain_length) == P2P_OK)
		FUZZ_REQUIRE(plain_length <= length && server.state == P2P_SESSION_OPEN);
	else
		FUZZ_REQUIRE(server.state == P2P_SESSION_FAILED);
}

void
fuzz_state(const uint8_t *bytes, size_t length)
{
	static P2pNodeState state;

	if (p2p_state_parse(bytes, length, &state) != P2P_OK)
		return;
	FUZZ_REQUIRE(state.bytes == bytes && state.length == length);
	if (p2p_state_verify(&state, &group, fuzz_peer_public_key) == P2P_OK)
	{
		static uint8_t again[P2P_STATE_MAX_SIZE];

		FUZZ_REQUIRE(p2p_state_seal(&state, &group, fuzz_peer_secret_key, again, sizeof(again)) ==
					 P2P_OK);
		FUZZ_REQUIRE(state.length == length && memcmp(again, bytes, length) == 0);
	}
}

/* What a member has found wrong with itself; a part of its state. */
void
fuzz_report(const uint8_t *bytes, size_t length)
{
	static P2pReport report;
	static uint8_t again[P2P_REPORT_MAX_SIZE];
	P2pReader r;
	P2pWriter w;

	p2p_reader_init(&r, bytes, length);
	p2p_get_report(&r, &report);
	if (r.bad)
		return;
	FUZZ_REQUIRE(report.n <= P2P_MAX_FINDINGS);
	p2p_writer_init(&w, again, sizeof(again));
	p2p_put_report(&w, &report);
	FUZZ_REQUIRE(!w.overflow && w.length == r.pos && memcmp(again, bytes, w.length) == 0);
}

void
fuzz_gossip(const uint8_t *bytes, size_t length)
{
	static P2pGossip gossip;
	static P2pGossip again;
	P2pReader r;
	P2pWriter w = fuzz_writer();

	p2p_reader_init(&r, bytes, length);
	if (p2p_get_gossip(&r, &gossip) != P2P_OK)
		return;
	p2p_put_gossip(&w, P2P_MSG_GOSSIP, &gossip);
	FUZZ_REQUIRE(w.length <= p2p_gossip_size(&gossip));
	r = behind_kind(&w);
	FUZZ_REQUIRE(p2p_get_gossip(&r, &again) == P2P_OK);
	FUZZ_REQUIRE(again.clock == gossip.clock && again.awaits_stored_ms == gossip.awaits_stored_ms &&
				 again.awaits_applied_ms == gossip.awaits_applied_ms &&
				 again.awaits_state_ms == gossip.awaits_state_ms &&
				 again.ndigest == gossip.ndigest && again.nstates == gossip.nstates &&
				 again.nsuspicions == gossip.nsuspicions && again.nrenewals == gossip.nrenewals &&
				 again.is_brief == gossip.is_brief);
	FUZZ_REQUIRE(again.events.length == gossip.events.length &&
				 again.events_digest == gossip.events_digest);
	for (uint32_t i = 0; i < gossip.ndigest; i++)
		FUZZ_REQUIRE(again.digest[i].counter == gossip.digest[i].counter &&
					 again.digest[i].incarnation == gossip.digest[i].incarnation &&
					 p2p_origin_equal(&again.digest[i].node, &gossip.digest[i].node));
	for (uint32_t i = 0; i < gossip.nstates; i++)
		FUZZ_REQUIRE(
			again.states[i].length == gossip.states[i].length &&
			memcmp(again.states[i].bytes, gossip.states[i].bytes, again.states[i].length) == 0);
}

void
fuzz_pull(const uint8_t *bytes, size_t length)
{
	static P2pPull pull;
	static P2pPull again;
	P2pReader r;
	P2pWriter w = fuzz_writer();

	p2p_reader_init(&r, bytes, length);
	if (p2p_get_pull(&r, &pull) != P2P_OK)
		return;
	p2p_put_pull(&w, &pull);
	FUZZ_REQUIRE(w.length <= P2P_PULL_MAX_SIZE);
	r = behind_kind(&w);
	FUZZ_REQUIRE(p2p_get_pull(&r, &again) == P2P_OK);
	FUZZ_REQUIRE(again.wait_ms == pull.wait_ms && again.max_bytes == pull.max_bytes &&
				 again.max_replies == pull.max_replies && again.nwants == pull.nwants &&
				 again.reply_bytes == pull.reply_bytes && again.continues == pull.continues);
	for (uint32_t i = 0; i < pull.nwants; i++)
		FUZZ_REQUIRE(p2p_origin_equal(&again.wants[i].origin, &pull.wants[i].origin) &&
					 again.wants[i].after_seq == pull.wants[i].after_seq &&
					 again.wants[i].parts == pull.wants[i].parts &&
					 again.wants[i].from_start == pull.wants[i].from_start &&
					 again.wants[i].offset == pull.wants[i].offset);
}

/* A fragment lies within its batch, and has only one encoding. */
static void
fragment_try(const P2pBlock *block)
{
	P2pFragment fragment;
	P2pWriter w = fuzz_writer();

	if (p2p_get_fragment(block, &fragment) != P2P_OK)
		return;
	FUZZ_REQUIRE(fragment.bytes.length > 0 && fragment.offset < fragment.batch_length &&
				 fragment.bytes.length <= fragment.batch_length - fragment.offset);
	p2p_put_fragment(&w, &fragment);
	FUZZ_REQUIRE(!w.overflow && w.length <= fragment.bytes.length + P2P_FRAGMENT_OVERHEAD &&
				 w.length > block->length &&
				 memcmp(w.data + w.length - block->length, block->bytes, block->length) == 0);
}

/* The dictionary stays, so that its areas become full. */
static void
dictionary_try(const uint8_t *batches, size_t length)
{
	static P2pDictionary dictionary;
	static void *memory = NULL;
	uint8_t *message = malloc(length + 1);

	if (memory == NULL)
		memory = malloc(p2p_body_reader_memory());
	FUZZ_REQUIRE(memory != NULL && message != NULL);
	message[0] = P2P_MSG_PULL_REPLY;
	if (length > 0)
		memcpy(message + 1, batches, length);
	p2p_dictionary_learn(&dictionary, message, length + 1, memory);
	FUZZ_REQUIRE(p2p_dictionary_length(&dictionary) <= sizeof(dictionary.bytes));
	free(message);
}

void
fuzz_pull_reply(const uint8_t *bytes, size_t length)
{
	P2pReader r;
	P2pBlock batch;
	size_t batches = 0;

	p2p_reader_init(&r, bytes, length);
	while (p2p_pull_reply_next(&r, &batch) == P2P_OK)
	{
		FUZZ_REQUIRE(++batches <= length);
		FUZZ_REQUIRE(batch.length == 0 ||
					 (batch.bytes >= bytes && batch.bytes + batch.length <= bytes + length));
		fragment_try(&batch);
	}
	dictionary_try(bytes, length);
}

void
fuzz_join(const uint8_t *bytes, size_t length)
{
	static P2pJoin join;
	static P2pJoin again;
	P2pReader r;
	P2pWriter w = fuzz_writer();

	p2p_reader_init(&r, bytes, length);
	if (p2p_get_join(&r, &join) != P2P_OK)
		return;
	p2p_put_join(&w, P2P_MSG_JOIN, &join);
	FUZZ_REQUIRE(w.length <= P2P_JOIN_MAX_SIZE);
	r = behind_kind(&w);
	FUZZ_REQUIRE(p2p_get_join(&r, &again) == P2P_OK);
	FUZZ_REQUIRE(memcmp(again.secret, join.secret, sizeof(join.secret)) == 0 &&
				 strcmp(again.name, join.name) == 0 && strcmp(again.dsn, join.dsn) == 0 &&
				 again.server_version == join.server_version &&
				 strcmp(again.encoding, join.encoding) == 0);
}

void
fuzz_join_reply(const uint8_t *bytes, size_t length)
{
	static P2pJoinReply reply;
	static P2pJoinReply again;
	P2pReader r;
	P2pWriter w = fuzz_writer();

	p2p_reader_init(&r, bytes, length);
	if (p2p_get_join_reply(&r, &reply) != P2P_OK)
		return;
	p2p_put_join_reply(&w, &reply);
	r = behind_kind(&w);
	FUZZ_REQUIRE(p2p_get_join_reply(&r, &again) == P2P_OK);
	FUZZ_REQUIRE(strcmp(again.group_name, reply.group_name) == 0 &&
				 strcmp(again.sponsor_name, reply.sponsor_name) == 0 &&
				 p2p_origin_equal(&again.sponsor, &reply.sponsor) &&
				 again.admission_seq == reply.admission_seq);
}

void
fuzz_error(const uint8_t *bytes, size_t length)
{
	P2pErrorCode code;
	char text[P2P_TEXT_SIZE];
	P2pError error;
	P2pReader r;

	p2p_reader_init(&r, bytes, length);
	if (p2p_get_origin_error(&r, &error) == P2P_OK)
		FUZZ_REQUIRE(memchr(error.text, '\0', sizeof(error.text)) != NULL);
	p2p_reader_init(&r, bytes, length);
	if (p2p_get_error(&r, &code, text) == P2P_OK)
		FUZZ_REQUIRE(memchr(text, '\0', sizeof(text)) != NULL);
}

/* Return whether the printable ASCII characters of `pasted` are those of `text`. */
static bool
is_pasted_form(const char *pasted, const char *text)
{
	for (; *pasted != '\0'; pasted++)
	{
		if (*pasted > ' ' && *pasted <= '~' && *pasted != *text++)
			return false;
	}
	return *text == '\0';
}

/* An invite, a consistency token or a dsn, as a user pastes it. */
void
fuzz_text(const uint8_t *bytes, size_t length)
{
	static char text[FUZZ_MAX_INPUT + 1];
	static char again[P2P_TOKEN_TEXT_SIZE];
	static P2pInvite invite;
	static P2pVector vector;
	static P2pSplitDsn split;
	P2pId id;

	if (length > FUZZ_MAX_INPUT)
		return;
	memcpy(text, bytes, length);
	text[length] = '\0';
	if (p2p_dsn_split(text, &split))
		FUZZ_REQUIRE(split.is_spoke || strcmp(split.conninfo, text) == 0);
	if (p2p_id_from_text(text, &id))
		FUZZ_REQUIRE(strlen(text) == 2 * P2P_ID_SIZE);
	if (p2p_invite_from_text(text, &invite) == P2P_OK)
		FUZZ_REQUIRE(p2p_invite_to_text(&invite, again, sizeof(again)) == P2P_OK &&
					 is_pasted_form(text, again));
	if (p2p_token_from_text(text, &id, &vector) == P2P_OK)
		FUZZ_REQUIRE(p2p_token_to_text(&id, &vector, again, sizeof(again)) == P2P_OK &&
					 is_pasted_form(text, again));
}
