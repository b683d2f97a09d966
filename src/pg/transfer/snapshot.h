/*
 * snapshot.h
 *	  Computes the vector of a snapshot: which transactions of each origin the snapshot sees.
 */
#ifndef RP_TRANSFER_SNAPSHOT_H
#define RP_TRANSFER_SNAPSHOT_H

#include "postgres.h"

#include "utils/snapshot.h"

#include "p2p_types.h"
#include "p2p_vector.h"

#include "node/shmem.h"

/*
 * Take a snapshot with GetTransactionSnapshot() or GetLatestSnapshot(). It also sees the
 * transactions that are committed, and only wait for other nodes. Read tables with scan.h.
 */
Snapshot rp_snapshot_take(Snapshot (*take)(void));
/*
 * Return the vector of a snapshot, and a stamp that no row in it exceeds, as hex digits (palloc'd).
 * Returns NULL if the snapshot has no vector; the caller can retry with a new snapshot. Waits for
 * capture. ERROR if the stamps of this node are too far ahead to copy from it.
 */
char *rp_snapshot_vector(RpNode *node, Snapshot snapshot);
/* Decode the result of rp_snapshot_vector(). Returns false if it is malformed. */
bool rp_snapshot_vector_read(const char *hex, P2pVector *vector, P2pStamp *stamp);

#endif /* RP_TRANSFER_SNAPSHOT_H */
