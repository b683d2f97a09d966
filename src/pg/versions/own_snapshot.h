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
 * Take a snapshot that shows a prefix of this node's own transactions, and set *seq to the last seq
 * that it shows. The prefix includes all local transactions that txn has seen. The snapshot is
 * registered with TopTransactionResourceOwner. This waits for capture. It may also have to wait for
 * a client that is committing; if open->never_wait is set, it raises an ERROR instead.
 */
Snapshot rp_own_snapshot(RpApplyTransaction *txn, RpOpenRelation *open, uint64 *seq);

#endif /* RP_VERSIONS_OWN_SNAPSHOT_H */
