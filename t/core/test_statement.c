/*
 * test_statement.c
 *	  Steps of a transaction at the home of a table are read back as they were written. Unknown, cut and changed
 *	  ones do no harm.
 */
#include "hostile.h"

#include "p2p_message.h"
#include "p2p_statement.h"

static uint8_t memory[P2P_VECTOR_MAX_SIZE + 1024];

static P2pWriter
write_statement(P2pStatement *statement)
{
	P2pWriter	w;

	memset(statement, 0, sizeof(*statement));
	statement->step = P2P_STEP_RUN;
	statement->level = 3;
	statement->opens = true;
	statement->isolation = 2;
	for (uint32_t i = 0; i < P2P_MAX_MEMBERS; i++)
		assert_true(p2p_vector_set(&statement->seen, &(P2pOrigin) {{{(uint8_t) i}}, UINT32_MAX}, UINT64_MAX));
	statement->transaction_time = INT64_MIN;
	statement->statement_time = INT64_MAX;
	statement->recurs = true;
	statement->counter = UINT64_MAX - 1;
	statement->lock_wait_ms = UINT32_MAX;
	memset(statement->role, 'r', sizeof(statement->role) - 1);
	statement->settings = (P2pBytes) {(const uint8_t *) "settings", 8};
	statement->user_settings = (P2pBytes) {(const uint8_t *) "own", 3};
	statement->text = (P2pBytes) {(const uint8_t *) "text", 4};
	statement->types = (P2pBytes) {(const uint8_t *) "types", 5};
	statement->parameters = (P2pBytes) {(const uint8_t *) "values", 6};
	p2p_writer_init(&w, memory, sizeof(memory));
	p2p_put_statement(&w, statement);
	assert_false(w.overflow);
	return w;
}

/* Read a statement after its kind. */
static P2pStatus
read_statement(const uint8_t *bytes, size_t length, P2pStatement *statement)
{
	P2pReader	r;

	p2p_reader_init(&r, bytes, length);
	(void) p2p_get_u8(&r);
	return p2p_get_statement(&r, statement);
}

static void
assert_block_equal(const P2pBytes *block, const char *text)
{
	assert_int_equal(block->length, strlen(text));
	assert_memory_equal(block->bytes, text, block->length);
}

static void
test_statement_round_trips(void **unused)
{
	static P2pStatement statement;
	static P2pStatement found;
	P2pWriter	w = write_statement(&statement);

	(void) unused;
	assert_int_equal(w.data[0], P2P_MSG_STATEMENT);
	assert_int_equal(read_statement(w.data, w.length, &found), P2P_OK);
	assert_int_equal(found.step, statement.step);
	assert_int_equal(found.level, statement.level);
	assert_true(found.opens);
	assert_int_equal(found.isolation, statement.isolation);
	assert_true(p2p_vector_equal(&found.seen, &statement.seen));
	assert_true(found.transaction_time == INT64_MIN && found.statement_time == INT64_MAX);
	assert_true(found.recurs && found.counter == UINT64_MAX - 1);
	assert_int_equal(found.lock_wait_ms, UINT32_MAX);
	assert_string_equal(found.role, statement.role);
	assert_block_equal(&found.settings, "settings");
	assert_block_equal(&found.user_settings, "own");
	assert_block_equal(&found.text, "text");
	assert_block_equal(&found.types, "types");
	assert_block_equal(&found.parameters, "values");
}

static void
test_statement_refuses_what_it_does_not_know(void **unused)
{
	static P2pStatement statement;
	P2pWriter	w = write_statement(&statement);

	(void) unused;
	w.data[1] = P2P_STEP_GIVE_WAY + 1;
	assert_int_equal(read_statement(w.data, w.length, &statement), P2P_BAD_VERSION);
	w.data[1] = 0;
	assert_int_equal(read_statement(w.data, w.length, &statement), P2P_BAD_VERSION);
}

/* Read changed bytes: whatever is accepted has a role that ends, and lies within the message. */
static void
read_hostile(const uint8_t *bytes, size_t length, void *context)
{
	static P2pStatement statement;

	(void) context;
	if (read_statement(bytes, length, &statement) != P2P_OK)
		return;
	assert_true(strlen(statement.role) < sizeof(statement.role));
	for (int i = 0; i < 5; i++)
	{
		const P2pBytes blocks[] = {statement.settings, statement.user_settings, statement.text, statement.types, statement.parameters};

		assert_true(blocks[i].length == 0 || (blocks[i].bytes >= bytes && blocks[i].bytes + blocks[i].length <= bytes + length));
	}
}

static void
test_statement_hostile_bytes_do_no_harm(void **unused)
{
	static P2pStatement statement;
	P2pWriter	w = write_statement(&statement);

	(void) unused;
	hostile_truncate(w.data, w.length, read_hostile, NULL);
	hostile_flip(w.data, w.length, 1000, read_hostile, NULL);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_statement_round_trips),
		cmocka_unit_test(test_statement_refuses_what_it_does_not_know),
		cmocka_unit_test(test_statement_hostile_bytes_do_no_harm),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
