/*
 * stale_names.h
 *	  Names that still denote a former object here, because a command has failed.
 */
#ifndef RP_SCHEMA_STALE_NAMES_H
#define RP_SCHEMA_STALE_NAMES_H

#include "postgres.h"

#include "schema/line.h"
#include "schema/touched.h"

/*
 * Raise an ERROR if the command in `line` uses an object for which an earlier command has failed
 * here. Call this after running the command. touched is the result of
 * rp_schema_line_run().
 */
void rp_failed_objects_check(const RpSchemaLine *line, const RpTouched *touched);

#endif /* RP_SCHEMA_STALE_NAMES_H */
