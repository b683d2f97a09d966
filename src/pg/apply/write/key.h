/*
 * key.h
 *	  Applies one operation to the row of a key.
 */
#ifndef RP_APPLY_KEY_H
#define RP_APPLY_KEY_H

#include "postgres.h"

#include "p2p_resolve.h"

#include "rows/relation.h"
#include "rows/transaction.h"

/*
 * Apply an insert, update or delete (op) to the row with the given key: find the local row, compare
 * versions, and let the greater version win. The new values are in open->incoming. If base is not
 * NULL, it receives a copy of the previous local row, and *has_base says whether there was one. The
 * caller must have switched to the table's owner.
 */
void rp_key_change(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op, TupleTableSlot *key,
				   bool *has_base, TupleTableSlot *base);

/*
 * Compare a row that apply has just inserted with the local deletes of its key. If a delete has the
 * greater version, remove the row again. Record the conflict, if there is one. open->incoming is
 * the row as it arrived, and open->store is the inserted row. Call this if
 * rp_apply_deletes_are_new() returns true after the insert.
 */
void rp_insert_reconsider(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op,
						  TupleTableSlot *key);
/*
 * Apply the insert of open->incoming by rp_key_change(). run.c calls this for a buffered row whose
 * key turned out to exist.
 */
void rp_insert_again(RpApplyTransaction *txn, RpOpenRelation *open);

#endif /* RP_APPLY_KEY_H */
