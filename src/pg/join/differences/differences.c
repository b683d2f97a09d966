/*
 * differences.c
 *	  Makes the existing tables of this database equal to those of the sponsor: join_group(copy =>
 *	  'differences').
 *
 * The database was a member before, or is a clone of a member: a restored backup, a promoted
 * standby, or a node that was evicted. So it has most rows, and only what is different is copied.
 * The schema must be the same, after the schema changes that were missed have run (replay.c).
 *
 * Clients cannot write meanwhile, and the sponsor reads the tables in one snapshot. So, unlike a
 * repair, this need not handle concurrent changes (compare/repair.c). All rows are replaced in the
 * last transaction of the copy. So readers see the old state or the new one, and each attempt
 * begins with the rows of the former member.
 *
 * For each table:
 *
 *	  1  Delete the rows that are missing or different on the sponsor.
 *	  2  Insert the rows that are missing now. None of them can conflict with a row that is still
 *		 here.
 *
 * The rows that stay were written by transactions that this node knows nothing of. Like copied
 * rows, they have the version that the change logs have for their key (versions/row_version.c).
 *
 * If the sponsor can say what has changed since the state that this database contains, most tables
 * need not be compared (since.c).
 *
 * Writes that may exist on no other node are saved (unsent.c).
 *
 * A table without a key is copied as a whole, unless rows were only added (appended.c).
 */
#include "postgres.h"

#include "access/table.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "executor/executor.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "p2p_crypto.h"

#include "compare/rows.h"
#include "join/differences/appended.h"
#include "join/differences/differences.h"
#include "join/differences/replay.h"
#include "join/differences/same_schema.h"
#include "join/differences/since.h"
#include "join/differences/unsent.h"
#include "join/plan/plan.h"
#include "join/progress.h"
#include "join/schema/guard.h"
#include "join/schema/roles.h"
#include "join/schema/schema.h"
#include "join/write.h"
#include "membership/join_undo.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "rights/owner.h"
#include "rows/deferred.h"
#include "support/crashpoint.h"
#include "support/settings.h"
#include "support/texts.h"
#include "tables/repack.h"
#include "transfer/key_table.h"
#include "transfer/list_columns.h"
#include "transfer/receive_table.h"

/* Rows that are requested at a time. */
#define BATCH_KEYS 2000

/* No later attempt continues the plan, so it needs no hash of the schema. */
static const uint8 no_hash[P2P_HASH_SIZE] = {0};

/*
 * Set the security labels that say where the replicas of placed tables are. The local labels are
 * lost if the extension was dropped and created again.
 */
static void
labels_take(RpJoin *join, const RpJoinRows *facts)
{
	static const char prefix[] = "label " RP_SCHEMA "=";

	rp_join_write_begin(join);
	for (int i = 0; i < facts->nrows; i++)
	{
		const ListCell *cell;

		if (strncmp(rp_join_text(facts, i, RP_LIST_DESCRIBED_NAME), "label ", 6) != 0)
			continue;
		foreach(cell, rp_texts_split(rp_join_text(facts, i, RP_LIST_DESCRIBED_FACTS)))
		{
			if (strncmp(lfirst(cell), prefix, strlen(prefix)) == 0)
				rp_join_run((char *) lfirst(cell) + strlen(prefix));
		}
	}
	rp_join_write_commit(join);
}

/* Bring the schema here to that of the sponsor; ERROR if it remains different. */
static void
schema_match(RpJoin *join)
{
	const RpJoinRows *facts = rp_join_list(join, P2P_COPY_SCHEMA_FACTS);
	const char *difference = rp_join_schema_difference(join, facts);
	bool was_different;

	if (difference == NULL && rp_join_roles_are_reused(join))
		difference = "The group has given the name of a role to another role.";
	was_different = rp_join_replay(join, difference);
	rp_join_roles_copy(join);
	if (was_different)
	{
		labels_take(join, facts);
		difference = rp_join_schema_difference(join, facts);
	}
	if (difference != NULL)
	{
		rp_join_replay_failed(join);
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this database has another schema than the sponsor"),
				errdetail_internal("%s", difference), errhint(RP_OTHER_SCHEMA_HINT));
	}
}

/* A table that is being compared. */
typedef struct Work
{
	RpJoin *join;
	Oid relid;
	uint64 rows; /* deleted or inserted */
} Work;

/*
 * Callback of rp_comparison_ranges(): delete the rows that are missing or different on the sponsor.
 */
static bool
rows_delete(RpComparison *comparison, RpOther *sponsor, const uint8 *ranges, void *arg)
{
	Work *work = arg;
	uint32 n;
	const RpDifference *differences = rp_differences_find(comparison, sponsor, ranges, NULL, &n);
	Relation rel;

	if (differences == NULL)
		return false;
	rel = table_open(work->relid, RowExclusiveLock);
	for (uint32 i = 0; i < n; i++)
	{
		ItemPointerData tid;

		if (differences[i].here == 0)
			continue;
		tid = rp_place_tid(differences[i].here);
		simple_table_tuple_delete(rel, &tid, GetActiveSnapshot());
		work->rows++;
	}
	table_close(rel, NoLock);
	(void) rp_worker_check(work->join->node, RP_WORKER_JOIN);
	return true;
}

