/*
 * test_numbers.c
 *	  Ownership of sequence numbers: what a sponsor gives, who inherits, and that a group can
 *	  replace its members for ever without running out of numbers. contrib/sim tests the same rules
 *	  with partitions, crashes and concurrent changes of the membership.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "hostile.h"
#include "p2p_numbers.h"

#define NODES 8
#define REPLACEMENTS 20000

static uint32_t
count(const P2pNumbers *set)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < P2P_NUMBERS; i++)
		n += set->bytes[i / 8] >> (i % 8) & 1;
	return n;
}

static P2pNumberOwner
creator(void)
{
	P2pNumbers all = p2p_numbers_all();
	P2pNumberOwner owner = {0};

	p2p_numbers_admit(&owner, &all);
	p2p_numbers_move(NULL, &owner, &all);
	return owner;
}

static P2pNumberOwner
admit(P2pNumberOwner *sponsor)
{
	P2pNumberOwner joiner = {0};
	P2pNumbers set;

	assert_true(p2p_numbers_share(sponsor, &set));
	p2p_numbers_admit(&joiner, &set);
	p2p_numbers_move(sponsor, &joiner, &set);
	return joiner;
}

/* The used numbers of all members are disjoint, and each member owns what it uses. */
static void
check_uses(const P2pNumberOwner *owners, const bool *is_member, uint32_t n)
{
	uint8_t used[P2P_NUMBERS] = {0};

	for (uint32_t m = 0; m < n; m++)
	{
		if (!is_member[m])
			continue;
		for (uint32_t i = owners[m].number; i < P2P_NUMBERS; i += owners[m].step)
		{
			assert_int_equal(used[i]++, 0);
			assert_true(owners[m].owned.bytes[i / 8] >> (i % 8) & 1);
		}
	}
}

static void
test_numbers_sponsor_gives_half_of_its_free_numbers(void **state)
{
	P2pNumberOwner a = creator();
	P2pNumberOwner b = admit(&a);
	P2pNumberOwner c = admit(&a);

	(void) state;
	assert_int_equal(a.number, 0);
	assert_int_equal(a.step, 16);
	assert_int_equal(b.number, 8);
	assert_int_equal(b.step, 16);
	assert_int_equal(count(&b.owned), P2P_NUMBERS / 2);
	assert_int_equal(c.number, 4);
	assert_int_equal(count(&a.owned), P2P_NUMBERS / 4);
}

static void
test_numbers_sponsor_without_free_numbers_doubles_its_step(void **state)
{
	P2pNumberOwner owners[12] = {creator()};
	bool is_member[12] = {true};
	P2pNumbers set;

	(void) state;
	for (uint32_t i = 1; i < 11; i++)
	{
		owners[i] = admit(&owners[0]);
		is_member[i] = true;
		check_uses(owners, is_member, 12);
		assert_int_equal(owners[0].step, i < 5 ? 16 : 16 << (i - 4));
	}
	assert_int_equal(owners[0].step, P2P_NUMBERS);
	assert_false(p2p_numbers_share(&owners[0], &set));
}

static void
test_numbers_order_of_transfers_does_not_matter(void **state)
{
	P2pNumberOwner a = creator();
	P2pNumberOwner b = admit(&a);
	P2pNumberOwner again_a = {.number = a.number, .step = 16};
	P2pNumberOwner again_b = {.number = b.number, .step = 16};
	P2pNumbers all = p2p_numbers_all();
	P2pNumbers first = b.owned;
	P2pNumbers back;

	(void) state;
	assert_true(p2p_numbers_share(&b, &back));
	p2p_numbers_move(&b, &a, &back);
	p2p_numbers_move(&again_b, &again_a, &back);
	p2p_numbers_move(&again_a, &again_b, &first);
	p2p_numbers_move(NULL, &again_a, &all);
	assert_memory_equal(&a, &again_a, sizeof(a));
	assert_memory_equal(&b, &again_b, sizeof(b));
}

