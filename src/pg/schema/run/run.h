/*
 * run.h
 *	  Runs a command that another node has sent, as the role that ran it there.
 */
#ifndef RP_SCHEMA_RUN_RUN_H
#define RP_SCHEMA_RUN_RUN_H

#include "postgres.h"

#include "schema/entry.h"
#include "schema/touched.h"

/* The command that rp_schema_entry_run() is running, or NULL. */
extern const Node *rp_command_running;

/*
 * Run the command in `entry` in the current transaction, and record in *touched which objects it
 * touches. Raises an ERROR if the command replaces a function or view that has a different owner
 * here than on the origin, or if its names denote other objects.
 */
void rp_schema_entry_run(RpSchemaEntry *entry, RpTouched *touched);

/*
 * Return whether this node already has the result of the command in `entry`. Each object that the
 * command created, dropped or renamed must be defined here as it was on the origin after the
 * command. Returns false if the origin sent no definitions.
 */
bool rp_schema_entry_has_result(const RpSchemaEntry *entry);

/*
 * Run the command in `entry` by calling run(arg). If this node already has the result of the
 * command, an ERROR is ignored: somebody has made the change by hand, and the command counts as
 * done.
 */
void rp_schema_entry_ensure_done(RpSchemaEntry *entry, void (*run)(void *arg), void *arg);

#endif /* RP_SCHEMA_RUN_RUN_H */
