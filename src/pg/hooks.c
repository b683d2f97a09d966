/*
 * hooks.c
 *	  All hooks that the extension installs in the server.
 *
 * Each hook is one function here, which calls the subjects in a fixed order. The comments say where
 * that order matters. No other file installs a hook (contrib/lint/hooks_are_in_one_file).
 *
 * The same holds for the transaction callbacks that every session has. A subject that only some
 * processes use registers its own callback when it is first used. The server calls those before the
 * ones here, and their order does not matter.
 *
 * A transaction that only reads skips the subjects, after one test in each hook
 * (node/subjects/fast_path.c). A new subject that acts on reads must make it leave that path.
 */
#include "postgres.h"

#include "capture/value_sender.h"
#include "guard/cron.h"
#include "guard/reads.h"
#include "link/libpq_server.h" /* before PostgreSQL's auth.h */

#include "access/xact.h"
#include "catalog/pg_class.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "guard/names.h"
#include "guard/patroni.h"
#include "guard/read_only_report.h"
#include "libpq/auth.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "optimizer/cost.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/plancat.h"
#include "optimizer/planner.h"
#include "storage/ipc.h"

#include "conflict/displaced_discard.h"
#include "feeds/alterations.h"
#include "feeds/definitions.h"
#include "guard/delay.h"
#include "guard/keyless.h"
#include "guard/large_objects.h"
#include "guard/login.h"
#include "guard/repack.h"
#include "guard/row_hook.h"
#include "guard/row_loads.h"
#include "guard/subscriptions.h"
#include "guard/temporary_types.h"
#include "guard/writes.h"
#include "hooks.h"
#include "join/schema/domains.h"
#include "join/schema/guard.h"
#include "join/schema/operators.h"
#include "leader/catalog_upkeep.h"
#include "leader/commit.h"
#include "leader/ids.h"
#include "leader/probe.h"
#include "leader/statement.h"
#include "leader/writable.h"
#include "locks/calls.h"
#include "node/lifecycle/blockers.h"
#include "node/lifecycle/drops.h"
#include "node/names.h"
#include "node/subjects/fast_path.h"
#include "node/workers/worker.h"
#include "placement/plan.h"
#include "placement/serve_query.h"
#include "placement/shell.h"
#include "placement/statement.h"
#include "query/partition_bound.h"
#include "query/pinned_name.h"
#include "query/replaced_calls.h"
#include "rights/calls.h"
#include "schema/closure/confirm.h"
#include "schema/closure/drain.h"
#include "schema/closure/own_closure.h"
#include "schema/closure/precaution.h"
#include "schema/exemptions.h"
#include "schema/local_objects.h"
#include "schema/roles/database_settings.h"
#include "schema/send/backfill.h"
#include "schema/send/early_commands.h"
#include "schema/send/local_commands.h"
#include "schema/send/outgoing.h"
#include "schema/send/publish.h"
#include "schema/send/query_watch.h"
#include "schema/send/raises.h"
#include "schema/send/undeclared.h"
#include "schema/touched.h"
#include "schema/turn/turn_log.h"
#include "schema/turn/lock.h"
#include "sequences/commands.h"
#include "sequences/created.h"
#include "sequences/first_limits.h"
#include "sequences/keys.h"
#include "sequences/led.h"
#include "server/compat_executor.h"
#include "server/compat_planner.h"
#include "server/compat_settings.h"
#include "server/replica_identity.h"
#include "server/xact_flags.h"
#include "subjects.h"
#include "sync/demand.h"
#include "utility_steps.h"
#include "wal/local_deletes.h"

/*
 * The hooks that were installed before ours. If the server has a standard function, none is NULL.
 */
