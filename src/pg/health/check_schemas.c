/*
 * check_schemas.c
 *	  The health worker compares the schema with that of another member.
 *
 * It compares after each schema change here, and repeats that until both schemas are equal. It asks
 * only the next reachable member in the order of ids. That is enough: if some nodes have changed
 * and others have not, some changed node is followed by an unchanged one. The other nodes hear the
 * finding by gossip.
 *
 * The same member is asked for its environment (compare/environment.c). That can change with a
 * command, or with a restart of the server, after which this worker begins with a comparison.
 *
 * Reading a large schema takes seconds, so the worker rests much longer than a step has taken.
 */
#include "postgres.h"

#include "access/xact.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/resowner.h"

#include "compare/environment.h"
#include "compare/schemas.h"
#include "health/check_schemas.h"
#include "node/subjects/health_state.h"
#include "node/subjects/schema_state.h"
#include "support/error_text.h"
#include "support/monotonic.h"

/* The rest after a step is this many times its processor time, and at most an hour. */
#define REST 50
/* Equal schemas are compared again after this time: a superuser can write to the catalogs. */
#define AGAIN_US USECS_PER_HOUR
/* Different environments are compared again after this time. They can stay so for weeks. */
#define ENVIRONMENT_AGAIN_US (10 * USECS_PER_SEC)
/* So many steps in a row must fail before that is a finding. A dropped object can fail one. */
#define MAX_FAILURES 10

static RpSchemaComparison *comparison = NULL;
static int member = -1;          /* its slot */
static uint64 compared_commands; /* RpSchemaState.catalog_changes when the schemas were equal */
static int64 again_us = 0;       /* until then they count as equal; monotonic */
static int64 rested_us = 0;
static int failures = 0;
static bool environment_differs = false;

static RpSchemaVerdict step_try(RpNode *node, bool with_schema);
static void environment_store(RpNode *node, const List *parts);
static void result_store(RpNode *node, const List *differences);

bool
rp_schemas_watch(RpNode *node, const RpNodeView *view)
{
	uint64 commands = pg_atomic_read_u64(&node->schema->catalog_changes);
	int64 begun_us = rp_monotonic_us();
	int64 used_us = rp_processor_us();
	int next = rp_member_to_compare(view, false);
	RpSchemaVerdict verdict;
	bool schema_is_due;

	if (next != member)
	{
		MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

		if (comparison != NULL)
			MemoryContextDelete(comparison->memory);
		comparison = rp_schema_comparison_begin(node);
		MemoryContextSwitchTo(old);
		member = next;
		again_us = 0;
		result_store(node, NIL);
		environment_store(node, NIL);
	}
	schema_is_due = begun_us >= again_us || commands != compared_commands;
	if (member < 0 || begun_us < rested_us ||
		!(schema_is_due || (environment_differs && begun_us >= rested_us + ENVIRONMENT_AGAIN_US)))
		return false;
	verdict = step_try(node, schema_is_due);
	rested_us = rp_monotonic_us() + Min((rp_processor_us() - used_us) * REST, AGAIN_US);
	if (!schema_is_due && verdict == RP_SCHEMA_EQUAL)
		return false;
	compared_commands = commands;
	again_us = verdict == RP_SCHEMA_EQUAL ? begun_us + AGAIN_US : 0;
	if (verdict == RP_SCHEMA_EQUAL || verdict == RP_SCHEMA_DIFFERS)
		result_store(node, comparison->differences);
	return verdict == RP_SCHEMA_UNDECIDED && comparison->differences != NIL;
}

void
rp_schemas_find(RpHealthRun *run)
{
	const RpSchemaResult *result = &run->view->health.schema;

	if (result->error[0] != '\0')
		rp_found(run, P2P_FOUND_NOT_CHECKED,
				 (RpFacts) {.a = "schema", .more = rp_because(result->error)});
	else if (result->differences > 0)
		rp_found(run, P2P_FOUND_SCHEMA_DIFFERS,
				 (RpFacts) {.a = run->view->members[result->slot].m.name,
							.b = result->first,
							.number1 = result->differences,
							.more = result->others[0] != '\0'
										? psprintf(" (also %s)", result->others)
										: NULL});
}

void
rp_environment_find(RpHealthRun *run)
{
	const RpSchemaResult *result = &run->view->health.environment;

	if (result->differences > 0)
		rp_found(run, P2P_FOUND_ENVIRONMENT,
				 (RpFacts) {.a = run->view->members[result->slot].m.name,
							.b = result->first,
							.number1 = result->differences,
							.more = result->others});
}

static bool
takes_part(const RpMember *m, bool only_writers)
{
	return only_writers ? m->role == RP_ROLE_PEER : m->role != RP_ROLE_RELAY;
}

