/*
 * test_sequence.c
 *	  Definitions of sequences on nodes: the values of all nodes differ, and the user's definition
 *	  can be restored from that of a node.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "p2p_numbers.h"
#include "p2p_sequence.h"

static const P2pSequence serial = {.start = 1,
								   .increment = 1,
								   .min = 1,
								   .max = INT32_MAX,
								   .type_min = INT32_MIN,
								   .type_max = INT32_MAX};
static const P2pSequence down = {.start = -1,
								 .increment = -1,
								 .min = INT64_MIN,
								 .max = -1,
								 .type_min = INT64_MIN,
								 .type_max = INT64_MAX};

static const P2pSequence pool = {.start = 1,
								 .increment = 50,
								 .min = 1,
								 .max = INT64_MAX,
								 .type_min = INT64_MIN,
								 .type_max = INT64_MAX};

static void
assert_same(const P2pSequence *a, const P2pSequence *b)
{
	assert_int_equal(a->start, b->start);
	assert_int_equal(a->increment, b->increment);
	assert_int_equal(a->min, b->min);
	assert_int_equal(a->max, b->max);
}

static void
test_sequence_values_of_all_nodes_differ(void **state)
{
	const P2pSequence *users[] = {&serial, &down};
	uint8_t used[2048] = {0};

	(void) state;
	for (uint32_t u = 0; u < 2; u++)
	{
		for (uint32_t number = 0; number < 16; number++)
		{
			P2pSequence here = p2p_sequence_divide(users[u], number, 16);
			int64_t value = here.start;

			assert_true(p2p_sequence_is_divided(&here));
			assert_true(value <= serial.max &&
						(u == 1 ? value <= -1 && value > -17 : value >= 1 && value < 17));
			for (uint32_t i = 0; i < 32; i++, value += here.increment)
			{
				assert_int_equal((value - 1 - number) % 16, 0);
				assert_int_equal(used[value + 1024]++, 0);
			}
		}
	}
}

static void
test_sequence_definition_of_the_user_is_restored(void **state)
{
	P2pSequence zero = {
		.start = 5000, .increment = 1, .max = 100000, .type_min = INT64_MIN, .type_max = INT64_MAX};
	const P2pSequence *users[] = {&serial, &down};

	(void) state;
	for (uint32_t i = 0; i < 2; i++)
	{
		P2pSequence here = p2p_sequence_divide(users[i], 7, 16);
		P2pSequence there = p2p_sequence_divide(&here, 40, 64);
		P2pSequence direct = p2p_sequence_divide(users[i], 40, 64);
		P2pSequence again = p2p_sequence_divide(&there, 0, 1);

		assert_same(&there, &direct);
		assert_same(&again, users[i]);
	}
	/* a user sets the increment of a sequence that is divided */
	{
		P2pSequence here = p2p_sequence_divide(&serial, 0, 16);
		P2pSequence again = here;

		again.increment = 1;
		again = p2p_sequence_divide(&again, 0, 16);
		assert_same(&again, &here);
	}
	/* a start of the user's own is kept, but for less than a step */
	zero = p2p_sequence_divide(&zero, 3, 16);
	assert_int_equal(zero.start, 5012);
	assert_int_equal(zero.min, -P2P_NUMBERS);
	zero = p2p_sequence_divide(&zero, 0, 1);
	assert_int_equal(zero.start, 5012);
	assert_int_equal(zero.min, 0);
}

static void
test_sequence_others_need_a_record(void **state)
{
	P2pSequence limited = pool;
	P2pSequence circle = serial;
	P2pSequence small = serial;

	(void) state;
	assert_true(p2p_sequence_can_be_divided(&serial));
	assert_true(p2p_sequence_can_be_divided(&down));
	assert_true(p2p_sequence_can_be_divided(&pool));
	assert_false(p2p_sequence_is_divided(&pool));
	limited.max = 1000000000;
	assert_false(p2p_sequence_can_be_divided(&limited));
	assert_false(p2p_sequence_is_divided(&limited));
	limited = pool;
	limited.increment = -50;
	assert_false(p2p_sequence_can_be_divided(&limited));
	limited = pool;
	limited.type_max = limited.max = INT16_MAX;
	assert_false(p2p_sequence_can_be_divided(&limited));
	limited = pool;
	limited.cycle = true;
	assert_true(p2p_sequence_can_be_divided(&limited));
	limited.type_max = limited.max = INT32_MAX;
	assert_false(p2p_sequence_can_be_divided(&limited));
	circle.cycle = true;
	assert_false(p2p_sequence_can_be_divided(&circle));
	circle.type_max = circle.max = INT64_MAX;
	assert_true(p2p_sequence_can_be_divided(&circle));
	circle.start = INT64_MAX - 5000;
	assert_false(p2p_sequence_can_be_divided(&circle));
	small.max = 999;
	assert_false(p2p_sequence_can_be_divided(&small));
	assert_false(p2p_sequence_is_divided(&serial));
}

