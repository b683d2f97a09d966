/*
 * seeds.c
 *	  Write well-formed inputs for every decoder: where fuzzing begins.
 *
 *	  seeds FOLDER		FOLDER/<decoder>/seed-<n>; the folders are made
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <lz4.h>

#include "p2p_vote_message.h"
#include "p2p_answer.h"
#include "p2p_body.h"
#include "p2p_compare.h"
#include "p2p_copy.h"
#include "p2p_delta.h"
#include "p2p_event.h"
#include "p2p_feed.h"
#include "p2p_fetch.h"
#include "p2p_image.h"
#include "p2p_label.h"
#include "p2p_logrec.h"
#include "p2p_message.h"
#include "p2p_session.h"
#include "p2p_token.h"

#include "decoders.h"

static const P2pId group = {{0x47}};
static const uint8_t seed[P2P_SEED_SIZE] = {7};
static const char *folder;
static uint8_t memory[FUZZ_MAX_INPUT];

/* Write one input of a decoder. */
static void
put(const char *decoder, int number, const void *bytes, size_t length)
{
	char path[4096];
	FILE *file;

	snprintf(path, sizeof(path), "%s/%s", folder, decoder);
	(void) mkdir(path, 0777);
	snprintf(path, sizeof(path), "%s/%s/seed-%d", folder, decoder, number);
	file = fopen(path, "wb");
	FUZZ_REQUIRE(file != NULL);
	FUZZ_REQUIRE(fwrite(bytes, 1, length, file) == length);
	FUZZ_REQUIRE(fclose(file) == 0);
}

static P2pWriter
start(void)
{
	P2pWriter w;

	p2p_writer_init(&w, memory, sizeof(memory));
	return w;
}

/* Write what w holds from `from` on: decoders of messages get no kind byte. */
static void
put_writer(const char *decoder, int number, const P2pWriter *w, size_t from)
{
	FUZZ_REQUIRE(!w->overflow);
	put(decoder, number, w->data + from, w->length - from);
}

/* Write the message in w as an input of "message", and empty w. */
static void
put_message(P2pWriter *w)
{
	static int number = 0;

	put_writer("message", number++, w, 0);
	*w = start();
}

/* Write the GOSSIP in w as a DELTA, the first of its session. */
static void
put_delta(const P2pWriter *w)
{
	static P2pDeltaBases bases;
	static uint8_t bytes[FUZZ_MAX_INPUT];
	P2pWriter delta;

	p2p_writer_init(&delta, bytes, sizeof(bytes));
	p2p_put_delta(&delta, &bases, w->data, w->length);
	put_message(&delta);
}

static void
fill_vector(P2pVector *v, uint32_t n)
{
	p2p_vector_clear(v);
	for (uint32_t i = 0; i < n; i++)
		FUZZ_REQUIRE(p2p_vector_set(v, &(P2pOrigin) {{{(uint8_t) (i + 1)}}, 1}, 1000 * i + 1));
}

static void
seed_vectors(void)
{
	static P2pVector v;
	static P2pPosition position = {
		.lsn = 77, .seq = 5, .stamp = 123456, .floor = -1, .protocol = 1};

	for (int n = 0; n < 3; n++)
	{
		P2pWriter w = start();

		fill_vector(&v, (uint32_t) n * n * 8);
		p2p_put_vector(&w, &v);
		put_writer("vector", n, &w, 0);
		w = start();
		position.vector = v;
		p2p_put_position(&w, &position);
		put_writer("position", n, &w, 0);
	}
}

