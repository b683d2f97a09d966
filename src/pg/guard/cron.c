/*
 * cron.c
 *	  Lets only one node run the jobs of pg_cron.
 *
 * The jobs are rows of cron.job, so all nodes have them, and each server's scheduler would run
 * them. They belong to the leader. Without one, they belong to the oldest member that accepts
 * writes, and to a spoke only if there is no other. That changes only with the membership: a node
 * that seems to be down may still run them.
 *
 * pg_cron has no hook, but its scheduler commits when it connects, and before it starts a job:
 *
 *	  at its first commit	it waits until the jobs belong to this node, and then starts again
 *	  at any later one		it exits if they do not; the postmaster starts it again
 *
 * A scheduler begins with the minute after its start, so the next node repeats no run. Nothing
 * happens if cron.job is excluded, because the node then has jobs of its own.
 *
 * Called by hooks.c, and by health/watch.c.
 */
#include "postgres.h"

#include <signal.h>

#include "access/xact.h"
#include "catalog/pg_database.h"
#include "commands/extension.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "storage/lmgr.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/inval.h"
#include "utils/resowner.h"
#include "utils/snapmgr.h"

#include "guard/cron.h"
#include "membership/write_refusal.h"
#include "node/lifecycle/shutdown.h"
#include "node/local_node.h"
#include "node/progress/leadership.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "server/compat_locks.h"
#include "support/attempt.h"
#include "support/wait.h"
#include "tables/tables.h"

#define LOOK_MS 500

static bool cron_is_loaded(void);
static Oid replicated_jobs(void);
static bool runs_jobs(void);
static void scheduler_wait(void);
static void ports_follow(void *arg);

void
rp_cron_pre_commit(void)
{
	Oid jobs;

	if (!cron_is_loaded() || !OidIsValid(MyDatabaseId))
		return;
	if (rp_in_worker)
	{
		/* pg_cron's own trigger, which makes the scheduler read the jobs, does not fire here */
		jobs = rp_table_of("cron", "job");
		if (OidIsValid(jobs) && rp_relation_is_locked(jobs, RowExclusiveLock))
			CacheInvalidateRelcacheByRelid(jobs);
	}
	else if (strcmp(MyBgworkerEntry->bgw_function_name, "PgCronLauncherMain") != 0)
		return;
	else if (IsInitProcessingMode())
		scheduler_wait();
	else if (!runs_jobs())
		ereport(FATAL, errcode(ERRCODE_ADMIN_SHUTDOWN),
				errmsg("terminating the pg_cron scheduler, because this node does not run the jobs "
					   "of its group"));
}

void
rp_cron_upkeep(void)
{
	if (!cron_is_loaded())
		return;
	StartTransactionCommand();
	if (OidIsValid(replicated_jobs()) && runs_jobs())
		(void) rp_attempt_if(ports_follow, NULL, rp_is_no_cancellation);
	CommitTransactionCommand();
}

/* Return whether the server has preloaded pg_cron. */
static bool
cron_is_loaded(void)
{
	static int is_loaded = -1;

	if (unlikely(is_loaded < 0))
		is_loaded = GetConfigOption("cron.database_name", true, false) != NULL;
	return is_loaded;
}

/* Return the table of the jobs, or InvalidOid if there is none, or it is excluded. */
static Oid
replicated_jobs(void)
{
	Oid jobs = rp_table_of("cron", "job");

	return rp_table_is_replicated(jobs) && OidIsValid(get_extension_oid("pg_cron", true))
			   ? jobs
			   : InvalidOid;
}

/* Return the slot of the member that runs the jobs if there is no leader, or -1. */
static int
oldest_writer(RpNode *node)
{
	int first = -1;
	ListCell *cell;

	foreach(cell, rp_catalog_oids(
					  "SELECT slot::oid FROM replp2p.members m"
					  " WHERE status = 'admitted' AND role = 'peer' ORDER BY"
					  " (SELECT min(made_at) FROM replp2p.membership WHERE change IN ('c', 'a')"
					  "  AND subject_id = m.node_id AND subject_epoch = m.epoch), node_id"))
	{
		int slot = (int) lfirst_oid(cell);
		bool is_spoke;

		LWLockAcquire(&node->lock, LW_SHARED);
		is_spoke = node->members[slot].is_spoke;
		LWLockRelease(&node->lock);
		if (!is_spoke)
			return slot;
		if (first < 0)
			first = slot;
	}
	return first;
}

/* Return whether the scheduler of this database may run its jobs now. */
static bool
runs_jobs(void)
{
	RpNode *node = rp_node_current();
	P2pElectionState state;

	if (!OidIsValid(replicated_jobs()))
		return true;
	if (!rp_local_node_exists())
		return rp_write_refusal_now() == NULL; /* it may have been removed from its group */
	if (node == NULL || rp_node_status(node) != RP_NODE_ACTIVE)
		return false;
	state = rp_election(node).state;
	if (state != P2P_ELECTION_FREE)
		return p2p_election_leads(state);
	return rp_write_refusal_now() == NULL && oldest_writer(node) == RP_SELF;
}

/* Like runs_jobs(), but keep no lock, no snapshot and no memory. */
static bool
runs_jobs_alone(void)
{
	MemoryContext memory = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	bool runs;

	BeginInternalSubTransaction(NULL);
	AcceptInvalidationMessages();
	runs = runs_jobs();
	RollbackAndReleaseCurrentSubTransaction();
	MemoryContextSwitchTo(memory);
	CurrentResourceOwner = owner;
	InvalidateCatalogSnapshot();
	return runs;
}

/*
 * Wait inside the transaction in which the scheduler connects to its database. After a wait, exit:
 * a leader refuses a transaction that is older than its tenure.
 */
static void
scheduler_wait(void)
{
	if (runs_jobs_alone())
		return;
	ereport(LOG, errmsg("pg_cron scheduler waits until this node runs the jobs of its group"));
	/* the handler of pg_cron only sets a flag for its main loop, and may have done so already */
	pqsignal(SIGTERM, die);
	/* DROP DATABASE must fail or end this process, and not wait for it */
	UnlockSharedObject(DatabaseRelationId, MyDatabaseId, 0, RowExclusiveLock);
	if (!rp_postmaster_is_stopping())
	{
		while (!runs_jobs_alone())
			rp_pause(LOOK_MS, RP_WAIT_NODE_STATUS);
	}
	proc_exit(1);
}

/* Callback of rp_attempt_if(). A job for its own server has the port of the node that scheduled it.
 */
static void
ports_follow(void *arg)
{
	const char *elsewhere =
		"WHERE nodename = current_setting('cron.host', true) AND database = current_database()"
		" AND nodeport <> current_setting('port')::int";

	/* even an UPDATE without rows makes the scheduler read the jobs again */
	if (rp_catalog_execute(psprintf("SELECT FROM cron.job %s", elsewhere), SPI_OK_SELECT, NULL, 0) >
		0)
		(void) rp_catalog_execute(
			psprintf("UPDATE cron.job SET nodeport = current_setting('port')::int %s", elsewhere),
			SPI_OK_UPDATE, NULL, 0);
}
