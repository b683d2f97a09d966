/*
 * publish.c
 *	  Sends the schema changes of this node to the others.
 *
 * Suppose that a client runs ALTER TABLE orders ADD COLUMN status text DEFAULT 'new':
 *
 *	  rp_publish_utility()	 classifies the statement (classify.c): other nodes may need it
 *	  command_begin()		 takes the schema lock (turn/lock.c)
 *	  locked_prepare()		 lets the writers of orders on other nodes wait (locked_tables.c)
 *	  statement_run()		 the server adds the column; touched.c records that orders was altered
 *	  command_send()		 finds that all nodes have orders, so the command must be sent
 *	  command_insert()		 refuses what other nodes could not repeat (refusals.c), and inserts
 *							 an entry with the text of the command into replp2p.schema_log
 *
 * The entry is a row of the client's transaction. Capture sends it in order with the other rows,
 * and run/receive.c runs the command on the other nodes. So if the transaction goes on to set
 * status = 'paid' in a row, every node has the column before it gets that UPDATE.
 *
 * A schema change looks at the catalogs only when it has the schema lock. So it sees all earlier
 * schema changes of the group, and no other schema change can run before its commit.
 *
 * The hook sees every utility statement exactly once, whether a client sends it alone or among
 * others in one string, or a function or DO block runs it. Statements that are part of another one,
 * such as the sequence of a serial column, are skipped, and so are those in the script of an
 * extension: only the outer statement is sent.
 *
 * These cases differ:
 *
 *	  CREATE TABLE AS		 A plain CREATE TABLE is sent before the statement runs (table_as.c).
 *	  event triggers		 may run further commands for an object that a command has just created.
 *							 So the outer command is sent before those further commands.
 *	  CONCURRENTLY			 It commits in between, and keeps only the turn (concurrently.c).
 *	  CLUSTER				 Only the flag of the index is sent (clustered.c).
 *	  temporary relations	 Most commands for them do not come here (local_commands.c).
 *	  extensions			 Their scripts also write to their tables, and run on each node. So
 *							 these rows are not sent.
 *
 * A transaction without schema changes costs one check of the kind of each utility statement.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "catalog/index.h"
#include "catalog/namespace.h"
#include "catalog/pg_proc.h"
#include "commands/extension.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "parser/analyze.h"
#include "replication/origin.h"
#include "storage/lmgr.h"
#include "tcop/utility.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "membership/write_refusal.h"
#include "node/local_node.h"
#include "node/shmem.h"
#include "node/subjects/schema_state.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "query/sql_command.h"
#include "rights/body_path.h"
#include "rights/calls.h"
#include "schema/abandoned.h"
#include "schema/bindings.h"
#include "schema/closure/drain.h"
#include "schema/closure/own_closure.h"
#include "schema/command.h"
#include "schema/exec_context.h"
#include "schema/exemptions.h"
#include "schema/late_rows/relax.h"
#include "schema/late_rows/rewrite.h"
#include "schema/late_rows/table_changes.h"
#include "schema/roles/all_nodes.h"
#include "schema/roles/dropped_roles.h"
#include "schema/roles/identities.h"
#include "schema/roles/named_roles.h"
#include "schema/roles/password.h"
#include "schema/roles/roles.h"
#include "schema/run/needed.h"
#include "schema/send/backfill.h"
#include "schema/send/bring_roles.h"
#include "schema/send/classify.h"
#include "schema/send/clustered.h"
#include "schema/send/concurrently.h"
#include "schema/send/early_commands.h"
#include "schema/send/effect.h"
#include "schema/send/if_exists.h"
#include "schema/send/key_index.h"
#include "schema/send/local_commands.h"
#include "schema/send/lock_statements.h"
#include "schema/send/locked_tables.h"
#include "schema/send/merge_limits.h"
#include "schema/send/outgoing.h"
#include "schema/send/partition_rules.h"
#include "schema/send/publish.h"
#include "schema/send/query_watch.h"
#include "schema/send/raises.h"
#include "schema/send/refusals.h"
#include "schema/send/reload.h"
#include "schema/send/table_as.h"
#include "schema/stored_settings.h"
#include "schema/touched.h"
#include "schema/turn/turn_owner.h"
#include "support/settings.h"
#include "support/texts.h"

static RpOutgoing *current = NULL;    /* the innermost command that is running */
static bool send_all = false;         /* the next command is sent whatever it is */
static bool changes_catalogs = false; /* the current transaction has run a schema change */

