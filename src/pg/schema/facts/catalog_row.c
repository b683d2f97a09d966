/*
 * catalog_row.c
 *	  Turns a row of a system catalog into facts that are the same on all nodes.
 *
 * Every column counts, unless the rules name it. So no column can be left out by oversight. The
 * type of a column says how it is described:
 *
 *	  oid			by the name of its object. The server knows to which catalog a column refers
 *	  privileges	in any order, and NULL by the defaults
 *	  options		in any order
 *	  settings		in any order, and a list of names by its names
 *	  expression	by its text
 *
 * The text of an expression can change when it is dumped and restored: see expression_text.c.
 *
 * Called by objects.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/objectaddress.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_class.h"
#include "catalog/pg_type.h"
#include "catalog/system_fk_info.h"
#include "common/string.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/resowner.h"
#include "utils/varlena.h"

#include "p2p_crypto.h"

#include "query/acl.h"
#include "schema/facts/catalog_row.h"
#include "schema/facts/expression_text.h"
#include "server/compat_values.h"

typedef enum Form
{
	FORM_NONE,
	FORM_TEXT,
	FORM_OBJECT,
	FORM_OBJECTS,
	FORM_PRIVILEGES,
	FORM_OPTIONS,
	FORM_SETTINGS,
	FORM_EXPRESSION
} Form;

typedef struct Column
{
	const char *name;
	Form form;
	Oid refers_to; /* the catalog of its objects */
	FmgrInfo output;
} Column;

struct RpCatalogReader
{
	TupleDesc desc;
	const RpCatalogRules *rules;
	Column *columns;
};

/* The row that is read. */
typedef struct Row
{
	const RpCatalogRules *rules;
	Oid relation;
	Oid owner; /* the last role that a column has named */
	List *facts;
} Row;

static Form form_of(const RpCatalogRules *rules, Form_pg_attribute att, Oid refers_to);
static Oid referred_catalog(Oid catalog, const char *column);
static void value_add(Row *row, Column *column, Datum value);
static void fact_add(Row *row, const char *label, const char *value);
static char *object_name(Oid catalog, Oid object);
static void objects_add(Row *row, const Column *column, const ArrayType *objects);
static void privileges_add(Row *row, const Acl *privileges);
static void options_add(Row *row, const char *label, ArrayType *options);
static void settings_add(Row *row, ArrayType *settings);
static void deparsed_add(Row *row, const char *label, Oid function, Datum first);

RpCatalogReader *
rp_catalog_reader(Relation catalog, const RpCatalogRules *rules)
{
	RpCatalogReader *reader = palloc_object(RpCatalogReader);

	reader->desc = RelationGetDescr(catalog);
	reader->rules = rules;
	reader->columns = palloc_array(Column, reader->desc->natts);
	for (int i = 0; i < reader->desc->natts; i++)
	{
		Form_pg_attribute att = TupleDescAttr(reader->desc, i);
		Column *column = &reader->columns[i];
		Oid output;
		bool varlena;

		column->name = NameStr(att->attname);
		column->refers_to = referred_catalog(RelationGetRelid(catalog), column->name);
		column->form = form_of(rules, att, column->refers_to);
		getTypeOutputInfo(att->atttypid, &output, &varlena);
		fmgr_info(output, &column->output);
	}
	return reader;
}

List *
rp_catalog_facts(RpCatalogReader *reader, HeapTuple tuple, Oid object, Oid relation)
{
	Row row = {reader->rules, relation, InvalidOid};

	for (int i = 0; i < reader->desc->natts; i++)
	{
		bool isnull;
		Datum value = rp_tuple_column(tuple, i + 1, reader->desc, &isnull);

		if (!isnull)
			value_add(&row, &reader->columns[i], value);
		else if (reader->columns[i].form == FORM_PRIVILEGES)
			privileges_add(&row, NULL);
	}
	if (OidIsValid(row.rules->deparse))
		deparsed_add(&row, RP_FACT_DEFINITION, row.rules->deparse, ObjectIdGetDatum(object));
	return row.facts;
}

