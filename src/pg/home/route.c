/*
 * route.c
 *	  Decides where a statement runs: on this node, or at the home of the tables that it writes to.
 *
 * The decision is made each time that a statement starts, so it also holds for cached plans. Rules:
 *
 *	  1. A statement that writes to a table with its home on another node, or locks rows of it, runs there as a whole.
 *	  2. After that, all statements of the transaction that read or write replicated tables run there. So they see its
 *		 changes, and all changes are committed together.
 *	  3. A transaction that has written to replicated tables here cannot write to a home elsewhere, and none can write to
 *		 two homes: the commits would not be atomic.
 *	  4. A transaction that keeps one snapshot, and may write, also reads tables with a home there from the beginning.
 *		 Otherwise its later write would not notice a change that its snapshot does not show.
 *	  5. If the home cannot be reached before the transaction has written anything, replp2p.home_unreachable decides. With
 *		 local, the whole transaction stays here. It cannot write to a table with copies then that another node writes to.
 *
 * A table with copies on some nodes (placement.h) is like one with a home there. Two things differ:
 *
 *	  6. Its home is the first node on its list that can be reached (holder.c). So if that one fails, the next statement
 *		 goes to another.
 *	  7. If this node has no copy, statements that only read go to a node that has one, each in a transaction of its own.
 *		 Those that also need something which is only here run here, and fetch the rows of the table (fetch.c).
 *
 * Not concerned are background workers, sessions with session_replication_role = replica, and the server's own queries for
 * foreign keys: these run where the row is written that causes them.
 *
 * On the home, check.c looks at the statement again.
 */
#include "postgres.h"

#include "access/parallel.h"
#include "access/sysattr.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/partition.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_type_d.h"
#include "commands/trigger.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "parser/parsetree.h"
#include "tcop/utility.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"

#include "home/absent.h"
#include "home/check.h"
#include "home/connection.h"
#include "home/copy_in.h"
#include "home/holder.h"
#include "home/homes.h"
#include "home/mark.h"
#include "home/remote.h"
#include "home/route.h"
#include "home/scan.h"
#include "home/statistics.h"
#include "home/touched.h"
#include "node/identity.h"
#include "node/worker.h"
#include "serve/statement.h"
#include "support/catalog.h"
#include "support/compat.h"
#include "support/monotonic.h"
#include "support/pause.h"
#include "support/role_power.h"
#include "support/settings.h"
#include "support/user_settings.h"

/* How long a statement waits for the workers of a node that is being started, and how often it looks. */
#define START_WAIT_US 10000000
#define LOOK_AGAIN_MS 20

static ExecutorStart_hook_type next_executor_start = NULL;
static ProcessUtility_hook_type next_process_utility = NULL;

/* What the current transaction has done here. */
static struct
{
	Oid			written;		/* a replicated table, or InvalidOid */
	bool		schema;			/* it has changed the schema, which other nodes do not know yet */
	bool		stays;			/* rule 5: the home could not be reached */
	RpHome		placed;			/* the first table with copies to which it has written, here or elsewhere, and that node */
} here;

/* Look at the settings of this session before the server resets some. */
static void
settings_look(void)
{
	RpNode	   *node = rp_node_current();

	if (node != NULL && pg_atomic_read_u32(&node->homes) >= RP_HOMES_ELSEWHERE)
		rp_user_settings_look();
}

static void
route_xact_event(XactEvent event, void *arg)
{
	(void) arg;
	if (event == XACT_EVENT_PRE_COMMIT || event == XACT_EVENT_ABORT || event == XACT_EVENT_PRE_PREPARE)
		settings_look();
	if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT || event == XACT_EVENT_PREPARE)
		memset(&here, 0, sizeof(here));
}

static void
route_subxact_event(SubXactEvent event, SubTransactionId subtransaction, SubTransactionId parent, void *arg)
{
	(void) subtransaction;
	(void) parent;
	(void) arg;
	if (event == SUBXACT_EVENT_ABORT_SUB)
		settings_look();
}

/*
 * Return this database's node if statements of this process can run elsewhere, or NULL. After a start of the server,
 * this waits until the workers have loaded the node. Otherwise the first writes would miss their home.
 */
static RpNode *
concerned_node(void)
{
	int64		end_us = rp_monotonic_us() + START_WAIT_US;
	volatile RpNode *node;

	if (rp_in_worker || IsParallelWorker() || SessionReplicationRole == SESSION_REPLICATION_ROLE_REPLICA ||
		InNoForceRLSOperation())
		return NULL;
	while (((node = rp_node_current()) == NULL || node->status == RP_NODE_NONE) && rp_monotonic_us() < end_us &&
		   rp_identity_exists(MyDatabaseId))
		rp_pause(LOOK_AGAIN_MS);
	return node != NULL && node->status == RP_NODE_ACTIVE ? (RpNode *) node : NULL;
}

