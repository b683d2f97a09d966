/*
 * decode_message.c
 *	  Every kind of message within a session. The first byte of an input is the kind.
 *
 * A message has exactly one encoding, so what is accepted must be written again with the same
 * bytes. The kinds that have a target of their own (decode_spoken.c) are passed on to that.
 */
#include <string.h>

#include "p2p_vote_message.h"
#include "p2p_compare.h"
#include "p2p_copy.h"
#include "p2p_delta.h"
#include "p2p_feed_report.h"
#include "p2p_fetch.h"
#include "p2p_lock_message.h"
#include "p2p_message.h"

#include "decoders.h"

/* Read a message with get(). If it is accepted, put() must give the same bytes, at most max. */
#define ROUND_TRIP(Type, get, put, max) \
	do \
	{ \
		static Type message; \
		P2pReader r = fuzz_reader(bytes, length); \
		P2pWriter w = fuzz_writer(); \
\
		if (get(&r, &message) != P2P_OK) \
			break; \
		put(&w, &message); \
		FUZZ_REQUIRE(!w.overflow && w.length == length + 1 && w.length <= (max)); \
		FUZZ_REQUIRE(w.data[0] == kind && memcmp(w.data + 1, bytes, length) == 0); \
	} while (0)

/* The rest of COPY_REPLY is a part of an answer: decode_answer.c. */
static void
copy_reply(const uint8_t *bytes, size_t length)
{
	P2pReader r = fuzz_reader(bytes, length);
	bool last;

	if (p2p_get_copy_reply(&r, &last) == P2P_OK)
		FUZZ_REQUIRE(bytes[0] == last && p2p_reader_left(&r) == length - 1);
}

/* The requests in SEVERAL neither nest nor change the transaction. */
static void
copy_of_several(const uint8_t *bytes, size_t length)
{
	static P2pCopy copy;
	P2pReader r = fuzz_reader(bytes, length);

	while (p2p_get_copy_of_several(&r, &copy) == P2P_OK)
		FUZZ_REQUIRE(copy.what > P2P_COPY_END && copy.what != P2P_COPY_SEVERAL);
}

/* Only the seed was signed: any other proof of an eviction is forged. */
static void
evicted(const uint8_t *bytes, size_t length)
{
	P2pReader r = fuzz_reader(bytes, length);
	P2pWriter w = fuzz_writer();

	if (!p2p_get_evicted(&r, &(P2pId) {{0x47}}, &(P2pOrigin) {{{1}}, 1}, fuzz_peer_public_key))
		return;
	fuzz_put_evicted(&w);
	FUZZ_REQUIRE(w.length == length + 1 && memcmp(w.data + 1, bytes, length) == 0);
}

void
fuzz_put_evicted(P2pWriter *w)
{
	uint8_t signature[P2P_SIGNATURE_SIZE];

	p2p_put_u8(w, P2P_MSG_EVICTED);
	p2p_put_membership_start(w, &(P2pId) {{0x47}}, P2P_MEMBERSHIP_FREEZE, &(P2pOrigin) {{{1}}, 1});
	p2p_put_text(w, "the rest of the row");
	p2p_sign(P2P_MEMBERSHIP_TAG, w->data + 1, w->length - 1, fuzz_peer_secret_key, signature);
	p2p_put_bytes(w, signature, sizeof(signature));
}

/* Use what an accepted request points to, as the server does. */
static void
put_fetch(P2pWriter *w, const P2pFetch *fetch)
{
	P2pReader kept = fuzz_reader(fetch->kept.bytes, fetch->kept.length);

	FUZZ_REQUIRE(p2p_fetch_keeps(fetch, p2p_get_u32(&kept)) == (fetch->kept.length > 0));
	p2p_put_fetch(w, fetch);
}

/* Read a DELTA twice in one session, so that the second finds the bases of the first. */
static void
delta_read(const uint8_t *bytes, size_t length)
{
	static P2pDeltaBases bases;
	static uint8_t message[P2P_DELTA_MAX_LENGTH];

	p2p_delta_begin(&bases);
	for (int i = 0; i < 2; i++)
	{
		P2pReader r = fuzz_reader(bytes, length);
		size_t restored = p2p_get_delta_length(&r);

		if (p2p_get_delta(&r, &bases, message + sizeof(message) - restored, restored) != P2P_OK)
			return;
		if (restored <= FUZZ_MAX_INPUT)
			fuzz_gossip(message + sizeof(message) - restored + 1, restored - 1);
	}
}