static struct
{
	ProcessUtility_hook_type utility;
	ExecutorStart_hook_type start;
	ExecutorRun_hook_type run;
	ExecutorFinish_hook_type finish;
	ExecutorEnd_hook_type end;
	ExecutorCheckPerms_hook_type check_perms;
	planner_hook_type planner;
	rp_plan_relation_hook_type plan_relation;
	set_rel_pathlist_hook_type pathlist;
	object_access_hook_type object_access;
	needs_fmgr_hook_type needs_fmgr;
	fmgr_hook_type fmgr;
	ClientAuthentication_hook_type authentication;
	emit_log_hook_type emit_log;
	shmem_request_hook_type shmem_request;
	shmem_startup_hook_type shmem_startup;
} previous;

/*
 * Utility statements. utility_steps.c has the steps of most of them.
 */

static void
utility_execute(RpUtilityCall *call)
{
	previous.utility(call->planned, call->query, call->read_only_tree, call->context, call->params,
					 call->environment, call->dest, call->completion);
}

/*
 * All steps of BEGIN, COMMIT, SAVEPOINT and the like. Before and after these statements, the
 * transaction can be in a state in which no catalog may be read.
 */
static const RpUtilityStep transaction_steps[] = {
	rp_leader_utility,
	rp_shell_transaction_utility,
	rp_demand_transaction_utility,
	/* needs the position of the WAL directly after COMMIT PREPARED */
	rp_deletes_transaction_utility,
	utility_execute,
};

/* Return whether a statement only begins or commits a transaction, or passes on to the executor. */
static bool
utility_is_neutral(const Node *statement)
{
	const TransactionStmt *control = (const TransactionStmt *) statement;

	if (!IsA(statement, TransactionStmt))
		return IsA(statement, ExecuteStmt);
	return control->kind == TRANS_STMT_BEGIN || control->kind == TRANS_STMT_START ||
		   control->kind == TRANS_STMT_COMMIT;
}

/* All steps of such a statement on the fast path. */
static const RpUtilityStep neutral_steps[] = {rp_leader_utility, utility_execute};

/* All steps of a command that a login trigger runs, and that will be rolled back. */
static const RpUtilityStep discarded_steps[] = {utility_execute};

/* A command for temporary relations is running, and has started no other command or function. */
static bool creates_only_temporary = false;

static void
temporary_execute(RpUtilityCall *call)
{
	creates_only_temporary = true;
	PG_TRY();
	{
		utility_execute(call);
	}
	PG_FINALLY();
	{
		creates_only_temporary = false;
	}
	PG_END_TRY();
}

/*
 * All steps of a command that reaches only temporary relations. These steps concern the session,
 * and not the objects. The statements of the command's functions and event triggers pass the hooks
 * separately.
 */
static const RpUtilityStep temporary_steps[] = {
	rp_delay_utility,       rp_ids_utility,        rp_leader_utility, rp_sequences_utility,
	rp_write_guard_utility, rp_join_guard_utility, temporary_execute,
};

/*
 * Return whether a command can take temporary_steps, and if so, confine it to temporary objects.
 * No command inside a schema change can: its objects would be recorded for the outer command.
 */
static bool
temporary_confine(RpUtilityCall *call)
{
	PlannedStmt *confined = call->context != PROCESS_UTILITY_SUBCOMMAND && rp_publish_is_idle()
								? rp_confined_to_temporary(call->planned)
								: NULL;

	if (confined != NULL)
		call->planned = confined;
	return confined != NULL;
}

static void
process_utility(PlannedStmt *planned, const char *query, bool read_only_tree,
				ProcessUtilityContext context, ParamListInfo params, QueryEnvironment *environment,
				DestReceiver *dest, QueryCompletion *completion)
{
	RpUtilityStep steps[RP_MAX_STEPS];
	RpUtilityCall call = {planned,     query, read_only_tree, context, params,
						  environment, dest,  completion,     steps};

	creates_only_temporary = false;
	if (!utility_is_neutral(planned->utilityStmt))
		rp_fast_path_leave();
	if (rp_on_fast_path)
		call.remaining = neutral_steps;
	else if (IsA(planned->utilityStmt, TransactionStmt))
		call.remaining = transaction_steps;
	else if (temporary_confine(&call))
		call.remaining = temporary_steps;
	else if (rp_login_discards(planned->utilityStmt))
		call.remaining = discarded_steps;
	else
		rp_steps_list(planned->utilityStmt, utility_execute, steps);
	rp_utility_continue(&call);
}

