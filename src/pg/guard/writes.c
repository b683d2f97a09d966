/*
 * writes.c
 *	  Refuses writes to replicated tables when they could not be replicated.
 *
 * Three kinds of writers are checked. For a replicated table orders and an excluded table audit:
 *
 *	  writer									INSERT INTO orders	INSERT INTO audit
 *	  a client, while the node refuses writes	ERROR				allowed
 *	  a user's code in a worker					ERROR				see worker_table_check()
 *	  a user's code in the session of a peer	ERROR				ERROR
 *
 * A node refuses writes while it joins, for example (membership/write_refusal.h). Code in a worker
 * is a trigger that apply fires, for example. What it wrote to orders would reach no other node.
 * Code in the session of a peer is a function that a read of another node calls.
 *
 * A client is checked when a statement starts, and again before the commit. The node may have lost
 * its state in between, and subscriptions and other extensions write without statements.
 *
 * Only superusers may write to the tables of the extension, and our own code runs as one
 * (query/catalog.h). Privileges cannot enforce that, because pg_write_all_data may write to every
 * table.
 */
#include "postgres.h"

#include "access/relation.h"
#include "catalog/heap.h"
#include "catalog/namespace.h"
#include "catalog/partition.h"
#include "catalog/pg_inherits.h"
#include "commands/trigger.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "parser/parsetree.h"
#include "replication/origin.h"
#include "rewrite/rewriteDefine.h"
#include "storage/lock.h"
#include "tcop/utility.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "guard/output_settings.h"
#include "guard/speculation.h"
#include "guard/writes.h"
#include "join/schema/guard.h"
#include "leader/statement.h"
#include "membership/discard.h"
#include "membership/write_refusal.h"
#include "node/local_node.h"
#include "node/workers/worker.h"
#include "placement/shell.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "rights/actor.h"
#include "rights/calls.h"
#include "schema/command.h"
#include "schema/send/clustered.h"
#include "server/compat_origins.h"
#include "support/settings.h"
#include "tables/excluded.h"
#include "tables/replicated.h"
#include "tables/writable_label.h"

/* The node has accepted writes when a statement of this transaction began to write. */
static bool was_accepted = false;

/* Return whether this process serves a client, and the node refuses its writes now, or may do so.
 */
static bool
client_is_refused(void)
{
	bool is_refused = !rp_in_worker && rp_write_refusal_now() != NULL;

	was_accepted |= !is_refused;
	return is_refused || rp_writer_must_wait();
}

void
rp_own_table_check(Oid relid)
{
	Oid schema = !superuser() && OidIsValid(relid) ? get_rel_namespace(relid) : InvalidOid;

	if (OidIsValid(schema) &&
		(schema == rp_schema_oid() || schema == get_namespace_oid(RP_FEEDS_SCHEMA, true)))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("permission denied for table %s", get_rel_name(relid)),
				errdetail("Only superusers can write to the tables of replp2p."));
}

/* Return whether a relation has a trigger, foreign key or rule that a worker does not fire. */
static bool
has_origin_code(Oid relid)
{
	Relation rel = relation_open(relid, AccessShareLock);
	bool found = false;

	for (int i = 0; rel->trigdesc != NULL && i < rel->trigdesc->numtriggers; i++)
		found |= rel->trigdesc->triggers[i].tgenabled == TRIGGER_FIRES_ON_ORIGIN;
	for (int i = 0; rel->rd_rules != NULL && i < rel->rd_rules->numLocks; i++)
		found |= rel->rd_rules->rules[i]->event != CMD_SELECT &&
				 rel->rd_rules->rules[i]->enabled == RULE_FIRES_ON_ORIGIN;
	relation_close(rel, AccessShareLock);
	return found;
}

/*
 * Check a write by a user's code in a worker, to a relation that is not replicated. A worker fires
 * no ordinary triggers, foreign keys and rules. So if the relation has some, the code needs the
 * rights of the relation's owner, who could disable them anyway.
 */
