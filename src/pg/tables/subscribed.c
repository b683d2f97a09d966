/*
 * subscribed.c
 *	  The subscriptions of this database, built-in and of pglogical, and its publications.
 *
 * guard/subscriptions.c says which subscriptions a node refuses, and query/publications.h which
 * publications.
 */
#include "postgres.h"

#include "commands/extension.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "link/publisher.h"
#include "query/catalog.h"
#include "query/publications.h"
#include "query/subscriptions.h"
#include "support/settings.h"
#include "tables/subscribed.h"
#include "tables/tables.h"

/* Copy a row of the query. Its list has all tables so far. */
static RpSubscription *
subscription_of_row(uint64 row)
{
	RpSubscription *subscription = palloc0_object(RpSubscription);
	ArrayIterator tables = array_create_iterator(DatumGetArrayTypeP(rp_column(row, 8)), 0, NULL);
	Datum table;
	bool isnull;

	subscription->name = TextDatumGetCString(rp_column(row, 1));
	subscription->conninfo = TextDatumGetCString(rp_column(row, 2));
	subscription->slot = TextDatumGetCString(rp_column(row, 3));
	subscription->origin = TextDatumGetCString(rp_column(row, 4));
	subscription->is_enabled = DatumGetBool(rp_column(row, 5));
	subscription->forwards = DatumGetBool(rp_column(row, 6));
	subscription->feeds_group = DatumGetBool(rp_column(row, 7));
	while (array_iterate(tables, &table, &isnull))
		subscription->tables = lappend_oid(subscription->tables, DatumGetObjectId(table));
	return subscription;
}

static void
tables_classify(RpSubscription *subscription)
{
	ListCell *cell;

	foreach(cell, subscription->tables)
	{
		subscription->has_own_tables |= get_rel_namespace(lfirst_oid(cell)) == rp_schema_oid();
		if (rp_table_is_replicated(lfirst_oid(cell)))
			subscription->feeds_group = true;
		else
			subscription->tables = foreach_delete_current(subscription->tables, cell);
	}
}

List *
rp_subscriptions_read(void)
{
	MemoryContext caller = CurrentMemoryContext;
	bool has_pglogical = OidIsValid(get_extension_oid("pglogical", true));
	List *subscriptions = NIL;
	RpCatalog catalog;
	ListCell *cell;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(psprintf("SELECT name, conninfo, slot, origin, is_enabled, forwards,"
								" tables IS NULL, coalesce(tables, '{}') FROM (%s%s) s ORDER BY 1",
								RP_SUBSCRIPTIONS_SQL,
								has_pglogical ? RP_PGLOGICAL_SUBSCRIPTIONS_SQL : ""),
					   SPI_OK_SELECT, NULL, 0);
	MemoryContextSwitchTo(caller);
	for (uint64 i = 0; i < n; i++)
		subscriptions = lappend(subscriptions, subscription_of_row(i));
	rp_catalog_close(&catalog);
	foreach(cell, subscriptions)
		tables_classify(lfirst(cell));
	return subscriptions;
}

bool
rp_group_is_own(const char *fingerprint)
{
	RpArg args[] = {rp_arg_text(fingerprint)};

	return fingerprint[0] != '\0' &&
		   rp_catalog_execute("SELECT WHERE replp2p.group_fingerprint() = $1", SPI_OK_SELECT, args,
							  lengthof(args)) > 0;
}

void
rp_subscription_refuse(const char *name)
{
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("subscription \"%s\" cannot feed a node with the rows of its own group", name),
			errdetail("Its publisher is a member. Each row would return there, and be published "
					  "again."),
			errhint("Members need no subscription to one another, so drop it if it exists. "
					"\"replp2p add\" turns a subscriber into a node."));
}

void
rp_subscriptions_check(const char *name)
{
	const ListCell *cell;

	foreach(cell, rp_subscriptions_read())
	{
		const RpSubscription *subscription = lfirst(cell);
		RpPublisher *publisher = rp_publisher_make(subscription->conninfo, rp_connect_timeout_s);

		if (subscription->is_enabled && subscription->feeds_group &&
			(name == NULL || strcmp(name, subscription->name) == 0) &&
			rp_publisher_is_member(publisher))
			rp_subscription_refuse(subscription->name);
		rp_publisher_close(publisher);
	}
}

bool
rp_publisher_is_member(RpPublisher *publisher)
{
	RpPublisherFacts facts;

	return rp_publisher_identify(publisher, &facts) && rp_group_is_own(facts.group);
}

char *
rp_publications_describe(char **hint)
{
	MemoryContext caller = CurrentMemoryContext;
	char *message = NULL;
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	if (rp_catalog_run("SELECT array_to_string(names, ', '), commands"
					   " FROM (" RP_PUBLICATIONS_SQL ") p",
					   SPI_OK_SELECT, NULL, 0) > 0)
	{
		MemoryContextSwitchTo(caller);
		message = psprintf(RP_PUBLICATIONS_HARM ": %s", TextDatumGetCString(rp_column(0, 1)));
		*hint = psprintf(RP_PUBLICATIONS_HINT "\n%s", TextDatumGetCString(rp_column(0, 2)));
	}
	rp_catalog_close(&catalog);
	return message;
}

void
rp_publications_check(int elevel)
{
	char *hint = NULL;
	const char *message = rp_publications_describe(&hint);

	if (message != NULL)
		ereport(elevel, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg_internal("%s", message), errhint("%s", hint));
}
