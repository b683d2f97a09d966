/*
 * body_schemas.c
 *	  Finds the schemas whose objects the body of a function names without a schema.
 *
 * The body can have any language, and strings contain names, too, as in unaccent('unaccent', $1).
 * So each word of the text is looked up. It denotes an object in the schema of the function, or
 * else in public, or else in the only schema that has one. This depends on the catalogs alone, so
 * all nodes get the same result.
 *
 * Another role must not take a name over, for example with a function that fits the arguments
 * better. An object is foreign if its owner lacks the rights of the function's owner. If such an
 * object competes with one of another owner, the function gets no schema, and does not find its
 * names.
 *
 * Called by body_path.c.
 */
#include "postgres.h"

#include <ctype.h>

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/namespace.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_ts_config.h"
#include "catalog/pg_ts_dict.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "parser/scansup.h"
#include "utils/acl.h"
#include "utils/catcache.h"
#include "utils/regproc.h"
#include "utils/syscache.h"

#include "rights/body_schemas.h"
#include "server/callbacks.h"

#define OPERATOR_CHARACTERS "+-*/<>=~!@#%^&|`?"
/* Those of IN, BETWEEN, LIKE and so on. */
#define IMPLIED_OPERATORS "= <> < <= > >= ~~ ~~* !~~ !~~* ~ !~"

/* A kind of object: a cache whose first key is the name, and two columns. Tables count as types. */
typedef struct Kind
{
	int cache;
	AttrNumber schema;
	AttrNumber owner;
	bool is_overloaded;
} Kind;

static const Kind kinds[] = {
	{PROCNAMEARGSNSP, Anum_pg_proc_pronamespace, Anum_pg_proc_proowner, true},
	{OPERNAMENSP, Anum_pg_operator_oprnamespace, Anum_pg_operator_oprowner, true},
	{TYPENAMENSP, Anum_pg_type_typnamespace, Anum_pg_type_typowner},
	{COLLNAMEENCNSP, Anum_pg_collation_collnamespace, Anum_pg_collation_collowner},
	{TSDICTNAMENSP, Anum_pg_ts_dict_dictnamespace, Anum_pg_ts_dict_dictowner},
	{TSCONFIGNAMENSP, Anum_pg_ts_config_cfgnamespace, Anum_pg_ts_config_cfgowner},
};

/* The catalogs of these kinds, and those that say who may use a schema. */
#define WATCHED \
	(RP_WATCH_FUNCTIONS | RP_WATCH_OPERATORS | RP_WATCH_TYPES | RP_WATCH_COLLATIONS | \
	 RP_WATCH_DICTIONARIES | RP_WATCH_SEARCH_CONFIGURATIONS | RP_WATCH_SCHEMAS | RP_WATCH_ROLES | \
	 RP_WATCH_ROLE_MEMBERS)

/* What the text around a word says about it. */
typedef enum Use
{
	UNLIKELY, /* it is next to a dot, or is a part of an operator */
	NAMED,
	CALLED
} Use;

typedef struct Object
{
	Oid schema;
	Oid owner;
	bool is_foreign;
	bool takes_own_types; /* a function or operator with an argument whose type is not built in */
} Object;

typedef struct Search
{
	const FormData_pg_proc *function;
	List *near; /* the schemas of the function, public, and those of its arguments' types */
	bool takes_own_types;
	List *needed;    /* schemas */
	bool overloads;  /* without them, a name could denote a built-in object instead */
	List *contested; /* for each name of a foreign object, a list of all Objects with that name */
} Search;

static uint64 version = 0;

static void text_search(Search *search, const char *text);
static void word_search(Search *search, char *word, Use use);
static void name_search(Search *search, const Kind *kind, const char *name, Use use);
static List *objects_read(const Search *search, const Kind *kind, const char *name);
static bool is_unsafe(const Search *search, const List *objects);

static void
catalog_changed(void)
{
	version++;
}

