/*
 * labels.c
 *	  Stores the definitions of partners and feeds, so that only superusers can read them.
 *
 * A security label reaches all members as a schema change, follows a rename, and is dumped and
 * dropped with its object. But each role can read pg_seclabel. So a label has only random ids:
 *
 *	  on the table price			["81..", "27.."]	its feeds
 *	  on replp2p_feeds.positions	["45.."]			the partners of the group
 *	  on the column price.cents		63..				the mark by which feeds name the column
 *
 * The definitions are rows of replp2p_feeds.definitions, written in the transaction of their label.
 * A definition never changes while a label names it, so a process can cache it until a label
 * changes. A new label invalidates the relation replp2p.local_node as a signal.
 *
 * Release 0.2.0 has each definition in the place of its id, and no marks. A group goes on writing
 * that form until all members are updated.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_class.h"
#include "catalog/pg_seclabel.h"
#include "commands/seclabel.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "feeds/labels.h"
#include "feeds/state_tables.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "schema/send/publish.h"
#include "server/compat_values.h"
#include "support/random.h"
#include "support/settings.h"
#include "tables/feed_label.h"
#include "wal/local_deletes.h"

enum
{
	ID_COLUMN = 1,
	DEFINITION_COLUMN = 2
};

typedef struct Reading
{
	RpLabels labels;
	Snapshot snapshot;    /* the same for labels and rows, which commit together */
	Relation definitions; /* NULL until a label names a row */
} Reading;

void
rp_label_refuse(void)
{
	ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
			errmsg("invalid security label of a feed"),
			errhint("Call replp2p.add_partner(), send_table() or receive_table()."));
}

static Oid
definitions_table(void)
{
	return rp_table_of(RP_FEEDS_SCHEMA, "definitions");
}

bool
rp_labels_are_private(void)
{
	return OidIsValid(definitions_table());
}

int64
rp_definition_id(void)
{
	uint64 id;

	rp_random(&id, sizeof(id));
	return (int64) (id >> 1U | 1U);
}

/* Return the row of an id, or NULL. A restore creates the primary key after the rows. */
static JsonbContainer *
definition_fetch(Reading *reading, int64 id)
{
	JsonbContainer *definition = NULL;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple row;
	Oid index;
	bool isnull;

	if (reading->definitions == NULL)
	{
		reading->definitions = try_table_open(definitions_table(), AccessShareLock);
		if (reading->definitions == NULL)
			return NULL;
		rp_feed_state_owner_check("definitions");
	}
	index = RelationGetReplicaIndex(reading->definitions);
	ScanKeyInit(&key, ID_COLUMN, BTEqualStrategyNumber, F_INT8EQ, Int64GetDatum(id));
	scan = systable_beginscan(reading->definitions, index, OidIsValid(index), reading->snapshot, 1,
							  &key);
	row = systable_getnext(scan);
	if (row != NULL)
		definition =
			&DatumGetJsonbPCopy(rp_tuple_column(row, DEFINITION_COLUMN,
												RelationGetDescr(reading->definitions), &isnull))
				 ->root;
	systable_endscan(scan);
	return definition;
}

/* Return the ids and definitions (JsonbValue *) of a table's label. */
static List *
elements_parse(const char *label)
{
	Jsonb *json = DatumGetJsonbP(DirectFunctionCall1(jsonb_in, CStringGetDatum(label)));
	List *elements = NIL;

	if (JB_ROOT_IS_OBJECT(json))
	{
		JsonbValue *whole = palloc_object(JsonbValue);

		JsonbToJsonbValue(json, whole);
		return list_make1(whole);
	}
	for (uint32 i = 0; i < JB_ROOT_COUNT(json); i++)
	{
		JsonbValue *element = getIthJsonbValueFromContainer(&json->root, i);

		if (element->type != jbvString &&
			(element->type != jbvBinary || !JsonContainerIsObject(element->val.binary.data)))
			rp_label_refuse();
		elements = lappend(elements, element);
	}
	return elements;
}

