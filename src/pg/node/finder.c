/*
 * finder.c
 *	  Finds nodes that have neither a slot nor files, once after each start of the server.
 *
 * The launcher finds a node by its replication slot or its folder. A physical standby that was
 * created before its database became a node has neither, but it has the tables of the node. After
 * its promotion, clients would write there, and nobody would notice that these writes reach no
 * other node. The standby also has the node's replication origins, because they are in a catalog
 * that all databases share. So this worker claims an entry for each database that appears in the
 * name of an origin. The gossip worker then determines whether the database is a node.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "utils/snapmgr.h"

#include "node/names.h"
#include "node/sweep.h"
#include "node/worker.h"

/* Main function of the worker. connect_to: any database. */
void
rp_finder_main(Datum connect_to)
{
	List *names;
	ListCell *cell;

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
			(void) rp_node_claim(dboid);
	}
	PopActiveSnapshot();
	CommitTransactionCommand();
	rp_launcher_wake();
}