uint64
rp_body_schemas_version(void)
{
	if (version > 0)
		return version;
	rp_catalogs_watch(WATCHED, catalog_changed);
	return ++version;
}

List *
rp_body_schemas(const FormData_pg_proc *function, const char *body)
{
	Search search = {function,
					 list_make2_oid(function->pronamespace, get_namespace_oid("public", true))};
	List *schemas = NIL;
	ListCell *cell;

	for (int i = 0; i < function->pronargs; i++)
	{
		Oid type = function->proargtypes.values[i];

		search.takes_own_types |= type >= FirstNormalObjectId || IsPolymorphicType(type);
		search.near = lappend_oid(search.near, GetSysCacheOid1(TYPEOID, Anum_pg_type_typnamespace,
															   ObjectIdGetDatum(type)));
	}
	text_search(&search, body);
	text_search(&search, IMPLIED_OPERATORS);
	foreach(cell, list_concat_copy(search.near, search.needed))
	{
		if (list_member_oid(search.needed, lfirst_oid(cell)))
			schemas = list_append_unique_oid(schemas, lfirst_oid(cell));
	}
	foreach(cell, search.contested)
	{
		if (is_unsafe(&search, lfirst(cell)))
			schemas = NIL;
	}
	if (schemas == NIL && search.overloads)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_FUNCTION),
				errmsg("objects of several roles compete for a name in function %s",
					   format_procedure(function->oid)),
				errhint("Give the function a search_path with ALTER FUNCTION ... SET."));
	return schemas;
}

/* Return the length of the identifier with which a text begins, or 0. */
static int
identifier_length(const char *text)
{
	int n = 0;

	while (isalpha((unsigned char) text[n]) || IS_HIGHBIT_SET(text[n]) || text[n] == '_' ||
		   (n > 0 && (isdigit((unsigned char) text[n]) || text[n] == '$')))
		n++;
	return n;
}

/* Judge an identifier by the character before it, and by the text after it. */
static Use
use_of(int before, const char *after)
{
	after += strspn(after, "\" \t\r\n");
	/* a name before a dot is a schema or a variable, except in table.column%TYPE */
	if (before == '.' || before == '"' || (*after == '.' && after[strcspn(after, "%; \n")] != '%'))
		return UNLIKELY;
	return *after == '(' ? CALLED : NAMED;
}

static void
text_search(Search *search, const char *text)
{
	for (const char *at = text; *at != '\0';)
	{
		int before = at > text ? at[-1] : ' ';
		int length = *at == '"' ? (int) strcspn(at + 1, "\"") : identifier_length(at);
		Use use = length > 0 ? use_of(before, at + length + (*at == '"')) : UNLIKELY;

		CHECK_FOR_INTERRUPTS();
		if (*at == '"')
			word_search(search, pnstrdup(at + 1, length), use);
		else if (length > 0)
			word_search(search, downcase_identifier(at, length, false, true), use);
		/* an operator can be next to a sign or a comment */
		for (int n = 1;
			 n < NAMEDATALEN && at[n - 1] != '\0' && strchr(OPERATOR_CHARACTERS, at[n - 1]) != NULL;
			 n++)
			word_search(search, pnstrdup(at, n),
						strchr("." OPERATOR_CHARACTERS, before) == NULL ? CALLED : UNLIKELY);
		/* a quote can be in a string, so the words after it count, too */
		at += *at == '"' ? 1 : Max(length, 1);
	}
}

static void
word_search(Search *search, char *word, Use use)
{
	truncate_identifier(word, (int) strlen(word), false);
	for (size_t i = 0; i < lengthof(kinds); i++)
		name_search(search, &kinds[i], word,
					kinds[i].is_overloaded && use != CALLED ? UNLIKELY : use);
	pfree(word);
}

