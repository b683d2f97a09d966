/*
 * test_numbers.c
 *	  Ownership of sequence numbers: which step a member gets, in any order of joins, departures
 *	  and evictions. All nodes see the same log here, but requests, answers and admissions
 *	  interleave. contrib/sim tests the same rules with partitions, crashes and stale views.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "hostile.h"
#include "p2p_numbers.h"

#define MAX_NODES 256 /* members and former members */
#define FIRST 0
#define PROMISED 50
#define PROMISED_STEP 128
#define HISTORIES 20

static P2pNumberOwner owners[MAX_NODES];
static P2pNumberPeer peers[MAX_NODES];
static P2pNumberGroup group = {0, owners, peers};
static uint32_t last_user[P2P_NUMBERS]; /* 1 + the node that has begun to use it last */
static uint64_t seed;

static uint32_t
below(uint32_t n)
{
	return (uint32_t) (hostile_next(&seed) % n);
}

static uint32_t
members(uint32_t greatest_step)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < group.n; i++)
		n += peers[i].is_member && owners[i].step <= greatest_step;
	return n;
}

static uint32_t
any_member(void)
{
	for (;;)
	{
		uint32_t i = below(group.n);

		if (peers[i].is_member)
			return i;
	}
}

/* The used numbers of all members are disjoint, and each member owns what it uses. */
static void
check_uses(void)
{
	uint8_t used[P2P_NUMBERS] = {0};

	for (uint32_t m = 0; m < group.n; m++)
	{
		for (uint32_t i = owners[m].number; peers[m].is_member && i < P2P_NUMBERS;
			 i += owners[m].step)
		{
			assert_int_equal(used[i]++, 0);
			assert_true(owners[m].owned.bytes[i / 8] >> (i % 8) & 1);
		}
	}
}

/* Add a member. Its sponsor or the marks must tell it the earlier values of its numbers. */
static uint32_t
member_add(P2pNumberOwner *sponsor, const P2pNumbers *set)
{
	uint32_t joiner = group.n++;

	assert_true(joiner < MAX_NODES);
	owners[joiner] = (P2pNumberOwner) {0};
	peers[joiner] = (P2pNumberPeer) {.is_member = true};
	p2p_numbers_admit(&owners[joiner], set);
	p2p_numbers_move(sponsor, &owners[joiner], set);
	for (uint32_t i = owners[joiner].number; i < P2P_NUMBERS; i += owners[joiner].step)
	{
		if (last_user[i] != 0 && &owners[last_user[i] - 1] != sponsor)
			assert_true(p2p_numbers_were_used(&group, joiner));
		last_user[i] = joiner + 1;
	}
	check_uses();
	return joiner;
}

static void
create(void)
{
	P2pNumbers all = p2p_numbers_all();

	group.n = 0;
	memset(last_user, 0, sizeof(last_user));
	(void) member_add(NULL, &all);
}

/* Admit a member with the numbers that the sponsor has. */
static uint32_t
admit(uint32_t sponsor)
{
	P2pNumbers set;

	assert_true(p2p_numbers_share(&group, sponsor, &set));
	peers[sponsor].asked = 0;
	return member_add(&owners[sponsor], &set);
}

/* Let a sponsor ask for numbers. Return whether it waits. */
static bool
request(uint32_t sponsor)
{
	uint32_t donor = p2p_numbers_donor(&group, sponsor);

	if (donor == P2P_NO_DONOR)
		return false;
	assert_true(peers[donor].is_member && !peers[donor].is_down);
	peers[sponsor].asked = donor + 1;
	return true;
}

/* Let the donor of a sponsor answer. Return whether it gives numbers. */
static bool
answer(uint32_t sponsor)
{
	uint32_t donor = peers[sponsor].asked - 1;
	P2pNumbers set;

	if (peers[sponsor].asked == 0 || !p2p_numbers_answer(&group, donor, sponsor, &set))
		return false;
	p2p_numbers_move(&owners[donor], &owners[sponsor], &set);
	peers[donor].asked = 0;
	return true;
}

