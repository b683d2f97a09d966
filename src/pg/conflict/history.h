/*
 * history.h
 *	  The conflict history, for the view conflicts.
 */
#ifndef RP_CONFLICT_HISTORY_H
#define RP_CONFLICT_HISTORY_H

#include "postgres.h"

#include "p2p_resolve.h"

#include "node/slot_version.h"
#include "rows/relation.h"
#include "rows/transaction.h"

/* One row of the conflict history. */
typedef struct RpConflictRecord
{
	P2pConflict conflict;
	const char *type;       /* NULL: the name of conflict */
	const char *resolution; /* NULL: follows from incoming_wins */
	const char *message;    /* the error of a conflict handler; NULL: none */
	bool incoming_wins;     /* otherwise revert_conflict() puts remote_row back */
	bool none_lost;         /* the row now combines both sides: nothing to put back */
	RpOpenRelation *open;
	TupleTableSlot *key;
	TupleTableSlot *local_row;
	TupleTableSlot *remote_row;
	TupleTableSlot *applied_row;
	RpSlotVersion local;
} RpConflictRecord;

/*
 * Write one row of the conflict history in the transaction, and count the conflict. A NULL slot
 * means that this side was a delete. local.seq = 0 means older than everything.
 */
void rp_conflict_record(RpApplyTransaction *txn, const RpConflictRecord *record);
/*
 * Keep a row that a join is about to delete, because the group has a different row or none for its
 * key. revert_conflict() can write it again. Does not count as a conflict.
 */
void rp_conflict_keep_replaced(Relation rel, TupleTableSlot *row);
/* Delete history that is too old or exceeds the limit. Call in a transaction. */
void rp_conflict_prune(void);

#endif /* RP_CONFLICT_HISTORY_H */
