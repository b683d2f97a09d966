/*
 * repack.c
 *	  Lets pg_repack replace the file of a replicated table, and no other tool.
 *
 * pg_repack copies table N to repack.table_N. Meanwhile a trigger writes all changes of the table
 * to repack.log_N, from where they get into the copy. At last it swaps the files of the two tables
 * in pg_class. On a node:
 *
 * - Its commands are not sent (schema/send/repack_commands.c), and its tables are excluded.
 * - Apply fires its trigger for every row that it writes, or fails (rows/triggers.c).
 * - The copied rows have the xids of pg_repack. So the table is noted as rewritten, and apply finds
 *   the versions in the logs (schema/late_rows/translate.c). Where that is impossible, the table is
 *   refused.
 *
 * No hook sees a swap of files. But each change of pg_class causes an invalidation, and the server
 * marks a relation when its own commands give it a new file. So a transaction cannot commit if it
 * has given a new file to a table that is not marked so, unless the file is pg_repack's copy. This
 * costs nothing in a transaction that changes no catalog.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/relation.h"
#include "catalog/namespace.h"
#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "storage/sinval.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "guard/repack.h"
#include "node/local_node.h"
#include "node/shmem.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "schema/late_rows/rewrite.h"
#include "schema/late_rows/table_changes.h"
#include "schema/send/repack_commands.h"
#include "server/compat_tables.h"
#include "tables/excluded.h"
#include "tables/repack.h"
#include "tables/replica_identity.h"
#include "tables/tables.h"
#include "wal/barrier.h"

/* How long a swap waits for capture. The table is locked meanwhile. */
#define CAPTURE_TIMEOUT_MS 30000

static void table_exclude(const RangeVar *name);
static bool is_guarded(Oid relid);
static void repackable_required(Oid relid);
static const char *obstacle_find(Oid relid);
static void file_check(Oid relid);
static Oid former_file(Oid relid);
static void swap_accept(Oid relid, Oid former, TransactionId xid);

void
rp_repack_table_utility(RpUtilityCall *call)
{
	Node *statement = call->planned->utilityStmt;
	bool is_its = rp_is_repack_command(statement) && rp_local_node_exists();

	rp_utility_continue(call);
	if (!is_its)
		return;
	CommandCounterIncrement();
	table_exclude(IsA(statement, CreateStmt) ? ((CreateStmt *) statement)->relation
											 : castNode(CreateTableAsStmt, statement)->into->rel);
}

void
rp_repack_trigger_utility(RpUtilityCall *call)
{
	CreateTrigStmt *create = castNode(CreateTrigStmt, call->planned->utilityStmt);
	bool is_its = rp_is_repack_command((Node *) create) && rp_local_node_exists();

	rp_utility_continue(call);
	if (!is_its)
		return;
	CommandCounterIncrement();
	repackable_required(RangeVarGetRelid(create->relation, NoLock, false));
}

void
rp_files_xact_event(XactEvent event)
{
	SharedInvalidationMessage *messages;
	List *changed = NIL;
	ListCell *cell;
	bool init_file;
	int n;

	if ((event != XACT_EVENT_PRE_COMMIT && event != XACT_EVENT_PRE_PREPARE) || rp_in_worker ||
		!TransactionIdIsValid(GetTopTransactionIdIfAny()))
		return;
	n = xactGetCommittedInvalidationMessages(&messages, &init_file);
	if (n == 0 || !OidIsValid(MyDatabaseId))
		return;
	CommandCounterIncrement();
	if (!OidIsValid(rp_schema_oid()))
		return;
	for (int i = 0; i < n; i++)
	{
		if (messages[i].id == SHAREDINVALRELCACHE_ID && messages[i].rc.relId >= FirstNormalObjectId)
			changed = lappend_oid(changed, messages[i].rc.relId);
	}
	list_sort(changed, list_oid_cmp);
	list_deduplicate_oid(changed);
	foreach(cell, changed)
		file_check(lfirst_oid(cell));
}

/* Exclude a new table of pg_repack. Capture would send any rows that it has already. */
static void
table_exclude(const RangeVar *name)
{
	Oid relid = RangeVarGetRelid(name, NoLock, false);
	RpArg args[] = {rp_arg_oid(relid)};
	Relation rel = relation_open(relid, AccessShareLock);

	if (rel->rd_rel->relkind != RELKIND_RELATION || RelationGetNumberOfBlocks(rel) > 0)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("only empty ordinary tables can be created in the schema of pg_repack"),
				errhint("Use another schema."));
	relation_close(rel, NoLock);
	(void) rp_catalog_execute("INSERT INTO replp2p.excluded_tables SELECT $1"
							  " EXCEPT TABLE replp2p.excluded_tables",
							  SPI_OK_INSERT, args, lengthof(args));
}

