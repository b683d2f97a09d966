/*
 * automatic.h
 *	  Lets a node that has lost its state join its group again without a call.
 */
#ifndef RP_REJOIN_AUTOMATIC_H
#define RP_REJOIN_AUTOMATIC_H

#include "node/shmem.h"

/*
 * Return whether the node should join its group again automatically. That depends on
 * replp2p.rejoin, and on how the node has lost its state.
 */
bool rp_auto_rejoin_is_due(RpNode *node);
/*
 * Start the rejoin worker if rp_auto_rejoin_is_due() is true and the pause between attempts has
 * passed. The health worker calls this before its checks.
 */
void rp_auto_rejoin_start(RpNode *node);

#endif /* RP_REJOIN_AUTOMATIC_H */
