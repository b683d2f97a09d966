/*
 * define_sql.c
 *	  The SQL functions that define partners and feeds.
 *
 * Each takes the schema lock first, so that it reads the definitions of all earlier calls on any
 * member. Then it checks its arguments, and writes labels (definitions.c).
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "commands/trigger.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"

#include "feeds/feed_node.h"
#include "feeds/former_feeds.h"
#include "feeds/labels.h"
#include "feeds/migration.h"
#include "feeds/own_rows.h"
#include "feeds/problems.h"
#include "feeds/sequences.h"
#include "feeds/state.h"
#include "feeds/state_tables.h"
#include "feeds/tls.h"
#include "link/dsn.h"
#include "membership/setup.h"
#include "membership/write_refusal.h"
#include "node/status/events.h"
#include "node/status/protocol.h"
#include "query/pinned_name.h"
#include "schema/send/publish.h"
#include "schema/turn/lock.h"
#include "support/monotonic.h"
#include "support/pinned_settings.h"
#include "support/texts.h"
#include "support/wait.h"
#include "tables/feed_label.h"

#define CREATION_US (10 * USECS_PER_SEC)
#define LOOK_MS 10

PG_FUNCTION_INFO_V1(rp_add_partner);
PG_FUNCTION_INFO_V1(rp_drop_partner);
PG_FUNCTION_INFO_V1(rp_send_table);
PG_FUNCTION_INFO_V1(rp_receive_table);
PG_FUNCTION_INFO_V1(rp_stop_table);
PG_FUNCTION_INFO_V1(rp_refresh_feed);
PG_FUNCTION_INFO_V1(rp_set_feed_node);

/* A call that changes the definitions. */
typedef struct Defining
{
	RpNode *node;
	RpFeedDefinitions definitions; /* without the feeds */
	int settings_level;
} Defining;

/* A script defines its feeds right after create_group(), whose node is active a moment later. */
static RpNode *
node_await(const char *function)
{
	int64 until_us = rp_monotonic_us() + CREATION_US;

	while (rp_node_status(rp_node_required()) == RP_NODE_CREATING && rp_monotonic_us() < until_us)
		rp_pause(LOOK_MS, RP_WAIT_NODE_STATUS);
	return rp_active_node_required(function);
}

static Defining
defining_begin(const char *function)
{
	Defining defining = {node_await(function)};

	rp_writable_required(function);
	if (!superuser())
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("only a superuser can call %s", function),
				errhint("A feed reads and writes tables without regard to their privileges."));
	rp_write_require();
	rp_schema_lock(defining.node, RP_SCHEMA_ALL);
	defining.settings_level = NewGUCNestLevel();
	rp_setting_override("search_path", RP_PINNED_SEARCH_PATH);
	if (rp_partners_read()->node != NULL)
		rp_feeds_migrate(defining.node);
	defining.definitions = *rp_partners_read();
	return defining;
}

static Datum
defining_end(const Defining *defining)
{
	AtEOXact_GUC(false, defining->settings_level);
	return (Datum) 0;
}

static void
role_check(const Defining *defining, const char *name, const char *role)
{
	const ListCell *cell;

	if (superuser_arg(get_role_oid(role, false)))
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("the role of a partner cannot be a superuser"),
				errhint("Create a role that can only log in."));
	foreach(cell, defining->definitions.partners)
	{
		const RpPartner *other = lfirst(cell);

		if (other->role != NULL && strcmp(other->role, role) == 0 && strcmp(other->name, name) != 0)
			ereport(ERROR, errcode(ERRCODE_DUPLICATE_OBJECT),
					errmsg("role \"%s\" is already that of partner \"%s\"", role, other->name),
					errhint("Create a role for each partner."));
	}
}

/* Return the dsn to store. `former` is the partner of this name, or NULL. */
static const char *
dsn_check(const char *dsn, const RpPartner *former)
{
	RpDsnProbe probe;

	rp_dsn_inspect(dsn, &probe);
	rp_dsn_require("the partner's dsn", &probe);
	return rp_tls_dsn_to_store(dsn, former != NULL ? former->dsn : NULL);
}

