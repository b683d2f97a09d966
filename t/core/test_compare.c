/*
 * test_compare.c
 *	  Requests to compare a table are read back as they were written, and fit the size in their
 *	  header file. Unknown, cut and changed ones do no harm.
 */
#include "hostile.h"

#include "p2p_compare.h"
#include "p2p_message.h"

static uint8_t memory[P2P_COMPARE_MAX_SIZE];
static uint8_t keys[P2P_COMPARE_MAX_KEYS * P2P_COMPARE_KEY_SIZE];
static uint8_t places[P2P_COMPARE_MAX_KEYS * P2P_COMPARE_PLACE_SIZE];
static uint8_t border[P2P_COMPARE_MAX_BORDER];

/* Write a request in which every field is as long as it can be. */
static P2pWriter
write_compare(P2pCompare *compare)
{
	P2pWriter w;

	memset(compare, 0, sizeof(*compare));
	compare->what = P2P_COMPARE_FETCH;
	memset(compare->seed, 's', sizeof(compare->seed));
	memset(compare->schema, 'n', sizeof(compare->schema) - 1);
	memset(compare->table, 't', sizeof(compare->table) - 1);
	memset(border, 'b', sizeof(border));
	compare->piece = (P2pPiece) {.ordered = true,
								 .order = {1},
								 .limit = UINT32_MAX,
								 .after = border,
								 .upto = border,
								 .after_length = sizeof(border),
								 .upto_length = sizeof(border)};
	memset(compare->ranges, 0xaa, sizeof(compare->ranges));
	for (uint32_t i = 0; i < P2P_MAX_MEMBERS; i++)
		assert_true(p2p_vector_set(&compare->covers, &(P2pOrigin) {{{(uint8_t) i}}, UINT32_MAX},
								   UINT64_MAX));
	compare->since = compare->covers;
	compare->has_since = true;
	memset(keys, 'k', sizeof(keys));
	compare->keys = keys;
	compare->nkeys = P2P_COMPARE_MAX_KEYS;
	memset(places, 'p', sizeof(places));
	compare->places = places;
	p2p_writer_init(&w, memory, sizeof(memory));
	p2p_put_compare(&w, compare);
	assert_false(w.overflow);
	return w;
}

/* Read a request after its kind. */
static P2pStatus
read_compare(const uint8_t *bytes, size_t length, P2pCompare *compare)
{
	P2pReader r;

	p2p_reader_init(&r, bytes, length);
	(void) p2p_get_u8(&r);
	return p2p_get_compare(&r, compare);
}

static void
test_compare_round_trips_within_its_size(void **unused)
{
	static P2pCompare compare;
	static P2pCompare found;
	P2pWriter w = write_compare(&compare);

	(void) unused;
	assert_int_equal(w.data[0], P2P_MSG_COMPARE);
	assert_int_equal(read_compare(w.data, w.length, &found), P2P_OK);
	assert_int_equal(found.what, compare.what);
	assert_memory_equal(found.seed, compare.seed, sizeof(found.seed));
	assert_string_equal(found.schema, compare.schema);
	assert_string_equal(found.table, compare.table);
	assert_true(found.piece.ordered && found.piece.limit == UINT32_MAX);
	assert_memory_equal(found.piece.order, compare.piece.order, sizeof(found.piece.order));
	assert_int_equal(found.piece.after_length, sizeof(border));
	assert_memory_equal(found.piece.after, border, sizeof(border));
	assert_int_equal(found.piece.upto_length, sizeof(border));
	assert_memory_equal(found.piece.upto, border, sizeof(border));
	assert_memory_equal(found.ranges, compare.ranges, sizeof(found.ranges));
	assert_true(p2p_vector_equal(&found.covers, &compare.covers));
	assert_true(found.has_since && p2p_vector_equal(&found.since, &compare.since));
	assert_int_equal(found.nkeys, compare.nkeys);
	assert_memory_equal(found.keys, keys, sizeof(keys));
	assert_memory_equal(found.places, places, sizeof(places));
}

