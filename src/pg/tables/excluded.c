/*
 * excluded.c
 *	  Tables whose local changes are not replicated, by replp2p.exclude_table().
 *
 * Changes of their schema are not replicated either (schema/touched.c). This file also maintains
 * the list of tables that are set aside.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/indexing.h"
#include "utils/inval.h"
#include "utils/fmgroids.h"

#include "query/catalog.h"
#include "server/compat_values.h"
#include "tables/excluded.h"

/* Numbers of columns: "relation" in both tables; the others in replp2p.aside_tables. */
#define ANUM_RELATION 1
#define ANUM_COPYING 3
#define ANUM_PLACED 4
#define ANUM_TUPLES 6

/*
 * Return whether a table of the extension has a row for the given table, in a snapshot (NULL: the
 * current state). If a column number is given and that column is not null, return its value in
 * *value. The column's type must be passed by value.
 */
static bool
is_listed(const char *list, const char *index, Oid relid, AttrNumber column, Snapshot snapshot,
		  Datum *value)
{
	Oid table_oid = rp_catalog_table(list);
	Relation table;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple row;
	bool found;

	if (!OidIsValid(table_oid))
		return false;
	table = table_open(table_oid, AccessShareLock);
	ScanKeyInit(&key, ANUM_RELATION, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(relid));
	scan = systable_beginscan(table, rp_catalog_table(index), true, snapshot, 1, &key);
	row = systable_getnext(scan);
	found = HeapTupleIsValid(row);
	if (found && column != 0)
	{
		bool isnull;
		Datum stored = rp_tuple_column(row, column, RelationGetDescr(table), &isnull);

		if (!isnull)
			*value = stored;
	}
	systable_endscan(scan);
	table_close(table, AccessShareLock);
	return found;
}

bool
rp_table_is_excluded(Oid relid)
{
	return is_listed("excluded_tables", "excluded_tables_pkey", relid, 0, NULL, NULL);
}

void
rp_exclusion_add(Oid relid)
{
	Relation list;

	if (rp_table_is_excluded(relid))
		return;
	list = table_open(rp_catalog_table("excluded_tables"), RowExclusiveLock);
	CatalogTupleInsert(list, heap_form_tuple(RelationGetDescr(list),
											 &(Datum) {ObjectIdGetDatum(relid)}, &(bool) {false}));
	table_close(list, NoLock);
}

RpAside
rp_table_aside_in(Oid relid, Snapshot snapshot)
{
	Datum copying = BoolGetDatum(false);

	if (!is_listed("aside_tables", "aside_tables_pkey", relid, ANUM_COPYING, snapshot, &copying))
		return RP_NOT_ASIDE;
	return DatumGetBool(copying) ? RP_ASIDE_COPYING : RP_ASIDE;
}

Oid
rp_table_file(Oid relid, Snapshot snapshot)
{
	Relation classes = table_open(RelationRelationId, AccessShareLock);
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple row;
	Oid file;

	ScanKeyInit(&key, Anum_pg_class_oid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(relid));
	scan = systable_beginscan(classes, ClassOidIndexId, true, snapshot, 1, &key);
	row = systable_getnext(scan);
	file = HeapTupleIsValid(row) ? ((Form_pg_class) GETSTRUCT(row))->relfilenode : InvalidOid;
	systable_endscan(scan);
	table_close(classes, AccessShareLock);
	return file;
}

RpAside
rp_table_aside(Oid relid)
{
	return rp_table_aside_in(relid, NULL);
}

bool
rp_table_is_elsewhere(Oid relid)
{
	Datum placed = BoolGetDatum(false);

	return is_listed("aside_tables", "aside_tables_pkey", relid, ANUM_PLACED, NULL, &placed) &&
		   DatumGetBool(placed);
}

List *
rp_tables_elsewhere(List **filled)
{
	Oid table_oid = rp_catalog_table("aside_tables");
	List *tables = NIL;
	Relation table;
	SysScanDesc scan;
	HeapTuple row;

	if (!OidIsValid(table_oid) || (table = try_table_open(table_oid, AccessShareLock)) == NULL)
		return NIL;
	scan = systable_beginscan(table, InvalidOid, false, NULL, 0, NULL);
	while (HeapTupleIsValid(row = systable_getnext(scan)))
	{
		bool isnull;
		Oid relid =
			DatumGetObjectId(rp_tuple_column(row, ANUM_RELATION, RelationGetDescr(table), &isnull));

		if (!DatumGetBool(rp_tuple_column(row, ANUM_PLACED, RelationGetDescr(table), &isnull)))
			continue;
		tables = lappend_oid(tables, relid);
		if (DatumGetBool(rp_tuple_column(row, ANUM_COPYING, RelationGetDescr(table), &isnull)))
			*filled = lappend_oid(*filled, relid);
	}
	systable_endscan(scan);
	table_close(table, AccessShareLock);
	return tables;
}

double
rp_table_tuples_elsewhere(Oid relid)
{
	Datum tuples = Float8GetDatum(0);

	(void) is_listed("aside_tables", "aside_tables_pkey", relid, ANUM_TUPLES, NULL, &tuples);
	return DatumGetFloat8(tuples);
}

void
rp_shells_changed(Oid relid)
{
	Oid list = rp_catalog_table("aside_tables");

	if (OidIsValid(list))
		CacheInvalidateRelcacheByRelid(list);
	if (OidIsValid(relid))
		CacheInvalidateRelcacheByRelid(relid);
}

void
rp_aside_add(Oid relid, RpAsideCause cause)
{
	RpArg args[] = {rp_arg_oid(relid), rp_arg_bool(cause != RP_ASIDE_BY_REQUEST),
					rp_arg_bool(cause == RP_ASIDE_EMPTIED)};

	(void) rp_catalog_execute(
		"INSERT INTO replp2p.aside_tables (relation, placed, emptied) VALUES ($1, $2, $3)",
		SPI_OK_INSERT, args, lengthof(args));
	CacheInvalidateRelcacheByRelid(relid); /* its foreign keys are not enforced meanwhile */
}

bool
rp_aside_set_copying(Oid relid, bool copying)
{
	RpArg args[] = {rp_arg_oid(relid), rp_arg_bool(copying)};

	return rp_catalog_execute("UPDATE replp2p.aside_tables SET copying = $2 WHERE relation = $1",
							  SPI_OK_UPDATE, args, lengthof(args)) > 0;
}

void
rp_aside_remove(Oid relid)
{
	RpArg args[] = {rp_arg_oid(relid)};

	(void) rp_catalog_execute("DELETE FROM replp2p.aside_tables WHERE relation = $1 OR $1 = 0",
							  SPI_OK_DELETE, args, lengthof(args));
}
