/*
 * test_claim.c
 *	  A peer that does not deliver what it says it stores is distrusted; one that is only slow is
 *	  not.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "p2p_claim.h"

#define SECOND ((int64_t) 1000000)

/* The peer claims more than we have, and answers with nothing. */
static bool
breaks(P2pClaim *claim, int64_t now_us)
{
	p2p_claim_asked(claim, 100, 90);
	return p2p_claim_answered(claim, false, true, now_us);
}

static void
test_claim_without_delivery_is_distrusted(void **state)
{
	P2pClaim claim = {0};

	(void) state;
	assert_false(p2p_claim_is_distrusted(&claim, SECOND));
	assert_true(breaks(&claim, SECOND));
	assert_true(p2p_claim_is_distrusted(&claim, SECOND));
	assert_true(p2p_claim_is_distrusted(&claim, 31 * SECOND - 1));
	assert_false(p2p_claim_is_distrusted(&claim, 31 * SECOND));
}

/* An answer may take any time, and bring as little as one batch. */
static void
test_claim_of_a_slow_peer_is_not_distrusted(void **state)
{
	P2pClaim claim = {0};

	(void) state;
	for (int64_t now = SECOND; now < 100000 * SECOND; now += 1000 * SECOND)
	{
		p2p_claim_asked(&claim, 1000000, 90);
		assert_false(p2p_claim_answered(&claim, true, true, now));
		assert_false(p2p_claim_is_distrusted(&claim, now));
	}
}

/* What the peer gets only after the request may be in none of the answers to it. */
static void
test_claim_of_nothing_new_may_be_answered_with_nothing(void **state)
{
	P2pClaim claim = {0};

	(void) state;
	p2p_claim_asked(&claim, 90, 90);
	assert_false(p2p_claim_answered(&claim, false, true, SECOND));
	p2p_claim_asked(&claim, 12, 90);
	assert_false(p2p_claim_answered(&claim, false, true, SECOND));
	/* of several answers to one request, only the first must contain what was claimed before */
	p2p_claim_asked(&claim, 100, 90);
	assert_false(p2p_claim_answered(&claim, true, true, SECOND));
	assert_false(p2p_claim_answered(&claim, false, true, SECOND));
}

static void
test_claim_is_not_judged_by_a_full_answer(void **state)
{
	P2pClaim claim = {0};

	(void) state;
	p2p_claim_asked(&claim, 100, 90);
	assert_false(p2p_claim_answered(&claim, false, false, SECOND));
	assert_false(p2p_claim_is_distrusted(&claim, SECOND));
}

static void
test_claim_is_distrusted_longer_each_time(void **state)
{
	P2pClaim claim = {0};
	int64_t now = SECOND;
	int64_t lasted = 0;

	(void) state;
	for (int i = 0; i < 10; i++)
	{
		int64_t before = lasted;

		assert_true(breaks(&claim, now));
		lasted = claim.distrust_until_us - now;
		assert_true(lasted == 600 * SECOND || lasted >= 2 * before);
		now = claim.distrust_until_us;
	}
	assert_true(lasted == 600 * SECOND);

	/* a delivery ends the distrust, and the next one is short */
	assert_true(breaks(&claim, now));
	p2p_claim_asked(&claim, 100, 90);
	assert_false(p2p_claim_answered(&claim, true, true, now));
	assert_false(p2p_claim_is_distrusted(&claim, now));
	assert_true(breaks(&claim, now));
	assert_int_equal(claim.distrust_until_us, now + 30 * SECOND);
}

static void
test_claim_of_a_silent_peer_is_distrusted_the_second_time(void **state)
{
	P2pClaim claim = {0};

	(void) state;
	/* a link that fails while nothing is due */
	for (int i = 0; i < 10; i++)
		p2p_claim_unanswered(&claim, SECOND);
	assert_false(p2p_claim_is_distrusted(&claim, SECOND));

	p2p_claim_asked(&claim, 100, 90);
	p2p_claim_unanswered(&claim, SECOND);
	assert_false(p2p_claim_is_distrusted(&claim, SECOND));
	p2p_claim_asked(&claim, 100, 90);
	p2p_claim_unanswered(&claim, SECOND);
	assert_true(p2p_claim_is_distrusted(&claim, SECOND));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_claim_without_delivery_is_distrusted),
		cmocka_unit_test(test_claim_of_a_slow_peer_is_not_distrusted),
		cmocka_unit_test(test_claim_of_nothing_new_may_be_answered_with_nothing),
		cmocka_unit_test(test_claim_is_not_judged_by_a_full_answer),
		cmocka_unit_test(test_claim_is_distrusted_longer_each_time),
		cmocka_unit_test(test_claim_of_a_silent_peer_is_distrusted_the_second_time),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