/*
 * The executor
 */

/* Return whether a query starts on the fast path. */
static bool
query_starts_fast(const QueryDesc *query)
{
	if (query->operation != CMD_SELECT || query->plannedstmt->hasModifyingCTE ||
		query->plannedstmt->rowMarks != NIL)
		rp_fast_path_leave();
	if (!rp_fast_path_reads())
		return false;
	/* the transaction may write later, so these two must know that it has begun */
	rp_leader_statement();
	rp_catalog_upkeep_note(NULL);
	return rp_on_fast_path;
}

static void
query_starts(QueryDesc *query, int eflags)
{
	/* first, because the lease of a leader can end while it sleeps */
	rp_delay_statement(query, eflags);
	if (query->operation != CMD_SELECT || query->plannedstmt->hasModifyingCTE)
		rp_ids_await();
	rp_drain_before_query(query);
	rp_backfill_starts(query, eflags); /* it can replace the snapshot, so it precedes the rest */
	rp_leader_statement();
	rp_leader_guard_plan(query->plannedstmt);
	rp_catalog_upkeep_note(NULL);
	rp_shell_statement_starts(query, eflags);
	rp_function_statement_starts(query);
}

/* Only now are the tables known that the statement writes. */
static void
query_started(QueryDesc *query, int eflags)
{
	rp_deletes_started(query, eflags);
	if (query->estate->es_opened_result_relations != NIL)
		rp_exemptions_statement();
	rp_write_guard_started(query, eflags);
	rp_read_guard_started(query);
	/* after the guards, so that a refused statement asks no other node */
	rp_shell_statement_started(query, eflags);
	rp_query_watch_started(query);
	rp_row_hook_started(query, eflags);
}

static void
executor_start(QueryDesc *query, int eflags)
{
	if (!query_starts_fast(query))
		query_starts(query, eflags);
	previous.start(query, eflags);
	if (!rp_fast_path_reads())
		query_started(query, eflags);
}

/* The arguments of ExecutorRun. Newer servers do not have `once`. */
typedef struct RunCall
{
	QueryDesc *query;
	ScanDirection direction;
	uint64 count;
	bool once;
} RunCall;

static void
previous_run(void *call)
{
	previous.run(RP_EXECUTOR_RUN_STORED((RunCall *) call));
}

static void
executor_run(RP_EXECUTOR_RUN_ARGS)
{
	if (!rp_on_fast_path)
		rp_row_loads_run(query);
	if (query->estate->es_opened_result_relations == NIL)
		previous.run(RP_EXECUTOR_RUN_PASS);
	else
		rp_keyless_call(query, previous_run, &(RunCall) {RP_EXECUTOR_RUN_PASS});
	if (rp_on_fast_path)
		return;
	/* after a wait for a row lock, it has read rows that are newer than its snapshot */
	if (query->operation != CMD_SELECT || query->plannedstmt->rowMarks != NIL)
		rp_leader_statement();
	rp_ids_check(query->operation == CMD_SELECT);
	rp_backfill_ran(query);
}

static void
previous_finish(void *query)
{
	previous.finish(query);
}

/* ExecutorFinish completes what a WITH clause changes, also in tables without a key. */
static void
keyless_finish(QueryDesc *query)
{
	if (query->estate->es_auxmodifytables == NIL)
		previous.finish(query);
	else
		rp_keyless_call(query, previous_finish, query);
}

static void
executor_finish(QueryDesc *query)
{
	if (rp_on_fast_path)
	{
		previous.finish(query);
		return;
	}
	rp_shell_statement_finish(query, keyless_finish);
	if (query->operation == CMD_DELETE)
		rp_discard_after_delete(query);
}

