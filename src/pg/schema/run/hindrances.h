/*
 * hindrances.h
 *	  Names what only this node has, and what prevents a schema change of another node.
 */
#ifndef RP_SCHEMA_RUN_HINDRANCES_H
#define RP_SCHEMA_RUN_HINDRANCES_H

#include "postgres.h"

#include "schema/entry.h"

/* What has made a command fail. */
typedef enum RpHindranceKind
{
	RP_HINDRANCE_NONE = 0,
	RP_HINDRANCE_TEMPORARY, /* temporary objects */
	RP_HINDRANCE_ROWS,      /* rows of an unlogged table */
	RP_HINDRANCE_MAYBE_ROWS /* the same, perhaps: the error names no table */
} RpHindranceKind;

typedef struct RpHindrance
{
	RpHindranceKind kind;
	List *sessions; /* the PIDs (int) of the sessions that have the temporary objects */
	char *hint;     /* names the session or table, and ends with a command that clears the way */
} RpHindrance;

/*
 * Remember the current error of the command in `entry`, and which objects the command has locked.
 * Call this in PG_CATCH, before the abort releases the locks.
 */
void rp_hindrance_note(const RpSchemaEntry *entry);

/*
 * Return what has caused the error of a command, in CurrentMemoryContext. Call this in a
 * transaction, after the command was rolled back. Waits for no lock on a table.
 */
RpHindrance rp_hindrance_find(const ErrorData *error);

/* Return a hint that tells an administrator what to do about the error of a schema change. */
const char *rp_command_hint(const ErrorData *error);

#endif /* RP_SCHEMA_RUN_HINDRANCES_H */