/* Insert the rows of one answer. Returns false if the sponsor has sent something invalid. */
static bool
sent_store(Work *work, RpSentRows *sent, const RpDifference *differences, uint32 n)
{
	RpOpenRelation *open = rp_relation_open(rp_rows_map(sent, RowExclusiveLock));
	RpRowHasher *hasher = rp_row_hasher(open->rel, sent->comparison->seed);
	RpSentRow row = RP_SENT_STORED;
	RpOwner before;

	open->has_triggers = false; /* a join fires no triggers */
	rp_owner_begin(open->map->role, &before);
	for (uint32 i = 0; i < n && row == RP_SENT_STORED; i++)
	{
		if (differences[i].fetched != P2P_FETCHED_ROW)
			continue;
		row = rp_rows_next(sent, &differences[i], open, hasher, true);
		ResetPerTupleExprContext(open->estate);
		work->rows++;
	}
	rp_owner_end(&before);
	rp_relation_close(open);
	list_free_deep(rp_deferred_take()); /* the sponsor has checked these constraints */
	if (row == RP_SENT_REFUSED)
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("a row of table \"%s\" conflicts with another one here",
					   get_rel_name(work->relid)),
				errhint("The join is retried automatically."));
	return row == RP_SENT_STORED;
}

/* Callback of rp_comparison_ranges(): insert the rows that only the sponsor has. */
static bool
rows_insert(RpComparison *comparison, RpOther *sponsor, const uint8 *ranges, void *arg)
{
	static const P2pVector nothing = {0};
	Work *work = arg;
	uint32 n;
	RpDifference *differences = rp_differences_find(comparison, sponsor, ranges, NULL, &n);
	MemoryContext memory = AllocSetContextCreate(CurrentMemoryContext, "replp2p inserted rows",
												 ALLOCSET_DEFAULT_SIZES);

	while (differences != NULL && n > 0)
	{
		MemoryContext old = MemoryContextSwitchTo(memory);
		uint32 batch = Min(n, BATCH_KEYS);
		RpSentRows *sent = rp_rows_request(comparison, sponsor, &nothing, differences, batch);

		if (sent == NULL || !sent_store(work, sent, differences, batch))
			return false;
		/* the reply had no room for the last rows: request them again */
		while (batch > 0 && differences[batch - 1].fetched == P2P_FETCHED_LATER)
			batch--;
		MemoryContextSwitchTo(old);
		MemoryContextReset(memory);
		if (batch == 0)
			return false;
		differences += batch;
		n -= batch;
		(void) rp_worker_check(work->join->node, RP_WORKER_JOIN);
	}
	return differences != NULL;
}

/* Compare a table, and change it. Returns the number of ranges that differed. */
static int
table_pass(Work *work, RpOther *sponsor, RpRangesVisit visit)
{
	RpJoin *join = work->join;
	RpComparison comparison = {.node = join->node,
							   .me = &join->me,
							   .sessions = join->memory,
							   .relid = work->relid,
							   .still = true};
	int differing;

	CommandCounterIncrement();
	rp_comparison_begin(&comparison);
	differing = rp_comparison_ranges(&comparison, sponsor, visit, work);
	if (differing < 0)
		rp_join_donor_error(join, sponsor->call.error);
	return differing;
}

/* Make one table equal by its keys, or as a whole, and save its unsent writes. */
static void
rows_replace(const RpSince *since, Work *work)
{
	RpJoin *join = since->join;
	const RpJoinTable *table = since->table;
	RpOther sponsor = {.call = {.id = join->sponsor}};
	RpUnsent *unsent = rp_unsent_begin(since);

	strlcpy(sponsor.name, join->sponsor_name, sizeof(sponsor.name));
	if (!table->aside && !rp_since_copy(since, &work->rows))
	{
		ereport(LOG, errmsg("reading all rows of table \"%s.%s\"", table->schema, table->name));
		sponsor.call.session = join->donor; /* each COPY request can replace it */
		if (table->key == NULL)
			rp_join_table_replace(join, work->relid);
		else if (table_pass(work, &sponsor, rows_delete) > 0)
			(void) table_pass(work, &sponsor, rows_insert);
	}
	if (unsent != NULL)
		rp_unsent_end(unsent, work->rows > 0);
}

static void
table_copy(const RpSince *since)
{
	const RpJoinTable *table = since->table;
	Work work = {since->join, since->relid};

	if (table->aside || !rp_appended_copy(since, &work.rows))
		rows_replace(since, &work);
	if (table->aside)
		return;
	if (work.rows > 0)
		ereport(LOG, errmsg(UINT64_FORMAT " rows of table \"%s.%s\" were different", work.rows,
							table->schema, table->name));
	RP_CRASH_POINT("join_before_differences");
	rp_join_table_count(work.join->node, table, (int64) work.rows);
}

