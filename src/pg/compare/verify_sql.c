/*
 * verify_sql.c
 *	  SQL function verify(): which tables it compares, and who may do that.
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "fmgr.h"
#include "utils/lsyscache.h"

#include "compare/verify.h"
#include "compare/verify_sql.h"
#include "membership/setup.h"
#include "query/catalog.h"
#include "tables/excluded.h"
#include "tables/replicated.h"
#include "tables/tables.h"

PG_FUNCTION_INFO_V1(rp_verify);

/*
 * Return all replicated tables and materialized views that the caller can read. Warn about the
 * others.
 */
static List *
all_tables(void)
{
	MemoryContext memory = CurrentMemoryContext;
	RpCatalog catalog;
	List *found = NIL;
	List *tables = NIL;
	ListCell *cell;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(
		"SELECT t.relation::oid, CASE WHEN c.relpersistence <> 'p' THEN 'it is unlogged'"
		"  WHEN NOT t.replicated THEN 'it is excluded here'"
		"  ELSE (SELECT CASE WHEN placed THEN 'its rows are on other nodes: see replp2p.placements'"
		"   ELSE 'its rows are not complete here' END FROM replp2p.aside_tables a"
		" WHERE a.relation = c.oid) END"
		" FROM replp2p.tables t JOIN pg_catalog.pg_class c ON c.oid = t.relation"
		" WHERE c.relkind = 'r'"
		" UNION ALL SELECT oid, NULL FROM pg_catalog.pg_class WHERE relkind = 'm' ORDER BY 1",
		SPI_OK_SELECT, NULL, 0);
	for (uint64 i = 0; i < n; i++)
	{
		Oid relid = DatumGetObjectId(rp_column(i, 1));
		const char *why = SPI_getvalue(SPI_tuptable->vals[i], SPI_tuptable->tupdesc, 2);

		if (why != NULL)
			ereport(WARNING,
					errmsg("table \"%s\" is not compared, because %s", get_rel_name(relid), why));
		else
		{
			MemoryContext old = MemoryContextSwitchTo(memory);

			found = lappend_oid(found, relid);
			MemoryContextSwitchTo(old);
		}
	}
	rp_catalog_close(&catalog);
	foreach(cell, found)
	{
		if (rp_table_is_readable(lfirst_oid(cell)))
			tables = lappend_oid(tables, lfirst_oid(cell));
		else
			ereport(WARNING,
					errmsg("table \"%s\" is not compared, because you may not read all of its rows",
						   get_rel_name(lfirst_oid(cell))));
	}
	return tables;
}

/* ERROR unless the caller may read all rows. */
static void
readable_required(Oid relid)
{
	if (!rp_table_is_readable(relid))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("permission denied for table %s", get_rel_name(relid)),
				errhint("Ask for the SELECT privilege on all rows of this table."));
}

List *
rp_tables_to_verify(Oid relid)
{
	List *tables = NIL;
	ListCell *cell;

	if (get_rel_name(relid) == NULL || !rp_table_is_replicated(relid))
		ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
				errmsg("\"%s\" is not a replicated table",
					   get_rel_name(relid) ? get_rel_name(relid) : "?"),
				errhint("See the view replp2p.tables."));
	readable_required(relid);
	foreach(cell, find_all_inheritors(relid, AccessShareLock, NULL))
	{
		if (get_rel_relkind(lfirst_oid(cell)) == RELKIND_RELATION &&
			(lfirst_oid(cell) == relid || get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE))
			tables = lappend_oid(tables, lfirst_oid(cell));
	}
	return tables;
}

/* Return what verify() compares for a table or a materialized view. */
static List *
named_tables(Oid relid)
{
	if (get_rel_relkind(relid) != RELKIND_MATVIEW)
		return rp_tables_to_verify(relid);
	readable_required(relid);
	return list_make1_oid(relid);
}

/* ERROR if this node has no complete replica of one of the tables. */
static void
copies_required(const List *tables)
{
	ListCell *cell;

	foreach(cell, tables)
	{
		if (rp_table_aside(lfirst_oid(cell)) != RP_NOT_ASIDE)
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("this node has no complete replica of table \"%s\"",
						   get_rel_name(lfirst_oid(cell))),
					errhint("Call the function on a node that has one: see replp2p.placements."));
	}
}

/*
 * SQL: verify(relation regclass) -> rows of (relation, key, node_name, row, origin, seq,
 * displaced).
 */
Datum
rp_verify(PG_FUNCTION_ARGS)
{
	RpNode *node = rp_active_node_required("replp2p.verify()");
	List *tables = PG_ARGISNULL(0) ? all_tables() : named_tables(PG_GETARG_OID(0));

	copies_required(tables);
	(void) rp_verify_run(node, tables, rp_members_to_verify(node, -1), true, fcinfo);
	return (Datum) 0;
}
