/*
 * domain_rows.c
 *	  Which rows an ALTER DOMAIN checks.
 *
 * The server does not see all rows of a table. Called by refusals.c, run.c and placement/absent.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "parser/parse_type.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "schema/domain_rows.h"
#include "support/catalog.h"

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
		rp_catalog_run("WITH RECURSIVE d AS (SELECT $1 AS type"
					   "  UNION SELECT oid FROM pg_catalog.pg_type JOIN d ON typbasetype = type)"
					   " SELECT DISTINCT attrelid FROM pg_catalog.pg_attribute"
					   " JOIN pg_catalog.pg_class c ON c.oid = attrelid AND relkind = 'r'"
					   " WHERE atttypid IN (SELECT type FROM d) AND NOT attisdropped",
					   SPI_OK_SELECT, args, lengthof(args)),
		memory);
	rp_catalog_close(&catalog);
	return tables;
}

void
rp_domain_displaced_check(const AlterDomainStmt *alter)
{
	ListCell *cell;

	if (!rp_domain_needs_rows(alter))
		return;
	foreach(cell, rp_domain_tables(rp_domain_find(makeTypeNameFromNameList(alter->typeName))))
	{
		RpArg table = rp_arg_oid(lfirst_oid(cell));

		if (rp_catalog_execute("SELECT FROM replp2p.displaced_rows WHERE relation = $1 LIMIT 1",
							   SPI_OK_SELECT, &table, 1) > 0)
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("cannot check a domain while table \"%s\" has displaced rows",
						   get_rel_name(lfirst_oid(cell))),
					errhint("Resolve the rows in replp2p.displaced first."));
	}
}