/* Note the first table with copies to which the transaction writes, when it is decided on which node. */
static void
placed_note(const RpTouched *touched)
{
	if (!OidIsValid(here.placed.relation))
		here.placed = touched->placed;
}

/* ERROR if a transaction needs two nodes only because another copy has taken over meanwhile. It can be repeated then. */
static void
takeover_refuse(void)
{
	char		node[NAMEDATALEN];
	RpHome		home;

	if (!OidIsValid(here.placed.relation))
		return;
	rp_home_now(rp_home_find(here.placed.relation), &home);
	if (home.placed && rp_holder_find(rp_node_current(), &home, node) && strcmp(node, here.placed.node) != 0)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errmsg("node \"%s\" has taken over the writes to table \"%s\" during this transaction", node,
						get_rel_name(home.relation)),
				 errhint("Run the transaction again.")));
}

/* ERROR, because one transaction cannot write to two homes. */
static void
two_homes_refuse(const char *node, const RpHome *other)
{
	takeover_refuse();
	ereport(ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg("this transaction writes to node \"%s\", and table \"%s\" has its home on node \"%s\"", node,
					get_rel_name(other->relation), other->node),
			 errdetail("The changes on two nodes could not be committed together."),
			 other->placed ? errhint("Use two transactions.") :
			 errhint("Use two transactions, or give both tables the same home by replp2p.set_home().")));
}

/* ERROR, because one transaction cannot write both here and to the home of a table. */
static void
mixture_refuse(const char *node, Oid here_table, bool has_copies)
{
	bool		is_schema = get_rel_namespace(here_table) == get_namespace_oid(RP_SCHEMA, true);

	takeover_refuse();
	ereport(ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 is_schema ? errmsg("a transaction cannot both change the schema and write to node \"%s\"", node) :
			 errmsg("a transaction cannot write both to node \"%s\" and to table \"%s\" here", node, get_rel_name(here_table)),
			 errdetail("Node \"%s\" is the home of a table. The changes on two nodes could not be committed together.", node),
			 is_schema ? errhint("Change the schema in a transaction of its own, or on node \"%s\".", node) :
			 has_copies ? errhint("Write to the table with copies first: the rest of the transaction then runs there, too. If a trigger"
								  " does this, have that table on all nodes: call replp2p.set_placement() with copies => NULL.") :
			 errhint("Write to the table with the home first: the rest of the transaction then runs there, too. If a trigger"
					 " does this, give both tables the same home.")));
}

/*
 * Return the node on which a statement must run, or NULL: here. ERROR if the transaction could not be committed as a
 * whole then.
 */
static const char *
destination(RpTouched *touched)
{
	const char *node = rp_remote_node();

	if (here.stays && OidIsValid(touched->placed.relation) &&
		strcmp(touched->placed.node, rp_node_current()->members[RP_SELF].name) != 0)
		mixture_refuse(touched->placed.node, here.written, true);
	if (here.stays)
		return NULL;
	if (node == NULL && !OidIsValid(touched->homed.relation) && IsolationUsesXactSnapshot() && !XactReadOnly &&
		!OidIsValid(here.written))
		touched->homed = OidIsValid(touched->absent.relation) ? touched->absent : touched->read;	/* rule 4 */
	if (node == NULL && !OidIsValid(touched->homed.relation))
		return NULL;
	if (node != NULL && !OidIsValid(touched->replicated) && !OidIsValid(touched->settings))
		return NULL;
	if (node != NULL && OidIsValid(touched->homed.relation) && strcmp(touched->homed.node, node) != 0)
		two_homes_refuse(node, &touched->homed);
	if (node == NULL)
		node = touched->homed.node;
	if (OidIsValid(touched->homed_else.relation))
		two_homes_refuse(node, &touched->homed_else);
	if (OidIsValid(here.written) || OidIsValid(touched->settings))
		mixture_refuse(node, OidIsValid(here.written) ? here.written : touched->settings, touched->homed.placed);
	return node;
}

/*
 * Return as which role a statement runs at the home, which refuses roles that are no ordinary ones there. Only a
 * superuser can become the owner of the table: everybody else would gain rights.
 */