static void
test_sequence_next_value_is_the_nodes_own(void **state)
{
	P2pSequence up = p2p_sequence_divide(&serial, 4, 16);
	P2pSequence back = p2p_sequence_divide(&down, 4, 16);
	int64_t value;

	(void) state;
	assert_true(p2p_sequence_next(&up, 5, &value) && value == 5);
	assert_true(p2p_sequence_next(&up, 6, &value) && value == 21);
	assert_true(p2p_sequence_next(&up, -20, &value) && value == -11);
	assert_true(p2p_sequence_next(&back, -11, &value) && value == -11);
	assert_true(p2p_sequence_next(&back, -12, &value) && value == -27);
	assert_false(p2p_sequence_next(&up, INT32_MAX, &value));
	assert_false(p2p_sequence_next(&back, INT64_MIN, &value));
}

/*
 * Return the number of the first part that a range has, and test that pools do not leave the range.
 */
static int64_t
range_begin(const P2pSequence *range, int64_t first, int64_t part, uint32_t step)
{
	int64_t begin = (range->min - 1 - first) / part;
	int64_t end = begin + P2P_NUMBERS / step;
	int64_t last = range->max - (range->max - range->start) % range->increment;

	assert_int_equal((range->start - 1) % range->increment, 0);
	assert_true(range->start == 1 || range->start - range->increment > first + begin * part);
	assert_true(last + range->increment - 1 <= first + end * part);
	assert_true(range->min <= range->start && range->start < range->min + range->increment);
	return begin;
}

/* Test all nodes with the same step: each part of a block belongs to one of them. */
static void
ranges_check(const P2pSequence *user, int64_t first, int64_t part, uint32_t step)
{
	uint8_t owned[P2P_NUMBERS] = {0};

	for (uint32_t number = 0; number < step; number++)
	{
		P2pSequence here = p2p_sequence_divide(user, number, step);
		P2pSequence other = p2p_sequence_divide(&here, step - 1 - number, step);
		P2pSequence again = p2p_sequence_divide(&other, 0, 1);
		int64_t begin = range_begin(&here, first, part, step);

		assert_true(p2p_sequence_is_range(&here) && p2p_sequence_is_divided(&here));
		assert_int_equal(here.increment, user->increment);
		assert_same(&again, user);
		again = p2p_sequence_divide(&other, number, step);
		assert_same(&again, &here);
		for (int64_t i = begin; i < begin + P2P_NUMBERS / step; i++)
			assert_int_equal(owned[i]++, 0);
		if (step < P2P_NUMBERS)
		{
			P2pSequence half = p2p_sequence_divide(&here, number, 2 * step);

			assert_int_equal(half.min, here.min);
			assert_int_equal(half.max, here.max - P2P_NUMBERS / step / 2 * part);
		}
	}
}

static void
test_sequence_pools_of_all_nodes_differ(void **state)
{
	static const int64_t increments[] = {2, 16, 50, 64, 1000, 16384};

	(void) state;
	for (uint32_t i = 0; i < sizeof(increments) / sizeof(increments[0]); i++)
	{
		P2pSequence small = pool;
		P2pSequence integer = pool;
		P2pSequence large = pool;
		const int64_t first = (int64_t) 1 << 47;

		small.increment = integer.increment = large.increment = increments[i];
		integer.max = integer.type_max = INT32_MAX;
		large.start = first + 1 + (increments[i] - first % increments[i]) % increments[i];
		for (uint32_t step = P2P_NUMBERS_LEAST_STEP; step <= P2P_NUMBERS; step *= 2)
		{
			ranges_check(&small, 0, (int64_t) 1 << 21, step);
			ranges_check(&integer, 0, (int64_t) 1 << 21, step);
			ranges_check(&large, first, (int64_t) 1 << 37, step);
		}
	}
}

static void
test_sequence_pool_keeps_its_values(void **state)
{
	P2pSequence user = pool;
	P2pSequence here;
	int64_t value;

	(void) state;
	user.start = 1020;
	here = p2p_sequence_divide(&user, 0, 16);
	assert_int_equal(here.start, 1020);
	assert_true(p2p_sequence_next(&here, -5, &value) && value == 20);
	assert_true(p2p_sequence_next(&here, 1021, &value) && value == 1070);
	assert_false(p2p_sequence_next(&here, here.max, &value) && value != here.max);
	assert_false(p2p_sequence_next(&here, here.max + 1, &value));
	here = p2p_sequence_divide(&here, 0, 1);
	assert_same(&here, &user);
	/* a start beyond integers leads to the second block */
	user.start = 3000000001;
	here = p2p_sequence_divide(&user, 0, 16);
	assert_true(here.min > (int64_t) 1 << 47 && here.start % 50 == 1);
}

