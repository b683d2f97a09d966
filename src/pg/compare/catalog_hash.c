/*
 * catalog_hash.c
 *	  Hashes of rows of the system catalogs that are the same on all nodes of one major version.
 *
 * Every column counts, unless the rules name it. So no column can be left out by oversight. The
 * type of a column says how it is hashed:
 *
 *	  oid			by the name of its object. The server knows to which catalog a column refers
 *	  privileges	by how they differ from the defaults, in any order
 *	  options		in any order
 *	  settings		in any order, and a list of names by its names
 *	  expression	by its text
 *
 * The text of an expression can change when it is dumped and restored: see expression_text.c.
 *
 * Called by schema_objects.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/objectaddress.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_class.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_type.h"
#include "catalog/system_fk_info.h"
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

#include "compare/catalog_hash.h"
#include "compare/expression_text.h"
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

struct RpCatalogHasher
{
	TupleDesc desc;
	const RpCatalogRules *rules;
	Column *columns;
};

/* The row that is hashed. */
typedef struct Row
{
	const RpCatalogRules *rules;
	Oid relation;
	Oid owner; /* the last role that a column has named */
} Row;

static Form form_of(const RpCatalogRules *rules, Form_pg_attribute att, Oid refers_to);
static Oid referred_catalog(Oid catalog, const char *column);
static uint64 value_hash(Row *row, Column *column, Datum value);
static char *object_name(Oid catalog, Oid object);
static uint64 objects_hash(const Column *column, const ArrayType *objects);
static uint64 privileges_hash(const Acl *privileges);
static uint64 options_hash(const char *label, ArrayType *options);
static uint64 settings_hash(ArrayType *settings);
static uint64 deparsed_hash(const char *label, Oid function, Datum first, Oid relation);

RpCatalogHasher *
rp_catalog_hasher(Relation catalog, const RpCatalogRules *rules)
{
	RpCatalogHasher *hasher = palloc_object(RpCatalogHasher);

	hasher->desc = RelationGetDescr(catalog);
	hasher->rules = rules;
	hasher->columns = palloc_array(Column, hasher->desc->natts);
	for (int i = 0; i < hasher->desc->natts; i++)
	{
		Form_pg_attribute att = TupleDescAttr(hasher->desc, i);
		Column *column = &hasher->columns[i];
		Oid output;
		bool varlena;

		column->name = NameStr(att->attname);
		column->refers_to = referred_catalog(RelationGetRelid(catalog), column->name);
		column->form = form_of(rules, att, column->refers_to);
		getTypeOutputInfo(att->atttypid, &output, &varlena);
		fmgr_info(output, &column->output);
	}
	return hasher;
}