static Oid
role_there(const char *node, Oid table)
{
	Oid			role = superuser() ? rp_table_owner(table) : GetUserId();

	if (!superuser_arg(role))
		return role;
	ereport(ERROR,
			(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
			 errmsg("a superuser's statement for table \"%s\" cannot run on node \"%s\", its home", get_rel_name(table), node),
			 errdetail("No node runs statements of another one as a superuser. They run as the owner of the table, but that"
					   " is a superuser, too."),
			 errhint("Run the statement on node \"%s\", or as an ordinary role. Or give the table an ordinary owner.", node)));
}

/* ERROR if a statement that must run on another node uses a table that is only here. */
static void
private_refuse(const RpTouched *touched, const char *node)
{
	Oid			table = OidIsValid(touched->homed.relation) ? touched->homed.relation : touched->replicated;

	if (OidIsValid(touched->private))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("a statement for table \"%s\" cannot use \"%s\", which is only on this node", get_rel_name(table),
						get_rel_name(touched->private)),
				 errdetail("The statement runs on node \"%s\".", node),
				 errhint("Use two statements.")));
}

/* Replace the plan of a statement by one that runs it at the home. */
static void
statement_send(QueryDesc *query, const char *node, const RpTouched *touched)
{
	const Query *original = rp_marked_query(query->plannedstmt);
	Oid			table = OidIsValid(touched->homed.relation) ? touched->homed.relation : touched->replicated;
	RpText		text;

	if (original == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("this statement for table \"%s\" cannot be sent to node \"%s\"", get_rel_name(table), node),
				 errdetail("It comes from a rule, or from a function with a BEGIN ATOMIC body."),
				 errhint("Use a trigger in place of the rule, and a function whose body is a string. Or run the statement on"
						 " that node.")));
	private_refuse(touched, node);
	if (rp_query_is_private(original))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("a statement for table \"%s\" cannot use temporary objects, which are only on this node", get_rel_name(table)),
				 errdetail("The statement runs on node \"%s\".", node)));
	if (OidIsValid(touched->arrives) || contain_volatile_functions((Node *) original))
		rp_remote_await_arrival();
	rp_text_make(query->plannedstmt, query->params, &text);
	query->plannedstmt = rp_home_plan(query->plannedstmt, &text, role_there(node, table), NULL);
}

/* Return whether a statement has parameters or results of a type without a name, whose text cannot be read. */
static bool
has_records(const PlannedStmt *plan, const RpText *text)
{
	ListCell   *cell;

	foreach(cell, text->types)
	{
		const char *type = strVal(lfirst(cell));

		if (strcmp(type, "pg_catalog.record") == 0 || strcmp(type, "pg_catalog.record[]") == 0)
			return true;
	}
	foreach(cell, plan->planTree->targetlist)
	{
		Oid			type = exprType((Node *) ((TargetEntry *) lfirst(cell))->expr);

		if (type == RECORDOID || type == RECORDARRAYOID)
			return true;
	}
	return false;
}

/* Rule 7: let a statement that only reads run on a node that has a copy, if it needs nothing that is only here. */
static void
read_send(QueryDesc *query, const RpTouched *touched)
{
	const Query *original = rp_marked_query(query->plannedstmt);
	const RpHome *absent = &touched->absent;
	RpText		text;

	if (original == NULL || here.schema || rp_query_is_private(original) || touched->absent_else ||
		OidIsValid(touched->private) || OidIsValid(touched->catalog) ||
		(OidIsValid(here.written) && OidIsValid(touched->present)) || OidIsValid(touched->locked) ||
		contain_volatile_functions((Node *) original))
		return;
	/* it would run as the owner of the table, or not at all */
	if (superuser() ? OidIsValid(touched->present) : !rp_role_is_ordinary(GetUserId()))
		return;
	rp_text_make(query->plannedstmt, query->params, &text);
	if (has_records(query->plannedstmt, &text))
		return;
	query->plannedstmt = rp_home_plan(query->plannedstmt, &text, role_there(absent->node, absent->relation), absent->node);
}

/* Rule 5: let a transaction write here, or raise an ERROR, because a home cannot be reached. */
static void
home_missing(const RpHome *home)
{
	if (rp_home_unreachable == RP_HOME_UNREACHABLE_ERROR)
		ereport(ERROR,
				(errcode(ERRCODE_CONNECTION_FAILURE),
				 errmsg("could not reach node \"%s\", the home of table \"%s\"", home->node, get_rel_name(home->relation)),
				 errhint("Try again later. With replp2p.home_unreachable = local, the statement would write here.")));
	here.written = home->relation;
	here.stays = true;
}

/*
 * ERROR if an UPDATE could move rows to another partition, and only some nodes have the rows of the partitions. The node that
 * runs it may not have the other one.
 */
