/*
 * filler.h
 *	  Sends an empty transaction from a quiet node, so that its last rows can leave the change logs.
 */
#ifndef RP_HEALTH_FILLER_H
#define RP_HEALTH_FILLER_H

#include "node/shmem.h"

/* Send one if that is due. Call this about once a second, outside of a transaction. */
void rp_filler_send_if_due(RpNode *node);

#endif /* RP_HEALTH_FILLER_H */
