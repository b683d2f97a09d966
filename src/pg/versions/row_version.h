/*
 * row_version.h
 *	  The version of a row of this node.
 */
#ifndef RP_VERSIONS_ROW_VERSION_H
#define RP_VERSIONS_ROW_VERSION_H

#include "postgres.h"

#include "rows/transaction.h"

/*
 * Return the version of a row in a local table, found by its xmin. This may wait for capture. The
 * result is all zero if no version is kept for the row, which then counts as older than every other
 * version.
 */
RpSlotVersion rp_row_version(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row);

/*
 * Return whether row was last written under a former key of its table (rows/keys.h), that is, by a
 * transaction that had not seen the present key. version is the version of the row.
 */
bool rp_row_has_former_key(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row,
						   const RpSlotVersion *version);

#endif /* RP_VERSIONS_ROW_VERSION_H */
