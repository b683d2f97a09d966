/*
 * references.h
 *	  Finds the received rows that a round would take away from rows that reference them.
 */
#ifndef RP_FEEDS_REFERENCES_H
#define RP_FEEDS_REFERENCES_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "utils/rel.h"

#include "feeds/definitions.h"

/* The foreign keys that reference one table, and the values that a round has removed there. */
typedef struct RpFeedReferences RpFeedReferences;

/* Find the foreign keys, in CurrentMemoryContext. Returns NULL if none counts. */
RpFeedReferences *rp_feed_references_begin(Relation rel, const RpPartner *partner);
/* Note that `old` is replaced by `new`, or deleted if that is NULL. `references` may be NULL. */
void rp_feed_references_note(RpFeedReferences *references, TupleTableSlot *old, TupleTableSlot *new,
							 bool *is_held);
/* Set the flag of each noted row that is still referenced. Returns whether there are any. */
bool rp_feed_references_check(RpFeedReferences *references);

#endif /* RP_FEEDS_REFERENCES_H */
