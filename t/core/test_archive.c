/*
 * test_archive.c
 *	  A key set with archives has the same results as one with all versions.
 *
 * A few origins write one key, and seldom hear from each other. A node gets the first part of this
 * history as a new apply worker does, log by log, but with wrong payloads. It reads these logs
 * again with the right ones, as after a change of the merges. The rest arrives in causal order, and
 * each version is judged with both kinds of set.
 */
#include "hostile.h"

#include "p2p_archive.h"
#include "versions.h"

#define ROUNDS 3000
#define ORIGINS 4
#define VERSIONS 60
#define COLUMNS 5
#define COUNTERS 2

typedef struct Payload
{
	uint8_t changed;
	uint8_t deltas; /* a bit for each counter */
} Payload;

typedef struct Write
{
	int origin;
	P2pKeyVersion version;
	P2pVectorEntry deps[ORIGINS];
	Payload right;
	Payload wrong;
} Write;

/* What an origin has seen. */
typedef struct Writer
{
	P2pVector seen;
	P2pStamp floor;
	P2pVersion epoch;
} Writer;

typedef struct Room
{
	P2pKeySet set;
	P2pKeyVersion versions[VERSIONS];
} Room;

static Write writes[VERSIONS];
static Room complete;
static Room small;
static Room archives[ORIGINS];
static uint64_t state;
static uint32_t recalls;

static uint32_t
below(uint32_t n)
{
	state = state * 6364136223846793005u + 1442695040888963407u;
	return (uint32_t) (state >> 33) % n;
}

static P2pColumnBits
changed_by(const P2pKeyVersion *version)
{
	return (P2pColumnBits) {&((const Payload *) version->payload)->changed, 1};
}

static bool
has_delta(const P2pKeyVersion *version, int counter)
{
	return (((const Payload *) version->payload)->deltas >> counter & 1) != 0;
}

static Payload
payload_make(P2pOp op)
{
	if (op == P2P_OP_DELETE)
		return (Payload) {0, 0};
	return (Payload) {(uint8_t) (1u << below(COLUMNS) | 1u << below(2)),
					  (uint8_t) (below(6) == 0 ? below(4) : 3)};
}

static void
writer_hear(Writer *writer, const Writer *other)
{
	for (uint32_t i = 0; i < other->seen.count; i++)
	{
		const P2pVectorEntry *entry = &other->seen.entries[i];

		if (entry->seq > p2p_vector_get(&writer->seen, &entry->origin))
			(void) p2p_vector_set(&writer->seen, &entry->origin, entry->seq);
	}
	if (other->floor > writer->floor)
		writer->floor = other->floor;
	if (p2p_version_compare(&other->epoch, &writer->epoch) > 0)
		writer->epoch = other->epoch;
}

static void
history_make(void)
{
	static Writer writers[ORIGINS];
	uint64_t seqs[ORIGINS] = {0};
	uint32_t silence = 1 + below(8);

	memset(writers, 0, sizeof writers);
	for (Write *write = writes; write < writes + VERSIONS; write++)
	{
		int origin = (int) below(ORIGINS);
		Writer *writer = &writers[origin];
		P2pOp op = below(6) == 0 ? P2P_OP_DELETE : P2P_OP_UPDATE;

		if (below(silence) == 0)
			writer_hear(writer, &writers[below(ORIGINS)]);
		writer->floor += 1 + below(20);
		*write = (Write) {.origin = origin, .right = payload_make(op)};
		write->wrong = payload_make(op);
		memcpy(write->deps, writer->seen.entries, writer->seen.count * sizeof(P2pVectorEntry));
		write->version =
			(P2pKeyVersion) {.version =
								 version_of(writer->floor, (uint32_t) origin + 1, ++seqs[origin]),
							 .op = op,
							 .epoch = writer->epoch,
							 .deps = write->deps,
							 .ndeps = writer->seen.count};
		(void) p2p_vector_set(&writer->seen, &write->version.version.dot.origin, seqs[origin]);
		if (below(60) == 0)
			writer->epoch = write->version.version;
	}
}

static void
room_open(Room *room)
{
	room->set = (P2pKeySet) {.versions = room->versions, .capacity = VERSIONS};
}

/* Add a version, or replace its payload. */
static void
put(P2pKeySet *set, const P2pKeyVersion *version)
{
	assert_true(p2p_keyset_add(set, version));
	p2p_keyset_find(set, version)->payload = version->payload;
}

static P2pKeySet *
archive_of(const P2pKeyVersion *version)
{
	const Write *write = writes;

	while (write->deps != version->deps)
		write++;
	return &archives[write->origin].set;
}

