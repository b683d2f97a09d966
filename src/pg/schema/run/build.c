/*
 * build.c
 *	  Enters an index into the catalog, and builds it later without keeping writers away.
 *
 * These are the steps of CREATE INDEX CONCURRENTLY, which the server's DefineIndex() explains:
 *
 *	  entered --built from a snapshot--> ready --later rows added, old snapshots gone--> valid
 *
 * Apply does the first step at the place of the command in the order (run.c). A schema worker does
 * the others (later.c). No command can do only these. REINDEX CONCURRENTLY would create a second
 * index, which later commands would find: LIKE copies it, and it keeps a function from being
 * dropped.
 *
 * The index keeps its OID. After an interruption, the next attempt continues from its state.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/index.h"
#include "catalog/indexing.h"
#include "catalog/namespace.h"
#include "catalog/pg_index.h"
#include "catalog/storage.h"
#include "commands/progress.h"
#include "commands/tablecmds.h"
#include "miscadmin.h"
#include "parser/parse_utilcmd.h"
#include "pgstat.h"
#include "storage/lmgr.h"
#include "utils/inval.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "schema/run/build.h"
#include "server/compat_indexes.h"
#include "server/processes.h"

typedef struct Build
{
	Oid table;
	Oid index;
	bool is_ready; /* writers insert into the index */
	bool has_code; /* an expression or a predicate, which can read other tables */
} Build;

static bool build_prepare(Build *build);
static void steps_run(const Build *build);
static void step_begin(const Build *build, int phase);
static void writers_await(const Build *build);

Oid
rp_index_create_unbuilt(const char *text, IndexStmt *statement)
{
	Oid table = RangeVarGetRelidExtended(statement->relation, ShareLock, 0,
										 RangeVarCallbackOwnsRelation, NULL);
	IndexStmt *index = transformIndexStmt(table, copyObject(statement), text);
	Relation catalog;
	HeapTuple tuple;
	Oid id;

	index->concurrent = false;
	id = rp_index_define_empty(table, index).objectId;
	if (!OidIsValid(id))
		return id; /* IF NOT EXISTS, and the index exists */
	CommandCounterIncrement();
	catalog = table_open(IndexRelationId, RowExclusiveLock);
	tuple = SearchSysCacheCopy1(INDEXRELID, ObjectIdGetDatum(id));
	((Form_pg_index) GETSTRUCT(tuple))->indisvalid = false;
	((Form_pg_index) GETSTRUCT(tuple))->indisready = false;
	CatalogTupleUpdate(catalog, &tuple->t_self, tuple);
	table_close(catalog, RowExclusiveLock);
	CacheInvalidateRelcacheByRelid(table);
	return id;
}

void
rp_index_build_lock(Oid table)
{
	LockRelationIdForSession(&(LockRelId) {table, MyDatabaseId}, ShareUpdateExclusiveLock);
	AcceptInvalidationMessages();
}

void
rp_index_build(Oid table, Oid index)
{
	Build build = {table, index};

	if (build_prepare(&build))
	{
		pgstat_progress_start_command(PROGRESS_COMMAND_CREATE_INDEX, table);
		pgstat_progress_update_param(PROGRESS_CREATEIDX_COMMAND,
									 PROGRESS_CREATEIDX_COMMAND_CREATE_CONCURRENTLY);
		pgstat_progress_update_param(PROGRESS_CREATEIDX_INDEX_OID, index);
		steps_run(&build);
		pgstat_progress_end_command();
	}
	/* the lock must last until the index is seen as valid */
	CommitTransactionCommand();
	StartTransactionCommand();
	UnlockRelationIdForSession(&(LockRelId) {table, MyDatabaseId}, ShareUpdateExclusiveLock);
}

/* Read the state of the index, and remove a part of a build. Return false if nothing is to do. */
static bool
build_prepare(Build *build)
{
	HeapTuple tuple = SearchSysCacheCopy1(INDEXRELID, ObjectIdGetDatum(build->index));
	Form_pg_index form = tuple != NULL ? (Form_pg_index) GETSTRUCT(tuple) : NULL;

	if (form == NULL || form->indrelid != build->table || form->indisvalid || !form->indislive)
		return false;
	build->is_ready = form->indisready;
	build->has_code = !heap_attisnull(tuple, Anum_pg_index_indexprs, NULL) ||
					  !heap_attisnull(tuple, Anum_pg_index_indpred, NULL);
	if (!build->is_ready)
	{
		/* no other process reads or writes the pages of an index that is not ready */
		Relation index = index_open(build->index, RowExclusiveLock);

		RelationTruncate(index, 0);
		CacheInvalidateRelcache(index);
		index_close(index, NoLock);
	}
	return true;
}

static void
steps_run(const Build *build)
{
	Snapshot snapshot;
	TransactionId limit;

	if (!build->is_ready)
	{
		step_begin(build, PROGRESS_CREATEIDX_PHASE_WAIT_1);
		writers_await(build);
		PushActiveSnapshot(GetTransactionSnapshot());
		index_concurrently_build(build->table, build->index);
		PopActiveSnapshot();
	}

	step_begin(build, PROGRESS_CREATEIDX_PHASE_WAIT_2);
	writers_await(build);
	snapshot = RegisterSnapshot(GetTransactionSnapshot());
	PushActiveSnapshot(snapshot);
	validate_index(build->table, build->index, snapshot);
	limit = snapshot->xmin;
	PopActiveSnapshot();
	UnregisterSnapshot(snapshot);

	step_begin(build, PROGRESS_CREATEIDX_PHASE_WAIT_3);
	WaitForOlderSnapshots(limit, true);
	PushActiveSnapshot(GetTransactionSnapshot());
	index_set_state_flags(build->index, INDEX_CREATE_SET_VALID);
	PopActiveSnapshot();
	CacheInvalidateRelcacheByRelid(build->table);
}

/* Begin a new transaction. If it reads only its table, other builds need not wait for it. */
static void
step_begin(const Build *build, int phase)
{
	CommitTransactionCommand();
	StartTransactionCommand();
	if (!build->has_code)
		rp_process_builds_safe_index();
	pgstat_progress_update_param(PROGRESS_CREATEIDX_PHASE, phase);
}

/* Wait for the writers of the table that may not know the present state of the index. */
static void
writers_await(const Build *build)
{
	LOCKTAG tag;

	SET_LOCKTAG_RELATION(tag, MyDatabaseId, build->table);
	WaitForLockers(tag, ShareLock, true);
}
