/*
 * row.h
 *	  Finds, locks and writes single rows. Only the apply worker calls these functions.
 */
#ifndef RP_ROWS_ROW_H
#define RP_ROWS_ROW_H

#include "postgres.h"

#include "rows/relation.h"

/*
 * Find the row with the given key, lock it, and store it in out. Return false if there is no such
 * row. If a client is changing the row, wait for it, or raise an ERROR if open->never_wait is set.
 */
bool rp_row_find(RpOpenRelation *open, TupleTableSlot *key, TupleTableSlot *out);
/*
 * Lock the row at tid, and store it in out. Return false if the row has been updated or deleted
 * meanwhile.
 */
bool rp_row_lock(RpOpenRelation *open, ItemPointer tid, TupleTableSlot *out);

/* The result of rp_row_find_optimistic(). */
typedef enum RpLookup
{
	RP_LOOKUP_NOTHING, /* no row was found, but a concurrent update may have hidden one */
	RP_LOOKUP_ROW,     /* the row is in out, and no transaction is changing it */
	RP_LOOKUP_BUSY     /* a running transaction is changing the row */
} RpLookup;

/*
 * Look up the row with the given key once, without locking or waiting (an optimistic lookup), and
 * store it in out. Unlike rp_row_find(), this can miss a row that is being updated.
 */
RpLookup rp_row_find_optimistic(RpOpenRelation *open, TupleTableSlot *key, TupleTableSlot *out);
/*
 * Build the row to write in open->store from the values in open->incoming. Columns for which the
 * change has no value are taken from base, or get their defaults if base is NULL.
 */
void rp_row_build(RpOpenRelation *open, TupleTableSlot *base);
/*
 * Insert open->store into the table. Return false, with nothing inserted, if it conflicts with a
 * live row in an immediate unique or exclusion constraint.
 */
bool rp_row_insert(RpOpenRelation *open);
/*
 * Block other transactions from inserting key, which has no row, until the current transaction
 * ends. Return false if a row with the key has appeared meanwhile. Overwrites open->store.
 */
bool rp_row_reserve_key(RpOpenRelation *open, TupleTableSlot *key);
/*
 * Insert open->store without checking for conflicting rows. This is for a table without a key, and
 * without other immediate unique or exclusion constraints.
 */
void rp_row_insert_keyless(RpOpenRelation *open);
/*
 * Insert open->store, more cheaply than rp_row_insert() if its key is not in use. The key's index
 * must be the table's only unique index. If a row with the key exists, return false. The
 * transaction must then not commit.
 */
bool rp_row_insert_new(RpOpenRelation *open);
/*
 * Raise an ERROR if open->store has a NULL in a column that is NOT NULL on this node, or
 * violates the partition bound. All functions that store rows call this.
 */
void rp_row_validate(RpOpenRelation *open);
/*
 * Return whether the error that was just caught, with code sqlerrcode, came from
 * rp_row_validate(). If so, *relation and *column identify the column. The fields of the error
 * cannot be trusted for this, because code of the table's owner can raise the same error and name
 * any table.
 */
bool rp_row_null_refused(int sqlerrcode, Oid *relation, AttrNumber *column);
/* Compute the generated columns of open->store, and check it. Each write does this itself. */
void rp_row_complete(RpOpenRelation *open, CmdType command);

/* The result of rp_row_update(). */
typedef enum RpUpdated
{
	RP_UPDATED,
	/* the row was updated, but may now conflict with another row in a constraint */
	RP_UPDATED_CLASHING,
	/* nothing was written, because another transaction has locked or changed the row */
	RP_UPDATE_AGAIN
} RpUpdated;

/*
 * Update the row in open->local to the values in open->store. locked says whether the caller holds
 * the row's lock. If it does not, the result can be RP_UPDATE_AGAIN.
 */
RpUpdated rp_row_update(RpOpenRelation *open, bool locked);
/*
 * Delete the row in open->local, which rp_row_find_optimistic() has found and not locked. Return
 * false if another transaction has changed the row since.
 */
bool rp_row_delete_unlocked(RpOpenRelation *open);
/* Delete row, which the current transaction must have locked or inserted. */
void rp_row_delete(RpOpenRelation *open, TupleTableSlot *row);

#endif /* RP_ROWS_ROW_H */
