/*
 * own_snapshot.h
 *	  A snapshot that shows exactly the transactions of the own log up to some seq.
 */
#ifndef RP_VERSIONS_OWN_SNAPSHOT_H
#define RP_VERSIONS_OWN_SNAPSHOT_H

#include "postgres.h"

#include "utils/snapshot.h"

#include "rows/transaction.h"

/*
 * Return a snapshot that shows the local transactions up to *seq, and no later one. It includes all
 * local transactions that txn has seen. The snapshot is registered with
 * TopTransactionResourceOwner. This waits for capture, and can wait for a client that commits;
 * ERROR instead if open->never_wait is set.
 */
Snapshot rp_own_snapshot(RpApplyTransaction *txn, RpOpenRelation *open, uint64 *seq);

#endif /* RP_VERSIONS_OWN_SNAPSHOT_H */
