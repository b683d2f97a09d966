/*
 * check_settings.c
 *	  Checks whether the settings of the server suit its nodes. They may have changed since a node
 *	  was created.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "replication/slot.h"
#include "utils/builtins.h"
#include "utils/guc.h"

#include "health/check_profile.h"
#include "health/checks.h"
#include "health/kinds.h"
#include "node/lifecycle/prerequisites.h"
#include "node/progress/leadership.h"
#include "server/compat_decoding.h"
#include "server/compat_slots.h"

/* Connections that each other member holds: gossip/peers.c, and leader/links.c. */
#define LINKS 2
#define LINKS_WITH_LEADER 3

/* Return how many connections ordinary roles can have, such as the role for peers. */
static int
connections_allowed(void)
{
	const char *reserved = GetConfigOption("reserved_connections", true, false);

	return MaxConnections - (reserved == NULL ? 0 : pg_strtoint32(reserved)) -
		   pg_strtoint32(GetConfigOption("superuser_reserved_connections", false, false));
}

/* Return how many connections other members need to all nodes of this server. */
static int
connections_needed(void)
{
	int needed = 0;

	for (int i = 0; rp_shared != NULL && i < rp_shared->max_nodes; i++)
	{
		RpNode *node = rp_node_at(i);

		if (node == NULL)
			continue;
		LWLockAcquire(&node->lock, LW_SHARED);
		for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
		{
			const RpMember *member = &node->members[slot];

			if (member->status == RP_MEMBER_ADMITTED && member->linkage != RP_LINKAGE_NONE)
				needed += (rp_election_runs(node) ? LINKS_WITH_LEADER : LINKS) +
						  (member->linkage == RP_LINKAGE_TUNNEL);
		}
		LWLockRelease(&node->lock);
	}
	return needed;
}

/*
 * Return the facts about connections; severity 0 = there are enough. The warning begins at half of
 * them, because more need a restart of each server.
 */
static RpFacts
connections_judge(int joined)
{
	RpFacts facts = {.number1 = connections_needed() + joined * LINKS,
					 .number2 = connections_allowed()};

	if (facts.number1 >= facts.number2)
		facts.severity = P2P_SEVERITY_CRITICAL;
	else if (facts.number1 > facts.number2 / 2)
		facts.severity = P2P_SEVERITY_WARNING;
	return facts;
}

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
rp_check_settings(RpHealthRun *run)
{
	P2pFinding limits[2];
	int n = slot_limits(limits);
	RpFacts connections = connections_judge(0);
	int nodes = 0;
	int needed;

	LWLockAcquire(&rp_shared->lock, LW_SHARED);
	for (int i = 0; i < rp_shared->max_nodes; i++)
		nodes += rp_shared->nodes[i].in_use ? 1 : 0;
	LWLockRelease(&rp_shared->lock);
	needed = rp_workers_needed(nodes);
	if (max_worker_processes < needed)
		rp_found(run, P2P_FOUND_SETTING_LOW,
				 (RpFacts) {.a = "max_worker_processes",
							.number1 = max_worker_processes,
							.number2 = needed});
	if (connections.severity != 0)
		rp_found(run, P2P_FOUND_FEW_CONNECTIONS, connections);
	if (wal_level < RP_WAL_LEVEL)
		rp_finding(&run->out, CRITICAL_STATUS,
				   "Set wal_level = " RP_WAL_LEVEL_NAME " and restart the server.",
				   "wal_level is lower than " RP_WAL_LEVEL_NAME);
	for (int i = 0; i < n; i++)
		rp_found(run, P2P_FOUND_SLOT_LIMIT,
				 (RpFacts) {.a = limits[i].names[0],
							.b = limits[i].names[1],
							.number1 = limits[i].numbers[0],
							.number2 = limits[i].numbers[1]});
	rp_profile_find(run);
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

void
rp_find_connections(RpFindings *out, int joined)
{
	const RpKind *kind = rp_kind(P2P_FOUND_FEW_CONNECTIONS);
	RpFacts facts = connections_judge(joined);
	P2pFinding finding = {.numbers = {facts.number1, facts.number2}};
	int room = (int) (facts.number2 / 2 - facts.number1);

	if (facts.severity == 0)
		rp_finding(out, OK_STATUS, NULL,
				   "half of the connections are enough for %d more members, or %d in a group with "
				   "a leader",
				   room / LINKS, room / LINKS_WITH_LEADER);
	else
		rp_finding(out, facts.severity == P2P_SEVERITY_CRITICAL ? CRITICAL_STATUS : WARNING_STATUS,
				   psprintf("Set max_connections to %d or more and restart the server. That "
							"leaves %d for the clients.",
							MaxConnections + (int) (2 * facts.number1 - facts.number2),
							(int) facts.number1),
				   "%s", rp_kind_text(kind->detail, &finding, NULL));
}