static uint32_t
join(uint32_t sponsor)
{
	while (request(sponsor))
	{
		assert_true(answer(sponsor));
		assert_false(answer(sponsor));
	}
	return admit(sponsor);
}

/* A leave and an eviction have the same effect in the end. */
static void
depart(uint32_t node, uint32_t heir)
{
	P2pNumbers left = owners[node].owned;

	peers[node].is_member = false;
	p2p_numbers_move(&owners[node], &owners[heir], &left);
}

static void
test_numbers_fifty_join_by_the_first_while_the_others_are_off(void **state)
{
	(void) state;
	create();
	for (uint32_t n = 1; n < PROMISED; n++)
	{
		assert_false(request(FIRST));
		peers[admit(FIRST)].is_down = true;
		assert_int_equal(owners[n].step, n < 8 ? 16 : PROMISED_STEP);
		assert_false(p2p_numbers_were_used(&group, n));
	}
	assert_int_equal(owners[FIRST].step, 16);
	/* the values in the manual */
	assert_int_equal(owners[1].number, 8);
}

/* The sponsor is the newest member, the second one, or any. */
static void
test_numbers_all_that_a_group_can_have_join_by_any_sponsors(void **state)
{
	(void) state;
	for (uint32_t history = 0; history < HISTORIES; history++)
	{
		create();
		for (uint32_t n = 1; n < 128; n++)
		{
			(void) join(history == 0 ? n - 1 : history == 1 ? n > 1 : any_member());
			assert_int_equal(owners[n].step, n < 8 ? 16 : n < PROMISED ? PROMISED_STEP : 512);
		}
		assert_int_equal(members(16), 8);
		assert_int_equal(members(PROMISED_STEP), PROMISED);
	}
}

/*
 * All members that there are begin a join, and ask before any of them admits. The donor's answers
 * come at any time in between.
 */
static void
test_numbers_concurrent_joins_do_not_take_too_many_large_shares(void **state)
{
	(void) state;
	for (uint32_t history = 0; history < HISTORIES; history++)
	{
		create();
		while (group.n < 1 + history % 8)
			(void) join(FIRST);
		while (group.n < PROMISED)
		{
			uint32_t sponsors = group.n < PROMISED - group.n ? group.n : PROMISED - group.n;
			P2pNumbers sets[PROMISED];

			for (uint32_t i = 0; i < sponsors; i++)
			{
				if (request(i) && below(2) == 0)
					(void) answer(i);
			}
			for (uint32_t i = 0; i < sponsors; i++)
			{
				while (request(i))
					assert_true(answer(i));
				assert_true(p2p_numbers_share(&group, i, &sets[i]));
				peers[i].is_down = i != FIRST; /* it has chosen, and gives nothing else away */
				if (i == FIRST)
					(void) member_add(&owners[FIRST], &sets[i]);
			}
			for (uint32_t i = 1; i < sponsors; i++)
			{
				peers[i] = (P2pNumberPeer) {.is_member = true};
				(void) member_add(&owners[i], &sets[i]);
			}
		}
		assert_int_equal(members(PROMISED_STEP), PROMISED);
	}
}

/* Let a group grow, shrink and replace members, until the log is full. */
static void
churn(uint32_t limit, bool by_first, uint32_t greatest_step)
{
	uint32_t target = limit;

	create();
	while (group.n < MAX_NODES)
	{
		uint32_t n = members(P2P_NUMBERS);
		uint32_t node = any_member();
		uint32_t other = by_first ? FIRST : any_member();

		if (n == target)
			target = n < limit ? limit : below(4) > 0 ? limit - 1 : 1 + below(limit - 1);
		if (n < target)
			peers[join(other)].is_down = by_first;
		else if (node != other)
			depart(node, other);
		assert_int_equal(members(greatest_step), members(P2P_NUMBERS));
	}
}

static void
test_numbers_last_for_any_number_of_replacements(void **state)
{
	(void) state;
	for (uint32_t history = 0; history < HISTORIES; history++)
	{
		churn(8, history % 2 == 0, 16);
		churn(PROMISED, history % 2 == 0, PROMISED_STEP);
	}
}

