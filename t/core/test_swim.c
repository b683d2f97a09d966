/*
 * test_swim.c
 *	  Failure detection of one node: whom it asks, when it accuses a member, and when it believes
 *	  that a member is dead. contrib/sim/swim tests whole groups.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "assert_between.h"
#include "p2p_swim.h"

#define MS INT64_C(1000)
#define SECOND (1000 * MS)
#define START (100 * SECOND)
#define DEAD_AFTER (12 * SECOND)
#define SHORTEST (DEAD_AFTER / P2P_SWIM_SHORTENED)

typedef struct World
{
	P2pSwim swim; /* of node 0 */
	int64_t now;
	bool silent[P2P_MAX_MEMBERS]; /* members that do not answer */
	int asked[P2P_MAX_MEMBERS];   /* how often each member was asked */
} World;

static World
world(int members)
{
	World w = {.now = START};

	p2p_swim_init(&w.swim, 0, 42);
	w.swim.interval_us = SECOND;
	w.swim.dead_after_us = DEAD_AFTER;
	for (int i = 1; i < members; i++)
		p2p_swim_admit(&w.swim, i, w.now);
	return w;
}

/* Let time pass. The others answer at once. */
static void
pass(World *w, int64_t time)
{
	int64_t end = w->now + time;
	int member;

	for (;;)
	{
		p2p_swim_tick(&w->swim, w->now);
		while ((member = p2p_swim_next(&w->swim, w->now)) >= 0)
		{
			w->asked[member]++;
			if (!w->silent[member])
				p2p_swim_answered(&w->swim, member, w->now);
		}
		assert_true(w->swim.due_us >= w->now);
		if (w->swim.due_us >= end)
			break;
		w->now = w->swim.due_us;
	}
	w->now = end;
}

static P2pSwimState
state(const World *w, int member)
{
	return w->swim.members[member].state;
}

/* Let time pass until a member is in a state, and return how long it took. */
static int64_t
until(World *w, int member, P2pSwimState wanted)
{
	int64_t start = w->now;

	while (state(w, member) != wanted && w->now < start + 10 * DEAD_AFTER)
		pass(w, 10 * MS);
	assert_int_equal(state(w, member), wanted);
	return w->now - start;
}

static P2pSwimSuspicion
accusation(uint64_t counter, uint8_t by)
{
	return (P2pSwimSuspicion) {.counter = counter, .naccusers = 1, .accusers = {by}};
}

static void
test_swim_order_has_each_number_once(void **unused)
{
	P2pSwimOrder order = {0};
	uint64_t random = 7;

	(void) unused;
	for (uint32_t n = 1; n < 60; n++)
	{
		for (int pass = 0; pass < 3; pass++)
		{
			bool seen[60] = {false};

			for (uint32_t i = 0; i < n; i++)
			{
				uint32_t number = p2p_swim_order_next(&order, n, &random);

				assert_true(number < n);
				assert_false(seen[number]);
				seen[number] = true;
			}
		}
	}
}

static void
test_swim_work_does_not_grow_with_the_group(void **unused)
{
	World w = world(100);
	int asked = 0;

	(void) unused;
	pass(&w, SECOND);
	memset(w.asked, 0, sizeof(w.asked));
	pass(&w, 100 * SECOND);
	for (int i = 1; i < 100; i++)
	{
		assert_true(w.asked[i] >= 2);
		asked += w.asked[i];
	}
	assert_between(asked, 290, 310);
}

static void
test_swim_member_is_dead_until_it_answers(void **unused)
{
	World w = world(3);

	(void) unused;
	assert_int_equal(state(&w, 1), P2P_SWIM_DEAD);
	assert_int_equal(state(&w, 3), P2P_SWIM_ABSENT);
	w.silent[2] = true;
	pass(&w, SECOND);
	assert_int_equal(state(&w, 1), P2P_SWIM_ALIVE);
	assert_int_equal(state(&w, 2), P2P_SWIM_DEAD);
	p2p_swim_announced(&w.swim, 2, 5, w.now);
	assert_int_equal(state(&w, 2), P2P_SWIM_ALIVE);
	p2p_swim_remove(&w.swim, 2);
	assert_int_equal(state(&w, 2), P2P_SWIM_ABSENT);
	pass(&w, 20 * SECOND);
	assert_int_equal(state(&w, 2), P2P_SWIM_ABSENT);
}

static void
test_swim_silent_member_dies_after_the_longest_time(void **unused)
{
	World w = world(5);
	P2pSwimSuspicion suspicion;
	int64_t time;

	(void) unused;
	pass(&w, 5 * SECOND);
	w.silent[3] = true;
	(void) until(&w, 3, P2P_SWIM_SUSPECT);
	assert_true(p2p_swim_suspicion_get(&w.swim, 3, &suspicion));
	assert_int_equal(suspicion.naccusers, 1);
	assert_int_equal(suspicion.accusers[0], 0);
	time = until(&w, 3, P2P_SWIM_DEAD);
	assert_between(time, DEAD_AFTER - 50 * MS, DEAD_AFTER + 50 * MS);
	assert_int_equal(w.swim.health, 0);
	for (int i = 1; i < 5; i++)
		assert_int_equal(state(&w, i), i == 3 ? P2P_SWIM_DEAD : P2P_SWIM_ALIVE);

	w.silent[3] = false;
	assert_true(until(&w, 3, P2P_SWIM_ALIVE) < 3 * SECOND);
	assert_false(p2p_swim_suspicion_get(&w.swim, 3, &suspicion));
}

