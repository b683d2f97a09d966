/*
 * expression_text.c
 *	  Reduces the text of a definition to what stays the same when it is dumped and restored.
 *
 * A join restores a dump, and the server does not read back exactly what it has written:
 *
 *	  a cast moves into an array		 so the types of casts count, but not their positions
 *	  a literal gets the type text		 so that type does not count
 *	  AND within AND merges, as OR does	 so these parentheses do not count
 *	  columns of a UNION get names		 so names after AS do not count
 *	  a row gets the columns that its	 so the type of NULL does not count, nor do the names of the
 *	  type has gained since				 columns of a function in FROM
 *
 * Called by objects.c, schema/relation_definition.c and join/differences/same_schema.c.
 */
#include "postgres.h"

#include <ctype.h>

#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "nodes/pg_list.h"

#include "schema/facts/expression_text.h"

typedef struct Reduced
{
	StringInfoData text;
	List *types; /* char *, of the casts */
} Reduced;

static const char *group_reduce(Reduced *reduced, const char *text);
static const char *group_end(const char *text, char *junction);
static void type_add(Reduced *reduced, const char *name, const char *end);
static const char *quoted_end(const char *text);
static const char *name_end(const char *text, bool is_type);

static int
types_compare(const ListCell *a, const ListCell *b)
{
	return strcmp(lfirst(a), lfirst(b));
}

char *
rp_expression_reduce(const char *text)
{
	Reduced reduced = {.types = NIL};
	const char *last = "";
	ListCell *cell;

	initStringInfo(&reduced.text);
	text = rp_names_reduce(text);
	while (*(text = group_reduce(&reduced, text)) != '\0')
		text++;
	list_sort(reduced.types, types_compare);
	foreach(cell, reduced.types)
	{
		if (strcmp(lfirst(cell), last) != 0)
			appendStringInfo(&reduced.text, "::%s", (char *) lfirst(cell));
		last = lfirst(cell);
	}
	return reduced.text.data;
}

char *
rp_names_reduce(const char *text)
{
	static const char letters[] = "abcdefghijklmnopqrstuvwxyz0123456789_";
	static const char catalog[] = "pg_catalog";
	char *reduced = palloc(strlen(text) + 1);
	char *out = reduced;

	while (*text != '\0')
	{
		const char *end = text + Max(strspn(text, letters), 1);
		size_t length;

		if (*text == '\'' || *text == '"')
		{
			for (end = text; *end == *text;)
				end = quoted_end(end);
		}
		length = end - text;
		if (*text == '"' && strspn(text + 1, letters) + 2 == length &&
			!isdigit((unsigned char) text[1]))
		{
			text++;
			length -= 2;
		}
		if (*end == '.' && length == strlen(catalog) && strncmp(text, catalog, length) == 0)
			end++;
		else
			out = (char *) memcpy(out, text, length) + length;
		text = end;
	}
	*out = '\0';
	return reduced;
}

/*
 * Reduce what is in parentheses, and return what follows. junction: see group_end(), for the
 * enclosing text.
 */
static const char *
parentheses_reduce(Reduced *reduced, const char *text, char junction)
{
	char inner;
	const char *end = group_end(text + 1, &inner);
	bool count = strncmp(end, ")::", 3) != 0 && (junction == '\0' || inner != junction);

	appendStringInfoString(&reduced->text, count ? "(" : "");
	end = group_reduce(reduced, text + 1);
	appendStringInfoString(&reduced->text, count ? ")" : "");
	return *end == ')' ? end + 1 : end;
}

/* After a call of a function: reduce " alias(column, ...)" to the alias. Return what follows. */
static const char *
alias_reduce(Reduced *reduced, const char *text)
{
	static const char numbered[] = " WITH ORDINALITY";
	const char *blank =
		text + (strncmp(text, numbered, strlen(numbered)) == 0 ? strlen(numbered) : 0);
	const char *list = *blank == ' ' ? name_end(blank + 1, false) : blank;
	const char *end;

	if (list <= blank + 1 || *list != '(')
		return text;
	end = name_end(list + 1, false);
	while (strncmp(end, ", ", 2) == 0)
		end = name_end(end + 2, false);
	if (*end != ')')
		return text;
	appendBinaryStringInfo(&reduced->text, text, (int) (list - text));
	return end + 1;
}

/* Reduce a text up to its closing parenthesis or its end, and return that place. */
static const char *
group_reduce(Reduced *reduced, const char *text)
{
	bool follows_name = false;
	char junction;

	check_stack_depth();
	CHECK_FOR_INTERRUPTS();
	(void) group_end(text, &junction);
	while (*text != '\0' && *text != ')')
	{
		const char *end = *text == '\'' || *text == '"' ? quoted_end(text) : text + 1;

		if (strncmp(text, "::", 2) == 0)
			type_add(reduced, text + 2, end = name_end(text + 2, true));
		else if (strncmp(text, ", NULL::", 8) == 0)
		{
			appendStringInfoString(&reduced->text, ",NULL");
			end = name_end(text + 8, true);
		}
		else if (strncmp(text, " AS ", 4) == 0)
			end = name_end(text + 4, false);
		else if (*text == '(')
		{
			end = parentheses_reduce(reduced, text, junction);
			end = follows_name ? alias_reduce(reduced, end) : end;
		}
		else if (*text != ' ' && *text != '\n')
			appendBinaryStringInfo(&reduced->text, text, (int) (end - text));
		follows_name = *text == '"' || (end == text + 1 && name_end(text, false) > text);
		text = end;
	}
	return text;
}

/*
 * Return where group_reduce() would stop. *junction: 'A' if AND joins the parts of the text, 'O'
 * for OR, else '\0'.
 */
static const char *
group_end(const char *text, char *junction)
{
	int depth = 0;

	*junction = '\0';
	while (*text != '\0' && (*text != ')' || depth > 0))
	{
		depth += (*text == '(') - (*text == ')');
		if (depth == 0 && (strncmp(text, " AND ", 5) == 0 || strncmp(text, " OR ", 4) == 0))
			*junction = text[1];
		text = *text == '\'' || *text == '"' ? quoted_end(text) : text + 1;
	}
	return text;
}

/* Note the type of a cast, or that of the elements of an array. */
static void
type_add(Reduced *reduced, const char *name, const char *end)
{
	char *type = pnstrdup(name, end - name - (strncmp(end - 2, "[]", 2) == 0 ? 2 : 0));

	if (strcmp(type, "text") != 0 && strcmp(type, "unknown") != 0)
		reduced->types = lappend(reduced->types, type);
}

/* Return where a string or a quoted name ends. A doubled quote looks like two of them in a row. */
static const char *
quoted_end(const char *text)
{
	const char *closing = strchr(text + 1, *text);

	return closing != NULL ? closing + 1 : text + strlen(text);
}

/* Return where a name ends. The server writes key words in upper case, except in names of types. */
static const char *
name_end(const char *text, bool is_type)
{
	for (;;)
	{
		size_t length = strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789_.");

		if (*text == '"')
			length = quoted_end(text) - text;
		else if (is_type && *text == '(' && text[1 + strspn(text + 1, "0123456789,")] == ')')
			length = 2 + strspn(text + 1, "0123456789,");
		else if (is_type && strncmp(text, "[]", 2) == 0)
			length = 2;
		else if (is_type && *text == ' ' && islower((unsigned char) text[1]))
			length = 1;
		if (length == 0)
			return text;
		text += length;
	}
}
