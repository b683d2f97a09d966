/*
 * simple.h
 *	  The tables whose changes can be applied out of order.
 */
#ifndef RP_APPLY_SIMPLE_H
#define RP_APPLY_SIMPLE_H

#include "postgres.h"

#include "apply/group/change_set.h"

/*
 * Lock a table of a set, and return its map if the table is simple, or else NULL. Raises an ERROR
 * if the lock is not free. In a parallel worker the answer is preliminary, because only the apply
 * worker knows recent schema changes.
 */
RpRelationMap *rp_simple_map(const RpChangeSet *set, int table);
/* The same for any table, as transaction `first` describes it. */
RpRelationMap *rp_simple_map_of(const P2pRelation *described, const RpSetTransaction *first);
/* Return whether one commit has to write only the last version of each row of a simple table. */
bool rp_simple_may_skip(const RpRelationMap *map);

#endif /* RP_APPLY_SIMPLE_H */
