/*
 * rows_check.h
 *	  Checks the rows that another node has, before a schema change that they could prevent.
 */
#ifndef RP_PLACEMENT_ROWS_CHECK_H
#define RP_PLACEMENT_ROWS_CHECK_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/*
 * Check the rows of a table of which this node has no copy, as ALTER TABLE does. They are read as
 * the owner of the table, whose rights the caller must have. ERROR as by the command if a row
 * prevents it. Returns false if this cannot be checked from here.
 */
bool rp_rows_check(Oid relation, const AlterTableCmd *change);

/* Return whether such a table has rows. */
bool rp_rows_exist(Oid relation);
/* Return whether a part of ALTER TABLE gives a column of the table's key another type. */
bool rp_rows_key_changes(Oid relation, const AlterTableCmd *change);

#endif /* RP_PLACEMENT_ROWS_CHECK_H */
