/*
 * repair_sql.c
 *	  SQL functions repair() and sync_table(): give the rows of a table the state that they have on
 *	  another node.
 *
 * A SQL function cannot commit, but a table is repaired in many short transactions. So a worker
 * does that (repair.c), and the function waits for it.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_class.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"
#include "utils/wait_event.h"

#include "compare/differences.h"
#include "compare/repair_sql.h"
#include "compare/verify.h"
#include "compare/verify_sql.h"
#include "membership/member_name.h"
#include "membership/setup.h"
#include "node/subjects/repair_state.h"
#include "node/workers/worker.h"
#include "server/query_snapshot.h"
#include "support/error_text.h"
#include "support/row_builder.h"
#include "tables/tables.h"

PG_FUNCTION_INFO_V1(rp_repair);
PG_FUNCTION_INFO_V1(rp_sync_table);
PG_FUNCTION_INFO_V1(rp_get_stat_repair);

/* Return the member with this name or id, or the only other one if name is NULL. */
static RpOther *
donor_required(RpNode *node, const char *name)
{
	int slot = name == NULL ? -1 : rp_member_find(node, name);
	List *members = name != NULL && slot < 0 ? NIL : rp_members_to_verify(node, slot);

	if (slot == RP_SELF)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("node \"%s\" is this node", name),
				errhint("Name the node whose rows are right. To repair that node, call the "
						"function there."));
	if (members == NIL && name != NULL)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_OBJECT),
				errmsg("no other node with tables has the name \"%s\"", name),
				errhint("See replp2p.stat_members."));
	if (list_length(members) != 1)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				members == NIL ? errmsg("this group has no other node with tables")
							   : errmsg("it is not clear which node has the right rows"),
				errhint("Compare the tables with replp2p.verify(), and name the node as the "
						"argument from_node."));
	return linitial(members);
}

/* Reserve the job, and store its request. ERROR if this node already repairs a table. */
static void
request_begin(RpNode *node, Oid relid, const RpOther *donor)
{
	RpRepair *repair = node->repair;

	if (!rp_job_reserve(&repair->job, 0))
		ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
				errmsg("this node is repairing another table"),
				errhint("Wait until it has ended: see replp2p.stat_repair."));
	LWLockAcquire(&repair->job.lock, LW_EXCLUSIVE);
	memset(&repair->relation, 0, sizeof(*repair) - offsetof(RpRepair, relation));
	repair->relation = relid;
	repair->slot = donor->slot;
	strlcpy(repair->from_node, donor->name, sizeof(repair->from_node));
	LWLockRelease(&repair->job.lock);
}

/* The node for which a worker is to be started when the transaction commits. */
static RpNode *waiting_for_commit = NULL;
static SubTransactionId requested_in;

/*
 * At the end of the transaction that has called rp_repair_after_commit(): start the worker, or
 * forget the request.
 */
static void
request_carry_out(XactEvent event, void *arg)
{
	RpNode *node = waiting_for_commit;

	(void) arg;
	if (node != NULL && event == XACT_EVENT_PRE_PREPARE)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot PREPARE a transaction that has called replp2p.include_table() with "
					   "copy_from"),
				errhint("Use COMMIT."));
	if (node == NULL || (event != XACT_EVENT_COMMIT && event != XACT_EVENT_ABORT))
		return;
	waiting_for_commit = NULL;
	if (event == XACT_EVENT_ABORT)
		rp_job_release(&node->repair->job);
	else if (!rp_job_detach(&node->repair->job, "repair", "rp_repair_main"))
		ereport(WARNING, errmsg("could not start a background worker that copies the table"),
				errhint("Call replp2p.sync_table() for it."));
}

/* Subtransaction callback: a rollback cancels the request. */
static void
request_roll_back(SubXactEvent event, SubTransactionId subtransaction, SubTransactionId parent,
				  void *arg)
{
	(void) parent;
	if (event == SUBXACT_EVENT_ABORT_SUB && requested_in >= subtransaction)
		request_carry_out(XACT_EVENT_ABORT, arg);
}

void
rp_repair_after_commit(Oid relid, const char *from_node)
{
	static bool registered = false;
	RpNode *node = rp_active_node_required("replp2p.include_table()");
	const RpOther *donor = donor_required(node, from_node);

	if (get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE)
		ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
				errmsg("a partitioned table cannot be copied in the same call"),
				errhint("Call replp2p.include_table() with copy_from for each partition, one after "
						"the other. Then include the table without it."));
	if (!registered)
	{
		RegisterXactCallback(request_carry_out, NULL);
		RegisterSubXactCallback(request_roll_back, NULL);
	}
	registered = true;
	request_begin(node, relid, donor);
	waiting_for_commit = node;
	requested_in = GetCurrentSubTransactionId();
}

/* Join the detail of a job's error to its message. That is how stat_repair and callers show it. */
static void
error_flatten(RpJob *job)
{
	char text[RP_ERROR_TEXT_SIZE + sizeof(job->detail) + 2];

	if (job->detail[0] == '\0')
		return;
	snprintf(text, sizeof(text), "%s: %s", job->error.message, job->detail);
	rp_text_store(job->error.message, sizeof(job->error.message), text);
	job->detail[0] = '\0';
}

