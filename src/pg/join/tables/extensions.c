/*
 * extensions.c
 *	  Checks the objects of other extensions against the sponsor's, and copies their rows.
 *
 * pg_dump does not describe the objects of an extension. It only writes CREATE EXTENSION. So a join
 * runs the script of each extension, unless this database has the extension already. What users
 * have changed since the script ran on the sponsor needs extra work. For example, PostGIS creates
 * the table spatial_ref_sys, and fills it with coordinate systems:
 *
 *	  on the sponsor, a user has			the join
 *	  inserted the row srid = 990001		replaces all rows of the script by the sponsor's
 *	  added a policy						creates the policy (transfer/undumped.c)
 *	  granted SELECT						copies the privilege (join/schema/rights.c)
 *	  added a trigger						fails, because only the sponsor has the trigger
 *
 * The rows must be copied because writes to the tables of an extension are replicated. The join
 * copies them at up to two times:
 *
 *	  1  With the schema, if the join itself has created the table. An index on a user's table can
 *		 need the row 990001, and the indexes are built before the last transaction.
 *	  2  In the last transaction, for all tables. A table that was here before the join changes only
 *		 now, so it still has its own rows if the join is undone.
 *
 * join/differences/differences.c treats these tables like all others.
 *
 * Called by join/worker/copy.c.
 */
#include "postgres.h"

#include "access/table.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "join/plan/plan.h"
#include "join/tables/extensions.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "server/compat_tables.h"
#include "transfer/key_table.h"
#include "transfer/list_columns.h"

void
rp_join_extensions_compare(RpJoin *join)
{
	const RpJoinRows *rows = rp_join_list(join, P2P_COPY_EXTENSION_FACTS);
	RpArg args[] = {rp_join_column(rows, RP_LIST_FACT_EXTENSION),
					rp_join_column(rows, RP_LIST_FACT_VERSION),
					rp_join_column(rows, RP_LIST_FACT_TEXT)};
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	if (rp_catalog_run("WITH here AS (SELECT * FROM replp2p._extension_facts()),"
					   " there (name, version, fact) AS"
					   "  (SELECT * FROM unnest($1::text[], $2::text[], $3::text[]))"
					   " SELECT name, fact, there.name IS NULL FROM here NATURAL FULL JOIN there"
					   /* a policy that only the sponsor has is created later */
					   " WHERE (there.name IS NULL OR here.name IS NULL AND NOT fact ^@ 'policy ')"
					   /* only extensions with the same version on both nodes are compared */
					   " AND (name, version, '') IN (TABLE here INTERSECT TABLE there)"
					   " ORDER BY name COLLATE \"C\", fact COLLATE \"C\"",
					   SPI_OK_SELECT, args, lengthof(args)) > 0)
		ereport(
			ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			errmsg("cannot copy a change of extension \"%s\"",
				   TextDatumGetCString(rp_column(0, 1))),
			errdetail("Only %s has %s.",
					  DatumGetBool(rp_column(0, 3)) ? "this node" : "the sponsor",
					  TextDatumGetCString(rp_column(0, 2))),
			errhint(
				"Undo the change until the join is complete, and call replp2p.wait_for_ready(). "
				"Or give up this join, create the extension here, make the same change, and join "
				"again."));
	rp_catalog_close(&catalog);
}

/*
 * Return whether a table has rows that no script of an extension is known to have written. A script
 * writes its rows in the same transaction as the catalog rows of its extension, so their xmin is
 * the same.
 */
static bool
has_own_rows(Oid table)
{
	Relation rel = table_open(table, AccessShareLock);
	TableScanDesc scan = rp_table_scan_begin(rel, GetActiveSnapshot());
	TupleTableSlot *row = table_slot_create(rel, NULL);
	MemoryContext caller = CurrentMemoryContext;
	bool found = false;
	bool isnull;
	RpCatalog catalog;
	List *scripts;

	rp_catalog_open(&catalog);
	scripts = rp_column_oids(rp_catalog_run("SELECT xmin FROM pg_extension"
											" UNION SELECT xmin FROM pg_depend WHERE deptype = 'e'",
											SPI_OK_SELECT, NULL, 0),
							 caller);
	rp_catalog_close(&catalog);
	while (!found && table_scan_getnextslot(scan, ForwardScanDirection, row))
		found =
			!list_member_oid(scripts,
							 DatumGetTransactionId(
								 slot_getsysattr(row, MinTransactionIdAttributeNumber, &isnull)));
	ExecDropSingleTupleTableSlot(row);
	table_endscan(scan);
	table_close(rel, NoLock);
	return found;
}

void
rp_join_extension_rows_check(const List *tables)
{
	const ListCell *cell;

	foreach(cell, tables)
	{
		const RpJoinTable *table = lfirst(cell);
		Oid here = table->of_extension && !table->excluded ? rp_table_of(table->schema, table->name)
														   : InvalidOid;

		/* the table exists only if this database had its extension before the join */
		if (get_rel_relkind(here) == RELKIND_RELATION && has_own_rows(here))
			ereport(
				ERROR, errcode(ERRCODE_DUPLICATE_TABLE),
				errmsg("table \"%s.%s\" has rows here, which those of the sponsor would replace",
					   table->schema, table->name),
				errhint(
					"Save the rows that you need. Then drop the table's extension here, with "
					"replp2p.replicate_ddl set to \"off\", and call replp2p.wait_for_ready()."));
	}
}

/*
 * Return whether a table can get its rows together with the schema: this transaction has created
 * the table, and the table has no row security, whose policies come only with the post-data
 * section.
 */
static bool
can_copy_with_schema(Oid table)
{
	Relation rel = table_open(table, AccessShareLock);
	bool can = rel->rd_createSubid != InvalidSubTransactionId && !rel->rd_rel->relrowsecurity;

	table_close(rel, NoLock);
	return can;
}

void
rp_join_extension_rows_copy(RpJoin *join, const List *tables, bool with_schema)
{
	const ListCell *cell;

	foreach(cell, tables)
	{
		const RpJoinTable *table = lfirst(cell);

		rp_worker_check(join->node, RP_WORKER_JOIN);
		if (table->of_extension && !table->excluded && !table->aside &&
			(!with_schema || can_copy_with_schema(rp_join_table_here(table))))
			rp_join_table_replace(join, rp_join_table_here(table));
	}
}
