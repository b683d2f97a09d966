/*
 * resend.h
 *	  Publishes the writes that only the former member had.
 */
#ifndef RP_JOIN_DIFFERENCES_RESEND_H
#define RP_JOIN_DIFFERENCES_RESEND_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Publish them if that is safe, and forget the former member. The join worker calls this outside of
 * a transaction, when the node has caught up, and before it accepts writes.
 */
void rp_unsent_publish(RpNode *node);

#endif /* RP_JOIN_DIFFERENCES_RESEND_H */
