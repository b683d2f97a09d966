/*
 * domain_rows.c
 *	  Which rows an ALTER DOMAIN checks.
 *
 * The server does not see all rows of a table. Called by unseen_rows.c and placement/absent.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_type.h"
#include "parser/parse_type.h"
#include "utils/syscache.h"

#include "query/catalog.h"
#include "schema/late_rows/domain_rows.h"

Oid
rp_domain_find(const TypeName *name)
{
	Type type = LookupTypeName(NULL, name, NULL, true);
	Oid domain = InvalidOid;

	if (type == NULL)
		return InvalidOid;
	if (((Form_pg_type) GETSTRUCT(type))->typtype == TYPTYPE_DOMAIN)
		domain = typeTypeId(type);
	ReleaseSysCache(type);
	return domain;
}

bool
rp_domain_needs_rows(const AlterDomainStmt *alter)
{
	if (alter->subtype == 'C')
		return !castNode(Constraint, alter->def)->skip_validation;
	return alter->subtype == 'O' || alter->subtype == 'V';
}

List *
rp_domain_tables(Oid domain)
{
	MemoryContext memory = CurrentMemoryContext;
	RpArg args[] = {rp_arg_oid(domain)};
	RpCatalog catalog;
	List *tables;

	rp_catalog_open(&catalog);
	tables = rp_column_oids(
		rp_catalog_run("WITH RECURSIVE d AS (SELECT $1::oid AS type"
					   "  UNION SELECT oid FROM pg_catalog.pg_type JOIN d ON typbasetype = type)"
					   " SELECT DISTINCT attrelid FROM pg_catalog.pg_attribute"
					   " JOIN pg_catalog.pg_class c ON c.oid = attrelid AND relkind = 'r'"
					   " WHERE atttypid IN (SELECT type FROM d) AND NOT attisdropped",
					   SPI_OK_SELECT, args, lengthof(args)),
		memory);
	rp_catalog_close(&catalog);
	return tables;
}
