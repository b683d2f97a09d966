/*
 * finder.c
 *	  Finds nodes that have neither a slot nor files, once after each start of the server.
 *
 * The launcher finds a node by its replication slot or its folder. A physical standby that was
 * created before its database became a node has neither, but it has the tables of the node. After
 * its promotion, clients would write there, and nobody would notice that these writes reach no
 * other node. The standby also has the node's replication origins, because they are in a catalog
 * that all databases share. So this worker reserves an entry for each database that appears in the
 * name of an origin. The gossip worker then determines whether the database is a node.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "tcop/tcopprot.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "node/lifecycle/standby.h"
#include "node/lifecycle/sweep.h"
#include "node/names.h"
#include "node/workers/worker.h"
#include "support/wait.h"

/* Reserve the entry of a database. Return whether it needs a failover, as on a promoted standby. */
static bool
node_resume(Oid dboid)
{
	bool is_new = rp_node_find(dboid) == NULL;
	RpNode *node = rp_node_reserve(dboid);

	if (node == NULL)
		return false;
	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	node->resumed |= is_new;
	LWLockRelease(&node->lock);
	return rp_is_successor(node);
}

/*
 * Start the failover of a node. Queries that began on the standby can still have all worker slots.
 */
static void
failover_start(Oid dboid)
{
	while (!rp_worker_start(dboid, "failover", "rp_failover_main", 0, NULL))
	{
		rp_worker_slot_warn("failover");
		rp_pause(RP_NO_SLOT_RETRY_MS, RP_WAIT_WORKER);
	}
}

/* Main function of the worker. connect_to: any database. */
void
rp_finder_main(Datum connect_to)
{
	List *databases = NIL;
	List *successors = NIL;
	List *names;
	ListCell *cell;

	pqsignal(SIGTERM, die); /* the default handler would exit in the middle of a commit */
	BackgroundWorkerUnblockSignals();
	BackgroundWorkerInitializeConnectionByOid(DatumGetObjectId(connect_to), InvalidOid,
											  BGWORKER_BYPASS_ALLOWCONN);
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	names = rp_origins_list(RP_ORIGIN_PREFIX);
	foreach(cell, names)
	{
		Oid dboid;

		if (sscanf(lfirst(cell), RP_ORIGIN_PREFIX "%u_", &dboid) == 1 && OidIsValid(dboid))
			databases = list_append_unique_oid(databases, dboid);
	}
	foreach(cell, databases)
	{
		MemoryContext old = MemoryContextSwitchTo(TopMemoryContext); /* outlasts the commit */

		if (node_resume(lfirst_oid(cell)))
			successors = lappend_oid(successors, lfirst_oid(cell));
		MemoryContextSwitchTo(old);
	}
	PopActiveSnapshot();
	CommitTransactionCommand();
	rp_launcher_wake();
	foreach(cell, successors)
		failover_start(lfirst_oid(cell));
}