static void statement_publish(RpUtilityCall *call, RpNode *node);
static void cluster_publish(const RpUtilityCall *call, RpNode *node);
static void command_begin(RpOutgoing *command);
static void roles_begin(RpOutgoing *command);
static RpSchemaLockMode lock_mode_of(const RpOutgoing *command);
static void command_lock(RpOutgoing *command);
static void locked_prepare(RpUtilityCall *call, RpOutgoing *command);
static void view_reanalyze(RpUtilityCall *call, RpOutgoing *command);
static void command_end(RpOutgoing *command);
static void cluster_flag_publish(RpNode *node, Oid index);
static void choice_publish(RpNode *node, const RpKeyChoice *choice);
static void key_index_release(const RpUtilityCall *call, RpNode *node);
static void statement_run(const RpUtilityCall *call);
static void touched_begin(RpOutgoing *command);
static void session_user_check(const RpOutgoing *command);
static char *statement_text(const PlannedStmt *pstmt, const char *query);
static void command_publish(RpOutgoing *command);
static void outer_publish(RpOutgoing *command);
static void table_as_publish(RpOutgoing *command, const CreateTableAsStmt *create);

void
rp_publish_utility(RpUtilityCall *call)
{
	Node *statement = call->planned->utilityStmt;
	RpStatementClass class;

	changes_catalogs |=
		rp_command_kind(statement) != RP_COMMAND_OTHER || rp_command_table_as(statement) != NULL;
	/* these two lock tables, but do not pass command_lock() */
	if (IsA(statement, LockStmt) || IsA(statement, TruncateStmt))
		rp_lock_statement_close(statement, call->context == PROCESS_UTILITY_TOPLEVEL);
	if (IsA(statement, ReindexStmt) && rp_publish_is_on())
		rp_refuse_reindex((ReindexStmt *) statement);
	if (IsA(statement, ExplainStmt) && rp_command_explained(statement) != NULL &&
		rp_publish_is_on())
		rp_refuse_explained(rp_command_explained(statement));
	class = rp_statement_classify(call, send_all);
	if (class.route != RP_ROUTE_IGNORE && !send_all)
		rp_all_nodes_require(statement, class.route == RP_ROUTE_PUBLISH ? class.node : NULL);
	if (class.precedes_group)
		rp_early_command_note();
	switch (class.route)
	{
		case RP_ROUTE_IGNORE:
			statement_run(call);
			return;
		case RP_ROUTE_RUN:
			statement_run(call);
			break;
		case RP_ROUTE_RUN_WARNING:
			ereport(
				WARNING,
				errmsg("this command acts only on this server, because the node is not ready"),
				errhint(
					"A join can undo it. If it is meant for the group, run it on another node."));
			statement_run(call);
			break;
		case RP_ROUTE_CLUSTER:
			cluster_publish(call, class.node);
			break;
		case RP_ROUTE_PUBLISH:
			statement_publish(call, class.node);
			break;
	}
	if (class.precedes_group) /* CONCURRENTLY ends in another transaction */
		rp_early_command_note();
}

/* Run CLUSTER ... USING, and send by which index the table is clustered now. */
static void
cluster_publish(const RpUtilityCall *call, RpNode *node)
{
	List *candidates = rp_clustered_candidates(call->planned->utilityStmt);
	ListCell *cell;

	statement_run(call);
	foreach(cell, candidates)
		cluster_flag_publish(node, lfirst_oid(cell));
}

