/*
 * leave.h
 *	  Decides when a leaving node may publish its leave, and when it may disconnect. Only the gossip
 *	  worker calls this.
 */
#ifndef RP_LEAVE_H
#define RP_LEAVE_H

#include "postgres.h"

#include "node/identity.h"
#include "node/shmem.h"

typedef struct RpLeave RpLeave;

/* Start to leave. The result is allocated in CurrentMemoryContext. */
RpLeave *rp_leave_make(RpNode *node, const RpIdentity *me);
/*
 * Publish in this node's stream that it leaves, if all other members have applied every transaction
 * that this node had. Call repeatedly, outside of a transaction, until rp_membership_has_left()
 * returns true.
 */
void rp_leave_say(RpLeave *leave);
/*
 * Once the leave is published, return whether every other member stores all that this node wrote up
 * to its leave row. Cheap; call repeatedly.
 */
bool rp_leave_may_go(RpLeave *leave);

#endif /* RP_LEAVE_H */
