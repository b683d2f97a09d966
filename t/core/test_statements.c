/*
 * test_statements.c
 *	  The rule of by_statement: examples, and updates compared with their orders on one server.
 */
#include <string.h>

#include "versions.h"

#include "p2p_statements.h"

constexpr uint32_t COLUMNS = 3;
constexpr uint32_t NODES = 3;
constexpr uint32_t MAX_WRITES = 6;

/* Sets of columns. */
enum : uint8_t
{
	A = 1,
	B = 2,
	C = 4,
	ALL = A | B | C
};

typedef struct Row
{
	uint64_t values[COLUMNS];
} Row;

/* One statement. Stamps follow the order of a history. */
typedef struct Write
{
	uint32_t node;
	P2pOp op;
	uint8_t writes;
	uint8_t reads;
	uint64_t seen[NODES]; /* the seqs of other nodes */
} Write;

typedef struct Version
{
	Write write;
	P2pVector deps;
	Row row;
} Version;

typedef struct Result
{
	bool exists;
	bool may_have_lost;
	Row row;
} Result;

static const Row FIRST_ROW = {{1, 2, 3}};

/* Run the statement with this number. Each value that it sets shows what it has read. */
static Row
run(const Write *write, uint32_t number, Row row)
{
	uint64_t value = 10 + number;

	for (uint32_t c = 0; c < COLUMNS; c++)
		value = value * 1'000'003 + ((write->reads >> c & 1) != 0 ? row.values[c] : 0);
	for (uint32_t c = 0; c < COLUMNS; c++)
	{
		if (write->op == P2P_OP_INSERT || (write->writes >> c & 1) != 0)
			row.values[c] = value + c;
	}
	return row;
}

static const Version *
payload_of(const P2pKeyVersion *version)
{
	return version->payload;
}

static P2pShape
shape_of(const P2pKeyVersion *update)
{
	const Write *write = &payload_of(update)->write;

	return (P2pShape) {{&write->writes, 1}, {&write->reads, 1}};
}

static bool
differ(const P2pKeyVersion *a, const P2pKeyVersion *b, uint32_t column, void *)
{
	return payload_of(a)->row.values[column] != payload_of(b)->row.values[column];
}

/* Return the result of those among the versions that `viewer` has seen, or of all. */
static Result
judge(const P2pKeyVersion *versions, uint32_t count, const P2pKeyVersion *viewer)
{
	P2pKeyVersion room[MAX_WRITES];
	P2pKeySet set = {.versions = room, .capacity = MAX_WRITES};

	for (uint32_t i = 0; i < count; i++)
	{
		if (viewer == nullptr || p2p_keyversion_in_past(&versions[i], viewer))
			assert_true(p2p_keyset_add(&set, &versions[i]));
	}
	if (set.count == 0)
		return (Result) {.exists = true, .row = FIRST_ROW};

	const P2pKeyVersion *found[MAX_WRITES];
	const P2pKeyVersion *sources[COLUMNS];
	uint8_t scratch[MAX_WRITES];
	P2pHeads heads = {&set,    found,  p2p_statements_heads(&set, found), COLUMNS, shape_of, differ,
					  nullptr, scratch};
	Result result = {.exists = found[0]->op != P2P_OP_DELETE,
					 .may_have_lost = p2p_statements_merge(&heads, sources) != nullptr};

	for (uint32_t c = 0; c < COLUMNS; c++)
		result.row.values[c] = payload_of(sources[c])->row.values[c];
	return result;
}

/* Run each write on the row that its node has. The list ends with a write without an operation. */
static Result
play(const Write *writes)
{
	static Version payloads[MAX_WRITES];
	P2pKeyVersion versions[MAX_WRITES];
	uint64_t seqs[NODES] = {};
	uint32_t count = 0;

	for (; count < MAX_WRITES && writes[count].op != 0; count++)
	{
		const Write *write = &writes[count];
		Version *payload = &payloads[count];

		payload->write = *write;
		payload->deps = vector(write->seen[0], write->seen[1], write->seen[2]);
		versions[count] =
			(P2pKeyVersion) {.version = version_of(1 + count, write->node, ++seqs[write->node]),
							 .op = write->op,
							 .deps = payload->deps.entries,
							 .ndeps = payload->deps.count,
							 .has_shape = write->op == P2P_OP_UPDATE,
							 .payload = payload};
		payload->row = run(write, count, judge(versions, count, &versions[count]).row);
	}
	return judge(versions, count, nullptr);
}

/* Return whether one server gives this row if it runs the writes with these digits in turn. */
static bool
is_result_of(Row row, const Write *writes, const char *order)
{
	Row serial = FIRST_ROW;
	bool equal = true;

	for (const char *digit = order; *digit != '\0'; digit++)
		serial = run(&writes[*digit - '0'], (uint32_t) (*digit - '0'), serial);
	for (uint32_t c = 0; c < COLUMNS; c++)
		equal &= row.values[c] == serial.values[c];
	return equal;
}

#define SET(node, writes, reads, ...) \
	{ \
		node, P2P_OP_UPDATE, writes, reads, \
		{ \
			__VA_ARGS__ \
		} \
	}
#define INSERT(node, ...) \
	{ \
		node, P2P_OP_INSERT, 0, 0, \
		{ \
			__VA_ARGS__ \
		} \
	}
#define DELETE(node, ...) \
	{ \
		node, P2P_OP_DELETE, 0, 0, \
		{ \
			__VA_ARGS__ \
		} \
	}