/* Return whether the node depends on the xmin of this table's rows. */
static bool
is_guarded(Oid relid)
{
	return get_rel_namespace(relid) == rp_schema_oid() || rp_table_is_replicated(relid);
}

/* ERROR if pg_repack must not copy this table, which is locked. */
static void
repackable_required(Oid relid)
{
	const char *obstacle = is_guarded(relid) ? obstacle_find(relid) : NULL;

	if (obstacle != NULL)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot repack table \"%s\" on this node", get_rel_name(relid)),
				errdetail_internal("%s", obstacle),
				get_rel_namespace(relid) == rp_schema_oid()
					? errhint("Run pg_repack with --exclude-extension=replp2p.")
					: errhint("Use VACUUM FULL or CLUSTER, which keep the versions of the rows."));
}

/* Return why a copy of the table would lose rows or versions, or NULL. */
static const char *
obstacle_find(Oid relid)
{
	RpNode *node = rp_node_current();
	Relation rel = relation_open(relid, AccessShareLock);
	bool has_key = !bms_is_empty(rp_relation_key(rel));

	relation_close(rel, NoLock);
	if (get_rel_namespace(relid) == rp_schema_oid())
		return "It belongs to the extension replp2p.";
	if (node == NULL || rp_node_status(node) != RP_NODE_ACTIVE)
		return "The node is not active.";
	if (rp_table_aside(relid) != RP_NOT_ASIDE)
		return "It is set aside, or its rows are on other nodes.";
	if (!has_key)
		return "It has no key by which other nodes find its rows.";
	if (rp_table_has_other_versions(relid))
		return "It has a conflict handler, a column merge or displaced rows.";
	return NULL;
}

/* Check a relation that this transaction has invalidated. */
static void
file_check(Oid relid)
{
	HeapTuple tuple = SearchSysCache1(RELOID, ObjectIdGetDatum(relid));
	TransactionId xid;
	Oid file;
	Oid former;
	Relation rel;
	bool by_server;

	if (!HeapTupleIsValid(tuple))
		return;
	xid = HeapTupleHeaderGetXmin(tuple->t_data);
	file = ((Form_pg_class) GETSTRUCT(tuple))->relfilenode;
	ReleaseSysCache(tuple);
	if (!TransactionIdIsCurrentTransactionId(xid) || get_rel_relkind(relid) != RELKIND_RELATION ||
		get_rel_persistence(relid) == RELPERSISTENCE_TEMP)
		return;
	former = former_file(relid);
	if (!OidIsValid(former) || former == file)
		return;
	rel = relation_open(relid, AccessShareLock);
	by_server = rp_file_is_new(rel);
	relation_close(rel, NoLock);
	if (!by_server && is_guarded(relid) && rp_local_node_exists())
		swap_accept(relid, former, xid);
}

/* Return the file that a table has without this transaction, or InvalidOid if the table is new. */
static Oid
former_file(Oid relid)
{
	Oid file;

	InvalidateCatalogSnapshot();
	PushCopiedSnapshot(GetCatalogSnapshot(RelationRelationId));
	GetActiveSnapshot()->curcid = FirstCommandId;
	file = rp_table_file(relid, GetActiveSnapshot());
	PopActiveSnapshot();
	return file;
}

/*
 * Keep the versions of a table whose file was swapped under xid; ERROR unless pg_repack has done
 * it.
 *
 * Apply uses the logs for each row whose xid has no version. But two transactions of pg_repack run
 * commands, so event triggers can give them a version: the copy and the swap. Both are noted.
 */
static void
swap_accept(Oid relid, Oid former, TransactionId xid)
{
	Oid copy = rp_table_of(RP_REPACK_SCHEMA, psprintf("table_%u", relid));
	RpArg args[] = {rp_arg_oid(copy)};
	RpNode *node = rp_node_current();
	RpCatalog catalog;

	if (!rp_is_repack_schema(RP_REPACK_SCHEMA) || !rp_table_is_excluded(copy) ||
		rp_table_file(copy, NULL) != former)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replace the file of table \"%s\" while it is replicated",
					   get_rel_name(relid)),
				errdetail(
					"The new file may lack changes of other nodes, and the versions of the rows."),
				errhint("Use pg_repack, VACUUM FULL or CLUSTER."));
	repackable_required(relid);
	/* the notes must last until all earlier writes are stable */
	rp_barrier(node, CAPTURE_TIMEOUT_MS);
	rp_catalog_open(&catalog);
	if (rp_catalog_run("SELECT xmin FROM replp2p.excluded_tables WHERE relation = $1",
					   SPI_OK_SELECT, args, lengthof(args)) != 1)
		elog(ERROR, "the swap of pg_repack does not see its copy");
	rp_table_copied_note(node, relid, DatumGetTransactionId(rp_column(0, 1)));
	rp_table_copied_note(node, relid, xid);
	rp_catalog_close(&catalog);
}