/* One transaction of every kind of item; deps are n origins. */
static size_t
make_body(uint8_t *out, size_t capacity, const P2pVector *deps)
{
	static P2pVector later;
	P2pColumn columns[2] = {{"id", "pg_catalog.int4", P2P_COLUMN_KEY}, {"t", "pg_catalog.text", 0}};
	P2pRelation relation = {0, "public", "t", 2, columns, "owner"};
	P2pBegin begin = {5, 1000, 999, 700};
	P2pValue id = {P2P_VALUE_BINARY, (const uint8_t *) "\0\0\0\1", 4};
	P2pValue text = {P2P_VALUE_TEXT, (const uint8_t *) "hello", 5};
	P2pValue null = {P2P_VALUE_NULL, NULL, 0};
	P2pValue absent = {P2P_VALUE_ABSENT, NULL, 0};
	P2pValue unchanged = {P2P_VALUE_UNCHANGED, NULL, 0};
	uint32_t relno = 0;
	P2pWriter w;

	later = *deps;
	if (later.count > 0)
		later.entries[0].seq++;
	p2p_writer_init(&w, out, capacity);
	p2p_body_put_relation(&w, &relation);
	p2p_body_put_begin(&w, &begin, deps, deps);
	p2p_body_put_insert(&w, 0);
	p2p_body_put_value(&w, &id);
	p2p_body_put_value(&w, &text);
	p2p_body_put_update(&w, 0, true);
	p2p_body_put_value(&w, &id);
	p2p_body_put_value(&w, &absent);
	p2p_body_put_value(&w, &id);
	p2p_body_put_value(&w, &unchanged);
	p2p_body_put_commit(&w);
	begin.seq++;
	p2p_body_put_begin(&w, &begin, deps, &later);
	p2p_body_put_shaped(&w, 0, false, (const uint8_t[]) {0x02, 0x01}, 2);
	p2p_body_put_value(&w, &id);
	p2p_body_put_value(&w, &null);
	p2p_body_put_delete(&w, 0);
	p2p_body_put_value(&w, &id);
	p2p_body_put_value(&w, &absent);
	p2p_body_put_truncate(&w, P2P_TRUNCATE_CASCADE, &relno, 1);
	p2p_body_put_commit(&w);
	FUZZ_REQUIRE(!w.overflow);
	return w.length;
}

static void
seed_bodies(void)
{
	static uint8_t body[4096];
	static uint8_t whole[FUZZ_MAX_INPUT];
	static P2pVector deps;
	static P2pBatch batch;

	for (int n = 0; n < 2; n++)
	{
		P2pWriter w = start();
		size_t length;
		uint8_t record[P2P_LOGREC_HEADER_SIZE];

		fill_vector(&deps, (uint32_t) n * 3);
		length = make_body(body, sizeof(body), &deps);
		p2p_put_vector(&w, &deps);
		p2p_put_bytes(&w, body, length);
		put_writer("body", n, &w, 0);

		memset(&batch, 0, sizeof(batch));
		batch.protocol = p2p_versions.newest;
		batch.group = group;
		p2p_id_of_key(fuzz_peer_public_key, &batch.origin.id);
		batch.origin.epoch = 1;
		batch.span = (P2pSpan) {5, 6, 0, false, true};
		batch.last_stamp = 1000;
		batch.deps = deps;
		batch.raw_length = (uint32_t) length;
		FUZZ_REQUIRE(p2p_batch_seal(&batch, body, (uint32_t) length, fuzz_peer_secret_key, whole,
									P2P_BATCH_MAX_HEADER) == P2P_OK);
		memcpy(whole + batch.header_length, body, length);
		put("batch", n, whole, batch.header_length + length);

		w = start();
		p2p_put_pull_reply_start(&w);
		p2p_put_block(&w, whole, batch.header_length + length);
		p2p_put_block(&w, whole, 200);
		p2p_put_fragment(&w, &(P2pFragment) {.origin = batch.origin,
											 .span = batch.span,
											 .batch_length = batch.header_length + length,
											 .offset = 100,
											 .bytes = {whole + 100, 100}});
		put_writer("pull_reply", n, &w, 1);
		put_message(&w);

		w = start();
		p2p_logrec_header(P2P_LOG_BATCH, whole, (uint32_t) batch.header_length, body,
						  (uint32_t) length, record);
		p2p_put_bytes(&w, record, sizeof(record));
		p2p_put_bytes(&w, whole, batch.header_length + length);
		put_writer("logrec", n, &w, 0);
	}
}

static void
seed_packed(void)
{
	static char plain[2000];
	uint32_t raw = sizeof(plain);
	int size;

	for (size_t i = 0; i < sizeof(plain); i++)
		plain[i] = (char) (i % 97 < 60 ? 'a' : i * 7);
	memcpy(memory, &raw, 4);
	size =
		LZ4_compress_default(plain, (char *) memory + 4, sizeof(plain), (int) sizeof(memory) - 4);
	FUZZ_REQUIRE(size > 0);
	put("unpack", 0, memory, (size_t) size + 4);
}

