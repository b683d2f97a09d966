/*
 * subscriptions.c
 *	  Keeps subscriptions from feeding a node with the rows of its own group.
 *
 * What a subscription writes is a local write, and goes to all members. If its publisher is one of
 * them, that publishes the row again, without end.
 *
 * Each process that writes for a subscription, built-in or of pglogical, has set up its replication
 * origin. Before such a process commits, it asks the publisher for its group. So it does not matter
 * which command has led there, or which of the two has joined last.
 *
 * The publisher can join at any time, and its join writes rows before this node hears of it. So an
 * answer holds only for the WAL that the publisher had then. A publisher that has not loaded
 * replp2p is asked once, because its restart also ends this process.
 *
 * The checks of commands only give an earlier error. health/check_subscriptions.c looks for rows
 * that arrive twice in other ways.
 */
#include "postgres.h"

#include "commands/defrem.h"
#include "miscadmin.h"
#include "replication/logicalworker.h"
#include "replication/origin.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "guard/keyless.h"
#include "guard/subscriptions.h"
#include "guard/writes.h"
#include "node/shmem.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "query/subscriptions.h"
#include "server/compat_origins.h"
#include "server/compat_subscriptions.h"
#include "support/settings.h"
#include "tables/subscribed.h"
#include "tables/tables.h"

/* The subscription for which this process writes. */
typedef struct Feed
{
	RepOriginId origin;
	const char *name; /* NULL: the origin belongs to no subscription */
	bool has_own_tables;
	RpPublisher *publisher;
	/* The last answer of the publisher: */
	XLogRecPtr until;
	P2pId own_group; /* at that time */
	bool is_member;
} Feed;

static Feed feed;
static MemoryContext feed_memory = NULL;

/* Return the subscription to which the origin of this session belongs, or NULL. */
static const RpSubscription *
subscription_find(void)
{
	const RpSubscription *found = NULL;
	const ListCell *cell;
	char *origin;

	if (!replorigin_by_oid(replorigin_session_origin, true, &origin))
		return NULL;
	foreach(cell, rp_subscriptions_read())
	{
		const RpSubscription *subscription = lfirst(cell);
		size_t length = strlen(subscription->origin);

		if (strncmp(origin, subscription->origin, length) == 0 &&
			(origin[length] == '\0' || origin[length] == '_') &&
			(found == NULL || length > strlen(found->origin)))
			found = subscription;
	}
	return found;
}

static void
feed_begin(void)
{
	const RpSubscription *subscription = subscription_find();
	MemoryContext caller;

	if (feed_memory == NULL)
		feed_memory =
			AllocSetContextCreate(TopMemoryContext, "replp2p subscription", ALLOCSET_SMALL_SIZES);
	feed = (Feed) {0};
	MemoryContextReset(feed_memory);
	caller = MemoryContextSwitchTo(feed_memory);
	if (subscription != NULL)
	{
		feed.name = pstrdup(subscription->name);
		feed.has_own_tables = subscription->has_own_tables;
		feed.publisher = rp_publisher_make(subscription->conninfo, rp_connect_timeout_s);
	}
	feed.origin = replorigin_session_origin;
	MemoryContextSwitchTo(caller);
}

static bool
is_own_table(Oid table)
{
	return get_rel_namespace(table) == rp_schema_oid();
}

/* Return whether this transaction has written to such a table. */
static bool
has_written(bool (*counts)(Oid table))
{
	const ListCell *cell;

	foreach(cell, rp_written_tables())
	{
		if (counts(lfirst_oid(cell)))
			return true;
	}
	return false;
}

/* Return whether the publisher is a member. The first copy of a table has no position. */
static bool
feed_is_from_member(void)
{
	RpNode *node = rp_node_current();
	XLogRecPtr position = replorigin_session_origin_lsn;
	P2pId own_group = {0};
	RpPublisherFacts facts;

	if (node != NULL)
	{
		LWLockAcquire(&node->lock, LW_SHARED);
		own_group = node->group;
		LWLockRelease(&node->lock);
	}
	if (!XLogRecPtrIsInvalid(position) && position <= feed.until &&
		p2p_id_compare(&own_group, &feed.own_group) == 0)
		return feed.is_member;
	if (!rp_catalog_has_row("local_node"))
		return false;
	if (!rp_publisher_identify(feed.publisher, &facts))
	{
		if (!has_written(rp_table_is_replicated))
			return false;
		ereport(ERROR, errcode(ERRCODE_CONNECTION_FAILURE),
				errmsg("could not ask the publisher of subscription \"%s\" for its group",
					   feed.name),
				errdetail_internal("%s", rp_publisher_error(feed.publisher)),
				errhint("Let the role of the subscription open one more connection there."));
	}
	if (facts.until == RP_UNTIL_RESTART)
		rp_publisher_close(feed.publisher);
	feed.is_member = rp_group_is_own(facts.group);
	feed.until = facts.until;
	feed.own_group = own_group;
	return feed.is_member;
}

