/*
 * replaced.h
 *	  Saves local rows that a join deletes because they differ from the rows of the group.
 */
#ifndef RP_JOIN_REPLACED_H
#define RP_JOIN_REPLACED_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "utils/relcache.h"

#include "transfer/donor_session.h"

/*
 * Save a local row in the conflict history if the row may exist on no other node. Call this before
 * the join deletes the row, between rp_join_write_begin() and rp_join_write_commit().
 */
void rp_join_row_keep(RpJoin *join, Relation rel, TupleTableSlot *row);

/*
 * Delete all rows of a table and its partitions. Rows that may exist on no other node are saved in
 * the conflict history. Call this between rp_join_write_begin() and rp_join_write_commit().
 */
void rp_join_table_empty(RpJoin *join, Oid relid);

#endif /* RP_JOIN_REPLACED_H */
