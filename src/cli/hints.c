/*
 * hints.c
 *	  Hints that name commands of the program, in place of the server's hints for users of SQL.
 *
 * For a row of health(), the column hint_code chooses the hint (finding_hints.c). An error has no
 * such code, because many errors share one SQLSTATE. Nor has a finding with a special hint.
 * For these, the program shows the server's hint, and replaces only
 * names of the SQL interface:
 *
 *	  See replp2p.health().    ->    See "replp2p health".
 *
 * Released names do not change, so the server may reword any hint.
 */
#include "postgres_fe.h"

#include "fe_utils/string_utils.h"
#include "lib/stringinfo.h"

#include "finding_hints.h"
#include "hints.h"

/* The third column says where a hint applies. Quotes in the name are doubled, as in health(). */
const char hints_read_sql[] =
	"SELECT f ->> 'hint', f ->> 'hint_code', CASE WHEN f ->> 'heard' IS NOT NULL THEN"
	" 'On node \"' || replace(f ->> 'node_name', '\"', '\"\"') || '\": ' END"
	" FROM jsonb_array_elements($1::jsonb -> 'findings') f";

enum
{
	COLUMN_HINT,
	COLUMN_CODE,
	COLUMN_WHERE
};

const char hints_write_sql[] =
	"SELECT $1::jsonb || jsonb_build_object('findings', ARRAY("
	" SELECT CASE WHEN f ->> 'hint' IS NULL THEN f ELSE f || jsonb_build_object('hint', hint) END"
	" FROM ROWS FROM (jsonb_array_elements($1::jsonb -> 'findings'), unnest($2::text[]))"
	" r (f, hint)))";

typedef struct SqlName
{
	const char *sql;
	const char *text;
} SqlName;

/* SQL, and the command or option that does the same. The first row that matches counts. */
static const SqlName commands[] = {
	{"replp2p.create_group()", "\"replp2p init\""},
	{"replp2p.join_group()", "\"replp2p add\""},
	{"join_group()", "\"replp2p add\""},
	{"copy => 'differences'", "--copy=differences"},
	{"replp2p.rejoin()", "\"replp2p rejoin\""},
	{"replp2p.leave_group()", "\"replp2p remove\""},
	{"replp2p.leave_group(force => true)", "\"replp2p remove --force\""},
	{"force => true", "\"replp2p remove --force\""},
	{"replp2p.evict_node()", "\"replp2p remove --evict --name NODE\""},
	{"DROP EXTENSION replp2p and CREATE EXTENSION replp2p", "\"replp2p uninstall\""},
	{"DROP EXTENSION replp2p", "\"replp2p uninstall\""},
	{"replp2p.set_leader()", "\"replp2p leader NODE\""},
	{"replp2p.set_maintenance(false)", "\"replp2p maintenance off\""},
	{"replp2p.set_maintenance()", "\"replp2p maintenance on\""},
	{"replp2p.health()", "\"replp2p health\""},
	{"health()", "\"replp2p health\""},
	{"replp2p.verify()", "\"replp2p verify\""},
	{"replp2p.repair()", "\"replp2p repair\""},
	{"replp2p.sync_table()", "\"replp2p repair\""},
};

/* Functions and arguments without a command of their own, and a sentence that follows the hint. */
static const SqlName notes[] = {
	{"invite", " With --via MEMBER, \"replp2p add\" and \"replp2p rejoin\" create the invite."},
	{"wait_for_ready()",
	 " \"replp2p add\" and \"replp2p rejoin\" also continue a join, and wait for "
	 "it. \"replp2p status\" shows whether a node is active."},
};

/* Return the row of `commands` with whose SQL a text begins, or NULL. */
static const SqlName *
command_find(const char *text)
{
	for (size_t i = 0; i < lengthof(commands); i++)
	{
		if (strncmp(text, commands[i].sql, strlen(commands[i].sql)) == 0)
			return &commands[i];
	}
	return NULL;
}

char *
hint_translate(const char *hint)
{
	StringInfoData out;

	initStringInfo(&out);
	for (const char *rest = hint; *rest != '\0';)
	{
		const SqlName *command = command_find(rest);

		if (command != nullptr)
			appendStringInfoString(&out, command->text);
		else
			appendStringInfoChar(&out, *rest);
		rest += command != nullptr ? strlen(command->sql) : 1;
	}
	for (size_t i = 0; i < lengthof(notes); i++)
	{
		if (strstr(hint, notes[i].sql) != nullptr)
			appendStringInfoString(&out, notes[i].text);
	}
	return out.data;
}

/*
 * Return the malloc'd name in the call of evict_node() that a hint of the server has, or NULL. The
 * name becomes part of a command. So it is NULL, too, if a shell would give the name a meaning.
 */
static char *
evicted_name(const char *hint)
{
	static const char call[] = "replp2p.evict_node('";
	static const char harmless[] =
		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-";
	const char *name = strstr(hint, call);
	size_t length;

	/* a second call is part of a name */
	if (name == NULL || strstr(name + 1, call) != NULL)
		return NULL;
	name += strlen(call);
	length = strspn(name, harmless);
	return length > 0 && strncmp(name + length, "')", 2) == 0 ? pnstrdup(name, length) : NULL;
}

/* Append a hint of the program, with the node that the server's hint names. */
static void
own_hint_append(StringInfo out, const char *text, const char *server_hint)
{
	char *name = evicted_name(server_hint);
	const char *mark;

	while (name != nullptr && (mark = strstr(text, "NODE")) != nullptr)
	{
		appendStringInfo(out, "%.*s%s", (int) (mark - text), text, name);
		text = mark + strlen("NODE");
	}
	appendStringInfoString(out, text);
	free(name);
}

/* Return the malloc'd hint for a row of hints_read_sql. */
static char *
finding_translate(const PGresult *findings, int row)
{
	const char *hint = PQgetvalue(findings, row, COLUMN_HINT);
	const FindingHint *ours =
		finding_hint(strtol(PQgetvalue(findings, row, COLUMN_CODE), nullptr, 10));
	StringInfoData out;

	if (ours == nullptr)
		return hint_translate(hint);
	initStringInfo(&out);
	if (!ours->is_about_absence)
		appendStringInfoString(&out, PQgetvalue(findings, row, COLUMN_WHERE));
	own_hint_append(&out, ours->text, hint);
	return out.data;
}

char *
hints_translate(const PGresult *findings)
{
	PQExpBufferData array;

	initPQExpBuffer(&array);
	appendPQExpBufferChar(&array, '{');
	for (int row = 0; row < PQntuples(findings); row++)
	{
		char *hint = finding_translate(findings, row);

		appendPGArray(&array, hint);
		free(hint);
	}
	appendPQExpBufferChar(&array, '}');
	return array.data;
}
