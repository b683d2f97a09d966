/*
 * test_headroom.c
 *	  A transfer on a line with a queue keeps the round trip short, and uses the line. It does not
 *	  starve if the long round trip has another cause.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "assert_between.h"
#include "p2p_headroom.h"

#define LEASE_US 3000000
#define LOOK_US (P2P_HEADROOM_LOOK_MS * 1000)
#define LOOKS 1200 /* a minute */
#define RATE 1000000

typedef struct Transfer
{
	P2pHeadroom headroom;
	uint64_t longest_us; /* round trip */
	uint64_t late_rate;  /* the mean in the second half */
} Transfer;

/*
 * Send on a line of RATE that takes base_us without a queue. TCP alone sends 3 % faster at each
 * look, and believes that the least round trip is least_us. A measurement is base_us old.
 */
static Transfer
transfer(uint64_t base_us, uint64_t least_us)
{
	static P2pLine measured[LOOKS];
	Transfer t = {0};
	uint64_t rate = RATE / 10;
	uint64_t queued = 0;

	for (uint64_t i = 0, age = base_us / LOOK_US; i < LOOKS; i++)
	{
		uint64_t passed;

		rate += rate < 2 * RATE ? rate * 3 / 100 : 0;
		if (t.headroom.limit != 0 && rate > t.headroom.limit)
			rate = t.headroom.limit;
		queued += rate / 20;
		passed = queued < RATE / 20 ? queued : RATE / 20;
		queued -= passed;
		measured[i] = (P2pLine) {base_us + queued * 1000000 / RATE, least_us, passed * 20, true};
		if (measured[i].rtt_us > t.longest_us)
			t.longest_us = measured[i].rtt_us;
		t.late_rate += i >= LOOKS / 2 ? passed / 30 : 0;
		if (i >= age)
			p2p_headroom_look(&t.headroom, &measured[i - age], LEASE_US);
	}
	return t;
}

static void
test_headroom_keeps_the_queue_short_and_the_line_busy(void **state)
{
	(void) state;
	for (uint64_t base_us = 50000; base_us <= 350000; base_us += 50000)
	{
		Transfer t = transfer(base_us, base_us);

		assert_between(t.longest_us, base_us, LEASE_US / 4);
		assert_between(t.late_rate, RATE * 9 / 10, RATE);
	}
}

static void
test_headroom_recovers_on_a_route_that_has_become_longer(void **state)
{
	(void) state;
	assert_between(transfer(750000, 1000).late_rate, RATE * 8 / 10, RATE);
}

static void
test_headroom_has_no_limit_without_a_queue_or_a_backlog(void **state)
{
	Transfer t = transfer(300000, 300000);

	(void) state;
	assert_int_not_equal(t.headroom.limit, 0);
	for (int i = 0; i < 100; i++)
		p2p_headroom_look(&t.headroom, &(P2pLine) {900000, 300000, RATE, false}, LEASE_US);
	assert_true(p2p_headroom_is_calm(&t.headroom));
	p2p_headroom_look(&t.headroom, &(P2pLine) {750000, 750000, RATE, true}, LEASE_US);
	p2p_headroom_look(&t.headroom, &(P2pLine) {100000, 100, RATE, true}, LEASE_US);
	assert_int_equal(t.headroom.limit, 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_headroom_keeps_the_queue_short_and_the_line_busy),
		cmocka_unit_test(test_headroom_recovers_on_a_route_that_has_become_longer),
		cmocka_unit_test(test_headroom_has_no_limit_without_a_queue_or_a_backlog),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