static const struct
{
	const char *name;
	const char *order; /* of the writes that stay; nullptr if there is no row */
	bool may_have_lost;
	Write writes[MAX_WRITES];
} EXAMPLES[] = {
	{"a revoked token stays deleted", nullptr, false, {DELETE(0), SET(1, A, 0)}},
	{"a new row ignores updates of the old one", "1", false, {DELETE(0), INSERT(0), SET(1, A, 0)}},
	{"the later insert beats updates of the other one",
	 "2",
	 false,
	 {DELETE(0), INSERT(0), INSERT(1, 1), SET(0, A, 0)}},
	{"updates stay if the insert after a delete was dropped first",
	 "12",
	 false,
	 {DELETE(0), SET(0, A, 0), SET(1, B, 0, 1)}},
	{"different columns both stay", "01", false, {SET(0, A, 0), SET(1, B, B)}},
	{"one of two stars loses, and private stays",
	 "02",
	 true,
	 {SET(0, A, 0), SET(0, B, B), SET(1, B, B)}},
	{"a later backfill runs before the write of its source",
	 "10",
	 false,
	 {SET(0, A, 0), SET(1, B, A)}},
	{"an update that has read a loser loses",
	 "23",
	 true,
	 {SET(0, A, A), SET(0, B, A), SET(1, A, A), SET(1, C, A)}},
	{"the side with fewer columns that fall back loses",
	 "01",
	 true,
	 {SET(0, A, A), SET(0, B, A), SET(1, A, A)}},
	{"three heads", "012", false, {SET(0, A, 0), SET(1, B, 0), SET(2, C, 0)}},
	{"a write that has seen all others is the row",
	 "12",
	 false,
	 {SET(0, A, A), SET(1, A, A), SET(2, B, A, 1, 1)}},
};

static void
test_statements_examples(void **)
{
	for (size_t i = 0; i < sizeof EXAMPLES / sizeof EXAMPLES[0]; i++)
	{
		Result result = play(EXAMPLES[i].writes);

		if (result.exists != (EXAMPLES[i].order != nullptr) ||
			result.may_have_lost != EXAMPLES[i].may_have_lost ||
			(result.exists && !is_result_of(result.row, EXAMPLES[i].writes, EXAMPLES[i].order)))
			fail_msg("%s", EXAMPLES[i].name);
	}
}

/* An update loses only if each of the two has read what the other one writes. */
static void
test_statements_pairs_are_serial_or_lose_wholly(void **)
{
	for (unsigned shapes = 0; shapes < 1u << 4 * COLUMNS; shapes++)
	{
		const Write writes[MAX_WRITES] = {SET(0, shapes & ALL, shapes >> 3 & ALL),
										  SET(1, shapes >> 6 & ALL, shapes >> 9 & ALL)};
		bool is_cycle =
			(writes[0].writes & writes[1].reads) != 0 && (writes[1].writes & writes[0].reads) != 0;
		Result result = play(writes);

		assert_int_equal(result.may_have_lost, is_cycle);
		assert_true(is_result_of(result.row, writes, is_cycle ? "1" : "01") ||
					is_result_of(result.row, writes, is_cycle ? "0" : "10"));
	}
}

/* Return whether some of the writes that are not in `done` turn `row` into `wanted`. */
static bool
is_reachable(Row wanted, Row row, const Write *writes, const unsigned *pasts, unsigned done)
{
	if (memcmp(&wanted, &row, sizeof row) == 0)
		return true;
	for (uint32_t i = 0; i < MAX_WRITES; i++)
	{
		if ((done >> i & 1) == 0 &&
			is_reachable(wanted, run(&writes[i], i, row), writes, pasts, done | pasts[i] | 1u << i))
			return true;
	}
	return false;
}

static uint32_t
draw(uint64_t *state, uint32_t limit)
{
	*state = *state * 6'364'136'223'846'793'005u + 1'442'695'040'888'963'407u;
	return (uint32_t) (*state >> 33) % limit;
}

/* Fill a history of updates. Before each one, its node may get the past of an earlier one. */
static void
history_draw(uint64_t state, Write *writes, unsigned *pasts)
{
	unsigned known[NODES] = {};

	for (uint32_t i = 0; i < MAX_WRITES; i++)
	{
		uint32_t origin = draw(&state, NODES);
		uint32_t earlier = draw(&state, i + 1);

		if (earlier < i)
			known[origin] |= pasts[earlier] | 1u << earlier;
		pasts[i] = known[origin];
		known[origin] |= 1u << i;
		writes[i] = (Write) {.node = origin, .op = P2P_OP_UPDATE};
		writes[i].writes = (uint8_t) (1 + draw(&state, ALL));
		writes[i].reads = (uint8_t) (1u << draw(&state, COLUMNS + 1) & ALL);
		for (uint32_t j = 0; j < i; j++)
			writes[i].seen[writes[j].node] += pasts[i] >> j & 1;
	}
}

/* A row is mixed if no causal order gives it, even without some of the statements. */
static void
test_statements_crossing_updates_rarely_mix_a_row(void **)
{
	constexpr uint32_t HISTORIES = 3000;
	uint32_t mixed = 0;

	for (uint32_t seed = 0; seed < HISTORIES; seed++)
	{
		Write writes[MAX_WRITES];
		unsigned pasts[MAX_WRITES];

		history_draw(seed, writes, pasts);
		mixed += !is_reachable(play(writes).row, FIRST_ROW, writes, pasts, 0);
	}
	assert_int_equal(mixed, 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_statements_examples),
		cmocka_unit_test(test_statements_pairs_are_serial_or_lose_wholly),
		cmocka_unit_test(test_statements_crossing_updates_rarely_mix_a_row),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