static void
test_numbers_member_with_many_gives_to_one_without(void **state)
{
	P2pNumberOwner owners[6] = {creator()};
	bool is_member[6] = {true, true, true, true, true, true};
	P2pNumbers set;
	uint32_t to;

	(void) state;
	for (uint32_t i = 1; i < 6; i++)
		owners[i] = admit(&owners[i - 1]);
	/* 7 free ones, 3, 1, none, none, none */
	assert_true(p2p_numbers_balance(owners, is_member, 6, 0, &to, &set));
	assert_int_equal(to, 3);
	assert_int_equal(count(&set), 3 * P2P_NUMBERS / 16);
	assert_false(p2p_numbers_balance(owners, is_member, 6, 1, &to, &set));
	is_member[3] = false;
	assert_true(p2p_numbers_balance(owners, is_member, 6, 0, &to, &set));
	assert_int_equal(to, 4);
	is_member[4] = is_member[5] = false;
	assert_false(p2p_numbers_balance(owners, is_member, 6, 0, &to, &set));
}

static void
test_numbers_heir_is_the_next_successor_that_is_a_member(void **state)
{
	uint32_t heirs[] = {1, 2, P2P_NO_HEIR, 4, 3, P2P_NO_HEIR};
	P2pHeirState states[] = {P2P_HEIR_GONE, P2P_HEIR_GONE, P2P_HEIR_MEMBER,
							 P2P_HEIR_GONE, P2P_HEIR_GONE, P2P_HEIR_GONE};

	(void) state;
	assert_int_equal(p2p_numbers_heir(heirs, states, 6, 0), 2);
	states[1] = P2P_HEIR_NOT_FINAL;
	assert_int_equal(p2p_numbers_heir(heirs, states, 6, 0), P2P_NO_HEIR);
	/* nodes that have evicted one another, and one that has named no heir */
	assert_int_equal(p2p_numbers_heir(heirs, states, 6, 3), P2P_NO_HEIR);
	assert_int_equal(p2p_numbers_heir(heirs, states, 6, 5), P2P_NO_HEIR);
}

/* Let the members give free numbers to those that have none, until nobody wants to. */
static void
balance(P2pNumberOwner *owners, const bool *is_member)
{
	bool moved = true;

	for (uint32_t rounds = 0; moved; rounds++)
	{
		assert_true(rounds <= NODES);
		moved = false;
		for (uint32_t i = 0; i < NODES; i++)
		{
			P2pNumbers set;
			uint32_t to;

			if (!is_member[i] || !p2p_numbers_balance(owners, is_member, NODES, i, &to, &set))
				continue;
			p2p_numbers_move(&owners[i], &owners[to], &set);
			moved = true;
		}
	}
}

/*
 * Replace members at random. No number gets lost, and no member ever has to take greater steps: not
 * with eight members, of which each can be the sponsor. Without gifts they run out of numbers.
 */
static void
test_numbers_last_for_any_number_of_replacements(void **state)
{
	uint64_t random = hostile_seed();
	P2pNumberOwner owners[NODES] = {creator()};
	bool is_member[NODES] = {true};
	uint32_t greatest_step = 0;

	(void) state;
	for (uint32_t i = 0; i < REPLACEMENTS; i++)
	{
		uint32_t node = (uint32_t) (hostile_next(&random) % NODES);
		uint32_t other = (uint32_t) (hostile_next(&random) % NODES);

		if (other == node || !is_member[other])
			continue;
		if (is_member[node])
		{
			P2pNumbers left = owners[node].owned;

			p2p_numbers_move(&owners[node], &owners[other], &left);
			assert_true(p2p_numbers_is_empty(&owners[node].owned));
		}
		else
			owners[node] = admit(&owners[other]);
		is_member[node] = !is_member[node];
		balance(owners, is_member);
		check_uses(owners, is_member, NODES);
		for (uint32_t m = 0; m < NODES; m++)
		{
			if (is_member[m] && owners[m].step > greatest_step)
				greatest_step = owners[m].step;
		}
	}
	assert_int_equal(greatest_step, P2P_NUMBERS_LEAST_STEP);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_numbers_sponsor_gives_half_of_its_free_numbers),
		cmocka_unit_test(test_numbers_sponsor_without_free_numbers_doubles_its_step),
		cmocka_unit_test(test_numbers_order_of_transfers_does_not_matter),
		cmocka_unit_test(test_numbers_member_with_many_gives_to_one_without),
		cmocka_unit_test(test_numbers_heir_is_the_next_successor_that_is_a_member),
		cmocka_unit_test(test_numbers_last_for_any_number_of_replacements),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
