/*
 * check_subscriptions.c
 *	  The health worker looks for subscriptions that bring rows which the group has already.
 *
 *	  own group	  The publisher is a member. guard/subscriptions.c stops the subscription, but its
 *				  slot keeps WAL there.
 *	  circle	  The publisher subscribes to the same table of a member.
 *	  twice		  Another member subscribes to the same table of the publisher.
 *
 * The last two are not refused, because row filters can make them right. They are also uncertain:
 * only superusers can read where a subscription connects, so the name of its slot stands for that.
 * Only the built-in subscriptions of other servers are visible, and a server that does not answer
 * is left out. The first finding is reported.
 */
#include "postgres.h"

#include "catalog/pg_publication.h"
#include "common/hashfn.h"
#include "utils/timestamp.h"

#include "health/check_subscriptions.h"
#include "node/subjects/health_state.h"
#include "query/catalog.h"
#include "support/attempt.h"
#include "support/error_text.h"
#include "support/monotonic.h"
#include "tables/subscribed.h"

/* While the subscriptions here stay the same, the others are asked again after this time. */
#define AGAIN_US (60 * USECS_PER_SEC)
/* The worker has other work, so it does not wait for replp2p.connect_timeout. */
#define TIMEOUT_S 2

/* The slots of a database, and the slot and table of all that it subscribes to. */
static const char *const links_sql =
	"SELECT json_build_object("
	" 'slots', ARRAY(SELECT slot_name FROM pg_replication_slots WHERE database = datname),"
	" 'feeds', ARRAY(SELECT ARRAY[subslotname::text, srrelid::regclass::text]"
	"  FROM pg_subscription s JOIN pg_subscription_rel ON srsubid = s.oid WHERE subenabled))"
	" FROM current_database() datname";

typedef struct Round
{
	const RpNodeView *view;
	bool has_asked;
	const char *links[RP_MAX_MEMBERS]; /* of each member, or NULL */
	RpSubscriptionResult result;
} Round;

static uint32 asked_hash = 0; /* of the subscriptions */
static int64 again_us = 0;    /* monotonic */

/* Return whether one database gets a table of this subscription through a slot of another one. */
static bool
subscribes(const char *subscriber, const char *publisher, const RpSubscription *subscription)
{
	StringInfo tables = makeStringInfo();
	RpArg args[] = {rp_arg_text(subscriber), rp_arg_text(publisher), {0}};
	const ListCell *cell;

	foreach(cell, subscription->tables)
		appendStringInfo(tables, ",%u", lfirst_oid(cell));
	args[2] = rp_arg_text(psprintf("{0%s}", tables->data));
	return rp_catalog_execute("SELECT FROM jsonb_array_elements($1::text::jsonb -> 'feeds') f"
							  " WHERE $2::text::jsonb -> 'slots' ? (f ->> 0)"
							  " AND to_regclass(f ->> 1) = ANY ($3::text::oid[])",
							  SPI_OK_SELECT, args, lengthof(args)) > 0;
}

static void
members_ask(Round *round)
{
	round->links[RP_SELF] = rp_catalog_text(links_sql, NULL, 0);
	for (int slot = RP_SELF + 1; slot < round->view->nmembers; slot++)
	{
		RpPublisher *member;

		if (!rp_is_peer(round->view, slot) ||
			round->view->members[slot].m.linkage != RP_LINKAGE_DIRECT ||
			rp_view_member_state(round->view, slot) != RP_STATE_ACTIVE)
			continue;
		member = rp_publisher_make(round->view->members[slot].m.dsn, TIMEOUT_S);
		round->links[slot] = rp_publisher_value(member, links_sql);
		rp_publisher_close(member);
	}
}

/* Return the finding about a subscription, or 0. Sets the member of round->result. */
static P2pFindingCode
subscription_judge(Round *round, const RpSubscription *subscription)
{
	RpPublisher *publisher = rp_publisher_make(subscription->conninfo, TIMEOUT_S);
	const char *links = rp_publisher_value(publisher, links_sql);
	bool is_member = links != NULL && rp_publisher_is_member(publisher);

	rp_publisher_close(publisher);
	if (is_member)
		return P2P_FOUND_SUBSCRIBED_TO_GROUP;
	if (links == NULL || !subscription->is_enabled)
		return 0;
	if (round->links[RP_SELF] == NULL)
		members_ask(round);
	for (int slot = RP_SELF; slot < round->view->nmembers; slot++)
	{
		round->result.slot = slot;
		if (subscription->forwards && subscribes(links, round->links[slot], subscription))
			return P2P_FOUND_SUBSCRIBED_IN_CIRCLE;
		if (slot != RP_SELF && subscribes(round->links[slot], links, subscription))
			return P2P_FOUND_SUBSCRIBED_TWICE;
	}
	return 0;
}

/* Callback of rp_attempt_any(). */
static void
round_run(void *arg)
{
	Round *round = arg;
	const List *subscriptions = rp_subscriptions_read();
	uint32 hash = (uint32) round->view->nmembers;
	const ListCell *cell;

	foreach(cell, subscriptions)
	{
		const RpSubscription *s = lfirst(cell);
		const char *text =
			psprintf("%s %s %d %d", s->origin, s->conninfo, s->is_enabled, list_length(s->tables));

		hash = hash_combine(hash, hash_bytes((const uint8 *) text, (int) strlen(text)));
	}
	if (hash == asked_hash && rp_monotonic_us() < again_us)
		return;
	asked_hash = hash;
	again_us = rp_monotonic_us() + AGAIN_US;
	round->has_asked = true;
	foreach(cell, subscriptions)
	{
		const RpSubscription *subscription = lfirst(cell);

		if (subscription->feeds_group &&
			(round->result.code = subscription_judge(round, subscription)) != 0)
		{
			strlcpy(round->result.name, subscription->name, sizeof(round->result.name));
			break;
		}
	}
}

void
rp_subscriptions_watch(RpNode *node, const RpNodeView *view)
{
	Round round = {view};
	const ErrorData *error = rp_attempt_any(round_run, &round);

	if (!round.has_asked)
		return;
	if (error != NULL)
		rp_text_store(round.result.error, sizeof(round.result.error), error->message);
	LWLockAcquire(&node->health->lock, LW_EXCLUSIVE);
	node->health->subscription = round.result;
	LWLockRelease(&node->health->lock);
}

/* A subscription that was dropped is no finding, even before the worker has noticed that. */
void
rp_check_subscriptions(RpHealthRun *run)
{
	const RpSubscriptionResult *result = &run->view->health.subscription;
	const char *member = run->view->members[result->slot].m.name;
	const ListCell *cell;

	if (GetAllTablesPublications() != NIL)
		rp_found(run, P2P_FOUND_PUBLISHES_ALL, (RpFacts) {0});
	if (result->error[0] != '\0')
		rp_found(run, P2P_FOUND_NOT_CHECKED,
				 (RpFacts) {.a = "subscriptions", .more = rp_because(result->error)});
	foreach(cell, result->code != 0 ? rp_subscriptions_read() : NIL)
	{
		if (strcmp(((RpSubscription *) lfirst(cell))->name, result->name) == 0)
			rp_found(run, result->code, (RpFacts) {.a = result->name, .b = member});
	}
}
