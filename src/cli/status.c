/*
 * status.c
 *	  The commands status and top.
 */
#include "postgres_fe.h"

#include <unistd.h>

#include "commands.h"
#include "files.h"
#include "group.h"
#include "output.h"
#include "session.h"

/* The first screen lets the terminal keep its earlier content for scrolling. */
#define NEW_SCREEN "\033[H\033[2J"
#define CLEAR_SCREEN "\033[H\033[J"

/* Below the table: how many nodes may fail, the first findings, and the nodes without an answer. */
static const char notes_sql[] =
	"SELECT upper(left(r, 1)) || substr(r, 2) || '.', '', ''"
	" FROM jsonb_extract_path_text($1, 'redundancy') r WHERE r IS NOT NULL"
	" UNION ALL SELECT format('%s on %s: %s', f ->> 'status', f ->> 'node_name', f ->> 'detail'), "
	"'', ''"
	" FROM jsonb_path_query($1, '$.findings[0 to 3]') f"
	" UNION ALL SELECT format('Could not ask %s: %s', n ->> 'node_name', n ->> 'error'), '', ''"
	" FROM jsonb_path_query($1, '$.nodes[*] ? (@.error != null && @.state != \"unreachable\")') n"
	" UNION ALL SELECT '\"replp2p health\" shows all findings in full, and what to do.', '', ''"
	" WHERE $1 -> 'findings' <> '[]'";

/* Print the last look. Returns NULL, or a malloc'd reason why that is not possible. */
static char *
screen_print(Group *group, const PGresult *look, bool is_live)
{
	char *sql;
	PGresult *nodes;
	PGresult *notes;
	char *failure = NULL;

	if (group_failure(look) != NULL)
		return text_clean(group_failure(look));
	if (options.json)
	{
		char *json = group_hints_translate(group, PQgetvalue(look, 0, 0));

		puts(json);
		free(json);
		return NULL;
	}
	sql = psprintf("SELECT node, state, %s, lag, behind, conflicts, health FROM (%s) nodes",
				   is_live ? "\"write/s\", \"apply/s\", logs" : "role, location", status_sql);
	nodes = group_query(group, sql);
	notes = group_query(group, notes_sql);
	if (!result_is_ok(nodes) || !result_is_ok(notes))
		failure = text_clean(result_message(result_is_ok(nodes) ? notes : nodes));
	else
	{
		table_print(nodes, false);
		findings_print(notes);
	}
	PQclear(nodes);
	PQclear(notes);
	free(sql);
	return failure;
}

static void
silence_report(const char *failure)
{
	fail("Connect to a node that is running. A connection string can name several, as in "
		 "\"host=berlin.example,lisbon.example\".",
		 "%s", failure);
}

int
command_status(void)
{
	Group *group = group_open();
	const char *failure = screen_print(group, group_look(group), false);

	if (failure != NULL)
		silence_report(failure);
	return EXIT_SUCCESS;
}

int
command_top(void)
{
	Group *group = group_open();

	interrupt_hint = NULL;
	setvbuf(stdout, NULL, _IOFBF, 0); /* so that the screen does not flicker */
	for (int64 shown = 1;; shown++)
	{
		const PGresult *look = group_look(group);
		char *failure;

		if (isatty(STDOUT_FILENO) && !options.json)
			fputs(shown == 1 ? NEW_SCREEN : CLEAR_SCREEN, stdout);
		failure = screen_print(group, look, true);
		if (failure != NULL && shown == 1)
			silence_report(failure);
		if (failure != NULL)
			pg_log_warning("no node answers: %s", failure);
		free(failure);
		if (fflush(stdout) != 0 || shown == options.count)
			return EXIT_SUCCESS;
		sleep(options.interval_s);
	}
}
