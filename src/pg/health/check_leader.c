/*
 * check_leader.c
 *	  The health check of the election.
 */
#include "postgres.h"

#include "access/xact.h"

#include "health/check_leader.h"
#include "health/kinds.h"
#include "leader/obstacles.h"
#include "leader/takeover.h"
#include "leader/vote.h"
#include "node/status/faults.h"
#include "node/subjects/join_progress.h"
#include "p2p_succession.h"

/* Report void commits, and whether a person must act. */
static void
void_commits_find(RpHealthRun *run)
{
	RpNode *node = run->node;
	const char *cause = NULL;
	const char *hint = "Call replp2p.rejoin().";
	RpError *error = palloc_object(RpError);
	int nfailures;

	LWLockAcquire(&node->join->lock, LW_SHARED);
	*error = node->join->last_error;
	nfailures = node->join->nfailures;
	LWLockRelease(&node->join->lock);
	rp_error_hide_rows(error->message, error->quotes_rows);
	if (node->leadership->is_damaged)
		cause = "its file \"terms\" is damaged";
	else if (rp_node_faults(node) != 0)
		cause = "it has lost its state";
	else if (run->view->status == RP_NODE_ACTIVE && rp_rejoin_mode == RP_REJOIN_MANUAL)
		cause = "replp2p.rejoin is manual";
	else if (nfailures >= RP_REWIND_STUCK_FAILURES)
	{
		cause = error->message;
		/* the hints of a join assume that an error passes */
		hint = error->hint[0] != '\0' && strstr(error->hint, "automatically") == NULL ? error->hint
																					  : NULL;
	}
	if (cause != NULL)
		rp_found(run, P2P_FOUND_REWIND_STUCK, (RpFacts) {.more = rp_because(cause), .hint = hint});
	else
		rp_found(run, P2P_FOUND_VOID_COMMITS, (RpFacts) {.more = rp_because(error->message)});
}

void
rp_check_leader(RpHealthRun *run)
{
	RpNode *node = run->node;
	RpElection election = rp_election(node);
	const RpOutcome *outcome = rp_outcome(node);
	const P2pConfiguration *config = &outcome->record.config;
	P2pObstacle obstacle = outcome->obstacle;
	int leader = rp_leader_slot(node, outcome);
	const char *table_obstacle =
		election.state == P2P_ELECTION_FOLLOWING ? rp_takeover_obstacle() : NULL;

	if (!IsolationUsesXactSnapshot())
		node->leadership->lacks_rows = table_obstacle != NULL;
	if (election.state == P2P_ELECTION_FREE)
		return;
	if (election.state == P2P_ELECTION_VOID)
		void_commits_find(run);
	else if (election.state == P2P_ELECTION_ENDING)
		rp_found(
			run, P2P_FOUND_OPEN_COMMITS,
			(RpFacts) {
				.hint =
					"It first waits for its clients to exit, and for capture. If pg_stat_activity "
					"shows a query that ignores its termination, restart the server."});
	else if (rp_must_hide_tables(node, election))
		rp_found(run, P2P_FOUND_OPEN_COMMITS, (RpFacts) {0});
	else if (config->mode == P2P_MODE_OPENING)
		rp_found(run, P2P_FOUND_NO_LEADER,
				 (RpFacts) {.more = ": the first one waits for the last writes of all members"});
	else if (leader == RP_SELF && election.state == P2P_ELECTION_CLOSING)
		rp_found(run, P2P_FOUND_NO_LEADER,
				 (RpFacts) {.more = ": this node is elected, and waits for earlier commits",
							.hint = "See pg_prepared_xacts and pg_stat_activity."});
	else if (leader == RP_SELF && !p2p_election_leads(election.state))
		rp_found(run, P2P_FOUND_NO_LEADER,
				 (RpFacts) {.more = ": this node is elected, and prepares its tables",
							.hint = "See replp2p.stat_lag."});
	else if (leader < 0 && obstacle == P2P_OBSTACLE_SPOKE)
		rp_found(run, P2P_FOUND_NO_LEADER,
				 (RpFacts) {.hint = "A spoke learns of the leader from its hubs. Repair the "
									"connections to them, or see replp2p.health() there."});
	else if (leader < 0 && obstacle == P2P_OBSTACLE_PRIORITY)
		rp_found(
			run, P2P_FOUND_NO_LEADER,
			(RpFacts) {
				.hint =
					"A majority of the voters must reach one another, and one of them needs a "
					"replp2p.leader_priority above 0. Start the other members, or raise it here."});
	else if (leader < 0)
		rp_found(run, P2P_FOUND_NO_LEADER, (RpFacts) {0});
	else
		run->fine =
			psprintf("node %s leads the group", rp_name_quoted(run->view->members[leader].m.name));
	if (config->mode == P2P_MODE_ON && config->voters.count < RP_MIN_VOTERS)
		rp_found(run, P2P_FOUND_FEW_VOTERS, (RpFacts) {.number1 = config->voters.count});
	if (obstacle == P2P_OBSTACLE_SILENT)
		rp_found(run, P2P_FOUND_SILENT_SERVER, (RpFacts) {0});
	else if (p2p_election_leads(election.state) && p2p_obstacle_is_mild(obstacle))
		rp_found(run, P2P_FOUND_NO_SUCCESSOR,
				 (RpFacts) {.more = rp_because(rp_obstacle_text(obstacle))});
	else if (election.state != P2P_ELECTION_VOID &&
			 (!rp_obstacle_is_intended(obstacle) ||
			  (obstacle == P2P_CAN_LEAD && table_obstacle != NULL)))
		rp_found(run, P2P_FOUND_CANNOT_LEAD,
				 (RpFacts) {.more =
								rp_because(table_obstacle != NULL ? table_obstacle
																  : rp_obstacle_text(obstacle))});
}
