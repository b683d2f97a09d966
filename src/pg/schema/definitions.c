/*
 * definitions.c
 *	  Digests of the definitions of objects, which are the same on every node.
 *
 * A command that creates, drops or renames something travels with the digests of these objects.
 * They never decide whether the command runs on another node: it always does. But if it fails
 * there, and each object is as the command has left it on its own node, then somebody has made its
 * result by hand, and it counts as done (line.c).
 *
 * So a digest covers all that such a command can set. It leaves out only what differs between nodes
 * on purpose: tablespaces, the order of columns, and which values a sequence generates.
 *
 * Called by publish.c and line.c, and by join/replay.c.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/json.h"
#include "utils/jsonb.h"

#include "membership/adopted_roles.h"
#include "schema/definitions.h"
#include "support/catalog.h"

/* Aggregate texts in an order that is the same everywhere. */
#define PARTS(text, source) \
	"(SELECT string_agg(x, ',' ORDER BY x COLLATE \"C\")" \
	" FROM (SELECT " text " AS x FROM " source ") p)"
#define DIGEST(shape, rest) \
	"md5(concat_ws(E'\\n', " shape ")) || md5(concat_ws(E'\\n', " rest "))"
#define PRIVILEGES(acl, kind, owner) \
	owner "::regrole, " \
	PARTS("e::text", "unnest(coalesce(" acl ", acldefault(" kind ", " owner "))) e")
#define COMMENTS(object) \
	"(SELECT string_agg(quote_literal(description), ',' ORDER BY description COLLATE \"C\")" \
	" FROM pg_description WHERE objoid = " object ".oid AND classoid = " object ".tableoid)"

/* The columns of the relation c. */
#define COLUMNS(what) \
	PARTS("concat_ws(' ', quote_ident(a.attname), " what ")", \
		  "pg_attribute a LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum" \
		  " WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped")

#define RELATION_SHAPE \
	"c.relkind, c.relpersistence, c.reloptions, c.relispartition," \
	" pg_get_expr(c.relpartbound, c.oid), c.relrowsecurity, c.relforcerowsecurity," \
	" CASE WHEN c.relkind = 'p' THEN pg_get_partkeydef(c.oid)" \
	"  WHEN c.relkind IN ('v', 'm') THEN pg_get_viewdef(c.oid) END, " \
	COLUMNS("format_type(a.atttypid, a.atttypmod), a.attnotnull, a.attidentity, a.attgenerated," \
			" pg_get_expr(d.adbin, d.adrelid), nullif(a.attcollation, 0)::regcollation") ", " \
	PARTS("quote_ident(o.conname) || ' ' || pg_get_constraintdef(o.oid)", \
		  "pg_constraint o WHERE o.conrelid = c.oid AND o.contype IN ('c', 'f', 'p', 'u', 'x')") ", " \
	PARTS("pg_get_indexdef(i.indexrelid)", "pg_index i WHERE i.indrelid = c.oid") ", " \
	PARTS("pg_get_triggerdef(g.oid)", \
		  "pg_trigger g WHERE g.tgrelid = c.oid AND NOT g.tgisinternal") ", " \
	PARTS("pg_get_ruledef(w.oid)", \
		  "pg_rewrite w WHERE w.ev_class = c.oid AND w.rulename <> '_RETURN'") ", " \
	PARTS("concat_ws(' ', quote_ident(l.polname), l.polcmd, l.polpermissive, l.polroles::regrole[]," \
		  " pg_get_expr(l.polqual, l.polrelid), pg_get_expr(l.polwithcheck, l.polrelid))", \
		  "pg_policy l WHERE l.polrelid = c.oid")

