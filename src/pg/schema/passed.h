/*
 * passed.h
 *	  Schema changes that were run here although an earlier one of the same object is set aside.
 */
#ifndef RP_SCHEMA_PASSED_H
#define RP_SCHEMA_PASSED_H

#include "postgres.h"

#include "schema/overlap.h"

/* Note such commands. Call in a transaction, before one that was set aside runs. */
void rp_passed_note(RpNode *node);
/* Forget those that no earlier command is left for. */
void rp_passed_forget(void);
/*
 * Return what the later commands mean for one that was set aside: it must not run any more, or they
 * run again after it (rp_overlap_resolve). ERROR if neither is possible.
 */
RpOverlap rp_passed_find(RpNode *node, const RpSchemaLine *line);

#endif /* RP_SCHEMA_PASSED_H */
