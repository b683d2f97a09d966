/*
 * ended.h
 *	  Finds the change that repeatedly terminates the apply worker.
 */
#ifndef RP_APPLY_ENDED_H
#define RP_APPLY_ENDED_H

#include "postgres.h"

#include "node/apply_status.h"
#include "node/shmem.h"

/* The change that this worker is applying. change 0: none. Written for each change. */
extern volatile RpOverdueChange *rp_applying;

/*
 * Start recording in rp_applying. Return the change during which the previous worker exited; change
 * 0: none. *again is set if its predecessor exited during the same change.
 */
RpOverdueChange rp_ended_open(Oid dboid, bool *again);

#endif /* RP_APPLY_ENDED_H */
