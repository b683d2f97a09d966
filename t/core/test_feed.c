/*
 * test_feed.c
 *	  The messages of a feed, their limits, and the rule for continuing from a position.
 */
#include "hostile.h"

#include "p2p_feed.h"

#define TEXT(s) ((P2pBlock) {(const uint8_t *) (s), sizeof(s) - 1})
#define LENGTH(a) (sizeof(a) / sizeof((a)[0]))

static uint8_t zeros[2 * P2P_FEED_MAX_KEY + 1];
static uint8_t memory[sizeof(zeros) + 1024];
static P2pWriter w;

static P2pWriter *
start(void)
{
	p2p_writer_init(&w, memory, sizeof(memory));
	return &w;
}

static P2pBlock
written(void)
{
	assert_false(w.overflow);
	return (P2pBlock) {memory, w.length};
}

static P2pReader
reader(P2pBlock bytes)
{
	P2pReader r;

	p2p_reader_init(&r, bytes.bytes, bytes.length);
	return r;
}

static void
assert_written(P2pBlock expected)
{
	assert_int_equal(written().length, expected.length);
	assert_memory_equal(memory, expected.bytes, expected.length);
}

/* Each of these decodes one thing, and writes it to w again. It returns false if it refuses it. */
typedef bool (*Copy)(P2pBlock bytes);

#define COPY_OF(noun, Type) \
	static bool noun##_copy(P2pBlock bytes) \
	{ \
		P2pReader r = reader(bytes); \
		Type element; \
\
		p2p_get_feed_##noun(&r, &element); \
		if (!r.bad) \
			p2p_put_feed_##noun(start(), &element); \
		return !r.bad && p2p_reader_left(&r) == 0; \
	}

COPY_OF(ask, P2pFeedAsk)
COPY_OF(part, P2pFeedPart)
COPY_OF(column, P2pFeedColumn)
COPY_OF(entry, P2pFeedEntry)
COPY_OF(key, P2pBlock)
COPY_OF(value, P2pBlock)

static bool
message_copy(P2pBlock bytes)
{
	P2pFeedMessage message;

	if (p2p_feed_message_read(bytes, &message) != P2P_OK)
		return false;
	p2p_put_feed_message(start(), &message);
	return true;
}

static bool
position_copy(P2pBlock bytes)
{
	static P2pFeedPosition position;

	if (p2p_feed_position_read(bytes, &position) != P2P_OK)
		return false;
	p2p_put_feed_position(start(), &position);
	return true;
}

/* Return whether a decoder accepts what is in w. */
static bool
accepts(Copy copy)
{
	size_t length = written().length;
	uint8_t *bytes = exact_copy(memory, length);
	bool is_accepted = copy((P2pBlock) {bytes, length});

	if (is_accepted)
		assert_written((P2pBlock) {bytes, length});
	free(bytes);
	return is_accepted;
}

static void
cut_read(const uint8_t *bytes, size_t length, void *copy)
{
	assert_false((*(Copy *) copy)((P2pBlock) {bytes, length}));
}

static void
changed_read(const uint8_t *bytes, size_t length, void *copy)
{
	if ((*(Copy *) copy)((P2pBlock) {bytes, length}))
		assert_written((P2pBlock) {bytes, length});
}

/* w must have the documented bytes. Their decoder must accept them, but not fewer or more. */
static void
assert_format(Copy copy, P2pBlock expected)
{
	assert_written(expected);
	assert_true(accepts(copy));
	p2p_put_u8(&w, 0);
	assert_false(accepts(copy));
	hostile_truncate(expected.bytes, expected.length, cut_read, &copy);
	hostile_flip(expected.bytes, expected.length, 2000, changed_read, &copy);
}

