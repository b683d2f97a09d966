/*
 * schemas.c
 *	  Compares the schema with that of another member, while both change it.
 *
 * Two schemas may differ as long as a command is still being replicated. So a round has these
 * steps:
 *
 *	  1  We read our schema, and note what is applied here.
 *	  2  The member lists its objects, once it has applied all that.
 *	  3  We read our schema again, once we have applied all that the member had. If it is still the
 *		 same, no command between the two points has changed it, and both lists must be equal.
 *
 * A command and another one that undoes it can still lie between the points, and a list is not read
 * at one instant. So a difference counts only if two rounds in a row find it.
 *
 * Called by verify_schema.c and health/check_schemas.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "mb/pg_wchar.h"
#include "utils/memutils.h"

#include "compare/schemas.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"

static RpSchemaVerdict member_ask(RpSchemaComparison *comparison, const RpIdentity *me,
								  RpOther *other);
static bool objects_read(P2pReader *r, RpSchemaObjects *schema);
static List *differences_find(const RpSchemaObjects *here, const RpSchemaObjects *there);
static List *left_out_find(const RpSchemaObjects *schema, List *tables);
static bool is_left_out(const List *tables, const RpSchemaObject *object);
static List *differences_confirm(RpSchemaComparison *comparison, const List *found);

RpSchemaComparison *
rp_schema_comparison_begin(RpNode *node)
{
	MemoryContext memory = AllocSetContextCreate(CurrentMemoryContext, "replp2p schema comparison",
												 ALLOCSET_DEFAULT_SIZES);
	RpSchemaComparison *comparison = MemoryContextAllocZero(memory, sizeof(RpSchemaComparison));

	comparison->node = node;
	comparison->memory = memory;
	comparison->round =
		AllocSetContextCreate(memory, "replp2p schema there", ALLOCSET_DEFAULT_SIZES);
	return comparison;
}

RpSchemaVerdict
rp_schema_compare(RpSchemaComparison *comparison, const RpIdentity *me, RpOther *other)
{
	RpSchemaObjects *here = palloc0_object(RpSchemaObjects);
	P2pVector *applied = palloc_object(P2pVector);
	List *confirmed;
	List *found;

	Assert(IsTransactionState());
	rp_vector_applied(comparison->node, applied);
	if (comparison->there.major != 0 &&
		!rp_vector_covers(comparison->node, applied, &comparison->there.vector))
		return RP_SCHEMA_UNDECIDED;
	if (!rp_schema_objects(comparison->node, here))
		return RP_SCHEMA_UNDECIDED;
	if (here->digest != comparison->digest)
	{
		comparison->digest = here->digest;
		comparison->since = here->vector;
		comparison->there.major = 0;
	}
	if (comparison->there.major == 0)
	{
		RpSchemaVerdict verdict = member_ask(comparison, me, other);

		if (verdict == RP_SCHEMA_EQUAL)
			comparison->differences = NIL;
		if (comparison->there.major == 0)
			return verdict;
	}
	/* one of the two nodes has yet to learn that all members are updated */
	if (here->has_names != comparison->there.has_names)
	{
		comparison->there.major = 0;
		return RP_SCHEMA_UNDECIDED;
	}
	found = differences_find(here, &comparison->there);
	if (found != NIL && !rp_vector_covers(comparison->node, applied, &comparison->there.vector))
		return RP_SCHEMA_UNDECIDED;
	comparison->there.major = 0;
	confirmed = differences_confirm(comparison, found);
	if (list_length(confirmed) < list_length(found))
		return RP_SCHEMA_UNDECIDED;
	return found == NIL ? RP_SCHEMA_EQUAL : RP_SCHEMA_DIFFERS;
}

List *
rp_schema_equal_members(RpNode *node, const RpIdentity *me, const List *others)
{
	RpSchemaObjects *here = palloc0_object(RpSchemaObjects);
	P2pCompare *request = palloc0_object(P2pCompare);
	P2pVector *vector = palloc_object(P2pVector);
	List *equal = NIL;
	const ListCell *cell;
	P2pWriter seed;

	if (others == NIL || !rp_schema_objects(node, here))
		return NIL;
	request->what = P2P_COMPARE_SCHEMA;
	request->covers = here->vector;
	p2p_writer_init(&seed, request->seed, sizeof(request->seed));
	p2p_put_u64(&seed, here->digest);
	rp_others_open(others, me, CurrentMemoryContext);
	rp_others_ask(others, request);
	rp_others_wait(others, false);
	foreach(cell, others)
	{
		RpOther *other = lfirst(cell);
		P2pReader r;

		if (other->call.error != NULL)
			continue;
		p2p_reader_init(&r, other->call.answer.data, (size_t) other->call.answer.len);
		p2p_get_vector(&r, vector);
		if (p2p_get_u8(&r) == P2P_SCHEMA_EQUAL)
			equal = lappend(equal, other);
	}
	return equal;
}

