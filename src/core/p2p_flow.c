/*
 * p2p_flow.c
 *	  Flow control: how fast an origin may write, so that the other members keep up.
 *
 * The age of the oldest transaction that a member lacks shows an overload too late. If the member
 * is five times too slow, its backlog is worth five times the limit when that age reaches the
 * limit. So the lag here is the time that the member needs for its backlog. That is the age which
 * the newest transaction will reach.
 *
 * "Work" is the size of transactions, in a unit that the caller chooses. The extension counts WAL
 * records. A rate is work per second. In each "tick", a periodic call, the origin records a
 * "sample": its last seq, and its total work up to that seq. Members report only the seq that they
 * have applied, and the samples translate that seq into work.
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
 * For example, max_lag is 10 s, and lisbon's applied seq advances from 100 to 150 in half a second.
 * The samples (100, 7000) and (200, 8000) make that 500 units of work, so its rate is 1000. Then:
 *
 *	  backlog	lag		limit
 *	  4000		4 s		none
 *	  8000		8 s		1562
 *	  10000		10 s	1000
 *	  30000		30 s	500, half of the rate
 *
 * A member is "stalled" if it lacks transactions and applies none: it says that it cannot, or has
 * not advanced for max_lag. A stalled member has no rate and limits nobody, so a paused or stuck
 * member does not stop the origin.
 *
 * Called by pg/gossip/flow.c. t/core/test_flow.c runs it against a model of clients and members.
 */
#include "p2p_flow.h"

#include <string.h>

#define SECOND_US 1e6
#define TICKS_PER_MAX_LAG 32
#define SHORTEST_TICK_US 20000
#define LONGEST_TICK_US 1000000
/* A rate counts only if it was measured for this fraction of max_lag. */
#define LEAST_BUSY (1.0 / 16)
/*
 * A rate is a moving average, and this fraction of max_lag is its time constant: a measurement of
 * that length halves the weight of all earlier ones.
 */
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

/*
 * Make room for a sample. Remove the one whose neighbors are closest to each other, relative to
 * their distance from the last seq. work_after() interpolates between samples, so its error stays
 * small in proportion to the backlog, whether that is short or long.
 */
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

/*
 * Estimate the work of the origin's transactions after seq: the backlog of a member that has
 * applied seq. Transactions before the first sample count as average ones.
 */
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
	/* the measurement is too short, or the member has reported no progress for max_lag */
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

	/*
	 * The time since the measurement began shows the member's rate only if the member was applying
	 * all along. In these cases it may not have been, so its rate is forgotten:
	 *
	 *	  has_caught_up		it has applied all that existed then, and may have been idle since
	 *	  is_stalled		it was not applying then, and may have resumed at any time
	 *	  elapsed_us		it has reported no progress for max_lag: it is stuck, or was not heard
	 *	  cannot_apply		it is paused, blocked or failing, and has not advanced
	 */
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
