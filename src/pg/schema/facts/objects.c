/*
 * objects.c
 *	  Reads the objects of this database's schema from the catalogs, with their facts or hashes.
 *
 * This is an independent check of the replication of schema changes. It reads the catalogs
 * themselves, and shares nothing with the code that decides whether a command runs. An object has
 * rows in several catalogs, and its hash is the sum of the hashes of their facts (catalog_row.c).
 *
 * It covers what pg_dump --schema-only shows, except what belongs to one server or differs on
 * purpose: tablespaces, publications, subscriptions, the options of user mappings, the objects and
 * versions of extensions, and which values a sequence generates. A join also compares what
 * replp2p._further_facts() returns.
 *
 * Called by compare/schema_objects.c, transfer/serve.c and join/differences/same_schema.c.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/catalog.h"
#include "catalog/dependency.h"
#include "catalog/index.h"
#include "catalog/namespace.h"
#include "catalog/objectaddress.h"
#include "catalog/pg_attrdef.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_enum.h"
#include "catalog/pg_index.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_rewrite.h"
#include "catalog/pg_seclabel.h"
#include "catalog/pg_sequence.h"
#include "catalog/pg_transform.h"
#include "catalog/pg_trigger.h"
#include "catalog/pg_type.h"
#include "commands/trigger.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "query/catalog.h"
#include "schema/facts/catalog_row.h"
#include "schema/facts/expression_text.h"
#include "schema/facts/objects.h"
#include "server/compat_constraints.h"
#include "server/compat_values.h"
#include "support/hash_table.h"
#include "support/pinned_settings.h"
#include "support/texts.h"
#include "tables/feed_label.h"
#include "tables/repack.h"

/* A catalog, and the object that each of its rows describes. */
typedef struct Source
{
	const char *catalog;
	const char *class;    /* the catalog of the object; NULL: the column classoid has it */
	const char *object;   /* the column with its oid */
	const char *part;     /* the column with the number of a table's column, or NULL */
	const char *relation; /* the column with the table to which it belongs, or NULL */
	RpCatalogRules rules;
} Source;

#define OWN(catalog, privileges, ignored) \
	{ \
		catalog, catalog, "oid", NULL, NULL, \
		{ \
			ignored, 0, privileges \
		} \
	}
#define PLAIN(catalog) OWN(catalog, OBJECT_COLUMN, "")
#define OF_TABLE(catalog, relation, deparse, ignored) \
	{ \
		catalog, catalog, "oid", NULL, relation, \
		{ \
			ignored, deparse, OBJECT_COLUMN \
		} \
	}
#define ABOUT(catalog, class, object, deparse, ignored) \
	{ \
		catalog, class, object, NULL, NULL, \
		{ \
			ignored, deparse, OBJECT_COLUMN \
		} \
	}