static void
test_swim_confirmations_shorten_a_suspicion(void **unused)
{
	int64_t before = DEAD_AFTER + SECOND;

	(void) unused;
	for (uint8_t confirmations = 0; confirmations <= 3; confirmations++)
	{
		World w = world(6);
		int64_t time;

		pass(&w, 5 * SECOND);
		w.silent[5] = true;
		(void) until(&w, 5, P2P_SWIM_SUSPECT);
		for (uint8_t i = 1; i <= confirmations; i++)
		{
			P2pSwimSuspicion suspicion = accusation(0, i);

			/* twice counts once */
			p2p_swim_suspicion_received(&w.swim, i, 5, &suspicion);
			p2p_swim_suspicion_received(&w.swim, i, 5, &suspicion);
		}
		time = until(&w, 5, P2P_SWIM_DEAD);
		assert_true(time < before);
		before = time;
	}
	assert_between(before, SHORTEST - 50 * MS, SHORTEST + 50 * MS);
}

static void
test_swim_accusations_of_others_kill_nobody(void **unused)
{
	World w = world(6);
	int asked;

	(void) unused;
	pass(&w, 5 * SECOND);
	asked = w.asked[5];
	for (int seconds = 0; seconds < 60; seconds++)
	{
		for (uint8_t i = 0; i < 5; i++)
		{
			P2pSwimSuspicion suspicion = accusation(0, i);

			p2p_swim_suspicion_received(&w.swim, 1, 5, &suspicion);
		}
		pass(&w, SECOND);
		assert_int_equal(state(&w, 5), P2P_SWIM_ALIVE);
		assert_true(seconds > 0 || w.asked[5] > asked);
	}
}

static void
test_swim_new_state_clears_a_suspect(void **unused)
{
	World w = world(5);
	P2pSwimSuspicion suspicion = accusation(7, 2);

	(void) unused;
	pass(&w, 5 * SECOND);
	p2p_swim_announced(&w.swim, 1, 7, w.now);
	w.silent[1] = true;
	(void) until(&w, 1, P2P_SWIM_SUSPECT);
	p2p_swim_suspicion_received(&w.swim, 2, 1, &suspicion);
	p2p_swim_announced(&w.swim, 1, 7, w.now);
	assert_int_equal(state(&w, 1), P2P_SWIM_SUSPECT);
	p2p_swim_announced(&w.swim, 1, 8, w.now);
	assert_int_equal(state(&w, 1), P2P_SWIM_ALIVE);
	assert_false(p2p_swim_suspicion_get(&w.swim, 1, &suspicion));

	/* an accusation that is older than the state does not count */
	suspicion = accusation(7, 2);
	p2p_swim_suspicion_received(&w.swim, 2, 1, &suspicion);
	assert_false(p2p_swim_suspicion_get(&w.swim, 1, &suspicion));
}

static void
test_swim_node_defends_itself(void **unused)
{
	World w = world(5);
	P2pSwimSuspicion suspicion = accusation(3, 4);

	(void) unused;
	p2p_swim_announced(&w.swim, 0, 3, w.now);
	pass(&w, 5 * SECOND);
	assert_false(w.swim.suspected);
	p2p_swim_suspicion_received(&w.swim, 1, 0, &suspicion);
	assert_true(w.swim.suspected);
	assert_int_equal(w.swim.health, 1);
	memset(w.asked, 0, sizeof(w.asked));
	p2p_swim_announced(&w.swim, 0, 4, w.now);
	assert_false(w.swim.suspected);
	/* both who told it and who accuses it hear from it soon */
	pass(&w, 150 * MS);
	assert_true(w.asked[1] > 0);
	assert_true(w.asked[4] > 0);
	p2p_swim_suspicion_received(&w.swim, 1, 0, &suspicion);
	assert_false(w.swim.suspected);
}

static void
test_swim_time_without_running_does_not_count(void **unused)
{
	World w = world(5);

	(void) unused;
	pass(&w, 5 * SECOND);
	/* all have been asked, and the answers are not read yet */
	for (int i = 1; i < 5; i++)
		w.silent[i] = true;
	pass(&w, 1500 * MS);
	for (int i = 1; i < 5; i++)
		w.silent[i] = false;
	w.now += 3600 * SECOND;
	pass(&w, 2 * SECOND);
	for (int i = 1; i < 5; i++)
	{
		assert_int_equal(state(&w, i), P2P_SWIM_ALIVE);
		assert_true(w.swim.members[i].since_us < START + 5 * SECOND);
	}
}

