/*
 * control.h
 *	  What apply does with each kind of control message.
 */
#ifndef RP_APPLY_CONTROL_H
#define RP_APPLY_CONTROL_H

#include "postgres.h"

#include "rows/relation_map.h"
#include "rows/transaction.h"

typedef void (*RpControlStep)(RpApplyTransaction *txn, TupleTableSlot *row);

/* The rules for one kind of control message. The steps run in this order, and each can be NULL. */
typedef struct RpControlRules
{
	bool is_stored;        /* the row is inserted into the local table */
	bool needs_own_commit; /* see rp_apply_require_alone() */
	/* before the row is stored, as the table's owner; ERROR if the origin may not send this row */
	void (*check)(const RpApplyTransaction *txn, TupleTableSlot *row);
	RpControlStep receive; /* after the row is stored */
	/* last, when apply has closed all tables; so this step can alter one */
	RpControlStep carry_out;
} RpControlRules;

/* Return the rules for a kind other than RP_CONTROL_NONE. */
const RpControlRules *rp_control_rules(RpControlKind kind);
/*
 * Raise an ERROR if map is for a table of control messages, which accepts only inserts. Call this
 * for any other change.
 */
void rp_control_table_refuse(const RpRelationMap *map);

#endif /* RP_APPLY_CONTROL_H */
