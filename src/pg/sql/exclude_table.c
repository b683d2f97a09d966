/*
 * exclude_table.c
 *	  exclude_table() and include_table(): exclude a table from replication, or include it again.
 *
 * The list of excluded tables, replp2p.excluded_tables, belongs to this node alone. Capture skips
 * local changes of these tables. It reads the list under its historic snapshot, so a change of the
 * list applies to all transactions that commit after it in WAL order.
 *
 * Both functions lock the table in SHARE ROW EXCLUSIVE mode until their transaction ends. So no
 * transaction writes the table before that commit and commits after it. They also send a relcache
 * invalidation for the table, which makes capture read the list again.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/catalog.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "compare/included.h"
#include "compare/repair_sql.h"
#include "compare/verify_sql.h"
#include "membership/setup.h"
#include "node/lifecycle/at_commit.h"
#include "query/catalog.h"
#include "schema/send/publish.h"
#include "schema/send/undeclared.h"
#include "tables/excluded.h"
#include "tables/placement_label.h"
#include "tables/replicated.h"
#include "tables/silent_changes.h"
#include "tables/tables.h"

PG_FUNCTION_INFO_V1(rp_exclude_table);
PG_FUNCTION_INFO_V1(rp_include_table);
PG_FUNCTION_INFO_V1(rp_set_aside);

/* ERROR unless the relation can be replicated and the caller has its owner's rights. */
static void
table_required(Oid relation)
{
	HeapTuple tuple = rp_owned_relation_required(relation);
	Form_pg_class class = (Form_pg_class) GETSTRUCT(tuple);
	const char *why = rp_never_replicated_reason(relation, class);

	if (why == NULL && class->relnamespace == rp_schema_oid())
		why = "It belongs to the extension itself.";
	if (why != NULL)
		ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
				errmsg("relation \"%s\" is never replicated", NameStr(class->relname)),
				errdetail_internal("%s", why),
				errhint("Permanent tables of users are replicated; see replp2p.tables."));
	ReleaseSysCache(tuple);
}

/* Insert or delete the row of one table. Returns whether that changed anything. */
static bool
exclusion_change(Oid relation, bool exclude)
{
	RpArg args[] = {rp_arg_oid(relation)};

	CacheInvalidateRelcacheByRelid(relation);
	(exclude ? rp_undeclared_exclude : rp_undeclared_include)(relation);
	if (exclude)
		/* Catalog tables do not support ON CONFLICT. The table's lock prevents duplicates. */
		return rp_catalog_run(
				   "INSERT INTO replp2p.excluded_tables (relation) SELECT $1 WHERE NOT EXISTS"
				   " (SELECT FROM replp2p.excluded_tables WHERE relation = $1)",
				   SPI_OK_INSERT, args, 1) > 0;
	return rp_catalog_run("DELETE FROM replp2p.excluded_tables WHERE relation = $1", SPI_OK_DELETE,
						  args, 1) > 0;
}

/*
 * Exclude or include a table with its partitions or children. copies: the table will get the rows
 * of another node. Returns whether that changed anything.
 */
