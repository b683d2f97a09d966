/*
 * definitions.c
 *	  The partners of this group, and the tables that it sends to them or receives from them.
 *
 * Definitions are security labels. So they reach all members as schema changes, follow a renamed
 * table, and are dumped and dropped with it. The label of the table price could be
 *
 *	  [{"partner": "shop7", "direction": "send", "id": "81..", "filter": {"shop_id": 7}}]
 *
 * The partners are in a label of the table replp2p_feeds.positions (state.c):
 *
 *	  {"node": "berlin", "former_nodes": [], "handover": "0",
 *	   "partners": [{"name": "shop7", "id": "45..", "role": "shop7"}]}
 *
 * Each process caches them. A new label invalidates the relation replp2p.local_node as a signal.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "commands/seclabel.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/inval.h"
#include "utils/json.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "feeds/definitions.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "schema/send/publish.h"
#include "server/callbacks.h"
#include "server/compat_rights.h"
#include "tables/feed_label.h"
#include "tables/placement_label.h"

const char *const rp_direction_names[RP_DIRECTIONS] = {"send", "receive"};

static RpFeedDefinitions *cached = NULL;
static bool is_stale = true;
static Oid signal_table = InvalidOid;
static Oid partners_table = InvalidOid;

pg_noreturn static void
label_refuse(void)
{
	ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
			errmsg("invalid security label of a feed"),
			errhint("Call replp2p.add_partner(), send_table() or receive_table()."));
}

static JsonbContainer *
json_parse(const char *text)
{
	return &DatumGetJsonbP(DirectFunctionCall1(jsonb_in, CStringGetDatum(text)))->root;
}

/* Return a member of an object, or NULL. */
static JsonbValue *
member_find(JsonbContainer *object, const char *name)
{
	if (!JsonContainerIsObject(object))
		label_refuse();
	return getKeyJsonValueFromContainer(object, name, (int) strlen(name), NULL);
}

static char *
string_of(const JsonbValue *value)
{
	if (value == NULL || value->type != jbvString)
		label_refuse();
	return pnstrdup(value->val.string.val, value->val.string.len);
}

static JsonbContainer *
container_of(const JsonbValue *value)
{
	if (value == NULL || value->type != jbvBinary)
		label_refuse();
	return value->val.binary.data;
}

static char *
member_string_or_null(JsonbContainer *object, const char *name)
{
	const JsonbValue *value = member_find(object, name);

	return value != NULL ? string_of(value) : NULL;
}

static int64
member_number(JsonbContainer *object, const char *name)
{
	return (int64) strtou64(string_of(member_find(object, name)), NULL, 10);
}

/* Return the elements of an array: JsonbValue *. */
static List *
elements_of(JsonbContainer *array)
{
	List *elements = NIL;

	if (!JsonContainerIsArray(array))
		label_refuse();
	for (uint32 i = 0; i < JsonContainerSize(array); i++)
		elements = lappend(elements, getIthJsonbValueFromContainer(array, i));
	return elements;
}

static List *
member_strings(JsonbContainer *object, const char *name)
{
	const JsonbValue *array = member_find(object, name);
	List *strings = array != NULL ? elements_of(container_of(array)) : NIL;
	ListCell *cell;

	foreach(cell, strings)
		lfirst(cell) = string_of(lfirst(cell));
	return strings;
}

static List *
feeds_parse(Oid table, const char *label)
{
	List *feeds = elements_of(json_parse(label));
	ListCell *cell;

	foreach(cell, feeds)
	{
		JsonbContainer *object = container_of(lfirst(cell));
		JsonbValue *filter = member_find(object, "filter");
		const char *direction = string_of(member_find(object, "direction"));
		RpFeed *feed = palloc_object(RpFeed);

		*feed =
			(RpFeed) {.table = table,
					  .partner = string_of(member_find(object, "partner")),
					  .direction = strcmp(direction, rp_direction_names[RP_SEND]) == 0 ? RP_SEND
																					   : RP_RECEIVE,
					  .id = member_number(object, "id"),
					  .filter = filter != NULL ? JsonbValueToJsonb(filter) : NULL,
					  .columns = member_strings(object, "columns")};
		if (strcmp(direction, rp_direction_names[feed->direction]) != 0)
			label_refuse();
		lfirst(cell) = feed;
	}
	return feeds;
}

