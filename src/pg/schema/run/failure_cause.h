/*
 * failure_cause.h
 *	  Names what only this node has, and what prevents a schema change of another node.
 */
#ifndef RP_SCHEMA_RUN_FAILURE_CAUSE_H
#define RP_SCHEMA_RUN_FAILURE_CAUSE_H

#include "postgres.h"

#include "schema/entry.h"

/* What has made a command fail. */
typedef enum RpFailureCauseKind
{
	RP_CAUSE_NONE = 0,
	RP_CAUSE_TEMPORARY, /* temporary objects */
	RP_CAUSE_ROWS,      /* rows of an unlogged table */
	RP_CAUSE_MAYBE_ROWS /* the same, perhaps: the error names no table */
} RpFailureCauseKind;

typedef struct RpFailureCause
{
	RpFailureCauseKind kind;
	List *sessions; /* the PIDs (int) of the sessions that have the temporary objects */
	char *hint;     /* names the session or table, and ends with a command that clears the way */
} RpFailureCause;

/*
 * Remember the current error of the command in `entry`, and which objects the command has locked.
 * Call this in PG_CATCH, before the abort releases the locks.
 */
void rp_failure_cause_note(const RpSchemaEntry *entry);

/*
 * Return what has caused the error of a command, in CurrentMemoryContext. Call this in a
 * transaction, after the command was rolled back. Waits for no lock on a table.
 */
RpFailureCause rp_failure_cause_find(const ErrorData *error);

/* Return a hint that tells an administrator what to do about the error of a schema change. */
const char *rp_command_hint(const ErrorData *error);

#endif /* RP_SCHEMA_RUN_FAILURE_CAUSE_H */
