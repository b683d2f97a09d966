/*
 * p2p_flow.c
 *	  Flow control: how fast an origin may write, so that the other members keep up.
 *
 * The age of the oldest transaction that a member lacks shows an overload too late. If the member
 * is five times too slow, its backlog is worth five times the limit when that age reaches the
 * limit. So the lag here is the time that the member needs for its backlog. That is the age which
 * the newest transaction will reach.
 *
 * The rate of a member is measured only while it has a backlog. Otherwise it is merely the rate of
 * the origin. From half of max_lag on, the origin may write at
 *
 *	  the member's rate * (max_lag / lag)^2
 *
 * So the lag levels off at max_lag, where both rates are equal, and the member never runs out of
 * work. Several origins need no agreement, because each measures its own share of the member's
 * rate.
 *
 * The origin always keeps half of the member's rate, even if the member was down for a day. And the
 * limit falls by at most half in one tick, so one slow transaction does not cause a sudden stop.
 *
 * Called by pg/gossip/flow.c. t/core/test_flow.c runs it against a model of clients and members.
 */
#include "p2p_flow.h"

#include <string.h>

#define SECOND_US 1e6
#define TICKS_PER_MAX_LAG 32
#define SHORTEST_TICK_US 20000
#define LONGEST_TICK_US 1000000
/* These two are fractions of max_lag: the shortest measurement that counts, and for how long it
 * does. */
#define LEAST_BUSY (1.0 / 16)
#define DECAY_TIME (1.0 / 4)
/* The fraction of a member's rate that the origin always keeps. */
#define LEAST_FACTOR 0.5
/* These keep the arithmetic finite, whatever a member says. */
#define LEAST_RATE 1.0
#define LONGEST_LAG_US 1e15

static double
greater(double a, double b)
{
	return a > b ? a : b;
}

static double
lesser(double a, double b)
{
	return a < b ? a : b;
}

int64_t
p2p_flow_interval_us(const P2pFlow *flow)
{
	return (
		int64_t) lesser(greater((double) flow->max_lag_us / TICKS_PER_MAX_LAG, SHORTEST_TICK_US),
						LONGEST_TICK_US);
}

static uint64_t
last_seq(const P2pFlow *flow)
{
	return flow->nsamples == 0 ? 0 : flow->samples[flow->nsamples - 1].seq;
}

/* Remove the sample that leaves the smallest gap, relative to its age. */
static void
samples_thin(P2pFlow *flow)
{
	P2pFlowSample *samples = flow->samples;
	uint32_t best = 1;
	double best_gap = 1;

	for (uint32_t i = 1; i + 1 < flow->nsamples; i++)
	{
		double gap = (double) (samples[i + 1].seq - samples[i - 1].seq) /
					 (double) (last_seq(flow) - samples[i - 1].seq);

		if (gap < best_gap)
		{
			best = i;
			best_gap = gap;
		}
	}
	flow->nsamples--;
	memmove(&samples[best], &samples[best + 1], (flow->nsamples - best) * sizeof(*samples));
}

/* Estimate the work after a seq. Transactions before the first sample count as average ones. */
static double
work_after(const P2pFlow *flow, uint64_t seq)
{
	const P2pFlowSample *from = flow->samples;
	const P2pFlowSample *last;
	const P2pFlowSample *to;

	if (flow->nsamples < 2 || seq >= last_seq(flow))
		return 0;
	to = last = &flow->samples[flow->nsamples - 1];
	if (seq >= from->seq)
	{
		while (to[-1].seq > seq)
			to--;
		from = to - 1;
	}
	return (double) (last->work - to->work) + (double) (to->work - from->work) *
												  (double) (to->seq - seq) /
												  (double) (to->seq - from->seq);
}

/* Compute the lag of a member, and return the limit that it needs; 0 = none. */
static double
member_limit(const P2pFlow *flow, P2pFlowMember *m, int64_t now_us)
{
	double max_lag_us = (double) flow->max_lag_us;
	double rate;
	double ratio;

	m->lag_us = 0;
	if (m->busy_us < max_lag_us * LEAST_BUSY || now_us - m->since_us > flow->max_lag_us)
		return 0;
	rate = greater(m->work / m->busy_us * SECOND_US, LEAST_RATE);
	m->lag_us =
		(int64_t) lesser(work_after(flow, m->applied_seq) / rate * SECOND_US, LONGEST_LAG_US);
	if (m->lag_us <= flow->max_lag_us / 2)
		return 0;
	ratio = max_lag_us / (double) m->lag_us;
	return rate * greater(ratio * ratio, LEAST_FACTOR);
}

void
p2p_flow_tick(P2pFlow *flow, P2pFlowSample written, int64_t now_us)
{
	double previous_rate = (double) (written.work - flow->tick_work) /
						   greater((double) (now_us - flow->tick_us), 1) * SECOND_US;

	if (flow->limit > 0)
		previous_rate = lesser(previous_rate, flow->limit);
	flow->tick_us = now_us;
	flow->tick_work = written.work;
	if (flow->nsamples == P2P_FLOW_SAMPLES)
		samples_thin(flow);
	if (flow->nsamples == 0 || written.seq > last_seq(flow))
		flow->samples[flow->nsamples++] = written;

	flow->limit = 0;
	for (int i = 0; i < P2P_MAX_MEMBERS; i++)
	{
		double limit = member_limit(flow, &flow->members[i], now_us);

		if (limit > 0 && (flow->limit == 0 || limit < flow->limit))
		{
			flow->limit = limit;
			flow->slowest = i;
		}
	}
	if (flow->limit > 0)
		flow->limit = greater(flow->limit, previous_rate / 2);
}

void
p2p_flow_heard(P2pFlow *flow, int member, uint64_t applied_seq, bool cannot_apply, int64_t now_us)
{
	P2pFlowMember *m = &flow->members[member];
	int64_t elapsed_us = now_us - m->since_us;
	bool has_caught_up = applied_seq >= m->since_seq;
	bool has_advanced = applied_seq > m->applied_seq;

	if (has_caught_up || m->is_stalled || elapsed_us > flow->max_lag_us ||
		(cannot_apply && !has_advanced))
		*m = (P2pFlowMember) {.is_stalled = !has_caught_up && !has_advanced};
	else if (has_advanced)
	{
		double decay_us = (double) flow->max_lag_us * DECAY_TIME;
		double weight = decay_us / (decay_us + (double) elapsed_us);

		m->work =
			m->work * weight + work_after(flow, m->applied_seq) - work_after(flow, applied_seq);
		m->busy_us = m->busy_us * weight + (double) elapsed_us;
	}
	else
		return; /* it is within a transaction, so the measurement continues */
	m->applied_seq = applied_seq;
	m->since_us = now_us;
	m->since_seq = last_seq(flow);
}

void
p2p_flow_forget(P2pFlow *flow, int member)
{
	flow->members[member] = (P2pFlowMember) {0};
}
