/*
 * passed.h
 *	  Schema changes that were run here although an earlier one of the same object is set aside.
 */
#ifndef RP_SCHEMA_PASSED_H
#define RP_SCHEMA_PASSED_H

#include "postgres.h"

#include "schema/overlap.h"

/*
 * SQL condition on a row s of schema_states and its row f of schema_log: the command may run again,
 * so later commands for its objects must be kept and noted.
 */
#define RP_PASSED_MATTERS \
	"(s.state = 'failed' OR (s.state = 'applied' AND cardinality(f.subjects) > 1))"

/* SQL condition: the row l of schema_log is a DROP OWNED. See rp_privileges_subject(). */
#define RP_IS_DROP_OWNED "l.subjects[1] ^@ 'privileges of '"

/*
 * Record in replp2p.schema_states which commands have run here while an earlier command for the
 * same object is set aside (pending.c). Call this in a transaction, before the earlier command is
 * retried.
 */
void rp_passed_note(RpNode *node);

/*
 * Record one command that has run here, if it has passed another one. Returns whether it has. The
 * command must have its stamp, and no row in replp2p.schema_states.
 */
bool rp_passed_add(const RpSchemaLine *line);

/*
 * Delete the records of rp_passed_note() that are no longer needed, because no earlier command
 * is set aside any more.
 */
void rp_passed_forget(void);

/*
 * Decide how to retry the set-aside command in `line`, given the later commands for the same object
 * that have run here. The result says either that the command must be skipped, or which later
 * commands must run again after it (rp_overlap_resolve()). Raises an ERROR if neither is possible.
 */
RpOverlap rp_passed_find(RpNode *node, const RpSchemaLine *line);

#endif /* RP_SCHEMA_PASSED_H */