/* Run a statement, record what it touches, and send it if it has changed a replicated object. */
static void
statement_publish(RpUtilityCall *call, RpNode *node)
{
	RpOutgoing command = {.node = node, .is_requested = send_all};
	RpTouched *watched;
	Node *statement = call->planned->utilityStmt;
	const List *volatile unbuilt = NIL;

	key_index_release(call, node);
	/* an event trigger runs this command, which may need the objects of the outer command */
	if (current != NULL && !current->published && current->touched.objects != NIL)
		outer_publish(current);

	command.outer = current;
	command.statement = copyObject(statement); /* the server may change the original */
	command.text = statement_text(call->planned, call->query);
	command.location = Max(call->planned->stmt_location, 0);
	command.role = GetUserId();
	command.settings = rp_exec_context_settings(command.statement);
	command.stored_values = rp_stored_values(command.statement);
	command.is_no_op = !send_all && rp_if_exists_is_no_op(statement);
	command_begin(&command);
	if (command.lock == RP_OUTGOING_LOCKED)
		locked_prepare(call, &command);
	/* other nodes need the table before the rows that the statement inserts */
	if (!command.is_no_op && rp_command_table_as(statement) != NULL)
		table_as_publish(&command, rp_command_table_as(statement));
	if (command.lock == RP_OUTGOING_LOCKED && !rp_runs_concurrently(statement))
		unbuilt = rp_unbuilt_indexes();
	command.effect = rp_effect_begin();
	current = &command;
	/* the server reports ADD VALUE IF NOT EXISTS also if it has done nothing */
	watched = rp_touched_watch(
		command.is_no_op && IsA(command.statement, AlterEnumStmt) ? NULL : &command.touched);
	PG_TRY();
	{
		statement_run(call);
		Assert(current == &command);
	}
	PG_FINALLY();
	{
		current = command.outer;
		if (rp_runs_concurrently(command.statement))
			rp_schema_turn_keep(false);
		(void) rp_touched_watch(watched);
	}
	PG_END_TRY();
	rp_needed_check(unbuilt);
	command_end(&command);
}

/* Prepare to send a command. Its node, statement, text, role and settings must be set. */
static void
command_begin(RpOutgoing *command)
{
	Node *statement = command->statement;
	RpCommandKind kind = rp_command_kind(statement);

	command->kind = kind != RP_COMMAND_OTHER ? kind : RP_COMMAND_ORDERED;
	command->lock_mode = lock_mode_of(command);
	command->had_turn = rp_schema_has_turn();
	command->scope = rp_command_scope(command, send_all);
	switch (command->scope)
	{
		case RP_SCOPE_NOT_READY:
		case RP_SCOPE_LOCAL:
			/* a command for local objects must not depend on other nodes, so it takes no lock */
			break;
		case RP_SCOPE_GROUP:
			rp_write_require();
			session_user_check(command);
			if (command->kind != RP_COMMAND_REFRESH) /* it changes no definition */
				command_lock(command);
			break;
	}
	command->before = GetCurrentCommandId(false);
	command->privilege_level = rp_privilege_level(command->role);
	touched_begin(command);
	if (command->scope == RP_SCOPE_GROUP)
	{
		if (command->touched.permanent) /* CONCURRENTLY commits before command_send() */
			rp_refuse_predefined(command->role);
		rp_reset_settings_load(statement, command->role);
		rp_raises_send(); /* the command may alter a sequence whose setval() is not sent yet */
	}
	command->sent_before = rp_outgoing_count();
	roles_begin(command);
}

/*
 * Send the roles that a command about roles names, and that the group lacks (bring_roles.c). This
 * must precede the command, which changes these roles: after ALTER ROLE alice RENAME TO bob, the
 * name alice denotes no role.
 *
 * For other commands, command_insert() sends the roles. But a command with CONCURRENTLY has
 * committed by then, and an error would not undo it. So its roles are checked here.
 */
static void
roles_begin(RpOutgoing *command)
{
	bool is_for_group =
		command->lock == RP_OUTGOING_LOCKED && (send_all || command->touched.permanent);

	if (is_for_group && rp_runs_concurrently(command->statement))
		rp_roles_bring_check(command);
	if (!is_for_group || !rp_command_is_about_roles(command->statement))
		return;
	rp_dropped_role_free_name(rp_command_new_role_name(command->statement));
	rp_roles_bring(command);
	command->roles = rp_identities_of(command->statement, command->role);
}

/*
 * Two transactions that share the lock would deadlock if both needed it exclusively afterwards. A
 * unique index can become the replica identity of its table (key_index.c).
 */
static RpSchemaLockMode
lock_mode_of(const RpOutgoing *command)
{
	const IndexStmt *index = (const IndexStmt *) command->statement;

	if (command->kind == RP_COMMAND_LIST)
		return RP_SCHEMA_LIST;
	return IsA(index, IndexStmt) && !IsTransactionBlock() && (!index->unique || index->concurrent)
			   ? RP_SCHEMA_INDEX
			   : RP_SCHEMA_ALL;
}