static void
test_feed_messages_have_their_format(void **state)
{
	P2pFeedMessage message = {.is_urgent = true,
							  .has_changes = true,
							  .is_isolated = true,
							  .budget = 0x10000,
							  .position = TEXT("pp"),
							  .tables = TEXT("t"),
							  .reason = P2P_FEED_LOST,
							  .text = TEXT("why")};
	const P2pBlock formats[] = {[P2P_FEED_REQUEST] = TEXT("\1\1\1\0\0\1\0\2pp\1t"),
								[P2P_FEED_ANSWER] = TEXT("\1\2\1\0\1\0\0\1\0\2pp\1t"),
								[P2P_FEED_OFFER] = TEXT("\1\3"),
								[P2P_FEED_REFUSAL] = TEXT("\1\4\4\3why")};

	(void) state;
	for (message.kind = P2P_FEED_REQUEST; message.kind <= P2P_FEED_REFUSAL; message.kind++)
	{
		p2p_put_feed_message(start(), &message);
		assert_format(message_copy, formats[message.kind]);
	}
	assert_int_equal(p2p_feed_message_read(TEXT("\2\3"), &message), P2P_BAD_VERSION);
	assert_int_equal(p2p_feed_message_read(TEXT(""), &message), P2P_CORRUPT);
	assert_int_equal(p2p_feed_message_read(TEXT("\1\0"), &message), P2P_CORRUPT);
	assert_int_equal(p2p_feed_message_read(TEXT("\1\5"), &message), P2P_CORRUPT);
}

static void
test_feed_elements_have_their_format(void **state)
{
	P2pBlock value;
	P2pReader r;

	(void) state;
	p2p_put_feed_ask(start(), &(P2pFeedAsk) {TEXT("s"), TEXT("t"), "digestdigestdig", TEXT("i"),
											 TEXT("w"), P2P_STEP_COPY, TEXT("p")});
	assert_format(ask_copy, TEXT("\1s\1tdigestdigestdig\0\1i\1w\3\1p"));
	p2p_put_feed_part(start(), &(P2pFeedPart) {TEXT("s"), TEXT("t"), P2P_PART_ROWS,
											   "digestdigestdig", TEXT("c"), true, TEXT("e"),
											   P2P_STEP_COPY, 7, TEXT("l"), TEXT("u"), false});
	assert_format(part_copy, TEXT("\1s\1t\2digestdigestdig\0\1c\1\1e\3\7\1l\1u\0"));
	p2p_put_feed_column(start(), &(P2pFeedColumn) {TEXT("id"), true, false});
	assert_format(column_copy, TEXT("\2id\1\0"));
	p2p_put_feed_entry(start(), &(P2pFeedEntry) {true, false, TEXT("k"), TEXT("row")});
	assert_format(entry_copy, TEXT("\1\0\1k\3row"));
	p2p_put_feed_key(start(), &TEXT("key"));
	assert_format(key_copy, TEXT("\3key"));
	p2p_put_feed_value(start(), &TEXT("v"));
	assert_format(value_copy, TEXT("\2v"));

	/* an empty text is not NULL */
	r = reader(TEXT("\1\0"));
	p2p_get_feed_value(&r, &value);
	assert_non_null(value.bytes);
	p2p_get_feed_value(&r, &value);
	assert_null(value.bytes);
	assert_false(r.bad);
}

static bool
sum_ask_copy(P2pBlock bytes)
{
	P2pFeedSumAsk ask;

	if (!p2p_feed_sum_ask_read(bytes, &ask))
		return false;
	p2p_put_feed_sum_ask(start(), &ask);
	return true;
}

static void
test_feed_sum_ask_differs_from_a_cursor(void **state)
{
#define SUM_HEAD "\x80\x80\x80\x80\x10\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
	P2pFeedSumAsk ask;

	(void) state;
	assert_true(p2p_feed_sum_ask_read(TEXT(SUM_HEAD "\7\1c"), &ask));
	assert_int_equal(ask.rows, 7);
	p2p_put_feed_sum_ask(start(), &ask);
	assert_format(sum_ask_copy, TEXT(SUM_HEAD "\7\1c"));
	assert_false(p2p_feed_sum_ask_read(TEXT(SUM_HEAD "\0\1c"), &ask));
	assert_false(p2p_feed_sum_ask_read(TEXT(SUM_HEAD "\7\2c"), &ask));
	assert_false(p2p_feed_sum_ask_read(TEXT(SUM_HEAD "\7\1cc"), &ask));
	assert_false(p2p_feed_sum_ask_read(TEXT("\0digestdigestdig\0\7\1c"), &ask));
	assert_false(p2p_feed_sum_ask_read(TEXT(""), &ask));
}

