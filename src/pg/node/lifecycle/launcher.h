/*
 * launcher.h
 *	  The process that keeps the workers of every node running.
 */
#ifndef RP_NODE_LIFECYCLE_LAUNCHER_H
#define RP_NODE_LIFECYCLE_LAUNCHER_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Return whether a node with this status needs a worker of this kind. If so, the launcher keeps the
 * worker running.
 */
bool rp_worker_is_wanted(RpNodeStatus status, RpWorkerKind kind);
/*
 * Return whether synchronous_standby_names contains "replp2p". The launcher then keeps the sync
 * worker running.
 */
bool rp_sync_is_wanted(void);
/* Register the launcher with the postmaster; called by _PG_init under shared_preload_libraries. */
void rp_launcher_register(void);

#endif /* RP_NODE_LIFECYCLE_LAUNCHER_H */
