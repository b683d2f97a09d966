/*
 * worker.h
 *	  The feed worker.
 */
#ifndef RP_FEEDS_WORKER_H
#define RP_FEEDS_WORKER_H

#include "postgres.h"

#include "node/shmem.h"

/* Have the worker started if the group has partners. Needs a transaction. */
void rp_feed_worker_start(RpNode *node);

#endif /* RP_FEEDS_WORKER_H */
