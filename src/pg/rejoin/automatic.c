/*
 * automatic.c
 *	  Lets a node that has lost its state join its group again: replp2p.rejoin = auto.
 *
 * The cases are: the data directory was restored from a backup or taken from a standby, or the slot
 * or the change logs are lost. A node that has only been cloned or moved can be the same member as
 * before, so it waits for an administrator (confirm_node). So does a node without a key, or an
 * evicted node: no member would invite it.
 *
 * This file starts the same worker as rejoin() (rejoin.c). The worker checks that no rows would be
 * lost, and otherwise exits with an error (steps.c). It is then restarted after increasing pauses.
 */
#include "postgres.h"

#include "postmaster/bgworker.h"

#include "node/faults.h"
#include "node/worker.h"
#include "rejoin/automatic.h"
#include "rejoin/rejoin.h"
#include "support/backoff.h"
#include "support/directory.h"
#include "support/monotonic.h"
#include "support/settings.h"

/* Longest pause between two attempts. The first pause is replp2p.dead_after. */
#define PAUSE_LAST_MS (3600 * 1000)

bool
rp_auto_rejoin_is_due(RpNode *node)
{
	uint32 faults = rp_node_faults(node);

	return rp_rejoin_mode == RP_REJOIN_AUTO && rp_node_status(node) == RP_NODE_ACTIVE &&
		   (faults & (RP_FAULT_RESTORED | RP_FAULT_NO_SLOT | RP_FAULT_NO_LOG)) != 0 &&
		   (faults & (RP_FAULT_NO_KEY | RP_FAULT_EVICTED)) == 0 &&
		   rp_log_folder_lost(node->dboid) == NULL;
}

void
rp_auto_rejoin_start(RpNode *node)
{
	static RpBackoff retry;
	int first_ms = rp_dead_after_s * 1000;

	if (!rp_auto_rejoin_is_due(node))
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
