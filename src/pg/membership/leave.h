/*
 * leave.h
 *	  Decides when a leaving node may publish its leave, and when it may disconnect. Only the gossip
 *	  worker calls this, except for rp_leave_writer().
 */
#ifndef RP_LEAVE_H
#define RP_LEAVE_H

#include "postgres.h"

#include "node/identity.h"
#include "node/shmem.h"

/* The gossip worker's progress in taking this node out of its group. */
typedef struct RpLeave RpLeave;

/* Gives what this node owns to other members. Runs in the transaction that announces the leave. */
typedef void (*RpHandOver)(RpNode *node, const RpIdentity *me);

/* Create the state for leaving the group, in CurrentMemoryContext. */
RpLeave *rp_leave_make(RpNode *node, const RpIdentity *me, RpHandOver hand_over);
/*
 * Take the next step toward announcing that this node leaves. The announcement is a row in
 * replp2p.membership. It is inserted once all other members have applied every transaction that
 * this node had. Call repeatedly, outside of a transaction, until rp_membership_has_left() returns
 * true.
 */
void rp_leave_announce(RpLeave *leave);
/*
 * Return the PID of the oldest open transaction of a client that may have written to a replicated
 * table, and began before a time. Return -1 for a prepared transaction, or 0 if there is none.
 */
int rp_leave_writer(TimestampTz began_before);
/*
 * Return whether this leaving node may disconnect. That is so when every other member stores this
 * node's transactions up to the one that announces the leave. Call repeatedly after the
 * announcement; the check is cheap.
 */
bool rp_leave_may_go(RpLeave *leave);

#endif /* RP_LEAVE_H */
