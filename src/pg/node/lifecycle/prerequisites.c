/*
 * prerequisites.c
 *	  Checks that the server's settings leave room for a node in this database.
 *
 * CREATE EXTENSION, create_group() and join_group() call this (membership/setup.c).
 */
#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "replication/logicallauncher.h"
#include "replication/slot.h"

#include "node/lifecycle/launcher.h"
#include "node/lifecycle/prerequisites.h"
#include "node/shmem.h"
#include "server/compat_decoding.h"
#include "server/compat_origins.h"

/* capture, gossip, apply, and join or health */
#define WORKERS_PER_NODE 4
/* Members that even the smallest group has. */
#define MIN_MEMBERS 2

static void count_needs(int *nodes, int *members);
static bool slots_are_full(void);

/* ereport(elevel) each reason why this cluster cannot have a node in this database. */
void
rp_check_prerequisites(int elevel)
{
	int nodes;
	int members;
	int workers;

	if (rp_shared == NULL)
	{
		ereport(elevel, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("replp2p is not loaded by the server"),
				errhint("Add replp2p to shared_preload_libraries and restart."));
		return;
	}
	if (wal_level < RP_WAL_LEVEL)
		ereport(elevel, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("replp2p requires wal_level = " RP_WAL_LEVEL_NAME),
				errhint("Set wal_level to \"" RP_WAL_LEVEL_NAME "\" and restart."));

	count_needs(&nodes, &members);
	if (nodes > rp_shared->max_nodes)
		ereport(elevel, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("limit of %d nodes in this cluster reached (replp2p.max_databases)",
					   rp_shared->max_nodes),
				errhint("Raise replp2p.max_databases and restart."));
	workers = rp_workers_needed(nodes);
	if (max_worker_processes < workers)
		ereport(elevel, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("max_worker_processes is too small for replp2p"),
				errdetail("It is %d. The %d nodes of this cluster, the launcher and the "
						  "server's own launcher need %d.",
						  max_worker_processes, nodes, workers),
				errhint("Set max_worker_processes to %d or more and restart.", workers));
	if (rp_max_origins < members)
		ereport(elevel, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg(RP_ORIGINS_SETTING " is too small for replp2p"),
				errdetail("It is %d. Each node needs a replication origin for each member of its"
						  " group: %d so far.",
						  rp_max_origins, members),
				errhint("Set " RP_ORIGINS_SETTING " to %d or more and restart.", members));
	if (max_replication_slots < nodes || slots_are_full())
		ereport(elevel, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("max_replication_slots is too small for replp2p"),
				errdetail("It is %d, and each node needs a free slot.", max_replication_slots),
				errhint("Set max_replication_slots to %d or more and restart.",
						Max(max_replication_slots + 1, nodes)));
}

int
rp_workers_needed(int nodes)
{
	return 1 + (rp_sync_is_wanted() ? 1 : 0) + nodes * WORKERS_PER_NODE +
		   (max_logical_replication_workers > 0 ? 1 : 0);
}

/* Count the nodes of this cluster and their members, including a node in this database. */
static void
count_needs(int *nodes, int *members)
{
	RpNode *current = rp_node_current();

	*nodes = current == NULL ? 1 : 0;
	*members = *nodes * MIN_MEMBERS;
	LWLockAcquire(&rp_shared->lock, LW_SHARED);
	for (int i = 0; i < rp_shared->max_nodes; i++)
	{
		RpNode *node = &rp_shared->nodes[i];
		int present = 0;

		if (!node->in_use)
			continue;
		*nodes += 1;
		LWLockAcquire(&node->lock, LW_SHARED);
		for (int slot = 0; slot < node->nmembers; slot++)
			present += node->members[slot].status == RP_MEMBER_ADMITTED;
		*members += Max(present, MIN_MEMBERS);
		LWLockRelease(&node->lock);
	}
	LWLockRelease(&rp_shared->lock);
}

/* Return whether all replication slots are in use and none belongs to this database. */
static bool
slots_are_full(void)
{
	int used = 0;

	if (rp_node_current() != NULL)
		return false; /* it has one, or is about to create it */
	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (int i = 0; i < max_replication_slots; i++)
		used += ReplicationSlotCtl->replication_slots[i].in_use ? 1 : 0;
	LWLockRelease(ReplicationSlotControlLock);
	return used >= max_replication_slots;
}
