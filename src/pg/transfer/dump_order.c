/*
 * dump_order.c
 *	  Makes the output of pg_dump independent of the order of its objects.
 *
 * pg_dump sorts objects by their dependencies, including those of objects that it omits. So any
 * role can change the order, by a temporary function whose argument has the type of a table. A join
 * must not take that for a change of the schema. The same holds for the order of
 * the privileges on an object: it is the order in which their commands have succeeded on a node.
 *
 * Called by join/worker/copy.c.
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "nodes/pg_list.h"
#include "parser/scanner.h"

#include "support/texts.h"
#include "transfer/dump_order.h"

/* pg_dump writes this line only if the table before has another access method. */
#define METHOD "SET default_table_access_method = "

static bool
begins_with(const char *line, const char *start)
{
	return strncmp(line, start, strlen(start)) == 0;
}

/* Return whether the text of an object creates a relation with the default access method. */
static bool
has_method(const char *object)
{
	return strstr(object, "; Type: MATERIALIZED VIEW; ") != NULL ||
		   (strstr(object, "; Type: TABLE; ") != NULL && strstr(object, "\nPARTITION BY ") == NULL);
}

/* A line of GRANT or REVOKE, and the line that names its grantor, or "". */
typedef struct Privilege
{
	const char *grantor;
	const char *line;
} Privilege;

static int
privileges_compare(const ListCell *a, const ListCell *b)
{
	const Privilege *first = lfirst(a);
	const Privilege *second = lfirst(b);
	int order = first->grantor == second->grantor ? 0 : strcmp(first->grantor, second->grantor);

	return order != 0 ? order : strcmp(first->line, second->line);
}

/* Return the text of an object, with its privileges sorted. Modifies `object`. */
static char *
object_text(char *object, const char *method)
{
	char *rest;
	const char *name = pnstrdup(object, strcspn(object, "\n"));
	const char *grantor = "";
	List *privileges = NIL;
	StringInfoData text;
	ListCell *cell;

	if (strstr(name, " ACL; Schema: ") == NULL)
		return psprintf("%s%s", object, has_method(object) ? method : "");
	for (char *line = strtok_r(object + strlen(name), "\n", &rest); line != NULL;
		 line = strtok_r(NULL, "\n", &rest))
	{
		if (begins_with(line, "SET SESSION AUTHORIZATION "))
			grantor = line;
		else if (begins_with(line, "RESET SESSION AUTHORIZATION"))
			grantor = "";
		else
		{
			Privilege *privilege = palloc(sizeof(Privilege));

			*privilege = (Privilege) {grantor, line};
			privileges = lappend(privileges, privilege);
		}
	}
	list_sort(privileges, privileges_compare);
	initStringInfo(&text);
	appendStringInfo(&text, "%s\n", name);
	grantor = "";
	foreach(cell, privileges)
	{
		const Privilege *privilege = lfirst(cell);

		if (privilege->grantor != grantor && strcmp(privilege->grantor, grantor) != 0)
			appendStringInfo(&text, "%s\n", privilege->grantor);
		grantor = privilege->grantor;
		appendStringInfo(&text, "%s\n", privilege->line);
	}
	return text.data;
}

/*
 * Return a script in which each line that continues a string or a quoted name begins with "|". So
 * no text of a user can look like a line of pg_dump.
 */
static char *
continuations_mark(const char *script)
{
	StringInfo marked = makeStringInfo();
	core_yy_extra_type extra;
	core_yyscan_t scanner = scanner_init(script, &extra, &ScanKeywords, ScanKeywordTokens);
	core_YYSTYPE value;
	int copied = 0;
	int at;

	while (core_yylex(&value, &at, scanner) != 0)
	{
		CHECK_FOR_INTERRUPTS();
		/* the scanner ends the present token with a zero byte */
		for (; extra.scanbuf[at] != '\0'; at++)
		{
			if (script[at] != '\n')
				continue;
			appendBinaryStringInfo(marked, script + copied, at + 1 - copied);
			appendStringInfoChar(marked, '|');
			copied = at + 1;
		}
	}
	scanner_finish(scanner);
	appendStringInfoString(marked, script + copied);
	return marked->data;
}

char *
rp_dump_sorted(const char *script)
{
	StringInfo sorted = makeStringInfo();
	StringInfo object = sorted; /* the lines before the first object stay first */
	const char *method = "";
	const char *next_method = "";
	List *objects = NIL;
	ListCell *cell;

	for (const char *line = continuations_mark(script);; line += line[0] == '\n')
	{
		int length = (int) strcspn(line, "\n");

		CHECK_FOR_INTERRUPTS();
		if (*line == '\0' || begins_with(line, RP_DUMP_OBJECT) || begins_with(line, RP_DUMP_END))
		{
			if (object != sorted)
				objects = lappend(objects, object_text(object->data, method));
			else
				object = makeStringInfo();
			resetStringInfo(object);
			method = next_method;
		}
		if (*line == '\0')
			break;
		if (begins_with(line, METHOD))
			next_method = psprintf("%.*s\n", length, line);
		else if ((int) strspn(line, " ") < length && !begins_with(line, "--\n"))
			appendStringInfo(object, "%.*s\n", length, line);
		line += length;
	}
	list_sort(objects, rp_texts_compare);
	foreach(cell, objects)
		appendStringInfoString(sorted, lfirst(cell));
	list_free_deep(objects);
	return sorted->data;
}
