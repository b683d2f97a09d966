/*
 * hindrances.h
 *	  Temporary objects that prevent a schema change of another node.
 */
#ifndef RP_SCHEMA_HINDRANCES_H
#define RP_SCHEMA_HINDRANCES_H

#include "postgres.h"

#include "schema/line.h"

/* A command has failed with this code. Call this before the abort releases its locks. */
void rp_hindrances_note(const RpSchemaLine *line, int sqlerrcode);

/*
 * Before a command runs: drop the temporary objects that may have prevented its last attempt in
 * this process. Return the Oids of their schemas. Waits for locks, as the command does.
 */
List *rp_hindrances_drop(const RpSchemaLine *line);

/* The command has succeeded: terminate the sessions that have these temporary schemas. */
void rp_hindrances_terminate(const List *schemas);

#endif /* RP_SCHEMA_HINDRANCES_H */
