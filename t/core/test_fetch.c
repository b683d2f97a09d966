/*
 * test_fetch.c
 *	  Requests for rows are read back as they were written. Unknown, cut and changed
 *	  ones do no harm.
 */
#include "hostile.h"

#include "p2p_fetch.h"
#include "p2p_message.h"

static uint8_t memory[P2P_VECTOR_MAX_SIZE + 1024];

static P2pWriter
write_fetch(P2pFetch *fetch)
{
	P2pWriter w;

	memset(fetch, 0, sizeof(*fetch));
	fetch->step = P2P_FETCH_QUERY;
	fetch->snapshot = 3;
	fetch->cursor = 4;
	fetch->max_rows = UINT32_MAX;
	for (uint32_t i = 0; i < P2P_MAX_MEMBERS; i++)
		assert_true(
			p2p_vector_set(&fetch->seen, &(P2pOrigin) {{{(uint8_t) i}}, UINT32_MAX}, UINT64_MAX));
	memset(fetch->owner, 'o', sizeof(fetch->owner) - 1);
	memset(fetch->schema, 's', sizeof(fetch->schema) - 1);
	memset(fetch->table, 't', sizeof(fetch->table) - 1);
	fetch->kept = (P2pBytes) {(const uint8_t *) "\1\1\1\1\2\2\2\2", 8};
	fetch->columns = (P2pBytes) {(const uint8_t *) "columns", 7};
	fetch->query = (P2pBytes) {(const uint8_t *) "query", 5};
	fetch->collations = (P2pBytes) {(const uint8_t *) "C", 1};
	fetch->values = (P2pBytes) {(const uint8_t *) "values", 6};
	p2p_writer_init(&w, memory, sizeof(memory));
	p2p_put_fetch(&w, fetch);
	assert_false(w.overflow);
	return w;
}

/* Read a fetch after its kind. */
static P2pStatus
read_fetch(const uint8_t *bytes, size_t length, P2pFetch *fetch)
{
	P2pReader r;

	p2p_reader_init(&r, bytes, length);
	(void) p2p_get_u8(&r);
	return p2p_get_fetch(&r, fetch);
}

static void
assert_block_equal(const P2pBytes *block, const char *text)
{
	assert_int_equal(block->length, strlen(text));
	assert_memory_equal(block->bytes, text, block->length);
}

static void
test_fetch_round_trips(void **unused)
{
	static P2pFetch fetch;
	static P2pFetch found;
	P2pWriter w = write_fetch(&fetch);

	(void) unused;
	assert_int_equal(w.data[0], P2P_MSG_FETCH);
	assert_int_equal(read_fetch(w.data, w.length, &found), P2P_OK);
	assert_int_equal(found.step, fetch.step);
	assert_true(found.snapshot == 3 && found.cursor == 4 && found.max_rows == UINT32_MAX);
	assert_true(p2p_vector_equal(&found.seen, &fetch.seen));
	assert_string_equal(found.owner, fetch.owner);
	assert_string_equal(found.schema, fetch.schema);
	assert_string_equal(found.table, fetch.table);
	assert_block_equal(&found.columns, "columns");
	assert_block_equal(&found.query, "query");
	assert_block_equal(&found.collations, "C");
	assert_block_equal(&found.values, "values");
	assert_true(p2p_fetch_keeps(&found, 0x01010101) && p2p_fetch_keeps(&found, 0x02020202));
	assert_false(p2p_fetch_keeps(&found, 0x01010202) || p2p_fetch_keeps(&found, 0x02020101));
}

static void
test_fetch_refuses_what_it_does_not_know(void **unused)
{
	static P2pFetch fetch;
	P2pWriter w = write_fetch(&fetch);

	(void) unused;
	w.data[1] = P2P_FETCH_CONFIRM + 1;
	assert_int_equal(read_fetch(w.data, w.length, &fetch), P2P_BAD_VERSION);
	w.data[1] = 0;
	assert_int_equal(read_fetch(w.data, w.length, &fetch), P2P_BAD_VERSION);
}

/* Read changed bytes: whatever is accepted has names that end, and lies within the message. */
static void
read_hostile(const uint8_t *bytes, size_t length, void *context)
{
	static P2pFetch fetch;

	(void) context;
	if (read_fetch(bytes, length, &fetch) != P2P_OK)
		return;
	assert_true(strlen(fetch.schema) < sizeof(fetch.schema) &&
				strlen(fetch.table) < sizeof(fetch.table));
	for (int i = 0; i < 5; i++)
	{
		const P2pBytes blocks[] = {fetch.kept, fetch.columns, fetch.query, fetch.collations,
								   fetch.values};

		assert_true(
			blocks[i].length == 0 ||
			(blocks[i].bytes >= bytes && blocks[i].bytes + blocks[i].length <= bytes + length));
	}
}

static void
test_fetch_hostile_bytes_do_no_harm(void **unused)
{
	static P2pFetch fetch;
	P2pWriter w = write_fetch(&fetch);

	(void) unused;
	hostile_truncate(w.data, w.length, read_hostile, NULL);
	hostile_flip(w.data, w.length, 1000, read_hostile, NULL);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_fetch_round_trips),
		cmocka_unit_test(test_fetch_refuses_what_it_does_not_know),
		cmocka_unit_test(test_fetch_hostile_bytes_do_no_harm),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
