/*
 * test_relay.c
 *	  Relays in large groups: each origin has a tree of nodes that ask each other, and all nodes
 *	  that know the same members compute the same tree. A relay that lags is avoided.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "assert_between.h"
#include "p2p_crypto.h"
#include "p2p_relay.h"

#define SECOND ((int64_t) 1000000)
#define TIMEOUT_US SECOND

/* Fill members with n nodes. Their ids are hashes, like those of real nodes. */
static void
make_members(P2pOrigin *members, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
	{
		uint8_t hash[P2P_HASH_SIZE];

		p2p_hash(&i, sizeof(i), NULL, 0, hash);
		memcpy(members[i].id.bytes, hash, P2P_ID_SIZE);
		members[i].epoch = 1;
	}
}

/* Return the index of the node that member asks for the batches of origin. */
static uint32_t
source_of(const P2pOrigin *members, uint32_t n, uint32_t member, uint32_t origin)
{
	uint32_t relay;

	return p2p_relay_find(members, n, &members[member], &members[origin], P2P_FANOUT, &relay)
			   ? relay
			   : origin;
}

static void
test_relay_small_groups_have_none(void **state)
{
	P2pOrigin members[P2P_FANOUT + 1];

	(void) state;
	make_members(members, P2P_FANOUT + 1);
	for (uint32_t origin = 0; origin <= P2P_FANOUT; origin++)
	{
		for (uint32_t i = 0; i <= P2P_FANOUT; i++)
			assert_int_equal(source_of(members, P2P_FANOUT + 1, i, origin), origin);
	}
}

/*
 * For every group size and origin: no node is asked by more nodes than the fan-out, and each node
 * reaches the origin in few steps.
 */
static void
test_relay_makes_a_tree_of_small_depth(void **state)
{
	P2pOrigin members[P2P_MAX_MEMBERS];

	(void) state;
	make_members(members, P2P_MAX_MEMBERS);
	for (uint32_t n = 1; n <= P2P_MAX_MEMBERS; n += n < 12 ? 1 : 29)
	{
		for (uint32_t origin = 0; origin < n; origin += n < 12 ? 1 : 7)
		{
			uint32_t source[P2P_MAX_MEMBERS];
			uint32_t askers[P2P_MAX_MEMBERS] = {0};

			for (uint32_t i = 0; i < n; i++)
				source[i] = source_of(members, n, i, origin);
			for (uint32_t i = 0; i < n; i++)
			{
				uint32_t depth = 0;

				for (uint32_t at = i; at != origin; at = source[at])
					assert_true(++depth <= 5); /* 3 + 9 + 27 + 81 + ... */
				if (i != origin)
					assert_true(++askers[source[i]] <= P2P_FANOUT);
			}
		}
	}
}

static void
test_relay_does_not_hang_on_the_order_of_the_list(void **state)
{
	P2pOrigin members[20];
	P2pOrigin reversed[20];

	(void) state;
	make_members(members, 20);
	for (uint32_t i = 0; i < 20; i++)
		reversed[i] = members[19 - i];
	for (uint32_t i = 0; i < 20; i++)
		assert_int_equal(source_of(members, 20, i, 7), 19 - source_of(reversed, 20, 19 - i, 12));
}

/* Each origin has its own tree, so that no node relays for all origins. */
static void
test_relay_work_is_shared(void **state)
{
	P2pOrigin members[16];
	uint32_t askers[16] = {0};

	(void) state;
	make_members(members, 16);
	for (uint32_t origin = 0; origin < 16; origin++)
	{
		for (uint32_t i = 0; i < 16; i++)
		{
			uint32_t source = source_of(members, 16, i, origin);

			if (i != origin && source != origin)
				askers[source]++;
		}
	}
	/* 16 origins, and 12 of the 15 receivers of each use a relay: 12 for each node on average */
	for (uint32_t i = 0; i < 16; i++)
		assert_between(askers[i], 3, 27);
}

static void
test_relay_strangers_have_none(void **state)
{
	P2pOrigin members[21];
	uint32_t relay;

	(void) state;
	make_members(members, 21);
	/* an origin that has left; a node that is not admitted yet; a fan-out of 0 */
	assert_false(p2p_relay_find(members, 20, &members[3], &members[20], P2P_FANOUT, &relay));
	assert_false(p2p_relay_find(members, 20, &members[20], &members[3], P2P_FANOUT, &relay));
	for (uint32_t i = 0; i < 20; i++)
		assert_false(p2p_relay_find(members, 20, &members[i], &members[3], 0, &relay));
	assert_false(p2p_relay_find(members, 0, &members[1], &members[3], P2P_FANOUT, &relay));
}

static void
test_relay_that_keeps_up_is_trusted(void **state)
{
	P2pRelayTrust trust = {0};

	(void) state;
	assert_true(p2p_relay_is_trusted(&trust, 1));
	for (int64_t now = SECOND; now < 100 * SECOND; now += SECOND)
	{
		uint64_t head = (uint64_t) (now / 1000);

		/* always behind the newest report of the origin, never behind the one a second before */
		p2p_relay_expect(&trust, head, head - 500, now);
		assert_false(p2p_relay_detect_late(&trust, head + 500, now + SECOND, TIMEOUT_US));
		assert_true(p2p_relay_is_trusted(&trust, now + SECOND));
	}
}

