/*
 * ended.h
 *	  Finds the change that ends the apply worker each time.
 */
#ifndef RP_APPLY_ENDED_H
#define RP_APPLY_ENDED_H

#include "postgres.h"

#include "node/apply_status.h"
#include "node/shmem.h"

/* The change that this worker is applying. change 0: none. Written for each change. */
extern volatile RpOverdueChange *rp_applying;

/*
 * Begin to record it. Return the change during which the last worker has ended; change 0: none.
 * *again: the worker before has ended there, too.
 */
RpOverdueChange rp_ended_open(Oid dboid, bool *again);

#endif /* RP_APPLY_ENDED_H */