static void
definitions_add(Reading *reading, RpLabeledTable *labeled, const char *label)
{
	const ListCell *cell;

	foreach(cell, elements_parse(label))
	{
		const JsonbValue *element = lfirst(cell);
		JsonbContainer *definition;

		if (element->type == jbvString)
			definition =
				definition_fetch(reading, (int64) strtou64(pnstrdup(element->val.string.val,
																	element->val.string.len),
														   NULL, 10));
		else
			definition = element->val.binary.data;
		reading->labels.has_public |= element->type != jbvString;
		reading->labels.is_incomplete |= definition == NULL;
		if (definition != NULL)
			labeled->definitions = lappend(labeled->definitions, definition);
	}
}

static void
label_add(Reading *reading, const FormData_pg_seclabel *object, const char *label)
{
	RpLabeledTable *labeled = reading->labels.tables != NIL ? llast(reading->labels.tables) : NULL;
	RpColumnMark mark = {label};

	if (labeled == NULL || labeled->table != object->objoid)
	{
		labeled = palloc0_object(RpLabeledTable);
		labeled->table = object->objoid;
		reading->labels.tables = lappend(reading->labels.tables, labeled);
	}
	if (object->objsubid == 0)
	{
		definitions_add(reading, labeled, label);
		return;
	}
	mark.column = get_attname(object->objoid, (AttrNumber) object->objsubid, true);
	if (mark.column != NULL)
		labeled->marks =
			lappend(labeled->marks, memcpy(palloc_object(RpColumnMark), &mark, sizeof(mark)));
}

RpLabels
rp_labels_read(const char *provider, Oid table)
{
	Relation labels = table_open(SecLabelRelationId, AccessShareLock);
	Reading reading = {.snapshot = RegisterSnapshot(GetCatalogSnapshot(SecLabelRelationId))};
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple row;
	int nkeys = 0;

	if (OidIsValid(table))
		ScanKeyInit(&keys[nkeys++], Anum_pg_seclabel_objoid, BTEqualStrategyNumber, F_OIDEQ,
					ObjectIdGetDatum(table));
	ScanKeyInit(&keys[nkeys++], Anum_pg_seclabel_provider, BTEqualStrategyNumber, F_TEXTEQ,
				CStringGetTextDatum(provider));
	/* the index has the labels of one table side by side */
	scan = systable_beginscan(labels, SecLabelObjectIndexId, true, reading.snapshot, nkeys, keys);
	while (HeapTupleIsValid(row = systable_getnext(scan)))
	{
		bool isnull;

		label_add(&reading, (FormData_pg_seclabel *) GETSTRUCT(row),
				  TextDatumGetCString(rp_tuple_column(row, Anum_pg_seclabel_label,
													  RelationGetDescr(labels), &isnull)));
	}
	systable_endscan(scan);
	UnregisterSnapshot(reading.snapshot);
	if (reading.definitions != NULL)
		table_close(reading.definitions, AccessShareLock);
	table_close(labels, AccessShareLock);
	return reading.labels;
}

/* Label a table, or one of its columns. A label of NULL removes the former one. */
static void
label_publish(const char *provider, Oid table, const char *column, const char *label)
{
	const char *name = rp_pinned_name(table);

	rp_publish_command(psprintf("SECURITY LABEL FOR %s ON %s IS %s", provider,
								column != NULL
									? psprintf("COLUMN %s.%s", name, quote_identifier(column))
									: psprintf("TABLE %s", name),
								label != NULL ? quote_literal_cstr(label) : "NULL"));
	CommandCounterIncrement();
}

