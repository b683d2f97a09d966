/*
 * test_flow.c
 *	  Flow control, against a model of clients and of one member, in steps of a millisecond. The
 *	  model measures the true lag: the time from a commit until the member has applied it.
 */
#include <string.h>

#include "assert_between.h"
#include "p2p_flow.h"
#include "p2p_share.h"

#define MS INT64_C(1000)
#define SECOND INT64_C(1000000)
#define MAX_LAG (4 * SECOND)
#define MAX_CLIENTS 64
#define MAX_COMMITS 1000000
#define MEMBER 1

typedef struct Client
{
	uint32_t role;
	uint64_t work;    /* of each transaction */
	int64_t takes_us; /* from the first write until the commit */
	int64_t due_us;
	int64_t waits_since_us; /* 0 = it is writing */
	P2pTicket ticket;
} Client;

/* What has happened in one call of run(). The arrays are indexed by role. */
typedef struct Seen
{
	int64_t lag_us;
	int64_t wait_us[3];
	double rate[3];
} Seen;

static struct
{
	int64_t now_us;
	P2pFlow flow;
	P2pShare share;
	int nclients;
	Client clients[MAX_CLIENTS];
	P2pFlowSample written;
	double rate;       /* of the member */
	double done;       /* its total work */
	uint64_t together; /* it commits this many transactions at once */
	uint64_t applied_seq;
	bool cannot_apply;
	bool is_silent;
} world;

/* By seq. */
static int64_t commit_us[MAX_COMMITS];
static double total_work[MAX_COMMITS];

static void
begin(double rate)
{
	memset(&world, 0, sizeof(world));
	world.now_us = SECOND;
	world.flow.max_lag_us = MAX_LAG;
	world.rate = rate;
	world.together = 1;
}

static void
clients_add(int n, uint32_t role, uint64_t work, int64_t takes_us)
{
	for (int i = 0; i < n; i++)
		world.clients[world.nclients++] = (Client) {.role = role,
													.work = work,
													.takes_us = takes_us,
													.due_us = world.now_us + takes_us * i / n};
}

static void
client_step(Client *client, Seen *seen)
{
	int64_t waited_us;
	int64_t wait_us;

	if (world.now_us < client->due_us)
		return;
	if (client->waits_since_us == 0)
	{
		world.written.seq++;
		world.written.work += client->work;
		commit_us[world.written.seq] = client->waits_since_us = world.now_us;
		total_work[world.written.seq] = (double) world.written.work;
		seen->rate[client->role] += (double) client->work;
		p2p_share_charge(&world.share, client->role, client->work, world.now_us);
		client->ticket = p2p_share_ticket(&world.share, client->role);
	}
	waited_us = world.now_us - client->waits_since_us;
	if (waited_us > seen->wait_us[client->role])
		seen->wait_us[client->role] = waited_us;
	wait_us =
		waited_us < MAX_LAG ? p2p_share_wait_us(&world.share, client->ticket, world.now_us) : 0;
	client->due_us = world.now_us + (wait_us > 0 ? wait_us : client->takes_us);
	if (wait_us == 0)
		client->waits_since_us = 0;
}

static void
member_step(Seen *seen)
{
	world.done += world.rate / 1000;
	if (world.done > (double) world.written.work)
		world.done = (double) world.written.work;
	while (world.applied_seq + world.together <= world.written.seq &&
		   total_work[world.applied_seq + world.together] <= world.done)
		world.applied_seq += world.together;
	if (world.applied_seq < world.written.seq &&
		world.now_us - commit_us[world.applied_seq + 1] > seen->lag_us)
		seen->lag_us = world.now_us - commit_us[world.applied_seq + 1];
}

static Seen
run(int seconds)
{
	Seen seen = {0};

	for (int step = 0; step < seconds * 1000; step++)
	{
		world.now_us += MS;
		for (int i = 0; i < world.nclients; i++)
			client_step(&world.clients[i], &seen);
		member_step(&seen);
		if (world.flow.max_lag_us == 0 || world.now_us % p2p_flow_interval_us(&world.flow) != 0)
			continue;
		p2p_flow_tick(&world.flow, world.written, world.now_us);
		p2p_share_limit(&world.share, world.flow.limit, world.now_us);
		if (!world.is_silent)
			p2p_flow_heard(&world.flow, MEMBER, world.applied_seq, world.cannot_apply,
						   world.now_us);
	}
	for (int role = 0; role < 3; role++)
		seen.rate[role] /= seconds;
	return seen;
}

/* Begin with four clients that write five times as fast as the member applies. */
static void
begin_overloaded(void)
{
	begin(2000);
	clients_add(4, 1, 5, 2 * MS);
}

