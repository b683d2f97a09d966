/*
 * restored.h
 *	  Puts the handlers, merges and placements of a restored dump into force.
 */
#ifndef RP_PLACEMENT_RESTORED_H
#define RP_PLACEMENT_RESTORED_H

#include "postgres.h"

#include "node/shmem.h"
#include "support/utility_call.h"

/* Keep the label of a restored table. Set its handler and merges when it has a key. */
void rp_restored_utility(RpUtilityCall *call);
/* Try all settings that are not in force yet. Call this regularly, outside a transaction. */
void rp_restored_upkeep(RpNode *node);
/* Forget a setting of the dump, because it is being set. column is "" except for a merge. */
void rp_restored_forget(Oid relation, const char *kind, const char *column);

#endif /* RP_PLACEMENT_RESTORED_H */
