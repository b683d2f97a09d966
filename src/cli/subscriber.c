/*
 * subscriber.c
 *	  What init and add do about logical replication, built-in or by pglogical.
 *
 * A subscriber joins by copying the differences, so it does not matter how far it lags. Its
 * subscriptions are disabled before the join, and dropped after it. Until then, the user can give
 * up the join and enable them again. The same happens to subscriptions of members to the new node,
 * after they have got its last writes.
 *
 * The plan is made before the server has the extension. At that time, only the name of a slot tells
 * where a subscription leads. Before it is disabled or dropped, its server asks the publisher.
 */
#include "postgres_fe.h"

#include "commands.h"
#include "files.h"
#include "output.h"
#include "removed_rows.h"
#include "spokes.h"
#include "subscriber.h"

#include "query/publications.h"
#include "query/subscriptions.h"

#define LOOK_US 100000
#define MAX_LISTED_DIFFERENCES 30

/* A subscription between the new node and a member, in either direction. */
typedef struct Feed
{
	Session *subscriber;
	Session *publisher;
	const char *name;
	const char *identifier; /* the name, quoted for SQL */
	const char *slot;
	bool is_enabled;
	bool is_builtin;
	struct Feed *next;
} Feed;

static bool is_confirmed = false;

void
publications_check(Session *node)
{
	const PGresult *found =
		sql_rows(node,
				 "SELECT array_to_string(names, ', '), commands FROM (" RP_PUBLICATIONS_SQL ") p",
				 NO_ARGS);

	if (PQntuples(found) == 0)
		return;
	pg_log_error(RP_PUBLICATIONS_HARM ": %s", text_clean(PQgetvalue(found, 0, 0)));
	pg_log_error_hint(RP_PUBLICATIONS_HINT);
	fprintf(stderr, "\n%s\n\n", text_clean(PQgetvalue(found, 0, 1)));
	pg_log_info("run them in database %s, and then this command again", session_place(node));
	action_await(node, options.name, "needs publications");
}

/* Return whether the slot of a subscription exists, and meets a condition. */
static bool
slot_is(const Feed *feed, const char *condition)
{
	return sql_value(feed->publisher,
					 psprintf("SELECT 1 FROM pg_replication_slots"
							  " WHERE slot_name = $1 AND database = current_database() AND %s",
							  condition),
					 ARGS(feed->slot)) != NULL;
}

static void
slot_wait_while(const Feed *feed, const char *condition, const char *what)
{
	const char *text = psprintf("waiting until subscription \"%s\" of %s has %s", feed->name,
								session_place(feed->subscriber), what);

	while (!options.dry_run && slot_is(feed, condition))
	{
		progress_show(text, -1);
		pg_usleep(LOOK_US);
	}
	progress_clear();
}

/* Return whether a subscription leads to feed->publisher. */
static bool
feed_is_real(const Feed *feed, const char *conninfo)
{
	const char *fingerprint;

	if (!extension_exists(feed->subscriber) || !extension_exists(feed->publisher))
		return slot_is(feed, "true");
	fingerprint =
		sql_value(feed->subscriber, "SELECT replp2p.publisher_fingerprint($1)", ARGS(conninfo));
	if (fingerprint == NULL && slot_is(feed, "true"))
		fail("Correct its connection string, and run this command again.",
			 "subscription \"%s\" of %s cannot connect to its publisher", feed->name,
			 session_place(feed->subscriber));
	return sql_value(feed->publisher, "SELECT 1 WHERE replp2p.node_fingerprint() = $1",
					 ARGS(fingerprint)) != NULL;
}

static const PGresult *
subscriptions_read(Session *session)
{
	bool has_pglogical =
		sql_value(session, "SELECT 1 FROM pg_extension WHERE extname = 'pglogical'", NO_ARGS);

	return sql_rows(session,
					psprintf("SELECT name, quote_ident(name), slot, is_enabled, is_builtin,"
							 " conninfo FROM (%s%s) s ORDER BY 1 DESC",
							 RP_SUBSCRIPTIONS_SQL,
							 has_pglogical ? RP_PGLOGICAL_SUBSCRIPTIONS_SQL : ""),
					NO_ARGS);
}

