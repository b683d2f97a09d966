/*
 * changed_catalogs.h
 *	  Refuses a dump if the schema has changed since its snapshot.
 */
#ifndef RP_TRANSFER_CHANGED_CATALOGS_H
#define RP_TRANSFER_CHANGED_CATALOGS_H

#include "postgres.h"

#include "utils/snapshot.h"

/*
 * ERROR if the snapshot of the transaction sees a command that has created or dropped something,
 * but other sessions do not see it yet (snapshot.c). Call this before pg_dump starts.
 */
void rp_commands_visible_required(void);

/*
 * ERROR if an object that `snapshot` sees was altered or dropped since, even if that was undone.
 * Privileges and temporary objects do not count. Call this after pg_dump has ended.
 */
void rp_catalogs_unchanged_required(Snapshot snapshot);
/* The same, for the columns of one relation and all types in them. */
void rp_row_type_unchanged_required(Oid relation, Snapshot snapshot);

#endif /* RP_TRANSFER_CHANGED_CATALOGS_H */
