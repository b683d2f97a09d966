/*
 * check_synchronous.c
 *	  Checks commits that wait for other members, if synchronous_standby_names contains replp2p.
 */
#include "postgres.h"

#include "commands/dbcommands.h"
#include "lib/stringinfo.h"
#include "replication/walsender.h"
#include "utils/lsyscache.h"

#include "health/checks.h"
#include "node/lifecycle/launcher.h"
#include "node/progress/sync_state.h"
#include "support/monotonic.h"
#include "sync/acked.h"
#include "sync/demand.h"

#define EVICTED_HINT \
	"No member acknowledges what an evicted node commits. " \
	"Remove replp2p from synchronous_standby_names, and reload."

/* A shorter wait is not worth a finding. */
#define LONG_WAIT_US 2000000

/*
 * Return what waiting commits lack, or NULL. All databases of the server share one queue. So if the
 * commits of this database lack nothing, commits of another database block them.
 */
static const char *
lacking_find(RpNode *here, const RpSync *sync)
{
	StringInfoData lacking;

	initStringInfo(&lacking);
	rp_acked_explain(here, sync->waits_for, sync->waits_lsn, &lacking);
	if (lacking.len > 0)
		return psprintf(": acknowledged by %s", lacking.data);
	for (int i = 0; i < rp_shared->max_nodes; i++)
	{
		RpNode *node = rp_node_at(i);
		const char *database;

		if (node == NULL || node == here)
			continue;
		rp_acked_explain(node, sync->waits_for, sync->waits_lsn, &lacking);
		database = lacking.len > 0 ? get_database_name(node->dboid) : NULL;
		if (database != NULL)
			return psprintf(", because of earlier ones in database \"%s\": acknowledged by %s",
							database, lacking.data);
		resetStringInfo(&lacking);
	}
	return NULL;
}

void
rp_check_synchronous(RpHealthRun *run)
{
	RpSync sync;
	const char *lacking;
	int needed;
	int others;
	int64 waited_us;

	if (!rp_sync_is_wanted())
		return;
	if (max_wal_senders == 0)
		rp_finding(
			&run->out, CRITICAL_STATUS, "Set max_wal_senders to 1 or more and restart the server.",
			"commits do not wait for other nodes, although synchronous_standby_names contains "
			"replp2p: max_wal_senders is 0");
	LWLockAcquire(&rp_shared->sync->lock, LW_SHARED);
	sync = *rp_shared->sync;
	LWLockRelease(&rp_shared->sync->lock);
	if (sync.walsender == 0)
		rp_found(run, P2P_FOUND_COMMITS_UNSEEN,
				 (RpFacts) {.more = rp_because(sync.last_error.message)});
	if (rp_waits_only_on_demand(run->node) && !rp_demand_exists(run->node))
		return;
	if (rp_acked_is_impossible(run->node, sync.waits_us != 0 ? sync.waits_for : RP_ACK_STORED,
							   &needed, &others))
		rp_found(run, P2P_FOUND_FEW_TO_AWAIT, (RpFacts) {.number1 = needed, .number2 = others});

	waited_us = sync.waits_us == 0 ? 0 : rp_monotonic_us() - sync.waits_us;
	if (!sync.alone && waited_us < LONG_WAIT_US)
		return;
	lacking = lacking_find(run->node, &sync);
	if (lacking != NULL)
		rp_found(run, sync.alone ? P2P_FOUND_COMMITS_ALONE : P2P_FOUND_COMMITS_WAIT,
				 (RpFacts) {.number1 = waited_us,
							.more = lacking,
							.hint = run->view->status == RP_NODE_EVICTED ? EVICTED_HINT : NULL});
}