/*
 * Take the schema lock, or raise an ERROR if the node does not get the turn in time.
 *
 * Some commands often change nothing, such as a GRANT of a privilege that the role has already.
 * After the timeout, these run without the lock. If one does change a replicated object,
 * command_insert() raises the ERROR.
 */
static void
command_lock(RpOutgoing *command)
{
	rp_drain_before_command();
	if (rp_schema_lock_try(command->node, command->lock_mode))
		command->lock = RP_OUTGOING_LOCKED;
	else if (rp_may_change_nothing(command->statement))
		command->lock = RP_OUTGOING_TIMED_OUT;
	else
		rp_turn_refuse(command->node);
	/* during the wait, another session may have created or dropped the object */
	command->is_no_op = !send_all && rp_if_exists_is_no_op(command->statement);
}

/* Do what some types of statements need between taking the schema lock and running. */
static void
locked_prepare(RpUtilityCall *call, RpOutgoing *command)
{
	Node *statement = call->planned->utilityStmt;

	if (IsA(statement, CreateTableAsStmt) && rp_command_table_as(statement) == NULL)
		view_reanalyze(call, command);
	if (rp_runs_concurrently(statement))
		rp_concurrently_begin(command);
	if (IsA(statement, AlterTableStmt))
		rp_table_reload_prepare(command);
	/* a strict closure also serves as a precaution, and no table may be locked before either */
	rp_locked_tables_close(command,
						   call->context == PROCESS_UTILITY_TOPLEVEL && !IsTransactionBlock());
	if (IsA(statement, AlterTableStmt))
		rp_concurrently_drop_abandoned(command);
}

/*
 * Analyze CREATE MATERIALIZED VIEW again. The server has resolved the names in the query before we
 * had the schema lock, and they may denote other objects now.
 */
static void
view_reanalyze(RpUtilityCall *call, RpOutgoing *command)
{
	Query *query =
		parse_analyze_fixedparams(rp_command_parse(command->text), command->text, NULL, 0, NULL);

	call->planned = copyObject(call->planned);
	call->planned->utilityStmt = query->utilityStmt;
	call->planned->stmt_location = call->planned->stmt_len = 0;
	call->query = command->text;
	command->statement = copyObject(query->utilityStmt);
}

/* ERROR if the entry that outer_publish() has written does not match what the command has done. */
static void
outer_check(RpOutgoing *command)
{
	rp_touched_finish(&command->touched);
	if (command->touched.naccesses > command->sent_at && command->touched.permanent)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg(
					"cannot replicate a command whose code changes the schema in the middle of it"),
				errhint("Run the inner command separately, or in a trigger on ddl_command_end."));
	if (TransactionIdIsValid(command->sent_in) && TransactionIdDidAbort(command->sent_in))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate a command whose code has rolled back a schema change"),
				errhint("In its functions and event triggers, use IF EXISTS or IF NOT EXISTS "
						"instead of an EXCEPTION clause."));
}

/* Send a command that has succeeded. Release the schema lock if nothing was sent or closed. */
static void
command_end(RpOutgoing *command)
{
	/* the command was sent while it was running */
	if (command->sent_at > 0)
		outer_check(command);
	if (rp_command_table_as(command->statement) != NULL)
		rp_table_as_check(command->table_schema, command->touched.relations);
	if (!command->published)
		command_publish(command);
	if (command->lock == RP_OUTGOING_LOCKED && rp_outgoing_count() == command->sent_before &&
		rp_own_closure_owner() == 0)
		rp_schema_unlock(command->lock_mode, command->had_turn);
}

/* After CLUSTER, send the flag indisclustered of an index, if the command has set it. */
static void
cluster_flag_publish(RpNode *node, Oid index)
{
	RpOutgoing command = {.node = node, .text = rp_clustered_command(index)};
	RpTouched *watched;

	if (command.text == NULL)
		return;
	command.statement = rp_command_parse(command.text)->stmt;
	command.role = rp_clustered_author(index);
	command.settings = rp_texts_array(NIL); /* the caller's must not reach the owner's code */
	command_begin(&command);
	watched = rp_touched_watch(&command.touched);
	rp_touched_access(OAT_POST_ALTER, RelationRelationId, IndexGetRelation(index, false), 0, NULL);
	(void) rp_touched_watch(watched);
	command_end(&command);
}

