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

/* Return the snapshot to scan a table with. */
Snapshot rp_scan_snapshot(Relation rel, Snapshot snapshot);
/* Return whether the snapshot sees a row. scanned: what rp_scan_snapshot() has returned. */
bool rp_scan_sees(TupleTableSlot *row, Snapshot scanned, Snapshot snapshot);

#endif /* RP_TRANSFER_SCAN_H */
