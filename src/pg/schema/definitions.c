/*
 * definitions.c
 *	  Digests of the definitions of objects, which are the same on every node.
 *
 * A command that creates, drops or renames something travels with the digests of these objects. The
 * digests never decide whether the command runs on another node: it always does. They matter only
 * if it fails there. If each object then has the definition that the command produced on its
 * origin, somebody has made the same change by hand, and the command counts as done (line.c).
 *
 * So a digest covers everything that the command can set. It leaves out only what differs between
 * nodes on purpose: tablespaces, the order of columns, and where a sequence starts.
 *
 * Called by publish.c and line.c, and by join/replay.c.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_type.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/json.h"
#include "utils/jsonb.h"
#include "utils/varlena.h"

#include "membership/adopted_roles.h"
#include "schema/definitions.h"
#include "schema/digest.h"
#include "schema/relation_definition.h"

/* clang-format off */
/* Aggregate texts in an order that is the same everywhere. */
#define PARTS(text, source) \
	"(SELECT string_agg(x, ',' ORDER BY x COLLATE \"C\")" \
	" FROM (SELECT " text " AS x FROM " source ") p)"
#define TEXTS(shape, rest) "concat_ws(E'\\n', " shape "), concat_ws(E'\\n', " rest ")"
#define PRIVILEGES(acl, kind, owner) \
	owner "::regrole, " \
	PARTS("e::text", "unnest(coalesce(" acl ", acldefault(" kind ", " owner "))) e")
#define COMMENTS(object) \
	"(SELECT string_agg(quote_literal(description), ',' ORDER BY description COLLATE \"C\")" \
	" FROM pg_description WHERE objoid = " object ".oid AND classoid = " object ".tableoid)"

#define TYPE_SHAPE \
	"t.typisdefined, t.typtype, format_type(nullif(t.typbasetype, 0), t.typtypmod), t.typnotnull," \
	" t.typdefault, (SELECT string_agg(quote_literal(e.enumlabel), ',' ORDER BY e.enumsortorder)" \
	"  FROM pg_enum e WHERE e.enumtypid = t.oid), " \
	PARTS("quote_ident(o.conname) || ' ' || pg_get_constraintdef(o.oid)", \
		  "pg_constraint o WHERE o.contypid = t.oid")

#define TYPE_REST \
	PRIVILEGES("t.typacl", "'T'", "t.typowner") ", " COMMENTS("t") "," \
	" t.typlen, t.typbyval, t.typcategory, t.typispreferred, t.typdelim, t.typsubscript," \
	" t.typelem::regtype, t.typinput, t.typoutput, t.typreceive, t.typsend, t.typmodin," \
	" t.typmodout, t.typanalyze, t.typalign, t.typstorage, t.typcollation::regcollation," \
	" (SELECT concat_ws(' ', r.rngsubtype::regtype, r.rngmultitypid::regtype, r.rngcanonical," \
	"   r.rngsubdiff, r.rngcollation::regcollation," \
	"   (pg_identify_object('pg_opclass'::regclass, r.rngsubopc, 0)).identity)" \
	"  FROM pg_range r WHERE r.rngtypid = t.oid)"

/* to_regtype() would raise an ERROR if only the name of the type is defined yet. */
#define TYPE \
	"SELECT " TEXTS(TYPE_SHAPE, TYPE_REST) \
	" FROM pg_type t WHERE t.typname = (parse_ident($1, false))[2]::name" \
	" AND t.typnamespace = to_regnamespace(quote_ident((parse_ident($1, false))[1]))"

#define FUNCTION_SHAPE \
	"f.prokind, pg_get_function_arguments(f.oid), pg_get_function_result(f.oid), f.proparallel," \
	" CASE WHEN f.prokind <> 'a' THEN pg_get_functiondef(f.oid) END," \
	" (SELECT concat_ws(' ', g.aggkind, g.aggnumdirectargs, g.aggtransfn::regprocedure," \
	"   g.aggfinalfn::regprocedure, g.aggcombinefn::regprocedure, g.aggserialfn::regprocedure," \
	"   g.aggdeserialfn::regprocedure, g.aggmtransfn::regprocedure," \
	" g.aggminvtransfn::regprocedure," \
	"   g.aggmfinalfn::regprocedure, g.aggfinalextra, g.aggmfinalextra, g.aggfinalmodify," \
	"   g.aggmfinalmodify, g.aggsortop::regoperator, g.aggtranstype::regtype, g.aggtransspace," \
	"   g.aggmtranstype::regtype, g.aggmtransspace, quote_nullable(g.agginitval)," \
	"   quote_nullable(g.aggminitval)) FROM pg_aggregate g WHERE g.aggfnoid = f.oid)"

/* to_regprocedure() would raise an ERROR if the type of an argument does not exist. */
#define FUNCTION \
	"SELECT " TEXTS(FUNCTION_SHAPE, \
					PRIVILEGES("f.proacl", "'f'", "f.proowner") ", " COMMENTS("f")) \
	" FROM pg_proc f WHERE f.proname = (parse_ident($1, false))[2]::name" \
	" AND (pg_identify_object('pg_proc'::regclass, f.oid, 0)).identity = $1"

#define SCHEMA \
	"SELECT " TEXTS("n.nspname", PRIVILEGES("n.nspacl", "'n'", "n.nspowner") ", " COMMENTS("n")) \
	" FROM pg_namespace n WHERE n.oid = to_regnamespace($1)"

#define EXTENSION \
	"SELECT " TEXTS("x.extversion", "x.extnamespace::regnamespace") \
	" FROM pg_extension x WHERE quote_ident(x.extname) = $1"

#define ROLE \
	"SELECT " TEXTS("u.rolname", "to_jsonb(u) - 'oid', " RP_IS_ADOPTED("u.oid") ", " \
		PARTS("concat_ws(' ', m.roleid::regrole, m.member::regrole, m.admin_option)", \
			  "pg_auth_members m WHERE u.oid IN (m.roleid, m.member)")) \
	" FROM pg_authid u WHERE u.oid = to_regrole($1)"
/* clang-format on */

/* The queries for the other kinds of keys than relations. $1 is the identity of the object. */
static struct
{
	char letter;
	RpStatement query;
} kinds[] = {
	{'t', {TYPE, SPI_OK_SELECT}},   {'f', {FUNCTION, SPI_OK_SELECT}},
	{'n', {SCHEMA, SPI_OK_SELECT}}, {'e', {EXTENSION, SPI_OK_SELECT}},
	{'u', {ROLE, SPI_OK_SELECT}},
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

bool
rp_definitions_lack_relation(Datum definitions, const char *identity)
{
	const char *key = psprintf("r:%s", identity);
	Jsonb *all = DatumGetJsonbP(definitions);
	JsonbValue digest;

	return JB_ROOT_IS_OBJECT(all) &&
		   getKeyJsonValueFromContainer(&all->root, key, (int) strlen(key), &digest) != NULL &&
		   digest.type == jbvNull;
}
