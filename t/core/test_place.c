/*
 * test_place.c
 *	  Which nodes get the replicas of a table.
 *
 * When a node may drop its replica is tried in every order of events by contrib/sim/place.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "assert_between.h"
#include "p2p_place.h"

#define NODES 5
#define TABLES 1000

/* Fill in places for a table whose holders are the wanted ones among the first n nodes. */
static void
places_make(P2pPlace *places, uint32_t n, uint32_t key, uint32_t replicas)
{
	for (uint32_t i = 0; i < n; i++)
	{
		P2pId id;

		memset(&id, (int) i + 1, sizeof(id));
		places[i] = (P2pPlace) {P2P_PLACE_NONE, true, p2p_place_rank(key, &id), false};
	}
	(void) p2p_place_plan(places, n, replicas);
	for (uint32_t i = 0; i < n; i++)
		if (places[i].replica_state == P2P_PLACE_FILLS)
			places[i].replica_state = P2P_PLACE_HOLDS;
}

/*
 * All nodes get about the same number of tables, and a new one takes only its share from the
 * others.
 */
static void
test_few_tables_move(void **state)
{
	uint32_t have[NODES] = {0};
	uint32_t moved = 0;

	(void) state;
	for (uint32_t key = 0; key < TABLES; key++)
	{
		P2pPlace before[NODES];
		P2pPlace after[NODES];
		uint32_t replicas = 0;

		places_make(before, NODES - 1, key, 2);
		places_make(after, NODES, key, 2);
		for (uint32_t i = 0; i < NODES; i++)
		{
			replicas += after[i].replica_state == P2P_PLACE_HOLDS;
			have[i] += after[i].replica_state == P2P_PLACE_HOLDS;
			if (i < NODES - 1 && after[i].replica_state == P2P_PLACE_HOLDS)
				assert_int_equal(before[i].replica_state, P2P_PLACE_HOLDS);
		}
		assert_int_equal(replicas, 2);
		moved += after[NODES - 1].replica_state == P2P_PLACE_HOLDS;
	}
	for (uint32_t i = 0; i < NODES; i++)
		assert_between(have[i], 2 * TABLES / NODES * 8 / 10, 2 * TABLES / NODES * 12 / 10);
	assert_int_equal(moved, have[NODES - 1]);
}

/* A node that cannot be used keeps its replica until another one has it. */
static void
test_replacement(void **state)
{
	P2pPlace places[] = {{P2P_PLACE_HOLDS, true, 30, false},
						 {P2P_PLACE_HOLDS, false, 20, false},
						 {P2P_PLACE_NONE, true, 10, false}};

	(void) state;
	assert_true(p2p_place_plan(places, 3, 2));
	assert_int_equal(places[1].replica_state, P2P_PLACE_HOLDS);
	assert_int_equal(places[2].replica_state, P2P_PLACE_FILLS);
	assert_false(p2p_place_plan(places, 3, 2));
	places[2].replica_state = P2P_PLACE_HOLDS;
	assert_true(p2p_place_plan(places, 3, 2));
	assert_int_equal(places[1].replica_state, P2P_PLACE_NONE);
	assert_false(p2p_place_plan(places, 3, 2));

	/* there are not enough nodes, or none: nobody is taken from the list */
	assert_false(p2p_place_plan(places, 3, 3));
	places[0].usable = places[2].usable = false;
	assert_false(p2p_place_plan(places, 3, 2));
}

/* The other nodes keep their replicas while a wanted one is down. */
static void
test_wanted_node_is_down(void **state)
{
	P2pPlace places[] = {{P2P_PLACE_HOLDS, true, 30, true}, {P2P_PLACE_HOLDS, true, 20, false}};

	(void) state;
	assert_false(p2p_place_plan(places, 2, 1));
	places[0].is_down = false;
	assert_true(p2p_place_plan(places, 2, 1));
	assert_int_equal(places[1].replica_state, P2P_PLACE_NONE);
}

/* 0 replicas: on all usable nodes. */
static void
test_everywhere(void **state)
{
	P2pPlace places[] = {{P2P_PLACE_HOLDS, true, 30, false},
						 {P2P_PLACE_NONE, false, 20, false},
						 {P2P_PLACE_NONE, true, 10, false}};

	(void) state;
	assert_true(p2p_place_plan(places, 3, 0));
	assert_int_equal(places[1].replica_state, P2P_PLACE_NONE);
	assert_int_equal(places[2].replica_state, P2P_PLACE_FILLS);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_few_tables_move),
		cmocka_unit_test(test_replacement),
		cmocka_unit_test(test_wanted_node_is_down),
		cmocka_unit_test(test_everywhere),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
