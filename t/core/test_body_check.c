/*
 * test_body_check.c
 *	  A body is accepted only if it has exactly the transactions that the header of its batch names,
 *	  with stamps that grow. So no batch gets into a change log that nobody can apply.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "p2p_body.h"
#include "p2p_body_check.h"

#define BEFORE 1000 /* stamp of the transaction before the batch */

typedef struct Fixture
{
	void *memory; /* of a reader */
	uint8_t body[4096];
	P2pWriter w;
	P2pBatch batch;
} Fixture;

/* Write the start of a transaction that inserts into an empty table, which is described first. */
static void
begin(Fixture *f, uint64_t seq, P2pStamp stamp)
{
	P2pBegin begin = {.seq = seq, .stamp = stamp, .commit_time = stamp, .xid = 1};

	p2p_body_put_begin(&f->w, &begin, &f->batch.deps, &f->batch.deps);
	p2p_body_put_insert(&f->w, 0);
}

static void
commit(Fixture *f)
{
	p2p_body_put_commit(&f->w);
}

/* Start a body for a batch of the whole transactions first to last. */
static void
start(Fixture *f, uint64_t first_seq, uint64_t last_seq, P2pStamp last_stamp)
{
	P2pRelation relation = {.schema = "public", .name = "t"};

	f->batch.span = (P2pSpan) {.first_seq = first_seq, .last_seq = last_seq, .final = true};
	f->batch.last_stamp = last_stamp;
	p2p_writer_init(&f->w, f->body, sizeof(f->body));
	p2p_body_put_relation(&f->w, &relation);
}

static P2pStatus
check(Fixture *f)
{
	assert_false(f->w.overflow);
	return p2p_body_check(&f->batch, f->body, f->w.length, BEFORE, f->memory);
}

static int
setup(void **state)
{
	Fixture *f = calloc(1, sizeof(*f));

	assert_non_null(f);
	f->memory = malloc(p2p_body_reader_memory());
	assert_non_null(f->memory);
	*state = f;
	return 0;
}

static int
teardown(void **state)
{
	Fixture *f = *state;

	free(f->memory);
	free(f);
	return 0;
}

static void
test_body_check_accepts_what_the_header_names(void **state)
{
	Fixture *f = *state;

	start(f, 7, 8, 1002);
	begin(f, 7, 1001);
	commit(f);
	begin(f, 8, 1002);
	commit(f);
	assert_int_equal(check(f), P2P_OK);
}

static void
test_body_check_refuses_other_transactions(void **state)
{
	Fixture *f = *state;

	start(f, 7, 7, 1001); /* none */
	assert_int_equal(check(f), P2P_CORRUPT);
	start(f, 7, 7, 1001); /* another one */
	begin(f, 8, 1001);
	commit(f);
	assert_int_equal(check(f), P2P_CORRUPT);
	start(f, 7, 8, 1001); /* one too few */
	begin(f, 7, 1001);
	commit(f);
	assert_int_equal(check(f), P2P_CORRUPT);
	start(f, 7, 7, 1002); /* one too many */
	begin(f, 7, 1001);
	commit(f);
	begin(f, 8, 1002);
	commit(f);
	assert_int_equal(check(f), P2P_CORRUPT);
}

static void
test_body_check_requires_the_end_of_a_transaction(void **state)
{
	Fixture *f = *state;

	start(f, 7, 7, 1001);
	begin(f, 7, 1001);
	assert_int_equal(check(f), P2P_CORRUPT);
	commit(f);
	assert_int_equal(check(f), P2P_OK);
	p2p_put_u8(&f->w, 'X');
	assert_int_equal(check(f), P2P_CORRUPT);
}

static void
test_body_check_knows_the_parts_of_a_large_transaction(void **state)
{
	Fixture *f = *state;

	start(f, 7, 7, 1001);
	begin(f, 7, 1001);
	f->batch.span.partial = true;
	assert_int_equal(check(f), P2P_CORRUPT);
	f->batch.span.final = false;
	assert_int_equal(check(f), P2P_OK);
	commit(f);
	assert_int_equal(check(f), P2P_CORRUPT);
	f->batch.span.final = true;
	assert_int_equal(check(f), P2P_OK);
}

static void
test_body_check_refuses_stamps_that_do_not_grow(void **state)
{
	static const struct
	{
		P2pStamp first;
		P2pStamp second;
		P2pStamp header;
		P2pStatus status;
	} cases[] = {
		{1001, 1002, 1002, P2P_OK},      {BEFORE, 1002, 1002, P2P_CORRUPT},
		{-1, 1002, 1002, P2P_CORRUPT},   {1002, 1002, 1002, P2P_CORRUPT},
		{1003, 1002, 1002, P2P_CORRUPT}, {1001, 1002, 1001, P2P_CORRUPT},
		{1001, 1002, 1003, P2P_CORRUPT}, {1001, INT64_MAX, INT64_MAX, P2P_CORRUPT},
	};
	Fixture *f = *state;

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
	{
		start(f, 7, 8, cases[i].header);
		begin(f, 7, cases[i].first);
		commit(f);
		begin(f, 8, cases[i].second);
		commit(f);
		assert_int_equal(check(f), cases[i].status);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_body_check_accepts_what_the_header_names, setup,
										teardown),
		cmocka_unit_test_setup_teardown(test_body_check_refuses_other_transactions, setup,
										teardown),
		cmocka_unit_test_setup_teardown(test_body_check_requires_the_end_of_a_transaction, setup,
										teardown),
		cmocka_unit_test_setup_teardown(test_body_check_knows_the_parts_of_a_large_transaction,
										setup, teardown),
		cmocka_unit_test_setup_teardown(test_body_check_refuses_stamps_that_do_not_grow, setup,
										teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
