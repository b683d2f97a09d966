/*
 * literals.c
 *	  Finds out how the string constants of a command were read.
 *
 * A command can be parsed long before it runs: together with the other commands of a query string,
 * or when it is prepared, or when a function is compiled. standard_conforming_strings can change in
 * between. Other nodes would then read a different command from the same text. So the text is
 * parsed again with both values, and the result is compared with the command that runs.
 *
 * Called by run.c and publish.c.
 */
#include "postgres.h"

#include "parser/analyze.h"
#include "parser/parser.h"
#include "utils/guc.h"

#include "schema/command.h"
#include "schema/literals.h"
#include "support/attempt.h"
#include "support/compat.h"
#include "support/owner.h"
#include "support/pinned_settings.h"

/* One way to read a text. */
typedef struct Reading
{
	const char *text;
	const Node *statement;
	bool is_standard;
	bool is_equal; /* to statement */
} Reading;

/* Callback of rp_attempt(). */
static void
reading_try(void *arg)
{
	Reading *reading = arg;
	int level = NewGUCNestLevel();
	RawStmt *raw;

	rp_setting_lend("standard_conforming_strings", reading->is_standard ? "on" : "off");
	rp_setting_lend("backslash_quote", "on");
	/* the client was already warned */
	rp_setting_lend("client_min_messages", "error");
	if (RP_WARNS_OF_ESCAPES)
		rp_setting_lend("escape_string_warning", "off");
	raw = rp_command_parse(reading->text);
	AtEOXact_GUC(false, level);
	/* the query of a materialized view is analyzed already */
	reading->is_equal =
		equal(reading->statement,
			  !IsA(raw->stmt, CreateTableAsStmt)
				  ? raw->stmt
				  : parse_analyze_fixedparams(raw, reading->text, NULL, 0, NULL)->utilityStmt);
}

/* Return whether a text means the statement if it is read in this way. */
static bool
reading_fits(const char *text, const Node *statement, bool is_standard)
{
	Reading reading = {text, statement, is_standard};

	return rp_attempt(reading_try, &reading) && reading.is_equal;
}

bool
rp_literals_were_standard(const char *text, const Node *statement)
{
	bool now = strcmp(GetConfigOption("standard_conforming_strings", false, false), "on") == 0;

	/* the setting concerns backslashes, and U&'...' */
	if (strchr(text, '\\') == NULL && strstr(text, "&'") == NULL)
		return now;
	return !reading_fits(text, statement, now) && reading_fits(text, statement, !now) ? !now : now;
}

/* Only the query of a materialized view is analyzed before its command runs, and sent as text. */
void
rp_literals_check_cached(const char *text, const Node *statement)
{
	if (IsA(statement, CreateTableAsStmt) &&
		((const CreateTableAsStmt *) statement)->objtype == OBJECT_MATVIEW &&
		!reading_fits(text, statement, rp_literals_were_standard(text, statement)))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate a command that other nodes would read differently"),
				errdetail(
					"The command was prepared earlier, and its text has another meaning now."),
				errhint("Run DISCARD PLANS, and then the command again."));
}
