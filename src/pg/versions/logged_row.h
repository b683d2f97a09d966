/*
 * logged_row.h
 *	  Reads the row of a version back from its change log.
 */
#ifndef RP_VERSIONS_LOGGED_ROW_H
#define RP_VERSIONS_LOGGED_ROW_H

#include "postgres.h"

#include "node/slot_version.h"
#include "rows/relation.h"

/* The row that a transaction has stored at a step (step.h). */
typedef struct RpLoggedRow
{
	RpSlotVersion writer;
	uint32 step;
	Oid relid;
	RpKeyHash key;
	TupleTableSlot *base; /* gives the values that the change lacks; may be NULL */
} RpLoggedRow;

/*
 * Read a row into a virtual slot, with its values in CurrentMemoryContext. Return false if the log
 * has no row of that key there.
 */
bool rp_logged_row_read(const RpLoggedRow *row, TupleTableSlot *slot);

#endif /* RP_VERSIONS_LOGGED_ROW_H */
