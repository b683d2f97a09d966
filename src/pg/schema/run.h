/*
 * run.h
 *	  Runs a command that another node has sent, as the role that ran it there.
 */
#ifndef RP_SCHEMA_RUN_H
#define RP_SCHEMA_RUN_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "storage/lockdefs.h"
#include "utils/timestamp.h"

#include "support/owner.h"
#include "support/role_power.h"

/*
 * Settings besides search_path that change what the text of a command or statement means, as a
 * comma-separated list of names.
 */
#define RP_MEANING_SETTINGS \
	"standard_conforming_strings", "backslash_quote", "array_nulls", "transform_null_equals", \
		"DateStyle", "IntervalStyle", "TimeZone", "timezone_abbreviations", "extra_float_digits", \
		"bytea_output", "xmloption", "xmlbinary"

/* The circumstances of a command on which its meaning depends. */
typedef struct RpCircumstances
{
	char role[NAMEDATALEN];
	RpPower power;        /* of the role, on the node that ran the command */
	TimestampTz began_at; /* now() of the command */
	Datum settings;       /* text[]: name, value, name, value ... */
} RpCircumstances;

/* The command that rp_command_run() is running, or NULL. */
extern const Node *rp_command_running;

/*
 * Return the settings of this session that the command's meaning depends on, as text[]. text: from
 * which the statement was parsed; NULL if we write the text.
 */
Datum rp_circumstances_settings(Node *statement, const char *text);
/* Return the role of that name; ERROR with a hint if it does not exist, or may not be used. */
Oid rp_circumstances_role(const RpCircumstances *circumstances);
/*
 * Run a command in the current transaction under these circumstances. text is the text that raw was
 * parsed from. CREATE INDEX CONCURRENTLY and CREATE MATERIALIZED VIEW only enter their object into
 * the catalog; for these, return the index or view that must be filled later. Otherwise return
 * InvalidOid.
 */
Oid rp_command_run(const char *text, RawStmt *raw, const RpCircumstances *circumstances);

/*
 * Assume the role and the settings of a command, in order to resolve its names. Pass the result and
 * *before to rp_circumstances_end().
 */
int rp_circumstances_begin(const RpCircumstances *circumstances, Node *statement, RpOwner *before);
void rp_circumstances_end(int level, const RpOwner *before);

/*
 * Lock the table that a command of another node alters, without waiting, and return it. The name is
 * resolved with the command's role and settings. ERROR unless the table belongs to the command's
 * role.
 */
Oid rp_command_table(Node *statement, const RpCircumstances *circumstances, LOCKMODE lock);

/*
 * Set the settings of a command, at the current GUC nesting level or for the session. If statement
 * is NULL, set only those that affect the meaning of names and literals. Otherwise also set those
 * whose current value the command stores. Another node has chosen the values, so the process must
 * already run as the command's role.
 */
void rp_circumstances_set(const RpCircumstances *circumstances, Node *statement, bool for_session);

#endif /* RP_SCHEMA_RUN_H */