static void
test_swim_node_without_answers_waits_longer(void **unused)
{
	World w = world(8);

	(void) unused;
	pass(&w, 5 * SECOND);
	for (int i = 1; i < 8; i++)
		w.silent[i] = true;
	pass(&w, 5 * SECOND);
	assert_true(w.swim.health > 1);
	assert_true(w.swim.health <= P2P_SWIM_WORST_HEALTH);
	for (int i = 1; i < 8; i++)
		w.silent[i] = false;
	pass(&w, 10 * SECOND);
	assert_int_equal(w.swim.health, 0);
}

static void
test_swim_lost_connection_is_noticed_at_once(void **unused)
{
	World w = world(5);

	(void) unused;
	pass(&w, 5 * SECOND);
	w.silent[2] = true;
	for (int64_t time = 0; time < P2P_SWIM_TIMEOUT_US + 200 * MS; time += 10 * MS)
	{
		p2p_swim_failed(&w.swim, 2, w.now);
		pass(&w, 10 * MS);
	}
	assert_int_equal(state(&w, 2), P2P_SWIM_SUSPECT);
}

static void
test_swim_member_that_is_rarely_asked_is_suspected_at_once(void **unused)
{
	World w = world(50);
	int member = 1;

	(void) unused;
	pass(&w, 60 * SECOND);
	/* its turn comes every 16 seconds, and others pass on its states */
	while (w.now - w.swim.members[member].answered_us < DEAD_AFTER)
		member++;
	w.silent[member] = true;
	p2p_swim_announced(&w.swim, member, 1, w.now);
	p2p_swim_failed(&w.swim, member, w.now);
	pass(&w, 2 * P2P_SWIM_TIMEOUT_US + 100 * MS);
	assert_int_equal(state(&w, member), P2P_SWIM_SUSPECT);
}

static void
test_swim_member_with_a_broken_link_is_left_alone(void **unused)
{
	World w = world(5);
	uint64_t counter = 1;
	P2pSwimSuspicion suspicion;

	(void) unused;
	pass(&w, 5 * SECOND);
	w.silent[2] = true;
	for (int64_t time = 0; time < 10 * DEAD_AFTER; time += DEAD_AFTER / 4)
	{
		p2p_swim_announced(&w.swim, 2, counter++, w.now);
		pass(&w, DEAD_AFTER / 4);
		assert_int_not_equal(state(&w, 2), P2P_SWIM_DEAD);
		assert_true(time < 2 * DEAD_AFTER || !p2p_swim_suspicion_get(&w.swim, 2, &suspicion));
	}
	(void) until(&w, 2, P2P_SWIM_DEAD);
}

static void
test_swim_indirect_member_lives_by_its_states(void **unused)
{
	World w = world(4);
	P2pSwimSuspicion accusation = {.counter = 2, .naccusers = 1, .accusers = {1}};

	(void) unused;
	for (int member = 2; member <= 3; member++)
	{
		p2p_swim_set_indirect(&w.swim, member, true, w.now);
		p2p_swim_announced(&w.swim, member, 2, w.now);
	}
	p2p_swim_suspicion_received(&w.swim, 1, 3, &accusation);
	assert_false(p2p_swim_suspicion_get(&w.swim, 3, &accusation));
	pass(&w, DEAD_AFTER / 2 - SECOND);
	assert_int_equal(state(&w, 3), P2P_SWIM_ALIVE);
	pass(&w, 3 * SECOND);
	assert_int_equal(state(&w, 2), P2P_SWIM_ALIVE);
	assert_int_equal(state(&w, 3), P2P_SWIM_DEAD);
	pass(&w, DEAD_AFTER / 2);
	assert_int_equal(state(&w, 2), P2P_SWIM_DEAD);
	p2p_swim_announced(&w.swim, 3, 3, w.now);
	pass(&w, DEAD_AFTER - SECOND);
	assert_int_equal(state(&w, 3), P2P_SWIM_ALIVE);
	assert_int_equal(w.asked[2] + w.asked[3], 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_swim_order_has_each_number_once),
		cmocka_unit_test(test_swim_work_does_not_grow_with_the_group),
		cmocka_unit_test(test_swim_member_is_dead_until_it_answers),
		cmocka_unit_test(test_swim_silent_member_dies_after_the_longest_time),
		cmocka_unit_test(test_swim_confirmations_shorten_a_suspicion),
		cmocka_unit_test(test_swim_accusations_of_others_kill_nobody),
		cmocka_unit_test(test_swim_new_state_clears_a_suspect),
		cmocka_unit_test(test_swim_node_defends_itself),
		cmocka_unit_test(test_swim_time_without_running_does_not_count),
		cmocka_unit_test(test_swim_node_without_answers_waits_longer),
		cmocka_unit_test(test_swim_lost_connection_is_noticed_at_once),
		cmocka_unit_test(test_swim_member_that_is_rarely_asked_is_suspected_at_once),
		cmocka_unit_test(test_swim_member_with_a_broken_link_is_left_alone),
		cmocka_unit_test(test_swim_indirect_member_lives_by_its_states),
	};

	return cmocka_run_group_tests_name("swim", tests, NULL, NULL);
}