uint64
rp_labelled_hash(const char *label, const char *text)
{
	static const uint8 nothing[P2P_SHORT_HASH_SIZE];
	uint8 key[P2P_SHORT_HASH_SIZE];
	uint8 hash[P2P_SHORT_HASH_SIZE];
	uint64 number = 0;

	p2p_short_hash(nothing, label, strlen(label), key);
	p2p_short_hash(key, text, strlen(text), hash);
	for (size_t i = 0; i < sizeof(number); i++)
		number = number << 8 | hash[i];
	return number;
}

static Form
form_of(const RpCatalogRules *rules, Form_pg_attribute att, Oid refers_to)
{
	if (strstr(rules->ignored, psprintf(" %s ", NameStr(att->attname))) != NULL)
		return FORM_NONE;
	switch (att->atttypid)
	{
		case OIDOID:
		case REGPROCOID:
			return OidIsValid(refers_to) ? FORM_OBJECT : FORM_NONE;
		case OIDVECTOROID:
		case OIDARRAYOID:
			return OidIsValid(refers_to) ? FORM_OBJECTS : FORM_NONE;
		case ACLITEMARRAYOID:
			return FORM_PRIVILEGES;
		case TEXTARRAYOID:
			if (strcmp(NameStr(att->attname), "proconfig") == 0)
				return FORM_SETTINGS;
			return strstr(NameStr(att->attname), "options") != NULL ? FORM_OPTIONS : FORM_TEXT;
		case PG_NODE_TREEOID:
			return OidIsValid(rules->deparse) ? FORM_NONE : FORM_EXPRESSION;
		case INT2VECTOROID: /* numbers of columns, which the definition has by name */
		case INT2ARRAYOID:
		case XIDOID:
			return FORM_NONE;
		default:
			return FORM_TEXT;
	}
}

/* Return the catalog whose oids a column has, or InvalidOid. */
static Oid
referred_catalog(Oid catalog, const char *column)
{
	const char *columns = psprintf("{%s}", column);

	for (size_t i = 0; i < lengthof(sys_fk_relationships); i++)
	{
		const SysFKRelationship *key = &sys_fk_relationships[i];

		if (key->fk_table == catalog && strcmp(key->fk_columns, columns) == 0)
			return key->pk_table;
	}
	return InvalidOid;
}

static void
value_add(Row *row, Column *column, Datum value)
{
	const char *text;

	switch (column->form)
	{
		case FORM_NONE:
			break;
		case FORM_TEXT:
			text = OutputFunctionCall(&column->output, value);
			/* pg_upgrade keeps a spelling that CREATE COLLATION would change */
			if (pg_str_endswith(column->name, "locale"))
				text = rp_icu_locale_stored(text);
			/* the default statistics target is NULL since PostgreSQL 17 */
			if (strcmp(text, "-1") != 0 || strstr(column->name, "stattarget") == NULL)
				fact_add(row, column->name, text);
			break;
		case FORM_OBJECT:
			if (column->refers_to == AuthIdRelationId)
				row->owner = DatumGetObjectId(value);
			fact_add(row, column->name, object_name(column->refers_to, DatumGetObjectId(value)));
			break;
		case FORM_OBJECTS:
			objects_add(row, column, DatumGetArrayTypeP(value));
			break;
		case FORM_PRIVILEGES:
			privileges_add(row, DatumGetAclP(value));
			break;
		case FORM_OPTIONS:
			options_add(row, column->name, DatumGetArrayTypeP(value));
			break;
		case FORM_SETTINGS:
			settings_add(row, DatumGetArrayTypeP(value));
			break;
		case FORM_EXPRESSION:
			deparsed_add(row, column->name, F_PG_GET_EXPR_PG_NODE_TREE_OID, value);
			break;
	}
}

static void
fact_add(Row *row, const char *label, const char *value)
{
	row->facts = lappend(row->facts, psprintf("%s=%s", label, value));
}

/* Return what identifies an object on all nodes. */
static char *
object_name(Oid catalog, Oid object)
{
	ObjectAddress address = {catalog, object, 0};
	const char *name = OidIsValid(object) ? getObjectIdentity(&address, true) : NULL;

	return name != NULL ? rp_names_reduce(name) : "";
}

