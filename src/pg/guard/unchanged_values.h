/*
 * unchanged_values.h
 *	  Lets an update tell capture about the TOAST values that it leaves unchanged.
 */
#ifndef RP_GUARD_UNCHANGED_VALUES_H
#define RP_GUARD_UNCHANGED_VALUES_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "utils/relcache.h"

/* Call this with the new row, just before the update. */
void rp_unchanged_values_note(Relation rel, TupleTableSlot *row);

#endif /* RP_GUARD_UNCHANGED_VALUES_H */
