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
 * Take a snapshot that also sees the synchronous commits that are still waiting for other nodes.
 * `take` is GetTransactionSnapshot or GetLatestSnapshot. To read tables in this snapshot, use the
 * functions of scan.h.
 */
Snapshot rp_snapshot_take(Snapshot (*take)(void));
/* Return whether a transaction has committed, but waits for other nodes. xid can be of any age. */
bool rp_commit_is_waiting(TransactionId xid);
/*
 * Compute the vector of the transactions that `snapshot` sees, and a stamp that no visible row
 * exceeds. Returns both as one palloc'd string of hex digits. Returns NULL if no vector describes
 * the snapshot, because commits became visible out of order. The caller can then retry with a new
 * snapshot. Waits for capture. ERROR if this node's stamps are too far in the future for it to be a
 * donor.
 */
char *rp_snapshot_vector(RpNode *node, Snapshot snapshot);
/* Decode the result of rp_snapshot_vector(). Returns false if it is malformed. */
bool rp_snapshot_vector_read(const char *hex, P2pVector *vector, P2pStamp *stamp);

#endif /* RP_TRANSFER_SNAPSHOT_H */
