/*
 * statement.c
 *	  What happens for shells when a statement or a transaction begins and ends.
 *
 *	  a statement begins	the shells that it writes to get their access functions (access.h)
 *	  it has run			the keys that it has inserted are checked (key_lock.h)
 *	  before the commit		this node catches up with what was read (order.h), and the shells are
 *							emptied (overlay.h)
 *
 * A subscription's worker uses neither the planner nor these hooks. It would not find the rows that
 * it is to update. So a node keeps a replica of the tables to which it subscribes (places.c), and
 * the subscription's worker cannot commit until the replica exists.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/namespace.h"
#include "catalog/partition.h"
#include "catalog/pg_inherits.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "partitioning/partdesc.h"
#include "replication/logicalworker.h"
#include "storage/lmgr.h"
#include "storage/sinval.h"
#include "tcop/pquery.h"
#include "tcop/utility.h"
#include "utils/catcache.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/plancache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "node/progress/status_wait.h"
#include "node/subjects/fast_path.h"
#include "placement/access.h"
#include "placement/key_lock.h"
#include "placement/overlay.h"
#include "placement/state.h"
#include "placement/statement.h"
#include "placement/statistics.h"
#include "query/blocking.h"
#include "query/catalog.h"
#include "rights/actor.h"
#include "server/compat_locks.h"
#include "server/compat_version.h"
#include "support/monotonic.h"
#include "support/wait.h"
#include "tables/excluded.h"

/*
 * A writer that waits for a replica checks at this interval whether it blocks somebody. This is
 * shorter than the first attempt in table_lock.c.
 */
#define LOOK_AGAIN_MS 50

/* A statement that uses shells. It is in the memory of its executor, or of its COPY command. */
typedef struct Statement
{
	const EState *estate;
	List *scanned;  /* the OID of the table of each scan */
	List *accesses; /* RpAccess */
	bool writes;    /* to a shell */
	bool is_cursor;
	dlist_node link;
	MemoryContextCallback freed;
} Statement;

static dlist_head statements = DLIST_STATIC_INIT(statements);

/* Whether this transaction has written rows that reach other nodes. */
static bool has_written = false;

static Statement *
statement_find(const EState *estate)
{
	dlist_iter iter;

	dlist_foreach(iter, &statements)
	{
		if (dlist_container(Statement, link, iter.cur)->estate == estate)
			return dlist_container(Statement, link, iter.cur);
	}
	return NULL;
}

/* Memory context callback. */
static void
statement_freed(void *statement)
{
	dlist_delete(&((Statement *) statement)->link);
}

/* Return the entry of an executor, creating it in the executor's memory if necessary. */
static Statement *
statement_of(const EState *estate)
{
	Statement *statement = statement_find(estate);

	if (statement != NULL)
		return statement;
	rp_fast_path_leave(); /* with a cached plan, the planner's hooks have not done so */
	statement = MemoryContextAlloc(estate->es_query_cxt, sizeof(Statement));
	*statement = (Statement) {estate, .freed = {.func = statement_freed, .arg = statement}};
	MemoryContextRegisterResetCallback(estate->es_query_cxt, &statement->freed);
	dlist_push_head(&statements, &statement->link);
	return statement;
}

pg_noreturn static void
arrival_report(Oid relid)
{
	ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			errmsg("table \"%s\" was copied to this node during this transaction",
				   get_rel_name(relid)),
			errhint("Run the transaction again."));
}

void
rp_replica_await(Oid relid)
{
	RpNode *node;
	int64 end_us = rp_monotonic_us() + RP_ORDER_TIMEOUT_US;

	if (!rp_shell_is_filled(relid))
		return;
	node = rp_node_start_await(end_us);
	while (rp_shell_is_filled(relid))
	{
		if (node == NULL ||
			!rp_sleep_on(&node->placement->filled_cv, end_us, LOOK_AGAIN_MS, RP_WAIT_REPLICA))
			arrival_report(relid);
		/*
		 * A worker that finds an interrupted fill must lock the table to begin again. So must apply
		 * for a schema change that the fill waits for.
		 */
		if (rp_blocking_schema_change(MyProcPid))
			ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
					errmsg("table \"%s\" is being copied to this node", get_rel_name(relid)),
					errdetail("Another process needs a lock that this transaction holds."),
					errhint("Run the transaction again."));
		AcceptInvalidationMessages();
	}
	ConditionVariableCancelSleep();
}