static void
moves_refuse(const PlannedStmt *plan)
{
	const Query *original = plan->commandType == CMD_UPDATE ? rp_marked_query(plan) : NULL;
	const RangeTblEntry *target = original == NULL ? NULL : rt_fetch(original->resultRelation, original->rtable);
	Bitmapset  *changed = NULL;
	bool		any_placed = false;
	bool		moves;
	Relation	rel;
	ListCell   *cell;

	if (target == NULL || target->relkind != RELKIND_PARTITIONED_TABLE || !rp_home_find(target->relid)->differs)
		return;
	foreach(cell, find_all_inheritors(target->relid, NoLock, NULL))
		any_placed |= rp_home_find(lfirst_oid(cell))->placed;
	foreach(cell, original->targetList)
	{
		const TargetEntry *entry = lfirst(cell);

		if (!entry->resjunk)
			changed = bms_add_member(changed, entry->resno - FirstLowInvalidHeapAttributeNumber);
	}
	rel = table_open(target->relid, AccessShareLock);
	moves = any_placed && has_partition_attrs(rel, changed, NULL);
	table_close(rel, NoLock);
	if (moves)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot update the partition key of table \"%s\"", get_rel_name(target->relid)),
				 errdetail("Only some nodes have the rows of its partitions, and no node may have both the old one and the new one."),
				 errhint("Delete the row, and insert it again in another transaction.")));
}

/* Decide about a statement that a client of this node runs. */
static void
statement_route(RpNode *node, QueryDesc *query)
{
	RpTouched	touched;
	const char *name;

	moves_refuse(query->plannedstmt);
	rp_plan_touches(query->plannedstmt, &touched);
	if (touched.inherits && (OidIsValid(touched.homed_else.relation) || OidIsValid(touched.absent.relation)))
		rp_parameters_touch(query, &touched);
	if (OidIsValid(touched.divided))
		rp_partitions_touch(query, &touched);
	if (OidIsValid(touched.lost))
		rp_holder_refuse(touched.lost);
	name = destination(&touched);
	if (here.stays)
		return;
	if (name != NULL && (rp_remote_node() != NULL || rp_remote_connect(node, name)))
		statement_send(query, name, &touched);
	else if (name != NULL && touched.homed.placed)
		statement_route(node, query);	/* by now this node knows that it cannot reach the first one */
	else if (name != NULL)
		home_missing(&touched.homed);
	else if (OidIsValid(touched.written) || OidIsValid(touched.settings))
	{
		here.written = OidIsValid(touched.written) ? touched.written : touched.settings;
		here.schema |= OidIsValid(touched.settings);
	}
	else if (OidIsValid(touched.absent.relation) && rp_remote_opens(node, touched.absent.node))
		read_send(query, &touched);
	else if (OidIsValid(touched.absent.relation))
		statement_route(node, query);
	placed_note(&touched);
}

static void
route_executor_start(QueryDesc *query, int eflags)
{
	RpNode	   *node;

	if (rp_statement_is_running())
		rp_home_check_query(query);
	else if (rp_homes_exist() && (eflags & EXEC_FLAG_EXPLAIN_ONLY) == 0 && (node = concerned_node()) != NULL)
		statement_route(node, query);
	next_executor_start(query, eflags);
}

/* ERROR if the partitions of a table have different homes. */
static void
divided_refuse(Oid relation, const char *command)
{
	ereport(ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg("cannot run %s for table \"%s\", because its partitions have different homes", command, get_rel_name(relation)),
			 errhint("Run it for each of them. The column home of replp2p.tables, and the view replp2p.placements, show where they are.")));
}

/* Return a TRUNCATE as text, and check the client's rights. */
static char *
truncate_text(const TruncateStmt *truncate)
{
	StringInfoData text;
	ListCell   *cell;

	initStringInfo(&text);
	foreach(cell, truncate->relations)
	{
		const RangeVar *name = lfirst(cell);
		Oid			relation = RangeVarGetRelid(name, NoLock, false);
		AclResult	right = pg_class_aclcheck(relation, GetUserId(), ACL_TRUNCATE);

		if (right != ACLCHECK_OK)
			aclcheck_error(right, OBJECT_TABLE, name->relname);
		appendStringInfo(&text, "%s%s%s", text.len == 0 ? "TRUNCATE " : ", ", name->inh ? "" : "ONLY ", rp_relation_name(relation));
	}
	appendStringInfo(&text, "%s%s", truncate->restart_seqs ? " RESTART IDENTITY" : "",
					 truncate->behavior == DROP_CASCADE ? " CASCADE" : "");
	return text.data;
}

