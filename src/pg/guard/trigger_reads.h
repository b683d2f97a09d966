/*
 * trigger_reads.h
 *	  Tells whether the BEFORE triggers of a table can read the row that is updated.
 */
#ifndef RP_GUARD_TRIGGER_READS_H
#define RP_GUARD_TRIGGER_READS_H

#include "postgres.h"

#include "utils/reltrigger.h"

/* A query that a trigger runs does not count. */
bool rp_triggers_may_read_row(const TriggerDesc *triggers);

#endif /* RP_GUARD_TRIGGER_READS_H */
