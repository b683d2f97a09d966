/*
 * tracked.h
 *	  Applies changes to tracked tables: those with a conflict handler or column merges.
 */
#ifndef RP_TRACKED_H
#define RP_TRACKED_H

#include "p2p_resolve.h"

#include "conflict/tracked_image.h"
#include "rows/relation.h"
#include "rows/transaction.h"

/*
 * Find and lock the row of the key, and add the local versions that capture has read to the key
 * set. They include the version of the row. The caller has set t->node, open, key and hash.
 */
void rp_tracked_look(RpApplyTransaction *txn, RpTrackedKey *t);
/*
 * Judge the set, and write the resulting row to the table. Return false if a client has inserted
 * the key meanwhile; the caller then retries.
 */
bool rp_tracked_settle(RpApplyTransaction *txn, RpTrackedKey *t);

/*
 * Apply one operation to a key of a tracked table, one with a conflict handler or column merge of
 * its own. Return false if a client has inserted the key meanwhile; then try again. Call as the
 * table's owner.
 */
bool rp_tracked_change(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op,
					   TupleTableSlot *key);
/*
 * Apply a truncate to a tracked table: add it to the key sets, and delete the rows that do not
 * survive it. The table is locked exclusively and all its local changes are captured. Call this
 * even if the table was just emptied because the truncate had seen all its changes.
 */
void rp_tracked_truncate(RpApplyTransaction *txn, RpOpenRelation *open);

#endif /* RP_TRACKED_H */
