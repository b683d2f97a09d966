/*
 * restored.h
 *	  Puts the handlers, merges and placements of a restored dump into force.
 */
#ifndef RP_PLACEMENT_RESTORED_H
#define RP_PLACEMENT_RESTORED_H

#include "postgres.h"

#include "node/shmem.h"
#include "support/utility_call.h"

/* Step for SECURITY LABEL: store the placement of a restored table instead of running it. */
void rp_restored_label_utility(RpUtilityCall *call);
/* Step for ALTER TABLE: set the handler and the merges of a restored table when it has a key. */
void rp_restored_key_utility(RpUtilityCall *call);
/* Try all settings that are not in force yet. Call this regularly, outside a transaction. */
void rp_restored_upkeep(RpNode *node);
/*
 * Forget a setting of the dump, because it is being set, and return whether there was one. column
 * is "" except for a merge.
 */
bool rp_restored_forget(Oid relation, const char *kind, const char *column);

#endif /* RP_PLACEMENT_RESTORED_H */
