/*
 * rows_check.h
 *	  Checks whether the rows on a holder would make a schema change fail.
 */
#ifndef RP_PLACEMENT_ROWS_CHECK_H
#define RP_PLACEMENT_ROWS_CHECK_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/*
 * Check that the holder's rows of a shell satisfy one subcommand of ALTER TABLE. If a row violates
 * the change, raise the ERROR that ALTER TABLE would raise. Returns false if the check is not
 * possible from this node. The rows are read as the owner of the table, so the caller must have the
 * owner's rights.
 */
bool rp_rows_check(Oid relation, const AlterTableCmd *change);

/* Ask a holder whether the table `relation`, which is a shell on this node, has any rows. */
bool rp_rows_exist(Oid relation);
/* Return whether a subcommand of ALTER TABLE changes the type of one of the table's key columns. */
bool rp_rows_key_changes(Oid relation, const AlterTableCmd *change);

#endif /* RP_PLACEMENT_ROWS_CHECK_H */