/* Set a replica identity, and send the command for it. */
static void
choice_publish(RpNode *node, const RpKeyChoice *choice)
{
	RpOutgoing command = {.node = node,
						  .text = rp_key_choice_command(choice),
						  .role = choice->role};

	command.statement = rp_command_parse(command.text)->stmt;
	command.settings = rp_texts_array(NIL);
	command_begin(&command);
	rp_key_choice_set(choice);
	command_end(&command);
}

/* Commit in the middle of a command with CONCURRENTLY. */
static void
transaction_restart(void)
{
	PopActiveSnapshot();
	CommitTransactionCommand();
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
}

/*
 * Before DROP INDEX CONCURRENTLY of a replica identity, give the table another identity, and
 * commit. This needs an exclusive lock on the table. So first wait for long transactions as the
 * command does, without blocking other sessions.
 */
static void
key_index_release(const RpUtilityCall *call, RpNode *node)
{
	MemoryContext portal = CurrentMemoryContext;
	const RpKeyChoice *choice = rp_node_sends_commands(node) ? rp_key_choice_before(call) : NULL;
	LOCKTAG tag;

	if (choice == NULL)
		return;
	rp_write_require();
	SET_LOCKTAG_RELATION(tag, MyDatabaseId, choice->table);
	transaction_restart(); /* wait without a lock on the table */
	WaitForLockers(tag, AccessExclusiveLock, false);
	rp_schema_lock(node, RP_SCHEMA_ALL);
	AcceptInvalidationMessages();
	/* the indexes of the table may have changed during the waits */
	if ((choice = rp_key_choice_before(call)) != NULL)
		choice_publish(node, choice);
	transaction_restart();
	MemoryContextSwitchTo(portal);
}

/* Run the remaining steps of the hook, the last of which executes the statement. */
static void
statement_run(const RpUtilityCall *call)
{
	bool is_for_group = current != NULL && current->scope == RP_SCOPE_GROUP;

	rp_query_watch_run(call, is_for_group ? &current->has_written : NULL);
}

/* Record the objects that the statement names, before it can rename or drop them. */
static void
touched_begin(RpOutgoing *command)
{
	bool is_about_roles = rp_command_is_about_roles(command->statement);

	AcceptInvalidationMessages(); /* a lookup without a lock could use stale caches */
	rp_touched_begin(&command->touched,
					 command->is_no_op || is_about_roles ? NULL : command->statement);
	if (is_about_roles)
		rp_roles_touch(&command->touched, command->statement, send_all);
	/* touched.c takes each database for an object of this server */
	if (IsA(command->statement, ReassignOwnedStmt) && rp_replicate_roles)
		command->touched.permanent |= rp_roles_owned_include(command->statement, MyDatabaseId);
}

bool
rp_publish_is_on(void)
{
	return rp_shared != NULL && !rp_in_worker && rp_replicate_ddl &&
		   rp_node_sends_commands(rp_node_current()) && rp_local_node_exists();
}

/*
 * ERROR if SESSION_USER differs from the role of the command, which is the only role that other
 * nodes are told.
 */
static void
session_user_check(const RpOutgoing *command)
{
	if (command->role != GetSessionUserId() && rp_command_session_users(command->statement) != NIL)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate SESSION_USER after SET ROLE"),
				errhint("Write the name of the role."));
}

/* Return the text of a statement, without the others in the same string. */
static char *
statement_text(const PlannedStmt *pstmt, const char *query)
{
	int start = Max(pstmt->stmt_location, 0);
	int length = pstmt->stmt_len > 0 ? pstmt->stmt_len : (int) strlen(query + start);

	return pnstrdup(query + start, length);
}

/*
 * Adjust the replica identities after a command that was sent. After CREATE UNIQUE INDEX
 * CONCURRENTLY, the adjustment has a transaction of its own. Other nodes can then commit the index
 * first, and build it without blocking writers.
 */
static void
key_indexes_follow(const RpOutgoing *command, bool has_committed)
{
	const IndexStmt *index = (const IndexStmt *) command->statement;
	List *relations = command->touched.relations;
	ListCell *cell;

	if (has_committed && IsA(index, IndexStmt) && index->unique)
	{
		MemoryContextSwitchTo(PortalContext);
		relations = list_copy(relations);
		transaction_restart();
	}
	foreach(cell, rp_key_choices_after(command->statement, relations))
		choice_publish(command->node, lfirst(cell));
}

