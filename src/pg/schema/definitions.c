/*
 * definitions.c
 *	  Digests of the definitions of objects, which are the same on every node.
 *
 * A command that creates, drops or renames something travels with the digests of these objects. The
 * digests never decide whether the command runs on another node: it always does. They matter only
 * if it fails there. If each object then has the definition that the command produced on its
 * origin, somebody has made the same change by hand, and the command counts as done (run/run.c).
 *
 * So a digest covers everything that the command can set. It leaves out only what differs between
 * nodes on purpose: tablespaces, the order of columns, and where a sequence starts. For a
 * relation, it also leaves out what a restore or another major version writes in another way.
 *
 * Called by send/outgoing.c and run/run.c, and by join/differences/replay.c.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_type.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/json.h"
#include "utils/jsonb.h"
#include "utils/varlena.h"

#include "schema/definitions.h"
#include "schema/digest.h"
#include "schema/relation_definition.h"

static const char extension_sql[] = "SELECT extversion, extnamespace::regnamespace::text"
									" FROM pg_extension WHERE quote_ident(extname) = $1";

/* The queries for the other kinds of keys than relations. $1 is the identity of the object. */
static struct
{
	char letter;
	RpStatement query;
} kinds[] = {
	{'t', {"SELECT * FROM replp2p._type_definition($1)", SPI_OK_SELECT}},
	{'f', {"SELECT * FROM replp2p._function_definition($1)", SPI_OK_SELECT}},
	{'n', {"SELECT * FROM replp2p._schema_definition($1)", SPI_OK_SELECT}},
	{'e', {extension_sql, SPI_OK_SELECT}},
	{'u', {"SELECT * FROM replp2p._role_definition($1)", SPI_OK_SELECT}},
};

/* Return the digest for a key; NULL if there is no such object, or no such kind. */
static const char *
digest_of(const char *key)
{
	RpDefinition definition = {NIL, NIL};

	if (key[0] == '\0' || key[1] != ':')
		return NULL;
	if (key[0] == 'r')
	{
		List *name = textToQualifiedNameList(cstring_to_text(key + 2));

		rp_relation_define(&definition,
						   RangeVarGetRelid(makeRangeVarFromNameList(name), NoLock, true));
	}
	for (size_t i = 0; i < lengthof(kinds); i++)
	{
		if (kinds[i].letter == key[0])
			rp_definition_query(&definition, &kinds[i].query, rp_arg_text(key + 2));
	}
	return rp_definition_digest(&definition);
}

Datum
rp_definitions(Datum keys)
{
	StringInfoData json;
	Datum *texts;
	int n;

	deconstruct_array(DatumGetArrayTypeP(keys), TEXTOID, -1, false, TYPALIGN_INT, &texts, NULL, &n);
	initStringInfo(&json);
	appendStringInfoChar(&json, '{');
	for (int i = 0; i < n; i++)
	{
		const char *key = TextDatumGetCString(texts[i]);
		const char *digest = digest_of(key);

		appendStringInfoString(&json, i > 0 ? ", " : "");
		escape_json(&json, key);
		appendStringInfoString(&json, digest != NULL ? psprintf(": \"%s\"", digest) : ": null");
	}
	appendStringInfoChar(&json, '}');
	return DirectFunctionCall1(jsonb_in, CStringGetDatum(json.data));
}

/*
 * Return whether the local digest for a key matches the given one. A missing object has no digest.
 */
static bool
is_here(const JsonbValue *key, const JsonbValue *digest)
{
	const char *here = digest_of(pnstrdup(key->val.string.val, key->val.string.len));

	if (here == NULL || digest->type != jbvString)
		return here == NULL && digest->type == jbvNull;
	return strcmp(here, pnstrdup(digest->val.string.val, digest->val.string.len)) == 0;
}

bool
rp_definitions_are_here(Datum definitions)
{
	Jsonb *all = DatumGetJsonbP(definitions);
	JsonbIterator *iterator = JsonbIteratorInit(&all->root);
	bool here = true;
	JsonbValue key;
	JsonbValue digest;
	RpCatalog catalog;

	if (JsonbIteratorNext(&iterator, &key, true) != WJB_BEGIN_OBJECT || JB_ROOT_COUNT(all) == 0)
		return false;
	rp_catalog_open(&catalog);
	while (here && JsonbIteratorNext(&iterator, &key, true) == WJB_KEY)
		here = JsonbIteratorNext(&iterator, &digest, true) == WJB_VALUE && is_here(&key, &digest);
	rp_catalog_close(&catalog);
	return here;
}
