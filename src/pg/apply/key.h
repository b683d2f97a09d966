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
 * Apply one operation to the row of key, as the table's owner. If base is given, it receives a copy
 * of the previous local row, and *has_base says whether there was one.
 */
void rp_key_change(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op, TupleTableSlot *key,
				   bool *has_base, TupleTableSlot *base);

/*
 * Call after open->incoming was inserted (as open->store), if a local delete has become known
 * meanwhile. Remove the row again if the delete has the greater version, and record a conflict.
 */
void rp_insert_reconsider(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op,
						  TupleTableSlot *key);
/* Apply the insert of open->incoming the usual way. */
void rp_insert_again(RpApplyTransaction *txn, RpOpenRelation *open);

#endif /* RP_APPLY_KEY_H */