#define ASSERT_VERDICT(is_valid, noun, Type, ...) \
	do \
	{ \
		p2p_put_feed_##noun(start(), &(Type) {__VA_ARGS__}); \
		assert_int_equal(accepts(noun##_copy), is_valid); \
	} while (0)

static void
test_feed_limits_hold(void **state)
{
	(void) state;
	/* at each limit, and one beyond it */
	for (uint32_t over = 0; over <= 1; over++)
	{
		P2pBlock name = {zeros, P2P_FEED_MAX_NAME + over};

		ASSERT_VERDICT(!over, message, P2pFeedMessage, .kind = P2P_FEED_REQUEST,
					   .budget = P2P_FEED_MIN_BUDGET - over);
		ASSERT_VERDICT(!over, message, P2pFeedMessage, .kind = P2P_FEED_ANSWER,
					   .budget = P2P_FEED_MAX_BUDGET + over);
		ASSERT_VERDICT(!over, message, P2pFeedMessage, .kind = P2P_FEED_ANSWER,
					   .budget = P2P_FEED_MIN_BUDGET,
					   .position = {zeros, P2P_FEED_MAX_POSITION + over});
		ASSERT_VERDICT(!over, message, P2pFeedMessage, .kind = P2P_FEED_REFUSAL,
					   .reason = P2P_FEED_FAILED - over);
		ASSERT_VERDICT(!over, message, P2pFeedMessage, .kind = P2P_FEED_REFUSAL,
					   .reason = P2P_FEED_REASONS - 1 + over);
		ASSERT_VERDICT(!over, message, P2pFeedMessage, .kind = P2P_FEED_REFUSAL,
					   .reason = P2P_FEED_LOST, .text = {zeros, P2P_FEED_MAX_TEXT + over});
		ASSERT_VERDICT(!over, ask, P2pFeedAsk, .schema = name);
		ASSERT_VERDICT(!over, ask, P2pFeedAsk, .table = name);
		ASSERT_VERDICT(!over, ask, P2pFeedAsk, .step = P2P_STEPS - 1 + over);
		ASSERT_VERDICT(!over, part, P2pFeedPart, .schema = name);
		ASSERT_VERDICT(!over, part, P2pFeedPart, .table = name);
		ASSERT_VERDICT(!over, part, P2pFeedPart, .outcome = P2P_PART_OUTCOMES - 1 + over);
		ASSERT_VERDICT(!over, part, P2pFeedPart, .step = P2P_STEPS - 1 + over);
		ASSERT_VERDICT(!over, part, P2pFeedPart, .cursor = {zeros, 2 * P2P_FEED_MAX_KEY + over});
		ASSERT_VERDICT(!over, column, P2pFeedColumn, .name = name);
		ASSERT_VERDICT(!over, entry, P2pFeedEntry, .key = {zeros, P2P_FEED_MAX_KEY + over});
		ASSERT_VERDICT(!over, entry, P2pFeedEntry, .has_row = false, .row = {zeros, over});
	}
}

static void
test_feed_position_is_ordered_and_bounded(void **state)
{
	static P2pFeedPosition position = {{"lineagelineagel"},
									   3,
									   1,
									   {{{{"originoriginori"}, 2}, {5, 6}, {4, 7}}}};

	(void) state;
	p2p_put_feed_position(start(), &position);
	assert_format(position_copy, TEXT("lineagelineagel\0\3\0\0\0\1originoriginori\0\2\0\0\0"
									  "\5\6\0\0\0\0\0\0\0\4\7\0\0\0\0\0\0\0"));

	/* the largest position fits into a message */
	position.count = P2P_MAX_MEMBERS;
	for (uint32_t i = 0; i < P2P_MAX_MEMBERS; i++)
		position.origins[i] = (P2pFeedOrigin) {{{{1}}, i + 1}, {UINT64_MAX, 1}, {UINT64_MAX, 1}};
	p2p_put_feed_position(start(), &position);
	assert_true(accepts(position_copy));
	assert_true(w.length <= P2P_FEED_MAX_POSITION);
	assert_ptr_equal(p2p_feed_position_find(&position, &(P2pOrigin) {{{1}}, 3}),
					 &position.origins[2]);
	assert_null(p2p_feed_position_find(&position, &(P2pOrigin) {{{2}}, 3}));

	position.origins[1].read.seq--;
	p2p_put_feed_position(start(), &position);
	assert_false(accepts(position_copy));
	position.origins[1] = position.origins[0];
	p2p_put_feed_position(start(), &position);
	assert_false(accepts(position_copy));

	p2p_put_bytes(start(), zeros, P2P_ID_SIZE + 4);
	p2p_put_varint(&w, P2P_MAX_MEMBERS + 1);
	assert_int_equal(p2p_feed_position_read(written(), &position), P2P_TOO_LARGE);
}

typedef struct Verdict
{
	const char *name;
	P2pFeedPoint read;
	P2pFeedPoint needed;
	P2pFeedFacts facts;
	P2pFeedReason reason;
	uint64_t after_seq; /* with FINE */
} Verdict;

/* The stamp of a transaction is ten times its seq. After a restore, it is one more. */
static const Verdict verdicts[] = {
	{"ahead", {9, 90}, {5, 50}, {12, false, 90, 0}, P2P_FEED_FINE, 9},
	{"level", {9, 90}, {9, 90}, {9, true, 90, 0}, P2P_FEED_FINE, 9},
	{"trimmed", {9, 90}, {5, 50}, {12, true, 0, 0}, P2P_FEED_FINE, 9},
	{"position without stamps", {9, 0}, {9, 0}, {12, true, 90, 90}, P2P_FEED_FINE, 9},
	{"only needed has a stamp", {9, 0}, {9, 90}, {12, true, 91, 91}, P2P_FEED_LOST, 0},
	{"behind read", {9, 90}, {5, 50}, {5, false, 0, 50}, P2P_FEED_FINE, 5},
	{"behind read, just joined", {9, 90}, {5, 50}, {7, false, 0, 0}, P2P_FEED_FINE, 5},
	{"behind read, other needed", {9, 90}, {5, 50}, {7, false, 0, 51}, P2P_FEED_LOST, 0},
	{"behind needed", {9, 90}, {5, 50}, {4, false, 0, 0}, P2P_FEED_ELSEWHERE, 0},
	{"needed is lost", {9, 90}, {5, 50}, {4, true, 0, 0}, P2P_FEED_LOST, 0},
	{"read is lost", {9, 90}, {5, 50}, {8, true, 0, 50}, P2P_FEED_FINE, 5},
	{"read is replaced", {9, 90}, {5, 50}, {12, false, 91, 50}, P2P_FEED_FINE, 5},
	{"both are replaced", {9, 90}, {5, 50}, {12, false, 91, 51}, P2P_FEED_LOST, 0},
	{"read is replaced, needed trimmed", {9, 90}, {5, 50}, {12, true, 91, 0}, P2P_FEED_LOST, 0},
	{"read is lost, needed has no stamp", {9, 90}, {5, 0}, {8, true, 0, 50}, P2P_FEED_LOST, 0},
	{"all is lost, nothing needed", {9, 90}, {0, 0}, {0, true, 0, 0}, P2P_FEED_FINE, 0},
};

static void
test_feed_judge_needs_only_what_concerns_the_receiver(void **state)
{
	(void) state;
	for (const Verdict *v = verdicts; v < verdicts + LENGTH(verdicts); v++)
	{
		uint64_t after_seq;
		P2pFeedReason reason =
			p2p_feed_judge(&(P2pFeedOrigin) {.read = v->read, .needed = v->needed}, &v->facts,
						   &after_seq);

		if (reason != v->reason || (reason == P2P_FEED_FINE && after_seq != v->after_seq))
			fail_msg("%s: reason %d, after %d", v->name, reason, (int) after_seq);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_feed_messages_have_their_format),
		cmocka_unit_test(test_feed_elements_have_their_format),
		cmocka_unit_test(test_feed_sum_ask_differs_from_a_cursor),
		cmocka_unit_test(test_feed_limits_hold),
		cmocka_unit_test(test_feed_position_is_ordered_and_bounded),
		cmocka_unit_test(test_feed_judge_needs_only_what_concerns_the_receiver),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