static void
test_compare_refuses_what_it_does_not_know(void **unused)
{
	static P2pCompare compare;
	P2pWriter w = write_compare(&compare);

	(void) unused;
	w.data[1] = P2P_COMPARE_DIGESTS + 1;
	assert_int_equal(read_compare(w.data, w.length, &compare), P2P_BAD_VERSION);
	w.data[1] = 0;
	assert_int_equal(read_compare(w.data, w.length, &compare), P2P_BAD_VERSION);
}

/* Read changed bytes: whatever is accepted has names that end. */
static void
read_hostile(const uint8_t *bytes, size_t length, void *context)
{
	static P2pCompare compare;

	(void) context;
	if (read_compare(bytes, length, &compare) == P2P_OK)
		assert_true(strlen(compare.schema) < sizeof(compare.schema) &&
					strlen(compare.table) < sizeof(compare.table));
}

static void
test_compare_hostile_bytes_do_no_harm(void **unused)
{
	static P2pCompare compare;
	static uint8_t original[P2P_COMPARE_MAX_SIZE];
	P2pWriter w = write_compare(&compare);

	(void) unused;
	memcpy(original, w.data, w.length);
	for (size_t n = 1; n < w.length; n += 1 + n / 100)
		assert_int_equal(read_compare(original, n, &compare), P2P_CORRUPT);
	hostile_flip(original, w.length, 1000, read_hostile, NULL);
}

/* Write a request for DIGESTS with n names of this length. */
static P2pWriter
write_names(P2pCompare *compare, int n, size_t length)
{
	char name[100] = {0};
	P2pWriter w;

	memset(name, 'n', length);
	p2p_writer_init(&w, keys, sizeof(keys));
	for (int i = 0; i < n; i++)
		p2p_put_text(&w, name);
	*compare = (P2pCompare) {.what = P2P_COMPARE_DIGESTS, .names = keys, .names_length = w.length};
	p2p_writer_init(&w, memory, sizeof(memory));
	p2p_put_compare(&w, compare);
	assert_false(w.overflow);
	return w;
}

static void
test_compare_names_are_bounded(void **unused)
{
	static P2pCompare compare;
	P2pWriter w = write_names(&compare, 2 * P2P_COMPARE_MAX_TABLES, 63);
	P2pReader names;
	int n = 0;

	(void) unused;
	assert_int_equal(read_compare(w.data, w.length, &compare), P2P_OK);
	p2p_reader_init(&names, compare.names, compare.names_length);
	for (; p2p_compare_name_next(&names, &compare); n++)
		assert_int_equal(strlen(compare.schema) + strlen(compare.table), 2 * 63);
	assert_int_equal(n, P2P_COMPARE_MAX_TABLES);
	w = write_names(&compare, 2 * P2P_COMPARE_MAX_TABLES + 2, 1);
	assert_int_equal(read_compare(w.data, w.length, &compare), P2P_CORRUPT);
	w = write_names(&compare, 3, 1);
	assert_int_equal(read_compare(w.data, w.length, &compare), P2P_CORRUPT);
	w = write_names(&compare, 2, 64);
	assert_int_equal(read_compare(w.data, w.length, &compare), P2P_CORRUPT);
	w = write_names(&compare, 20, 5);
	hostile_flip(w.data, w.length, 1000, read_hostile, NULL);
}

static void
test_compare_digest_depends_on_each_range(void **unused)
{
	static uint64_t sums[P2P_COMPARE_RANGES];
	uint64_t empty = p2p_compare_digest(sums);
	uint64_t last = empty;

	(void) unused;
	assert_true(empty != P2P_NO_DIGEST);
	for (int i = 0; i < P2P_COMPARE_RANGES; i++)
	{
		uint64_t digest;

		sums[i] = 1;
		digest = p2p_compare_digest(sums);
		assert_true(digest != empty && digest != last);
		last = digest;
		sums[i] = 0;
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_compare_round_trips_within_its_size),
		cmocka_unit_test(test_compare_refuses_what_it_does_not_know),
		cmocka_unit_test(test_compare_hostile_bytes_do_no_harm),
		cmocka_unit_test(test_compare_names_are_bounded),
		cmocka_unit_test(test_compare_digest_depends_on_each_range),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