static void
test_flow_bounds_the_lag_and_keeps_the_member_busy(void **unused)
{
	static const struct
	{
		int clients;
		int takes_ms;
		uint64_t together;
	} loads[] = {{1, 1, 1}, {4, 1, 100}, {64, 5, 1}, {1, 50, 1}, {8, 50, 4}};
	static const int too_slow[] = {2, 5, 10};

	(void) unused;
	for (size_t i = 0; i < sizeof(loads) / sizeof(loads[0]) * 3; i++)
	{
		int clients = loads[i / 3].clients;
		int takes_ms = loads[i / 3].takes_ms;
		int factor = too_slow[i % 3];
		Seen seen;

		begin(clients * 10000.0 / factor);
		world.together = loads[i / 3].together;
		clients_add(clients, 1, (uint64_t) takes_ms * 10, takes_ms * MS);
		seen = run(30);
		assert_true(factor > 5 || seen.lag_us <= 2 * MAX_LAG);
		seen = run(20);
		assert_between(seen.lag_us, MAX_LAG / 2, MAX_LAG * 3 / 2);
		assert_between(seen.rate[1], world.rate * 0.9, world.rate * 1.1);
	}
}

static void
test_flow_delays_evenly(void **unused)
{
	Seen seen;

	(void) unused;
	begin_overloaded();
	seen = run(60);
	assert_between(seen.wait_us[1], 8 * MS, 20 * MS);
}

static void
test_flow_fast_member_delays_nobody(void **unused)
{
	(void) unused;
	begin(11000);
	clients_add(1, 1, 5, SECOND);
	assert_int_equal(run(10).wait_us[1], 0);
	clients_add(4, 1, 5, 2 * MS);
	assert_int_equal(run(10).wait_us[1], 0);
}

static void
test_flow_stopped_member_delays_nobody(void **unused)
{
	enum
	{
		CANNOT_APPLY,
		DOWN,
		STUCK,
		SILENT
	};

	(void) unused;
	for (int how = CANNOT_APPLY; how <= SILENT; how++)
	{
		begin_overloaded();
		assert_true(run(10).wait_us[1] > 0);
		world.rate = 0;
		world.cannot_apply = how == CANNOT_APPLY;
		world.is_silent = how == DOWN || how == SILENT;
		if (how == DOWN)
			p2p_flow_forget(&world.flow, MEMBER);
		(void) run(how <= DOWN ? 1 : 5);
		assert_int_equal(run(10).wait_us[1], 0);
	}
}

/* The backlog is older than all samples, or has had more ticks than there are samples. */
static void
test_flow_long_backlog_leaves_half_of_the_rate(void **unused)
{
	(void) unused;
	for (int was_on = 0; was_on <= 1; was_on++)
	{
		Seen seen;

		begin_overloaded();
		world.rate = 0;
		world.flow.max_lag_us = was_on * MAX_LAG;
		(void) run(100);
		world.rate = 2000;
		world.flow.max_lag_us = MAX_LAG;
		(void) run(2);
		seen = run(10);
		assert_between(seen.rate[1], 950, 1050);
		assert_between(world.flow.members[MEMBER].lag_us, 480 * SECOND, 520 * SECOND);
	}
}

static void
test_flow_role_cannot_take_the_share_of_another(void **unused)
{
	Seen seen;

	(void) unused;
	begin(4000);
	clients_add(60, 1, 20, 40 * MS);
	clients_add(1, 2, 5, 10 * MS);
	seen = run(30);
	assert_true(seen.wait_us[1] > 0 && seen.wait_us[2] == 0);
	clients_add(1, 2, 5, MS);
	seen = run(20);
	assert_between(seen.rate[2], 1800, 2200);
}

static void
test_flow_never_stops_a_role(void **unused)
{
	(void) unused;
	begin_overloaded();
	world.rate = 5;
	(void) run(10);
	assert_true(world.flow.limit > 0 && run(10).rate[1] >= P2P_SHARE_LEAST_RATE * 0.95);
}

static void
test_flow_further_roles_share_an_account(void **unused)
{
	P2pShare share = {0};

	(void) unused;
	p2p_share_limit(&share, 1000, SECOND);
	for (uint32_t role = 1; role <= 2 * P2P_SHARE_ACCOUNTS; role++)
		p2p_share_charge(&share, role, 100, SECOND);
	for (uint32_t role = 1; role <= 2 * P2P_SHARE_ACCOUNTS; role++)
		assert_true(p2p_share_ticket(&share, role).charged ==
					(role < P2P_SHARE_ACCOUNTS ? 100 : 100 * (P2P_SHARE_ACCOUNTS + 1)));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_flow_bounds_the_lag_and_keeps_the_member_busy),
		cmocka_unit_test(test_flow_delays_evenly),
		cmocka_unit_test(test_flow_fast_member_delays_nobody),
		cmocka_unit_test(test_flow_stopped_member_delays_nobody),
		cmocka_unit_test(test_flow_long_backlog_leaves_half_of_the_rate),
		cmocka_unit_test(test_flow_role_cannot_take_the_share_of_another),
		cmocka_unit_test(test_flow_never_stops_a_role),
		cmocka_unit_test(test_flow_further_roles_share_an_account),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
