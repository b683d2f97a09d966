/*
 * adapt.h
 *	  Reads a row of replp2p.schema_log, and adapts its command to this node.
 */
#ifndef RP_SCHEMA_RUN_ADAPT_H
#define RP_SCHEMA_RUN_ADAPT_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "schema/entry.h"

/*
 * Fill *entry from a row of replp2p.schema_log that apply has received, and parse its command.
 * Allocates in CurrentMemoryContext. Raises an ERROR if the row is malformed.
 */
void rp_schema_entry_read(TupleTableSlot *slot, RpSchemaEntry *entry);

/*
 * Fill *entry from the local table replp2p.schema_log, and parse its command. The caller must have
 * set entry->author, entry->xid and entry->number. Raises an ERROR if the row is missing.
 */
void rp_schema_entry_load(RpSchemaEntry *entry);

#endif /* RP_SCHEMA_RUN_ADAPT_H */
