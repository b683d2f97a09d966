/*
 * hints.c
 *	  Lets the hints of the server name commands of the program.
 *
 * The server writes its hints for users of SQL, and health() also shows those of other nodes. So
 * the program replaces phrases. A function without a command keeps its name.
 */
#include "postgres_fe.h"

#include "lib/stringinfo.h"

#include "hints.h"

#define HINT_KEY "\"hint\":"

/* The first row that matches counts. */
static const struct
{
	const char *sql;
	const char *words;
} phrases[] = {
	{"replp2p.evict_node() with the name of this node and replp2p.create_invite() on a member that "
	 "you trust, and give the invite to replp2p.rejoin()",
	 "\"replp2p remove --evict --name NODE\" for this node on a member that you trust, and then "
	 "\"replp2p rejoin --via MEMBER\" here"},
	{"replp2p.create_invite() on a member, and give the invite to replp2p.rejoin()",
	 "\"replp2p rejoin --via MEMBER\""},
	{"replp2p.create_invite() on another member, and give the invite to replp2p.rejoin()",
	 "\"replp2p rejoin --via MEMBER\""},
	{"Call replp2p.create_invite() on ", "Use --via with "},
	{"Make a new one with replp2p.create_invite()", "Run the command again"},
	{"Give replp2p.rejoin() an invite of another member", "Run \"replp2p rejoin --via MEMBER\""},
	{"with an invite of another node", "with --via"},
	{"with an invite", "with --via"},
	{"with a new invite", "with --via"},
	{"with a new dsn", "with --peer-dsn"},
	{"copy => 'differences'", "--copy=differences"},
	{"replp2p.create_group()", "\"replp2p init\""},
	{"replp2p.join_group()", "\"replp2p add\""},
	{"join_group()", "\"replp2p add\""},
	{"all replp2p.wait_for_ready()", "ontinue with \"replp2p add\" or \"replp2p rejoin\""},
	{"ait with replp2p.wait_for_ready()", "ait until \"replp2p status\" shows the node as active"},
	{"replp2p.wait_for_ready() has returned", "the node is active"},
	{"replp2p.rejoin()", "\"replp2p rejoin\""},
	{"replp2p.leave_group(), and wait until replp2p.stat_members is empty", "\"replp2p remove\""},
	{"replp2p.leave_group()", "\"replp2p remove\""},
	{"replp2p.leave_group(force => true)", "\"replp2p remove --force\""},
	{"ith force => true", "ith \"replp2p remove --force\""},
	{"replp2p.evict_node()", "\"replp2p remove --evict --name NODE\""},
	{"DROP EXTENSION replp2p and CREATE EXTENSION replp2p", "\"replp2p uninstall\""},
	{"DROP EXTENSION replp2p", "\"replp2p uninstall\""},
	{"replp2p.set_leader()", "\"replp2p leader NODE\""},
	{"replp2p.set_maintenance(false)", "\"replp2p maintenance off\""},
	{"replp2p.set_maintenance()", "\"replp2p maintenance on\""},
	{"replp2p.health()", "\"replp2p health\""},
	{"health()", "\"replp2p health\""},
	{"replp2p.verify()", "\"replp2p verify\""},
	{"a later call of verify()", "a later \"replp2p verify\""},
	{"replp2p.repair()", "\"replp2p repair\""},
	{"replp2p.sync_table()", "\"replp2p repair\""},
};

/* Replace the end of a text, if it has that end. */
static void
end_replace(StringInfo text, const char *end, const char *replacement)
{
	int kept = text->len - (int) strlen(end);

	if (kept < 0 || strcmp(text->data + kept, end) != 0)
		return;
	text->len = kept;
	appendStringInfoString(text, replacement);
}

/* Append the next phrase or character of a hint, and return the rest. */
static const char *
next_append(StringInfo out, const char *hint, bool is_json)
{
	for (size_t i = 0; i < lengthof(phrases); i++)
	{
		if (strncmp(hint, phrases[i].sql, strlen(phrases[i].sql)) != 0)
			continue;
		end_replace(out, "Call ", "Run ");
		end_replace(out, " call ", " run ");
		end_replace(out, " it calls ", " you run ");
		for (const char *c = phrases[i].words; *c != '\0'; c++)
		{
			if (*c == '"' && is_json)
				appendStringInfoChar(out, '\\');
			appendStringInfoChar(out, *c);
		}
		return hint + strlen(phrases[i].sql);
	}
	if (is_json && hint[0] == '\\' && hint[1] != '\0')
		appendStringInfoChar(out, *hint++);
	appendStringInfoChar(out, *hint);
	return hint + 1;
}

char *
hint_translate(const char *hint)
{
	StringInfoData out;

	initStringInfo(&out);
	while (*hint != '\0')
		hint = next_append(&out, hint, false);
	return out.data;
}

char *
hints_translate_json(const char *json)
{
	StringInfoData out;
	const char *value;

	initStringInfo(&out);
	while ((value = strstr(json, HINT_KEY)) != NULL)
	{
		bool is_string;

		value += strlen(HINT_KEY);
		value += strspn(value, " ");
		is_string = *value == '"';
		appendBinaryStringInfo(&out, json, (int) (value + is_string - json));
		json = value + is_string;
		while (is_string && *json != '"' && *json != '\0')
			json = next_append(&out, json, true);
	}
	appendStringInfoString(&out, json);
	return out.data;
}
