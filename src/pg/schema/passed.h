/*
 * passed.h
 *	  Schema changes that were run here although an earlier one of the same object is set aside.
 */
#ifndef RP_SCHEMA_PASSED_H
#define RP_SCHEMA_PASSED_H

#include "postgres.h"

#include "schema/overlap.h"

/*
 * Record the commands that have overtaken a command that is set aside. Call this in a transaction,
 * before the earlier command is retried.
 */
void rp_passed_note(RpNode *node);
/* Forget each recorded command for which no earlier command is set aside any more. */
void rp_passed_forget(void);
/*
 * Return how later commands affect a command that was set aside. Either it must not run any more,
 * or the later commands run again after it (rp_overlap_resolve). ERROR if neither is possible.
 */
RpOverlap rp_passed_find(RpNode *node, const RpSchemaLine *line);

#endif /* RP_SCHEMA_PASSED_H */
