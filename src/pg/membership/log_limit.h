/*
 * log_limit.h
 *	  Evicts a member that is down and would fill the disks of the others.
 */
#ifndef RP_MEMBERSHIP_LOG_LIMIT_H
#define RP_MEMBERSHIP_LOG_LIMIT_H

#include "membership/node_view.h"

/*
 * Evict an unreachable member if the change logs that this node keeps for it exceed
 * replp2p.max_log_size. Do nothing unless replp2p.log_limit_action is drop_member. Call in a
 * transaction.
 */
void rp_log_limit_enforce(RpNode *node, const RpNodeView *view);

#endif /* RP_MEMBERSHIP_LOG_LIMIT_H */