static void
bypass_check(Oid relid)
{
	Oid role = rp_owner_running();

	/* a join relies on empty tables, and has created no triggers yet (join/schema/schema.c) */
	if (OidIsValid(role) && rp_join_forbids_writes())
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("code of a table cannot write to \"%s\" while a join creates the schema",
					   get_rel_name(relid)),
				errhint("Change the function at the sponsor. The join then continues."));
	if (OidIsValid(role) && !has_privs_of_role(role, rp_table_owner(relid)) &&
		has_origin_code(relid))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("code that runs for a change of another node cannot write to \"%s\"",
					   get_rel_name(relid)),
				errdetail(
					"It belongs to another role, and its triggers, foreign keys or rules would "
					"not fire."),
				errhint("Enable these by ALTER TABLE ... ENABLE ALWAYS, or give the code and the "
						"table one owner."));
}

/* After DROP EXTENSION nothing is checked, although shared memory has the node until the commit. */
static bool
is_checked(Oid relid)
{
	return OidIsValid(relid) && OidIsValid(rp_schema_oid());
}

static bool
is_replicated(Oid relid)
{
	return rp_table_refusal(relid, rp_never_replicated_reason) == NULL &&
		   !rp_table_is_excluded(relid);
}

/* Check a write by a user's code in a worker. */
static void
worker_table_check(Oid relid)
{
	if (!is_checked(relid))
		return;
	if (is_replicated(relid))
		ereport(
			ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("code that runs for a change of another node cannot write to replicated table "
				   "\"%s\"",
				   get_rel_name(relid)),
			errdetail("The other nodes would not get what it writes."),
			errhint("Let a trigger at the origin write it, or exclude the table by "
					"replp2p.exclude_table() on all nodes."));
	bypass_check(relid);
}

/* Check a write by a client that may have to be refused. */
static void
client_table_check(Oid relid)
{
	const RpWriteRefusal *refusal;

	if (!is_checked(relid) || !is_replicated(relid) || rp_is_discarding())
		return;
	/* this waits for a node that is just starting, so the reason may be gone afterwards */
	refusal = rp_write_refusal();
	if (refusal == NULL || (refusal->is_follower && rp_is_writable_anywhere(relid)))
		return;
	/*
	 * Our own replicated tables, such as replp2p.membership, stay writable as long as their rows
	 * reach the group. So the functions that change the group still work.
	 */
	if ((refusal->is_cut_off || rp_table_refusal(relid, rp_system_relation_reason) == NULL) &&
		!rp_discard_instead())
		rp_write_refuse(refusal);
}

/* Check a write to one table, by a refused client or by a user's code in a worker. */
static void
table_check(Oid relid)
{
	if (rp_in_worker)
		worker_table_check(relid);
	else
		client_table_check(relid);
}

/* Call table_check() for a table and its partitions, to which its rows go. */
static void
tree_check(Oid relid)
{
	List *tables = get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE
					   ? find_all_inheritors(relid, NoLock, NULL)
					   : list_make1_oid(relid);
	ListCell *cell;

	foreach(cell, tables)
		table_check(lfirst_oid(cell));
}

List *
rp_truncated_tables(const TruncateStmt *truncate)
{
	List *tables = NIL;
	List *more;
	ListCell *cell;

	foreach(cell, truncate->relations)
	{
		const RangeVar *name = lfirst(cell);
		Oid relid = RangeVarGetRelid(name, NoLock, true);

		if (OidIsValid(relid))
			tables =
				list_concat_unique_oid(tables, name->inh ? find_all_inheritors(relid, NoLock, NULL)
														 : list_make1_oid(relid));
	}
	while (truncate->behavior == DROP_CASCADE && (more = heap_truncate_find_FKs(tables)) != NIL)
		tables = list_concat(tables, more);
	return tables;
}

/* ERROR if a client writes to a table that is set aside, or to a table with such a partition. */
static void
aside_check(Oid relid)
{
	RpNode *node = rp_shared == NULL || rp_in_worker ? NULL : rp_node_current();
	ListCell *cell;

	if (node == NULL || pg_atomic_read_u32(&node->aside_tables) == 0 || !OidIsValid(relid))
		return;
	foreach(cell, find_all_inheritors(relid, NoLock, NULL))
	{
		if (!rp_is_shell(lfirst_oid(cell)) && rp_table_aside(lfirst_oid(cell)) != RP_NOT_ASIDE)
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("table \"%s\" is read-only on this node, because it was set aside",
						   get_rel_name(lfirst_oid(cell))),
					errdetail("It lacks changes of other nodes."),
					errhint("Use another node, or call replp2p.sync_table() for this table."));
	}
}

