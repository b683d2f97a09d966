/*
 * definitions.c
 *	  The partners of this group, and the tables that it sends to them or receives from them.
 *
 * A definition is a text in JSON, which labels.c stores. A feed of the table price could be
 *
 *	  {"id": "81..", "partner": "shop7", "direction": "send", "filter": {"shop_id": 7},
 *	   "columns": ["cents", "id", "shop_id"], "marks": {"cents": "63..", ...}}
 *
 * It has the names that the columns had when it was defined. Their marks tell what they are called
 * now. All partners share one definition:
 *
 *	  {"node": "berlin", "former_nodes": [], "handover": "0",
 *	   "partners": [{"name": "shop7", "id": "45..", "role": "shop7"}]}
 *
 * Each process caches them.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/namespace.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/inval.h"
#include "utils/json.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "feeds/definitions.h"
#include "feeds/filter.h"
#include "feeds/labels.h"
#include "query/catalog.h"
#include "server/callbacks.h"
#include "server/compat_rights.h"
#include "support/settings.h"
#include "support/texts.h"
#include "tables/feed_label.h"

const char *const rp_direction_names[RP_DIRECTIONS] = {"send", "receive"};

static RpFeedDefinitions *cached = NULL;
static bool is_stale = true;
static Oid signal_table = InvalidOid;
static Oid partners_table = InvalidOid;

/* Return a member of an object, or NULL. */
static JsonbValue *
member_find(JsonbContainer *object, const char *name)
{
	if (!JsonContainerIsObject(object))
		rp_label_refuse();
	return getKeyJsonValueFromContainer(object, name, (int) strlen(name), NULL);
}

static char *
string_of(const JsonbValue *value)
{
	if (value == NULL || value->type != jbvString)
		rp_label_refuse();
	return pnstrdup(value->val.string.val, value->val.string.len);
}