/* Return whether a word is a reason to search the schema of an object. */
static bool
is_meant(const Search *search, const Kind *kind, const Object *object, bool is_built_in)
{
	bool is_near = list_member_oid(search->near, object->schema);

	if (object->schema == PG_CATALOG_NAMESPACE)
		return false;
	/* the operators of citext do not concern a function that knows only text */
	if (is_built_in && object->takes_own_types && !search->takes_own_types)
		return false;
	if (object->is_foreign)
		return is_near && kind->is_overloaded && !superuser_arg(search->function->proowner);
	return is_near || !is_built_in;
}

static void
name_search(Search *search, const Kind *kind, const char *name, Use use)
{
	List *objects = objects_read(search, kind, name);
	List *schemas = NIL;
	bool is_built_in = false;
	bool has_foreign = false;
	ListCell *cell;

	foreach(cell, objects)
	{
		is_built_in |= ((Object *) lfirst(cell))->schema == PG_CATALOG_NAMESPACE;
		has_foreign |= ((Object *) lfirst(cell))->is_foreign;
	}
	if (is_built_in && !kind->is_overloaded)
		return; /* pg_catalog is searched first */
	if (has_foreign)
		search->contested = lappend(search->contested, objects);
	foreach(cell, objects)
	{
		const Object *object = lfirst(cell);

		if (use == UNLIKELY || !is_meant(search, kind, object, is_built_in))
			continue;
		schemas = list_append_unique_oid(schemas, object->schema);
		search->overloads |= is_built_in && !object->is_foreign;
	}
	foreach(cell, schemas)
	{
		if (list_length(schemas) == 1 || list_member_oid(search->near, lfirst_oid(cell)))
			search->needed = list_append_unique_oid(search->needed, lfirst_oid(cell));
	}
}

static bool
takes_own_types(const Kind *kind, HeapTuple row)
{
	const FormData_pg_proc *function = (Form_pg_proc) GETSTRUCT(row);
	const FormData_pg_operator *op = (Form_pg_operator) GETSTRUCT(row);

	for (int i = 0; kind->cache == PROCNAMEARGSNSP && i < function->pronargs; i++)
	{
		if (function->proargtypes.values[i] >= FirstNormalObjectId)
			return true;
	}
	return kind->cache == OPERNAMENSP && Max(op->oprleft, op->oprright) >= FirstNormalObjectId;
}

/* Return the Objects of one kind and name, without temporary ones. */
static List *
objects_read(const Search *search, const Kind *kind, const char *name)
{
	CatCList *rows = SearchSysCacheList1(kind->cache, CStringGetDatum(name));
	Oid author = search->function->proowner;
	List *objects = NIL;

	for (int i = 0; i < rows->n_members; i++)
	{
		HeapTuple row = &rows->members[i]->tuple;
		Object *object = palloc_object(Object);
		bool isnull;

		object->schema = DatumGetObjectId(SysCacheGetAttr(kind->cache, row, kind->schema, &isnull));
		object->owner = DatumGetObjectId(SysCacheGetAttr(kind->cache, row, kind->owner, &isnull));
		/* a member of a superuser does not inherit that attribute */
		object->is_foreign = superuser_arg(author) ? !superuser_arg(object->owner)
												   : !has_privs_of_role(object->owner, author);
		object->takes_own_types = takes_own_types(kind, row);
		if (!isAnyTempNamespace(object->schema))
			objects = lappend(objects, object);
	}
	ReleaseSysCacheList(rows);
	return objects;
}

/* Return whether the path would have namesakes of several owners, with a foreign one among them. */
static bool
is_unsafe(const Search *search, const List *objects)
{
	List *owners = NIL;
	bool has_foreign = false;
	const ListCell *cell;

	foreach(cell, objects)
	{
		const Object *object = lfirst(cell);

		if (object->schema != PG_CATALOG_NAMESPACE &&
			!list_member_oid(search->needed, object->schema))
			continue;
		owners = list_append_unique_oid(owners, object->owner);
		has_foreign |= object->is_foreign;
	}
	return has_foreign && list_length(owners) > 1;
}
