/*
 * check_profile.c
 *	  The health worker looks for what a client would notice on the next leader.
 *
 * The profile of a node is what a client can notice of its server, besides the schema and the rows:
 * settings, roles, publications and so on. replp2p._profile() lists it. Some parts are never
 * replicated, and a command in another database can change the others.
 *
 * While the group has a leader, each node that could lead reads its own profile regularly. After a
 * change, it asks the next such node, as in check_schemas.c, until both are equal.
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "miscadmin.h"

#include "compare/environment.h"
#include "health/check_profile.h"
#include "health/check_schemas.h"
#include "node/progress/leadership.h"
#include "node/subjects/health_state.h"
#include "support/attempt.h"
#include "support/error_text.h"
#include "support/monotonic.h"

/* The rest after a step is this many times its processor time. */
#define REST 100
/* Equal profiles are compared again after this time, and those that stay different after that. */
#define EQUAL_AGAIN_US USECS_PER_HOUR
#define DIFFERENT_AGAIN_US (10 * USECS_PER_SEC)
/* So many comparisons in a row must differ, since a command can be on its way. Or must fail. */
#define MIN_DIFFERENT 2
#define MIN_FAILED 10

typedef struct Step
{
	RpNode *node;
	bool has_asked;
	RpSchemaResult result;
} Step;

static int member = -1;      /* its slot */
static uint64 compared_hash; /* of the own profile */
static int64 again_us = 0;   /* until then, only a change here is a reason to ask; monotonic */
static int64 rested_us = 0;
static int different = 0;
static int failed = 0;

static void step_run(void *arg);
static void result_store(RpNode *node, const RpSchemaResult *result);

bool
rp_profile_watch(RpNode *node, const RpNodeView *view)
{
	int next = rp_election_runs(node) ? rp_member_to_compare(view, true) : -1;
	int64 used_us = rp_processor_us();
	Step step = {.node = node, .result = {.slot = next}};
	const ErrorData *error;

	if (next != member || next < 0)
	{
		member = next;
		again_us = different = failed = 0;
		result_store(node, &step.result);
	}
	if (member < 0 || rp_monotonic_us() < rested_us)
		return different > 0;
	error = rp_attempt_any(step_run, &step);
	rested_us = rp_monotonic_us() + (rp_processor_us() - used_us) * REST;
	failed = error != NULL ? failed + 1 : 0;
	if (error != NULL && failed >= MIN_FAILED)
	{
		rp_text_store(step.result.error, sizeof(step.result.error), error->message);
		result_store(node, &step.result);
	}
	if (error != NULL)
		again_us = 0;
	else if (step.has_asked)
	{
		different = step.result.differences > 0 ? different + 1 : 0;
		again_us = rp_monotonic_us() +
				   (different == 0 ? EQUAL_AGAIN_US
								   : Min((different - 1) * USECS_PER_SEC, DIFFERENT_AGAIN_US));
		if (different == 0 || different >= MIN_DIFFERENT)
			result_store(node, &step.result);
	}
	return different > 0;
}

void
rp_profile_find(RpHealthRun *run)
{
	const RpSchemaResult *result = &run->view->health.profile;

	if (result->error[0] != '\0')
		rp_found(run, P2P_FOUND_NOT_CHECKED,
				 (RpFacts) {.a = "settings", .more = rp_because(result->error)});
	else if (result->differences > 0)
		rp_found(run, P2P_FOUND_PROFILE,
				 (RpFacts) {.a = run->view->members[result->slot].m.name,
							.b = result->first,
							.number1 = result->differences,
							.more = result->others});
}

static uint64
profile_hash(const List *parts)
{
	uint64 hash = 0;
	const ListCell *cell;

	foreach(cell, parts)
	{
		const RpPart *part = lfirst(cell);

		hash = hash_bytes_extended((const uint8 *) part->name, (int) strlen(part->name), hash);
		hash = hash_bytes_extended((const uint8 *) part->here, (int) strlen(part->here), hash);
	}
	return hash;
}

/* Describe the parts that differ, as many as fit. Both lists are sorted. */
static void
profiles_compare(const List *own, const List *others, RpSchemaResult *result)
{
	StringInfo text = makeStringInfo();

	for (int i = 0, j = 0; i < list_length(own) || j < list_length(others);)
	{
		const RpPart *a = i < list_length(own) ? list_nth(own, i) : NULL;
		const RpPart *b = j < list_length(others) ? list_nth(others, j) : NULL;
		int order = a == NULL ? 1 : b == NULL ? -1 : strcmp(a->name, b->name);
		const char *name = order <= 0 ? a->name : b->name;

		i += order <= 0;
		j += order >= 0;
		if (order == 0 && strcmp(a->here, b->there) == 0)
			continue;
		if (result->differences++ == 0)
			rp_text_store(result->first, sizeof(result->first), name);
		else
			appendStringInfo(text, ", %s", name);
		appendStringInfo(text, " (%s here, %s there)", order <= 0 ? a->here : "none",
						 order >= 0 ? b->there : "none");
		if (text->len < (int) sizeof(result->others))
			rp_text_store(result->others, sizeof(result->others), text->data);
	}
}

/* Callback of rp_attempt_any(). */
static void
step_run(void *arg)
{
	Step *step = arg;
	const List *own = rp_profile_read();
	uint64 hash = profile_hash(own);
	RpOther *other = palloc_object(RpOther);
	RpIdentity *me;
	const List *others;

	if (hash == compared_hash && rp_monotonic_us() < again_us)
		return;
	compared_hash = hash;
	LWLockAcquire(&step->node->lock, LW_SHARED);
	rp_other_set(step->node, member, other);
	LWLockRelease(&step->node->lock);
	me = rp_secret_alloc(sizeof(RpIdentity));
	rp_identity_read(MyDatabaseId, me);
	others = rp_environment_ask(step->node, me, other, P2P_COMPARE_PROFILE);
	if (others == NIL)
		ereport(ERROR, errcode(ERRCODE_CONNECTION_FAILURE),
				errmsg_internal("%s", other->call.error), errhint("See replp2p.stat_links."));
	step->has_asked = true;
	profiles_compare(own, others, &step->result);
}

static void
result_store(RpNode *node, const RpSchemaResult *result)
{
	LWLockAcquire(&node->health->lock, LW_EXCLUSIVE);
	node->health->profile = *result;
	LWLockRelease(&node->health->lock);
}
