/*
 * test_copy.c
 *	  Requests for a copy are read back as they were written, and fit the size in their header file.
 *	  Unknown, cut and changed ones do no harm.
 */
#include "hostile.h"

#include "p2p_copy.h"

static uint8_t memory[P2P_COPY_MAX_SIZE];

/* Write a request in which every field is as long as it can be. */
static P2pWriter
write_copy(P2pCopy *copy)
{
	P2pWriter w;

	memset(copy, 0, sizeof(*copy));
	copy->what = P2P_COPY_CHANGED_ROWS;
	memset(copy->snapshot, 's', sizeof(copy->snapshot) - 1);
	memset(copy->schema, 'n', sizeof(copy->schema) - 1);
	memset(copy->table, 't', sizeof(copy->table) - 1);
	copy->lock_wait_ms = UINT32_MAX;
	copy->first_block = UINT64_MAX - 1;
	copy->end_block = P2P_COPY_TO_END;
	copy->since_xid = UINT32_MAX;
	for (uint32_t i = 0; i < P2P_MAX_MEMBERS; i++)
		assert_true(
			p2p_vector_set(&copy->after, &(P2pOrigin) {{{(uint8_t) i}}, UINT32_MAX}, UINT64_MAX));
	p2p_writer_init(&w, memory, sizeof(memory));
	p2p_put_copy(&w, copy);
	assert_false(w.overflow);
	return w;
}

/* Read a request after its kind. */
static P2pStatus
read_copy(const uint8_t *bytes, size_t length, P2pCopy *copy)
{
	P2pReader r;

	p2p_reader_init(&r, bytes, length);
	(void) p2p_get_u8(&r);
	return p2p_get_copy(&r, copy);
}

static void
test_copy_round_trips_within_its_size(void **unused)
{
	static P2pCopy copy;
	static P2pCopy found;
	P2pWriter w = write_copy(&copy);

	(void) unused;
	assert_int_equal(w.data[0], P2P_MSG_COPY);
	assert_int_equal(read_copy(w.data, w.length, &found), P2P_OK);
	assert_int_equal(found.what, copy.what);
	assert_string_equal(found.snapshot, copy.snapshot);
	assert_string_equal(found.schema, copy.schema);
	assert_string_equal(found.table, copy.table);
	assert_int_equal(found.lock_wait_ms, copy.lock_wait_ms);
	assert_true(found.first_block == copy.first_block && found.end_block == copy.end_block);
	assert_int_equal(found.since_xid, copy.since_xid);
	assert_int_equal(found.after.count, P2P_MAX_MEMBERS);
}

static void
test_copy_of_something_unknown_is_told_apart(void **unused)
{
	static P2pCopy copy;
	P2pWriter w = write_copy(&copy);

	(void) unused;
	memory[1] = 0;
	assert_int_equal(read_copy(w.data, w.length, &copy), P2P_BAD_VERSION);
	memory[1] = P2P_COPY_LAST + 1;
	assert_int_equal(read_copy(w.data, w.length, &copy), P2P_BAD_VERSION);
}

static void
test_copy_of_several_has_only_plain_requests(void **unused)
{
	static P2pCopy copy;
	static uint8_t requests[P2P_COPY_MAX_REQUESTS];
	size_t length = write_copy(&copy).length;

	(void) unused;
	for (int what = P2P_COPY_BEGIN; what <= P2P_COPY_LAST; what++)
	{
		bool is_plain = what > P2P_COPY_END && what != P2P_COPY_SEVERAL;
		P2pWriter w;
		P2pReader r;

		memory[1] = (uint8_t) what;
		p2p_writer_init(&w, requests, sizeof(requests));
		p2p_put_block(&w, memory, length);
		p2p_reader_init(&r, requests, w.length);
		assert_int_equal(p2p_get_copy_of_several(&r, &copy), is_plain ? P2P_OK : P2P_CORRUPT);
		assert_int_equal(p2p_get_copy_of_several(&r, &copy), P2P_CORRUPT);
		p2p_reader_init(&r, requests, w.length - 1);
		assert_int_equal(p2p_get_copy_of_several(&r, &copy), P2P_CORRUPT);
	}
}

static void
test_copy_reply_says_whether_it_is_the_last(void **unused)
{
	const uint8_t bytes[] = {0, 1, 2};
	bool last;
	P2pReader r;

	(void) unused;
	p2p_reader_init(&r, bytes, sizeof(bytes));
	assert_int_equal(p2p_get_copy_reply(&r, &last), P2P_OK);
	assert_false(last);
	assert_int_equal(p2p_get_copy_reply(&r, &last), P2P_OK);
	assert_true(last);
	assert_int_equal(p2p_get_copy_reply(&r, &last), P2P_CORRUPT);
	assert_int_equal(p2p_get_copy_reply(&r, &last), P2P_CORRUPT);
}

/* Read changed bytes: whatever is accepted has names that end. */
static void
read_hostile(const uint8_t *bytes, size_t length, void *context)
{
	static P2pCopy copy;

	(void) context;
	if (read_copy(bytes, length, &copy) == P2P_OK)
		assert_true(strlen(copy.snapshot) < sizeof(copy.snapshot) &&
					strlen(copy.schema) < sizeof(copy.schema) &&
					strlen(copy.table) < sizeof(copy.table));
}

static void
test_copy_hostile_bytes_do_no_harm(void **unused)
{
	static P2pCopy copy;
	static uint8_t original[P2P_COPY_MAX_SIZE];
	P2pWriter w = write_copy(&copy);

	(void) unused;
	memcpy(original, w.data, w.length);
	for (size_t n = 1; n < w.length; n++)
		assert_int_equal(read_copy(original, n, &copy), P2P_CORRUPT);
	hostile_truncate(original, w.length, read_hostile, NULL);
	hostile_flip(original, w.length, 3000, read_hostile, NULL);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_copy_round_trips_within_its_size),
		cmocka_unit_test(test_copy_of_something_unknown_is_told_apart),
		cmocka_unit_test(test_copy_of_several_has_only_plain_requests),
		cmocka_unit_test(test_copy_reply_says_whether_it_is_the_last),
		cmocka_unit_test(test_copy_hostile_bytes_do_no_harm),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