static void
partners_parse(const char *label, RpFeedDefinitions *definitions)
{
	JsonbContainer *root = json_parse(label);
	ListCell *cell;

	definitions->node = string_of(member_find(root, "node"));
	definitions->former_nodes = member_strings(root, "former_nodes");
	definitions->handover = member_number(root, "handover");
	definitions->partners = elements_of(container_of(member_find(root, "partners")));
	foreach(cell, definitions->partners)
	{
		JsonbContainer *object = container_of(lfirst(cell));
		RpPartner *partner = palloc_object(RpPartner);

		*partner = (RpPartner) {.name = string_of(member_find(object, "name")),
								.role = member_string_or_null(object, "role"),
								.dsn = member_string_or_null(object, "dsn"),
								.id = member_number(object, "id")};
		lfirst(cell) = partner;
	}
	if (list_length(definitions->partners) > RP_MAX_PARTNERS)
		ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				errmsg("a group can have at most %d partners", RP_MAX_PARTNERS),
				errhint("Pass the rows on through further groups."));
}

static const char *
label_of(Oid table, const char *provider)
{
	return GetSecurityLabel(&(ObjectAddress) {RelationRelationId, table, 0}, provider);
}

List *
rp_table_feeds(Oid table)
{
	const char *label = label_of(table, RP_FEED_PROVIDER);

	return label != NULL ? feeds_parse(table, label) : NIL;
}

static void
relation_changed(Oid relid)
{
	is_stale |= !OidIsValid(relid) || relid == signal_table || relid == partners_table;
}

/* Read all labels, in CurrentMemoryContext. */
static RpFeedDefinitions *
definitions_read(void)
{
	RpFeedDefinitions *definitions = palloc0_object(RpFeedDefinitions);
	const char *label;
	ListCell *cell;

	signal_table = rp_catalog_table("local_node");
	partners_table = rp_table_of(RP_FEEDS_SCHEMA, "positions");
	label = OidIsValid(partners_table) ? label_of(partners_table, RP_PARTNER_PROVIDER) : NULL;
	if (label != NULL)
	{
		partners_parse(label, definitions);
		definitions->hash = hash_bytes_extended((const uint8 *) label, (int) strlen(label), 0);
	}
	foreach(cell, rp_labeled_objects(RP_FEED_PROVIDER))
		definitions->feeds = list_concat(definitions->feeds, rp_table_feeds(lfirst_oid(cell)));
	foreach(cell, definitions->feeds)
	{
		RpFeed *feed = lfirst(cell);
		RpPartner *partner = rp_partner_find(definitions, feed->partner);

		definitions->hash += (uint64) feed->id;
		if (partner != NULL)
			partner->feeds[feed->direction] = lappend(partner->feeds[feed->direction], feed);
	}
	return definitions;
}

const RpFeedDefinitions *
rp_feed_definitions(void)
{
	MemoryContext old;

	rp_relations_watch(relation_changed);
	AcceptInvalidationMessages();
	if (cached != NULL && !is_stale)
		return cached;
	if (cached != NULL)
		MemoryContextSetParent(GetMemoryChunkContext(cached), TopTransactionContext);
	cached = NULL;
	is_stale = false;
	old = MemoryContextSwitchTo(
		AllocSetContextCreate(TopTransactionContext, "replp2p feeds", ALLOCSET_SMALL_SIZES));
	cached = definitions_read();
	MemoryContextSetParent(MemoryContextSwitchTo(old), TopMemoryContext);
	return cached;
}

/* add_partner() has granted the schema, so that a later role of the same name is no partner. */
const RpPartner *
rp_partner_of_role(Oid role)
{
	const char *name = GetUserNameFromId(role, false);
	Oid schema = get_namespace_oid(RP_FEEDS_SCHEMA, true);
	const ListCell *cell;

	if (!OidIsValid(schema) || !rp_schema_is_usable(schema, role))
		return NULL;
	foreach(cell, rp_feed_definitions()->partners)
	{
		const RpPartner *partner = lfirst(cell);

		if (partner->role != NULL && strcmp(partner->role, name) == 0)
			return partner;
	}
	return NULL;
}

RpPartner *
rp_partner_find(const RpFeedDefinitions *definitions, const char *name)
{
	ListCell *cell;

	foreach(cell, definitions->partners)
	{
		if (strcmp(((RpPartner *) lfirst(cell))->name, name) == 0)
			return lfirst(cell);
	}
	return NULL;
}

