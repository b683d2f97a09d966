/*
 * hindrances.h
 *	  Temporary objects that prevent a schema change of another node.
 */
#ifndef RP_SCHEMA_HINDRANCES_H
#define RP_SCHEMA_HINDRANCES_H

#include "postgres.h"

#include "schema/line.h"

/*
 * Remember that the command in `line` has failed with sqlerrcode, and which objects it had locked.
 * rp_hindrances_drop() uses this information at the next attempt. Call this before the abort
 * releases the locks.
 */
void rp_hindrances_note(const RpSchemaLine *line, int sqlerrcode);

/* Return whether temporary objects can have made the last attempt of the command in `line` fail. */
bool rp_hindrances_are_suspected(const RpSchemaLine *line);

/*
 * Drop the temporary objects that may have made the last attempt of a command fail in this process.
 * Call this before the command runs. Returns the OIDs of the temporary schemas of the dropped
 * objects, for rp_hindrances_terminate(). May wait for locks, as the command does.
 */
List *rp_hindrances_drop(const RpSchemaLine *line);

/*
 * Terminate the sessions whose temporary objects rp_hindrances_drop() has dropped. schemas is the
 * result of that function. Call this after the command has succeeded.
 */
void rp_hindrances_terminate(const List *schemas);

#endif /* RP_SCHEMA_HINDRANCES_H */
