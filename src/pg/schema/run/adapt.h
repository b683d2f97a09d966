/*
 * adapt.h
 *	  Reads a row of replp2p.schema_log, and adapts its command to this node.
 */
#ifndef RP_SCHEMA_RUN_ADAPT_H
#define RP_SCHEMA_RUN_ADAPT_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "schema/line.h"

/*
 * Fill *line from a row of replp2p.schema_log that apply has received, and parse its command.
 * Allocates in CurrentMemoryContext. Raises an ERROR if the row is malformed.
 */
void rp_schema_line_read(TupleTableSlot *slot, RpSchemaLine *line);

/*
 * Fill *line from the local table replp2p.schema_log, and parse its command. The caller must have
 * set line->author, line->xid and line->number. Raises an ERROR if the row is missing.
 */
void rp_schema_line_load(RpSchemaLine *line);

#endif /* RP_SCHEMA_RUN_ADAPT_H */
