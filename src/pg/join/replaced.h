/*
 * replaced.h
 *	  Keeps rows that a join deletes here, because the group has others.
 */
#ifndef RP_JOIN_REPLACED_H
#define RP_JOIN_REPLACED_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "utils/relcache.h"

#include "transfer/donor_session.h"

/* Keep a row that is about to be deleted, if it may be nowhere else. In a write. */
void rp_join_row_keep(RpJoin *join, Relation rel, TupleTableSlot *row);
/*
 * Delete all rows of a table and its partitions, and keep those that may be nowhere else. In a
 * write.
 */
void rp_join_table_empty(RpJoin *join, Oid relid);

#endif /* RP_JOIN_REPLACED_H */