/* Nodes replace an increment of 1 by a power of two (core/p2p_sequence.c). */
#define SEQUENCE \
	"(SELECT concat_ws(' ', s.seqtypid::regtype, s.seqcache, s.seqcycle, sign(s.seqincrement)," \
	"  CASE WHEN abs(s.seqincrement::numeric) NOT IN (1, 16, 32, 64, 128, 256, 512, 1024)" \
	"   THEN s.seqincrement END) FROM pg_sequence s WHERE s.seqrelid = c.oid)"

/* pg_attver is an option that each server sets itself. */
#define RELATION_REST \
	PRIVILEGES("c.relacl", "CASE c.relkind WHEN 'S' THEN 's' ELSE 'r' END::\"char\"", \
			   "c.relowner") ", " COMMENTS("c") ", " SEQUENCE "," \
	" nullif(c.reloftype, 0)::regtype, (SELECT amname FROM pg_am m WHERE m.oid = c.relam)," \
	" (SELECT t.reloptions FROM pg_class t WHERE t.oid = c.reltoastrelid)," \
	" (SELECT concat_ws(' ', v.srvname, f.ftoptions) FROM pg_foreign_table f" \
	"  JOIN pg_foreign_server v ON v.oid = f.ftserver WHERE f.ftrelid = c.oid), " \
	COLUMNS("a.attstorage, a.attcompression, nullif(a.attstattarget, -1), a.attfdwoptions," \
			" a.attacl, ARRAY(SELECT o FROM unnest(a.attoptions) o WHERE o !~ '^pg_attver=')") ", " \
	PARTS("concat_ws(' ', h.inhrelid::regclass, h.inhparent::regclass," \
		  " (SELECT pg_get_expr(k.relpartbound, k.oid) FROM pg_class k WHERE k.oid = h.inhrelid))", \
		  "pg_inherits h WHERE h.inhrelid = c.oid OR h.inhparent = c.oid") ", " \
	PARTS("quote_ident(g.tgname) || g.tgenabled::text", \
		  "pg_trigger g WHERE g.tgrelid = c.oid AND NOT g.tgisinternal") ", " \
	PARTS("pg_get_statisticsobjdef(z.oid)", "pg_statistic_ext z WHERE z.stxrelid = c.oid")

#define RELATION \
	"SELECT " DIGEST(RELATION_SHAPE, RELATION_REST) \
	" FROM pg_class c WHERE c.oid = to_regclass(substr(k, 3))"

/* An index has little of all that, and each part of a query takes time, also if it finds nothing. */
#define INDEX \
	"SELECT " DIGEST("c.relkind, c.relpersistence, c.relispartition, pg_get_indexdef(c.oid), i.indisvalid", \
		"c.relowner::regrole, " COMMENTS("c") ", " \
		PARTS("h.inhparent::regclass::text", "pg_inherits h WHERE h.inhrelid = c.oid")) \
	" FROM pg_class c JOIN pg_index i ON i.indexrelid = c.oid WHERE c.oid = to_regclass(substr(k, 3))"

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
	"SELECT " DIGEST(TYPE_SHAPE, TYPE_REST) \
	" FROM pg_type t WHERE t.typname = (parse_ident(substr(k, 3), false))[2]::name" \
	" AND t.typnamespace = to_regnamespace(quote_ident((parse_ident(substr(k, 3), false))[1]))"

#define FUNCTION_SHAPE \
	"f.prokind, pg_get_function_arguments(f.oid), pg_get_function_result(f.oid), f.proparallel," \
	" CASE WHEN f.prokind <> 'a' THEN pg_get_functiondef(f.oid) END," \
	" (SELECT concat_ws(' ', g.aggkind, g.aggnumdirectargs, g.aggtransfn::regprocedure," \
	"   g.aggfinalfn::regprocedure, g.aggcombinefn::regprocedure, g.aggserialfn::regprocedure," \
	"   g.aggdeserialfn::regprocedure, g.aggmtransfn::regprocedure, g.aggminvtransfn::regprocedure," \
	"   g.aggmfinalfn::regprocedure, g.aggfinalextra, g.aggmfinalextra, g.aggfinalmodify," \
	"   g.aggmfinalmodify, g.aggsortop::regoperator, g.aggtranstype::regtype, g.aggtransspace," \
	"   g.aggmtranstype::regtype, g.aggmtransspace, quote_nullable(g.agginitval)," \
	"   quote_nullable(g.aggminitval)) FROM pg_aggregate g WHERE g.aggfnoid = f.oid)"

