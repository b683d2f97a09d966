/*
 * same_schema.c
 *	  Compares the schema of this database with that of the sponsor.
 *
 * The sponsor can have an older major version, and either database can come from pg_upgrade. Then
 * their dumps differ in many ways. So both nodes read facts from their catalogs instead
 * (schema/facts/objects.c), and two rules make these independent of the version:
 *
 * - A catalog column counts only if both servers have it.
 * - If two pieces of SQL differ, this server parses and prints both (reprint.c).
 *
 * No row of a user's table is read.
 *
 * Called by differences.c and replace_objects.c.
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/memutils.h"

#include "join/differences/reprint.h"
#include "join/differences/same_schema.h"
#include "join/schema/domains.h"
#include "join/write.h"
#include "schema/facts/catalog_row.h"
#include "schema/facts/expression_text.h"
#include "support/scratch.h"
#include "support/texts.h"
#include "transfer/list_columns.h"

#define MAX_DIFFERENCES 3 /* objects that an error names */
#define MAX_SHOWN 120     /* bytes of a value in an error */

typedef struct Comparison
{
	const List *columns_here; /* the names of all catalog columns, sorted */
	const List *columns_there;
	int limit;         /* of `differences` */
	List *differences; /* RpDifferingObject * */
	StringInfo report; /* about the present object */
} Comparison;

static void objects_compare(Comparison *comparison, const List *here, const RpJoinRows *there);
static bool object_differs(const Comparison *comparison, const RpSchemaObject *object,
						   const List *there);
static List *facts_except(const Comparison *comparison, const List *facts, const List *others);
static const char *fact_find(const List *facts, const char *like);
static void values_report(StringInfo report, const char *name, const char *ours,
						  const char *theirs);

const char *
rp_join_schema_difference(RpJoin *join, const RpJoinRows *there)
{
	const List *differences = rp_join_schema_differences(join, there, MAX_DIFFERENCES);
	StringInfo report = makeStringInfo();
	const ListCell *cell;

	foreach(cell, differences)
		appendStringInfo(report, " %s", ((RpDifferingObject *) lfirst(cell))->sentence);
	return report->len > 0 ? report->data + 1 : NULL;
}

List *
rp_join_schema_differences(RpJoin *join, const RpJoinRows *there, int limit)
{
	Comparison comparison = {.limit = limit};
	const List *here;

	MemoryContextSwitchTo(join->memory);
	comparison.report = makeStringInfo();
	rp_join_write_begin(join);
	here = rp_objects_described(NULL);
	PG_TRY();
	{
		objects_compare(&comparison, here, there);
		rp_join_conditions_set(RP_CONDITIONS_ON);
	}
	PG_FINALLY();
	{
		rp_join_conditions_forget();
	}
	PG_END_TRY();
	rp_join_write_commit(join);
	return comparison.differences;
}

static List *
facts_of(const RpJoinRows *rows, int i)
{
	return i < rows->nrows ? rp_texts_split(rp_join_text(rows, i, RP_LIST_DESCRIBED_FACTS)) : NIL;
}

/* Move the report about an object to the list. */
static void
difference_add(Comparison *comparison, const RpSchemaObject *object, bool is_there)
{
	MemoryContext old = MemoryContextSwitchTo(GetMemoryChunkContext(comparison->report));
	RpDifferingObject *difference = palloc_object(RpDifferingObject);

	*difference = (RpDifferingObject) {object, is_there, pstrdup(comparison->report->data + 1)};
	comparison->differences = lappend(comparison->differences, difference);
	resetStringInfo(comparison->report);
	MemoryContextSwitchTo(old);
}

/* Merge the two sorted lists. Each sentence of the report begins with a blank. */
static void
objects_compare(Comparison *comparison, const List *here, const RpJoinRows *there)
{
	int h = 1;
	int t = 1;

	comparison->columns_here = ((RpSchemaObject *) linitial(here))->facts;
	comparison->columns_there = facts_of(there, 0);
	while (list_length(comparison->differences) < comparison->limit &&
		   (h < list_length(here) || t < there->nrows))
	{
		const RpSchemaObject *object = h < list_length(here) ? list_nth(here, h) : NULL;
		const char *name = t < there->nrows ? rp_join_text(there, t, RP_LIST_DESCRIBED_NAME) : NULL;
		int order = object == NULL ? 1 : name == NULL ? -1 : strcmp(object->name, name);
		RpScratch scratch = rp_scratch_begin();

		CHECK_FOR_INTERRUPTS();
		if (order < 0)
			appendStringInfo(comparison->report, " Only this database has %s.", object->name);
		else if (order > 0)
			appendStringInfo(comparison->report, " Only the sponsor has %s.", name);
		if (order != 0 || object_differs(comparison, object, facts_of(there, t)))
			difference_add(comparison, order <= 0 ? object : NULL, order >= 0);
		h += order <= 0;
		t += order >= 0;
		rp_scratch_end(scratch);
	}
}