bool
rp_reads_once(const PlannerInfo *root)
{
	return root->query_level == 1 && bms_membership(root->all_baserels) == BMS_SINGLETON;
}

/* Return whether the statement that is being started belongs to a cursor, which is read later. */
static bool
is_cursor(void)
{
	return ActivePortal != NULL && ActivePortal->status == PORTAL_DEFINED &&
		   ActivePortal->name[0] != '\0';
}

void
rp_statement_scan_note(EState *estate, Relation rel, bool is_written)
{
	Statement *statement = statement_of(estate);

	statement->scanned = lappend_oid(statement->scanned, RelationGetRelid(rel));
	if (!rp_is_shell(RelationGetRelid(rel)))
	{
		/* the plan or its snapshot is older than the replica */
		ResetPlanCache();
		if (is_written || rp_relation_is_locked(RelationGetRelid(rel), RowExclusiveLock))
			arrival_report(RelationGetRelid(rel));
	}
	statement->is_cursor = is_cursor();
	if (statement->is_cursor && !rp_overlay_is_whole_table(rp_overlay(rel, false)))
	{
		RpRequest *request = rp_request_make(rp_shell(rel), P2P_FETCH_OPEN, NIL);

		request->view = rp_view_of(estate->es_snapshot, true);
		request->reader = estate->es_plannedstmt;
		(void) rp_request_send(request, false);
	}
}

const PlannedStmt *
rp_statement_reader(EState *estate)
{
	return statement_of(estate)->is_cursor ? NULL : estate->es_plannedstmt;
}

RpView *
rp_statement_view(EState *estate, bool reads_once)
{
	MemoryContext old = MemoryContextSwitchTo(estate->es_query_cxt);

	/* a function of a user can read more in the same snapshot */
	RpView *view =
		rp_view_of(estate->es_snapshot, !reads_once || estate->es_plannedstmt->invalItems != NIL ||
											list_length(statement_of(estate)->scanned) > 1);

	MemoryContextSwitchTo(old);
	return view;
}

/*
 * Prepare to write to a table, or to its partitions. The executor would lock a partition only when
 * a row goes there, and it could have become a shell by then.
 */
static List *
accesses_begin(List *accesses, Oid relid, bool with_partitions)
{
	Relation rel;
	PartitionDesc partitions;

	check_stack_depth();
	if (rp_may_be_shell(relid))
	{
		LockRelationOid(relid, RowExclusiveLock);
		rp_replica_await(relid);
		if (rp_is_shell(relid) && get_rel_relkind(relid) == RELKIND_RELATION)
			accesses = lappend(accesses, rp_access_begin(relid, RP_ACCESS_WRITE));
	}
	if (!with_partitions || get_rel_relkind(relid) != RELKIND_PARTITIONED_TABLE)
		return accesses;
	rel = table_open(relid, RowExclusiveLock);
	partitions = RelationGetPartitionDesc(rel, false);
	for (int i = 0; i < partitions->nparts; i++)
		accesses = accesses_begin(accesses, partitions->oids[i], !partitions->is_leaf[i]);
	table_close(rel, NoLock);
	return accesses;
}

/*
 * ERROR if a statement may have routed rows to a shell without an access. ATTACH PARTITION does not
 * wait for statements, and no key of these rows was checked.
 */
static void
routing_check(const List *accesses, Oid partition)
{
	const ListCell *cell;

	if (!rp_is_shell(partition) || get_rel_relkind(partition) != RELKIND_RELATION ||
		!rp_relation_is_locked(partition, RowExclusiveLock))
		return;
	foreach(cell, accesses)
	{
		if (rp_access_table(lfirst(cell)) == partition)
			return;
	}
	ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			errmsg("placed table \"%s\" was attached during this statement",
				   get_rel_name(partition)),
			errhint("Run the transaction again."));
}

