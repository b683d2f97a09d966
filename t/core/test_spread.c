/*
 * test_spread.c
 *	  Which states a partner gets, and when. contrib/sim/swim measures the result in whole groups.
 *
 * This node holds its own state and those of two other members.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "p2p_spread.h"

#define SECOND ((int64_t) 1000000)
#define NOW (100 * SECOND)
#define MEMBERS 3

static const P2pUrgency calm = {0};
static const P2pRenewal no_renewal = {0};
static P2pHeld held;
static P2pPartner partner;
static P2pGossip message;

/* Let the partner reply with a digest of all that is held, without its last `lacking` entries. */
static void
reply(P2pRelays relays, uint32_t lacking)
{
	message = (P2pGossip) {.relays = relays, .ndigest = MEMBERS - lacking};
	for (uint32_t i = 0; i < MEMBERS; i++)
		message.digest[i] = held.states[i].entry;
	p2p_spread_replied(&partner, &held, &calm, NOW, &message);
}

static void
begin(P2pRelays relays)
{
	held.n = MEMBERS;
	for (uint8_t i = 0; i < MEMBERS; i++)
		held.states[i] = (P2pHeldState) {{{{{i}}, 1}, 10, 1}, &no_renewal, {NULL, 0}};
	held.self = held.states[0].entry.node;
	partner = (P2pPartner) {0};
	reply(relays, 0);
}

/* Send a request that need not be full, and return the number of its states. */
static uint32_t
request(const P2pUrgency *urgency)
{
	message = (P2pGossip) {.is_brief = true};
	p2p_spread_request(&partner, &held, urgency, NOW, &message);
	assert_int_equal(message.ndigest, message.is_brief ? 1 : MEMBERS);
	return message.nstates;
}

static void
test_spread_sends_the_own_state_once(void **unused)
{
	(void) unused;
	begin(P2P_RELAYS_NONE);
	held.states[0].entry.counter++;
	held.states[1].entry.counter++;
	p2p_spread_plan(&partner, &held, &calm, NOW);
	assert_int_equal(partner.due_us, NOW + P2P_SPREAD_DELAY_US);
	p2p_spread_plan(&partner, &held, &(P2pUrgency) {.is_wanted = true}, NOW);
	assert_int_equal(partner.due_us, NOW);
	assert_int_equal(request(&calm), 1);
	assert_true(message.is_brief);
	p2p_spread_plan(&partner, &held, &calm, NOW);
	assert_int_equal(partner.due_us, 0);

	/* the partner has not taken it */
	message.ndigest = 0;
	p2p_spread_replied(&partner, &held, &calm, NOW, &message);
	assert_int_equal(partner.due_us, NOW + P2P_SPREAD_DELAY_US);
}

static void
test_spread_follows_up_at_once_but_not_in_a_loop(void **unused)
{
	(void) unused;
	begin(P2P_RELAYS_ALL);
	reply(P2P_RELAYS_ALL, 1);
	assert_int_equal(partner.due_us, NOW);
	assert_int_equal(request(&calm), 1);
	reply(P2P_RELAYS_ALL, 1);
	assert_int_equal(partner.due_us, NOW + P2P_SPREAD_DELAY_US);
}

static void
test_spread_forwards_only_towards_a_waiter(void **unused)
{
	static const struct
	{
		P2pRelays relays;
		P2pUrgency urgency;
		bool forwards;
	} cases[] = {
		{P2P_RELAYS_NONE, {.is_wanted = true, .needs_relays = true, .has_vote = true}, false},
		{P2P_RELAYS_NONE, {.partner_waits = true}, true}, /* it has lost a link since its reply */
		{P2P_RELAYS_SOME, {.needs_relays = true}, false},
		{P2P_RELAYS_SOME, {.is_wanted = true, .is_awaited = true}, false},
		{P2P_RELAYS_SOME, {.is_wanted = true, .needs_relays = true}, true},
		{P2P_RELAYS_SOME, {.has_vote = true}, true},
		{P2P_RELAYS_ALL, {.needs_relays = true}, false},
		{P2P_RELAYS_ALL, {.is_wanted = true}, true},
		{P2P_RELAYS_ALL, {.is_awaited = true}, true},
		{P2P_RELAYS_ALL, {.has_vote = true}, true},
	};

	(void) unused;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
	{
		begin(cases[i].relays);
		held.states[1].entry.counter++;
		p2p_spread_plan(&partner, &held, &cases[i].urgency, NOW);
		assert_int_equal(partner.due_us != 0, cases[i].forwards);
		assert_int_equal(request(&cases[i].urgency), cases[i].forwards);
		assert_int_equal(message.is_brief, !cases[i].forwards && cases[i].relays != P2P_RELAYS_ALL);
	}
}

static void
test_spread_answers_briefly_if_it_has_a_link(void **unused)
{
	static P2pGossip answer = {.relays = P2P_RELAYS_SOME};
	const P2pOrigin *client = &held.states[1].entry.node;

	(void) unused;
	begin(P2P_RELAYS_NONE);
	message = (P2pGossip) {.is_brief = true, .ndigest = 1, .digest = {held.states[1].entry}};
	p2p_spread_answer(&held, client, &message, &answer);
	assert_true(answer.is_brief && answer.ndigest == 1 && answer.nstates == 0);

	/* a clone learns of the incarnation that this node follows */
	message.digest[0].incarnation++;
	answer.relays = P2P_RELAYS_ALL;
	p2p_spread_answer(&held, client, &message, &answer);
	assert_true(!answer.is_brief && answer.ndigest == MEMBERS && answer.nstates == 1);
	message.is_brief = false;
	p2p_spread_answer(&held, client, &message, &answer);
	assert_int_equal(answer.nstates, MEMBERS);
}

static void
test_spread_asks_one_partner_at_a_time(void **unused)
{
	static P2pPartner spoke = {.relays = P2P_RELAYS_SOME};
	static P2pPartner hubs[2] = {{.relays = P2P_RELAYS_NONE}, {.relays = P2P_RELAYS_NONE}};
	P2pPartner *partners[] = {NULL, &spoke, &hubs[0], &hubs[1]};
	int64_t due_us;

	(void) unused;
	assert_int_equal(p2p_spread_source(partners, 4, SECOND, NOW, &due_us), 2);
	assert_int_equal(due_us, NOW + SECOND / P2P_SWIM_PARTNERS);
	assert_int_equal(p2p_spread_source(partners, 4, SECOND, due_us - 1, &due_us), -1);
	assert_int_equal(p2p_spread_source(partners, 4, SECOND, due_us, &due_us), 3);
	hubs[0].is_asked = true;
	assert_int_equal(p2p_spread_source(partners, 4, SECOND, due_us, &due_us), 3);
	assert_int_equal(p2p_spread_source(partners, 2, SECOND, due_us, &due_us), 1);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_spread_sends_the_own_state_once),
		cmocka_unit_test(test_spread_follows_up_at_once_but_not_in_a_loop),
		cmocka_unit_test(test_spread_forwards_only_towards_a_waiter),
		cmocka_unit_test(test_spread_answers_briefly_if_it_has_a_link),
		cmocka_unit_test(test_spread_asks_one_partner_at_a_time),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