/* An object comes before the rows that only add to it. */
static const Source sources[] = {
	OWN("pg_namespace", OBJECT_SCHEMA, ""),
	OWN("pg_class", OBJECT_TABLE,
		" reltype relfilenode reltablespace relpages reltuples relallvisible"
		" relallfrozen reltoastrelid relhasindex relnatts relchecks relhasrules relhastriggers"
		" relhassubclass relispopulated relrewrite "),
	{"pg_attribute",
	 "pg_class",
	 "attrelid",
	 "attnum",
	 NULL,
	 {" attrelid attname attnum attlen attbyval attalign attcacheoff attndims atthasdef"
	  " atthasmissing attmissingval attisdropped attinhcount ",
	  0, OBJECT_COLUMN}},
	{"pg_attrdef", "pg_class", "adrelid", "adnum", NULL, {" adnum "}},
	/* a restore decides again whether a partitioned index is valid; for others, see row_counts() */
	ABOUT("pg_index", "pg_class", "indexrelid", F_PG_GET_INDEXDEF_OID,
		  " indcheckxmin indisvalid indisready "),
	ABOUT("pg_inherits", "pg_class", "inhrelid", 0, " inhseqno "),
	ABOUT("pg_partitioned_table", "pg_class", "partrelid", F_PG_GET_PARTKEYDEF, ""),
	ABOUT("pg_sequence", "pg_class", "seqrelid", 0, " seqstart seqincrement seqmax seqmin "),
	ABOUT("pg_foreign_table", "pg_class", "ftrelid", 0, ""),
	OF_TABLE("pg_constraint", "conrelid", F_PG_GET_CONSTRAINTDEF_OID,
			 " conindid conparentid conislocal coninhcount connoinherit "),
	OF_TABLE("pg_trigger", "tgrelid", F_PG_GET_TRIGGERDEF_OID, " tgconstraint "),
	OF_TABLE("pg_rewrite", "ev_class", F_PG_GET_RULEDEF_OID, ""),
	OF_TABLE("pg_policy", "polrelid", 0, ""),
	OF_TABLE("pg_statistic_ext", "stxrelid", F_PG_GET_STATISTICSOBJDEF, ""),
	OWN("pg_type", OBJECT_TYPE, " typarray typndims typdefault "),
	ABOUT("pg_enum", "pg_type", "enumtypid", 0, " enumsortorder "),
	ABOUT("pg_range", "pg_type", "rngtypid", 0, ""),
	OWN("pg_proc", OBJECT_FUNCTION, " prosqlbody "),
	ABOUT("pg_proc", "pg_proc", "oid", F_PG_GET_FUNCTION_SQLBODY, " proacl prosrc "),
	ABOUT("pg_aggregate", "pg_proc", "aggfnoid", 0, ""),
	PLAIN("pg_operator"),
	PLAIN("pg_opclass"),
	PLAIN("pg_opfamily"),
	ABOUT("pg_amop", "pg_opfamily", "amopfamily", 0, ""),
	ABOUT("pg_amproc", "pg_opfamily", "amprocfamily", 0, ""),
	PLAIN("pg_am"),
	PLAIN("pg_cast"),
	PLAIN("pg_conversion"),
	PLAIN("pg_transform"),
	OWN("pg_collation", OBJECT_COLUMN, " collversion collencoding "),
	OWN("pg_language", OBJECT_LANGUAGE, ""),
	OWN("pg_extension", OBJECT_COLUMN,
		" extowner extrelocatable extversion extconfig extcondition "),
	OWN("pg_foreign_data_wrapper", OBJECT_FDW, ""),
	OWN("pg_foreign_server", OBJECT_FOREIGN_SERVER, ""),
	OWN("pg_user_mapping", OBJECT_COLUMN, " umoptions "),
	PLAIN("pg_ts_parser"),
	PLAIN("pg_ts_template"),
	PLAIN("pg_ts_dict"),
	PLAIN("pg_ts_config"),
	ABOUT("pg_ts_config_map", "pg_ts_config", "mapcfg", 0, ""),
	PLAIN("pg_event_trigger"),
	PLAIN("pg_default_acl"),
	{"pg_description", NULL, "objoid", "objsubid", NULL, {" objsubid "}},
	{"pg_seclabel", NULL, "objoid", "objsubid", NULL, {" objsubid "}},
};

typedef struct Object
{
	ObjectAddress address;
	ObjectAddress whole;       /* the object of which it is a part; objectId 0: none */
	DependencyType dependency; /* kind of the dependency on `whole` */
	Oid relation;
	uint32 parts;           /* the columns or labels that were read */
	RpSchemaObject *listed; /* NULL: it is not compared, or not read yet */
} Object;

typedef struct Reading
{
	MemoryContext memory;
	HTAB *objects;        /* Object by address */
	List *listed;         /* RpSchemaObject */
	List *left_out;       /* OIDs of tables */
	List *unbuilt;        /* OIDs of indexes that count although they are not valid yet */
	bool with_names;      /* see rp_objects_hashed() */
	Snapshot snapshot;    /* NULL: read the present catalogs, and keep only hashes */
	RpCopyAnswer *answer; /* for keepalives to the requesting member, or NULL */
} Reading;

static List *objects_read(Reading *reading);
static void facts_add(Reading *reading, RpSchemaObject *object, const List *facts);
static void dependencies_read(Reading *reading);
static void source_read(Reading *reading, const Source *source);
static Oid row_oid(Relation catalog, HeapTuple row, const char *column);
static bool row_counts(const Reading *reading, Relation catalog, HeapTuple row);
static HeapTuple column_own(HeapTuple row);
static HeapTuple row_shown(Oid catalog, HeapTuple row);
static Object *object_list(Reading *reading, const ObjectAddress *address, Oid relation);
static bool object_counts(Reading *reading, const ObjectAddress *address);
static Oid table_of(Oid relation);
static void order_add(Reading *reading, Oid catalog, HeapTuple row, Object *object);
static void owning_column_add(Reading *reading, Object *sequence);
static int object_compare(const ListCell *a, const ListCell *b);