static void
accesses_end(const List *accesses)
{
	ListCell *cell;

	foreach(cell, accesses)
		rp_access_end(lfirst(cell));
}

/*
 * A write must commit after all that the session has read on holders. Wait for apply now, before
 * the statement takes more locks.
 */
static void
write_note(Oid relid)
{
	if (relid < FirstNormalObjectId || !rp_relation_can_be_logged(relid) ||
		get_rel_namespace(relid) == rp_schema_oid())
		return;
	has_written = true;
	rp_order_await();
}

/* Command id 0 is reserved for base rows (overlay.c). */
static void
first_command_pass(void)
{
	if (GetCurrentCommandId(false) != FirstCommandId || IsInParallelMode())
		return;
	(void) GetCurrentCommandId(true);
	CommandCounterIncrement();
}

/* Return whether a statement may evaluate expressions for a row after it has stored it. */
static bool
reads_stored_rows(const QueryDesc *query)
{
	const ListCell *target;
	const ListCell *option;

	foreach(target, query->estate->es_opened_result_relations)
	{
		foreach(option, ((ResultRelInfo *) lfirst(target))->ri_WithCheckOptions)
		{
			if (lfirst_node(WithCheckOption, option)->kind == WCO_VIEW_CHECK)
				return true;
		}
	}
	return query->plannedstmt->hasReturning || query->plannedstmt->hasModifyingCTE;
}

/* Prepare the tables that a started statement writes to, locks, or looks up by ctid. */
static void
tables_prepare(QueryDesc *query)
{
	EState *estate = query->estate;
	const Statement *scans = statement_find(estate);
	MemoryContext old = MemoryContextSwitchTo(estate->es_query_cxt);
	bool only_deletes = query->operation == CMD_DELETE && !query->plannedstmt->hasModifyingCTE;
	List *accesses = NIL;
	bool writes;
	ListCell *cell;

	foreach(cell, estate->es_opened_result_relations)
	{
		Oid relid = RelationGetRelid(((ResultRelInfo *) lfirst(cell))->ri_RelationDesc);

		accesses = accesses_begin(accesses, relid, !only_deletes);
		write_note(relid);
	}
	writes = accesses != NIL;
	/* the subquery of a view could show more about the row that has the key already */
	if (writes && query->plannedstmt->subplans != NIL && reads_stored_rows(query))
		rp_key_checks_suspend_batches();
	for (Index i = 0;
		 scans != NULL && estate->es_rowmarks != NULL && i < estate->es_range_table_size; i++)
	{
		const ExecRowMark *mark = estate->es_rowmarks[i];

		if (mark != NULL && mark->relation != NULL && list_member_oid(scans->scanned, mark->relid))
			accesses = lappend(accesses, rp_access_begin(mark->relid,
														 RowMarkRequiresRowShareLock(mark->markType)
															 ? RP_ACCESS_WRITE
															 : RP_ACCESS_READ));
	}
	if (accesses != NIL)
	{
		statement_of(estate)->accesses = accesses;
		statement_of(estate)->writes = writes;
	}
	MemoryContextSwitchTo(old);
}

/* ERROR if a statement would read a table here whose rows its snapshot does not show. */
static void
snapshot_check(const QueryDesc *query)
{
	const Statement *scans = statement_find(query->estate);

	for (Index i = 0; i < query->estate->es_range_table_size; i++)
	{
		Relation rel = query->estate->es_relations[i];

		if (rel != NULL && rp_replica_is_newer(RelationGetRelid(rel), query->snapshot) &&
			(scans == NULL || !list_member_oid(scans->scanned, RelationGetRelid(rel))))
			arrival_report(RelationGetRelid(rel));
	}
}

