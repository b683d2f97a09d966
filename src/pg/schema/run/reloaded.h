/*
 * reloaded.h
 *	  Prepares a command whose origin sends the resulting rows.
 */
#ifndef RP_SCHEMA_RUN_RELOADED_H
#define RP_SCHEMA_RUN_RELOADED_H

#include "postgres.h"

#include "schema/entry.h"

/*
 * Return the OIDs of the tables whose rows the command replaces here. Raises an ERROR if one of
 * them has rows that its origin cannot have had.
 */
List *rp_reloaded_tables(const RpSchemaEntry *entry);
/*
 * Empty the tables in entry->emptied, and return the statement to run. Call this with the role and
 * the settings of the command.
 */
RawStmt *rp_reloaded_prepare(const RpSchemaEntry *entry);

#endif /* RP_SCHEMA_RUN_RELOADED_H */