static void
lock_envelopes(const uint8_t *bytes, size_t length)
{
	P2pReader r = fuzz_reader(bytes, length);

	while (p2p_reader_left(&r) > 0)
	{
		const uint8_t *begin = bytes + r.pos;
		P2pWriter w = fuzz_writer();
		P2pLockEnvelope envelope;

		p2p_get_lock_envelope(&r, &envelope);
		if (r.bad)
			return;
		p2p_put_lock_envelope(&w, &envelope);
		FUZZ_REQUIRE(w.length <= P2P_LOCK_MESSAGE_MAX_SIZE && begin + w.length == bytes + r.pos);
		FUZZ_REQUIRE(memcmp(w.data, begin, w.length) == 0);
	}
}

static void
feed_reports(const uint8_t *bytes, size_t length)
{
	P2pReader r = fuzz_reader(bytes, length);

	while (p2p_reader_left(&r) > 0)
	{
		const uint8_t *begin = bytes + r.pos;
		P2pWriter w = fuzz_writer();
		P2pFeedReport report;

		p2p_get_feed_report(&r, &report);
		if (r.bad)
			return;
		p2p_put_feed_report(&w, &report);
		FUZZ_REQUIRE(begin + w.length == bytes + r.pos && memcmp(w.data, begin, w.length) == 0);
	}
}

void
fuzz_message(const uint8_t *bytes, size_t length)
{
	P2pMessageKind kind;

	if (length-- == 0)
		return;
	kind = *bytes++;
	/* no default, so that the compiler reports a new kind */
	switch (kind)
	{
		case P2P_MSG_GOSSIP:
		case P2P_MSG_GOSSIP_REPLY:
			fuzz_gossip(bytes, length);
			break;
		case P2P_MSG_DELTA:
			delta_read(bytes, length);
			break;
		case P2P_MSG_PULL:
			ROUND_TRIP(P2pPull, p2p_get_pull, p2p_put_pull, P2P_PULL_MAX_SIZE);
			break;
		case P2P_MSG_PACKED: /* LZ4 decodes it, and the dictionary reads the result */
		case P2P_MSG_PULL_REPLY:
			fuzz_pull_reply(bytes, length);
			break;
		case P2P_MSG_PUSH:
			ROUND_TRIP(P2pPush, p2p_get_push, p2p_put_push, SIZE_MAX);
			break;
		case P2P_MSG_JOIN_CHECK:
		case P2P_MSG_JOIN:
			fuzz_join(bytes, length);
			break;
		case P2P_MSG_JOIN_REPLY:
			fuzz_join_reply(bytes, length);
			break;
		case P2P_MSG_ERROR:
			fuzz_error(bytes, length);
			break;
		case P2P_MSG_COPY:
			ROUND_TRIP(P2pCopy, p2p_get_copy, p2p_put_copy, P2P_COPY_MAX_SEVERAL);
			copy_of_several(bytes, length);
			break;
		case P2P_MSG_COPY_REPLY:
			copy_reply(bytes, length);
			break;
		case P2P_MSG_COMPARE:
			ROUND_TRIP(P2pCompare, p2p_get_compare, p2p_put_compare, P2P_COMPARE_MAX_SIZE);
			break;
		case P2P_MSG_EVICTED:
			evicted(bytes, length);
			break;
		case P2P_MSG_REJOIN:
			ROUND_TRIP(P2pRejoin, p2p_get_rejoin, p2p_put_rejoin, P2P_REJOIN_SIZE);
			break;
		case P2P_MSG_VOTE:
			ROUND_TRIP(P2pVoteMessage, p2p_get_vote_message, p2p_put_vote_message,
					   P2P_VOTE_MESSAGE_MAX_SIZE);
			break;
		case P2P_MSG_ACKS:
			ROUND_TRIP(P2pAcks, p2p_get_acks, p2p_put_acks, P2P_ACKS_SIZE);
			break;
		case P2P_MSG_TUNNEL: /* one integer */
			break;
		case P2P_MSG_LOCKS:
			lock_envelopes(bytes, length);
			break;
		case P2P_MSG_FEEDS:
			feed_reports(bytes, length);
			break;
		case P2P_MSG_FETCH:
			ROUND_TRIP(P2pFetch, p2p_get_fetch, put_fetch, SIZE_MAX);
			break;
	}
}