/* Return whether a statement that starts will write or lock rows. */
static bool
will_write(const QueryDesc *query, int eflags)
{
	const PlannedStmt *plan = query->plannedstmt;

	return (eflags & EXEC_FLAG_EXPLAIN_ONLY) == 0 &&
		   (plan->commandType != CMD_SELECT || plan->hasModifyingCTE || plan->rowMarks != NIL);
}

void
rp_shell_statement_starts(QueryDesc *query, int eflags)
{
	/* a function must see neither a duplicate of the outer statement, nor what it has caused */
	if (query->plannedstmt->relationOids != NIL && !rp_owner_is_catalog())
		rp_key_checks_run(true);
	if (will_write(query, eflags) && rp_shells_exist() && !RecoveryInProgress())
		first_command_pass();
}

void
rp_shell_statement_started(QueryDesc *query, int eflags)
{
	if (will_write(query, eflags) && (rp_shells_exist() || statement_find(query->estate) != NULL))
		tables_prepare(query);
	if ((eflags & EXEC_FLAG_EXPLAIN_ONLY) == 0)
		snapshot_check(query);
}

/* The keys are checked before the AFTER triggers fire. A data-modifying WITH runs on in between. */
void
rp_shell_statement_finish(QueryDesc *query, void (*finish)(QueryDesc *query))
{
	const Statement *statement = statement_find(query->estate);
	bool writes = statement != NULL && statement->writes;
	const ListCell *cell;

	if (writes)
		rp_key_checks_run(true);
	finish(query);
	foreach(cell, query->estate->es_tuple_routing_result_relations)
		routing_check(statement != NULL ? statement->accesses : NIL,
					  RelationGetRelid(((ResultRelInfo *) lfirst(cell))->ri_RelationDesc));
	if (writes)
		rp_key_checks_run(true);
}

void
rp_shell_statement_end(QueryDesc *query, void (*end)(QueryDesc *query))
{
	const Statement *statement = statement_find(query->estate);

	if (statement != NULL)
		accesses_end(statement->accesses);
	end(query);
	if (statement != NULL)
		rp_handles_release(false);
}

/* Return the shells that a TRUNCATE names, in the form of rp_truncating. */
static List *
truncated_shells(const TruncateStmt *truncate)
{
	List *shells = NIL;
	ListCell *name;
	ListCell *cell;

	foreach(name, truncate->relations)
	{
		Oid named = RangeVarGetRelid(lfirst(name), NoLock, true);

		if (!OidIsValid(named))
			continue; /* the server reports that */
		foreach(cell, lfirst_node(RangeVar, name)->inh ? find_all_inheritors(named, NoLock, NULL)
													   : list_make1_oid(named))
		{
			write_note(lfirst_oid(cell));
			if (rp_may_be_shell(lfirst_oid(cell)))
				shells = lappend(shells, list_make2_oid(lfirst_oid(cell),
														rp_table_file(lfirst_oid(cell), NULL)));
		}
	}
	return shells;
}

/*
 * Give the shells that a TRUNCATE has emptied their overlays. TRUNCATE reuses a file that a rewrite
 * has just created.
 */
static void
truncate_end(const TruncateStmt *truncate)
{
	ListCell *cell;

	foreach(cell, truncated_shells(truncate))
	{
		Relation rel = table_open(linitial_oid(lfirst(cell)), NoLock);

		if (rp_shell_is_filled(RelationGetRelid(rel)))
			arrival_report(RelationGetRelid(rel));
		if (rp_is_shell(RelationGetRelid(rel)))
		{
			(void) rp_shell_node(rp_shell(rel));
			if (!rp_overlay_is_whole_table(rp_overlay(rel, false)))
				rp_definition_refuse(rp_shell(rel));
		}
		table_close(rel, NoLock);
	}
}

/* The triggers of the command can use the shells that it has emptied. */
void
rp_shell_truncate_utility(RpUtilityCall *call)
{
	const TruncateStmt *truncate = castNode(TruncateStmt, call->planned->utilityStmt);
	List *outer = rp_truncating;

	if (rp_shells_exist())
		rp_truncating = list_concat(truncated_shells(truncate), outer);
	PG_TRY();
	{
		rp_utility_continue(call);
		if (rp_shells_exist())
			truncate_end(truncate);
	}
	PG_FINALLY();
	{
		rp_truncating = outer;
	}
	PG_END_TRY();
}

