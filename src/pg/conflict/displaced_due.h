/*
 * displaced_due.h
 *	  Finds the displaced rows that a write can concern. Call these functions as the table's owner.
 */
#ifndef RP_CONFLICT_DISPLACED_DUE_H
#define RP_CONFLICT_DISPLACED_DUE_H

#include "postgres.h"

#include "conflict/displaced.h"

/* Call this after apply has stored a row, with all its generated columns. */
void rp_displaced_row_stored(RpOpenRelation *open, TupleTableSlot *row);
/* Call this when apply deletes the row of a key. */
void rp_displaced_key_deleted(RpOpenRelation *open, TupleTableSlot *key);
/* Let a displaced row, which has these values and neighbours (RpNeighbour *), watch them. */
void rp_displaced_row_watch(RpOpenRelation *open, RpKeyHash hash, TupleTableSlot *row,
							const List *neighbours);
/*
 * Return the key hashes (RpKeyHash *) of the displaced rows of a table that must be judged again.
 * If all must be, set *all_are_due instead, and begin their watches again.
 */
List *rp_displaced_due(RpOpenRelation *open, bool *all_are_due);

#endif /* RP_CONFLICT_DISPLACED_DUE_H */