/* A row whose text exceeds 1 GB can be neither compared nor saved. The join must not drop it. */
static void
table_copy_or_explain(const RpSince *since)
{
	MemoryContext caller = CurrentMemoryContext;

	PG_TRY();
	{
		table_copy(since);
	}
	PG_CATCH();
	{
		ErrorData *error;

		MemoryContextSwitchTo(caller);
		error = CopyErrorData();
		if (error->sqlerrcode != ERRCODE_PROGRAM_LIMIT_EXCEEDED || error->hint != NULL)
			PG_RE_THROW();
		FlushErrorState();
		ereport(
			ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
			errmsg("could not compare or save the local rows of table \"%s.%s\"",
				   since->table->schema, since->table->name),
			errdetail_internal("%s", error->detail != NULL ? error->detail : error->message),
			errhint(
				"If a row is too large, call replp2p.leave_group(force => true), and store it in "
				"parts. Then evict this node, and call replp2p.join_group() with copy => "
				"'differences'."));
	}
	PG_END_TRY();
}

/* Make all tables equal, and note which of the writes that this replaces may be published. */
static void
tables_copy(RpJoin *join, const List *tables)
{
	const RpBase *base = rp_base_find(join);
	const RpJoinRows *changed = rp_since_ask(join);
	MemoryContext memory =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p table", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(memory);
	const ListCell *cell;

	rp_join_progress_load(join->node);
	foreach(cell, tables)
	{
		RpSince since = rp_since_of(join, base, changed, lfirst(cell));

		if (!since.table->excluded)
			table_copy_or_explain(&since);
		MemoryContextSwitchTo(memory);
		MemoryContextReset(memory);
	}
	MemoryContextSwitchTo(old);
	rp_join_plan_set_done(join);
	rp_unsent_decide(base, changed != NULL && base->is_exact);
}

/*
 * ERROR if a table is excluded from replication here, but not at the sponsor: its rows would be
 * lost.
 */
static void
exclusions_compare(const List *tables)
{
	ListCell *cell;

	foreach(cell, tables)
	{
		const RpJoinTable *table = lfirst(cell);
		RpArg args[] = {rp_arg_oid(rp_table_of(table->schema, table->name))};

		if (!table->excluded &&
			rp_catalog_execute("SELECT FROM replp2p.excluded_tables WHERE relation = $1",
							   SPI_OK_SELECT, args, lengthof(args)) > 0)
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("table \"%s.%s\" is excluded from replication here, but not at the "
						   "sponsor",
						   table->schema, table->name),
					errhint("Save its rows, and call replp2p.include_table() for it. "
							"It then gets the rows of the group."));
	}
}

/* Return the sponsor's script that fills materialized views, if one is empty here. In a write. */
static const char *
views_script(RpJoin *join)
{
	if (rp_catalog_execute("SELECT FROM pg_class WHERE NOT relispopulated", SPI_OK_SELECT, NULL,
						   0) == 0)
		return "";
	return rp_join_schema(join, P2P_COPY_POST_DATA);
}

/* Return the statements of a script that fill materialized views which are empty here. */
static List *
empty_views(const char *script)
{
	List *statements = NIL;
	ListCell *cell;

	foreach(cell, rp_join_statements(script))
	{
		const RefreshMatViewStmt *refresh =
			(RefreshMatViewStmt *) ((RpJoinStatement *) lfirst(cell))->tree;
		Relation view;

		if (!IsA(refresh, RefreshMatViewStmt))
			continue;
		if ((view = table_openrv_extended(refresh->relation, AccessShareLock, true)) == NULL)
			continue;
		if (!RelationIsPopulated(view))
			statements = lappend(statements, lfirst(cell));
		table_close(view, AccessShareLock);
	}
	return statements;
}

List *
rp_join_differences_copy(RpJoin *join)
{
	const char *views;
	List *tables;

	rp_join_phase_set(join->node, "schema", NULL);
	rp_join_write_begin(join);
	rp_repack_remains_drop();
	rp_join_write_commit(join);
	rp_join_unsent_commands_save(join);
	rp_join_pending_finish(join);
	schema_match(join);
	tables = rp_join_tables(join);
	rp_join_write_begin(join);
	views = views_script(join);
	rp_join_guard_snapshots();
	(void) rp_join_plan_drop();
	exclusions_compare(tables);
	(void) rp_catalog_execute("DELETE FROM replp2p.excluded_tables", SPI_OK_DELETE, NULL, 0);
	rp_join_plan_make(join, no_hash, tables);
	rp_join_phase_set(join->node, "data", NULL);
	tables_copy(join, tables);
	return empty_views(views);
}

List *
rp_join_changes_copy(RpJoin *join, List *tables)
{
	const char *views = views_script(join);

	(void) rp_join_plan_drop();
	rp_join_plan_make(join, no_hash, tables);
	rp_join_phase_set(join->node, "data", NULL);
	tables_copy(join, tables);
	return empty_views(views);
}