/* Add a version to both kinds of set, as the apply worker does. */
static void
arrive(Write *write, Payload *payload)
{
	static const int counters[COUNTERS] = {0, 1};
	const P2pArchiveRule rule = {changed_by, COUNTERS, counters, has_delta};
	uint32_t staying[VERSIONS];
	uint32_t left = p2p_archive_choose(&small.set, &write->version, &rule, staying);
	uint32_t kept = 0;

	for (uint32_t i = 0; i < small.set.count; i++)
	{
		if (left > 0 && staying[left - 1] == i)
			small.versions[kept++] = small.versions[staying[--left]];
		else
			put(archive_of(&small.versions[i]), &small.versions[i]);
	}
	small.set.count = kept;
	p2p_keyset_recount(&small.set);
	write->version.payload = payload;
	put(&small.set, &write->version);
	put(&complete.set, &write->version);
}

static void
assert_same(const P2pKeyVersion *a, const P2pKeyVersion *b)
{
	assert_ptr_equal(a == NULL ? NULL : a->deps, b == NULL ? NULL : b->deps);
}

static void
counter_compare(const P2pKeyVersion *newcomer, int counter)
{
	P2pKeySet *sets[] = {&small.set, &complete.set};

	for (int s = 0; s < 2; s++)
	{
		for (uint32_t i = 0; i < sets[s]->count; i++)
			sets[s]->versions[i].is_delta = has_delta(&sets[s]->versions[i], counter);
		p2p_keyset_recount(sets[s]);
	}
	assert_int_equal(p2p_keyset_counter_step(sets[0], p2p_keyset_find(sets[0], newcomer)),
					 p2p_keyset_counter_step(sets[1], p2p_keyset_find(sets[1], newcomer)));
	assert_same(p2p_keyset_base(sets[0]), p2p_keyset_base(sets[1]));
	assert_same(p2p_keyset_last_delete(sets[0]), p2p_keyset_last_delete(sets[1]));
}

static void
columns_compare(P2pSiblings siblings)
{
	static Room recalled;
	const P2pKeyVersion *sources[COLUMNS];
	const P2pKeyVersion *expected[COLUMNS];

	recalled = small;
	recalled.set.versions = recalled.versions;
	for (int origin = 0; origin < ORIGINS; origin++)
	{
		uint32_t n =
			p2p_archive_recall(&archives[origin].set, &small.set, siblings, changed_by, sources);

		recalls += n;
		while (n-- > 0)
			put(&recalled.set, sources[n]);
	}
	p2p_columns_choose(&recalled.set, siblings, changed_by, sources, COLUMNS);
	p2p_columns_choose(&complete.set, siblings, changed_by, expected, COLUMNS);
	for (int c = 0; c < COLUMNS; c++)
		assert_same(sources[c], expected[c]);
}

static void
results_compare(const P2pKeyVersion *newcomer)
{
	const P2pKeyVersion *siblings[ORIGINS];
	const P2pKeyVersion *expected[ORIGINS];
	uint32_t n = p2p_keyset_siblings(&small.set, siblings, ORIGINS);

	assert_int_equal(n, p2p_keyset_siblings(&complete.set, expected, ORIGINS));
	for (uint32_t i = 0; i < n; i++)
		assert_same(siblings[i], expected[i]);
	for (int counter = 0; counter < COUNTERS; counter++)
		counter_compare(newcomer, counter);
	if (siblings[n - 1]->op != P2P_OP_DELETE)
		columns_compare((P2pSiblings) {siblings, n});
}

static void
logs_read(uint32_t count, bool is_right)
{
	for (int origin = 0; origin < ORIGINS; origin++)
	{
		for (Write *write = writes; write < writes + count; write++)
		{
			if (write->origin == origin)
				arrive(write, is_right ? &write->right : &write->wrong);
		}
	}
}

static void
sets_open(void)
{
	room_open(&small);
	room_open(&complete);
	for (int origin = 0; origin < ORIGINS; origin++)
		room_open(&archives[origin]);
}

static void
test_archive_changes_no_result(void **unused)
{
	(void) unused;
	for (uint64_t round = 0; round < ROUNDS; round++)
	{
		uint32_t logged;

		state = round;
		history_make();
		sets_open();
		logged = below(VERSIONS);
		logs_read(logged, false);
		logs_read(logged, true);
		for (Write *write = writes + logged; write < writes + VERSIONS; write++)
		{
			arrive(write, &write->right);
			results_compare(&write->version);
		}
	}
	assert_true(recalls > 0);
}

static void
test_archive_keeps_the_set_of_a_hot_counter_small(void **unused)
{
	Payload increment = {1, 3};

	(void) unused;
	history_make();
	sets_open();
	for (Write *write = writes; write < writes + VERSIONS; write++)
	{
		write->version.op = P2P_OP_UPDATE;
		arrive(write, &increment);
		assert_true(small.set.count <= ORIGINS + 1);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_archive_changes_no_result),
		cmocka_unit_test(test_archive_keeps_the_set_of_a_hot_counter_small),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