/* Store a definition, unless it is stored already. Returns what stands for it in a label. */
static const char *
definition_store(const RpStoredDefinition *definition, const char *table_name)
{
	RpArg args[] = {rp_arg_int8(definition->id), rp_arg_text(definition->json),
					rp_arg_text(table_name)};

	Assert(rp_labels_are_private());
	(void) rp_catalog_execute("INSERT INTO " RP_FEEDS_SCHEMA ".definitions"
							  " VALUES ($1, $2::text::jsonb, array_remove(ARRAY[$3::text], NULL))"
							  " ON CONFLICT (id) DO NOTHING",
							  SPI_OK_INSERT, args, lengthof(args));
	return psprintf("\"" INT64_FORMAT "\"", definition->id);
}

static void
marks_remove(Oid table)
{
	const ListCell *labeled;
	const ListCell *cell;

	foreach(labeled, rp_labels_read(RP_FEED_PROVIDER, table).tables)
		foreach(cell, ((RpLabeledTable *) lfirst(labeled))->marks)
			label_publish(RP_FEED_PROVIDER, table, ((RpColumnMark *) lfirst(cell))->column, NULL);
}

void
rp_feeds_label_publish(Oid table, const List *definitions)
{
	StringInfo elements = makeStringInfo();
	const ListCell *cell;

	foreach(cell, definitions)
	{
		const RpStoredDefinition *definition = lfirst(cell);

		appendStringInfo(elements, "%s%s", elements->len > 0 ? ", " : "",
						 rp_labels_are_private()
							 ? definition_store(definition, rp_relation_name(table))
							 : definition->json);
	}
	label_publish(RP_FEED_PROVIDER, table, NULL,
				  definitions != NIL ? psprintf("[%s]", elements->data) : NULL);
	if (definitions == NIL)
		marks_remove(table);
}

void
rp_partners_label_publish(const char *json)
{
	const char *label = json;

	if (rp_labels_are_private())
	{
		if (rp_catalog_execute("DELETE FROM " RP_FEEDS_SCHEMA ".definitions"
							   " WHERE definition ? 'partners'",
							   SPI_OK_DELETE, NULL, 0) > 0)
			rp_deletes_announce(definitions_table());
		label = psprintf("[%s]",
						 definition_store(&(RpStoredDefinition) {rp_definition_id(), json}, NULL));
	}
	label_publish(RP_PARTNER_PROVIDER, rp_table_of(RP_FEEDS_SCHEMA, "positions"), NULL, label);
}

const char *
rp_column_mark(Oid table, const char *column)
{
	ObjectAddress address = {RelationRelationId, table, get_attnum(table, column)};
	const char *mark;

	if (address.objectSubId <= 0)
		return NULL;
	mark = GetSecurityLabel(&address, RP_FEED_PROVIDER);
	if (mark != NULL)
		return mark;
	mark = psprintf(INT64_FORMAT, rp_definition_id());
	label_publish(RP_FEED_PROVIDER, table, column, mark);
	return mark;
}

void
rp_definitions_invalidate(void)
{
	Oid table = rp_catalog_table("local_node");

	if (OidIsValid(table))
		CacheInvalidateRelcacheByRelid(table);
}

/* A worker runs the command for another node or for a join, never for a function of a user. */
static void
label_check(const ObjectAddress *object, const char *label)
{
	if (!superuser() && !rp_in_worker)
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("only a superuser can define feeds"),
				errhint(
					"To restore a dump without its feeds, use the option --no-security-labels."));
	if (object->classId != RelationRelationId)
		rp_label_refuse();
	if (label != NULL && object->objectSubId == 0)
		(void) elements_parse(label);
	rp_definitions_invalidate();
}

static void
partners_label_check(const ObjectAddress *object, const char *label)
{
	RpNode *node = rp_shared != NULL ? rp_node_current() : NULL;

	label_check(object, label);
	if (label != NULL && node != NULL)
		rp_feed_worker_want(node);
}

void
rp_feed_labels_install(void)
{
	register_label_provider(RP_FEED_PROVIDER, label_check);
	register_label_provider(RP_PARTNER_PROVIDER, partners_label_check);
}
