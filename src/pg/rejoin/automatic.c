/*
 * automatic.c
 *	  Lets a node that has lost its state join its group again without a call.
 *
 * There are three ways to get here:
 *
 *	  finder		 after the promotion of a standby (node/lifecycle/standby.h), unless
 *					 replp2p.rejoin is manual. This is a failover
 *	  health worker	 with replp2p.rejoin = auto, if the data directory was restored, or the slot or
 *					 the change logs are lost. A node that was only cloned or moved can be the same
 *					 member as before, so it waits for confirm_node(). Unless replp2p.rejoin is
 *					 manual, also to take back what was written without the library
 *	  launcher		 if the server was stopped before the node had joined again
 *
 * A failover is retried until the members agree (ask.c). But if the primary outlives the promotion,
 * the standby gives up for good. Otherwise it would replace the primary at its next restart.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "link/dsn.h"
#include "log/changelog.h"
#include "node/lifecycle/standby.h"
#include "node/local_node.h"
#include "node/progress/status_wait.h"
#include "node/status/faults.h"
#include "node/subjects/join_progress.h"
#include "node/workers/reload.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "rejoin/ask.h"
#include "rejoin/automatic.h"
#include "rejoin/steps.h"
#include "support/backoff.h"
#include "support/directory.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "support/wait.h"

/* Longest pause of the health worker between two attempts. The first is replp2p.dead_after. */
#define PAUSE_LAST_MS (3600 * 1000)
/* Time between two attempts after a member has evicted the node. It doubles. */
#define RETRY_FIRST_MS 500
#define RETRY_LAST_MS 60000
/* For so long, a failover is retried quickly. */
#define FAILOVER_US (10 * USECS_PER_MINUTE)
#define FAILOVER_RETRY_MS 500
/* A primary that runs so long after the promotion has outlived it. */
#define OUTLIVED_US ((2 * (int64) rp_dead_after_s + 5) * USECS_PER_SEC)

PGDLLEXPORT void rp_rejoin_alone_main(Datum dboid);
PGDLLEXPORT void rp_failover_main(Datum dboid);

bool
rp_auto_rejoin_is_due(RpNode *node)
{
	uint32 faults = rp_node_faults(node);
	uint32 causes = RP_FAULT_UNGUARDED;

	if (rp_was_standby(node))
		return rp_rejoin_mode != RP_REJOIN_MANUAL && rp_is_successor(node);
	if (rp_rejoin_mode == RP_REJOIN_AUTO)
		causes |= RP_FAULT_RESTORED | RP_FAULT_NO_SLOT | RP_FAULT_NO_LOG | RP_FAULT_NO_CAPTURE;
	return rp_rejoin_mode != RP_REJOIN_MANUAL && rp_node_status(node) == RP_NODE_ACTIVE &&
		   (faults & causes) != 0 && (faults & (RP_FAULT_NO_KEY | RP_FAULT_EVICTED)) == 0 &&
		   rp_log_folder_lost(node->dboid) == NULL;
}

void
rp_auto_rejoin_start(RpNode *node)
{
	static RpBackoff retry;
	int first_ms = rp_dead_after_s * 1000;

	if (!rp_auto_rejoin_is_due(node) || rp_was_standby(node))
		rp_backoff_reset(&retry);
	else if (retry.due_us == 0)
	{
		/* until then, no member would believe that no other server runs as this node */
		retry.due_us = rp_monotonic_us() + first_ms * INT64CONST(1000);
	}
	else if (rp_backoff_is_due(&retry) && !OidIsValid(rp_job_database(&rp_shared->rejoin->job)))
	{
		rp_backoff_fail(&retry, first_ms, PAUSE_LAST_MS);
		ereport(LOG,
				errmsg("this node has lost its state, and joins its group again (replp2p.rejoin)"));
		(void) rp_worker_start(node->dboid, "rejoin", "rp_rejoin_alone_main", 0, NULL);
	}
}

