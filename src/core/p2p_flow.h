/*
 * p2p_flow.h
 *	  Flow control: how fast an origin may write, so that the other members keep up.
 *
 * Work is a measure of the size of transactions, in any unit, and rates are work per second. Times
 * are microseconds of one monotonic clock. Members have numbers below P2P_MAX_MEMBERS.
 */
#ifndef P2P_FLOW_H
#define P2P_FLOW_H

#include "p2p_types.h"

#define P2P_FLOW_SAMPLES 256

/* The total work of the origin's transactions up to a seq. */
typedef struct P2pFlowSample
{
	uint64_t seq;
	uint64_t work;
} P2pFlowSample;

/* What the origin knows about one member. All zeros means nothing. */
typedef struct P2pFlowMember
{
	uint64_t applied_seq;
	bool is_stalled; /* it lacks transactions, and does not apply them */
	int64_t
		lag_us; /* the time that it needs to apply what it lacks; 0 = it keeps up, or not known */

	/* Private. */
	int64_t since_us;   /* when the current measurement began */
	uint64_t since_seq; /* the origin's last transaction at that time */
	double work;        /* it has applied this much ... */
	double busy_us;     /* ... in this time; older measurements weigh less */
} P2pFlowMember;

/* Initialize this with zeros, and set max_lag_us. */
typedef struct P2pFlow
{
	int64_t max_lag_us; /* positive; the caller may change it at any time */
	double limit;       /* the rate at which the origin may write; 0 = any */
	int slowest;        /* the member that causes the limit, if there is one */
	P2pFlowMember members[P2P_MAX_MEMBERS];

	/* Private. */
	int64_t tick_us;
	uint64_t tick_work;
	uint32_t nsamples;
	P2pFlowSample samples[P2P_FLOW_SAMPLES];
} P2pFlow;

/* Return the time between two calls of p2p_flow_tick(). */
int64_t p2p_flow_interval_us(const P2pFlow *flow);

/* Note how much the origin has written, and compute the limit. Then ask each member that lacks
 * something. */
void p2p_flow_tick(P2pFlow *flow, P2pFlowSample written, int64_t now_us);

/* Note a member's answer. cannot_apply: it says that it is paused, blocked or failing. */
void p2p_flow_heard(P2pFlow *flow, int member, uint64_t applied_seq, bool cannot_apply,
					int64_t now_us);

/* Forget a member that cannot be reached, or does not count. */
void p2p_flow_forget(P2pFlow *flow, int member);

#endif /* P2P_FLOW_H */
