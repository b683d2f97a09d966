/*
 * skipped.h
 *	  The number of changes that version 0.2 has left out.
 */
#ifndef RP_CAPTURE_SKIPPED_H
#define RP_CAPTURE_SKIPPED_H

#include "postgres.h"

#include "node/shmem.h"

/* Read the count from before a restart of the server. Capture calls this when it starts. */
void rp_skipped_load(RpNode *node);
/* Set the count to zero. Any process may call this, but not with an LWLock. */
void rp_skipped_reset(RpNode *node);

#endif /* RP_CAPTURE_SKIPPED_H */
