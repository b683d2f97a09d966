/*
 * row.h
 *	  Finds, locks and writes single rows. Only the apply worker calls these functions.
 */
#ifndef RP_ROWS_ROW_H
#define RP_ROWS_ROW_H

#include "postgres.h"

#include "rows/relation.h"

/* Find the row of key, lock it, and return it in out. False: there is none. */
bool rp_row_find(RpOpenRelation *open, TupleTableSlot *key, TupleTableSlot *out);
/* Lock the row at tid, and return it in out. False: a client has changed or deleted it. */
bool rp_row_lock(RpOpenRelation *open, ItemPointer tid, TupleTableSlot *out);

typedef enum RpGlance
{
	RP_GLANCE_NOTHING, /* none found, but a concurrent update may have hidden it */
	RP_GLANCE_ROW,     /* in out; no transaction is changing it */
	RP_GLANCE_BUSY     /* a transaction is changing it */
} RpGlance;

/* Look up the row of key once, without a lock and without waiting. */
RpGlance rp_row_glance(RpOpenRelation *open, TupleTableSlot *key, TupleTableSlot *out);
/* Build open->store from the incoming values, over those of base or, if NULL, over defaults. */
void rp_row_build(RpOpenRelation *open, TupleTableSlot *base);
/*
 * Insert open->store. Return false, with nothing left behind, if a live row has one of its unique
 * values.
 */
bool rp_row_insert(RpOpenRelation *open);
/*
 * Block other transactions from inserting a key that has no row, until the current transaction
 * ends. Return false if there is a row by now. Overwrites open->store.
 */
bool rp_row_claim(RpOpenRelation *open, TupleTableSlot *key);
/* Insert open->store into a table without a key. */
void rp_row_insert_anyway(RpOpenRelation *open);
/*
 * Insert open->store into a table whose only unique index is that of its key, and where probably no
 * row has this key. Return false if a row has it. Then nothing is left behind, and the next inserts
 * glance first.
 */
bool rp_row_insert_new(RpOpenRelation *open);
/*
 * ERROR if open->store has a NULL in a column that is NOT NULL here. All functions that store rows
 * call this.
 */
void rp_row_check_nulls(RpOpenRelation *open);
/*
 * Return whether the current transaction has failed with the ERROR of rp_row_check_nulls(), and in
 * which column. The fields of the error cannot be trusted: code of the table's owner can raise the
 * same error, and name any table.
 */
bool rp_row_null_refused(int sqlerrcode, Oid *relation, AttrNumber *column);
/* An insert has met a row: let the next inserts into the table glance first. */
void rp_row_inserts_meet(RpOpenRelation *open);

typedef enum RpUpdated
{
	RP_UPDATED,
	RP_UPDATED_CLASHING, /* stored, but a live row may have one of its unique values */
	RP_UPDATE_AGAIN      /* it was not locked and has changed; nothing is left behind */
} RpUpdated;

/* Overwrite the row in open->local with open->store. locked: we hold its lock. */
RpUpdated rp_row_update(RpOpenRelation *open, bool locked);
/* Delete the row in open->local, which was found by a glance. Return false if it has changed. */
bool rp_row_delete_unlocked(RpOpenRelation *open);
void rp_row_delete(RpOpenRelation *open, TupleTableSlot *row);

#endif /* RP_ROWS_ROW_H */