uint64
rp_catalog_hash(RpCatalogHasher *hasher, HeapTuple tuple, Oid object, Oid relation)
{
	Row row = {hasher->rules, relation, InvalidOid};
	uint64 sum = 0;

	for (int i = 0; i < hasher->desc->natts; i++)
	{
		bool isnull;
		Datum value = rp_tuple_column(tuple, i + 1, hasher->desc, &isnull);

		if (!isnull)
			sum += value_hash(&row, &hasher->columns[i], value);
	}
	if (OidIsValid(row.rules->deparse))
		sum += deparsed_hash("definition", row.rules->deparse, ObjectIdGetDatum(object), relation);
	return sum;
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

static uint64
value_hash(Row *row, Column *column, Datum value)
{
	ObjectType type = row->rules->privileges;

	switch (column->form)
	{
		case FORM_NONE:
			break;
		case FORM_TEXT:
			return rp_labelled_hash(column->name, OutputFunctionCall(&column->output, value));
		case FORM_OBJECT:
			if (column->refers_to == AuthIdRelationId)
				row->owner = DatumGetObjectId(value);
			return rp_labelled_hash(column->name,
									object_name(column->refers_to, DatumGetObjectId(value)));
		case FORM_OBJECTS:
			return objects_hash(column, DatumGetArrayTypeP(value));
		case FORM_PRIVILEGES:
			if (type == OBJECT_TABLE && get_rel_relkind(row->relation) == RELKIND_SEQUENCE)
				type = OBJECT_SEQUENCE;
			return privileges_hash(DatumGetAclP(value)) -
				   privileges_hash(acldefault(type, row->owner));
		case FORM_OPTIONS:
			return options_hash(column->name, DatumGetArrayTypeP(value));
		case FORM_SETTINGS:
			return settings_hash(DatumGetArrayTypeP(value));
		case FORM_EXPRESSION:
			return deparsed_hash(column->name, F_PG_GET_EXPR_PG_NODE_TREE_OID, value,
								 row->relation);
	}
	return 0;
}

/*
 * Return what identifies an object on all nodes. Built-in objects have fixed oids. But a built-in
 * role can be renamed, and schema public can also be dropped and created again.
 */
static char *
object_name(Oid catalog, Oid object)
{
	ObjectAddress address = {catalog, object, 0};
	bool is_named = catalog == AuthIdRelationId || catalog == NamespaceRelationId;
	char *name;

	if (!OidIsValid(object) || (object < FirstGenbkiObjectId && !is_named))
		return psprintf("%u", object);
	name = getObjectIdentity(&address, true);
	return name != NULL ? name : "";
}

static uint64
objects_hash(const Column *column, const ArrayType *objects)
{
	const Oid *oids = (const Oid *) ARR_DATA_PTR(objects);
	int n = ArrayGetNItems(ARR_NDIM(objects), ARR_DIMS(objects));
	bool is_set = column->refers_to == AuthIdRelationId;
	List *seen = NIL;
	uint64 sum = 0;

	for (int i = 0; i < n; i++)
	{
		if (is_set && list_member_oid(seen, oids[i]))
			continue;
		seen = lappend_oid(seen, oids[i]);
		sum += rp_labelled_hash(psprintf("%s %d", column->name, is_set ? 0 : i),
								object_name(column->refers_to, oids[i]));
	}
	return sum;
}

static uint64
privileges_hash(const Acl *privileges)
{
	uint64 sum = 0;

	for (int i = 0; i < ACL_NUM(privileges); i++)
	{
		Datum item = PointerGetDatum(&ACL_DAT(privileges)[i]);

		sum += rp_labelled_hash("privilege", OidOutputFunctionCall(F_ACLITEMOUT, item));
	}
	return sum;
}

/* Some minor versions of the server keep a counter of their own among the options of a column. */
static uint64
options_hash(const char *label, ArrayType *options)
{
	Datum *texts;
	uint64 sum = 0;
	int n;

	deconstruct_array(options, TEXTOID, -1, false, TYPALIGN_INT, &texts, NULL, &n);
	for (int i = 0; i < n; i++)
	{
		const char *option = TextDatumGetCString(texts[i]);

		if (strncmp(option, "pg_attver=", strlen("pg_attver=")) != 0)
			sum += rp_labelled_hash(label, option);
	}
	return sum;
}

/* SET FROM CURRENT stores a path as it was written. A restore changes its blanks and quotes. */
static uint64
settings_hash(ArrayType *settings)
{
	Datum *texts;
	uint64 sum = 0;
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
			sum += rp_labelled_hash(psprintf("%s %d", name, foreach_current_index(cell)),
									lfirst(cell));
	}
	return sum;
}

/* Hash what a function such as pg_get_expr() returns. The subtransaction releases its locks. */
static uint64
deparsed_hash(const char *label, Oid function, Datum first, Oid relation)
{
	MemoryContext memory = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	LOCAL_FCINFO(call, 2);
	FmgrInfo info;
	volatile uint64 hash = 0;

	fmgr_info(function, &info);
	InitFunctionCallInfoData(*call, &info, info.fn_nargs, InvalidOid, NULL, NULL);
	call->args[0] = (NullableDatum) {first, false};
	call->args[1] = (NullableDatum) {ObjectIdGetDatum(relation), false};
	BeginInternalSubTransaction(NULL);
	PG_TRY();
	{
		/* no code of users: the function is built in, and only writes text */
		Datum deparsed = FunctionCallInvoke(call);

		if (!call->isnull)
			hash = rp_labelled_hash(label, rp_expression_reduce(TextDatumGetCString(deparsed)));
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
	return hash;
}
