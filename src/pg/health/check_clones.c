/*
 * check_clones.c
 *	  Checks whether a clone of a node is running.
 */
#include "postgres.h"

#include "health/checks.h"
#include "membership/clones.h"
#include "node/status/faults.h"
#include "support/monotonic.h"

/* Return whether another server that runs as this node was heard recently. */
static bool
clone_runs(RpNode *node)
{
	int64 alive_us;

	LWLockAcquire(&node->lock, LW_SHARED);
	alive_us = node->clones->rival.alive_us;
	LWLockRelease(&node->lock);
	return alive_us != 0 && alive_us > rp_monotonic_us() - RP_CLONE_ENDED_US;
}

bool
rp_is_clone(RpNode *node)
{
	return rp_node_has_fault(node, RP_FAULT_CLONE) && clone_runs(node);
}

/* Is this server a clone, or may it be one? Which members have a running clone? */
void
rp_check_clones(RpHealthRun *run)
{
	RpNode *node = run->node;

	if (rp_is_clone(node))
		rp_found(run, P2P_FOUND_IS_CLONE, (RpFacts) {0});
	else if (rp_node_has_fault(node, RP_FAULT_CLONE) && !rp_node_has_fault(node, RP_FAULT_RESTORED))
		rp_found(run, P2P_FOUND_MAY_BE_CLONE, (RpFacts) {0});
	for (int i = 0; i < RP_MAX_CLONES; i++)
	{
		char name[NAMEDATALEN] = "";
		char address[64];
		TimestampTz found_at;

		LWLockAcquire(&node->lock, LW_SHARED);
		if (rp_clone_runs_beside(node, &node->clones->entries[i]))
			strlcpy(name, node->members[node->clones->entries[i].slot].name, sizeof(name));
		strlcpy(address, node->clones->entries[i].address, sizeof(address));
		found_at = node->clones->entries[i].found_at;
		LWLockRelease(&node->lock);
		if (name[0] != '\0')
			rp_found(run, P2P_FOUND_RUNS_TWICE,
					 (RpFacts) {.a = name,
								.since = found_at,
								.more = address[0] == '\0' ? NULL
														   : psprintf(" at address %s", address)});
	}
}