/* Repair one table. Returns the number of rows that were written or deleted. */
static int64
repair_await(RpNode *node, Oid relid, const RpOther *donor, FunctionCallInfo fcinfo)
{
	RpRepair *repair = node->repair;
	bool released = rp_query_snapshot_release(fcinfo);
	int64 rows;
	int64 left;
	bool complete;

	request_begin(node, relid, donor);
	rp_job_await(&repair->job, "repair", "rp_repair_main");
	LWLockAcquire(&repair->job.lock, LW_EXCLUSIVE);
	error_flatten(&repair->job);
	rows = repair->rows;
	left = repair->left;
	LWLockRelease(&repair->job.lock);
	complete = rp_job_finish(&repair->job, NULL);
	if (released)
		rp_query_snapshot_renew();
	if (!complete)
		ereport(ERROR, errcode(ERRCODE_ADMIN_SHUTDOWN),
				errmsg("the worker that repairs table \"%s\" was ended", get_rel_name(relid)),
				errhint("Call the function again. What was repaired stays."));
	if (left > 0)
		ereport(WARNING,
				errmsg(INT64_FORMAT " rows of table \"%s\" are still different", left,
					   get_rel_name(relid)),
				errdetail("They change all the time, or a member has not applied their last "
						  "change, or another row has one of their unique values. Or this node "
						  "computes a generated column or a unique index differently."),
				errhint("See replp2p.health(), and check that the functions of the table are "
						"immutable. Then call the function again. Generated columns are computed, "
						"not copied, so also repair the table on the other node."));
	return rows;
}

/* ERROR unless the caller may change any row of the table. Returns the tables to repair. */
static List *
tables_required(Oid relid, const char *function)
{
	ReleaseSysCache(rp_owned_relation_required(relid));
	if (TransactionIdIsValid(GetTopTransactionIdIfAny()))
		ereport(ERROR, errcode(ERRCODE_ACTIVE_SQL_TRANSACTION),
				errmsg("cannot execute %s in a transaction that has written", function),
				errhint("COMMIT first."));
	return rp_tables_to_verify(relid);
}

/*
 * SQL: repair(relation regclass, from_node name, dry_run boolean) -> the rows that differ or have
 * differed, as from verify().
 */
Datum
rp_repair(PG_FUNCTION_ARGS)
{
	RpNode *node;
	List *tables;
	RpOther *donor;
	bool dry_run = PG_ARGISNULL(2) || PG_GETARG_BOOL(2);
	ListCell *cell;

	rp_arg_required(fcinfo, 0, "relation");
	node = rp_active_node_required("replp2p.repair()");
	if (!dry_run)
		rp_writable_required("replp2p.repair()");
	tables = tables_required(PG_GETARG_OID(0), "replp2p.repair()");
	donor = donor_required(node, PG_ARGISNULL(1) ? NULL : NameStr(*PG_GETARG_NAME(1)));
	if (rp_verify_run(node, tables, list_make1(donor), false, fcinfo) == 0 || dry_run)
		return (Datum) 0;
	foreach(cell, tables)
		(void) repair_await(node, lfirst_oid(cell), donor, fcinfo);
	return (Datum) 0;
}

/*
 * SQL: sync_table(relation regclass, from_node name) -> number of rows that were written or
 * deleted.
 */
Datum
rp_sync_table(PG_FUNCTION_ARGS)
{
	RpNode *node;
	List *tables;
	const RpOther *donor;
	int64 rows = 0;
	ListCell *cell;

	rp_arg_required(fcinfo, 0, "relation");
	rp_arg_required(fcinfo, 1, "from_node");
	node = rp_active_node_required("replp2p.sync_table()");
	rp_writable_required("replp2p.sync_table()");
	tables = tables_required(PG_GETARG_OID(0), "replp2p.sync_table()");
	donor = donor_required(node, NameStr(*PG_GETARG_NAME(1)));
	foreach(cell, tables)
		rows += repair_await(node, lfirst_oid(cell), donor, fcinfo);
	PG_RETURN_INT64(rows);
}

/* SQL: the view stat_repair. */
Datum
rp_get_stat_repair(PG_FUNCTION_ARGS)
{
	RpNode *node = rp_node_current();
	RpRepair repair;
	bool busy;
	RpRow row;

	rp_row_begin(&row, fcinfo);
	if (node == NULL)
		return (Datum) 0;
	LWLockAcquire(&node->repair->job.lock, LW_SHARED);
	repair = *node->repair;
	LWLockRelease(&node->repair->job.lock);
	if (!OidIsValid(repair.relation))
		return (Datum) 0;
	busy = OidIsValid(repair.job.dboid);
	rp_row_oid(&row, repair.relation);
	rp_row_name(&row, repair.from_node);
	rp_row_text(&row, busy ? "running" : repair.job.complete ? "complete" : "failed");
	rp_row_time(&row, repair.job.started_at);
	rp_row_time(&row, busy ? 0 : repair.job.ended_at);
	rp_row_int64(&row, repair.rows);
	rp_row_int64(&row, repair.bytes);
	rp_row_int64(&row, repair.left);
	error_flatten(&repair.job);
	rp_error_hide(&repair.job.error);
	rp_row_text(&row, repair.job.error.message);
	rp_row_end(&row);
	return (Datum) 0;
}
