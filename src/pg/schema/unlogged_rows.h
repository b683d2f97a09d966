/*
 * unlogged_rows.h
 *	  Rows of unlogged tables that prevent a command of another node.
 */
#ifndef RP_SCHEMA_UNLOGGED_ROWS_H
#define RP_SCHEMA_UNLOGGED_ROWS_H

#include "postgres.h"

#include "schema/line.h"

/* Runs a command, and raises an ERROR if rows prevent it. A rollback must undo all that it does. */
typedef void (*RpTrialRun)(RpSchemaLine *line);

/*
 * Empty the unlogged tables whose rows prevent the command in `line`, and save these rows in the
 * conflict history. Returns whether it has done so. Sets *other to the error of the command if it
 * also fails without these rows, and otherwise to NULL.
 */
bool rp_unlogged_rows_remove(const RpSchemaLine *line, RpTrialRun run, ErrorData **other);

#endif /* RP_SCHEMA_UNLOGGED_ROWS_H */
