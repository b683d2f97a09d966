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
 * Save a row that is about to be deleted in the conflict history, if it may exist on no other node.
 * In a write (see write.h).
 */
void rp_join_row_keep(RpJoin *join, Relation rel, TupleTableSlot *row);
/*
 * Delete all rows of a table and its partitions, and save the rows that may exist on no other node.
 * In a write.
 */
void rp_join_table_empty(RpJoin *join, Oid relid);

#endif /* RP_JOIN_REPLACED_H */
