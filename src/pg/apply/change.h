/*
 * change.h
 *	  Applies one change of a transaction.
 */
#ifndef RP_APPLY_CHANGE_H
#define RP_APPLY_CHANGE_H

#include "postgres.h"

#include "rows/relation.h"
#include "rows/transaction.h"

/* Return the table of map, opened on its first use in the transaction. */
RpOpenRelation *rp_apply_relation_of(RpApplyTransaction *txn, RpRelationMap *map);
/* Apply one change. tag is INSERT, UPDATE, DELETE or VALUES. */
void rp_apply_change(RpApplyTransaction *txn, RpRelationMap *map, P2pTag tag,
					 const P2pValue *old_values, const P2pValue *new_values);
/*
 * ERROR if the table accepts only inserts: replp2p.membership and handler_changes. Call for any
 * change that is not an insert.
 */
void rp_apply_insert_only(const RpRelationMap *map);
/* Store the current run, and close the tables that the transaction has opened. */
void rp_apply_close_relations(RpApplyTransaction *txn);

#endif /* RP_APPLY_CHANGE_H */
