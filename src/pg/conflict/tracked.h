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
 * Load the local state of one key of a tracked table into t. This finds and locks the key's row,
 * and adds the local versions that capture has read to the key set. The set then includes the
 * version of the row. The caller must have set t->node, t->open, t->key and t->hash.
 */
void rp_tracked_key_load(RpApplyTransaction *txn, RpTrackedKey *t);
/*
 * Compute the row of a key from its key set (t->set), and make the table match the result. Call
 * after rp_tracked_key_load(). Return false if a client has inserted the key meanwhile; the caller
 * must then retry.
 */
bool rp_tracked_resolve(RpApplyTransaction *txn, RpTrackedKey *t);

/*
 * Apply an insert, update or delete (op) to a key of a tracked table, that is, a table with a
 * conflict handler or column merges. Return false if a client has inserted the key meanwhile; the
 * caller must then retry. Call as the table's owner.
 */
bool rp_tracked_change(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op,
					   TupleTableSlot *key);
/*
 * Add a change to its key set, like rp_tracked_change(), but write nothing. Return whether that
 * function would only store the incoming row, or delete the local one. The key must be locked and
 * not displaced. An insert must have found no row, and an update the old row that it carries.
 */
bool rp_tracked_certify(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op);
/*
 * Apply a TRUNCATE to a tracked table: add it to the key sets, and delete the rows that do not
 * survive it. The table must be locked exclusively, and capture must have read all local changes of
 * it. Call this even if the caller has just emptied the table.
 */
void rp_tracked_truncate(RpApplyTransaction *txn, RpOpenRelation *open);

#endif /* RP_TRACKED_H */
