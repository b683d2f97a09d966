/*
 * stand_ins.h
 *	  Rows that stand in for an orphan of a foreign key with ON DELETE SET NULL. Call these
 *	  functions as the table's owner.
 */
#ifndef RP_CONFLICT_STAND_INS_H
#define RP_CONFLICT_STAND_INS_H

#include "postgres.h"

#include "conflict/missing_parents.h"
#include "rows/transaction.h"

/* Update the locked row in open->local, so that it references nothing by this key. */
void rp_stand_in_write(RpOpenRelation *open, RpForeignKey *key);
/*
 * Return whether a row of the table is a stand-in. If so, set *version to that of its original, and
 * decode the original into the virtual slot `out`, unless that is NULL. Can wait for capture.
 */
bool rp_stand_in_original(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row,
						  RpSlotVersion *version, TupleTableSlot *out);
/* Return whether `row` is what stands in for an original that lacks these parents. */
bool rp_stand_in_is_current(const RpOpenRelation *open, TupleTableSlot *row,
							TupleTableSlot *original, const RpMissingParents *missing);

#endif /* RP_CONFLICT_STAND_INS_H */