/* Ask the member. If it lists its objects, they are in comparison->there. */
static RpSchemaVerdict
member_ask(RpSchemaComparison *comparison, const RpIdentity *me, RpOther *other)
{
	RpComparison asking = {.node = comparison->node, .me = me, .sessions = CurrentMemoryContext};
	P2pCompare *request = palloc0_object(P2pCompare);
	StringInfoData answer;
	MemoryContext old;
	P2pWriter seed;
	P2pReader r;
	uint8 state;
	uint32 major;
	bool answered;

	p2p_writer_init(&seed, asking.seed, sizeof(asking.seed));
	p2p_put_u64(&seed, comparison->digest);
	request->what = P2P_COMPARE_SCHEMA;
	request->covers = comparison->since;
	if (!rp_comparison_ask_once(&asking, other, request, &answer))
		return RP_SCHEMA_NO_ANSWER;
	p2p_reader_init(&r, answer.data, (size_t) answer.len);
	p2p_get_vector(&r, &comparison->there.vector);
	state = p2p_get_u8(&r);
	major = p2p_get_u32(&r);
	MemoryContextReset(comparison->round);
	old = MemoryContextSwitchTo(comparison->round);
	answered = objects_read(&r, &comparison->there);
	MemoryContextSwitchTo(old);
	if (!answered)
	{
		other->call.error = pstrdup("It has sent an invalid answer.");
		return RP_SCHEMA_NO_ANSWER;
	}
	comparison->there.major = state == P2P_SCHEMA_LISTED ? major & ~P2P_SCHEMA_HAS_NAMES : 0;
	comparison->there.has_names = (major & P2P_SCHEMA_HAS_NAMES) != 0;
	return state == P2P_SCHEMA_EQUAL ? RP_SCHEMA_EQUAL : RP_SCHEMA_UNDECIDED;
}

/* Read the objects of an answer. Return false if they are malformed. */
static bool
objects_read(P2pReader *r, RpSchemaObjects *schema)
{
	schema->objects = NIL;
	while (!r->bad && p2p_reader_left(r) > 0)
	{
		RpSchemaObject *object = palloc0_object(RpSchemaObject);

		object->name = rp_peer_answer_value(r);
		object->table = rp_peer_answer_value(r);
		object->hash = p2p_get_u64(r);
		object->portable = p2p_get_u64(r);
		if (object->name == NULL || object->table == NULL ||
			!pg_verifymbstr(object->name, (int) strlen(object->name), true))
			return false;
		schema->objects = lappend(schema->objects, object);
	}
	return !r->bad;
}

/* Merge two sorted lists. Different major versions compare only the `portable` hashes. */
static List *
differences_find(const RpSchemaObjects *here, const RpSchemaObjects *there)
{
	List *left_out = left_out_find(there, left_out_find(here, NIL));
	List *found = NIL;
	int h = 0;
	int t = 0;

	while (h < list_length(here->objects) || t < list_length(there->objects))
	{
		const RpSchemaObject *a =
			h < list_length(here->objects) ? list_nth(here->objects, h) : NULL;
		const RpSchemaObject *b =
			t < list_length(there->objects) ? list_nth(there->objects, t) : NULL;
		int order = a == NULL ? 1 : b == NULL ? -1 : strcmp(a->name, b->name);
		RpSchemaDifference difference = {order <= 0 ? a->name : b->name};

		if (order <= 0)
			difference.here = here->major == there->major ? a->hash : a->portable;
		if (order >= 0)
			difference.there = here->major == there->major ? b->hash : b->portable;
		if (difference.here != difference.there && !is_left_out(left_out, order <= 0 ? a : b))
			found =
				lappend(found, memcpy(palloc(sizeof(difference)), &difference, sizeof(difference)));
		h += order <= 0;
		t += order >= 0;
	}
	return found;
}

/* Add the names of the tables that one node leaves out to a list. */
static List *
left_out_find(const RpSchemaObjects *schema, List *tables)
{
	ListCell *cell;

	foreach(cell, schema->objects)
	{
		const RpSchemaObject *object = lfirst(cell);

		if (object->hash == RP_NOT_COMPARED && !is_left_out(tables, object))
			tables = lappend(tables, object->table);
	}
	return tables;
}

static bool
is_left_out(const List *tables, const RpSchemaObject *object)
{
	const ListCell *cell;

	foreach(cell, tables)
	{
		if (strcmp(lfirst(cell), object->table) == 0)
			return true;
	}
	return false;
}

/* Keep the differences of this round. Return those that the last round has found, too. */
static List *
differences_confirm(RpSchemaComparison *comparison, const List *found)
{
	List *last = comparison->differences;
	List *confirmed = NIL;
	int l = 0;
	const ListCell *cell;

	comparison->differences = NIL;
	foreach(cell, found)
	{
		const RpSchemaDifference *difference = lfirst(cell);
		Size size = strlen(difference->name) + 1;
		MemoryContext old = MemoryContextSwitchTo(comparison->memory);
		RpSchemaDifference *kept = palloc(sizeof(RpSchemaDifference) + size);
		int order = 1;

		*kept = *difference;
		kept->name = memcpy(kept + 1, difference->name, size);
		comparison->differences = lappend(comparison->differences, kept);
		MemoryContextSwitchTo(old);
		while (l < list_length(last) &&
			   (order = strcmp(((RpSchemaDifference *) list_nth(last, l))->name, kept->name)) < 0)
			l++;
		if (order == 0)
			confirmed = lappend(confirmed, kept);
	}
	list_free_deep(last);
	return confirmed;
}