static void
role_revoke(const RpPartner *partner)
{
	if (partner->role != NULL && OidIsValid(get_role_oid(partner->role, true)))
		rp_publish_command(psprintf("REVOKE USAGE ON SCHEMA " RP_FEEDS_SCHEMA " FROM %s",
									quote_identifier(partner->role)));
}

static void table_publish(Oid table, const List *feeds);

/* A dump without rows has brought the tables and the labels, but no definitions. */
static void
state_prepare(RpNode *node)
{
	const ListCell *cell;

	if (rp_labels_read(RP_PARTNER_PROVIDER, InvalidOid).tables == NIL)
	{
		rp_feed_state_create(node);
		return;
	}
	foreach(cell, rp_labels_read(RP_FEED_PROVIDER, InvalidOid).tables)
	{
		Oid table = ((RpLabeledTable *) lfirst(cell))->table;

		table_publish(table, rp_table_feeds(table));
	}
}

/* SQL: add_partner(partner name, role name, dsn text). An existing partner keeps its feeds. */
Datum
rp_add_partner(PG_FUNCTION_ARGS)
{
	const char *name = RP_ARG_NAME(0, "partner");
	const char *role = PG_ARGISNULL(1) ? NULL : NameStr(*PG_GETARG_NAME(1));
	const char *dsn = PG_ARGISNULL(2) ? NULL : text_to_cstring(PG_GETARG_TEXT_PP(2));
	Defining defining = defining_begin("replp2p.add_partner()");
	RpFeedDefinitions *definitions = &defining.definitions;
	RpPartner *partner;

	rp_name_required("partner", name);
	if ((role == NULL) == (dsn == NULL))
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("a partner needs either a role or a dsn"),
				errhint("Give the dsn in the group that connects, and the role in the other one."));
	if (role != NULL)
		role_check(&defining, name, role);
	else
		dsn = dsn_check(dsn, rp_partner_find(definitions, name));
	if (definitions->node == NULL)
	{
		state_prepare(defining.node);
		definitions->node = rp_member_name(defining.node, RP_SELF);
	}
	partner = rp_partner_find(definitions, name);
	if (partner == NULL)
	{
		partner = palloc_object(RpPartner);
		*partner = (RpPartner) {.name = name, .id = rp_definition_id()};
		definitions->partners = lappend(definitions->partners, partner);
		rp_event_report_at_commit(defining.node, (RpEvent) {RP_EVENT_FEED},
								  "partner \"%s\" was added", name);
	}
	role_revoke(partner);
	partner->role = role;
	partner->dsn = dsn;
	if (role != NULL)
		rp_publish_command(
			psprintf("GRANT USAGE ON SCHEMA " RP_FEEDS_SCHEMA " TO %s", quote_identifier(role)));
	rp_partners_publish(definitions);
	return defining_end(&defining);
}

static bool
any_is_received(const List *feeds)
{
	const ListCell *cell;

	foreach(cell, feeds)
	{
		if (((RpFeed *) lfirst(cell))->direction == RP_RECEIVE)
			return true;
	}
	return false;
}

/* Write the label of a table, and give it the trigger of guard.c if it needs that. */
static void
table_publish(Oid table, const List *feeds)
{
	bool has_trigger = OidIsValid(get_trigger_oid(table, RP_RECEIVED_TRIGGER, true));

	rp_table_feeds_publish(table, feeds); /* first, or the trigger could not be dropped */
	if (has_trigger && !any_is_received(feeds))
		rp_publish_command(
			psprintf("DROP TRIGGER " RP_RECEIVED_TRIGGER " ON %s", rp_pinned_name(table)));
	else if (!has_trigger && any_is_received(feeds))
		rp_publish_command(psprintf("CREATE TRIGGER " RP_RECEIVED_TRIGGER
									" AFTER INSERT OR UPDATE OR DELETE ON %s FOR EACH ROW"
									" EXECUTE FUNCTION " RP_RECEIVED_FUNCTION "()",
									rp_pinned_name(table)));
}

/* Return the feeds of a table, except for those of a partner in one direction or in both. */
static List *
other_feeds(Oid table, const char *partner, RpDirection direction)
{
	List *feeds = rp_table_feeds(table);
	ListCell *cell;

	foreach(cell, feeds)
	{
		const RpFeed *feed = lfirst(cell);

		if (strcmp(feed->partner, partner) == 0 &&
			(direction == RP_DIRECTIONS || feed->direction == direction))
			feeds = foreach_delete_current(feeds, cell);
	}
	return feeds;
}

