/*
 * rows_check.h
 *	  Checks the rows on a holder before a schema change that they could make fail.
 */
#ifndef RP_PLACEMENT_ROWS_CHECK_H
#define RP_PLACEMENT_ROWS_CHECK_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/*
 * Check the rows of a table of which this node has no replica, as ALTER TABLE does. They are read
 * as the owner of the table, whose rights the caller must have. If a row violates the change,
 * raises the ERROR that the command would raise. Returns false if this cannot be checked from here.
 */
bool rp_rows_check(Oid relation, const AlterTableCmd *change);

/* Return whether the table of a shell has rows on a holder. */
bool rp_rows_exist(Oid relation);
/* Return whether a part of ALTER TABLE gives a column of the table's key another type. */
bool rp_rows_key_changes(Oid relation, const AlterTableCmd *change);

#endif /* RP_PLACEMENT_ROWS_CHECK_H */
