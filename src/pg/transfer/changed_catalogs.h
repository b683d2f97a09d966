/*
 * changed_catalogs.h
 *	  Refuses a dump if the schema has changed since its snapshot.
 */
#ifndef RP_TRANSFER_CHANGED_CATALOGS_H
#define RP_TRANSFER_CHANGED_CATALOGS_H

#include "postgres.h"

#include "utils/snapshot.h"

/*
 * ERROR if an object that `snapshot` sees was altered or dropped since, even if that was undone.
 * Privileges and temporary objects do not count. Call this after pg_dump has ended.
 */
void rp_catalogs_unchanged_required(Snapshot snapshot);

#endif /* RP_TRANSFER_CHANGED_CATALOGS_H */