/* The checks that do not depend on the state of the node. */
static void
target_check(Oid relid, bool stores_rows)
{
	rp_own_table_check(relid);
	aside_check(relid);
	rp_speculation_check(relid);
	if (stores_rows)
		rp_output_settings_check(relid);
}

/*
 * ERROR if a query locks rows of a table to which the client cannot write, in two cases:
 *
 *	  - The group has a leader. A row lock on another node would not block the leader's writers.
 *	  - The node joins, and does not know yet whether there is a leader. A join also replaces rows,
 *		and a query that has waited for their lock would miss them.
 */
static void
row_locks_check(const PlannedStmt *planned)
{
	RpNode *node = rp_client_node();
	bool is_guarded = node != NULL && (rp_election(node).state != P2P_ELECTION_FREE ||
									   ((volatile RpNode *) node)->status == RP_NODE_JOINING);
	const ListCell *cell;

	if (!is_guarded || rp_write_refusal_now() == NULL)
		return;
	foreach(cell, planned->rowMarks)
	{
		const PlanRowMark *mark = lfirst(cell);

		if (RowMarkRequiresRowShareLock(mark->markType))
			client_table_check(rt_fetch(mark->rti, planned->rtable)->relid);
	}
}

/*
 * ERROR if code of a table runs `command` in the session of a peer. Our own statements on our
 * catalog are allowed there.
 */
static void
peer_code_check(Node *command)
{
	if (rp_session_is_of_peer() && rp_code_caller() == RP_CALLED_FOR_TABLE &&
		!rp_owner_is_catalog())
		ereport(ERROR, errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
				errmsg("code that is called for a read of another node cannot run %s",
					   CreateCommandName(command)),
				errhint("Remove the command from the functions that the table uses."));
}

/* Return whether a command can change tables only through further commands. */
static bool
only_reads(const Node *statement)
{
	return IsA(statement, DoStmt) || IsA(statement, CallStmt) || IsA(statement, VariableSetStmt) ||
		   IsA(statement, VariableShowStmt);
}

void
rp_write_guard_started(QueryDesc *query, int eflags)
{
	bool is_refused;
	ListCell *cell;

	if (query->plannedstmt->rowMarks != NIL && (eflags & EXEC_FLAG_EXPLAIN_ONLY) == 0)
	{
		peer_code_check((Node *) query->plannedstmt);
		row_locks_check(query->plannedstmt);
	}
	if (query->estate->es_opened_result_relations == NIL || (eflags & EXEC_FLAG_EXPLAIN_ONLY) != 0)
		return;
	peer_code_check((Node *) query->plannedstmt);
	foreach(cell, query->estate->es_opened_result_relations)
		target_check(RelationGetRelid(((ResultRelInfo *) lfirst(cell))->ri_RelationDesc),
					 query->operation != CMD_DELETE || query->plannedstmt->hasModifyingCTE);
	is_refused = client_is_refused();
	if (!is_refused && !rp_in_worker)
		return;
	foreach(cell, query->estate->es_opened_result_relations)
	{
		Oid relid = RelationGetRelid(((ResultRelInfo *) lfirst(cell))->ri_RelationDesc);

		/* the worker's own statements may write to replicated tables */
		if (is_refused || rp_is_users_statement(query->sourceText, relid))
			tree_check(relid);
	}
	/*
	 * A worker fires no ordinary rules. So a write to a view can bypass a rule of the view, and go
	 * to its table. The view is no result relation then, and appears only in the range table.
	 */
	foreach(cell, rp_in_worker ? query->plannedstmt->rtable : NIL)
	{
		const RangeTblEntry *entry = lfirst(cell);

		if (entry->relkind == RELKIND_VIEW && entry->rellockmode == RowExclusiveLock &&
			rp_is_users_statement(query->sourceText, entry->relid))
			bypass_check(entry->relid);
	}
}

