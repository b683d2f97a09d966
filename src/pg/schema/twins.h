/*
 * twins.h
 *	  Recognizes a command that several nodes have run independently, such as a step of a migration.
 */
#ifndef RP_SCHEMA_TWINS_H
#define RP_SCHEMA_TWINS_H

#include "postgres.h"

#include "schema/overlap.h"

/*
 * Return `others` without the commands of which the origin of `line` had seen a twin. Of other
 * twins, the first one stays. `concurrent` has all commands for its objects that the origin had not
 * seen. `others` has some of them, loaded and sorted by version. All three lists are of
 * RpOtherCommand *.
 */
List *rp_twins_remove_seen(const RpSchemaLine *line, const List *others, const List *concurrent);

/*
 * Return whether a twin decides how the command in `line` runs, and set *overlap if so. `others` is
 * a result of rp_twins_remove_seen(). Always sets line->twin_id.
 */
bool rp_twins_decide(RpSchemaLine *line, const List *others, RpOverlap *overlap);

/*
 * Record the twin of a command that has arrived. Call this outside of the command's
 * subtransactions, because xmin of its row gives its version.
 */
void rp_twins_store(const RpSchemaLine *line);

#endif /* RP_SCHEMA_TWINS_H */
