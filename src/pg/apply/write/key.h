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

#endif /* RP_APPLY_KEY_H */
