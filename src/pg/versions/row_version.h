/*
 * row_version.h
 *	  The version of a row of this node.
 */
#ifndef RP_VERSIONS_ROW_VERSION_H
#define RP_VERSIONS_ROW_VERSION_H

#include "postgres.h"

#include "rows/transaction.h"

/*
 * Return the version of a row of this node, found by its xmin; all zero if it is older than
 * everything.
 */
RpSlotVersion rp_row_version(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row);

/*
 * Return whether a row with this version was last written under a former key of its table
 * (rows/keys.h), by a transaction that had not seen the present one.
 */
bool rp_row_has_former_key(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row,
						   const RpSlotVersion *version);

#endif /* RP_VERSIONS_ROW_VERSION_H */