static JsonbContainer *
container_of(const JsonbValue *value)
{
	if (value == NULL || value->type != jbvBinary)
		rp_label_refuse();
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
		rp_label_refuse();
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

RpFeed *
rp_feed_parse(Oid table, JsonbContainer *json)
{
	JsonbValue *filter = member_find(json, "filter");
	const char *direction = string_of(member_find(json, "direction"));
	RpFeed *feed = palloc_object(RpFeed);

	*feed = (RpFeed) {.table = table,
					  .partner = string_of(member_find(json, "partner")),
					  .direction = strcmp(direction, rp_direction_names[RP_SEND]) == 0 ? RP_SEND
																					   : RP_RECEIVE,
					  .id = member_number(json, "id"),
					  .filter = filter != NULL ? JsonbValueToJsonb(filter) : NULL,
					  .columns = member_strings(json, "columns"),
					  .withdrawn = member_strings(json, "withdrawn"),
					  .keeps_rows = member_find(json, "keeps_rows") != NULL};
	if (strcmp(direction, rp_direction_names[feed->direction]) != 0)
		rp_label_refuse();
	return feed;
}

/* How the columns of one definition are found. */
typedef struct Naming
{
	const RpLabeledTable *labeled;
	JsonbContainer *marks; /* NULL if it has none */
} Naming;

/* Return the present name of a column of the definition, or NULL if it was dropped. */
static const char *
present_name(const Naming *naming, const char *name)
{
	const char *mark = naming->marks != NULL ? member_string_or_null(naming->marks, name) : NULL;
	const ListCell *cell;

	if (mark == NULL)
		return get_attnum(naming->labeled->table, name) > 0 ? name : NULL;
	foreach(cell, naming->labeled->marks)
	{
		const RpColumnMark *marked = lfirst(cell);

		if (strcmp(marked->mark, mark) == 0)
			return marked->column;
	}
	return NULL;
}

static List *
present_names(const Naming *naming, const List *names)
{
	List *present = NIL;
	const ListCell *cell;

	foreach(cell, names)
	{
		const char *name = present_name(naming, lfirst(cell));

		if (name != NULL)
			present = lappend(present, unconstify(char *, name));
	}
	return rp_texts_sorted(present);
}

/* An RpColumnRename. A filter keeps the name of a dropped column, so that it covers no more rows.
 */
static const char *
filter_name(const char *name, const void *naming)
{
	const char *present = present_name(naming, name);

	return present != NULL ? present : name;
}

static void
columns_follow(RpFeed *feed, const Naming *naming)
{
	const List *defined = feed->columns;
	const ListCell *cell;

	feed->filter = rp_filter_renamed(feed->filter, filter_name, naming);
	feed->withdrawn = present_names(naming, feed->withdrawn);
	feed->columns = present_names(naming, defined);
	foreach(cell, defined)
	{
		const char *name = lfirst(cell);

		if (present_name(naming, name) == NULL ||
			(!rp_texts_contain(feed->columns, name) && get_attnum(feed->table, name) > 0))
			feed->lost_column = name;
	}
	/* an empty list would mean all columns */
	if (defined != NIL && feed->columns == NIL)
		feed->columns = list_make1(pstrdup(""));
}

static List *
feeds_parse(const RpLabels *labels)
{
	List *feeds = NIL;
	const ListCell *table;
	const ListCell *cell;

	foreach(table, labels->tables)
	{
		const RpLabeledTable *labeled = lfirst(table);

		foreach(cell, labeled->definitions)
		{
			const JsonbValue *marks = member_find(lfirst(cell), "marks");
			RpFeed *feed = rp_feed_parse(labeled->table, lfirst(cell));

			columns_follow(feed, &(Naming) {labeled, marks != NULL ? container_of(marks) : NULL});
			feeds = lappend(feeds, feed);
		}
	}
	return feeds;
}

static void
partners_parse(JsonbContainer *root, RpFeedDefinitions *definitions)
{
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
		rp_label_refuse();
}

List *
rp_table_feeds(Oid table)
{
	RpLabels labels = OidIsValid(table) ? rp_labels_read(RP_FEED_PROVIDER, table) : (RpLabels) {};

	return feeds_parse(&labels);
}

RpFeed *
rp_table_feed(Oid table, const char *partner, RpDirection direction)
{
	const ListCell *cell;

	foreach(cell, rp_table_feeds(table))
	{
		RpFeed *feed = lfirst(cell);

		if (feed->direction == direction && strcmp(feed->partner, partner) == 0)
			return feed;
	}
	return NULL;
}

static uint64
text_hash(const char *text)
{
	return hash_bytes_extended((const uint8 *) text, (int) strlen(text), 0);
}

RpFeedDefinitions *
rp_partners_read(void)
{
	RpFeedDefinitions *definitions = palloc0_object(RpFeedDefinitions);
	Oid table = rp_table_of(RP_FEEDS_SCHEMA, "positions");
	RpLabels labels =
		OidIsValid(table) ? rp_labels_read(RP_PARTNER_PROVIDER, table) : (RpLabels) {};
	const RpLabeledTable *labeled = labels.tables != NIL ? linitial(labels.tables) : NULL;

	definitions->is_incomplete = labels.is_incomplete;
	definitions->has_public = labels.has_public;
	if (labeled != NULL && labeled->definitions != NIL)
	{
		partners_parse(linitial(labeled->definitions), definitions);
		definitions->hash = text_hash(JsonbToCString(NULL, linitial(labeled->definitions), 0));
	}
	return definitions;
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
	RpFeedDefinitions *definitions;
	RpLabels labels;
	ListCell *cell;

	signal_table = rp_catalog_table("local_node");
	partners_table = rp_table_of(RP_FEEDS_SCHEMA, "positions");
	definitions = rp_partners_read();
	labels = rp_labels_read(RP_FEED_PROVIDER, InvalidOid);
	definitions->is_incomplete |= labels.is_incomplete;
	definitions->has_public |= labels.has_public;
	definitions->feeds = feeds_parse(&labels);
	foreach(cell, definitions->feeds)
	{
		RpFeed *feed = lfirst(cell);
		RpPartner *partner = rp_partner_find(definitions, feed->partner);

		definitions->hash += text_hash(rp_feed_json(feed));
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
	is_stale |= cached->is_incomplete; /* the rows of a restore arrive without a signal */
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

/* Return a feed as an object that lacks its closing brace. */
static StringInfo
feed_json_begin(const RpFeed *feed)
{
	StringInfo json = makeStringInfo();

	appendStringInfo(json, "{\"id\": \"" INT64_FORMAT "\"", feed->id);
	string_append(json, "partner", feed->partner);
	string_append(json, "direction", rp_direction_names[feed->direction]);
	if (feed->filter != NULL)
		appendStringInfo(json, ", \"filter\": %s", JsonbToCString(NULL, &feed->filter->root, 0));
	if (feed->columns != NIL)
		strings_append(json, "columns", feed->columns);
	if (feed->withdrawn != NIL)
		strings_append(json, "withdrawn", feed->withdrawn);
	if (feed->keeps_rows)
		appendStringInfoString(json, ", \"keeps_rows\": true");
	return json;
}

char *
rp_feed_json(const RpFeed *feed)
{
	return psprintf("%s}", feed_json_begin(feed)->data);
}

/* Give each column that a feed names a mark, and append these. */
static void
marks_append(StringInfo json, const RpFeed *feed)
{
	List *names =
		list_concat(list_concat(rp_filter_columns(feed->filter), feed->columns), feed->withdrawn);
	const char *separator = "";
	const ListCell *cell;

	appendStringInfoString(json, ", \"marks\": {");
	foreach(cell, names)
	{
		const char *mark = rp_column_mark(feed->table, lfirst(cell));

		if (mark == NULL)
			continue;
		appendStringInfoString(json, separator);
		escape_json(json, lfirst(cell));
		appendStringInfoChar(json, ':');
		escape_json(json, mark);
		separator = ", ";
	}
	appendStringInfoChar(json, '}');
}

void
rp_table_feeds_publish(Oid table, const List *feeds)
{
	List *stored = NIL;
	const ListCell *cell;

	foreach(cell, feeds)
	{
		const RpFeed *feed = lfirst(cell);
		RpStoredDefinition *definition = palloc_object(RpStoredDefinition);
		StringInfo json = feed_json_begin(feed);

		Assert(feed->table == table);
		if (rp_labels_are_private())
			marks_append(json, feed);
		appendStringInfoChar(json, '}');
		*definition = (RpStoredDefinition) {feed->id, json->data};
		stored = lappend(stored, definition);
	}
	rp_feeds_label_publish(table, stored);
}

void
rp_partners_publish(const RpFeedDefinitions *definitions)
{
	StringInfo json = makeStringInfo();
	const ListCell *cell;

	if (list_length(definitions->partners) > RP_MAX_PARTNERS)
		ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				errmsg("a group can have at most %d partners", RP_MAX_PARTNERS),
				errhint("Pass the rows on through further groups."));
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
	rp_partners_label_publish(json->data);
}