static void
seed_sessions(void)
{
	static P2pSession client;
	static P2pSession server;
	uint8_t hello[P2P_HELLO_MAX_SIZE];
	uint8_t welcome[P2P_WELCOME_MAX_SIZE];
	uint8_t frame[512];
	size_t length;
	P2pId id;
	P2pWriter h;
	P2pWriter w;

	/*
	 * as decode_spoken.c has it: the peer calls us for hello and frame, we call the peer for
	 * welcome
	 */
	p2p_id_of_key(fuzz_public_key, &id);
	p2p_writer_init(&h, hello, sizeof(hello));
	p2p_session_connect(&client, &p2p_versions, &group, &id, fuzz_peer_public_key,
						fuzz_peer_secret_key, seed, &h);
	put_writer("hello", 0, &h, 0);
	p2p_writer_init(&w, welcome, sizeof(welcome));
	FUZZ_REQUIRE(p2p_session_accept(&server, &p2p_versions, &group, fuzz_public_key,
									fuzz_secret_key, seed, hello, h.length, &w) == P2P_OK);
	FUZZ_REQUIRE(p2p_session_welcome(&client, welcome, w.length) == P2P_OK);
	FUZZ_REQUIRE(p2p_session_seal(&client, "plain", 5, frame, sizeof(frame), &length) == P2P_OK);
	put("frame", 0, frame, length);

	p2p_id_of_key(fuzz_peer_public_key, &id);
	p2p_writer_init(&h, hello, sizeof(hello));
	p2p_session_connect(&client, &p2p_versions, &group, &id, fuzz_public_key, fuzz_secret_key, seed,
						&h);
	p2p_writer_init(&w, welcome, sizeof(welcome));
	FUZZ_REQUIRE(p2p_session_accept(&server, &p2p_versions, &group, fuzz_peer_public_key,
									fuzz_peer_secret_key, seed, hello, h.length, &w) == P2P_OK);
	put_writer("welcome", 0, &w, 0);
	w = start();
	p2p_session_refuse(&w, "no such group here");
	put_writer("welcome", 1, &w, 0);
}