List *
rp_objects_hashed(List *left_out, bool with_names, RpCopyAnswer *answer)
{
	Reading reading = {.memory = CurrentMemoryContext,
					   .left_out = left_out,
					   .with_names = with_names,
					   .answer = answer};

	return objects_read(&reading);
}

List *
rp_objects_described(RpCopyAnswer *answer)
{
	Reading reading = {.memory = CurrentMemoryContext,
					   .snapshot = GetActiveSnapshot(),
					   .answer = answer};
	RpCatalog catalog;
	ListCell *cell;
	uint64 n;

	rp_catalog_open(&catalog);
	rp_setting_override("jit", "off");
	n = rp_catalog_run("SELECT to_build::oid FROM replp2p.schema_states"
					   " WHERE state <> 'ignored' AND to_build IS NOT NULL",
					   SPI_OK_SELECT, NULL, 0);
	reading.unbuilt = rp_column_oids(n, reading.memory);
	n = rp_catalog_run("SELECT object, array_agg(fact) FROM replp2p._further_facts() GROUP BY 1",
					   SPI_OK_SELECT, NULL, 0);
	MemoryContextSwitchTo(reading.memory);
	for (uint64 i = 0; i < n; i++)
	{
		RpSchemaObject *object = palloc0_object(RpSchemaObject);

		object->name = rp_names_reduce(TextDatumGetCString(rp_column(i, 1)));
		object->facts = rp_texts_list(rp_column(i, 2));
		reading.listed = lappend(reading.listed, object);
	}
	rp_catalog_close(&catalog);
	foreach(cell, objects_read(&reading))
		list_sort(((RpSchemaObject *) lfirst(cell))->facts, rp_texts_compare);
	return reading.listed;
}

static List *
objects_read(Reading *reading)
{
	int level = rp_settings_pin_level();

	/* a server with more key words may have to parse the facts */
	rp_setting_override("quote_all_identifiers", "on");
	rp_setting_override("standard_conforming_strings", "on");
	reading->objects = rp_hash_make("replp2p schema objects", reading->memory, 1024,
									sizeof(ObjectAddress), sizeof(Object));
	dependencies_read(reading);
	for (size_t i = 0; i < lengthof(sources); i++)
		source_read(reading, &sources[i]);
	hash_destroy(reading->objects);
	AtEOXact_GUC(false, level);
	list_sort(reading->listed, object_compare);
	return reading->listed;
}

static uint64
fact_hash(const char *fact)
{
	const char *sign = rp_fact_sign(fact);

	return rp_labelled_hash(pnstrdup(fact, sign - fact),
							*sign == RP_FACT_IS_SQL ? rp_expression_reduce(sign + 1) : sign + 1);
}

/* Add facts to an object, or only to its hash. */
static void
facts_add(Reading *reading, RpSchemaObject *object, const List *facts)
{
	const ListCell *cell;

	foreach(cell, facts)
	{
		if (reading->snapshot != NULL)
		{
			MemoryContext old = MemoryContextSwitchTo(reading->memory);

			object->facts = lappend(object->facts, pstrdup(lfirst(cell)));
			MemoryContextSwitchTo(old);
		}
		else
			object->hash += fact_hash(lfirst(cell)) << 1;
	}
}

/* Return the entry of an object; create it if there is none. */
static Object *
object_enter(Reading *reading, const ObjectAddress *address)
{
	bool found;
	Object *object = hash_search(reading->objects, address, HASH_ENTER, &found);

	if (!found)
		*object = (Object) {.address = *address};
	return object;
}