/* Give new partitions their rules, which need their keys. Then check all merges. */
static void
rules_follow(const RpOutgoing *command)
{
	if ((command->touched.inheriting == NIL && !IsA(command->statement, AlterTableStmt) &&
		 !IsA(command->statement, AlterDomainStmt)) ||
		!rp_catalog_has_row("table_handlers"))
		return;
	rp_partition_rules_follow(command);
	rp_merge_limits_refuse(command->before);
}

/*
 * Return whether a command has found other objects than command_begin() did. For example, DROP
 * TABLE IF EXISTS orders took no schema lock because there was no such table, and then another
 * session created one. Such a command cannot be sent: touched.c may have missed what it did.
 */
static bool
was_overtaken(const RpOutgoing *command)
{
	const RpTouched *touched = &command->touched;

	if (command->is_no_op)
		return touched->permanent || touched->parts || !rp_if_exists_is_no_op(command->statement);
	return command->scope != RP_SCOPE_GROUP && !touched->permanent &&
		   rp_names_replicated_relation(command->statement);
}

/* Check a command that has changed a replicated object, and insert its entry. */
static void
command_insert(RpOutgoing *command)
{
	RpTouched *touched = &command->touched;

	switch (command->lock)
	{
		case RP_OUTGOING_TIMED_OUT:
			rp_turn_refuse(command->node);
			break;
		case RP_OUTGOING_UNLOCKED:
			/* a command for a local object can reach others, for example by CASCADE */
			if (command->kind != RP_COMMAND_REFRESH)
				rp_schema_lock(command->node, command->lock_mode);
			break;
		case RP_OUTGOING_LOCKED:
			break;
	}
	/* other nodes find the relation of such a command as they find that of a row */
	if (command->kind != RP_COMMAND_ORDERED)
		command->relation = linitial_oid(touched->relations);
	rp_refuse_predefined(command->role);
	rp_effect_check_grantor(&command->effect, command->statement, touched);
	rp_refuse_command(command->statement, touched, command->before);
	rp_table_reload_choose(command);
	rp_relax_end(command->statement, touched);
	command->verifier = rp_password_take(command->statement, &command->text, command->location);
	rp_exec_context_check_text(command->settings, command->text, command->statement);
	/* roles_begin() has sent the roles of a command about roles */
	if (rp_command_is_about_roles(command->statement))
		rp_new_role_check(command, send_all);
	else if (command->kind == RP_COMMAND_ORDERED)
		rp_roles_bring(command);
	rp_outgoing_insert(command, command->text, send_all);
	rp_backfill_expect(command);
}

/* Decide by what a command has touched whether other nodes need it, and if so, insert its entry. */
static void
command_send(RpOutgoing *command)
{
	RpTouched *touched = &command->touched;
	bool has_committed = !ActiveSnapshotSet(); /* after CONCURRENTLY */
	bool has_no_effect;
	bool is_for_group;

	if (has_committed)
		PushActiveSnapshot(GetTransactionSnapshot());
	command->published = true;
	/* first, because our own writes would count as an effect of the command */
	has_no_effect = rp_effect_is_none(&command->effect, command->statement, touched);
	if (IsA(command->statement, AlterTableStmt) && command->lock == RP_OUTGOING_LOCKED)
		rp_abandoned_checks_drop();
	if (has_committed)
		rp_concurrently_end(command);
	/* OR REPLACE keeps the owner, so other nodes must check that they have the same one */
	if (IsA(command->statement, CreateFunctionStmt) || IsA(command->statement, ViewStmt))
		command->owner = rp_touched_owner(touched);
	command->bindings =
		rp_bindings_find(command->statement, command->text, touched, command->before);
	rp_touched_finish(touched);
	if (!has_no_effect && was_overtaken(command) && rp_command_has_receivers(command))
	{
		rp_command_ready_require(command); /* otherwise the hint would be wrong */
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("another session has changed the schema at the same time"),
				errhint("Run the command again."));
	}
	is_for_group = send_all || (touched->permanent && !has_no_effect);
	if (is_for_group)
		rp_roles_follow(command->statement);
	if (is_for_group && rp_command_has_receivers(command))
	{
		rp_command_ready_require(command);
		command_insert(command);
		command->lock = RP_OUTGOING_UNLOCKED; /* the transaction keeps the lock until it ends */
		key_indexes_follow(command, has_committed);
		rules_follow(command);
	}
	if (is_for_group && IsA(command->statement, AlterTableStmt))
		rp_exemptions_follow((AlterTableStmt *) command->statement, touched->relations);
	if (has_committed)
		PopActiveSnapshot();
}

