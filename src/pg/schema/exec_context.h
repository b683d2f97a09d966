/*
 * exec_context.h
 *	  The execution context of a command: the role and the settings that it had on its origin.
 */
#ifndef RP_SCHEMA_EXEC_CONTEXT_H
#define RP_SCHEMA_EXEC_CONTEXT_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "storage/lockdefs.h"
#include "utils/timestamp.h"

#include "query/privilege_level.h"
#include "rights/owner.h"

/*
 * Names of the settings that change the meaning of SQL text, except search_path. Expands to a
 * comma-separated list of string literals.
 */
#define RP_MEANING_SETTINGS \
	"standard_conforming_strings", "backslash_quote", "array_nulls", "transform_null_equals", \
		"DateStyle", "IntervalStyle", "TimeZone", "timezone_abbreviations", "extra_float_digits", \
		"bytea_output", "xmloption", "xmlbinary", "lc_monetary"

/*
 * The role, time and settings with which a command ran on its origin. Other nodes run the command
 * with the same ones.
 */
typedef struct RpExecContext
{
	char role[NAMEDATALEN];           /* "": the first superuser of each server */
	RpPrivilegeLevel privilege_level; /* how privileged the role was on the origin */
	TimestampTz began_at;             /* now() of the command */
	Datum settings;                   /* text[]: name, value, name, value ... */
} RpExecContext;

/*
 * Return the settings of this session on which the meaning of a command depends, as a text[] of
 * names and values.
 */
Datum rp_exec_context_settings(Node *statement);

/*
 * Return the OID of the local role named context->role. Raises an ERROR with a hint if the
 * role does not exist, is a predefined role, or is more privileged here than on the origin.
 */
Oid rp_exec_context_role(const RpExecContext *context);

/*
 * Switch to the role and the settings of a command, in order to resolve its names. statement may be
 * NULL, as for rp_exec_context_set(). Pass the result and *before to rp_exec_context_end().
 */
int rp_exec_context_begin(const RpExecContext *context, Node *statement, RpOwner *before);
/* Do the same for a command that has run here, so that its names mean what they did for it. */
int rp_exec_context_resume(Oid role, Datum settings, RpOwner *before);

/* Restore the role and the settings that were in effect before rp_exec_context_begin(). */
void rp_exec_context_end(int level, const RpOwner *before);

/*
 * Lock the table that a command of another node alters, and return its OID. The name is resolved
 * with the command's role and settings. Raises an ERROR if the lock is not available at once, or if
 * the command's role does not own the table.
 */
Oid rp_command_table(Node *statement, const RpExecContext *context, LOCKMODE lock);
/* Find any relation that a command names in this way, and lock it exclusively. */
Oid rp_command_relation(RangeVar *name, const RpExecContext *context);

/*
 * Apply the settings in *context, for the session if for_session is true, and otherwise at the
 * current GUC nesting level. If statement is NULL, applies only the settings that affect the
 * meaning of names and literals. Otherwise also applies the settings that users have invented.
 * Another node has chosen the values, so the process must already run as the
 * command's role.
 */
void rp_exec_context_set(const RpExecContext *context, Node *statement, bool for_session);

/*
 * Parse the text of a command. Applies only the settings that decide what a backslash means, so
 * that a bad value of another one fails where the command runs.
 */
RawStmt *rp_exec_context_parse(const RpExecContext *context, const char *command);

/*
 * Raise an ERROR unless other nodes get `statement` when they parse `text`. settings is a result of
 * rp_exec_context_settings().
 */
void rp_exec_context_check_text(Datum settings, const char *text, const Node *statement);

#endif /* RP_SCHEMA_EXEC_CONTEXT_H */
