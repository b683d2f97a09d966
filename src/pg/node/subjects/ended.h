/*
 * ended.h
 *	  Finds the change that repeatedly terminates the apply worker.
 */
#ifndef RP_NODE_SUBJECTS_ENDED_H
#define RP_NODE_SUBJECTS_ENDED_H

#include "postgres.h"

#include "node/progress/apply_status.h"
#include "node/shmem.h"

/*
 * The change that this worker is applying. Its field change is 0 if there is none. The struct is in
 * a mapped file, so that the next worker can read it after a crash. Apply writes it before each
 * change.
 */
extern volatile RpOverdueChange *rp_applying;
/* By slot: the last seq that a parallel worker may be applying, or 0. In the same file. */
extern volatile uint64 *rp_offered_seqs;

/*
 * Map the file behind rp_applying, and return the change that the previous apply worker was
 * applying when it exited. The field change of the result is 0 if there was none, or if the change
 * is not to blame. *again is set to whether the last two workers both exited during that change.
 */
RpOverdueChange rp_ended_open(Oid dboid, bool *again);

#endif /* RP_NODE_SUBJECTS_ENDED_H */
