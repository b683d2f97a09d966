/*
 * by_statement.h
 *	  The conflict handler by_statement, which is the default.
 */
#ifndef RP_CONFLICT_BY_STATEMENT_H
#define RP_CONFLICT_BY_STATEMENT_H

#include "postgres.h"

#include "conflict/history.h"
#include "conflict/tracked_image.h"
#include "versions/recall.h"
#include "versions/row_version.h"

/* The row that an update with a shape meets. */
typedef struct RpMetRow
{
	RpRecallKey key;
	TupleTableSlot *row;
	bool is_as_written; /* by the version key.row */
} RpMetRow;

/*
 * Decide the update that txn is applying to a table which is not tracked. Fill in *record, and set
 * *version to that of the resulting row. Unless the update is void, that row is in open->store, and
 * is record->applied_row. The caller must store it even if it equals the present one.
 *
 * Returns false, and does nothing, if the logs lack one of the two versions.
 */
bool rp_by_statement_update(RpApplyTransaction *txn, const RpMetRow *met, RpConflictRecord *record,
							RpSlotVersion *version);

/*
 * Take each column of t->row from one of the heads of a tracked key. t->row must be a copy of the
 * winner's row, after rp_merge_columns(). Sets t->loser, and t->message if the table would not
 * accept the result.
 */
void rp_by_statement_merge(RpApplyTransaction *txn, RpTrackedKey *t);

/* Return the version of the winner from which a row of a table was made that is not tracked. */
RpSlotVersion rp_by_statement_winner(const RpApplyTransaction *txn, RpOpenRelation *open,
									 TupleTableSlot *row, const RpRowWriter *writer);

#endif /* RP_CONFLICT_BY_STATEMENT_H */