/* Return whether two different facts with one label are SQL that says the same. */
static bool
sql_agrees(const RpSchemaObject *object, const char *ours, const char *theirs)
{
	return *rp_fact_sign(ours) == RP_FACT_IS_SQL &&
		   (strcmp(rp_expression_reduce(ours), rp_expression_reduce(theirs)) == 0 ||
			rp_reprints_agree(object, ours, theirs));
}

/* Return whether an object has other facts at the sponsor, and report the first one. */
static bool
object_differs(const Comparison *comparison, const RpSchemaObject *object, const List *there)
{
	List *only_there = facts_except(comparison, there, object->facts);
	const ListCell *cell;

	foreach(cell, facts_except(comparison, object->facts, there))
	{
		const char *theirs = fact_find(only_there, lfirst(cell));

		if (theirs == NULL || !sql_agrees(object, lfirst(cell), theirs))
		{
			values_report(comparison->report, object->name, lfirst(cell), theirs);
			return true;
		}
		only_there = list_delete_ptr(only_there, unconstify(char *, theirs));
	}
	if (only_there != NIL)
		values_report(comparison->report, object->name, NULL, linitial(only_there));
	return only_there != NIL;
}

/* Return the facts that count, and that another list has less often. Both lists are sorted. */
static List *
facts_except(const Comparison *comparison, const List *facts, const List *others)
{
	List *rest = NIL;
	const ListCell *cell;
	int next = 0;

	foreach(cell, facts)
	{
		char *fact = lfirst(cell);
		const char *column = pnstrdup(fact, strcspn(fact, " =~"));
		int order = 1;

		while (next < list_length(others) && (order = strcmp(list_nth(others, next), fact)) < 0)
			next++;
		if (order == 0)
			next++;
		else if (rp_texts_contain(comparison->columns_here, column) ==
				 rp_texts_contain(comparison->columns_there, column))
			rest = lappend(rest, fact);
	}
	return rest;
}

/* Return the first fact that has the label and the sign of another one, or NULL. */
static const char *
fact_find(const List *facts, const char *like)
{
	const ListCell *cell;

	foreach(cell, facts)
	{
		if (strncmp(lfirst(cell), like, rp_fact_sign(like) - like + 1) == 0)
			return lfirst(cell);
	}
	return NULL;
}

static const char *
value_of(const char *fact)
{
	const char *sign = rp_fact_sign(fact != NULL ? fact : "");

	return *sign == RP_FACT_IS_SQL ? rp_names_reduce(sign + 1) : sign + (*sign != '\0');
}

/* Return the part of a value around a position. */
static char *
value_clip(const char *value, int position)
{
	int length = (int) strlen(value);
	int start =
		pg_mbcliplen(value, length, Max(Min(position - MAX_SHOWN / 2, length - MAX_SHOWN), 0));
	int shown = pg_mbcliplen(value + start, length - start, MAX_SHOWN);

	return psprintf("%s%.*s%s", start > 0 ? "..." : "", shown, value + start,
					start + shown < length ? "..." : "");
}

/* Report two facts with one label. One of them can be NULL. */
static void
values_report(StringInfo report, const char *name, const char *ours, const char *theirs)
{
	const char *fact = ours != NULL ? ours : theirs;
	int same = 0;

	ours = value_of(ours);
	theirs = value_of(theirs);
	while (ours[same] != '\0' && ours[same] == theirs[same])
		same++;
	appendStringInfo(report, " The %s has %.*s \"%s\" here, and \"%s\" at the sponsor.", name,
					 (int) (rp_fact_sign(fact) - fact), fact, value_clip(ours, same),
					 value_clip(theirs, same));
}