/* Show the current error in health(), and log it unless it repeats the last one. */
static void
attempt_failed(void)
{
	RpNode *node = rp_node_find(MyDatabaseId);
	const ErrorData *error = CopyErrorData();
	char text[RP_ERROR_TEXT_SIZE];
	bool is_new = true;

	LWLockReleaseAll();
	rp_text_store(text, sizeof(text),
				  error->detail == NULL ? error->message
										: psprintf("%s: %s", error->message, error->detail));
	if (node != NULL)
	{
		LWLockAcquire(&node->join->lock, LW_EXCLUSIVE);
		is_new = strcmp(text, node->join->last_error.message) != 0;
		rp_error_set(&node->join->last_error, text, error->hint,
					 rp_error_quotes_rows(error->sqlerrcode));
		LWLockRelease(&node->join->lock);
	}
	if (is_new)
		EmitErrorReport();
	FlushErrorState();
	AbortOutOfAnyTransaction();
}

/* Try to join again, in CurrentMemoryContext. Returns the SQLSTATE of an error, or 0. */
static int
attempt(void)
{
	MemoryContext memory = CurrentMemoryContext;
	volatile int code = 0;

	if (!rp_job_reserve(&rp_shared->rejoin->job, 0))
		return ERRCODE_OBJECT_IN_USE;
	PG_TRY();
	{
		rp_rejoin_run(&(RpRejoinRequest) {.is_automatic = true});
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(memory);
		code = geterrcode();
		attempt_failed();
	}
	PG_END_TRY();
	rp_job_release(&rp_shared->rejoin->job);
	MemoryContextSwitchTo(memory);
	return code;
}

static void
attempt_await(long ms)
{
	MemoryContextReset(CurrentMemoryContext);
	rp_pause(ms, RP_WAIT_RETRY);
	(void) rp_reload_process();
}

/* An unused invite must be retried, because the node is evicted already. */
void
rp_rejoin_alone_main(Datum dboid)
{
	rp_rejoin_worker_open(dboid, "rejoin");
	for (long ms = RETRY_FIRST_MS; attempt() != 0 && rp_rejoin_is_begun();
		 ms = Min(2 * ms, RETRY_LAST_MS))
		attempt_await(ms);
}

/* Begin a failover, and read the node's dsn. Returns false if the database is not a node. */
static bool
failover_begin(RpNode *node, char dsn[P2P_DSN_SIZE])
{
	MemoryContext memory = CurrentMemoryContext;
	bool is_node;

	StartTransactionCommand();
	is_node = node != NULL && rp_local_node_exists() && rp_is_successor(node);
	if (is_node)
	{
		rp_successor_set(node, true);
		strlcpy(dsn, rp_catalog_text("SELECT dsn FROM replp2p.local_node", NULL, 0), P2P_DSN_SIZE);
	}
	CommitTransactionCommand();
	MemoryContextSwitchTo(memory);
	return is_node;
}

static bool
leads_elsewhere(const char *dsn)
{
	RpDsnProbe probe;

	rp_dsn_probe(dsn, &probe);
	return probe.fault == RP_DSN_FINE && !probe.here;
}

void
rp_failover_main(Datum dboid)
{
	int64 began_us = rp_monotonic_us();
	char dsn[P2P_DSN_SIZE];
	RpNode *node;

	rp_rejoin_worker_open(dboid, "failover");
	if (!failover_begin(rp_node_current(), dsn))
		return;
	while ((node = rp_node_current()) != NULL ? rp_auto_rejoin_is_due(node) : rp_rejoin_is_begun())
	{
		int64 age_us = rp_monotonic_us() - began_us;
		int code = attempt();

		if (code != 0 && node != NULL && age_us > OUTLIVED_US && rp_is_successor(node) &&
			!rp_rejoin_is_begun() && (code == RP_PLACE_IS_TAKEN || leads_elsewhere(dsn)))
			rp_successor_set(node, false);
		attempt_await(age_us > FAILOVER_US ? rp_dead_after_s * 1000L : FAILOVER_RETRY_MS);
	}
}
