/*
 * keyless.h
 *	  Applies the changes of tables without a key.
 */
#ifndef RP_APPLY_KEYLESS_H
#define RP_APPLY_KEYLESS_H

#include "postgres.h"

#include "conflict/concurrent_rows.h"

/* A delete that has found no row, the first half of such an update, or a TRUNCATE. */
typedef struct RpKeylessMiss
{
	Oid relid;
	bool is_truncate;
	uint32 update;  /* the number of an update that is not in the history yet, or 0 */
	RpKeyHash hash; /* of the old row */
} RpKeylessMiss;

/*
 * Apply one change to a table without a key. If has_old is true, remove one row that is equal to
 * open->old. If has_new is true, insert open->incoming. The caller must have switched to the
 * table's owner.
 */
void rp_keyless_change(RpApplyTransaction *txn, RpOpenRelation *open, bool has_old, bool has_new);
/*
 * Apply a TRUNCATE to a table without a key, by deleting rows. Rows of transactions with a greater
 * version than txn stay. The caller must have locked the table exclusively, and then waited for
 * capture.
 */
void rp_keyless_truncate(RpApplyTransaction *txn, RpOpenRelation *open);

/* Return the RpKeylessMiss of the current transaction, and forget them. */
List *rp_keyless_misses_take(void);
/*
 * Return the query for a table, with the local transactions of a snapshot. `wanted` has the
 * RpKeyHash of the rows that rp_keyless_remove() will get, and must outlive these calls.
 */
RpConcurrentQuery *rp_keyless_query(RpApplyTransaction *txn, RpOpenRelation *open,
									const List *wanted);
/*
 * Remove a row that is equal to open->old, in the name of the `as_of` of that query. Return false
 * if there is none. Otherwise open->local has the row.
 */
bool rp_keyless_remove(RpApplyTransaction *txn, RpOpenRelation *open);

/*
 * Release the snapshots and the memory that the current transaction has used to find rows in tables
 * without a key. Call at the end of the transaction, and before its tables are closed.
 */
void rp_keyless_end(void);
/*
 * Reset the state of keyless.c after an abort, which has already released its snapshots and memory.
 */
void rp_keyless_abort(void);

#endif /* RP_APPLY_KEYLESS_H */