/* Note which objects belong to an extension, or are internal parts of another object. */
static void
dependencies_read(Reading *reading)
{
	Relation catalog = table_open(DependRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, reading->snapshot, 0, NULL);
	HeapTuple row;

	while ((row = systable_getnext(scan)) != NULL)
	{
		Form_pg_depend depend = (Form_pg_depend) GETSTRUCT(row);
		Object *object;

		if (depend->objid < FirstNormalObjectId || depend->objsubid != 0 ||
			(depend->deptype != DEPENDENCY_EXTENSION && depend->deptype != DEPENDENCY_INTERNAL))
			continue;
		/* a table is a part of itself if its partition key names it */
		if (depend->classid == depend->refclassid && depend->objid == depend->refobjid)
			continue;
		object = object_enter(reading, &(ObjectAddress) {depend->classid, depend->objid, 0});
		if (object->dependency == DEPENDENCY_EXTENSION)
			continue;
		object->dependency = depend->deptype;
		object->whole = (ObjectAddress) {depend->refclassid, depend->refobjid, 0};
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
}

/* Add the rows of a catalog to their objects. Columns and labels are read in their order. */
static void
source_read(Reading *reading, const Source *source)
{
	MemoryContext scratch =
		AllocSetContextCreate(reading->memory, "replp2p catalog row", ALLOCSET_DEFAULT_SIZES);
	Oid id = get_relname_relid(source->catalog, PG_CATALOG_NAMESPACE);
	Oid class = source->class ? get_relname_relid(source->class, PG_CATALOG_NAMESPACE) : 0;
	Oid index = id == AttributeRelationId ? AttributeRelidNumIndexId
				: id == EnumRelationId    ? EnumTypIdSortOrderIndexId
										  : InvalidOid;
	Relation catalog = table_open(id, AccessShareLock);
	RpCatalogReader *reader = rp_catalog_reader(catalog, &source->rules);
	SysScanDesc scan =
		systable_beginscan(catalog, index, OidIsValid(index), reading->snapshot, 0, NULL);
	HeapTuple row;

	while ((row = systable_getnext(scan)) != NULL)
	{
		ObjectAddress address = {class, row_oid(catalog, row, source->object), 0};
		Object *object;

		if (address.objectId < FirstNormalObjectId && address.objectId != PG_PUBLIC_NAMESPACE)
			continue;
		CHECK_FOR_INTERRUPTS();
		if (reading->answer != NULL)
			rp_answer_continue(reading->answer);
		MemoryContextSwitchTo(scratch);
		address.classId = OidIsValid(class) ? class : row_oid(catalog, row, "classoid");
		address.objectSubId = (int16) row_oid(catalog, row, source->part);
		object = hash_search(reading->objects, &address, HASH_FIND, NULL);
		if (!row_counts(reading, catalog, row))
			object = NULL;
		else if ((id == class && strcmp(source->object, "oid") == 0) || id == AttributeRelationId)
			object = object_list(reading, &address,
								 address.classId == RelationRelationId
									 ? address.objectId
									 : row_oid(catalog, row, source->relation));
		if (object != NULL && object->listed != NULL && object->listed->hash != RP_NOT_COMPARED)
		{
			facts_add(reading, object->listed,
					  rp_catalog_facts(reader, row_shown(id, row), address.objectId,
									   object->relation));
			order_add(reading, id, row, object);
			if (id == ConstraintRelationId && reading->with_names)
				object->listed->portable =
					((Form_pg_constraint) GETSTRUCT(row))->contype != CONSTRAINT_NOTNULL;
			if (id == SequenceRelationId)
				owning_column_add(reading, object);
		}
		MemoryContextSwitchTo(reading->memory);
		MemoryContextReset(scratch);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	MemoryContextDelete(scratch);
}

/* Return a number in a row; 0 if column is NULL. */
static Oid
row_oid(Relation catalog, HeapTuple row, const char *column)
{
	TupleDesc desc = RelationGetDescr(catalog);
	bool isnull;

	if (column == NULL)
		return InvalidOid;
	return DatumGetObjectId(rp_tuple_column(row, SPI_fnumber(desc, column), desc, &isnull));
}

/* Return false also if the index has just been dropped. The caller holds no lock on it. */
static bool
index_is_valid(Oid index)
{
	HeapTuple tuple = SearchSysCacheCopy1(INDEXRELID, ObjectIdGetDatum(index));

	return tuple != NULL && ((Form_pg_index) GETSTRUCT(tuple))->indisvalid;
}

/*
 * Return whether a column's default is a NULL that overrides no default of its type. Whether the
 * server stores such a default depends on the type that the column had at that time.
 */
static bool
default_has_no_effect(Relation catalog, HeapTuple row)
{
	Node *stored =
		stringToNode(SPI_getvalue(row, RelationGetDescr(catalog), Anum_pg_attrdef_adbin));
	Node *value = strip_implicit_coercions(stored);

	return IsA(value, Const) && ((Const *) value)->constisnull &&
		   get_typdefault(exprType(stored)) == NULL;
}

/* Return false for the rows that pg_dump does not show, and for the labels of our own. */
static bool
row_counts(const Reading *reading, Relation catalog, HeapTuple row)
{
	Form_pg_attribute column = (Form_pg_attribute) GETSTRUCT(row);
	Form_pg_class class = (Form_pg_class) GETSTRUCT(row);
	Form_pg_constraint constraint = (Form_pg_constraint) GETSTRUCT(row);
	char kind;

	switch (RelationGetRelid(catalog))
	{
		case RelationRelationId:
			return class->relkind != RELKIND_INDEX || index_is_valid(class->oid) ||
				   list_member_oid(reading->unbuilt, class->oid);
		case AttributeRelationId:
			kind = get_rel_relkind(column->attrelid);
			return column->attnum > 0 && !column->attisdropped && kind != RELKIND_SEQUENCE &&
				   kind != RELKIND_INDEX && kind != RELKIND_PARTITIONED_INDEX;
		case AttrDefaultRelationId:
			return !default_has_no_effect(catalog, row);
		case ConstraintRelationId:
			/* A restore derives inherited constraints again, unless they have an index. */
			if (constraint->contype == CONSTRAINT_FOREIGN)
				return !OidIsValid(constraint->conparentid);
			if (constraint->contype == CONSTRAINT_CHECK)
				return constraint->conislocal;
			/* Not every server has such rows, and the column says NOT NULL, too. */
			if (constraint->contype == CONSTRAINT_NOTNULL)
				return reading->with_names && constraint->coninhcount == 0;
			return true;
		/* pglogical adds internal triggers to the tables that it publishes */
		case TriggerRelationId:
			return !((Form_pg_trigger) GETSTRUCT(row))->tgisinternal;
		/* a shell operator, which another operator only names, is not dumped */
		case OperatorRelationId:
			return OidIsValid(((Form_pg_operator) GETSTRUCT(row))->oprcode);
		case SecLabelRelationId:
			return strncmp(SPI_getvalue(row, RelationGetDescr(catalog), Anum_pg_seclabel_provider),
						   RP_SCHEMA, strlen(RP_SCHEMA)) != 0;
		default:
			return true;
	}
}

/* Return a column without the identity that a partition inherits from PostgreSQL 17 on. */
static HeapTuple
column_own(HeapTuple row)
{
	if (get_rel_relispartition(((Form_pg_attribute) GETSTRUCT(row))->attrelid))
	{
		row = heap_copytuple(row);
		((Form_pg_attribute) GETSTRUCT(row))->attidentity = '\0';
	}
	return row;
}

/* Return a row as it is compared. Each member sets the mode of a received table's trigger itself.
 */
static HeapTuple
row_shown(Oid catalog, HeapTuple row)
{
	if (catalog == TriggerRelationId &&
		strcmp(NameStr(((Form_pg_trigger) GETSTRUCT(row))->tgname), RP_RECEIVED_TRIGGER) == 0)
	{
		row = heap_copytuple(row);
		((Form_pg_trigger) GETSTRUCT(row))->tgenabled = TRIGGER_FIRES_ON_ORIGIN;
	}
	return catalog == AttributeRelationId ? column_own(row) : row;
}

/* Return the identity of an object, or NULL. For a transform, the server's words have changed. */
static const char *
identity_of(const ObjectAddress *address)
{
	List *type;
	List *language;

	if (address->classId != TransformRelationId)
		return getObjectIdentity(address, true);
	if (getObjectIdentityParts(address, &type, &language, true) == NULL)
		return NULL;
	return psprintf("for %s language %s", (char *) linitial(type), (char *) linitial(language));
}

/* Put an object on the list if it is compared, and return its entry. */
static Object *
object_list(Reading *reading, const ObjectAddress *address, Oid relation)
{
	Object *object = object_enter(reading, address);
	Oid table = table_of(relation);
	const char *identity;
	const char *type;
	MemoryContext old;

	if (object->listed != NULL || !object_counts(reading, address) ||
		(OidIsValid(table) &&
		 !object_counts(reading, &(ObjectAddress) {RelationRelationId, table, 0})) ||
		(identity = identity_of(address)) == NULL)
		return object;
	identity = rp_names_reduce(identity);
	type = getObjectTypeDescription(address, true);
	old = MemoryContextSwitchTo(reading->memory);
	object->relation = relation;
	object->listed = palloc0_object(RpSchemaObject);
	object->listed->name = psprintf("%s %s", type, identity);
	object->listed->address = *address;
	object->listed->relation = table;
	object->listed->table = OidIsValid(table) ? rp_names_reduce(rp_relation_name(table)) : "";
	/* rows add even numbers, so a hash never becomes RP_NOT_COMPARED */
	object->listed->hash = list_member_oid(reading->left_out, table) ? RP_NOT_COMPARED : 1;
	object->listed->portable = address->classId == RelationRelationId ||
							   address->classId == TypeRelationId ||
							   address->classId == ProcedureRelationId;
	reading->listed = lappend(reading->listed, object->listed);
	MemoryContextSwitchTo(old);
	return object;
}

/* Return whether an object is gone, although a row of another catalog names it. */
static bool
is_gone(const ObjectAddress *object)
{
	int cache =
		is_objectclass_supported(object->classId) ? get_object_catcache_oid(object->classId) : -1;

	return cache >= 0 && !SearchSysCacheExists1(cache, ObjectIdGetDatum(object->objectId));
}

/* Return whether a user has created an object, and it outlives the session. */
static bool
object_counts(Reading *reading, const ObjectAddress *address)
{
	ObjectAddress whole = {address->classId, address->objectId, 0};
	const Object *object = hash_search(reading->objects, &whole, HASH_FIND, NULL);
	Oid schema = whole.classId == NamespaceRelationId ? whole.objectId : InvalidOid;
	const char *name;

	check_stack_depth();
	if (whole.objectId < FirstNormalObjectId)
		return schema == PG_PUBLIC_NAMESPACE;
	/* of the internal objects, the rule of a view and relations have definitions of their own */
	if (object != NULL && OidIsValid(object->whole.objectId) &&
		(object->dependency == DEPENDENCY_EXTENSION ||
		 (whole.classId != RelationRelationId && whole.classId != RewriteRelationId) ||
		 !object_counts(reading, &object->whole)))
		return false;
	if (is_gone(&whole))
		return false;
	if (!OidIsValid(schema) && is_objectclass_supported(whole.classId))
		schema = get_object_namespace(&whole);
	name = OidIsValid(schema) ? get_namespace_name(schema) : NULL;
	return name == NULL ||
		   (!IsReservedName(name) && strcmp(name, RP_SCHEMA) != 0 && !rp_is_repack_schema(name));
}

/* Return the table that owns an index or a sequence, or else the relation itself. */
static Oid
table_of(Oid relation)
{
	char kind = get_rel_relkind(relation);
	Oid table;
	int32 column;

	if (kind == RELKIND_INDEX || kind == RELKIND_PARTITIONED_INDEX)
		return IndexGetRelation(relation, true);
	if (kind == RELKIND_SEQUENCE &&
		(sequenceIsOwned(relation, DEPENDENCY_AUTO, &table, &column) ||
		 sequenceIsOwned(relation, DEPENDENCY_INTERNAL, &table, &column)))
		return table;
	return kind == '\0' ? InvalidOid : relation;
}

/*
 * Add the position of a column to its table, or of an enum label to its type. These positions are
 * the same in all major versions.
 */
static void
order_add(Reading *reading, Oid catalog, HeapTuple row, Object *object)
{
	Form_pg_attribute column = (Form_pg_attribute) GETSTRUCT(row);
	const char *name;
	char *fact;

	if (catalog == AttributeRelationId)
	{
		name = NameStr(column->attname);
		object->listed->portable =
			rp_labelled_hash(name,
							 psprintf("%s %d %d", rp_names_reduce(format_type_be(column->atttypid)),
									  column->atttypmod, column->attnotnull));
		object = object_enter(reading, &(ObjectAddress) {RelationRelationId, column->attrelid, 0});
	}
	else if (catalog == EnumRelationId)
		name = NameStr(((Form_pg_enum) GETSTRUCT(row))->enumlabel);
	else
		return;
	if (object->listed == NULL)
		return; /* the table is newer than our scan of pg_class */
	fact = psprintf("position %u=%s", ++object->parts, name);
	facts_add(reading, object->listed, list_make1(fact));
	object->listed->portable += fact_hash(fact) << 1;
}

/* Only pg_depend knows the column of OWNED BY. */
static void
owning_column_add(Reading *reading, Object *sequence)
{
	ObjectAddress column = {RelationRelationId};
	const char *name;

	if (sequenceIsOwned(sequence->address.objectId, DEPENDENCY_AUTO, &column.objectId,
						&column.objectSubId) &&
		(name = getObjectIdentity(&column, true)) != NULL)
		facts_add(reading, sequence->listed,
				  list_make1(psprintf("owning column=%s", rp_names_reduce(name))));
}

static int
object_compare(const ListCell *a, const ListCell *b)
{
	return strcmp(((RpSchemaObject *) lfirst(a))->name, ((RpSchemaObject *) lfirst(b))->name);
}
