/*
 * lost_inserts.h
 *	  Decides whether an insert that has lost a conflict is lost work.
 */
#ifndef RP_CONFLICT_LOST_INSERTS_H
#define RP_CONFLICT_LOST_INSERTS_H

#include "postgres.h"

#include "rows/transaction.h"

/*
 * Return whether a client has lost the row in open->incoming, which txn inserts, and whose key
 * keeps `kept`. Call this as the owner of the table.
 */
bool rp_insert_is_lost(const RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *kept);

#endif /* RP_CONFLICT_LOST_INSERTS_H */
