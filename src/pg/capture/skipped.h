/*
 * skipped.h
 *	  Counts the changes that capture could not replicate.
 */
#ifndef RP_CAPTURE_SKIPPED_H
#define RP_CAPTURE_SKIPPED_H

#include "postgres.h"

#include "node/shmem.h"

/* Read the count from before a restart of the server. Capture calls this when it starts. */
void rp_skipped_load(RpNode *node);
/* Count one change. */
void rp_skipped_count(RpNode *node);
/* Make the count durable. Capture calls this before it confirms its slot. */
void rp_skipped_save(RpNode *node);
/* Set the count to zero. Any process may call this, but not with an LWLock. */
void rp_skipped_reset(RpNode *node);

#endif /* RP_CAPTURE_SKIPPED_H */