static void
executor_end(QueryDesc *query)
{
	if (rp_on_fast_path)
		previous.end(query);
	else
		rp_shell_statement_end(query, previous.end);
}

static bool
executor_check_perms(RP_CHECK_PERMS_ARGS)
{
	if (!rp_fast_path_reads())
	{
		rp_leader_guard_tables(range_table);
		rp_join_guard_tables(range_table);
	}
	return previous.check_perms == NULL || previous.check_perms(RP_CHECK_PERMS_PASS);
}

/*
 * The planner
 */

static PlannedStmt *
plan(RP_PLANNER_ARGS)
{
	bool partitionwise = enable_partitionwise_aggregate;
	PlannedStmt *volatile planned;

	rp_calls_replace((Node *) parse);
	PG_TRY();
	{
		planned = previous.planner(RP_PLANNER_PASS);
	}
	PG_FINALLY();
	{
		/* rp_shell_paths_set() may have changed it */
		enable_partitionwise_aggregate = partitionwise;
	}
	PG_END_TRY();
	return planned;
}

/* Return whether a relation is planned on the fast path. */
static bool
relation_plans_fast(const RangeTblEntry *entry)
{
	if (rp_fast_path_reads() && entry->rtekind == RTE_RELATION && rp_may_be_shell(entry->relid))
		rp_fast_path_leave();
	return rp_on_fast_path;
}

static void
plan_relation(RP_PLAN_RELATION_ARGS)
{
	if (previous.plan_relation != NULL)
		previous.plan_relation(RP_PLAN_RELATION_PASS);
	if (relation_plans_fast(root->simple_rte_array[rel->relid]))
		return;
	rp_join_guard_planned(root->simple_rte_array[rel->relid]);
	rp_shell_size_set(root, rel);
	rp_fetch_indexes_limit(rel);
}

static void
pathlist_set(PlannerInfo *root, RelOptInfo *rel, Index index, RangeTblEntry *entry)
{
	/* we replace all paths of a shell, also those of other extensions */
	if (previous.pathlist != NULL)
		previous.pathlist(root, rel, index, entry);
	if (!relation_plans_fast(entry))
		rp_shell_paths_set(root, rel, entry);
}

/*
 * Objects and functions
 */

/* None of these depends on another one, so their order does not matter. */
static const object_access_hook_type access_watchers[] = {
	rp_function_access,
	rp_drops_access,
	rp_touched_access,
	rp_large_objects_access,
	rp_patroni_access,
	rp_pinned_names_access,
	rp_sequences_access,
	rp_join_conditions_access,
	rp_names_access,
	rp_read_guard_access,
	rp_bounds_access,
	rp_join_aliases_access,
	rp_temporary_types_access,
	rp_local_objects_access,
	rp_database_settings_access,
	rp_ids_access,
	rp_feed_access,
	rp_advisory_access,
};

/* Return whether no watcher acts on an access. */
static bool
access_is_harmless(ObjectAccessType access, Oid class_id, Oid object_id)
{
	if (access == OAT_FUNCTION_EXECUTE)
		return rp_fast_path_calls(object_id);
	if (access == OAT_POST_CREATE)
		return creates_only_temporary &&
			   (class_id == RelationRelationId || class_id == TypeRelationId);
	return access == OAT_NAMESPACE_SEARCH;
}

static void
object_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg)
{
	if (previous.object_access != NULL)
		previous.object_access(access, class_id, object_id, sub_id, arg);
	/*
	 * A FATAL error frees the memory of the running statement, but runs no PG_FINALLY. So the state
	 * of the subjects can point to that memory while the session drops its temporary objects.
	 */
	if (proc_exit_inprogress)
		return;
	if (access == OAT_FUNCTION_EXECUTE)
		creates_only_temporary = false;
	/* also in a command for temporary relations: the hook of another extension can create more */
	if (access == OAT_POST_CREATE && class_id == RelationRelationId && sub_id == 0)
		rp_undeclared_created(object_id);
	if (access_is_harmless(access, class_id, object_id))
		return;
	rp_fast_path_leave();
	for (size_t i = 0; i < lengthof(access_watchers); i++)
		access_watchers[i](access, class_id, object_id, sub_id, arg);
}

