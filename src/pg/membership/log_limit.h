/*
 * log_limit.h
 *	  Evicts a member that is down and would fill the disks of the others.
 */
#ifndef RP_MEMBERSHIP_LOG_LIMIT_H
#define RP_MEMBERSHIP_LOG_LIMIT_H

#include "membership/node_view.h"

/*
 * If replp2p.log_limit_action says so, evict the member for which the change logs here have grown
 * beyond replp2p.max_log_size. Call in a transaction.
 */
void rp_log_limit_enforce(RpNode *node, const RpNodeView *view);

#endif /* RP_MEMBERSHIP_LOG_LIMIT_H */