/* to_regprocedure() would raise an ERROR if the type of an argument does not exist. */
#define FUNCTION \
	"SELECT " DIGEST(FUNCTION_SHAPE, PRIVILEGES("f.proacl", "'f'", "f.proowner") ", " COMMENTS("f")) \
	" FROM pg_proc f WHERE f.proname = (parse_ident(substr(k, 3), false))[2]::name" \
	" AND (pg_identify_object('pg_proc'::regclass, f.oid, 0)).identity = substr(k, 3)"

#define SCHEMA \
	"SELECT " DIGEST("n.nspname", PRIVILEGES("n.nspacl", "'n'", "n.nspowner") ", " COMMENTS("n")) \
	" FROM pg_namespace n WHERE n.oid = to_regnamespace(substr(k, 3))"

#define EXTENSION \
	"SELECT " DIGEST("x.extversion", "x.extnamespace::regnamespace") \
	" FROM pg_extension x WHERE quote_ident(x.extname) = substr(k, 3)"

#define ROLE \
	"SELECT " DIGEST("u.rolname", "to_jsonb(u) - 'oid', " RP_IS_ADOPTED("u.oid") ", " \
		PARTS("concat_ws(' ', m.roleid::regrole, m.member::regrole, m.admin_option)", \
			  "pg_auth_members m WHERE u.oid IN (m.roleid, m.member)")) \
	" FROM pg_authid u WHERE u.oid = to_regrole(substr(k, 3))"

/* The queries for each kind of key. Planning one takes much longer than running it. */
#define OF_KIND(letter, query) \
	{letter, {"SELECT (" query ") FROM (SELECT $1::text AS k) key", SPI_OK_SELECT}}

static struct
{
	char		letter;
	RpStatement statement;
}			kinds[] = {
	OF_KIND('r', INDEX),
	OF_KIND('r', RELATION),
	OF_KIND('t', TYPE),
	OF_KIND('f', FUNCTION),
	OF_KIND('n', SCHEMA),
	OF_KIND('e', EXTENSION),
	OF_KIND('u', ROLE),
};

/* Return the digest for a key; NULL if there is no such object, or no such kind. */
static const char *
digest_of(const char *key)
{
	RpArg		args[] = {rp_arg_text(key)};
	const char *digest = NULL;

	for (size_t i = 0; i < lengthof(kinds) && digest == NULL; i++)
	{
		if (kinds[i].letter != key[0])
			continue;
		(void) rp_statement_run(&kinds[i].statement, args, lengthof(args));
		digest = SPI_getvalue(SPI_tuptable->vals[0], SPI_tuptable->tupdesc, 1);
	}
	return digest;
}

Datum
rp_definitions(Datum keys)
{
	StringInfoData json;
	Datum	   *texts;
	int			n;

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

bool
rp_definitions_are_here(Datum definitions)
{
	static RpStatement keys_of = {"SELECT ARRAY(SELECT jsonb_object_keys($1))", SPI_OK_SELECT};
	RpArg		args[] = {{JSONBOID, definitions, false}};
	RpCatalog	catalog;
	bool		here;

	if (JB_ROOT_COUNT(DatumGetJsonbP(definitions)) == 0)
		return false;
	rp_catalog_open(&catalog);
	(void) rp_statement_run(&keys_of, args, lengthof(args));
	here = DatumGetBool(DirectFunctionCall2(jsonb_eq, definitions, rp_definitions(rp_column(0, 1))));
	rp_catalog_close(&catalog);
	return here;
}