/* Return a user's definition with the first ids that its creator chooses. */
static P2pSequence
created(P2pSequence user, uint32_t creator)
{
	user.first = p2p_first_ids_choose(&user, user.start, creator);
	return user;
}

/* A node of the model below, with the state of its sequence. */
typedef struct Node
{
	P2pSequence sequence;
	int64_t position;
} Node;

/* Like nextval(): nothing but the definition decides. Returns false at the end. */
static bool
node_draw(Node *node, int64_t *value)
{
	*value = node->position;
	if (*value < node->sequence.min || *value > node->sequence.max)
		return false;
	node->position += node->sequence.increment;
	return true;
}

/* Like setval(). */
static void
node_move(Node *node, int64_t from)
{
	if (!p2p_sequence_next(&node->sequence, from, &node->position))
		node->position = p2p_sequence_end(&node->sequence) + node->sequence.increment;
}

/*
 * Nodes draw, restart, set any value, and take the definition of another node, in a random order.
 * The creator may end its first ids at any time, or never. No node knows what another one has done.
 */
static void
first_ids_run(const P2pSequence *user, uint32_t seed)
{
	static const uint32_t numbers[] = {0, 8, 4, 12};
	static uint8_t drawn_by[UINT16_MAX + 1];
	uint32_t creator = seed % 4;
	P2pSequence known = created(*user, numbers[creator]);
	uint64_t random = seed;
	Node nodes[4];
	int64_t value;

	memset(drawn_by, 0, sizeof(drawn_by));
	for (uint32_t i = 0; i < 4; i++)
	{
		nodes[i].sequence = i == creator ? p2p_first_ids_define(&known)
										 : p2p_sequence_divide(&known, numbers[i], 16);
		node_move(&nodes[i], user->start);
	}
	assert_int_equal(nodes[creator].position, user->start);
	for (int event = 0; event < 60; event++)
	{
		uint32_t bits = (uint32_t) ((random = random * 6364136223846793005 + 1) >> 33);
		uint32_t i = bits % 4;
		Node *node = &nodes[i];
		P2pSequence restored;

		if (bits / 4 % 8 == 0)
			node->position = node->sequence.start;
		else if (bits / 4 % 8 == 1)
			node_move(node, user->increment * (int64_t) (bits / 32 % 5000));
		else if (bits / 4 % 8 == 2)
		{
			const Node *sponsor = &nodes[bits / 32 % 4];

			node->sequence = p2p_sequence_divide(&sponsor->sequence, numbers[i], 16);
			node_move(node, sponsor->position);
		}
		for (uint32_t n = bits / 128 % 700; n > 0 && node_draw(node, &value); n--)
		{
			assert_true(drawn_by[(uint16_t) value] == 0 || drawn_by[(uint16_t) value] == i + 1);
			drawn_by[(uint16_t) value] = (uint8_t) (i + 1);
		}
		restored = p2p_sequence_divide(&node->sequence, 0, 1);
		assert_true(p2p_sequence_is_divided(&node->sequence));
		assert_same(&restored, user);
	}
}

static void
test_sequence_first_ids_belong_to_the_creator(void **state)
{
	static const int64_t definitions[][4] = {
		{1, 1, 1, INT16_MAX},   {1000, 1, 1, INT16_MAX}, {0, 1, 0, 9999},
		{1, 1, 1, 1030},        {-1, -1, INT16_MIN, -1}, {500, -1, -9000, 700},
		{-300, 1, -300, 20000}, {1, 1, -20000, 20000},   {1, 1, 1, 20000},
	};

	(void) state;
	for (size_t i = 0; i < sizeof(definitions) / sizeof(definitions[0]); i++)
	{
		P2pSequence user = {.start = definitions[i][0],
							.increment = definitions[i][1],
							.min = definitions[i][2],
							.max = definitions[i][3],
							.type_min = INT16_MIN,
							.type_max = INT16_MAX};

		for (uint32_t seed = 0; seed < 200; seed++)
			first_ids_run(&user, seed);
	}
}