/* Returns false if the table has no feed with the partner. */
static bool
table_stop(RpNode *node, Oid table, const char *partner)
{
	const List *feeds = rp_table_feeds(table);
	const List *kept = other_feeds(table, partner, RP_DIRECTIONS);
	const ListCell *cell;

	if (list_length(kept) == list_length(feeds))
		return false;
	rp_feed_sequences_continue(table, partner);
	table_publish(table, kept);
	foreach(cell, feeds)
	{
		if (strcmp(((RpFeed *) lfirst(cell))->partner, partner) == 0)
			rp_feed_end_note(node, lfirst(cell));
	}
	return true;
}

/* SQL: drop_partner(partner name). */
Datum
rp_drop_partner(PG_FUNCTION_ARGS)
{
	const char *name = RP_ARG_NAME(0, "partner");
	Defining defining = defining_begin("replp2p.drop_partner()");
	RpPartner *partner = rp_partner_required(&defining.definitions, name);
	List *const *feeds = rp_partner_required(rp_feed_definitions(), name)->feeds;
	const ListCell *cell;

	foreach(cell, list_concat_copy(feeds[RP_SEND], feeds[RP_RECEIVE]))
		(void) table_stop(defining.node, ((RpFeed *) lfirst(cell))->table, name);
	rp_former_feeds_drop(name);
	role_revoke(partner);
	defining.definitions.partners = list_delete_ptr(defining.definitions.partners, partner);
	if (defining.definitions.partners != NIL)
		rp_partners_publish(&defining.definitions);
	else
		rp_feed_state_drop();
	rp_event_report_at_commit(defining.node, (RpEvent) {RP_EVENT_FEED},
							  "partner \"%s\" was dropped", name);
	return defining_end(&defining);
}

/* ERROR if a row would have two writers, or would go back to its writer. */
static void
overlaps_check(const RpFeedTable *table, const List *others)
{
	const RpFeed *feed = table->feed;
	const ListCell *cell;

	foreach(cell, others)
	{
		const RpFeed *other = lfirst(cell);
		bool is_same = strcmp(other->partner, feed->partner) == 0;

		if ((is_same || (feed->direction == RP_RECEIVE && other->direction == RP_RECEIVE)) &&
			rp_filters_overlap(table->filter, rp_filter_make(other->filter, other->table)))
			ereport(ERROR, errcode(ERRCODE_INVALID_OBJECT_DEFINITION),
					errmsg("some of these rows of table \"%s\" are already %s partner \"%s\"",
						   RelationGetRelationName(table->rel),
						   other->direction == RP_SEND ? "sent to" : "received from",
						   other->partner),
					errdetail("Each row has one group that writes it."),
					errhint("Give the two feeds filters with different values in one column."));
	}
}

static void
feed_check(const RpFeed *feed, const List *others)
{
	RpFeedTable *table = rp_feed_table_open(feed, AccessShareLock);

	if (table->rel->rd_rel->relispartition ||
		RelationGetNamespace(table->rel) == get_namespace_oid(RP_FEEDS_SCHEMA, false))
		ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
				errmsg("table \"%s\" cannot have a feed", RelationGetRelationName(table->rel)),
				errhint("Name a table of the application. For a partition, name its partitioned "
						"table, and give a filter."));
	rp_feed_whole_check(feed);
	overlaps_check(table, others);
	rp_feed_sequences_warn(table);
	if (feed->direction == RP_SEND)
		rp_feed_columns_choose(table);
	else
		rp_feed_writable_check(table);
	rp_feed_table_close(table);
}

static bool
feeds_are_equal(const RpFeed *a, const RpFeed *b)
{
	return rp_filters_are_equal(a->filter, b->filter) && a->keeps_rows == b->keeps_rows &&
		   a->lost_column == b->lost_column &&
		   strcmp(rp_texts_join(a->columns), rp_texts_join(b->columns)) == 0;
}

