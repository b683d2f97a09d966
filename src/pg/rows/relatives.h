/*
 * relatives.h
 *	  Finds the parent and the children of a value of a foreign key. Runs no code of users.
 */
#ifndef RP_ROWS_RELATIVES_H
#define RP_ROWS_RELATIVES_H

#include "postgres.h"

#include "storage/block.h"

#include "rows/foreign_keys.h"

/* The tables and indexes of one foreign key that are open for lookups. */
typedef struct RpRelatives RpRelatives;

/* If may_wait is false, the functions below raise an ERROR instead of waiting for a lock. */
RpRelatives *rp_relatives_begin(RpForeignKey *key, bool may_wait);
void rp_relatives_end(RpRelatives *relatives);

typedef enum RpParent
{
	RP_PARENT_MISSING,
	RP_PARENT_COMING, /* a transaction that has not ended yet has written it */
	RP_PARENT_EXISTS
} RpParent;

/* Look for the parent with a value, without a lock on it. */
RpParent rp_parent_find(RpRelatives *relatives, const RpKeyValue *value);
/* Lock the parent with a value as FOR KEY SHARE does. Return false if there is none. */
bool rp_parent_lock(RpRelatives *relatives, const RpKeyValue *value);

/* Gets a row of the leaf, and its value. Returns false to end a search. */
typedef bool (*RpChildVisit)(Oid leaf, TupleTableSlot *row, const RpKeyValue *value, void *arg);

/* Visit the children with a value in a leaf. Return false instead if no index can find them. */
bool rp_children_find(RpRelatives *relatives, Oid leaf, const RpKeyValue *value, RpChildVisit visit,
					  void *arg);
/*
 * Visit all rows that reference a value, in up to nblocks blocks of a leaf from `first` on. Return
 * whether the leaf has further blocks.
 */
bool rp_children_scan(RpRelatives *relatives, Oid leaf, BlockNumber first, BlockNumber nblocks,
					  RpChildVisit visit, void *arg);
/* Return whether a row that a visitor has got is still the latest version of that row. */
bool rp_child_is_current(RpRelatives *relatives, Oid leaf, TupleTableSlot *row);

#endif /* RP_ROWS_RELATIVES_H */
