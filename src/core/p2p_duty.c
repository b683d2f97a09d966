/*
 * p2p_duty.c
 *	  What clients can do on a node, as the election goes on.
 *
 *	  FREE -> CLOSING => FOLLOWING -> PREPARING => LEADING -> PAUSING => PAUSED -> FREE
 *	   ^                  |    ^                      |          |         |
 *	   +------------------+    +--- DOUBTING <= ENDING <---------+---------+
 *	                           |         |
 *	                           +<= VOID <+
 *
 * At each => the caller has done a task:
 *
 *	  CLOSING, PAUSING	 wait until the running commits have ended, and are captured
 *	  PREPARING			 raise the sequences, empty the unlogged tables, await the running commits
 *	  ENDING			 end the sessions of the tenure, and wait until their commits are captured
 *	  VOID				 give the tables the rows of the group
 *
 * A commit that waits for a majority becomes visible when its session ends, or the server restarts.
 * That is why a former leader hides its tables until it knows the fate of its last commit.
 */
#include "p2p_duty.h"

P2pDuty
p2p_duty_at_start(const P2pTermRecord *record)
{
	if (record->has_led)
		return P2P_DUTY_ENDING;
	return p2p_record_is_off(record) ? P2P_DUTY_FREE : P2P_DUTY_CLOSING;
}

static void
duty_set(P2pElector *e, P2pDuty duty)
{
	bool has_led = p2p_duty_leads(duty) || p2p_duty_hides(duty);

	e->is_dirty |= has_led != e->record.has_led;
	e->record.has_led = has_led;
	e->duty = duty;
	e->duties++;
}

static bool
shall_serve(const P2pElector *e)
{
	return e->leads && e->record.history.mode == P2P_MODE_ON && !p2p_elector_must_yield(e);
}

static bool
can_begin(const P2pElector *e)
{
	return shall_serve(e) && p2p_elector_is_established(e) &&
		   p2p_vector_covers(&e->facts.applied, &e->record.history.cuts);
}

/* Return the next duty of a node that serves as leader. */
static P2pDuty
leader_next(const P2pElector *e)
{
	if (e->duty == P2P_DUTY_PAUSED && p2p_record_is_off(&e->record) &&
		p2p_elector_fate(e) == P2P_FATE_CHOSEN)
		return P2P_DUTY_FREE;
	if (!e->leads)
		return P2P_DUTY_ENDING;
	if (shall_serve(e))
		return P2P_DUTY_LEADING;
	return e->duty == P2P_DUTY_LEADING ? P2P_DUTY_PAUSING : e->duty;
}

static P2pDuty
duty_next(const P2pElector *e)
{
	static const P2pDuty by_fate[] = {
		[P2P_FATE_CHOSEN] = P2P_DUTY_FOLLOWING,
		[P2P_FATE_OPEN] = P2P_DUTY_DOUBTING,
		[P2P_FATE_VOID] = P2P_DUTY_VOID,
	};

	switch (e->duty)
	{
		case P2P_DUTY_FREE:
		case P2P_DUTY_CLOSING:
			return p2p_record_is_off(&e->record) ? P2P_DUTY_FREE : P2P_DUTY_CLOSING;
		case P2P_DUTY_FOLLOWING:
			if (p2p_record_is_off(&e->record))
				return P2P_DUTY_FREE;
			return can_begin(e) ? P2P_DUTY_PREPARING : e->duty;
		case P2P_DUTY_PREPARING:
			return shall_serve(e) ? e->duty : P2P_DUTY_FOLLOWING;
		case P2P_DUTY_LEADING:
		case P2P_DUTY_PAUSING:
		case P2P_DUTY_PAUSED:
			return leader_next(e);
		case P2P_DUTY_DOUBTING:
			return by_fate[p2p_elector_fate(e)];
		case P2P_DUTY_ENDING:
		case P2P_DUTY_VOID:
			break;
	}
	return e->duty;
}

void
p2p_duty_follow(P2pElector *e)
{
	P2pDuty next;

	while ((next = duty_next(e)) != e->duty)
		duty_set(e, next);
}

void
p2p_duty_done(P2pElector *e, uint32_t duties)
{
	if (duties != e->duties)
		return;
	if (e->duty == P2P_DUTY_VOID)
		e->record.rewound_seq = e->facts.led_seq;
	if (e->duty == P2P_DUTY_CLOSING || e->duty == P2P_DUTY_ENDING || e->duty == P2P_DUTY_VOID)
	{
		e->closed_seq = p2p_vector_get(&e->facts.applied, &e->self);
		duty_set(e, e->duty == P2P_DUTY_ENDING ? P2P_DUTY_DOUBTING : P2P_DUTY_FOLLOWING);
	}
	else if (e->duty == P2P_DUTY_PREPARING)
		duty_set(e, P2P_DUTY_LEADING);
	else if (e->duty == P2P_DUTY_PAUSING)
		duty_set(e, P2P_DUTY_PAUSED);
	p2p_duty_follow(e);
}