static void
seed_messages(void)
{
	static P2pNodeState state;
	static uint8_t signed_state[P2P_STATE_MAX_SIZE];
	static P2pGossip gossip;
	static P2pPull pull = {.wait_ms = 1000,
						   .max_bytes = 1 << 20,
						   .max_replies = 64,
						   .nwants = 2,
						   .wants = {{.origin = {{{1}}, 1}, .after_seq = 7},
									 {.origin = {{{2}}, 1}, .parts = 3, .from_start = true}}};
	static P2pJoin join = {{1}, "b", "host=b dbname=app", 150018, "UTF8"};
	static P2pJoinReply reply = {"replp2p", {{{3}}, 1}, "a", 12};
	static P2pCopy copy = {
		P2P_COPY_ROWS,           "", 60000, "public", "t", 0, P2P_COPY_TO_END, 750, {0},
		(const uint8_t *) "\1k", 2};
	P2pWriter w;

	p2p_id_of_key(fuzz_peer_public_key, &state.node.id);
	state.node.epoch = 1;
	state.protocol = state.reads = p2p_versions.newest;
	state.counter = 99;
	state.phase = P2P_PHASE_ACTIVE;
	fill_vector(&state.stored, 3);
	fill_vector(&state.ack, 2);
	state.dsn_serial = 1;
	strcpy(state.dsn, "host=b dbname=app");
	p2p_incarnation_next(&state.incarnation, 4);
	p2p_incarnation_next(&state.incarnation, 5);
	state.report.n = 2;
	state.report.findings[0] =
		(P2pFinding) {P2P_FOUND_LAG, P2P_SEVERITY_WARNING, 99, {60000000, 7}, {"a"}};
	state.report.findings[1] = (P2pFinding) {
		P2P_FOUND_SLOW_CHANGE, P2P_SEVERITY_WARNING, 99, {2000000}, {"a", "public.t"}};
	w = start();
	p2p_put_report(&w, &state.report);
	put_writer("report", 0, &w, 0);
	FUZZ_REQUIRE(p2p_state_seal(&state, &group, fuzz_peer_secret_key, signed_state,
								sizeof(signed_state)) == P2P_OK);
	put("state", 0, state.bytes, state.length);

	gossip.clock = 5;
	gossip.ndigest = 1;
	gossip.digest[0] = (P2pDigestEntry) {state.node, 99, 5};
	gossip.nstates = 1;
	gossip.states[0] = (P2pBlock) {state.bytes, state.length};
	gossip.nrenewals = 1;
	gossip.renewals[0] = p2p_renewal_of(&state);
	gossip.nsuspicions = 1;
	gossip.suspicions[0] = (P2pGossipSuspicion) {.member = state.node,
												 .counter = 99,
												 .naccusers = 1,
												 .accusers = {state.node},
												 .asks = true};
	w = start();
	p2p_put_gossip(&w, P2P_MSG_GOSSIP, &gossip);
	put_writer("gossip", 0, &w, 1);
	put_delta(&w);
	put_message(&w);
	p2p_put_pull(&w, &pull);
	put_writer("pull", 0, &w, 1);
	put_message(&w);
	pull.wants[0].offset = 300;
	pull.reply_bytes = 100;
	pull.continues = true;
	p2p_put_pull(&w, &pull);
	put_writer("pull", 1, &w, 1);
	put_message(&w);
	p2p_put_pull_reply_start(&w);
	p2p_put_fragment(&w, &(P2pFragment) {.batch_length = 9, .bytes = {(const uint8_t *) "P2", 2}});
	put_message(&w);
	fill_vector(&copy.after, 2);
	p2p_put_copy(&w, &copy);
	put_message(&w);
	p2p_put_join(&w, P2P_MSG_JOIN, &join);
	put_writer("join", 0, &w, 1);
	put_message(&w);
	p2p_put_join_reply(&w, &reply);
	put_writer("join_reply", 0, &w, 1);
	put_message(&w);
	p2p_put_error(&w, P2P_ERROR_GONE, "trimmed");
	put_writer("error", 0, &w, 1);
	put_message(&w);
}

/* The kinds of messages that have no target of their own. */
static void
seed_requests(void)
{
	static const uint8_t bytes[2 * P2P_COMPARE_KEY_SIZE] = {1, 2, 3};
	static P2pCompare compare = {.schema = "public",
								 .table = "t",
								 .has_since = true,
								 .piece = {true, {0}, 9, bytes, bytes, 4, 5},
								 .keys = bytes,
								 .nkeys = 2,
								 .places = bytes,
								 .names = (const uint8_t *) "\1s\1t",
								 .names_length = 4};
	static P2pFetch fetch = {.step = P2P_FETCH_QUERY,
							 .snapshot = 1,
							 .cursor = 2,
							 .max_rows = 3,
							 .kept = {bytes, 8},
							 .schema = "public",
							 .table = "t",
							 .owner = "owner",
							 .columns = {bytes, 3},
							 .query = {bytes, 4},
							 .collations = {bytes, 5},
							 .values = {bytes, 6}};
	P2pWriter w = start();

	fill_vector(&compare.covers, 2);
	for (compare.what = P2P_COMPARE_SUMS; compare.what <= P2P_COMPARE_DIGESTS; compare.what++)
	{
		p2p_put_compare(&w, &compare);
		put_message(&w);
	}
	fill_vector(&fetch.seen, 2);
	p2p_put_fetch(&w, &fetch);
	put_message(&w);
	p2p_put_acks(&w, &(P2pAcks) {1, 2, 3, 4, 5});
	put_message(&w);
	p2p_put_push(&w, &(P2pPush) {1, {(const uint8_t *) "\1x", 2}});
	put_message(&w);
	p2p_put_rejoin(&w, &(P2pRejoin) {1, {2}, 3, true, false});
	put_message(&w);
	p2p_put_vote_message(&w, &(P2pVoteMessage) {.record.promised = 1, .asks = true});
	put_message(&w);
	p2p_put_vote_message(&w, &(P2pVoteMessage) {.nreports = 1, .reports = {{.promised = 1}}});
	put_message(&w);
	fuzz_put_evicted(&w);
	put_message(&w);
	p2p_put_bytes(&w, (uint8_t[]) {P2P_MSG_COPY_REPLY, 1, 2}, 3);
	put_message(&w);
}