void
rp_subscription_xact_event(XactEvent event)
{
	/*
	 * With disable_on_error, the worker commits once more. PostgreSQL 15 would store the position
	 * of the refused transaction with that commit, and never get that transaction again.
	 */
	if (event == XACT_EVENT_ABORT && IsLogicalWorker() && feed.name != NULL)
		replorigin_session_origin_lsn = InvalidXLogRecPtr;
	if ((event != XACT_EVENT_PRE_COMMIT && event != XACT_EVENT_PRE_PREPARE) || rp_in_worker ||
		replorigin_session_origin == InvalidRepOriginId ||
		replorigin_session_origin == DoNotReplicateId ||
		!TransactionIdIsValid(GetTopTransactionIdIfAny()) || !OidIsValid(rp_schema_oid()))
		return;
	if (feed.origin != replorigin_session_origin)
		feed_begin();
	if (feed.has_own_tables && has_written(is_own_table))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("subscription \"%s\" cannot write to the tables of replp2p", feed.name),
				errhint("Convert the publication as replp2p.preflight() says on the publisher. "
						"Then run ALTER SUBSCRIPTION ... REFRESH PUBLICATION."));
	if (feed.name != NULL && feed_is_from_member() && has_written(rp_table_is_replicated))
		rp_subscription_refuse(feed.name);
	if (feed.name != NULL)
		rp_keyless_subscription_check(feed.name);
}

/* Return whether a publication has a table that is replicated here. */
static bool
publishes_replicated(RpPublisher *publisher, const char *publication)
{
	RpArg args[] = {rp_arg_text(
		rp_publisher_value(publisher,
						   psprintf("SELECT ARRAY(SELECT format('%%I.%%I', schemaname, tablename)"
									" FROM pg_publication_tables WHERE pubname = %s)",
									quote_literal_cstr(publication))))};

	return rp_catalog_execute("SELECT FROM replp2p.tables WHERE replicated"
							  " AND relation IN (SELECT to_regclass(unnest($1::text::text[])))",
							  SPI_OK_SELECT, args, lengthof(args)) > 0;
}

static bool
connects(const CreateSubscriptionStmt *create)
{
	const ListCell *cell;

	foreach(cell, create->options)
	{
		if (strcmp(lfirst_node(DefElem, cell)->defname, "connect") == 0)
			return defGetBoolean(lfirst(cell));
	}
	return true;
}

/* Return the conninfo that query/subscriptions.h will have for a new subscription. */
static const char *
conninfo_of(const CreateSubscriptionStmt *create)
{
	const char *server = rp_subscription_server(create);

	if (server == NULL)
		return create->conninfo;
	return psprintf(RP_SERVER_OF_OWNER("%u"), get_foreign_server_oid(server, false), GetUserId());
}

/*
 * An error after the command would leave its slot on the publisher. Before it, the server has not
 * checked whether another role than a superuser may connect there.
 */
void
rp_subscription_create_utility(RpUtilityCall *call)
{
	const CreateSubscriptionStmt *create =
		castNode(CreateSubscriptionStmt, call->planned->utilityStmt);

	if (superuser() && rp_catalog_has_row("local_node") && connects(create))
	{
		RpPublisher *publisher = rp_publisher_make(conninfo_of(create), rp_connect_timeout_s);
		const ListCell *cell;

		foreach(cell, rp_publisher_is_member(publisher) ? create->publication : NIL)
		{
			if (publishes_replicated(publisher, strVal(lfirst(cell))))
				rp_subscription_refuse(create->subname);
		}
		rp_publisher_close(publisher);
	}
	rp_utility_continue(call);
}

void
rp_subscription_alter_utility(RpUtilityCall *call)
{
	const AlterSubscriptionStmt *alter =
		castNode(AlterSubscriptionStmt, call->planned->utilityStmt);

	rp_utility_continue(call);
	if ((alter->kind == ALTER_SUBSCRIPTION_ENABLED ||
		 alter->kind == ALTER_SUBSCRIPTION_CONNECTION || rp_subscription_changes_server(alter)) &&
		rp_catalog_has_row("local_node"))
		rp_subscriptions_check(alter->subname);
}

void
rp_publication_create_utility(RpUtilityCall *call)
{
	bool has_all = castNode(CreatePublicationStmt, call->planned->utilityStmt)->for_all_tables;

	rp_utility_continue(call);
	if (has_all && OidIsValid(rp_schema_oid()))
		rp_publications_check(WARNING);
}
