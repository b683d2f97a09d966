/*
 * keeper.h
 *	  Keeps the snapshot of a join while the joining node connects again.
 */
#ifndef RP_TRANSFER_KEEPER_H
#define RP_TRANSFER_KEEPER_H

#include "postgres.h"

#include "node/shmem.h"

/* How long a snapshot is kept without a session, and how long a joining node tries to open one. */
#define RP_KEEP_SNAPSHOT_US (60 * USECS_PER_SEC)

/*
 * Start a keeper for an exported snapshot of the copy that this backend serves. Returns the name
 * under which the snapshot can be imported from now on, palloc'd. If there is no worker for it,
 * that is the old name.
 */
char *rp_keeper_start(RpNode *node, const char *snapshot);
/* Let the keeper with this PID check whether it is still needed. */
void rp_keeper_wake(pid_t pid);

#endif /* RP_TRANSFER_KEEPER_H */