static void
seed_answers(void)
{
	static const uint8_t zeros[P2P_COMPARE_RANGES * 8];
	static P2pVector v;
	P2pWriter w;

	fill_vector(&v, 2);
	for (FuzzAnswer answer = FUZZ_LIST; answer <= FUZZ_FETCH; answer++)
	{
		w = start();
		p2p_put_u8(&w, answer);
		switch (answer)
		{
			case FUZZ_LIST:
				p2p_put_bytes(&w,
							  "\2\0\0\0"
							  "\0\2id"
							  "\1\0"
							  "\0\0"
							  "\0\1v",
							  15);
				break;
			case FUZZ_COLUMNS:
				p2p_put_bytes(&w,
							  "\1\2\0\0\0"
							  "\0\2id"
							  "\0\1v"
							  "PGCOPY",
							  18);
				break;
			case FUZZ_SUMS:
				p2p_put_vector(&w, &v);
				p2p_put_bytes(&w, zeros, sizeof(zeros));
				p2p_put_bytes(&w, "\3\0\0\0key", 7);
				break;
			case FUZZ_HASHES:
				p2p_put_vector(&w, &v);
				p2p_put_bytes(&w, "\1\1\2\0\0\0", 6);
				p2p_put_bytes(&w, zeros, 4 * P2P_COMPARE_KEY_SIZE);
				break;
			case FUZZ_FETCHED:
				p2p_put_u8(&w, 5);
				p2p_put_vector(&w, &v);
				p2p_put_bytes(&w, "\1\2\3\4\5", 5);
				break;
			case FUZZ_FETCH:
				p2p_put_bytes(&w, (uint8_t[]) {P2P_FETCH_KEYS, P2P_FETCH_ROWS}, 2);
				p2p_put_vector(&w, &v);
				p2p_put_vector(&w, &v);
				p2p_put_bytes(&w,
							  "\2\0\1v"
							  "\3"
							  "\0",
							  6);
				break;
		}
		put_writer("answer", answer, &w, 0);
	}
}

static void
seed_images(void)
{
	/* RELATION 0 without columns, RELATION 1 with two, BEGIN, INSERT into 0, COMMIT */
	static const uint8_t relations[] = "R\0\0\0\0\0R\1\0\0\0\2\2id\0\1\1v\0\0B\1";
	P2pColumn columns[] = {{"id", "pg_catalog.int4", P2P_COLUMN_KEY}, {"t", "text", 0}};
	P2pValue values[] = {{P2P_VALUE_BINARY, (const uint8_t *) "\0\0\0\1", 4},
						 {P2P_VALUE_NULL, NULL, 0}};
	P2pWriter w;

	for (int n = 0; n < 2; n++)
	{
		w = start();
		p2p_put_image(&w, &(P2pImage) {{0, "public", "t", 2, columns, ""}, values, n == 1});
		put_writer("image", n, &w, 0);
	}
	w = start();
	p2p_put_bytes(&w, relations, sizeof(relations) - 1);
	p2p_put_bytes(&w, (uint8_t[25]) {0}, 25);
	p2p_put_bytes(&w, "I\0C", 3);
	put_writer("image", 2, &w, 0);
}

static void
seed_events(void)
{
	static P2pEventLog log;
	P2pWriter w = start();

	(void) p2p_events_add(&log, &(P2pEvent) {1, 2, 3, "elected", "a", "a", "node a leads"});
	p2p_put_event_file(&w, &log);
	put_writer("events", 0, &w, 0);
	w = start();
	(void) p2p_events_send(&log, (P2pEventRange) {0}, &w);
	put_writer("events", 1, &w, 0);
}

