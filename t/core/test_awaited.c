/*
 * test_awaited.c
 *	  From what members acknowledge to the WAL position before which no commit must wait.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "p2p_awaited.h"

#define CAPTURED 10000

static P2pAwaited awaited;

/* Transactions 1 to 3, 4, and 5 to 9, with stamps 30, 40 and 90. */
static int
three_batches(void **state)
{
	(void) state;
	awaited = (P2pAwaited) {0};
	p2p_awaited_add(&awaited, 3, 30, 100);
	p2p_awaited_add(&awaited, 4, 40, 400);
	p2p_awaited_add(&awaited, 9, 90, 500);
	return 0;
}

static void
test_awaited_position_is_before_first_missing_batch(void **state)
{
	(void) state;
	assert_int_equal(p2p_awaited_position(&awaited, 0, CAPTURED), 100);
	assert_int_equal(p2p_awaited_position(&awaited, 2, CAPTURED), 100);
	assert_int_equal(p2p_awaited_position(&awaited, 3, CAPTURED), 400);
	assert_int_equal(p2p_awaited_position(&awaited, 8, CAPTURED), 500);
	assert_int_equal(p2p_awaited_position(&awaited, 9, CAPTURED), CAPTURED);
	assert_int_equal(p2p_awaited_position(&awaited, UINT64_MAX, CAPTURED), CAPTURED);
}

static void
test_awaited_nothing_is_outstanding_at_first(void **state)
{
	P2pAwaited none = {0};

	(void) state;
	assert_int_equal(p2p_awaited_position(&none, 0, CAPTURED), CAPTURED);
	assert_int_equal(p2p_awaited_stamp(&none, CAPTURED), 0);
}

/* After a restart, the transactions from before it have no known positions. */
static void
test_awaited_older_transactions_come_first(void **state)
{
	P2pAwaited later = {0};

	(void) state;
	p2p_awaited_add(&later, 20, 200, 0);
	assert_int_equal(p2p_awaited_position(&later, 19, CAPTURED), 0);
	assert_int_equal(p2p_awaited_position(&later, 20, CAPTURED), CAPTURED);
	p2p_awaited_add(&later, 21, 210, 5000);
	assert_int_equal(p2p_awaited_position(&later, 19, CAPTURED), 0);
	assert_int_equal(p2p_awaited_position(&later, 20, CAPTURED), 5000);
	assert_int_equal(p2p_awaited_stamp(&later, 4000), 210);
}

/* Capture was restarted, and publishes some transactions again. */
static void
test_awaited_repeated_transactions_change_nothing(void **state)
{
	(void) state;
	p2p_awaited_add(&awaited, 4, 40, 400);
	p2p_awaited_add(&awaited, 9, 90, 0);
	assert_int_equal(p2p_awaited_position(&awaited, 3, CAPTURED), 400);
	p2p_awaited_add(&awaited, 10, 100, 450); /* with the last of those that are known */
	assert_int_equal(p2p_awaited_position(&awaited, 9, CAPTURED), 500);
	assert_int_equal(p2p_awaited_position(&awaited, 10, CAPTURED), CAPTURED);
}

static void
test_awaited_oldest_batches_are_forgotten(void **state)
{
	P2pAwaited full = {0};

	(void) state;
	for (uint64_t seq = 1; seq <= P2P_AWAITED_BATCHES + 5; seq++)
		p2p_awaited_add(&full, seq, (P2pStamp) seq, seq * 10);
	assert_int_equal(p2p_awaited_position(&full, 4, CAPTURED), 0);
	assert_int_equal(p2p_awaited_position(&full, 5, CAPTURED), 60);
	assert_int_equal(p2p_awaited_position(&full, P2P_AWAITED_BATCHES, CAPTURED),
					 (P2P_AWAITED_BATCHES + 1) * 10);
}

/*
 * Acknowledgements are always behind all batches that are remembered. Commits still return, and
 * never too early.
 */
static void
test_awaited_progress_far_behind(void **state)
{
	const uint64_t behind = 2 * P2P_AWAITED_BATCHES;
	P2pAwaited full = {0};
	P2pAwaitedTarget target = {0};
	uint64_t reached = 0;

	(void) state;
	for (uint64_t seq = 1; seq <= 10 * behind; seq++)
	{
		uint64_t acked = seq > behind ? seq - behind : 0;
		uint64_t now;

		p2p_awaited_add(&full, seq, (P2pStamp) seq, seq * 10);
		now = p2p_awaited_reached(&full, &target, acked, seq * 10 + 5);
		assert_true(now >= reached);
		assert_true(now <= (acked + 1) * 10);
		if (seq > 3 * behind)
			assert_true(now > (acked - behind) * 10);
		reached = now;
	}
	assert_int_equal(p2p_awaited_reached(&full, &target, full.last_seq, CAPTURED * 100),
					 CAPTURED * 100);
}

static void
test_awaited_commit_has_stamp_of_its_batch(void **state)
{
	(void) state;
	assert_int_equal(p2p_awaited_stamp(&awaited, 100), 0); /* ends before the first batch begins */
	assert_int_equal(p2p_awaited_stamp(&awaited, 150), 30);
	assert_int_equal(p2p_awaited_stamp(&awaited, 400), 30);
	assert_int_equal(p2p_awaited_stamp(&awaited, 401), 40);
	assert_int_equal(p2p_awaited_stamp(&awaited, 9000), 90);
}

static void
test_awaited_member_yields_to_greater_stamps(void **state)
{
	(void) state;
	assert_int_equal(p2p_awaited_yielded(&awaited, 0, 9), 0);
	assert_int_equal(p2p_awaited_yielded(&awaited, 30, 9), 3);
	assert_int_equal(p2p_awaited_yielded(&awaited, 89, 9), 4);
	assert_int_equal(p2p_awaited_yielded(&awaited, 90, 9), 9);
	/* but only for what it stores, in whole batches */
	assert_int_equal(p2p_awaited_yielded(&awaited, 90, 8), 4);
	assert_int_equal(p2p_awaited_yielded(&awaited, 90, 0), 0);
}

static void
test_awaited_quorum(void **state)
{
	uint64_t seqs[] = {5, 9, 7};

	(void) state;
	assert_int_equal(p2p_awaited_quorum(seqs, 3, 1), 9);
	assert_int_equal(p2p_awaited_quorum(seqs, 3, 2), 7);
	assert_int_equal(p2p_awaited_quorum(seqs, 3, 3), 5);
	assert_int_equal(p2p_awaited_quorum(seqs, 3, 4), 0);
	assert_int_equal(p2p_awaited_quorum(seqs, 0, 0), UINT64_MAX);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_awaited_position_is_before_first_missing_batch, three_batches),
		cmocka_unit_test(test_awaited_nothing_is_outstanding_at_first),
		cmocka_unit_test(test_awaited_older_transactions_come_first),
		cmocka_unit_test_setup(test_awaited_repeated_transactions_change_nothing, three_batches),
		cmocka_unit_test(test_awaited_oldest_batches_are_forgotten),
		cmocka_unit_test(test_awaited_progress_far_behind),
		cmocka_unit_test_setup(test_awaited_commit_has_stamp_of_its_batch, three_batches),
		cmocka_unit_test_setup(test_awaited_member_yields_to_greater_stamps, three_batches),
		cmocka_unit_test(test_awaited_quorum),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
