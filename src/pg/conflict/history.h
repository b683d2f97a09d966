/*
 * history.h
 *	  The conflict history, for the view conflicts.
 */
#ifndef RP_CONFLICT_HISTORY_H
#define RP_CONFLICT_HISTORY_H

#include "postgres.h"

#include "p2p_unsent.h"

#include "p2p_resolve.h"

#include "node/slot_version.h"
#include "rows/relation.h"
#include "rows/row_image.h"
#include "rows/transaction.h"

/* The types of the rows that have lost something to a command which had not seen them. */
#define RP_TABLE_DROPPED_TYPE "table_dropped"
#define RP_COLUMN_DROPPED_TYPE "column_dropped"
#define RP_TABLE_TRUNCATED_TYPE "table_truncated"

/* The types of an orphan, and of the row that was its parent. */
#define RP_PARENT_MISSING_TYPE "parent_missing"
#define RP_PARENT_REMOVED_TYPE "parent_removed"

/* Values of the column resolution, for a row that was made from several versions. */
#define RP_RESOLUTION_MERGED "merged"
#define RP_RESOLUTION_PARTLY_LOST "partly_lost"
#define RP_RESOLUTION_REJECTED "error_winner_stands"

/* A change whose table or column was dropped. */
typedef struct RpDroppedRow
{
	Oid relation;       /* the table of a dropped column; InvalidOid: the table was dropped */
	const char *schema; /* the name of the table in the change */
	const char *table;
	bool has_key;
	bool is_delete;
	RpRowImage key; /* without a key: the old row, if there is one */
	RpRowImage image;
	RpSlotVersion written;
	RpSlotVersion dropped;
} RpDroppedRow;

/* One conflict, as rp_conflict_record() takes it for the conflict history. */
typedef struct RpConflictRecord
{
	P2pConflict conflict;
	/* name of the conflict type; if NULL, the name of the field conflict is used */
	const char *type;
	/* how the conflict was resolved; if NULL, it follows from incoming_wins */
	const char *resolution;
	const char *message; /* error message of a custom conflict handler, or NULL */
	bool incoming_wins; /* the remote change won; if false, revert_conflict() restores remote_row */
	bool none_lost;     /* the row now combines both sides, so there is no loser to restore */
	bool is_serial;     /* one server gives the same row, so no statement has lost */
	bool is_truncated;  /* a TRUNCATE has won; need not be set if the table has a key */
	RpOpenRelation *open;
	TupleTableSlot *key;
	TupleTableSlot *local_row;
	TupleTableSlot *remote_row;
	TupleTableSlot *applied_row;
	RpSlotVersion local;
} RpConflictRecord;

/*
 * Write record to the conflict history as a part of txn, and count the conflict. If
 * record->local_row or record->remote_row is NULL, that side was a delete. If record->local.seq is
 * 0, the local version is older than every other version.
 */
void rp_conflict_record(RpApplyTransaction *txn, const RpConflictRecord *record);
/* The same for a change whose table or column was dropped. */
void rp_conflict_keep_dropped(RpApplyTransaction *txn, const RpDroppedRow *row);
/*
 * Save a write that a join replaces in the conflict history: `row`, or the delete of its key. The
 * entry stays until it is published (join/differences/resend.c) or acknowledged. This does not
 * count as a conflict. `kept` is the row of the group with that key, or NULL.
 */
void rp_conflict_keep_replaced(RpOpenRelation *open, TupleTableSlot *row, bool is_delete,
							   TupleTableSlot *kept, P2pUnit unit);
/*
 * Delete the rows of the conflict history that exceed replp2p.conflict_history_days or
 * replp2p.conflict_history_rows. Also prune the conflict counters. Call in a transaction.
 */
void rp_conflict_prune(void);
/* Return how many lost inserts the history keeps until somebody acknowledges them. */
int rp_lost_inserts_limit(void);

/* Record that a join may have taken back writes of which it has no rows. health() then warns. */
void rp_conflict_note_replaced(Oid relid, const char *message);

#endif /* RP_CONFLICT_HISTORY_H */
