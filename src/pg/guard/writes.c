/*
 * writes.c
 *	  Refuses writes to replicated tables when they could not be replicated.
 *
 *	  clients	on a node that does not accept writes (membership/write_refusal.h)
 *	  triggers	and other code of users that runs in a worker. What it writes would reach no other
 *				node, or bypass triggers and foreign keys
 *	  reads		of other nodes can call functions of users. These may change no table at all
 *
 * A client is checked when a statement starts, and again before the commit. The node may have lost
 * its state in between, and subscriptions and other extensions write without statements.
 *
 * Tables that are not replicated can be written to. A worker fires no ordinary triggers and rules,
 * so code there needs the owner's rights for a table that has some.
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
#include "guard/writes.h"
#include "join/schema/guard.h"
#include "leader/statement.h"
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

static bool has_passed = false; /* a statement of this transaction was allowed to write */

/* Return why this client cannot write to replicated tables now, or NULL. */
static const RpWriteRefusal *
client_refusal(void)
{
	const RpWriteRefusal *refusal = rp_in_worker ? NULL : rp_write_refusal_now();

	has_passed |= refusal == NULL;
	return refusal;
}

void
rp_own_table_check(Oid relid)
{
	if (!superuser() && OidIsValid(relid) && get_rel_namespace(relid) == rp_schema_oid())
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("permission denied for table %s", get_rel_name(relid)),
				errdetail("Only superusers can write to the tables of replp2p."));
}

/* ERROR, because code of a user in a worker has tried to write to this table. */
static void
code_refuse(Oid relid)
{
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("code that runs for a change of another node cannot write to replicated table "
				   "\"%s\"",
				   get_rel_name(relid)),
			errdetail("The other nodes would not get what it writes."),
			errhint("Let a trigger at the origin write it, or exclude the table by "
					"replp2p.exclude_table() on all nodes."));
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
 * Check a write to a relation that is not replicated, by code in a worker. ERROR if it would pass
 * triggers or rules that its role cannot disable.
 */
static void
bypass_check(Oid relid)
{
	Oid role = rp_owner_running();

	/*
	 * the join relies on empty tables (join/schema/schema.c), and has not created the triggers yet
	 */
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

/*
 * Refuse a write to this table if it is replicated. refusal: the reason to report to a client; NULL
 * in a worker.
 */
static void
table_check(Oid relid, const RpWriteRefusal *refusal)
{
	/* after DROP EXTENSION, shared memory has the node until the commit */
	if (!OidIsValid(relid) || !OidIsValid(rp_schema_oid()))
		return;
	if (rp_table_refusal(relid, rp_never_replicated_reason) != NULL || rp_table_is_excluded(relid))
	{
		if (refusal == NULL)
			bypass_check(relid);
		return;
	}
	if (refusal == NULL)
		code_refuse(relid);
	/* what remains are the published tables of the extension */
	refusal = rp_write_refusal();
	if (refusal != NULL && !(refusal->is_follower && rp_is_writable_anywhere(relid)) &&
		(refusal->is_cut_off || rp_table_refusal(relid, rp_system_relation_reason) == NULL))
		rp_write_refuse(refusal);
}

/* Call table_check() for a table and its partitions, to which its rows go. */
static void
tree_check(Oid relid, const RpWriteRefusal *refusal)
{
	List *tables = get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE
					   ? find_all_inheritors(relid, NoLock, NULL)
					   : list_make1_oid(relid);
	ListCell *cell;

	foreach(cell, tables)
		table_check(lfirst_oid(cell), refusal);
}

/* Return the OIDs of all tables that a TRUNCATE empties. */
static List *
truncated_tables(const TruncateStmt *truncate)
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
	if (stores_rows)
		rp_output_settings_check(relid);
}

/*
 * ERROR if a query locks rows that only the leader writes. The lock would keep no writer away. A
 * joining node does not know yet whether there is a leader. It also replaces rows, and a query that
 * has waited for their lock would miss them.
 */
static void
row_locks_check(const PlannedStmt *planned)
{
	RpNode *node = rp_client_node();
	bool is_guarded = node != NULL && (rp_election(node).state != P2P_ELECTION_FREE ||
									   ((volatile RpNode *) node)->status == RP_NODE_JOINING);
	const RpWriteRefusal *refusal = is_guarded ? rp_write_refusal_now() : NULL;
	const ListCell *cell;

	foreach(cell, refusal != NULL ? planned->rowMarks : NIL)
	{
		const PlanRowMark *mark = lfirst(cell);

		if (RowMarkRequiresRowShareLock(mark->markType))
			table_check(rt_fetch(mark->rti, planned->rtable)->relid, refusal);
	}
}

/* ERROR if a function of a user runs in the session of a peer. command: what it tries to run. */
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
	const RpWriteRefusal *refusal;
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
	refusal = client_refusal();
	if (refusal == NULL && !rp_in_worker)
		return;
	foreach(cell, query->estate->es_opened_result_relations)
	{
		Oid relid = RelationGetRelid(((ResultRelInfo *) lfirst(cell))->ri_RelationDesc);

		if (refusal != NULL || rp_is_users_statement(query->sourceText, relid))
			tree_check(relid, refusal);
	}
	/* a write to a view has gone to its table, if a rule or trigger of the view did not apply */
	foreach(cell, refusal == NULL ? query->plannedstmt->rtable : NIL)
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
		peer_code_check(statement);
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
	const RpWriteRefusal *refusal = client_refusal();
	Oid relid = RangeVarGetRelid(copy->relation, NoLock, true);
	bool refused = refusal != NULL || (rp_in_worker && rp_is_users_statement(call->query, relid));

	target_check(relid, true);
	if (refused)
		tree_check(relid, refusal);
	rp_utility_continue(call);
}

void
rp_write_guard_truncate_utility(RpUtilityCall *call)
{
	TruncateStmt *truncate = castNode(TruncateStmt, call->planned->utilityStmt);
	const RpWriteRefusal *refusal = client_refusal();
	Oid first = RangeVarGetRelid(linitial_node(RangeVar, truncate->relations), NoLock, true);
	bool refused = refusal != NULL || (rp_in_worker && rp_is_users_statement(call->query, first));
	ListCell *cell;

	foreach(cell, truncated_tables(truncate))
	{
		target_check(lfirst_oid(cell), false);
		if (refused)
			table_check(lfirst_oid(cell), refusal);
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
		   (refusal == NULL || (has_passed && !refusal->is_cut_off));
}

void
rp_write_guard_xact_event(XactEvent event)
{
	bool had_passed = has_passed;
	const RpWriteRefusal *refusal;
	const ListCell *cell;

	has_passed = false;
	if ((event != XACT_EVENT_PRE_COMMIT && event != XACT_EVENT_PRE_PREPARE) || rp_in_worker ||
		!OidIsValid(MyDatabaseId) || !TransactionIdIsValid(GetTopTransactionIdIfAny()))
		return;
	refusal = rp_write_refusal_now();
	/* what has begun may finish, as long as it reaches the group */
	if (refusal == NULL || (had_passed && !refusal->is_cut_off))
		return;
	foreach(cell, rp_written_tables())
	{
		if (get_rel_namespace(lfirst_oid(cell)) != rp_schema_oid())
			table_check(lfirst_oid(cell), refusal);
	}
}
