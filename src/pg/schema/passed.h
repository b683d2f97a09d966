/*
 * passed.h
 *	  Schema changes that were run here although an earlier one of the same object is set aside.
 */
#ifndef RP_SCHEMA_PASSED_H
#define RP_SCHEMA_PASSED_H

#include "postgres.h"

#include "schema/overlap.h"

/*
 * Record in replp2p.schema_states which commands have run here while an earlier command for the
 * same object is set aside (pending.c). Call this in a transaction, before the earlier command is
 * retried.
 */
void rp_passed_note(RpNode *node);

/*
 * Delete the records of rp_passed_note() that are no longer needed, because no earlier command for
 * their object is set aside any more.
 */
void rp_passed_forget(void);

/*
 * Decide how to retry the set-aside command in `line`, given the later commands for the same object
 * that have run here. The result says either that the command must be skipped, or which later
 * commands must run again after it (rp_overlap_resolve()). Raises an ERROR if neither is possible.
 */
RpOverlap rp_passed_find(RpNode *node, const RpSchemaLine *line);

#endif /* RP_SCHEMA_PASSED_H */
