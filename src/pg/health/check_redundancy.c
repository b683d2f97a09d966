/*
 * check_redundancy.c
 *	  The line of health() that says how many more nodes may fail. "replp2p status" and the console
 *	  show the same line.
 *
 * Writes have several needs, such as a majority of the voters and a node that can lead. The line
 * names the need that the fewest failures break, if the worst nodes fail. Schema changes and
 * synchronous commits follow if they would stop earlier.
 *
 * It is no finding: a group of one or two nodes is as its owner wants it, and the check "members"
 * reports each node that is down. Other nodes are assumed to have the settings of this one. A
 * spoke does not learn the priorities of the voters, and assumes that none is 0.
 */
#include "postgres.h"

#include "access/xact.h"

#include "health/checks.h"
#include "membership/members.h"
#include "node/lifecycle/launcher.h"
#include "node/progress/leadership.h"
#include "node/workers/worker.h"
#include "schema/turn/turn_owner.h"
#include "support/settings.h"
#include "sync/acked.h"
#include "sync/demand.h"

/* How far one need is from being broken. */
typedef struct Margin
{
	int spare; /* failures that it survives; -1 = it is broken */
	const char *reason;
} Margin;

static const Margin unlimited = {INT_MAX};

/* The findings with which a member says that it does not take over the clients of another. */
static const uint16 unfit_codes[] = {P2P_FOUND_MAINTENANCE, P2P_FOUND_CANNOT_LEAD,
									 P2P_FOUND_SILENT_SERVER, P2P_FOUND_VOID_COMMITS,
									 P2P_FOUND_REWIND_STUCK};

static bool
is_up(const RpNodeView *view, int slot)
{
	RpMemberState state = rp_view_member_state(view, slot);

	/* a member that has never been heard counts as joining */
	return view->members[slot].m.status == RP_MEMBER_ADMITTED &&
		   (slot == RP_SELF || (state != RP_STATE_UNREACHABLE && state != RP_STATE_JOINING));
}

/* Return whether clients could write on a member, if it need not lead for that. */
static bool
can_serve(const RpNodeView *view, int slot)
{
	const RpMemberView *member = &view->members[slot];
	const P2pReport *report = slot == RP_SELF ? &view->health.report : &member->state.report;

	if (!is_up(view, slot) || rp_view_member_state(view, slot) != RP_STATE_ACTIVE ||
		member->m.role != RP_ROLE_PEER)
		return false;
	for (uint32 i = 0; member->has_state && i < report->n; i++)
	{
		for (size_t j = 0; j < lengthof(unfit_codes); j++)
		{
			if (report->findings[i].code == unfit_codes[j])
				return false;
		}
	}
	return true;
}

/* Put the reachable hubs of a spoke into `hubs`, and return their number. */
static int
hubs_find(const RpNodeView *view, int slot, int *hubs)
{
	const RpMember *m = &view->members[slot].m;
	int n = 0;

	for (int hub = 0; hub < view->nmembers && m->is_spoke; hub++)
	{
		if (rp_slots_has(&m->hubs, hub) && !view->members[hub].m.is_spoke && is_up(view, hub))
			hubs[n++] = hub;
	}
	return n;
}

static int
greatest_first(const void *a, const void *b)
{
	double x = *(const double *) a;
	double y = *(const double *) b;

	return x > y ? -1 : x < y;
}

/*
 * Return how many votes are lost at most if n nodes fail. A spoke is also lost with the last of its
 * hubs. To try all sets of hubs would take too long, so each hub gets a share of the spoke's votes.
 * That can be too much if spokes have some hubs in common, but never too little.
 */
static int
votes_lost(const RpNodeView *view, const int *votes, int n)
{
	double losses[RP_MAX_MEMBERS] = {0};
	double sum = 1e-6; /* three thirds must not be rounded down */

	for (int slot = 0; slot < view->nmembers; slot++)
	{
		int hubs[RP_MAX_MEMBERS];
		int nhubs = hubs_find(view, slot, hubs);

		if (!is_up(view, slot))
			continue;
		losses[slot] += votes[slot];
		for (int i = 0; i < nhubs && nhubs <= n; i++)
			losses[hubs[i]] += (double) votes[slot] / nhubs;
	}
	qsort(losses, view->nmembers, sizeof(losses[0]), greatest_first);
	for (int i = 0; i < n; i++)
		sum += losses[i];
	return (int) sum;
}

/* Return the margin of a need for some votes. `votes` is by slot; `who` names those with a vote. */
static Margin
quorum_margin(const RpNodeView *view, const int *votes, int needed, const char *who)
{
	int members = 0;
	int up = 0;
	int surplus = -needed;
	int spare = -1;

	if (needed == 0)
		return unlimited;
	for (int slot = 0; slot < view->nmembers; slot++)
	{
		members += votes[slot] > 0;
		up += votes[slot] > 0 && is_up(view, slot);
		surplus += is_up(view, slot) ? votes[slot] : 0;
	}
	while (spare < up && votes_lost(view, votes, spare + 1) <= surplus)
		spare++;
	return (Margin) {spare, psprintf("%d of %d %s reachable", up, members, who)};
}

/* Return the margin of a need for any one of n nodes. */
static Margin
any_margin(int n, const char *ability)
{
	return (Margin) {n - 1, psprintf("%d %s %s", n, n == 1 ? "node" : "nodes", ability)};
}

static Margin
least(Margin a, Margin b)
{
	return b.spare < a.spare ? b : a;
}