static bool
table_change(Oid relation, bool exclude, bool copies)
{
	MemoryContext caller = CurrentMemoryContext;
	RpCatalog catalog;
	List *relations;
	List *kept = NIL; /* tables that change, and keep their rows */
	ListCell *cell;
	bool changed = false;

	table_required(relation);
	LockRelationOid(relation, ShareRowExclusiveLock);
	table_required(relation); /* repeat the checks under the lock */
	relations = find_all_inheritors(relation, ShareRowExclusiveLock, NULL);

	rp_catalog_open(&catalog);
	if (!exclude && rp_catalog_has_row("rejoining"))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("table \"%s\" cannot be included until this node has begun to join its "
					   "group again",
					   get_rel_name(relation)),
				errhint("Repeat this when there is a row in replp2p.stat_join."));
	foreach(cell, relations)
	{
		if (!exclusion_change(lfirst_oid(cell), exclude))
			continue;
		changed = true;
		if (!exclude)
			rp_silent_change_note(lfirst_oid(cell));
		if (get_rel_relkind(lfirst_oid(cell)) == RELKIND_RELATION &&
			rp_table_refusal(lfirst_oid(cell), rp_never_replicated_reason) == NULL &&
			!(copies && lfirst_oid(cell) == relation))
		{
			MemoryContext spi = MemoryContextSwitchTo(caller);

			kept = lappend_oid(kept, lfirst_oid(cell));
			MemoryContextSwitchTo(spi);
		}
	}
	if (changed && !exclude && rp_table_has_rows(relation))
	{
		/*
		 * a join must compare its rows, and keep those that it replaces: no other node may have
		 * them
		 */
		rp_catalog_run("UPDATE replp2p.former_node SET is_known = false", SPI_OK_UPDATE, NULL, 0);
		foreach(cell, relations)
		{
			RpArg table = rp_arg_oid(lfirst_oid(cell));

			rp_catalog_run("INSERT INTO replp2p.included_tables VALUES ($1) ON CONFLICT DO NOTHING",
						   SPI_OK_INSERT, &table, 1);
		}
	}
	rp_catalog_close(&catalog);
	/* a node that is not active yet gets the rows of its sponsor */
	if (!exclude && kept != NIL && rp_publish_is_on() &&
		rp_node_status(rp_node_current()) == RP_NODE_ACTIVE)
		rp_included_rows_check(rp_node_current(), kept);
	return changed;
}

/*
 * ERROR if a table has replicas on some nodes only. This node could drop rows of it that no other
 * node has.
 */
static void
all_nodes_required(Oid relation, const char *what)
{
	ListCell *cell;

	foreach(cell, find_all_inheritors(relation, NoLock, NULL))
	{
		if (rp_table_is_placed(lfirst_oid(cell)))
			ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("table \"%s\" must be on all nodes to be %s",
						   get_rel_name(lfirst_oid(cell)), what),
					errhint("Call replp2p.set_placement() with replicas => NULL first."));
	}
}

/* SQL: exclude_table(relation regclass): stop replicating local changes of a table. */
Datum
rp_exclude_table(PG_FUNCTION_ARGS)
{
	Oid relation;

	rp_arg_required(fcinfo, 0, "relation");
	relation = PG_GETARG_OID(0);
	rp_writable_required("replp2p.exclude_table()");
	all_nodes_required(relation, "excluded");
	if (!table_change(relation, true, false))
		ereport(NOTICE, errmsg("table \"%s\" is already excluded", get_rel_name(relation)));
	PG_RETURN_VOID();
}

/* SQL: set_aside(relation regclass): skip the changes that other nodes make to a table. */
Datum
rp_set_aside(PG_FUNCTION_ARGS)
{
	RpNode *node;
	Oid relation;
	ListCell *cell;

	rp_arg_required(fcinfo, 0, "relation");
	relation = PG_GETARG_OID(0);
	rp_writable_required("replp2p.set_aside()");
	node = rp_active_node_required("replp2p.set_aside()");
	table_required(relation);
	foreach(cell, rp_tables_to_verify(relation))
	{
		if (!rp_aside_set_copying(lfirst_oid(cell), false))
			rp_aside_add(lfirst_oid(cell), RP_ASIDE_BY_REQUEST);
	}
	rp_members_changed(node);
	ereport(NOTICE,
			errmsg("changes that other nodes make to table \"%s\" are no longer applied here",
				   get_rel_name(relation)),
			errhint("When they can be applied again, call replp2p.sync_table(). "
					"Until then the table is read-only here."));
	PG_RETURN_VOID();
}

/*
 * SQL: include_table(relation regclass, copy_from name DEFAULT NULL): replicate them again, and get
 * the rows of another node.
 */
Datum
rp_include_table(PG_FUNCTION_ARGS)
{
	Oid relation;
	bool copies;

	rp_arg_required(fcinfo, 0, "relation");
	relation = PG_GETARG_OID(0);
	rp_writable_required("replp2p.include_table()");
	all_nodes_required(relation, "included");
	copies = PG_NARGS() > 1 && !PG_ARGISNULL(1);
	if (!table_change(relation, false, copies))
		ereport(NOTICE, errmsg("table \"%s\" is not excluded", get_rel_name(relation)));
	if (copies)
		rp_repair_after_commit(relation, NameStr(*PG_GETARG_NAME(1)));
	PG_RETURN_VOID();
}
