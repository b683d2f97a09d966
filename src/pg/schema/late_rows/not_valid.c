/*
 * not_valid.c
 *	  Makes existing constraints NOT VALID, which no command of the server can do.
 *
 * A constraint that is dropped and added again would lose its comment, and its names in children.
 * So this file changes the row in pg_constraint. It keeps the rules of the server: a constraint of
 * a parent is valid only if it is valid in all children, and the NOT NULL of a key is always valid.
 *
 * Called by relax.c.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/indexing.h"
#include "utils/inval.h"

#include "query/catalog.h"
#include "query/constraint.h"
#include "schema/late_rows/not_valid.h"
#include "server/compat_constraints.h"

void
rp_not_valid_set(const FormData_pg_constraint *constraint)
{
	Relation catalog = table_open(ConstraintRelationId, RowExclusiveLock);
	HeapTuple row = rp_constraint_row(constraint->conrelid, NameStr(constraint->conname));

	Assert(constraint->contype == CONSTRAINT_CHECK || constraint->contype == CONSTRAINT_NOTNULL);
	if (row == NULL)
		elog(ERROR, "cache lookup failed for constraint %u", constraint->oid);
	((Form_pg_constraint) GETSTRUCT(row))->convalidated = false;
	rp_constraint_row_enforce((Form_pg_constraint) GETSTRUCT(row));
	CatalogTupleUpdate(catalog, &row->t_self, row);
	table_close(catalog, RowExclusiveLock);
	CacheInvalidateRelcacheByRelid(constraint->conrelid);
	CommandCounterIncrement();
}

List *
rp_not_null_tables(Oid table, const char *column)
{
	MemoryContext caller = CurrentMemoryContext;
	RpArg args[] = {rp_arg_oid(table), rp_arg_name(column)};
	RpCatalog catalog;
	List *tables;

	rp_catalog_open(&catalog);
	tables = rp_column_oids(
		rp_catalog_run("WITH RECURSIVE above AS (SELECT $1::oid AS id"
					   "  UNION SELECT inhparent FROM pg_inherits JOIN above ON inhrelid = id)"
					   " SELECT conrelid FROM pg_constraint"
					   " JOIN pg_attribute ON (attrelid, attnum) = (conrelid, conkey[1])"
					   " WHERE conrelid IN (TABLE above) AND contype = 'n' AND attname = $2"
					   " AND convalidated AND (conrelid = $1 OR NOT connoinherit)",
					   SPI_OK_SELECT, args, lengthof(args)),
		caller);
	rp_catalog_close(&catalog);
	return tables;
}

bool
rp_not_null_is_required(Oid table, const char *column)
{
	RpArg args[] = {rp_arg_oid(table), rp_arg_name(column)};

	return rp_catalog_execute(
			   "SELECT FROM pg_attribute WHERE attrelid = $1 AND attname = $2"
			   " AND (attidentity <> '' OR EXISTS (SELECT FROM pg_index WHERE indrelid = $1"
			   "  AND (indisprimary OR indisreplident)"
			   "  AND attnum = ANY (indkey[0:indnkeyatts - 1])))",
			   SPI_OK_SELECT, args, lengthof(args)) > 0;
}