/* A call replaces the whole feed. So a forgotten argument would expose or delete rows. */
static void
widening_check(const RpFeed *former, const RpFeed *feed)
{
	const char *lacking = former->filter != NULL && feed->filter == NULL   ? "filter"
						  : former->columns != NIL && feed->columns == NIL ? "columns"
																		   : NULL;

	if (lacking != NULL)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("this feed was defined with the argument %s, which the call lacks", lacking),
				errhint("Give all arguments again, as the view replp2p.feeds shows them. To do "
						"without one, call replp2p.stop_table() first."));
}

static bool
has_sent(const RpFeed *feed, const char *column)
{
	return feed != NULL && (feed->columns == NIL || rp_texts_contain(feed->columns, column) ||
							rp_texts_contain(feed->withdrawn, column));
}

/* Return the columns that a sender leaves out, although the partner has got them before. */
static List *
columns_withdrawn(RpNode *node, const RpFeed *feed, const RpFeed *replaced)
{
	const List *formers = rp_former_feeds(node, feed);
	Relation rel = table_open(feed->table, NoLock);
	List *withdrawn = NIL;

	for (int a = 0; feed->columns != NIL && a < RelationGetNumberOfAttributes(rel); a++)
	{
		Form_pg_attribute att = TupleDescAttr(RelationGetDescr(rel), a);
		char *name = pstrdup(NameStr(att->attname));
		bool was_sent = has_sent(replaced, name);
		const ListCell *cell;

		foreach(cell, formers)
			was_sent |= has_sent(((RpFormerFeed *) lfirst(cell))->feed, name);
		if (was_sent && !att->attisdropped && !rp_texts_contain(feed->columns, name))
			withdrawn = lappend(withdrawn, name);
	}
	table_close(rel, NoLock);
	return rp_texts_sorted(withdrawn);
}

static List *
columns_argument(ArrayType *array)
{
	if (array_contains_nulls(array) || ARR_NDIM(array) != 1)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("argument columns must be a list of names"),
				errhint("Leave it out to choose all columns."));
	return rp_texts_sorted(rp_texts_list(PointerGetDatum(array)));
}

/* The arguments of send_table() and receive_table(). That of release 0.2.0 has the first three. */
enum
{
	ARG_PARTNER,
	ARG_RELATION,
	ARG_FILTER,
	ARG_COLUMNS,
	ARG_DELETES,
	ARG_REPLACE
};

static bool
is_given(FunctionCallInfo fcinfo, int argument)
{
	return argument < PG_NARGS() && !PG_ARGISNULL(argument);
}

static RpFeed
feed_of_call(FunctionCallInfo fcinfo, const Defining *defining, RpDirection direction)
{
	RpFeed feed = {(rp_arg_required(fcinfo, ARG_RELATION, "relation"), PG_GETARG_OID(ARG_RELATION)),
				   RP_ARG_NAME(ARG_PARTNER, "partner"), direction, rp_definition_id()};

	(void) rp_partner_required(&defining->definitions, feed.partner);
	LockRelationOid(feed.table, AccessShareLock);
	if (get_rel_name(feed.table) == NULL)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE),
				errmsg("table with OID %u does not exist", feed.table));
	if (is_given(fcinfo, ARG_FILTER))
		feed.filter = rp_filter_canonical(PG_GETARG_JSONB_P(ARG_FILTER), feed.table);
	if (feed.filter != NULL && rp_filter_columns(feed.filter) == NIL)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("the filter is empty"),
				errhint("To choose all rows, leave it out."));
	if (is_given(fcinfo, ARG_COLUMNS))
		feed.columns = columns_argument(PG_GETARG_ARRAYTYPE_P(ARG_COLUMNS));
	feed.keeps_rows = is_given(fcinfo, ARG_DELETES) && !PG_GETARG_BOOL(ARG_DELETES);
	if (direction == RP_RECEIVE && (feed.columns != NIL || feed.keeps_rows))
		rp_protocol_required(defining->node, P2P_PROTOCOL_PRIVATE_FEEDS,
							 "receive_table() with columns or deletes");
	return feed;
}

