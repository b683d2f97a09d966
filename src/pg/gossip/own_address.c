/*
 * own_address.c
 *	  Finds out after a start whether this node's dsn leads to another server.
 *
 * If it does, this server is probably a clone, and refuses writes until an operator confirms it
 * (membership/clones.c). This check works even if no other member can be reached. If no server
 * answers, nothing is concluded.
 *
 * Connecting can take as long as replp2p.connect_timeout. So a separate process does it.
 */
#include "postgres.h"

#include "postmaster/bgworker.h"

#include "gossip/own_address.h"
#include "link/dsn.h"
#include "node/status/faults.h"
#include "node/workers/worker.h"

void
rp_own_address_check(RpNode *node)
{
	/* if no worker slot is free, the other members still detect a clone */
	(void) rp_worker_start(node->dboid, "address", "rp_address_main", 0, NULL);
}

/* Main function of the process. */
void
rp_address_main(Datum dboid)
{
	RpNode *node = rp_worker_open_helper(DatumGetObjectId(dboid), "address");
	char dsn[P2P_DSN_SIZE];
	RpDsnProbe probe;

	LWLockAcquire(&node->lock, LW_SHARED);
	strlcpy(dsn, node->members[RP_SELF].dsn, sizeof(dsn));
	LWLockRelease(&node->lock);
	rp_dsn_probe(dsn, &probe);
	if (probe.fault != RP_DSN_FINE || probe.here)
		return;
	ereport(LOG, errmsg("the dsn of this node leads to another server"),
			errdetail("This server may be a clone of the node."),
			errhint("It refuses writes now. See replp2p.health()."));
	rp_node_fault_set(node, RP_FAULT_CLONE, true);
	rp_worker_wake(node, RP_WORKER_GOSSIP);
}
