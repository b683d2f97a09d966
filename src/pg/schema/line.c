/*
 * line.c
 *	  One command, as a row of replp2p.schema_log.
 *
 * send/outgoing.c writes such a row, and run/adapt.c reads it.
 */
#include "postgres.h"

#include "schema/line.h"

void
rp_schema_line_identify(RpSchemaLine *line, uint64 row)
{
	rp_column_bytes(row, 1, &line->author.id, P2P_ID_SIZE);
	line->author.epoch = (uint32) DatumGetInt32(rp_column(row, 2));
	line->xid = DatumGetInt64(rp_column(row, 3));
	line->number = DatumGetInt32(rp_column(row, 4));
}

List *
rp_schema_lines_find(const char *query, const RpArg *args, int nargs)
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
		found = lappend(found, palloc0_object(RpSchemaLine));
		rp_schema_line_identify(llast(found), i);
	}
	rp_catalog_close(&catalog);
	return found;
}
