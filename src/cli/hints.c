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

#include "lib/stringinfo.h"

#include "finding_hints.h"
#include "hints.h"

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

/* Append a text of the program, with its quotes escaped if `out` is JSON. */
static void
text_append(StringInfo out, const char *text, bool is_json)
{
	for (const char *c = text; *c != '\0'; c++)
	{
		if (*c == '"' && is_json)
			appendStringInfoChar(out, '\\');
		appendStringInfoChar(out, *c);
	}
}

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

/* Append a hint of the server, with commands in place of SQL. In JSON, it is escaped already. */
static void
server_hint_append(StringInfo out, const char *hint, bool is_json)
{
	for (const char *rest = hint; *rest != '\0';)
	{
		const SqlName *command = command_find(rest);

		if (command != NULL)
		{
			text_append(out, command->text, is_json);
			rest += strlen(command->sql);
			continue;
		}
		if (is_json && rest[0] == '\\' && rest[1] != '\0')
			appendStringInfoChar(out, *rest++);
		appendStringInfoChar(out, *rest++);
	}
	for (size_t i = 0; i < lengthof(notes); i++)
	{
		if (strstr(hint, notes[i].sql) != NULL)
			text_append(out, notes[i].text, is_json);
	}
}

char *
hint_translate(const char *hint)
{
	StringInfoData out;

	initStringInfo(&out);
	server_hint_append(&out, hint, false);
	return out.data;
}

/* Return the closing quote of the JSON string that begins at `quote`. The server has written it. */
static const char *
string_end(const char *quote)
{
	const char *c = quote + 1;

	while (*c != '"')
		c += *c == '\\' ? 2 : 1;
	return c;
}

/* Return the value of a key of a JSON object, or "null". The search ends at an inner object. */
static const char *
value_find(const char *object, const char *key)
{
	for (const char *c = object + 1; *(c += strcspn(c, "\"{}")) == '"'; c = string_end(c) + 1)
	{
		const char *end = string_end(c);

		if (end[1] == ':' && end - c - 1 == strlen(key) && strncmp(c + 1, key, strlen(key)) == 0)
			return end + 2 + strspn(end + 2, " ");
	}
	return "null";
}

/*
 * Append the words that say where a hint applies. Quotes in the name are doubled, as in health().
 */
static void
node_append(StringInfo out, const char *name)
{
	const char *end = string_end(name);

	text_append(out, "On node \"", true);
	for (const char *c = name + 1; c < end; c++)
	{
		if (*c == '"')
			appendStringInfoString(out, "\"\\");
		appendStringInfoChar(out, *c);
	}
	text_append(out, "\": ", true);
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

/* Append a hint of the program to JSON, with the node that the server's hint names. */
static void
own_hint_append(StringInfo out, const char *text, const char *server_hint)
{
	char *name = evicted_name(server_hint);
	const char *mark;

	while (name != NULL && (mark = strstr(text, "NODE")) != NULL)
	{
		char *before = pnstrdup(text, mark - text);

		text_append(out, before, true);
		appendStringInfoString(out, name);
		free(before);
		text = mark + strlen("NODE");
	}
	text_append(out, text, true);
	free(name);
}

/* Append the hint for a row of health(), without quotes. `hint` is the row's own JSON string. */
static void
row_hint_append(StringInfo out, const char *row, const char *hint)
{
	const FindingHint *ours = finding_hint(strtol(value_find(row, "hint_code"), NULL, 10));
	const char *node_name = value_find(row, "node_name");
	bool is_of_other_node = *value_find(row, "heard") == '"' && *node_name == '"';
	char *text = pnstrdup(hint + 1, string_end(hint) - hint - 1);

	if (ours != NULL && is_of_other_node && !ours->is_about_absence)
		node_append(out, node_name);
	if (ours != NULL)
		own_hint_append(out, ours->text, text);
	else
		server_hint_append(out, text, true);
	free(text);
}

char *
hints_translate_json(const char *json)
{
	StringInfoData out;
	const char *copied = json; /* `out` has all before this */

	initStringInfo(&out);
	for (const char *c = json; *(c += strcspn(c, "\"{")) != '\0'; c++)
	{
		const char *hint;

		if (*c == '"')
			c = string_end(c);
		else if (*(hint = value_find(c, "hint")) == '"')
		{
			appendBinaryStringInfo(&out, copied, (int) (hint + 1 - copied));
			row_hint_append(&out, c, hint);
			copied = string_end(hint);
		}
	}
	appendStringInfoString(&out, copied);
	return out.data;
}
