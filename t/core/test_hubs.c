/*
 * test_hubs.c
 *	  The keyword "hubs" is found in a dsn where libpq would find a keyword, and nowhere else.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "p2p_hubs.h"

static void
test_hubs_are_taken_out_of_a_dsn(void **unused)
{
	static const struct
	{
		const char *dsn;
		const char *hubs; /* NULL = no spoke */
		const char *conninfo;
	} cases[] = {
		{"host=h user=u", NULL, "host=h user=u"},
		{"host=h hubs=a,b user=u", "a,b", "host=h user=u"},
		{"hubs = 'new york,o\\'hare' host=h", "new york,o'hare", "host=h"},
		{"hubs=a host=h hubs=b", "b", "host=h"},
		{"hubs=a postgresql://u@h/d?sslmode=require", "a", "postgresql://u@h/d?sslmode=require"},
		{"postgresql://u@h/d hubs=a", "a", "postgresql://u@h/d"},
		{"host=h hubs=", "", "host=h"},
		{"dbname='x hubs=a' myhubs=b", NULL, "dbname='x hubs=a' myhubs=b"},
		{"dbname=x\\ hubs=a", NULL, "dbname=x\\ hubs=a"},
		{"host=h hubs='a", NULL, "host=h hubs='a"},
		{" = hubs ", NULL, " = hubs "},
	};
	static P2pSplitDsn split;

	(void) unused;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
	{
		assert_true(p2p_dsn_split(cases[i].dsn, &split));
		assert_int_equal(split.is_spoke, cases[i].hubs != NULL);
		assert_string_equal(split.hubs, cases[i].hubs != NULL ? cases[i].hubs : "");
		assert_string_equal(split.conninfo, cases[i].conninfo);
	}
}

static void
test_hubs_of_a_dsn_that_is_too_long(void **unused)
{
	static char dsn[P2P_DSN_SIZE + 1] = "hubs=";
	static P2pSplitDsn split;

	(void) unused;
	memset(dsn + 5, 'a', P2P_DSN_SIZE - 6);
	assert_true(p2p_dsn_split(dsn, &split) && split.is_spoke);
	dsn[P2P_DSN_SIZE - 1] = 'a';
	assert_false(p2p_dsn_split(dsn, &split) || split.is_spoke);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_hubs_are_taken_out_of_a_dsn),
		cmocka_unit_test(test_hubs_of_a_dsn_that_is_too_long),
	};

	return cmocka_run_group_tests_name("hubs", tests, NULL, NULL);
}
