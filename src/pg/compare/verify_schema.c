/*
 * verify_schema.c
 *	  The part of verify() that compares the schema.
 *
 * An object appears in the result like a row: its name is the key, and a hash of its definition is
 * the row. The relation is NULL.
 */
#include "postgres.h"

#include "utils/builtins.h"
#include "utils/fmgrprotos.h"
#include "utils/json.h"
#include "utils/memutils.h"

#include "compare/schemas.h"
#include "compare/verify_schema.h"
#include "node/progress/progress.h"
#include "support/monotonic.h"
#include "support/wait.h"

/* How long the nodes get to apply each other's schema changes. */
#define TIMEOUT_US (30 * USECS_PER_SEC)
#define NEXT_STEP_MS 100

static List *member_compare(RpNode *node, const RpIdentity *me, RpOther *other);
static const RpSchemaDifference *difference_find(const List *differences, const char *name);
static void row_put(RpRow *out, const char *object, const char *node_name, uint64 hash);

uint64
rp_verify_schema(RpNode *node, const RpIdentity *me, const List *members, RpRow *out)
{
	char own_name[NAMEDATALEN];
	List *equal = rp_schema_equal_members(node, me, members);
	List *found = NIL;   /* a list of differences for each member */
	List *objects = NIL; /* the first difference of each object */
	ListCell *cell;

	LWLockAcquire(&node->lock, LW_SHARED);
	rp_member_label(node, RP_SELF, own_name);
	LWLockRelease(&node->lock);
	for (int m = 0; m < list_length(members); m++)
	{
		RpOther *other = list_nth(members, m);

		found =
			lappend(found, list_member_ptr(equal, other) ? NIL : member_compare(node, me, other));
		foreach(cell, (List *) llast(found))
		{
			if (difference_find(objects, ((RpSchemaDifference *) lfirst(cell))->name) == NULL)
				objects = lappend(objects, lfirst(cell));
		}
	}
	foreach(cell, objects)
	{
		const RpSchemaDifference *object = lfirst(cell);

		row_put(out, object->name, own_name, object->here);
		for (int m = 0; m < list_length(members); m++)
		{
			const RpOther *other = list_nth(members, m);
			const RpSchemaDifference *its = difference_find(list_nth(found, m), object->name);

			if (other->call.error == NULL)
				row_put(out, object->name, other->name, its != NULL ? its->there : object->here);
		}
	}
	return list_length(objects);
}

/* Return the differences from one member. */
static List *
member_compare(RpNode *node, const RpIdentity *me, RpOther *other)
{
	RpSchemaComparison *comparison = rp_schema_comparison_begin(node);
	MemoryContext step =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p schema step", ALLOCSET_DEFAULT_SIZES);
	int64 end_us = rp_monotonic_us() + TIMEOUT_US;
	RpSchemaVerdict verdict;

	for (int steps = 1;; steps++)
	{
		MemoryContext old = MemoryContextSwitchTo(step);

		verdict = rp_schema_compare(comparison, me, other);
		MemoryContextSwitchTo(old);
		/* a difference needs three steps, however long they take */
		if (verdict != RP_SCHEMA_UNDECIDED || (steps > 3 && rp_monotonic_us() >= end_us))
			break;
		MemoryContextReset(step);
		ConditionVariablePrepareToSleep(&node->progress->applied_cv);
		(void) rp_sleep_on(&node->progress->applied_cv, RP_NO_DEADLINE, NEXT_STEP_MS,
						   RP_WAIT_APPLIED);
		ConditionVariableCancelSleep();
	}
	if (verdict == RP_SCHEMA_UNDECIDED)
		other->call.error = pstrdup("Schema changes are under way. See replp2p.schema_changes.");
	else
		other->call.error = verdict == RP_SCHEMA_NO_ANSWER ? pstrdup(other->call.error) : NULL;
	MemoryContextDelete(step);
	return verdict == RP_SCHEMA_DIFFERS ? comparison->differences : NIL;
}

static const RpSchemaDifference *
difference_find(const List *differences, const char *name)
{
	const ListCell *cell;

	foreach(cell, differences)
	{
		if (strcmp(((RpSchemaDifference *) lfirst(cell))->name, name) == 0)
			return lfirst(cell);
	}
	return NULL;
}

/* Add a jsonb object with one text to a result row. */
static void
pair_put(RpRow *out, const char *key, const char *value)
{
	StringInfoData json;

	initStringInfo(&json);
	appendStringInfo(&json, "{\"%s\": ", key);
	escape_json(&json, value);
	appendStringInfoChar(&json, '}');
	rp_row_datum(out, DirectFunctionCall1(jsonb_in, CStringGetDatum(json.data)), false);
}

static void
row_put(RpRow *out, const char *object, const char *node_name, uint64 hash)
{
	rp_row_null(out);
	pair_put(out, "object", object);
	rp_row_name(out, node_name);
	if (hash == 0)
		rp_row_null(out);
	else
		pair_put(out, "hash", psprintf("%016llx", (unsigned long long) hash));
	rp_row_null(out);
	rp_row_null(out);
	rp_row_bool(out, false);
	rp_row_end(out);
}
