/*
 * test_bag.c
 *	  How many equal rows survive a set of transactions. Random histories are checked against Hall's
 *	  theorem, by trying all subsets.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "p2p_bag.h"

#define ORIGINS 4
#define EACH 3
#define CHANGES (ORIGINS * EACH)

static uint32_t
survivors(const P2pBagChange *changes, uint32_t n)
{
	uint32_t *scratch = malloc(sizeof(uint32_t) * p2p_bag_scratch(changes, n));
	uint32_t left = p2p_bag_survivors(changes, n, scratch);

	free(scratch);
	return left;
}

static bool
has_seen(const P2pBagChange *later, const P2pBagChange *earlier)
{
	return later->origin == earlier->origin ? earlier->seq < later->seq
											: earlier->seq <= later->deps[earlier->origin];
}

/* The greatest excess of some rows over the deletes that have seen one of them. */
static int
deficiency(const P2pBagChange *changes)
{
	int most = 0;

	for (unsigned subset = 0; subset < 1u << CHANGES; subset++)
	{
		int excess = 0;

		for (int i = 0; i < CHANGES; i++)
		{
			bool reaches = false;

			for (int k = 0; k < CHANGES; k++)
				reaches |= (subset >> k & 1) != 0 && has_seen(&changes[i], &changes[k]);
			excess += (subset >> i & 1) != 0 ? (int) changes[i].added : 0;
			excess -= reaches ? (int) changes[i].removed : 0;
		}
		most = excess > most ? excess : most;
	}
	return most;
}

static void
test_bag_transaction_deletes_its_own_rows_first(void **state)
{
	P2pBagChange change = {0};

	(void) state;
	for (const char *operation = "-++-"; *operation != '\0'; operation++)
		p2p_bag_note(&change, *operation == '+');
	assert_int_equal(change.removed, 1);
	assert_int_equal(change.added, 1);
	assert_int_equal(survivors(&change, 1), 1);
	assert_int_equal(survivors(&change, 0), 0);
}

static void
changes_draw(P2pBagChange changes[CHANGES], uint64_t deps[CHANGES][ORIGINS])
{
	for (uint32_t i = 0; i < CHANGES; i++)
	{
		for (int origin = 0; origin < ORIGINS; origin++)
			deps[i][origin] = rand() % 2 == 0 ? 0 : (uint64_t) (rand() % (EACH + 1));
		changes[i] = (P2pBagChange) {i / EACH, i % EACH + 1, deps[i], (uint32_t) (rand() % 3),
									 (uint32_t) (rand() % 3)};
	}
}

static void
test_bag_matching_is_maximal(void **state)
{
	(void) state;
	srand(1);
	for (int round = 0; round < 200; round++)
	{
		P2pBagChange changes[CHANGES];
		uint64_t deps[CHANGES][ORIGINS];

		changes_draw(changes, deps);
		assert_int_equal(survivors(changes, CHANGES), deficiency(changes));
	}
}

static void
test_bag_rival_frees_no_survivor(void **state)
{
	(void) state;
	srand(2);
	for (int round = 0; round < 2000; round++)
	{
		P2pBagChange changes[CHANGES];
		uint64_t deps[CHANGES][ORIGINS];
		uint32_t scratch[1 + 5 * CHANGES];
		bool is_rival[CHANGES];

		changes_draw(changes, deps);
		p2p_bag_rivals(changes, CHANGES, scratch, is_rival);
		for (uint32_t i = 0; i < CHANGES; i++)
		{
			P2pBagChange whole = changes[i];
			uint32_t left = survivors(changes, CHANGES);

			changes[i] = p2p_bag_without(whole, 0, 1);
			assert_int_equal(is_rival[i], whole.removed > 0 && survivors(changes, CHANGES) == left);
			changes[i] = whole;
		}
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_bag_transaction_deletes_its_own_rows_first),
		cmocka_unit_test(test_bag_matching_is_maximal),
		cmocka_unit_test(test_bag_rival_frees_no_survivor),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