static void
test_numbers_successor_of_a_large_share_gets_a_large_one(void **state)
{
	(void) state;
	create();
	while (group.n < PROMISED)
		(void) join(FIRST);
	depart(5, 20);
	assert_int_equal(owners[join(FIRST)].step, 16);
}

static void
test_numbers_each_part_of_a_former_share_was_used(void **state)
{
	(void) state;
	create();
	while (group.n < 8)
		(void) join(FIRST);
	depart(5, 6);
	(void) join(FIRST);
	for (uint32_t i = 0; i < 8; i++)
	{
		uint32_t joiner = join(6);

		assert_int_equal(owners[joiner].step, PROMISED_STEP);
		assert_int_equal(owners[joiner].number % 16, owners[5].number);
		assert_true(p2p_numbers_were_used(&group, joiner));
	}
}

static void
test_numbers_small_group_keeps_its_step_while_the_first_is_down(void **state)
{
	(void) state;
	create();
	(void) join(FIRST);
	(void) join(FIRST);
	peers[FIRST].is_down = true;
	(void) join(2);
	(void) join(2);
	assert_int_equal(members(16), 5);
}

static void
test_numbers_sponsor_without_a_donor_doubles_its_step(void **state)
{
	P2pNumbers set;

	(void) state;
	create();
	while (group.n < 4)
		(void) join(FIRST);
	peers[0].is_down = peers[1].is_down = peers[2].is_down = true;
	for (uint32_t step = 32; step <= P2P_NUMBERS; step *= 2)
	{
		assert_int_equal(owners[join(3)].step, step);
		assert_int_equal(owners[3].step, step);
	}
	assert_false(p2p_numbers_share(&group, 3, &set));
	peers[0].is_down = false;
	assert_int_equal(owners[join(3)].step, 16);
}

static void
test_numbers_sponsor_waits_for_an_heir_if_all_are_up(void **state)
{
	(void) state;
	create();
	(void) join(join(FIRST));
	peers[FIRST].is_member = false;
	assert_int_equal(p2p_numbers_donor(&group, 2), FIRST);
	peers[1].is_down = true;
	assert_int_equal(p2p_numbers_donor(&group, 2), P2P_NO_DONOR);
}

static void
test_numbers_order_of_transfers_does_not_matter(void **state)
{
	P2pNumberOwner a = {0};
	P2pNumberOwner b = {0};
	P2pNumbers all = p2p_numbers_all();
	P2pNumbers first;
	P2pNumbers back;

	(void) state;
	create();
	first = owners[join(FIRST)].owned;
	assert_true(p2p_numbers_share(&group, 1, &back));
	p2p_numbers_move(&owners[1], &owners[FIRST], &back);
	p2p_numbers_admit(&a, &all);
	p2p_numbers_admit(&b, &first);
	p2p_numbers_move(&b, &a, &back);
	p2p_numbers_move(&a, &b, &first);
	p2p_numbers_move(NULL, &a, &all);
	assert_memory_equal(&owners[FIRST], &a, sizeof(a));
	assert_memory_equal(&owners[1], &b, sizeof(b));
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

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_numbers_fifty_join_by_the_first_while_the_others_are_off),
		cmocka_unit_test(test_numbers_all_that_a_group_can_have_join_by_any_sponsors),
		cmocka_unit_test(test_numbers_concurrent_joins_do_not_take_too_many_large_shares),
		cmocka_unit_test(test_numbers_last_for_any_number_of_replacements),
		cmocka_unit_test(test_numbers_successor_of_a_large_share_gets_a_large_one),
		cmocka_unit_test(test_numbers_each_part_of_a_former_share_was_used),
		cmocka_unit_test(test_numbers_small_group_keeps_its_step_while_the_first_is_down),
		cmocka_unit_test(test_numbers_sponsor_without_a_donor_doubles_its_step),
		cmocka_unit_test(test_numbers_sponsor_waits_for_an_heir_if_all_are_up),
		cmocka_unit_test(test_numbers_order_of_transfers_does_not_matter),
		cmocka_unit_test(test_numbers_heir_is_the_next_successor_that_is_a_member),
	};

	seed = hostile_seed();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