static Margin
voters_margin(const RpNodeView *view, const P2pVoters *voters)
{
	int votes[RP_MAX_MEMBERS] = {0};

	for (int slot = 0; slot < view->nmembers; slot++)
		votes[slot] = p2p_voters_have(voters, &view->members[slot].m.origin) &&
					  rp_view_member_state(view, slot) != RP_STATE_DETECTED;
	return quorum_margin(view, votes, voters->count > 0 ? (int) voters->count / 2 + 1 : 0,
						 "voters");
}

/* A leader needs a majority of the voters, and its successor must be able to lead. */
static Margin
leader_margin(RpNode *node, const RpNodeView *view, const RpOutcome *outcome)
{
	const P2pConfiguration *config = &outcome->record.config;
	Margin margin = voters_margin(view, &config->voters);
	int leader = rp_leader_slot(node, outcome);
	int n = 0;

	if (!p2p_record_is_chosen(&outcome->record))
		margin = least(margin, voters_margin(view, &config->old_voters));
	for (int slot = 0; slot < view->nmembers; slot++)
	{
		bool declines =
			slot == RP_SELF ? rp_leader_priority == 0 : node->leadership->priorities[slot] == 1;

		/* a leader goes on with obstacles that would prevent its election */
		n += slot == leader ? is_up(view, slot)
							: can_serve(view, slot) && !view->members[slot].m.is_spoke && !declines;
	}
	return least(margin, any_margin(n, "can lead"));
}

static Margin
writers_margin(const RpNodeView *view)
{
	int n = 0;

	for (int slot = 0; slot < view->nmembers; slot++)
		n += can_serve(view, slot);
	return any_margin(n, "can take writes");
}

static Margin
minority_margin(const RpNodeView *view)
{
	int votes[RP_MAX_MEMBERS] = {0};
	int n = 0;

	if (rp_minority_writes != RP_MINORITY_WRITES_REJECT)
		return unlimited;
	for (int slot = 0; slot < view->nmembers; slot++)
	{
		votes[slot] = view->members[slot].m.status == RP_MEMBER_ADMITTED;
		n += votes[slot];
	}
	return quorum_margin(view, votes, n / 2 + 1, "members");
}

static Margin
commits_margin(RpNode *node, const RpNodeView *view, bool has_leader)
{
	bool awaits_apply = synchronous_commit == SYNCHRONOUS_COMMIT_REMOTE_APPLY;
	int votes[RP_MAX_MEMBERS] = {0};
	int hubs[RP_MAX_MEMBERS];
	int needed;
	Margin margin;

	/* on a leader, the majority replaces replp2p.synchronous_nodes for what must be stored */
	if (!rp_sync_is_wanted() || synchronous_commit <= SYNCHRONOUS_COMMIT_LOCAL_FLUSH ||
		((has_leader || rp_waits_only_on_demand(node)) && !awaits_apply))
		return unlimited;
	needed = rp_acked_votes(node, awaits_apply ? RP_ACK_APPLIED : RP_ACK_STORED, votes);
	margin = quorum_margin(view, votes, needed, "synchronous nodes");
	if (needed > 0 && view->members[RP_SELF].m.is_spoke)
		margin = least(margin, any_margin(hubs_find(view, RP_SELF, hubs), "can be the hub"));
	return margin;
}

static Margin
schema_margin(RpNode *node, const RpNodeView *view)
{
	int votes[RP_MAX_MEMBERS] = {0};
	int hubs[RP_MAX_MEMBERS];
	int needed = rp_turn_votes(node, votes);
	Margin margin = quorum_margin(view, votes, needed, "voters");

	if (needed > 0 && view->members[RP_SELF].m.is_spoke)
		margin = least(margin, any_margin(hubs_find(view, RP_SELF, hubs), "can be the hub"));
	return margin;
}

static char *
margin_text(Margin margin, const char *what)
{
	if (margin.spare < 0)
		return psprintf("too few nodes are left for %s (%s)", what, margin.reason);
	if (margin.spare == 0)
		return psprintf("one more failure stops %s (%s)", what, margin.reason);
	return psprintf("%s survive %d more %s (%s)", what, margin.spare,
					margin.spare == 1 ? "failure" : "failures", margin.reason);
}

/* Return the whole line. */
static char *
margins_text(RpNode *node, const RpNodeView *view)
{
	const RpOutcome *outcome =
		rp_election(node).state != P2P_ELECTION_FREE ? rp_outcome(node) : NULL;
	bool has_leader = outcome != NULL && outcome->record.config.voters.count > 0;
	Margin writes = has_leader ? leader_margin(node, view, outcome) : writers_margin(view);
	Margin commits = commits_margin(node, view, has_leader);
	/* a leader takes no turn */
	Margin schema = has_leader ? unlimited : schema_margin(node, view);
	char *text;

	writes = least(writes, minority_margin(view));
	if (rp_synchronous_timeout_ms == 0)
		writes = least(writes, commits);
	text = margin_text(writes, "writes");
	if (commits.spare < writes.spare)
		text = psprintf("%s; %s", text, margin_text(commits, "synchronous commits"));
	if (schema.spare < writes.spare)
		text = psprintf("%s; %s", text, margin_text(schema, "schema changes"));
	return text;
}

void
rp_check_redundancy(RpHealthRun *run)
{
	/* the worker reports only findings */
	if (!rp_worker_is(RP_WORKER_HEALTH) && run->view->status == RP_NODE_ACTIVE)
		run->fine = MemoryContextStrdup(run->memory, margins_text(run->node, run->view));
}
