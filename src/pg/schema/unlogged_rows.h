/*
 * unlogged_rows.h
 *	  Rows of unlogged tables that prevent a command of another node.
 */
#ifndef RP_SCHEMA_UNLOGGED_ROWS_H
#define RP_SCHEMA_UNLOGGED_ROWS_H

#include "postgres.h"

#include "schema/line.h"

/*
 * Empty the unlogged tables whose rows prevent the command in `line`, and save these rows in the
 * conflict history. Raises the ERROR of the command if it also fails without them, or if relaxing
 * its constraints may help and was not tried.
 */
void rp_unlogged_rows_remove(const RpSchemaLine *line, bool was_relaxed);

#endif /* RP_SCHEMA_UNLOGGED_ROWS_H */