RpPartner *
rp_partner_required(const RpFeedDefinitions *definitions, const char *name)
{
	RpPartner *partner = rp_partner_find(definitions, name);

	if (partner == NULL)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_OBJECT),
				errmsg("partner \"%s\" does not exist", name),
				errhint("See the view replp2p.partners, or call replp2p.add_partner()."));
	return partner;
}

/* Append a further member of an object, unless the value is NULL. */
static void
string_append(StringInfo json, const char *name, const char *value)
{
	if (value == NULL)
		return;
	appendStringInfo(json, ", \"%s\": ", name);
	escape_json(json, value);
}

static void
strings_append(StringInfo json, const char *name, const List *values)
{
	const ListCell *cell;

	appendStringInfo(json, ", \"%s\": [", name);
	foreach(cell, values)
	{
		appendStringInfoString(json, foreach_current_index(cell) > 0 ? ", " : "");
		escape_json(json, lfirst(cell));
	}
	appendStringInfoChar(json, ']');
}

static void
label_publish(const char *provider, Oid table, const char *label)
{
	rp_publish_command(psprintf("SECURITY LABEL FOR %s ON TABLE %s IS %s", provider,
								rp_pinned_name(table),
								label != NULL ? quote_literal_cstr(label) : "NULL"));
	CommandCounterIncrement();
}

void
rp_table_feeds_publish(Oid table, const List *feeds)
{
	StringInfo json = makeStringInfo();
	const ListCell *cell;

	foreach(cell, feeds)
	{
		const RpFeed *feed = lfirst(cell);

		appendStringInfo(json, "%s{\"id\": \"" INT64_FORMAT "\"", json->len > 0 ? ", " : "",
						 feed->id);
		string_append(json, "partner", feed->partner);
		string_append(json, "direction", rp_direction_names[feed->direction]);
		if (feed->filter != NULL)
			appendStringInfo(json, ", \"filter\": %s",
							 JsonbToCString(NULL, &feed->filter->root, VARSIZE(feed->filter)));
		if (feed->columns != NIL)
			strings_append(json, "columns", feed->columns);
		appendStringInfoChar(json, '}');
	}
	label_publish(RP_FEED_PROVIDER, table, feeds != NIL ? psprintf("[%s]", json->data) : NULL);
}

void
rp_partners_publish(const RpFeedDefinitions *definitions)
{
	StringInfo json = makeStringInfo();
	const ListCell *cell;

	appendStringInfo(json, "{\"handover\": \"" INT64_FORMAT "\"", definitions->handover);
	string_append(json, "node", definitions->node);
	strings_append(json, "former_nodes", definitions->former_nodes);
	appendStringInfoString(json, ", \"partners\": [");
	foreach(cell, definitions->partners)
	{
		const RpPartner *partner = lfirst(cell);

		appendStringInfo(json, "%s{\"id\": \"" INT64_FORMAT "\"",
						 foreach_current_index(cell) > 0 ? ", " : "", partner->id);
		string_append(json, "name", partner->name);
		string_append(json, "role", partner->role);
		string_append(json, "dsn", partner->dsn);
		appendStringInfoChar(json, '}');
	}
	appendStringInfoString(json, "]}");
	label_publish(RP_PARTNER_PROVIDER, rp_table_of(RP_FEEDS_SCHEMA, "positions"), json->data);
}

/* A worker runs the command for another node or for a join, never for a function of a user. */
static void
label_allow(const ObjectAddress *object)
{
	Oid table = rp_catalog_table("local_node");

	if (!superuser() && !rp_in_worker)
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("only a superuser can define feeds"),
				errhint(
					"To restore a dump without its feeds, use the option --no-security-labels."));
	if (object->classId != RelationRelationId || object->objectSubId != 0)
		label_refuse();
	if (OidIsValid(table))
		CacheInvalidateRelcacheByRelid(table);
}

static void
feeds_label_check(const ObjectAddress *object, const char *label)
{
	label_allow(object);
	if (label != NULL)
		(void) feeds_parse(object->objectId, label);
}

static void
partners_label_check(const ObjectAddress *object, const char *label)
{
	RpNode *node = rp_shared != NULL ? rp_node_current() : NULL;

	label_allow(object);
	if (label != NULL)
		partners_parse(label, palloc0_object(RpFeedDefinitions));
	if (label != NULL && node != NULL)
		rp_feed_worker_want(node);
}

void
rp_feed_labels_install(void)
{
	register_label_provider(RP_FEED_PROVIDER, feeds_label_check);
	register_label_provider(RP_PARTNER_PROVIDER, partners_label_check);
}