static void
objects_add(Row *row, const Column *column, const ArrayType *objects)
{
	const Oid *oids = (const Oid *) ARR_DATA_PTR(objects);
	int n = ArrayGetNItems(ARR_NDIM(objects), ARR_DIMS(objects));
	bool is_set = column->refers_to == AuthIdRelationId;
	List *seen = NIL;

	for (int i = 0; i < n; i++)
	{
		if (is_set && list_member_oid(seen, oids[i]))
			continue;
		seen = lappend_oid(seen, oids[i]);
		fact_add(row, psprintf("%s %d", column->name, is_set ? 0 : i),
				 object_name(column->refers_to, oids[i]));
	}
}

/* NULL stands for the default privileges. */
static void
privileges_add(Row *row, const Acl *privileges)
{
	ObjectType type = row->rules->privileges;
	const ListCell *cell;

	if (type == OBJECT_TABLE && get_rel_relkind(row->relation) == RELKIND_SEQUENCE)
		type = OBJECT_SEQUENCE;
	foreach(cell, rp_acl_items(privileges != NULL ? privileges : acldefault(type, row->owner)))
		fact_add(row, "privileges", lfirst(cell));
}

/* Some minor versions of the server keep a counter of their own among the options of a column. */
static void
options_add(Row *row, const char *label, ArrayType *options)
{
	Datum *texts;
	int n;

	deconstruct_array(options, TEXTOID, -1, false, TYPALIGN_INT, &texts, NULL, &n);
	for (int i = 0; i < n; i++)
	{
		const char *option = TextDatumGetCString(texts[i]);

		if (strncmp(option, "pg_attver=", strlen("pg_attver=")) != 0)
			fact_add(row, label, option);
	}
}

/* SET FROM CURRENT stores a path as it was written. A restore changes its blanks and quotes. */
static void
settings_add(Row *row, ArrayType *settings)
{
	Datum *texts;
	int n;

	deconstruct_array(settings, TEXTOID, -1, false, TYPALIGN_INT, &texts, NULL, &n);
	for (int i = 0; i < n; i++)
	{
		char *name = TextDatumGetCString(texts[i]);
		char *value = name + strcspn(name, "=");
		List *parts;
		ListCell *cell;

		if (*value == '=')
			*value++ = '\0';
		if ((GetConfigOptionFlags(name, true) & GUC_LIST_QUOTE) == 0 ||
			!SplitIdentifierString(pstrdup(value), ',', &parts) || parts == NIL)
			parts = list_make1(value);
		foreach(cell, parts)
			fact_add(row, psprintf("setting %s %d", name, foreach_current_index(cell)),
					 lfirst(cell));
	}
}

/* Add what a function such as pg_get_expr() returns. The subtransaction releases its locks. */
static void
deparsed_add(Row *row, const char *label, Oid function, Datum first)
{
	MemoryContext memory = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	LOCAL_FCINFO(call, 2);
	FmgrInfo info;

	fmgr_info(function, &info);
	InitFunctionCallInfoData(*call, &info, info.fn_nargs, InvalidOid, NULL, NULL);
	call->args[0] = (NullableDatum) {first, false};
	call->args[1] = (NullableDatum) {ObjectIdGetDatum(row->relation), false};
	BeginInternalSubTransaction(NULL);
	PG_TRY();
	{
		/* no code of users: the function is built in, and only writes text */
		Datum deparsed = FunctionCallInvoke(call);

		MemoryContextSwitchTo(memory);
		if (!call->isnull)
			row->facts = lappend(row->facts, psprintf("%s%c%s", label, RP_FACT_IS_SQL,
													  TextDatumGetCString(deparsed)));
		RollbackAndReleaseCurrentSubTransaction();
	}
	PG_CATCH();
	{
		ErrorData *error;

		MemoryContextSwitchTo(memory);
		error = CopyErrorData();
		FlushErrorState();
		RollbackAndReleaseCurrentSubTransaction();
		CurrentResourceOwner = owner;
		ReThrowError(error);
	}
	PG_END_TRY();
	MemoryContextSwitchTo(memory);
	CurrentResourceOwner = owner;
}
