/*
 * collation.c
 *	  Tells whether a collation sorts in the same way on two servers.
 */
#include "postgres.h"

#include "catalog/pg_collation.h"
#include "utils/memutils.h"

#include "query/catalog.h"
#include "query/collation.h"
#include "support/hash_table.h"

typedef struct Known
{
	Oid collation;
	const char *order;
} Known;

/*
 * Names the order of a collation. The columns of these catalogs have other names in each version of
 * the server. 'b' and the locales C and POSIX sort by bytes.
 */
#define COLLATION_QUERY \
	"SELECT CASE WHEN provider = 'b' OR (provider = 'c' AND locale ~ '^(C|POSIX)$') THEN 'bytes'" \
	"  WHEN provider = 'c' AND locale ~ '^C[.]' THEN 'code points'" \
	"  WHEN version = actual THEN pg_catalog.concat_ws(' ', provider, locale, rules, version) END" \
	" FROM (SELECT coalesce(d->>'collprovider', d->>'datlocprovider') AS provider," \
	"   coalesce(d->>'colllocale', d->>'colliculocale', d->>'collcollate'," \
	"	d->>'datlocale', d->>'daticulocale', d->>'datcollate') AS locale," \
	"   coalesce(d->>'collicurules', d->>'daticurules') AS rules," \
	"   coalesce(d->>'collversion', d->>'datcollversion') AS version, actual FROM ("

static const char *
order_find(Oid collation)
{
	RpArg args[] = {rp_arg_oid(collation)};
	RpCatalog catalog;
	char *name = NULL;

	if (!OidIsValid(collation))
		return "";
	if (collation == C_COLLATION_OID)
		return "bytes";
	rp_catalog_open(&catalog);
	if (rp_catalog_run(
			collation == DEFAULT_COLLATION_OID ? COLLATION_QUERY
				"SELECT pg_catalog.to_jsonb(b) AS d,"
				" pg_catalog.pg_database_collation_actual_version(b.oid)"
				" AS actual FROM pg_catalog.pg_database b"
				" WHERE b.datname = pg_catalog.current_database() AND $1 > 0) x) y"
											   : COLLATION_QUERY
				"SELECT pg_catalog.to_jsonb(c) AS d, pg_catalog.pg_collation_actual_version(c.oid)"
				" AS actual FROM pg_catalog.pg_collation c WHERE c.oid = $1) x) y",
			SPI_OK_SELECT, args, lengthof(args)) == 1)
		name = SPI_getvalue(SPI_tuptable->vals[0], SPI_tuptable->tupdesc, 1);
	if (name != NULL)
		name = MemoryContextStrdup(TopMemoryContext, name);
	rp_catalog_close(&catalog);
	return name;
}

const char *
rp_collation_order(Oid collation)
{
	static HTAB *known = NULL;
	Known *entry;
	const char *order;

	if (known == NULL)
		known = rp_hash_make("replp2p collations", TopMemoryContext, 8, sizeof(Oid), sizeof(Known));
	if ((entry = hash_search(known, &collation, HASH_FIND, NULL)) != NULL)
		return entry->order;
	order = order_find(collation);
	((Known *) hash_search(known, &collation, HASH_ENTER, NULL))->order = order;
	return order;
}