void
rp_write_guard_utility(RpUtilityCall *call)
{
	Node *statement = call->planned->utilityStmt;

	if (!only_reads(statement))
	{
		peer_code_check(statement);
		rp_speculation_check(InvalidOid);
	}
	if (rp_in_worker && rp_ordinary_code_is_running() &&
		(rp_command_changes_schema(statement) || rp_clustered_by(statement)))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("code that runs for a change of another node cannot change the schema"),
				errdetail("The other nodes would not get this command."),
				errhint("Run the command in a client's session."));
	rp_utility_continue(call);
}

void
rp_write_guard_copy_utility(RpUtilityCall *call)
{
	const CopyStmt *copy = castNode(CopyStmt, call->planned->utilityStmt);
	bool is_refused = client_is_refused();
	Oid relid = RangeVarGetRelid(copy->relation, NoLock, true);
	bool must_check = is_refused || (rp_in_worker && rp_is_users_statement(call->query, relid));

	target_check(relid, true);
	if (must_check)
		tree_check(relid);
	rp_utility_continue(call);
}

void
rp_write_guard_truncate_utility(RpUtilityCall *call)
{
	TruncateStmt *truncate = castNode(TruncateStmt, call->planned->utilityStmt);
	bool is_refused = client_is_refused();
	Oid first = RangeVarGetRelid(linitial_node(RangeVar, truncate->relations), NoLock, true);
	bool must_check = is_refused || (rp_in_worker && rp_is_users_statement(call->query, first));
	ListCell *cell;

	foreach(cell, rp_truncated_tables(truncate))
	{
		target_check(lfirst_oid(cell), false);
		if (must_check)
			table_check(lfirst_oid(cell));
	}
	rp_utility_continue(call);
}

void
rp_trigger_guard_utility(RpUtilityCall *call)
{
	if (!superuser() && OidIsValid(rp_schema_oid()))
	{
		/* the server must find the table that is checked here */
		call->planned = copyObject(call->planned);
		rp_own_table_check(
			rp_name_qualify(castNode(CreateTrigStmt, call->planned->utilityStmt)->relation));
	}
	rp_utility_continue(call);
}

List *
rp_written_tables(void)
{
	List *tables = NIL;
	const LockData *locks = GetLockStatusData();
	/* a subscription also truncates without a statement */
	LOCKMASK writes =
		LOCKBIT_ON(RowExclusiveLock) |
		(replorigin_session_origin != InvalidRepOriginId ? LOCKBIT_ON(AccessExclusiveLock) : 0);

	for (int i = 0; i < locks->nelements; i++)
	{
		const LockInstanceData *lock = &locks->locks[i];
		Oid relid = lock->locktag.locktag_field2;

		if (lock->pid == MyProcPid && lock->locktag.locktag_type == LOCKTAG_RELATION &&
			(lock->holdMask & writes) != 0 && relid >= FirstNormalObjectId &&
			get_rel_relkind(relid) == RELKIND_RELATION)
			tables = lappend_oid(tables, relid);
	}
	return tables;
}

bool
rp_writes_reach_group(void)
{
	const RpWriteRefusal *refusal = rp_write_refusal();
	RpNode *node = rp_node_current();
	RpNodeStatus status = node != NULL ? rp_node_status(node) : RP_NODE_NONE;

	return (status == RP_NODE_ACTIVE || status == RP_NODE_LEAVING) &&
		   (refusal == NULL || (was_accepted && !refusal->is_cut_off));
}

void
rp_write_guard_xact_event(XactEvent event)
{
	bool had_been_accepted = was_accepted;
	const RpWriteRefusal *refusal;
	const ListCell *cell;

	was_accepted = false;
	if ((event != XACT_EVENT_PRE_COMMIT && event != XACT_EVENT_PRE_PREPARE) || rp_in_worker ||
		!OidIsValid(MyDatabaseId) || !TransactionIdIsValid(GetTopTransactionIdIfAny()))
		return;
	refusal = rp_write_refusal_now();
	/* a transaction whose writes were accepted may commit, as long as they reach the group */
	if (refusal == NULL ? !rp_writer_must_wait() : had_been_accepted && !refusal->is_cut_off)
		return;
	foreach(cell, rp_written_tables())
	{
		/* a lock on one of our tables can come from our own functions, and is no write of a user */
		if (get_rel_namespace(lfirst_oid(cell)) != rp_schema_oid())
			table_check(lfirst_oid(cell));
	}
}