static void
seed_labels(void)
{
	static const char *const labels[] = {
		"replicas=2,9f3a01c7, =6b2e4a10 a, +6b2e4a11 b, !6b2e4a12 c, -0 d, @a, @b",
		"replicas=4294967297,1, =7fffffffffffffff a",
	};
	P2pWriter w = start();

	for (int n = 0; n < 2; n++)
		put("label", n, labels[n], strlen(labels[n]));
	p2p_put_label_start(&w, 0, 0);
	for (int i = 0; i <= P2P_LABEL_MAX_ENTRIES; i++)
		p2p_put_label_entry(&w, &(P2pLabelEntry) {.node = "a", .is_named = true});
	put_writer("label", 2, &w, 0);
}

static void
seed_texts(void)
{
	static P2pInvite invite = {{{0x47}}, {{5}}, {6}, "host=a dbname=app"};
	static P2pVector v;
	static char text[P2P_TOKEN_TEXT_SIZE];

	FUZZ_REQUIRE(p2p_invite_to_text(&invite, text, sizeof(text)) == P2P_OK);
	put("text", 0, text, strlen(text));
	fill_vector(&v, 3);
	FUZZ_REQUIRE(p2p_token_to_text(&group, &v, text, sizeof(text)) == P2P_OK);
	put("text", 1, text, strlen(text));
}

/* Return what w has got since *from, and move that to its end. */
static P2pBlock
block_take(const P2pWriter *w, size_t *from)
{
	P2pBlock block = {w->data + *from, w->length - *from};

	*from = w->length;
	return block;
}

static void
seed_feeds(void)
{
	static const P2pFeedPosition position = {
		{{0x47}}, 1, 2, {{{{{1}}, 1}, {120, 9000}, {100, 8000}}, {{{{2}}, 1}, {45, 0}, {0, 0}}}};
	static uint8_t lists[1024];
	const P2pBlock name = {(const uint8_t *) "t", 1};
	const P2pBlock key = {(const uint8_t *) "\0027", 2};
	const P2pBlock row = {(const uint8_t *) "\0027\0\1", 4};
	P2pFeedAsk ask = {name, name, {1}, .step = P2P_STEP_CHECK};
	P2pFeedPart part = {name, name, P2P_PART_ROWS, {1}, .step = P2P_STEP_LIST, .cursor = key};
	P2pFeedMessage message = {.budget = P2P_FEED_MIN_BUDGET, .reason = P2P_FEED_LOST, .text = name};
	size_t from = 0;
	P2pWriter l;

	p2p_writer_init(&l, lists, sizeof(lists));
	p2p_put_feed_position(&l, &position);
	put_writer("feed", 0, &l, 0);
	message.position = block_take(&l, &from);
	p2p_put_feed_key(&l, &key);
	ask.waiting = part.listed = block_take(&l, &from);
	p2p_put_feed_key(&l, &key);
	p2p_put_u64(&l, 77);
	ask.piece = block_take(&l, &from);
	p2p_put_feed_column(&l, &(P2pFeedColumn) {name, true, false});
	part.columns = block_take(&l, &from);
	p2p_put_feed_entry(&l, &(P2pFeedEntry) {true, false, key, row});
	p2p_put_feed_entry(&l, &(P2pFeedEntry) {.is_unsettled = true, .key = key});
	part.entries = block_take(&l, &from);
	for (message.kind = P2P_FEED_REQUEST; message.kind <= P2P_FEED_REFUSAL; message.kind++)
	{
		P2pWriter w = start();

		if (message.kind == P2P_FEED_REQUEST)
			p2p_put_feed_ask(&l, &ask);
		else
			p2p_put_feed_part(&l, &part);
		FUZZ_REQUIRE(!l.overflow);
		message.tables = block_take(&l, &from);
		p2p_put_feed_message(&w, &message);
		put_writer("feed", message.kind, &w, 0);
	}
}

int
main(int argc, char **argv)
{
	if (argc != 2)
	{
		fprintf(stderr, "usage: seeds FOLDER\n");
		return 2;
	}
	folder = argv[1];
	(void) mkdir(folder, 0777);
	fuzz_begin();
	seed_vectors();
	seed_bodies();
	seed_packed();
	seed_sessions();
	seed_messages();
	seed_requests();
	seed_answers();
	seed_images();
	seed_labels();
	seed_events();
	seed_texts();
	seed_feeds();
	return 0;
}