static Datum
feed_define(FunctionCallInfo fcinfo, RpDirection direction)
{
	Defining defining =
		defining_begin(psprintf("replp2p.%s_table()", rp_direction_names[direction]));
	RpFeed feed = feed_of_call(fcinfo, &defining, direction);
	const RpFeed *replaced = rp_table_feed(feed.table, feed.partner, direction);
	List *others = other_feeds(feed.table, feed.partner, direction);

	/* a script that runs again causes no comparison */
	if (replaced != NULL && feeds_are_equal(replaced, &feed))
		return defining_end(&defining);
	if (replaced != NULL)
		widening_check(replaced, &feed);
	if (replaced != NULL && direction == RP_RECEIVE)
		rp_feed_sequences_continue(feed.table, feed.partner);
	feed_check(&feed, others);
	if (direction == RP_SEND && rp_labels_are_private())
		feed.withdrawn = columns_withdrawn(defining.node, &feed, replaced);
	table_publish(feed.table, lappend(others, &feed));
	if (direction == RP_RECEIVE && !(is_given(fcinfo, ARG_REPLACE) && PG_GETARG_BOOL(ARG_REPLACE)))
		rp_own_rows_check(defining.node, &feed, replaced);
	if (replaced != NULL)
		rp_feed_end_note(defining.node, replaced);
	rp_former_feeds_supersede(&feed);
	(void) rp_lost_feeds_forget(feed.table, feed.partner, direction);
	return defining_end(&defining);
}

/* SQL: send_table(partner name, relation regclass, filter jsonb, columns text[]). */
Datum
rp_send_table(PG_FUNCTION_ARGS)
{
	return feed_define(fcinfo, RP_SEND);
}

/* SQL: receive_table(), with the arguments of send_table(), deletes bool, and replace bool. */
Datum
rp_receive_table(PG_FUNCTION_ARGS)
{
	return feed_define(fcinfo, RP_RECEIVE);
}

/* SQL: stop_table(partner name, relation regclass). */
Datum
rp_stop_table(PG_FUNCTION_ARGS)
{
	const char *partner = RP_ARG_NAME(0, "partner");
	Oid table = (rp_arg_required(fcinfo, 1, "relation"), PG_GETARG_OID(1));
	Defining defining = defining_begin("replp2p.stop_table()");
	bool had_lost =
		get_rel_name(table) != NULL && rp_lost_feeds_forget(table, partner, RP_DIRECTIONS);

	if (!table_stop(defining.node, table, partner) && !had_lost)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_OBJECT),
				errmsg("this table has no feed with partner \"%s\"", partner),
				errhint("See the view replp2p.feeds."));
	return defining_end(&defining);
}

/* SQL: refresh_feed(partner name). With a new id, the partner has no state, and other digests. */
Datum
rp_refresh_feed(PG_FUNCTION_ARGS)
{
	const char *name = RP_ARG_NAME(0, "partner");
	Defining defining = defining_begin("replp2p.refresh_feed()");

	rp_partner_required(&defining.definitions, name)->id = rp_definition_id();
	rp_partners_publish(&defining.definitions);
	rp_event_report_at_commit(defining.node, (RpEvent) {RP_EVENT_FEED},
							  "the feeds of partner \"%s\" were refreshed", name);
	return defining_end(&defining);
}

/* SQL: set_feed_node(node_name name). */
Datum
rp_set_feed_node(PG_FUNCTION_ARGS)
{
	const char *name = RP_ARG_NAME(0, "node_name");
	Defining defining = defining_begin("replp2p.set_feed_node()");
	int slot = rp_member_by_name(defining.node, name);

	if (defining.definitions.node == NULL)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("the group has no partner"), errhint("Call replp2p.add_partner() first."));
	if (slot < 0 || defining.node->members[slot].status != RP_MEMBER_ADMITTED ||
		defining.node->members[slot].role != RP_ROLE_PEER)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("the group has no member \"%s\" that accepts writes", name),
				errhint("See replp2p.stat_members."));
	rp_feed_node_choose(defining.node, &defining.definitions, rp_member_name(defining.node, slot));
	rp_partners_publish(&defining.definitions);
	rp_event_report_at_commit(defining.node, (RpEvent) {RP_EVENT_FEED},
							  "the feed node is now \"%s\", while the group has no leader", name);
	return defining_end(&defining);
}