static bool
needs_fmgr(Oid function)
{
	return (previous.needs_fmgr != NULL && previous.needs_fmgr(function)) ||
		   rp_join_conditions_need_hook(function) || rp_function_needs_hook(function) ||
		   rp_calls_forbid_inlining(function) || rp_publish_forbids_inlining(function) ||
		   rp_undeclared_needs_hook(function) || rp_login_needs_hook(function);
}

static void
fmgr_event(FmgrHookEventType event, FmgrInfo *function, Datum *arg)
{
	if (previous.fmgr != NULL)
		previous.fmgr(event, function, arg);
	rp_join_conditions_event(event, function);
	rp_function_event(event, function);
	rp_undeclared_event(event, function);
	rp_login_event(event, function);
}

/*
 * Transactions
 */

static void
subjects_xact_event(XactEvent event)
{
	/* these can write, and can run code of users, so they precede all checks */
	if (event == XACT_EVENT_PRE_COMMIT)
		rp_ids_schema_follow();
	if (event == XACT_EVENT_PRE_COMMIT || event == XACT_EVENT_PRE_PREPARE)
	{
		rp_created_commit(rp_outgoing_count() > 0);
		if (rp_outgoing_count() > 0)
			rp_first_limits_commit();
		rp_keys_commit(rp_outgoing_count() > 0);
	}
	/*
	 * The server empties temporary tables after this callback, and their indexes can call
	 * functions. No code of a user may run after the checks below, so do that now.
	 */
	if (event == XACT_EVENT_PRE_COMMIT)
	{
		rp_on_commit_run();
		rp_raises_send(); /* it writes, so it precedes the checks, too */
		rp_backfill_before_commit();
		rp_own_closure_before_commit();
	}
	/* these write, too */
	rp_undeclared_xact_event(event);
	rp_local_objects_xact_event(event);
	rp_exemptions_xact_event(event);
	/* the server refuses this only after it has emptied them */
	if (event == XACT_EVENT_PRE_PREPARE && rp_xact_used_temporary())
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot PREPARE a transaction that has operated on temporary objects"));
	rp_subscription_xact_event(event); /* it can wait for the publisher */
	/* early: before a commit, it can wait for other nodes, and removes rows */
	rp_shell_xact_event(event);
	rp_early_commands_xact_event(event);
	rp_files_xact_event(event);
	/* in this order, a new session that is told of a leader also ends with it */
	if (event == XACT_EVENT_PRE_COMMIT)
		rp_leader_before_commit();
	rp_read_only_report_xact_event(event);
	rp_writable_xact_event(event);
	/* from here on, a change of the node's election state waits for this transaction */
	rp_leader_xact_event(event);
	rp_write_guard_xact_event(event);
	rp_closures_xact_event(event);
	rp_own_closure_xact_event(event);
	rp_precaution_xact_event(event);
	rp_backfill_xact_event(event);
	rp_sequences_xact_event(event);
	rp_led_xact_event(event);
	rp_delay_xact_event(event);
	/* these two count a schema change before the third leaves the turn */
	rp_publish_xact_event(event);
	rp_turns_xact_event(event);
	rp_schema_lock_xact_event(event);
	rp_drops_xact_event(event);
	rp_database_settings_xact_event(event);
	/* apply waits for this transaction from here on, so nothing may wait for apply */
	rp_deletes_xact_event(event);
	/* last: it ignores cancellations */
	rp_leader_xact_event_last(event);
	if (event == XACT_EVENT_PRE_COMMIT)
		rp_on_commit_skip();
}

