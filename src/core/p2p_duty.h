/*
 * p2p_duty.h
 *	  What clients can do on a node, as the election goes on.
 */
#ifndef P2P_DUTY_H
#define P2P_DUTY_H

#include "p2p_elector.h"

/* Return the duty of a node that starts with this record. */
P2pDuty p2p_duty_at_start(const P2pTermRecord *record);
/* Let e->duty follow the rest of the state. */
void p2p_duty_follow(P2pElector *e);
/*
 * Report that the task of a duty is done. `duties` is the value of e->duties from before the task
 * began; if that has changed, nothing happens. The facts must be from after the task.
 */
void p2p_duty_done(P2pElector *e, uint32_t duties);

/* Return whether a node with this duty serves clients as their leader. */
static inline bool
p2p_duty_leads(P2pDuty duty)
{
	return duty == P2P_DUTY_LEADING || duty == P2P_DUTY_PAUSING || duty == P2P_DUTY_PAUSED;
}

/* Return whether a node with this duty must hide its tables. */
static inline bool
p2p_duty_hides(P2pDuty duty)
{
	return duty == P2P_DUTY_ENDING || duty == P2P_DUTY_DOUBTING || duty == P2P_DUTY_VOID;
}

#endif /* P2P_DUTY_H */