int
rp_member_to_compare(const RpNodeView *view, bool only_writers)
{
	const P2pOrigin *own = &view->members[RP_SELF].m.origin;
	int best[2] = {-1, -1}; /* the least id after ours, and before it */

	if (view->status != RP_NODE_ACTIVE || !takes_part(&view->members[RP_SELF].m, only_writers))
		return -1;
	for (int slot = RP_SELF + 1; slot < view->nmembers; slot++)
	{
		const RpMember *m = &view->members[slot].m;
		int *least = &best[p2p_origin_compare(&m->origin, own) < 0];

		if (rp_is_peer(view, slot) && m->linkage == RP_LINKAGE_DIRECT &&
			takes_part(m, only_writers) && rp_view_member_state(view, slot) == RP_STATE_ACTIVE &&
			rp_view_link_error(&view->members[slot].contact)[0] == '\0' &&
			(*least < 0 || p2p_origin_compare(&m->origin, &view->members[*least].m.origin) < 0))
			*least = slot;
	}
	return best[0] >= 0 ? best[0] : best[1];
}

/* Note that a step has failed, unless it has only met a lock: then the schema is changing. */
static void
failure_note(RpNode *node, const char *message)
{
	if (++failures < MAX_FAILURES)
		return;
	LWLockAcquire(&node->health->lock, LW_EXCLUSIVE);
	strlcpy(node->health->schema.error, message,
			pg_mbcliplen(message, strlen(message), sizeof(node->health->schema.error) - 1) + 1);
	LWLockRelease(&node->health->lock);
}

/* Compare the schema if that is wanted. Unless it is changing, compare the environment, too. */
static RpSchemaVerdict
step_run(RpNode *node, const RpIdentity *me, RpOther *other, bool with_schema)
{
	RpSchemaVerdict verdict =
		with_schema ? rp_schema_compare(comparison, me, other) : RP_SCHEMA_EQUAL;
	List *parts;

	if (verdict != RP_SCHEMA_EQUAL && verdict != RP_SCHEMA_DIFFERS)
		return verdict;
	parts = rp_environment_ask(node, me, other, P2P_COMPARE_ENVIRONMENT);
	if (parts == NIL)
		return RP_SCHEMA_NO_ANSWER;
	environment_store(node, rp_environment_compare(parts));
	return verdict;
}

static RpSchemaVerdict
step_try(RpNode *node, bool with_schema)
{
	MemoryContext memory = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	RpIdentity *me = rp_secret_alloc(sizeof(RpIdentity));
	RpOther *other = palloc_object(RpOther);
	volatile RpSchemaVerdict verdict = RP_SCHEMA_UNDECIDED;

	LWLockAcquire(&node->lock, LW_SHARED);
	rp_other_set(node, member, other);
	LWLockRelease(&node->lock);
	BeginInternalSubTransaction(NULL);
	MemoryContextSwitchTo(memory);
	PG_TRY();
	{
		rp_identity_read(MyDatabaseId, me);
		verdict = step_run(node, me, other, with_schema);
		if (verdict == RP_SCHEMA_NO_ANSWER)
			failure_note(node, other->call.error);
	}
	PG_CATCH();
	{
		ErrorData *error;

		MemoryContextSwitchTo(memory);
		error = CopyErrorData();
		FlushErrorState();
		if (error->sqlerrcode != ERRCODE_LOCK_NOT_AVAILABLE)
			failure_note(node, error->message);
	}
	PG_END_TRY();
	RollbackAndReleaseCurrentSubTransaction();
	MemoryContextSwitchTo(memory);
	CurrentResourceOwner = owner;
	return verdict;
}

/* Publish the parts that differ. A part that is missing here is a difference of the schema. */
static void
environment_store(RpNode *node, const List *parts)
{
	RpSchemaResult result = {.slot = member};
	const ListCell *cell;

	foreach(cell, parts)
	{
		const RpPart *part = lfirst(cell);

		if (part->here == NULL || result.differences++ > 0)
			continue;
		rp_text_store(result.first, sizeof(result.first), part->name);
		rp_text_store(result.others, sizeof(result.others),
					  psprintf(" (%s here, %s there)", part->here, part->there));
	}
	environment_differs = result.differences > 0;
	LWLockAcquire(&node->health->lock, LW_EXCLUSIVE);
	node->health->environment = result;
	LWLockRelease(&node->health->lock);
}

static void
result_store(RpNode *node, const List *differences)
{
	RpSchemaResult result = {.slot = member, .differences = list_length(differences)};
	const ListCell *cell;

	foreach(cell, differences)
	{
		const char *name = ((RpSchemaDifference *) lfirst(cell))->name;
		size_t used = strlen(result.others);

		if (cell == list_head(differences))
			memcpy(result.first, name, pg_mbcliplen(name, strlen(name), sizeof(result.first) - 1));
		else if (used + strlen(name) + 2 < sizeof(result.others))
			sprintf(result.others + used, "%s%s", used > 0 ? ", " : "", name);
	}
	failures = 0;
	LWLockAcquire(&node->health->lock, LW_EXCLUSIVE);
	node->health->schema = result;
	LWLockRelease(&node->health->lock);
}