/* Prepend the subscriptions of one database to another one to a list. */
static Feed *
feeds_add(Feed *list, Session *subscriber, Session *publisher)
{
	const PGresult *rows = subscriptions_read(subscriber);

	for (int i = 0; i < PQntuples(rows); i++)
	{
		Feed feed = {subscriber,
					 publisher,
					 PQgetvalue(rows, i, 0),
					 PQgetvalue(rows, i, 1),
					 PQgetvalue(rows, i, 2),
					 PQgetvalue(rows, i, 3)[0] == 't',
					 PQgetvalue(rows, i, 4)[0] == 't',
					 list};

		if (feed_is_real(&feed, PQgetvalue(rows, i, 5)))
			list = memcpy(pg_malloc(sizeof(Feed)), &feed, sizeof(Feed));
	}
	return list;
}

static bool
replicates_logically(Session *node)
{
	return PQntuples(subscriptions_read(node)) > 0 ||
		   sql_value(node,
					 "SELECT 1 FROM pg_replication_slots"
					 " WHERE database = current_database() AND plugin <> 'replp2p'",
					 NO_ARGS) != NULL;
}

/* Return all subscriptions between a database and the members. The session of via may have ended.
 */
static Feed *
feeds_find(Session *node, const Session *via)
{
	Session *sponsor;
	const PGresult *others;
	Session **members;
	Feed *list;

	if (!replicates_logically(node))
		return NULL;
	sponsor = session_require(session_try(via->dsn, false));
	list = feeds_add(feeds_add(NULL, sponsor, node), node, sponsor);
	others = sql_rows(sponsor,
					  "SELECT node_name, dsn FROM replp2p.stat_members"
					  " WHERE state NOT IN ('left', 'evicted') AND NOT self AND node_name <> $1",
					  ARGS(options.name));
	members = members_try(sponsor, others, false);
	for (int i = 0; i < PQntuples(others); i++)
	{
		Session *member = members[i];

		if (session_is_open(member))
			list = feeds_add(feeds_add(list, member, node), node, member);
		else if (!dsn_is_spoke(PQgetvalue(others, i, 1)))
			pg_log_warning("could not log in to node \"%s\", to look for subscriptions",
						   text_clean(PQgetvalue(others, i, 0)));
	}
	if (spokes_list(sponsor) != NULL)
		pg_log_warning("cannot look for subscriptions on these spokes: %s", spokes_list(sponsor));
	return list;
}

bool
subscriber_is_found(Session *node, Session *via)
{
	return feeds_find(node, via) != NULL;
}

/* Exit if the schemas differ. The join compares them exactly, but only when it has begun. */
static void
schema_check(Session *node, Session *via)
{
	const char *is_same_major =
		PQserverVersion(node->conn) / 10000 == PQserverVersion(via->conn) / 10000 ? "t" : "f";
	const PGresult *lines = sql_rows(node, schema_differences_sql,
									 ARGS(sql_value(node, schema_sql, ARGS(is_same_major)),
										  sql_value(via, schema_sql, ARGS(is_same_major))));

	if (PQntuples(lines) == 0)
		return;
	pg_log_error("database %s has a subscription with the group, but another schema:",
				 session_place(node));
	for (int i = 0; i < Min(PQntuples(lines), MAX_LISTED_DIFFERENCES); i++)
		fprintf(stderr, "    %s\n", text_clean(PQgetvalue(lines, i, 0)));
	if (PQntuples(lines) > MAX_LISTED_DIFFERENCES)
		fprintf(stderr, "    and %d more\n", PQntuples(lines) - MAX_LISTED_DIFFERENCES);
	pg_log_error_hint("Make the schemas equal, and run this command again. pg_dump --schema-only "
					  "prints the definitions. A missing table can stay empty. Or add a new, empty "
					  "database instead.");
	action_await(node, options.name, "needs schema");
}

/* Print one step of the plan for each subscription. */
static void
steps_print(const Feed *list, const char *verb, bool with_slot)
{
	for (const Feed *feed = list; feed != NULL; feed = feed->next)
		fprintf(stderr, "    %s %ssubscription \"%s\" of %s%s\n", verb,
				feed->is_builtin ? "" : "pglogical ", text_clean(feed->name),
				session_place(feed->subscriber),
				with_slot ? psprintf(", and its slot at %s", session_place(feed->publisher)) : "");
}