static void
copy_from_run(RpUtilityCall *call)
{
	const CopyStmt *copy = castNode(CopyStmt, call->planned->utilityStmt);
	Oid relid = RangeVarGetRelid(copy->relation, RowExclusiveLock, false);
	List *accesses = NIL;
	const ListCell *cell;

	if (rp_shells_exist())
	{
		write_note(relid);
		first_command_pass();
		accesses = accesses_begin(NIL, relid, true);
	}
	rp_utility_continue(call);
	if (rp_shells_exist() && get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE)
	{
		foreach(cell, find_all_inheritors(relid, NoLock, NULL))
			routing_check(accesses, lfirst_oid(cell));
	}
	if (accesses != NIL)
		rp_key_checks_run(true);
	accesses_end(accesses);
}

void
rp_shell_copy_from_utility(RpUtilityCall *call)
{
	if (RecoveryInProgress())
		rp_utility_continue(call);
	else
		copy_from_run(call);
}

void
rp_shell_transaction_utility(RpUtilityCall *call)
{
	RpNode *node;

	/* in a transaction block, the server refuses the command */
	if (castNode(TransactionStmt, call->planned->utilityStmt)->kind == TRANS_STMT_COMMIT_PREPARED &&
		!IsTransactionBlock() && (node = rp_node_current()) != NULL)
		rp_order_prepared(node);
	rp_utility_continue(call);
}

void
rp_shell_vacuum_utility(RpUtilityCall *call)
{
	rp_utility_continue(call);
	/* a transaction block would keep the updated rows of aside_tables locked */
	if (call->context == PROCESS_UTILITY_TOPLEVEL && !IsTransactionBlock() && !XactReadOnly &&
		rp_shells_exist())
		rp_statistics_expire(castNode(VacuumStmt, call->planned->utilityStmt));
}

/*
 * Return whether a subscription writes to a table itself. The statements of its triggers go through
 * our hooks.
 */
static bool
is_subscribed(Oid relid)
{
	CatCList *subscriptions = SearchSysCacheList1(SUBSCRIPTIONRELMAP, ObjectIdGetDatum(relid));
	bool has_one = subscriptions->n_members > 0;

	ReleaseSysCacheList(subscriptions);
	check_stack_depth();
	return has_one ||
		   (get_rel_relispartition(relid) && is_subscribed(get_partition_parent(relid, true)));
}

/* ERROR if this worker of a subscription has written to a shell, or looked for a row there. */
static void
subscription_check(void)
{
	ListCell *cell;

	foreach(cell, rp_shells_list())
	{
		if (rp_relation_is_locked(lfirst_oid(cell), RowExclusiveLock) &&
			is_subscribed(lfirst_oid(cell)))
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("a subscription cannot write to table \"%s\" before this node has a "
						   "replica of it",
						   get_rel_name(lfirst_oid(cell))),
					errhint("The subscription continues when this node has copied the table."));
	}
}

void
rp_shell_xact_event(XactEvent event)
{
	if (event == XACT_EVENT_PRE_COMMIT || event == XACT_EVENT_PRE_PREPARE)
	{
		if (IsLogicalWorker())
			subscription_check();
		rp_key_checks_run(true);
		rp_handles_release(true); /* a holder's apply may wait for their locks */
		if (has_written)
			rp_order_await();
		rp_overlays_remove();
		rp_order_commit_begin();
	}
	else if (event != XACT_EVENT_PARALLEL_PRE_COMMIT)
	{
		rp_order_commit_end(event == XACT_EVENT_COMMIT ? XactLastCommitEnd : InvalidXLogRecPtr);
		rp_overlays_forget();
		rp_key_checks_forget();
		rp_views_forget();
		rp_handles_release(true);
		has_written = false;
	}
}
