/*
 * checks.c
 *	  The checks of a running node, and how they run.
 *
 * All checks of one run read the same snapshot of shared memory (membership/node_view.c). Some also
 * read tables. An error in one check, such as a lock that it did not get, must not hide what the
 * others find. So each runs in a subtransaction, and a check that has failed reports UNKNOWN.
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/memutils.h"
#include "utils/resowner.h"

#include "health/check_leader.h"
#include "health/check_subscriptions.h"
#include "health/checks.h"
#include "support/attempt.h"
#include "support/error_text.h"

/* In the order in which an operator wants to read them. */
const RpCheck rp_checks[] = {
	{"ready", rp_check_ready, "the node is active"},
	{"workers", rp_check_workers, "all workers are running"},
	{"worker_errors", rp_check_worker_errors, "no worker has failed within the last hour"},
	{"capture", rp_check_capture, "capture keeps up with the WAL"},
	{"own_log", rp_check_own_log,
	 "no damage is known, and no member has more transactions of this "
	 "node than the node itself"},
	{"clones", rp_check_clones, "no node is running twice"},
	{"members", rp_check_members, "all members can be reached, and follow the protocol", true},
	{"versions", rp_check_versions,
	 "library and extension have the same release, and all members "
	 "have a common protocol version with it"},
	{"settings", rp_check_settings, "the settings of the server suit its nodes"},
	{"synchronous", rp_check_synchronous, "no commit waits long for other nodes"},
	{"leader", rp_check_leader, "the group needs no leader", true},
	{"redundancy", rp_check_redundancy, "only an active node knows how many nodes may fail"},
	{"replication_origins", rp_check_origins, "there are enough for all members"},
	{"evictions", rp_check_evictions, "no eviction is in progress", true},
	{"node_names", rp_check_node_names, "the names of the members are different", true},
	{"apply", rp_check_apply, "no changes are paused, held or failing", true},
	{"slow_changes", rp_check_slow_changes, "no change is taking long to apply", true},
	{"lag", rp_check_lag, "the changes of all members are applied in time", true},
	{"flow_control", rp_check_flow, "no writes are slowed down for another member", true},
	{"clock", rp_check_clock, "the clocks agree", true},
	{"log_size", rp_check_log_size, "the change logs are within replp2p.max_log_size", true},
	{"archive", rp_check_archive, "no WAL file has waited long to be archived"},
	{"kept", rp_check_kept, NULL, true},
	{"tables", rp_check_tables, "all tables are replicated"},
	{"placements", rp_check_placements,
	 "all replicas of tables that are not on all nodes exist, and can be reached"},
	{"feeds", rp_check_feeds, "no feed has stopped, fails or is late", true},
	{"subscriptions", rp_check_subscriptions,
	 "no subscription is known to bring rows that the group has already"},
	{"triggers", rp_check_triggers, "no trigger has failed for a row of another node"},
	{"locks", rp_check_locks, "no advisory lock is known to have holders on two nodes"},
	{"schema", rp_check_schema, "all schema changes are applied"},
	{"sequences", rp_check_sequences, "the nodes generate different values, and enough are left"},
	{"displaced_rows", rp_check_displaced, "no lost work is kept out of its table"},
	{"orphans", rp_check_orphans, "no foreign key is known to be violated"},
	{"conflicts", rp_check_conflicts, "no more conflicts than replp2p.conflict_warning"},
	{"skipped_changes", rp_check_skipped, "no change was skipped"},
	{"equality", rp_check_equality,
	 "replp2p.verify() has found no difference between the nodes, if it was called"},
	{"drill", rp_check_drill, "replp2p.unreachable_peers is not set"},
	{"report", rp_check_report, "the other nodes get the findings of this node"},
	{NULL, NULL, NULL}};

const char *
rp_check_name_find(const char *name)
{
	for (const RpCheck *check = rp_checks; check->name != NULL; check++)
	{
		if (strcmp(check->name, name) == 0)
			return check->name;
	}
	return NULL;
}

/* Return false if an error must end the transaction, because somebody or the server wants that. */
static bool
is_no_interruption(int sqlerrcode)
{
	return ERRCODE_TO_CATEGORY(sqlerrcode) != ERRCODE_TO_CATEGORY(ERRCODE_OPERATOR_INTERVENTION);
}

typedef struct Call
{
	RpHealthRun *run;
	const RpCheck *check;
} Call;

/* Callback of rp_attempt_if(). */
static void
run_call(void *call)
{
	((Call *) call)->check->run(((Call *) call)->run);
}

void
rp_check_run(RpHealthRun *run, const RpCheck *check)
{
	char text[RP_ERROR_TEXT_SIZE];
	ErrorData *error;

	run->out.check = check->name;
	run->fine = check->fine;
	if (check->of_members && run->view->status == RP_NODE_EVICTED)
	{
		run->fine = "an evicted node has no contact with the group: see the check \"ready\"";
		return;
	}
	error = rp_attempt_if(run_call, &(Call) {run, check}, is_no_interruption);
	if (error == NULL)
		return;
	strlcpy(text, error->message, sizeof(text));
	rp_error_hide_rows(text, rp_error_quotes_rows(error->sqlerrcode));
	FreeErrorData(error);
	rp_found(run, P2P_FOUND_NOT_CHECKED, (RpFacts) {.a = check->name, .more = rp_because(text)});
}
