/*
 * scan.h
 *	  Reads the rows of a table as a snapshot of rp_snapshot_take() sees them.
 *
 *	  scan = begin a scan with rp_scan_snapshot(); for each row: skip it unless rp_scan_sees()
 */
#ifndef RP_TRANSFER_SCAN_H
#define RP_TRANSFER_SCAN_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "utils/relcache.h"
#include "utils/snapshot.h"

/*
 * Return the snapshot to pass to a table scan in place of `snapshot`, which comes from
 * rp_snapshot_take(). While a synchronous commit waits for other nodes, the result is SnapshotAny,
 * so that the scan sets no hint bits. The caller must filter each row with rp_scan_sees().
 */
Snapshot rp_scan_snapshot(Relation rel, Snapshot snapshot);
/*
 * Return whether `snapshot` sees a row that a scan has returned. `scanned` is the snapshot of the
 * scan, from rp_scan_snapshot().
 */
bool rp_scan_sees(TupleTableSlot *row, Snapshot scanned, Snapshot snapshot);

#endif /* RP_TRANSFER_SCAN_H */
