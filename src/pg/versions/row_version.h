/*
 * row_version.h
 *	  The version of a row of this node.
 */
#ifndef RP_VERSIONS_ROW_VERSION_H
#define RP_VERSIONS_ROW_VERSION_H

#include "postgres.h"

#include "rows/transaction.h"

/*
 * Return the version of a row in a local table, found by its xmin. This may wait for capture. The
 * result is all zero if no version is kept for the row, which then counts as older than every other
 * version.
 */
RpSlotVersion rp_row_version(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row);

/* What the xmin of a row shows. */
typedef struct RpRowWriter
{
	RpSlotVersion version;
	bool may_be_merged; /* from several versions (conflict/by_statement.c) */
	bool is_copied;     /* then `version` is the greatest one that has stored the key */
} RpRowWriter;

/* Like rp_row_version(). */
RpRowWriter rp_row_writer(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row);
/* Return whether txn has seen all versions that a row was made from, if it has seen its writer. */
bool rp_writer_stands_for_row(const RpApplyTransaction *txn, const RpRowWriter *writer);

/*
 * Return whether row was last written under a former key of its table (rows/keys.h), that is, by a
 * transaction that had not seen the present key. version is the version of the row.
 */
bool rp_row_has_former_key(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row,
						   const RpSlotVersion *version);

#endif /* RP_VERSIONS_ROW_VERSION_H */
