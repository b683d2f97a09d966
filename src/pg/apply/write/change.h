/*
 * change.h
 *	  Applies one change of a transaction.
 */
#ifndef RP_APPLY_CHANGE_H
#define RP_APPLY_CHANGE_H

#include "postgres.h"

#include "rows/relation.h"
#include "rows/transaction.h"

/*
 * Return the open table for map. The first call in a local transaction opens the table, and
 * rp_apply_close_relations() closes it.
 */
RpOpenRelation *rp_apply_relation_of(RpApplyTransaction *txn, RpRelationMap *map);
/*
 * Apply one row change of txn to the table of map. tag is INSERT, UPDATE, DELETE or VALUES.
 * old_values and new_values are the rows as the origin sent them, or NULL if the change has no such
 * row.
 */
void rp_apply_change(RpApplyTransaction *txn, RpRelationMap *map, P2pTag tag,
					 const P2pValue *old_values, const P2pValue *new_values);
/*
 * A parallel worker has applied this change to a tracked table as to any other. Return whether
 * rp_apply_change() would have done the same. Call rp_keysets_commit() or rp_keysets_abort() later.
 */
bool rp_apply_certify_tracked(RpApplyTransaction *txn, RpRelationMap *map, P2pTag tag,
							  const P2pValue *old_values, const P2pValue *new_values);
/*
 * Close the tables that txn has opened. Before that, store the inserts that are still buffered
 * (run.h), and fire the pending triggers.
 */
void rp_apply_close_relations(RpApplyTransaction *txn);
/* Like rp_apply_change(), for a row of a reloaded table. */
void rp_apply_load_row(RpApplyTransaction *txn, RpRelationMap *map, const P2pValue *values);

#endif /* RP_APPLY_CHANGE_H */
