/*
 * rejoin.c
 *	  SQL functions rejoin() and restore_group(): let a node that has lost its state become a member
 *	  again, with the rows that it has.
 *
 * That takes several transactions, so a worker does it (steps.c). The function waits for the
 * worker, and raises its error. One rejoin runs at a time in the whole server. It is reserved in
 * RpShared.rejoin.
 */
#include "postgres.h"

#include "access/xact.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/memutils.h"

#include "p2p_crypto.h"

#include "log/changelog.h"
#include "membership/setup.h"
#include "node/progress/leadership.h"
#include "node/workers/worker.h"
#include "rejoin/steps.h"
#include "support/directory.h"
#include "support/wait.h"

/* How long a call waits for the end of an automatic attempt. Most take some seconds. */
#define BUSY_TIMEOUT_MS 10000
/* For so many leases, restore_group() waits for the election. */
#define ELECTION_LEASES 3
#define LOOK_MS 20

PG_FUNCTION_INFO_V1(rp_rejoin);
PG_FUNCTION_INFO_V1(rp_restore_group);
PGDLLEXPORT void rp_rejoin_main(Datum dboid);

static void
request_run(void *unused)
{
	RpRejoin *shared = rp_shared->rejoin;
	RpRejoinRequest *request = rp_secret_alloc(sizeof(RpRejoinRequest));

	LWLockAcquire(&shared->job.lock, LW_EXCLUSIVE);
	*request = shared->request;
	p2p_wipe(&shared->request, sizeof(shared->request));
	LWLockRelease(&shared->job.lock);
	rp_rejoin_run(request);
}

/* Run the worker. */
void
rp_rejoin_main(Datum dboid)
{
	rp_rejoin_worker_open(dboid, "rejoin");
	rp_job_work(&rp_shared->rejoin->job, request_run, NULL);
}

/* ERROR if the change logs are probably just not mounted. */
static void
log_folder_required(void)
{
	const char *folder = rp_log_folder_lost(MyDatabaseId);

	if (rp_node_current() != NULL && folder != NULL)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("the folder \"%s\" of the change logs is missing", folder),
				errhint("Mount its disk, or restore the folder. The node then continues without "
						"this function. If the logs are lost for good, create an empty folder "
						"there, which belongs to the server's user, and call replp2p.rejoin() "
						"again."));
}

/* Let the worker carry out the request of an SQL function. */
static void
request_await(const char *function, const RpRejoinRequest *request)
{
	const char *hint = psprintf("Call %s again.", function);
	RpJob *job;

	rp_setup_required(function);
	PreventInTransactionBlock(true, function); /* the worker commits what it does */
	if (request->name[0] == '\0')              /* a backup need not include them */
		log_folder_required();
	job = &rp_shared->rejoin->job;
	if (!rp_job_reserve(job, BUSY_TIMEOUT_MS))
		ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
				errmsg("another process executes replp2p.rejoin()"),
				errhint("Try again when it has ended."));
	LWLockAcquire(&job->lock, LW_EXCLUSIVE);
	rp_shared->rejoin->request = *request;
	LWLockRelease(&job->lock);
	rp_job_await(job, "rejoin", "rp_rejoin_main");
	if (!rp_job_finish(job, hint))
		ereport(ERROR, errcode(ERRCODE_ADMIN_SHUTDOWN), errmsg("the worker was ended"),
				errhint("%s", hint));
}

/* SQL: rejoin(invite text, dsn text, unsent text, node_name name, role text). */
Datum
rp_rejoin(PG_FUNCTION_ARGS)
{
	ErrorContextCallback hide = {.callback = rp_invite_hide, .previous = error_context_stack};
	RpRejoinRequest *request = rp_secret_alloc(sizeof(RpRejoinRequest));
	const char *unsent;

	error_context_stack = &hide;
	if (!PG_ARGISNULL(0))
		text_to_cstring_buffer(PG_GETARG_TEXT_PP(0), request->invite, sizeof(request->invite));
	if (!PG_ARGISNULL(1))
		text_to_cstring_buffer(PG_GETARG_TEXT_PP(1), request->dsn, sizeof(request->dsn));
	if (!PG_ARGISNULL(3))
	{
		strlcpy(request->name, NameStr(*PG_GETARG_NAME(3)), sizeof(request->name));
		rp_name_required("node", request->name);
	}
	if (!PG_ARGISNULL(4))
		strlcpy(request->role, rp_role_name(rp_role_required(RP_ARG_TEXT(4, "role"))),
				sizeof(request->role));
	unsent = RP_ARG_TEXT(2, "unsent");
	request->discards = strcmp(unsent, "discard") == 0;
	if (!request->discards && strcmp(unsent, "publish") != 0)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("invalid value of argument unsent: \"%s\"", unsent),
				errhint("The values are 'publish' and 'discard'."));
	request_await("replp2p.rejoin()", request);
	error_context_stack = hide.previous;
	PG_RETURN_VOID();
}

/* If the restored group has a leader, wait until this node leads, and say so. */
static void
leader_await(void)
{
	int64 until_us = rp_monotonic_us() + ELECTION_LEASES * (int64) rp_leader_lease_ms * 1000;
	RpNode *node = rp_node_current();

	if (node == NULL || rp_election(node).state == P2P_ELECTION_FREE)
		return;
	while (!rp_leads_with_lease(node, rp_election(node)) && rp_monotonic_us() < until_us)
		rp_pause(LOOK_MS, RP_WAIT_ELECTION);
	if (rp_leads_with_lease(node, rp_election(node)))
		ereport(NOTICE, errmsg("the group had a leader, and this node leads it now"),
				errdetail("The other nodes vote again when they have joined."));
	else
		ereport(WARNING, errmsg("the group had a leader, but this node does not lead it yet"),
				errdetail("No node accepts writes until then."), errhint("See replp2p.health()."));
}

/* SQL: restore_group(dsn text). */
Datum
rp_restore_group(PG_FUNCTION_ARGS)
{
	RpRejoinRequest request = {.restores = true};

	if (!PG_ARGISNULL(0))
		text_to_cstring_buffer(PG_GETARG_TEXT_PP(0), request.dsn, sizeof(request.dsn));
	request_await("replp2p.restore_group()", &request);
	leader_await();
	PG_RETURN_VOID();
}