/* Send a command that has succeeded, unless it has touched only what belongs to this node. */
static void
command_publish(RpOutgoing *command)
{
	RpTouched *watched = rp_touched_watch(NULL);

	/* code of the outer command can catch an error */
	PG_TRY();
	{
		command_send(command);
	}
	PG_FINALLY();
	{
		(void) rp_touched_watch(watched);
	}
	PG_END_TRY();
}

/*
 * Send a command that is still running. An EXCEPTION clause in its event trigger or function can
 * roll the entry back, so note the subtransaction for outer_check().
 */
static void
outer_publish(RpOutgoing *command)
{
	int before = rp_outgoing_count();

	command->sent_in = GetCurrentTransactionId();
	command->sent_at = command->touched.naccesses;
	command_publish(command);
	if (rp_outgoing_count() == before)
		command->sent_in = InvalidTransactionId;
}

/* Send CREATE TABLE AS as a plain CREATE TABLE, before its rows. */
static void
table_as_publish(RpOutgoing *command, const CreateTableAsStmt *create)
{
	command->published = true;
	/* in a read-only transaction, the server refuses the command itself */
	command->table_schema = XactReadOnly ? InvalidOid : rp_table_as_schema(create);
	if (!OidIsValid(command->table_schema) || !rp_command_has_receivers(command))
		return;
	rp_command_ready_require(command);
	rp_refuse_predefined(command->role);
	rp_roles_bring(command);
	rp_outgoing_insert(command, rp_table_as_command(create), send_all);
}

/*
 * A schema change cannot be prepared. A prepared transaction keeps its locks across a restart and
 * ends in another session, and every node would wait for it until then.
 */
void
rp_publish_xact_event(XactEvent event)
{
	RpNode *node = rp_outgoing_count() > 0 || changes_catalogs ? rp_node_current() : NULL;

	if (event == XACT_EVENT_PRE_COMMIT && current != NULL)
		rp_concurrently_commits(current);
	if (event == XACT_EVENT_PRE_PREPARE && rp_outgoing_count() > 0)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot PREPARE a transaction that has changed the schema"),
				errhint("Use COMMIT, or change the schema in a transaction of its own."));
	if (event == XACT_EVENT_COMMIT && rp_outgoing_count() > 0 && node != NULL)
	{
		pg_atomic_fetch_add_u64(&node->schema->schema_changes, 1);
		/* apply stores the seq of the change, which a joining node needs */
		rp_worker_wake(node, RP_WORKER_APPLY);
	}
	if (event == XACT_EVENT_COMMIT && node != NULL)
		pg_atomic_fetch_add_u64(&node->schema->catalog_changes, 1);
	if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT || event == XACT_EVENT_PREPARE)
	{
		rp_outgoing_reset();
		rp_raises_reset();
		changes_catalogs = false;
	}
}

bool
rp_publish_forbids_inlining(Oid function)
{
	return current != NULL && current->scope == RP_SCOPE_GROUP &&
		   (IsA(current->statement, IndexStmt) || IsA(current->statement, CreateStmt) ||
			IsA(current->statement, AlterTableStmt)) &&
		   func_volatile(function) != PROVOLATILE_IMMUTABLE &&
		   (OidIsValid(rp_function_ordinary_owner(function)) || rp_body_path(function) != NULL);
}

bool
rp_publish_is_idle(void)
{
	return current == NULL && !send_all && !creating_extension && !rp_in_worker;
}

bool
rp_publish_current(RpTableCommand *command)
{
	if (current != NULL)
		*command = (RpTableCommand) {current->statement, current->role, current->settings,
									 current->before};
	return current != NULL;
}

const char *
rp_publish_filled_table(void)
{
	const RangeVar *name;

	if (current == NULL || !OidIsValid(current->table_schema))
		return NULL;
	name = rp_command_table_as(current->statement)->into->rel;
	return name->relpersistence == RELPERSISTENCE_PERMANENT ? name->relname : NULL;
}

void
rp_publish_command(const char *text)
{
	send_all = true;
	PG_TRY();
	{
		rp_sql_command_run(text);
	}
	PG_FINALLY();
	{
		send_all = false;
	}
	PG_END_TRY();
}