/* Let all nodes draw all their values, twice with CYCLE. An ORM uses the values in between, too. */
static void
recorded_check(P2pSequence user, uint32_t step)
{
	static uint16_t drawn_by[UINT16_MAX + 1];
	int64_t size = user.increment < 0 ? -user.increment : user.increment;

	memset(drawn_by, 0, sizeof(drawn_by));
	user.first.record = p2p_sequence_record(&user);
	assert_true(p2p_sequence_can_be_divided(&user) && !p2p_sequence_is_divided(&user));
	for (uint32_t number = 0; number < step; number++)
	{
		Node node = {p2p_sequence_divide(&user, number, step)};
		P2pSequence restored = p2p_sequence_divide(&node.sequence, 0, 1);
		int64_t value;

		assert_true(p2p_sequence_is_divided(&node.sequence) &&
					node.sequence.min < node.sequence.max);
		assert_true(node.sequence.start >= node.sequence.min &&
					node.sequence.start <= node.sequence.max);
		assert_same(&restored, &user);
		node_move(&node, user.start);
		for (int round = 0; round <= user.cycle; round++)
		{
			while (node_draw(&node, &value))
			{
				assert_true(round == 1 || (value >= user.min && value <= user.max));
				for (int64_t i = 0; i < size; i++)
				{
					uint16_t *by = &drawn_by[(uint16_t) (value + i)];

					assert_true(*by == 0 || *by == number + 1);
					*by = (uint16_t) (number + 1);
				}
			}
			node.position = user.increment < 0 ? node.sequence.max : node.sequence.min;
		}
	}
}

static void
test_sequence_recorded_values_of_all_nodes_differ(void **state)
{
	static const int64_t definitions[][5] = {
		{1, 1, 1, 9999, true},         {9990, 1, 1, 9999, true},    {1, 1, 1, 20, false},
		{1, 1, 1, 20, true},           {-1, -7, -30000, -1, false}, {100, 10, 0, 30000, false},
		{5, -3, -9000, 50, true},      {1, 2, 1, 30000, true},      {1, 1, INT16_MIN, 5000, false},
		{1000, 4, 1000, 30000, false},
	};

	(void) state;
	for (size_t i = 0; i < sizeof(definitions) / sizeof(definitions[0]); i++)
	{
		const int64_t *d = definitions[i];
		P2pSequence user = {d[0], d[1], d[2], d[3], INT16_MIN, INT16_MAX, d[4] != 0};

		for (uint32_t step = P2P_NUMBERS_LEAST_STEP; step <= P2P_NUMBERS; step *= 4)
		{
			P2pSequence with_block = user;

			with_block.first.record.block = p2p_pool_block_choose(&user, user.start + 500, false);
			recorded_check(user, step);
			recorded_check(with_block, step);
		}
	}
}

static void
test_sequence_first_ids_suit_the_type(void **state)
{
	P2pSequence user = created(serial, 8);

	(void) state;
	/* as many as a divided sequence has values */
	assert_int_equal(user.first.last, INT32_MAX / 16 + 1);
	assert_int_equal(created(down, 0).first.last, -1000000000);
	user = down;
	user.start = user.max = INT64_MAX - 2 * P2P_NUMBERS;
	assert_int_equal(created(user, 0).first.last, user.start - 999999999);
	assert_false(p2p_first_ids_choose(&serial, INT32_MAX - P2P_NUMBERS, 0).exist);
	assert_false(p2p_first_ids_choose(&serial, (int64_t) INT32_MAX + 1, 0).exist);
}

static void
test_sequence_pool_starts_on_its_creator(void **state)
{
	(void) state;
	for (uint32_t creator = 0; creator < 16; creator++)
	{
		P2pSequence user = pool;
		P2pSequence own;

		user.start = creator % 2 == 0 ? 1 : 1000000001;
		user = created(user, creator);
		own = p2p_sequence_divide(&user, creator, 16);
		assert_int_equal(own.start, user.start);
		for (uint32_t number = 0; number < P2P_NUMBERS; number++)
		{
			P2pSequence share = p2p_sequence_divide(&user, number % 16, 16);
			P2pSequence part = p2p_sequence_divide(&user, number, P2P_NUMBERS);

			assert_true(part.min >= share.min && part.max <= share.max);
			/* a node that doubles its step stays where it is */
			assert_int_equal(part.min == share.min, number < 16);
			assert_int_equal(share.min > own.max || share.max < own.min, number % 16 != creator);
		}
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_sequence_values_of_all_nodes_differ),
		cmocka_unit_test(test_sequence_definition_of_the_user_is_restored),
		cmocka_unit_test(test_sequence_others_need_a_record),
		cmocka_unit_test(test_sequence_recorded_values_of_all_nodes_differ),
		cmocka_unit_test(test_sequence_next_value_is_the_nodes_own),
		cmocka_unit_test(test_sequence_pools_of_all_nodes_differ),
		cmocka_unit_test(test_sequence_pool_keeps_its_values),
		cmocka_unit_test(test_sequence_first_ids_belong_to_the_creator),
		cmocka_unit_test(test_sequence_first_ids_suit_the_type),
		cmocka_unit_test(test_sequence_pool_starts_on_its_creator),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