void
subscriber_confirm(Session *node, Session *via)
{
	const Feed *list = feeds_find(node, via);

	schema_check(node, via);
	pg_log_info("subscriptions connect database %s with the group; the plan is:",
				session_place(node));
	steps_print(list, "disable", false);
	fputs("    join, and replace the rows that differ from those of the group\n", stderr);
	steps_print(list, "drop", true);
	pg_log_info("clients must not write to this database meanwhile; \"replp2p conflicts\" will "
				"show the replaced rows");
	removed_rows_print(node, via);
	confirmation_require("Continue?");
	is_confirmed = true;
}

/* Wait until a member has what was written on the new node. The join would replace that. */
static void
feed_drain(const Feed *feed)
{
	const char *end = sql_value(feed->publisher, "SELECT pg_current_wal_flush_lsn()", NO_ARGS);

	slot_wait_while(feed, psprintf("confirmed_flush_lsn < '%s'", end), "caught up");
}

static void
feed_disable(const Feed *feed)
{
	sql_change(feed->subscriber,
			   feed->is_builtin ? psprintf("ALTER SUBSCRIPTION %s DISABLE", feed->identifier)
								: psprintf("SELECT pglogical.alter_subscription_disable(%s, true)",
										   sql_literal(feed->subscriber, feed->name)),
			   NO_ARGS);
}

/* Use the same indexes as replica identities as the group, which has chosen some automatically. */
static void
identities_take(Session *node, Session *via)
{
	sql_change_each(
		node,
		"SELECT format('ALTER TABLE %s REPLICA IDENTITY %s', indrelid::regclass,"
		"  CASE WHEN indisreplident THEN 'DEFAULT' ELSE 'USING INDEX ' || quote_ident(relname) END)"
		" FROM pg_index JOIN pg_class ON oid = indexrelid"
		" WHERE indisreplident <> (oid::regclass::text = ANY ($1)) ORDER BY indisreplident DESC",
		ARGS(sql_value(
			via, "SELECT ARRAY(SELECT indexrelid::regclass FROM pg_index WHERE indisreplident)",
			NO_ARGS)));
}

void
subscriber_detach(Session *node, Session *via)
{
	const Feed *list = feeds_find(node, via);

	if (list == NULL)
		fail("Create a new database for the node.",
			 "database %s is no subscriber of the group: only the name of a slot is the same",
			 session_place(node));
	for (const Feed *feed = list; feed != NULL; feed = feed->next)
	{
		if (feed->is_enabled && feed->publisher == node)
			feed_drain(feed);
	}
	for (const Feed *feed = list; feed != NULL; feed = feed->next)
	{
		if (feed->is_enabled)
			feed_disable(feed);
		slot_wait_while(feed, "active", "stopped");
	}
	identities_take(node, via);
}

/* The slot goes first, because a later run finds it only by its subscription. */
static void
feed_drop(const Feed *feed)
{
	slot_wait_while(feed, "active", "stopped");
	if (slot_is(feed, "true"))
		sql_change(feed->publisher,
				   psprintf("SELECT pg_drop_replication_slot(%s)",
							sql_literal(feed->publisher, feed->slot)),
				   NO_ARGS);
	if (!feed->is_builtin)
	{
		sql_change(feed->subscriber,
				   psprintf("SELECT pglogical.drop_subscription(%s)",
							sql_literal(feed->subscriber, feed->name)),
				   NO_ARGS);
		return;
	}
	sql_change(feed->subscriber,
			   psprintf("ALTER SUBSCRIPTION %s SET (slot_name = NONE)", feed->identifier), NO_ARGS);
	/* this also drops the slots of unfinished copies */
	sql_change(feed->subscriber, psprintf("DROP SUBSCRIPTION %s", feed->identifier), NO_ARGS);
}

void
subscriber_finish(Session *node, Session *via)
{
	for (const Feed *feed = feeds_find(node, via); feed != NULL; feed = feed->next)
	{
		const char *what =
			psprintf("subscription \"%s\" of %s", feed->name, session_place(feed->subscriber));

		if (feed->is_enabled && !(options.dry_run && is_confirmed))
			continue;
		if (!is_confirmed)
			confirmation_require(psprintf("Drop %s, and its slot?", what));
		feed_drop(feed);
		if (!options.dry_run)
			pg_log_info("dropped %s, and its slot", text_clean(what));
	}
}