static void
test_relay_that_lags_is_avoided(void **state)
{
	P2pRelayTrust trust = {0};

	(void) state;
	p2p_relay_expect(&trust, 100, 90, SECOND);
	/* a later report of the origin does not give the relay more time */
	p2p_relay_expect(&trust, 200, 95, SECOND + SECOND / 2);
	assert_false(p2p_relay_detect_late(&trust, 99, 2 * SECOND - 1, TIMEOUT_US));
	assert_true(p2p_relay_detect_late(&trust, 99, 2 * SECOND, TIMEOUT_US));
	assert_false(p2p_relay_is_trusted(&trust, 2 * SECOND));
	assert_false(p2p_relay_is_trusted(&trust, 32 * SECOND - 1));
	assert_true(p2p_relay_is_trusted(&trust, 32 * SECOND));
	/* a late relay is reported once */
	assert_false(p2p_relay_detect_late(&trust, 99, 3 * SECOND, TIMEOUT_US));
}

static void
test_relay_is_avoided_longer_each_time(void **state)
{
	P2pRelayTrust trust = {0};
	int64_t now = SECOND;
	int64_t avoided = 0;

	(void) state;
	for (int i = 0; i < 10; i++)
	{
		int64_t before = avoided;

		p2p_relay_expect(&trust, 100, 90, now);
		now += TIMEOUT_US;
		assert_true(p2p_relay_detect_late(&trust, 90, now, TIMEOUT_US));
		avoided = trust.avoid_until_us - now;
		assert_true(avoided == 600 * SECOND || avoided >= 2 * before);
		now = trust.avoid_until_us;
	}
	assert_true(avoided == 600 * SECOND);

	/* after the relay has delivered what was expected, the time to avoid it starts at 30 s again */
	p2p_relay_expect(&trust, 100, 90, now);
	p2p_relay_expect(&trust, 200, 150, now + 1);
	assert_true(p2p_relay_detect_late(&trust, 150, now + 1 + TIMEOUT_US, TIMEOUT_US));
	assert_int_equal(trust.avoid_until_us, now + 1 + TIMEOUT_US + 30 * SECOND);
}

static void
test_relay_nothing_is_awaited_of_others(void **state)
{
	P2pRelayTrust trust = {0};

	(void) state;
	p2p_relay_expect(&trust, 100, 90, SECOND);
	p2p_relay_forget(&trust);
	assert_false(p2p_relay_detect_late(&trust, 90, 100 * SECOND, TIMEOUT_US));
	/* an origin that has nothing new */
	p2p_relay_expect(&trust, 90, 90, SECOND);
	assert_false(p2p_relay_detect_late(&trust, 90, 100 * SECOND, TIMEOUT_US));
}

/*
 * A relay that delivers, but slowly, is replaced; and is asked again if the other one is as slow.
 */
static void
test_relay_that_is_slow_is_replaced(void **state)
{
	P2pRelayTrust trust = {0};
	P2pOrigin members[2];
	int64_t now = SECOND;
	uint64_t have = 0;

	(void) state;
	make_members(members, 2);
	for (; now < 61 * SECOND; now += SECOND)
	{
		p2p_relay_expect(&trust, 1000 * (uint64_t) now, have++, now);
		p2p_relay_advance(&trust, now);
		assert_false(p2p_relay_detect_late(&trust, have, now, TIMEOUT_US));
		assert_false(p2p_relay_detect_slow(&trust, &members[0], have, now));
	}
	assert_true(p2p_relay_detect_slow(&trust, &members[0], have, now));
	assert_true(p2p_relay_is_replaced(&trust, &members[0], now));
	assert_false(p2p_relay_is_replaced(&trust, &members[1], now));
	assert_false(p2p_relay_detect_slow(&trust, &members[1], have, now + 59 * SECOND));

	/* the other one delivers everything: the first one is asked again only after ten minutes */
	trust.awaited_seq = 0;
	assert_true(p2p_relay_is_replaced(&trust, &members[0], now + 599 * SECOND));
	assert_false(p2p_relay_is_replaced(&trust, &members[0], now + 600 * SECOND));

	/* the other one is as slow */
	p2p_relay_expect(&trust, have + 100, have, now);
	assert_true(p2p_relay_detect_slow(&trust, &members[1], have, now + 60 * SECOND));
	for (int i = 0; i < 2; i++)
		assert_false(p2p_relay_is_replaced(&trust, &members[i], now + 60 * SECOND));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_relay_small_groups_have_none),
		cmocka_unit_test(test_relay_makes_a_tree_of_small_depth),
		cmocka_unit_test(test_relay_does_not_hang_on_the_order_of_the_list),
		cmocka_unit_test(test_relay_work_is_shared),
		cmocka_unit_test(test_relay_strangers_have_none),
		cmocka_unit_test(test_relay_that_keeps_up_is_trusted),
		cmocka_unit_test(test_relay_that_lags_is_avoided),
		cmocka_unit_test(test_relay_is_avoided_longer_each_time),
		cmocka_unit_test(test_relay_nothing_is_awaited_of_others),
		cmocka_unit_test(test_relay_that_is_slow_is_replaced),
	};

	if (!p2p_crypto_init())
		return 1;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
