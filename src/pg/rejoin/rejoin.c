/*
 * rejoin.c
 *	  SQL function rejoin(): lets a node that has lost its state join its group again, with the rows
 *	  that it has.
 *
 * That takes several transactions, so a worker does it (steps.c). There are three ways to start it:
 *
 *	  a user		calls rejoin(), which waits for the worker and raises its error
 *	  health worker	with replp2p.rejoin = auto (automatic.c)
 *	  launcher		if the server was stopped before the node had joined again
 *
 * One worker runs at a time in the whole server. It is reserved in RpShared.rejoin.
 */
#include "postgres.h"

#include "access/xact.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "replication/slot.h"
#include "storage/ipc.h"
#include "utils/builtins.h"
#include "utils/memutils.h"

#include "log/changelog.h"
#include "membership/setup.h"
#include "membership/write_refusal.h"
#include "node/faults.h"
#include "node/join_progress.h"
#include "node/names.h"
#include "node/status_wait.h"
#include "node/worker.h"
#include "rejoin/rejoin.h"
#include "rejoin/steps.h"
#include "support/catalog.h"
#include "support/directory.h"
#include "support/error_text.h"
#include "support/monotonic.h"
#include "support/wait.h"

#define AGAIN_HINT "Call replp2p.rejoin() again."

PG_FUNCTION_INFO_V1(rp_rejoin);

/* Time between two attempts after a member has evicted the node. */
#define RETRY_MS 60000
/* How long a call waits for the end of an automatic attempt. Most take some seconds. */
#define BUSY_PATIENCE_MS 10000

/* Reserve the job, and store its request. Return false if another process holds the job. */
static bool
request_reserve(const char *invite, const char *dsn, int64 patience_ms)
{
	RpRejoin *request = rp_shared->rejoin;

	if (!rp_job_reserve(&request->job, patience_ms))
		return false;
	LWLockAcquire(&request->job.lock, LW_EXCLUSIVE);
	strlcpy(request->invite, invite, sizeof(request->invite));
	strlcpy(request->dsn, dsn, sizeof(request->dsn));
	LWLockRelease(&request->job.lock);
	return true;
}

static void
rejoin_for_user(void *unused)
{
	rp_rejoin_run(MyDatabaseId, false);
}

/* Run the worker. */
void
rp_rejoin_main(Datum dboid)
{
	rp_worker_open_alone(DatumGetObjectId(dboid), "rejoin");
	MemoryContextSwitchTo(
		AllocSetContextCreate(TopMemoryContext, "replp2p rejoin", ALLOCSET_DEFAULT_SIZES));
	rp_job_work(&rp_shared->rejoin->job, rejoin_for_user, NULL);
}

/* Handle an error of an automatic attempt. Clients see it in health(). */
static void
attempt_failed(Oid dboid, MemoryContext memory)
{
	RpNode *node = rp_node_find(dboid);
	ErrorData *error;

	MemoryContextSwitchTo(memory);
	LWLockReleaseAll();
	error = CopyErrorData();
	EmitErrorReport();
	FlushErrorState();
	AbortOutOfAnyTransaction();
	if (node == NULL)
		return;
	LWLockAcquire(&node->join->lock, LW_EXCLUSIVE);
	rp_error_set(&node->join->last_error, error->message, error->hint,
				 rp_error_quotes_rows(error->sqlerrcode));
	LWLockRelease(&node->join->lock);
}

/*
 * Try to join again. Returns whether an unused invite is left. The caller must then retry, because
 * no member would invite this node a second time.
 */
static bool
attempt(Oid dboid, MemoryContext memory)
{
	if (request_reserve("", "", 0))
	{
		PG_TRY();
		{
			rp_rejoin_run(dboid, true);
		}
		PG_CATCH();
		{
			attempt_failed(dboid, memory);
		}
		PG_END_TRY();
		rp_job_release(&rp_shared->rejoin->job);
	}
	return rp_rejoin_is_begun();
}

/*
 * Run the worker without a user: because of replp2p.rejoin = auto, or because the server was
 * stopped before the node had joined again.
 */
void
rp_rejoin_alone_main(Datum arg)
{
	Oid dboid = DatumGetObjectId(arg);
	MemoryContext memory =
		AllocSetContextCreate(TopMemoryContext, "replp2p rejoin", ALLOCSET_DEFAULT_SIZES);

	rp_worker_open_alone(dboid, "rejoin");
	for (;;)
	{
		MemoryContextSwitchTo(memory);
		if (!attempt(dboid, memory))
			return;
		MemoryContextReset(memory);
		rp_pause(RETRY_MS, RP_WAIT_RETRY);
	}
}

/* Is the node's own change log damaged? Capture does not start then. */
static bool
log_is_damaged(RpNode *node)
{
	P2pOrigin self;

	LWLockAcquire(&node->lock, LW_SHARED);
	self = node->members[RP_SELF].origin;
	LWLockRelease(&node->lock);
	return rp_log_is_suspect(node->dboid, &self);
}

/* ERROR unless the node was evicted, or has lost its state. */
static void
need_required(void)
{
	RpNode *node = rp_node_current();
	const char *folder = rp_log_folder_lost(MyDatabaseId);

	if (node != NULL && folder != NULL)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("the folder \"%s\" of the change logs is missing", folder),
				errhint("Mount its disk, or restore the folder. The node then continues without "
						"this function. If the logs are lost for good, create an empty folder "
						"there, which belongs to the server's user, and call replp2p.rejoin() "
						"again."));
	(void) rp_write_refusal(); /* waits until the workers have checked the node */
	node = rp_node_current();
	if (node != NULL && rp_node_faults(node) == 0 && !log_is_damaged(node) &&
		!rp_catalog_has_row("rejoining"))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("there is nothing to do: this node has not lost its state"),
				errhint("See replp2p.health(). To make the rows of a table equal, call "
						"replp2p.repair()."));
}

/* SQL: rejoin(invite text DEFAULT NULL, dsn text DEFAULT NULL). */
Datum
rp_rejoin(PG_FUNCTION_ARGS)
{
	ErrorContextCallback hide = {.callback = rp_invite_hide, .previous = error_context_stack};
	RpJob *job;

	error_context_stack = &hide;
	rp_setup_required("replp2p.rejoin()");
	/* the worker commits what it does */
	PreventInTransactionBlock(true, "replp2p.rejoin()");
	need_required();
	if (!request_reserve(PG_ARGISNULL(0) ? "" : text_to_cstring(PG_GETARG_TEXT_PP(0)),
						 PG_ARGISNULL(1) ? "" : text_to_cstring(PG_GETARG_TEXT_PP(1)),
						 BUSY_PATIENCE_MS))
		ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
				errmsg("another process executes replp2p.rejoin()"),
				errhint("Try again when it has ended."));
	job = &rp_shared->rejoin->job;
	rp_job_await(job, "rejoin", "rp_rejoin_main");
	if (!rp_job_finish(job, AGAIN_HINT))
		ereport(ERROR, errcode(ERRCODE_ADMIN_SHUTDOWN), errmsg("the worker was ended"),
				errhint(AGAIN_HINT));
	error_context_stack = hide.previous;
	PG_RETURN_VOID();
}
