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
 * Return the commands that have failed here, in their order, as a list of RpSchemaLine *. If
 * `subject` is not NULL, return only those that concern the object of that name.
 */
List *rp_failed_lines(const char *subject);

/* Return the first failed command that drops or renames the role of this name, or NULL. */
const Node *rp_failed_role_change(const char *name);

/*
 * Raise an ERROR if the command in `line` gives something to a role, or runs as one, whose name
 * still denotes a former role here. Call this before the command runs.
 */
void rp_failed_roles_check(const RpSchemaLine *line);

/*
 * Raise an ERROR if the command in `line` uses an object for which an earlier command has failed
 * here. Call this after running the command. touched is the result of
 * rp_schema_line_run().
 */
void rp_failed_objects_check(const RpSchemaLine *line, const RpTouched *touched);

#endif /* RP_SCHEMA_STALE_NAMES_H */
