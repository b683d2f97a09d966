/*
 * demand.c
 *	  Which commits wait for other members, if they are not those of a leader.
 *
 * A leader needs synchronous_standby_names, which holds for all databases of the server. So the
 * following commits are lowered to synchronous_commit = local, unless real standbys are named, too:
 *
 *	  - those of a database that is no node, because no member would get them;
 *	  - those of a node in another group, if the program has made that setting for a leader, and
 *		neither replp2p.synchronous_nodes nor their synchronous_commit asks for more.
 *
 * The program leaves a note beside its setting (cli/settings.c). Without that note, the operator
 * has made the setting, and may rely on it in each group.
 *
 * The server has one position for all waiting commits. A group whose members are down must not hold
 * it back for commits that do not wait. So each node counts those that do (release.c).
 */
#include "postgres.h"

#include "access/xact.h"
#include "replication/syncrep.h"

#include "node/lifecycle/launcher.h"
#include "node/progress/leadership.h"
#include "node/progress/sync_state.h"
#include "server/setting_records.h"
#include "sync/demand.h"

#define PROGRAMS_NOTE "replp2p_before.synchronous_standby_names"

static pg_atomic_uint32 *counted = NULL; /* the counter that this transaction has raised */

/* Return where a setting has its value from. *setting keeps the definition for the next call. */
static GucSource
source_of(const char *name, const struct config_generic **setting)
{
	if (*setting == NULL && GetConfigOption(name, true, false) != NULL)
		*setting = rp_setting_find(name);
	return *setting != NULL ? (*setting)->source : PGC_S_DEFAULT;
}

static bool
is_only_standby(void)
{
	return rp_sync_is_wanted() && SyncRepConfig->nmembers == 1;
}

bool
rp_commits_wait_unasked(void)
{
	static const struct config_generic *level = NULL;

	return synchronous_commit == SYNCHRONOUS_COMMIT_ON && is_only_standby() &&
		   source_of("synchronous_commit", &level) < PGC_S_GLOBAL;
}

bool
rp_waits_only_on_demand(RpNode *node)
{
	static const struct config_generic *note = NULL;
	static const struct config_generic *quorum = NULL;
	bool any_leader = false;

	for (int i = 0; i < rp_shared->max_nodes; i++)
		any_leader |= rp_node_at(i) != NULL && rp_election_runs(&rp_shared->nodes[i]);
	return any_leader && !rp_election_runs(node) && strcmp(SyncRepStandbyNames, "replp2p") == 0 &&
		   source_of(PROGRAMS_NOTE, &note) == PGC_S_FILE &&
		   source_of("replp2p.synchronous_nodes", &quorum) == PGC_S_DEFAULT;
}

void
rp_commit_level_set(const char *level)
{
	(void) set_config_option("synchronous_commit", level, PGC_USERSET, PGC_S_SESSION,
							 GUC_ACTION_LOCAL, true, 0, false);
}

static pg_atomic_uint32 *
counter_of(const RpNode *node)
{
	return &rp_shared->sync->demands[(node - rp_shared->nodes) % RP_DEMAND_COUNTERS];
}

void
rp_demand_begin(bool is_of_leader)
{
	RpNode *node;
	bool is_needless;

	if (counted != NULL || synchronous_commit <= SYNCHRONOUS_COMMIT_LOCAL_FLUSH)
		return;
	node = rp_node_current();
	is_needless = node == NULL ? rp_shared->nodes_known && is_only_standby()
							   : rp_commits_wait_unasked() && rp_waits_only_on_demand(node);
	if (is_needless && !is_of_leader)
		rp_commit_level_set("local");
	/* not only if it is wanted now, because this process may not have seen a reload yet */
	else if (node != NULL && (rp_sync_is_wanted() || rp_sync_is_running()))
		(void) pg_atomic_fetch_add_u32(counted = counter_of(node), 1);
}

void
rp_demand_end(void)
{
	if (counted != NULL)
		(void) pg_atomic_fetch_sub_u32(counted, 1);
	counted = NULL;
}

void
rp_demand_transaction_utility(RpUtilityCall *call)
{
	TransactionStmtKind kind = castNode(TransactionStmt, call->planned->utilityStmt)->kind;

	if (kind == TRANS_STMT_COMMIT_PREPARED || kind == TRANS_STMT_ROLLBACK_PREPARED)
		rp_demand_begin(false);
	rp_utility_continue(call);
}

/* A commit is counted before its record is written. So read the flush position before this. */
bool
rp_demand_exists(const RpNode *node)
{
	pg_read_barrier();
	return pg_atomic_read_u32(counter_of(node)) > 0;
}
