/*
 * test_delivery.c
 *	  A peer that does not deliver what it says it stores is distrusted; one that is only slow is
 *	  not.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "p2p_delivery.h"

#define SECOND ((int64_t) 1000000)

/* The peer advertises more than we have, and answers with nothing. */
static bool
breaks(P2pDelivery *delivery, int64_t now_us)
{
	p2p_delivery_asked(delivery, 100, 90);
	return p2p_delivery_answered(delivery, false, true, now_us);
}

static void
test_delivery_without_delivery_is_distrusted(void **state)
{
	P2pDelivery delivery = {0};

	(void) state;
	assert_false(p2p_delivery_is_distrusted(&delivery, SECOND));
	assert_true(breaks(&delivery, SECOND));
	assert_true(p2p_delivery_is_distrusted(&delivery, SECOND));
	assert_true(p2p_delivery_is_distrusted(&delivery, 31 * SECOND - 1));
	assert_false(p2p_delivery_is_distrusted(&delivery, 31 * SECOND));
}

/* An answer may take any time, and bring as little as one batch. */
static void
test_delivery_of_a_slow_peer_is_not_distrusted(void **state)
{
	P2pDelivery delivery = {0};

	(void) state;
	for (int64_t now = SECOND; now < 100000 * SECOND; now += 1000 * SECOND)
	{
		p2p_delivery_asked(&delivery, 1000000, 90);
		assert_false(p2p_delivery_answered(&delivery, true, true, now));
		assert_false(p2p_delivery_is_distrusted(&delivery, now));
	}
}

/* What the peer gets only after the request may be in none of the answers to it. */
static void
test_delivery_of_nothing_new_may_be_answered_with_nothing(void **state)
{
	P2pDelivery delivery = {0};

	(void) state;
	p2p_delivery_asked(&delivery, 90, 90);
	assert_false(p2p_delivery_answered(&delivery, false, true, SECOND));
	p2p_delivery_asked(&delivery, 12, 90);
	assert_false(p2p_delivery_answered(&delivery, false, true, SECOND));
	/* of several answers to one request, only the first must contain what was advertised before */
	p2p_delivery_asked(&delivery, 100, 90);
	assert_false(p2p_delivery_answered(&delivery, true, true, SECOND));
	assert_false(p2p_delivery_answered(&delivery, false, true, SECOND));
}

static void
test_delivery_is_not_judged_by_a_full_answer(void **state)
{
	P2pDelivery delivery = {0};

	(void) state;
	p2p_delivery_asked(&delivery, 100, 90);
	assert_false(p2p_delivery_answered(&delivery, false, false, SECOND));
	assert_false(p2p_delivery_is_distrusted(&delivery, SECOND));
}

static void
test_delivery_is_distrusted_longer_each_time(void **state)
{
	P2pDelivery delivery = {0};
	int64_t now = SECOND;
	int64_t lasted = 0;

	(void) state;
	for (int i = 0; i < 10; i++)
	{
		int64_t before = lasted;

		assert_true(breaks(&delivery, now));
		lasted = delivery.distrust_until_us - now;
		assert_true(lasted == 600 * SECOND || lasted >= 2 * before);
		now = delivery.distrust_until_us;
	}
	assert_true(lasted == 600 * SECOND);

	/* a delivery ends the distrust, and the next one is short */
	assert_true(breaks(&delivery, now));
	p2p_delivery_asked(&delivery, 100, 90);
	assert_false(p2p_delivery_answered(&delivery, true, true, now));
	assert_false(p2p_delivery_is_distrusted(&delivery, now));
	assert_true(breaks(&delivery, now));
	assert_int_equal(delivery.distrust_until_us, now + 30 * SECOND);
}

static void
test_delivery_of_a_silent_peer_is_distrusted_the_second_time(void **state)
{
	P2pDelivery delivery = {0};

	(void) state;
	/* a link that fails while nothing is due */
	for (int i = 0; i < 10; i++)
		p2p_delivery_unanswered(&delivery, SECOND);
	assert_false(p2p_delivery_is_distrusted(&delivery, SECOND));

	p2p_delivery_asked(&delivery, 100, 90);
	p2p_delivery_unanswered(&delivery, SECOND);
	assert_false(p2p_delivery_is_distrusted(&delivery, SECOND));
	p2p_delivery_asked(&delivery, 100, 90);
	p2p_delivery_unanswered(&delivery, SECOND);
	assert_true(p2p_delivery_is_distrusted(&delivery, SECOND));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_delivery_without_delivery_is_distrusted),
		cmocka_unit_test(test_delivery_of_a_slow_peer_is_not_distrusted),
		cmocka_unit_test(test_delivery_of_nothing_new_may_be_answered_with_nothing),
		cmocka_unit_test(test_delivery_is_not_judged_by_a_full_answer),
		cmocka_unit_test(test_delivery_is_distrusted_longer_each_time),
		cmocka_unit_test(test_delivery_of_a_silent_peer_is_distrusted_the_second_time),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
