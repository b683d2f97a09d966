/*
 * test_delta.c
 *	  A DELTA restores the exact message, costs what has changed, and is safe to read if damaged.
 */
#include "hostile.h"

#include "p2p_delta.h"

#define STATE_SIZE 3000
#define CAPACITY (64 * 1024)

static P2pDeltaBases sent;
static P2pDeltaBases received;
static P2pGossip gossip;
static uint8_t state[P2P_STATE_MAX_SIZE];
static uint8_t delta[CAPACITY];
static uint64_t random_state;

static void
randomize(uint8_t *bytes, size_t length)
{
	for (size_t i = 0; i < length; i++)
		bytes[i] = (uint8_t) hostile_below(&random_state, 256);
}

static int
begin(void **unused)
{
	(void) unused;
	random_state = hostile_seed();
	p2p_delta_begin(&sent);
	p2p_delta_begin(&received);
	randomize(state, sizeof(state));
	gossip = (P2pGossip) {.ndigest = 50, .nstates = 1, .states = {{state, STATE_SIZE}}};
	randomize((uint8_t *) gossip.digest, sizeof(gossip.digest));
	return 0;
}

/* Read a DELTA without its kind. Returns the message, or NULL; free() it. */
static uint8_t *
restore(P2pDeltaBases *bases, const uint8_t *bytes, size_t size, size_t *length)
{
	P2pReader r;
	uint8_t *message;

	p2p_reader_init(&r, bytes, size);
	*length = p2p_get_delta_length(&r);
	message = malloc(*length > 0 ? *length : 1);
	if (p2p_get_delta(&r, bases, message, *length) == P2P_OK)
		return message;
	free(message);
	return NULL;
}

/* Send `gossip`, check that it arrives unchanged, and return the size of its DELTA. */
static size_t
transfer(void)
{
	static uint8_t plain[CAPACITY];
	P2pWriter message;
	P2pWriter w;
	uint8_t *restored;
	size_t length;

	p2p_writer_init(&message, plain, sizeof(plain));
	p2p_put_gossip(&message, P2P_MSG_GOSSIP, &gossip);
	p2p_writer_init(&w, delta, sizeof(delta));
	p2p_put_delta(&w, &sent, plain, message.length);
	assert_false(message.overflow || w.overflow);
	assert_true(w.length <= p2p_delta_size(message.length));
	restored = restore(&received, delta + 1, w.length - 1, &length);
	assert_non_null(restored);
	assert_int_equal(length, message.length);
	assert_memory_equal(restored, plain, length);
	free(restored);
	return w.length;
}

static void
test_delta_costs_what_has_changed(void **unused)
{
	(void) unused;
	assert_true(transfer() > STATE_SIZE);
	assert_true(transfer() < 30);
	state[100]++;
	gossip.digest[7].counter++;
	assert_true(transfer() < 40);

	/* a number gets longer, and an entry of a vector vanishes */
	memmove(state + 501, state + 500, STATE_SIZE);
	memmove(state + 2000, state + 2023, STATE_SIZE);
	gossip.states[0].length -= 22;
	assert_true(transfer() < 50);

	/* a brief message without a state does not make the session forget the others */
	gossip.ndigest = 1;
	gossip.nstates = 0;
	(void) transfer();
	gossip.ndigest = 50;
	gossip.nstates = 1;
	assert_true(transfer() < 30);
}

static void
test_delta_restores_random_changes(void **unused)
{
	static uint8_t events[P2P_DELTA_BASE_SIZE];

	(void) unused;
	randomize(events, sizeof(events));
	for (int round = 0; round < 300; round++)
	{
		for (uint32_t i = hostile_below(&random_state, 20); i > 0; i--)
		{
			uint8_t *at = state + hostile_below(&random_state, STATE_SIZE);

			memmove(at + hostile_below(&random_state, 80), at + hostile_below(&random_state, 80),
					hostile_below(&random_state, 500));
			randomize(at, hostile_below(&random_state, 10));
		}
		gossip.ndigest = hostile_below(&random_state, 4);
		gossip.nstates = hostile_below(&random_state, 3);
		gossip.states[0].length = hostile_below(&random_state, STATE_SIZE);
		gossip.states[1] = (P2pBlock) {state + 3, gossip.states[0].length};
		/* with the events, the last part is longer than its base can be */
		gossip.events = (P2pBlock) {events, round % 100 < 2 ? sizeof(events) : 0};
		(void) transfer();
	}
}

static void
read_damaged(const uint8_t *bytes, size_t size, void *must_fail)
{
	static P2pDeltaBases bases;
	size_t length;
	uint8_t *message;

	bases = received;
	message = restore(&bases, bytes, size, &length);
	assert_true(must_fail == NULL || message == NULL);
	free(message);
}

static void
test_delta_refuses_damage(void **unused)
{
	static const uint8_t beyond_base[] = {100, P2P_PART_BRIEF, 100, 100, 0, 64};
	static const uint8_t before_base[] = {2, P2P_PART_STATE, 2, 1, 0, 0, 1, 0, 64};
	static const uint8_t too_long[] = {0x81, 0x80, 0x80, 0x02};
	P2pReader r;
	size_t size;

	(void) unused;
	(void) transfer();
	state[100]++;
	memmove(state + 501, state + 500, STATE_SIZE);
	size = transfer() - 1;
	hostile_truncate(delta + 1, size, read_damaged, delta);
	read_damaged(delta + 1, size + 1, delta);
	hostile_flip(delta + 1, size, 3000, read_damaged, NULL);
	read_damaged(beyond_base, sizeof(beyond_base), delta);
	read_damaged(before_base, sizeof(before_base), delta);
	p2p_reader_init(&r, too_long, sizeof(too_long));
	assert_int_equal(p2p_get_delta_length(&r), 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_delta_costs_what_has_changed, begin),
		cmocka_unit_test_setup(test_delta_restores_random_changes, begin),
		cmocka_unit_test_setup(test_delta_refuses_damage, begin),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
