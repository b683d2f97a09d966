/*
 * automatic.h
 *	  Lets a node that has lost its state join its group again: replp2p.rejoin = auto.
 */
#ifndef RP_REJOIN_AUTOMATIC_H
#define RP_REJOIN_AUTOMATIC_H

#include "node/shmem.h"

/* Return whether the node is to join its group again automatically. */
bool rp_auto_rejoin_is_due(RpNode *node);
/*
 * Start the rejoin worker if an automatic attempt is due. The health worker calls this before its
 * checks.
 */
void rp_auto_rejoin_start(RpNode *node);

#endif /* RP_REJOIN_AUTOMATIC_H */