/* Run a TRUNCATE at the home of its tables. Returns false if it has to run here. */
static bool
truncate_route(RpNode *node, const TruncateStmt *truncate)
{
	RpTouched	touched;
	const char *name;
	RpRemoteSettings settings;
	RpRemoteStatement sent = {.settings = &settings};
	RpRemoteRows result;

	if (!rp_truncate_touches(truncate, &touched))
		return false;
	if (OidIsValid(touched.lost))
		rp_holder_refuse(touched.lost);
	if (OidIsValid(touched.divided))
		divided_refuse(touched.divided, "TRUNCATE");
	name = destination(&touched);
	if (name != NULL && rp_remote_node() == NULL && !rp_remote_connect(node, name))
	{
		if (touched.homed.placed)
			return truncate_route(node, truncate);
		home_missing(&touched.homed);
		name = NULL;
	}
	placed_note(&touched);
	if (name == NULL)
	{
		if (OidIsValid(touched.written))
			here.written = touched.written;
		return false;
	}
	PreventCommandIfReadOnly("TRUNCATE TABLE");
	private_refuse(&touched, name);
	rp_remote_settings(&settings);
	if (OidIsValid(touched.arrives))
		rp_remote_await_arrival();
	sent.text = &(RpText) {.text = truncate_text(truncate)};
	sent.role = role_there(name, touched.written);
	rp_remote_run(node, &sent, &result);
	return true;
}

/*
 * Run a COPY for a table with its home elsewhere, or in a transaction that has written to another node. Returns the command
 * that has to run here, or NULL.
 */
static PlannedStmt *
copy_route(PlannedStmt *pstmt, const char *text, QueryCompletion *completion)
{
	const CopyStmt *copy = (CopyStmt *) pstmt->utilityStmt;
	Oid			relation = copy->relation == NULL ? InvalidOid : RangeVarGetRelid(copy->relation, NoLock, true);
	RpTouched	touched = {0};

	if (!OidIsValid(relation))
		return pstmt;
	if (!copy->is_from)
		return rp_copy_as_query(pstmt, rp_remote_node() != NULL);
	rp_touched_add(&touched, rp_home_find(relation), false, true);
	if (OidIsValid(touched.lost))
		rp_holder_refuse(touched.lost);
	if (OidIsValid(touched.divided))
		divided_refuse(relation, "COPY");
	if (here.stays && destination(&touched) == NULL)
		return pstmt;
	if (OidIsValid(touched.homed.relation) || (rp_remote_node() != NULL && OidIsValid(touched.written)))
	{
		rp_copy_in(copy, text, completion);
		return NULL;
	}
	if (OidIsValid(touched.written))
		here.written = relation;
	placed_note(&touched);
	return pstmt;
}

static void
route_process_utility(PlannedStmt *pstmt, const char *query, bool read_only_tree, ProcessUtilityContext context,
					  ParamListInfo params, QueryEnvironment *environment, DestReceiver *dest,
					  QueryCompletion *completion)
{
	Node	   *statement = pstmt->utilityStmt;
	RpNode	   *node;

	if (context != PROCESS_UTILITY_SUBCOMMAND && rp_homes_exist() && rp_command_needs_rows(statement) && concerned_node() != NULL)
		rp_rows_required(statement);
	if (rp_statement_is_running())
		rp_home_check_utility(statement, query);
	else if ((IsA(statement, CopyStmt) || IsA(statement, TruncateStmt)) && rp_homes_exist() &&
			 (node = concerned_node()) != NULL)
	{
		if (IsA(statement, TruncateStmt) && truncate_route(node, (TruncateStmt *) statement))
			return;
		if (IsA(statement, CopyStmt) && (pstmt = copy_route(pstmt, query, completion)) == NULL)
			return;
	}
	next_process_utility(pstmt, query, read_only_tree, context, params, environment, dest, completion);
	/* a transaction block would keep the rows locked that this changes */
	if (IsA(statement, VacuumStmt) && !IsTransactionBlock() && !XactReadOnly && rp_homes_exist() && concerned_node() != NULL)
		rp_statistics_expire((VacuumStmt *) statement);
}

void
rp_route_install(void)
{
	next_executor_start = ExecutorStart_hook ? ExecutorStart_hook : standard_ExecutorStart;
	ExecutorStart_hook = route_executor_start;
	next_process_utility = ProcessUtility_hook ? ProcessUtility_hook : standard_ProcessUtility;
	ProcessUtility_hook = route_process_utility;
	RegisterXactCallback(route_xact_event, NULL);
	RegisterSubXactCallback(route_subxact_event, NULL);
}