static void
xact_event(XactEvent event, void *arg)
{
	if (event == XACT_EVENT_PRE_COMMIT && MyBgworkerEntry != NULL)
		rp_cron_pre_commit();
	if ((event == XACT_EVENT_PRE_COMMIT || event == XACT_EVENT_COMMIT) && rp_fast_path_commits())
	{
		/* it forgets what query_starts_fast() has noted */
		if (event == XACT_EVENT_COMMIT)
			rp_leader_xact_event_last(event);
		return;
	}
	rp_fast_path_leave();
	subjects_xact_event(event);
	if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT || event == XACT_EVENT_PREPARE)
		rp_fast_path_reset();
}

static void
subxact_event(SubXactEvent event, SubTransactionId self, SubTransactionId parent, void *arg)
{
	rp_precaution_subxact_event(event);
	rp_schema_lock_subxact_event(event, self);
	rp_drops_subxact_event(event, self, parent);
	rp_identity_overrides_subxact_event(event);
}

/*
 * Processes
 */

static void
client_authenticated(Port *port, int status)
{
	if (previous.authentication != NULL)
		previous.authentication(port, status);
	if (port->cmdline_options != NULL && strstr(port->cmdline_options, RP_SESSION_OPTIONS) != NULL)
		rp_transaction_timeout_disable();
	rp_probe_note_client();
	rp_read_only_report_begin();
}

static bool
is_role_of_partner(Oid role)
{
	return rp_partner_of_role(role) != NULL;
}

static void
emit_log(ErrorData *error)
{
	rp_probe_log_filter(error);
	rp_blockers_error_explain(error);
	if (previous.emit_log != NULL)
		previous.emit_log(error);
	rp_worker_log_note(error);
}

static void
shmem_request(void)
{
	if (previous.shmem_request != NULL)
		previous.shmem_request();
	rp_shmem_request();
}

static void
shmem_startup(void)
{
	if (previous.shmem_startup != NULL)
		previous.shmem_startup();
	rp_shmem_startup();
}

/* Put our function into a hook. Save the former one, or `standard` if there was none. */
#define INSTALL(hook, ours, saved, standard) \
	((saved) = (hook) != NULL ? (hook) : (standard), (hook) = (ours))

void
rp_hooks_install(void)
{
	INSTALL(ProcessUtility_hook, process_utility, previous.utility, standard_ProcessUtility);
	INSTALL(ExecutorStart_hook, executor_start, previous.start, standard_ExecutorStart);
	INSTALL(ExecutorRun_hook, executor_run, previous.run, standard_ExecutorRun);
	INSTALL(ExecutorFinish_hook, executor_finish, previous.finish, standard_ExecutorFinish);
	INSTALL(ExecutorEnd_hook, executor_end, previous.end, standard_ExecutorEnd);
	INSTALL(ExecutorCheckPerms_hook, executor_check_perms, previous.check_perms, NULL);
	INSTALL(planner_hook, plan, previous.planner, standard_planner);
	INSTALL(rp_plan_relation_hook, plan_relation, previous.plan_relation, NULL);
	INSTALL(set_rel_pathlist_hook, pathlist_set, previous.pathlist, NULL);
	INSTALL(object_access_hook, object_access, previous.object_access, NULL);
	INSTALL(needs_fmgr_hook, needs_fmgr, previous.needs_fmgr, NULL);
	INSTALL(fmgr_hook, fmgr_event, previous.fmgr, NULL);
	INSTALL(ClientAuthentication_hook, client_authenticated, previous.authentication, NULL);
	INSTALL(emit_log_hook, emit_log, previous.emit_log, NULL);
	INSTALL(shmem_request_hook, shmem_request, previous.shmem_request, NULL);
	INSTALL(shmem_startup_hook, shmem_startup, previous.shmem_startup, NULL);
	RegisterXactCallback(xact_event, NULL);
	RegisterSubXactCallback(subxact_event, NULL);
	rp_sent_row_check = rp_stored_row_check;
	rp_is_role_of_partner = is_role_of_partner;
}
