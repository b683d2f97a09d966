/*
 * entry.c
 *	  An entry of the schema log: one command, as a row of replp2p.schema_log.
 *
 * send/outgoing.c writes such a row, and run/adapt.c reads it.
 */
#include "postgres.h"

#include "schema/entry.h"

void
rp_schema_entry_identify(RpSchemaEntry *entry, uint64 row)
{
	rp_column_bytes(row, 1, &entry->author.id, P2P_ID_SIZE);
	entry->author.epoch = (uint32) DatumGetInt32(rp_column(row, 2));
	entry->xid = DatumGetInt64(rp_column(row, 3));
	entry->number = DatumGetInt32(rp_column(row, 4));
}

List *
rp_schema_entries_find(const char *query, const RpArg *args, int nargs)
{
	MemoryContext caller = CurrentMemoryContext;
	List *found = NIL;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(query, SPI_OK_SELECT, args, nargs);
	MemoryContextSwitchTo(caller);
	for (uint64 i = 0; i < n; i++)
	{
		found = lappend(found, palloc0_object(RpSchemaEntry));
		rp_schema_entry_identify(llast(found), i);
	}
	rp_catalog_close(&catalog);
	return found;
}
