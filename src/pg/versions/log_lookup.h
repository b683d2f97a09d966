/*
 * log_lookup.h
 *	  Finds one stored row of a transaction in a change log.
 */
#ifndef RP_VERSIONS_LOG_LOOKUP_H
#define RP_VERSIONS_LOG_LOOKUP_H

#include "postgres.h"

#include "versions/log_pass.h"

/* A callback that gets a row. Its memory context is reset afterwards. */
typedef void (*RpRowVisit)(RpPassTable *table, const P2pValue *values, void *arg);

/*
 * Call visit for the row that the transaction `version` has stored at `step` (step.h). Do nothing
 * if there is no such row, or the log no longer has it. Call this in a transaction.
 */
void rp_log_lookup(RpNode *node, const RpSlotVersion *version, uint32 step, RpRowVisit visit,
				   void *arg);

/* The same for the change with this number, by rp_log_pass_one_as_sent(). */
void rp_log_lookup_as_sent(RpNode *node, int slot, uint64 seq, uint32 number, RpRowVisit visit,
						   void *arg);

/* Free the memory and the files that have not helped a lookup for a while. */
void rp_log_lookup_upkeep(void);

#endif /* RP_VERSIONS_LOG_LOOKUP_H */
