/*
 * ids_work.h
 *	  What the workers do to pass sequences to the leader, and back.
 */
#ifndef RP_LEADER_IDS_WORK_H
#define RP_LEADER_IDS_WORK_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * In the health worker, outside of a transaction: do what is due. Return the monotonic time of the
 * next call.
 */
int64 rp_ids_step(RpNode *node);

#endif /* RP_LEADER_IDS_WORK_H */
