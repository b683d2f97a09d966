/*
 * test_version.c
 *	  Ranges of protocol versions: the greatest version that two ranges have in common.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "p2p_version.h"

#define LIMIT 6

static void
test_version_common_is_the_greatest_in_both(void **unused)
{
	(void) unused;
	for (uint8_t a = 1; a < LIMIT; a++)
		for (uint8_t b = a; b < LIMIT; b++)
			for (uint8_t c = 1; c < LIMIT; c++)
				for (uint8_t d = c; d < LIMIT; d++)
				{
					P2pVersions x = {a, b};
					P2pVersions y = {c, d};
					uint8_t expected = 0;

					for (uint8_t v = 1; v < LIMIT; v++)
						if (v >= a && v <= b && v >= c && v <= d)
							expected = v;
					assert_int_equal(p2p_versions_common(&x, &y), expected);
				}
}

static void
test_version_of_this_build_is_sound(void **unused)
{
	(void) unused;
	assert_true(p2p_versions.oldest >= 1 && p2p_versions.oldest <= p2p_versions.newest);
	assert_false(p2p_version_is_readable(0));
	assert_true(p2p_version_is_readable(1));
	assert_true(p2p_version_is_readable(p2p_versions.newest));
	assert_false(p2p_version_is_readable(p2p_versions.newest + 1));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_version_common_is_the_greatest_in_both),
		cmocka_unit_test(test_version_of_this_build_is_sound),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
