/*
 * check_settings.c
 *	  Checks whether the settings of the server suit its nodes. They may have changed since a node
 *	  was created.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "replication/slot.h"

#include "health/checks.h"
#include "health/kinds.h"
#include "node/prerequisites.h"
#include "support/compat.h"

/* Find the settings by which the server can invalidate the slot of a node. Return their number. */
static int
slot_limits(P2pFinding limits[2])
{
	int n = 0;

	if (rp_slot_idle_timeout_s() > 0)
		limits[n++] = (P2pFinding) {.names = {"idle_replication_slot_timeout", "s"},
									.numbers = {rp_slot_idle_timeout_s(), 0}};
	if (max_slot_wal_keep_size_mb >= 0)
		limits[n++] = (P2pFinding) {.names = {"max_slot_wal_keep_size", "MB"},
									.numbers = {max_slot_wal_keep_size_mb, -1}};
	return n;
}

void
rp_check_settings(RpCheckup *checkup)
{
	P2pFinding limits[2];
	int n = slot_limits(limits);
	int nodes = 0;
	int needed;

	LWLockAcquire(&rp_shared->lock, LW_SHARED);
	for (int i = 0; i < rp_shared->max_nodes; i++)
		nodes += rp_shared->nodes[i].in_use ? 1 : 0;
	LWLockRelease(&rp_shared->lock);
	needed = rp_workers_needed(nodes);
	if (max_worker_processes < needed)
		rp_found(checkup, P2P_FOUND_SETTING_LOW,
				 (RpFacts) {.a = "max_worker_processes",
							.number1 = max_worker_processes,
							.number2 = needed});
	if (wal_level < RP_WAL_LEVEL)
		rp_finding(&checkup->out, CRITICAL_STATUS,
				   "Set wal_level = " RP_WAL_LEVEL_NAME " and restart the server.",
				   "wal_level is lower than " RP_WAL_LEVEL_NAME);
	for (int i = 0; i < n; i++)
		rp_found(checkup, P2P_FOUND_SLOT_LIMIT,
				 (RpFacts) {.a = limits[i].names[0],
							.b = limits[i].names[1],
							.number1 = limits[i].numbers[0],
							.number2 = limits[i].numbers[1]});
}

void
rp_find_slot_limits(RpFindings *out)
{
	const RpKind *kind = rp_kind(P2P_FOUND_SLOT_LIMIT);
	P2pFinding limits[2];
	int n = slot_limits(limits);

	for (int i = 0; i < n; i++)
		rp_finding(out, WARNING_STATUS, rp_kind_text(kind->hint, &limits[i], NULL), "%s",
				   rp_kind_text(kind->detail, &limits[i], NULL));
}
