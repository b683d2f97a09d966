/*
 * leader_sql.c
 *	  SQL functions set_leader(), force_leader() and is_leader().
 *
 * The first two check the vote messages of all members. Then they repeat an order until the workers
 * have carried it out. An order lapses if its session ends. The checks only serve for clear errors:
 * the election is safe with any order but that of force_leader().
 *
 * No node has links to all spokes, so the failure detector says which of them run.
 */
#include "postgres.h"

#include "access/xact.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "utils/snapmgr.h"

#include "leader/ids.h"
#include "leader/leader_sql.h"
#include "leader/obstacles.h"
#include "leader/poll.h"
#include "leader/statement.h"
#include "leader/vote.h"
#include "leader/writable.h"
#include "membership/member_name.h"
#include "membership/membership.h"
#include "membership/node_view.h"
#include "membership/setup.h"
#include "node/workers/worker.h"
#include "sequences/led.h"
#include "server/compat_version.h"
#include "spokes/rules.h"
#include "support/monotonic.h"
#include "support/wait.h"

#define LOOK_MS 10
/* For so many leases, an order is repeated. */
#define TIMEOUT_LEASES 5

#define MAJORITY_HINT \
	"Start the other members, or repair the connections. If they are gone for good, see " \
	"replp2p.force_leader()."

PG_FUNCTION_INFO_V1(rp_set_leader);
PG_FUNCTION_INFO_V1(rp_force_leader);
PG_FUNCTION_INFO_V1(rp_is_leader);
PGDLLEXPORT void rp_force_main(Datum dboid);

static int64
after_leases(int n)
{
	return rp_monotonic_us() + n * (int64) rp_leader_lease_ms * 1000;
}

static List *
poll_take(RpNode *node)
{
	List *poll = rp_poll_open(node);

	rp_poll_round(node, poll, P2P_ORDER_NONE, NULL);
	return poll;
}

/* Return the most recent record that a member has shown. */
static const P2pTermRecord *
latest_record(const List *poll)
{
	const P2pTermRecord *latest = &((RpPolled *) linitial(poll))->vote_message.record;
	const ListCell *cell;

	foreach(cell, poll)
	{
		const RpPolled *polled = lfirst(cell);
		const P2pTermRecord *record = &polled->vote_message.record;

		if (polled->has_answered && (record->config.term != latest->config.term
										 ? record->config.term > latest->config.term
										 : record->chosen_term > latest->chosen_term))
			latest = record;
	}
	return latest;
}

static bool
majority_answers(const List *poll, const P2pVoters *voters, int except)
{
	uint32 n = 0;
	const ListCell *cell;

	foreach(cell, poll)
	{
		const RpPolled *polled = lfirst(cell);

		n += polled->has_answered && polled->slot != except &&
			 p2p_voters_have(voters, &polled->origin);
	}
	return voters->count == 0 || n * 2 > voters->count;
}

/* Return whether the members that answer could elect a leader, without the one in slot `except`. */
static bool
has_majority(const List *poll, int except)
{
	const P2pTermRecord *record = latest_record(poll);

	return majority_answers(poll, &record->config.voters, except) &&
		   (p2p_record_is_chosen(record) ||
			majority_answers(poll, &record->config.old_voters, except));
}

/* Return whether the member in slot is the only one that answers, and that may lead. */
static bool
is_last_candidate(RpNode *node, const List *poll, int slot)
{
	bool is_candidate = false;
	const ListCell *cell;

	foreach(cell, poll)
	{
		const RpPolled *polled = lfirst(cell);

		if (!polled->has_answered || node->members[polled->slot].role != RP_ROLE_PEER ||
			node->members[polled->slot].is_spoke || polled->vote_message.priority == 0)
			continue;
		if (polled->slot != slot)
			return false;
		is_candidate = true;
	}
	return is_candidate;
}

void
rp_majority_without_required(RpNode *node, int slot)
{
	List *poll;

	if (rp_election(node).state == P2P_ELECTION_FREE ||
		!rp_member_may_count(&node->members[slot], rp_outcome(node)))
		return;
	rp_spoke_refuse(node, RP_SELF, "remove a voter from a group with a leader",
					"Call the function on a node that is no spoke.");
	poll = poll_take(node);
	if (!((RpPolled *) linitial(poll))->has_answered || !has_majority(poll, slot))
		ereport(
			ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("without node \"%s\", no majority of the voters can be reached",
				   node->members[slot].name),
			errdetail("The group could not have a leader, and would accept no writes."),
			errhint(
				"If all members run, add a node first, or switch the leader off. " MAJORITY_HINT));
	if (is_last_candidate(node, poll, slot))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("without node \"%s\", no running member could lead",
					   node->members[slot].name),
				errhint("First give another node the role peer, by replp2p.set_node_role(), and a "
						"replp2p.leader_priority above 0."));
	rp_poll_close(poll);
}

void
rp_follower_required(RpNode *node, const char *function)
{
	if (p2p_election_leads(rp_election(node).state))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot execute %s on the leader", function),
				errhint("Call replp2p.set_leader() with the name of another node first."));
}

void
rp_non_voter_required(RpNode *node)
{
	if (p2p_record_has_voter(&rp_outcome(node)->record, &node->members[RP_SELF].origin))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("a voter cannot become a spoke"),
				errdetail("The group has a leader, and its voters must reach one another."),
				errhint("Switch the leader off meanwhile, by replp2p.set_leader(NULL). Or let this "
						"node leave the group, and join it as a spoke."));
}

pg_noreturn static void
member_refuse(const RpPolled *polled, const char *reason)
{
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("cannot set the leader because of node \"%s\": %s", polled->name, reason),
			errhint("See replp2p.health() there. Nothing was changed."));
}

static void
fitness_required(const RpPolled *polled, bool shall_lead)
{
	P2pObstacle obstacle = polled->vote_message.obstacle;

	if (!polled->has_answered)
		member_refuse(polled, "it cannot be reached, or is not active");
	if (shall_lead ? obstacle != P2P_CAN_LEAD : !rp_obstacle_is_intended(obstacle))
		member_refuse(polled, rp_obstacle_text(obstacle));
}

/* Wait while a member ends its tenure. With `must_end`, also while it still has its lease. */
static void
ending_await(RpNode *node, const List *poll, const RpPolled *member, bool must_end)
{
	int64 until_us = after_leases(2);

	while (member->has_answered && (member->vote_message.state == P2P_ELECTION_ENDING ||
									(must_end && member->vote_message.leads)))
	{
		if (rp_monotonic_us() >= until_us)
			member_refuse(member, "it has not finished its last time as leader");
		rp_pause(LOOK_MS, RP_WAIT_ELECTION);
		rp_poll_round(node, poll, P2P_ORDER_NONE, NULL);
	}
}

/* Return whether a slot has a spoke that is a member. */
static bool
is_spoke(const RpNodeView *view, int slot)
{
	return view->members[slot].m.status == RP_MEMBER_ADMITTED && view->members[slot].m.is_spoke;
}

/* ERROR unless all spokes run. One that is off would accept writes after its start. */
static void
spokes_required(void)
{
	const RpNodeView *view = rp_node_view_required();
	StringInfo names = makeStringInfo();

	for (int slot = 0; slot < view->nmembers; slot++)
	{
		if (is_spoke(view, slot) && rp_view_member_state(view, slot) != RP_STATE_ACTIVE)
			appendStringInfo(names, "%s\"%s\"", names->len > 0 ? ", " : "",
							 view->members[slot].m.name);
	}
	if (names->len > 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot switch the leader on unless all spokes are active"),
				errdetail("These spokes may have writes that the leader would overlook: %s.",
						  names->data),
				errhint("Start or evict them. Once the group has a leader, spokes can be off."));
}

/* ERROR unless the mode can be switched on. All members must stop writing for that. */
static void
group_required(const List *poll)
{
	const ListCell *cell;

	if (list_length(poll) < RP_MIN_VOTERS)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("a leader needs at least %d voters, but the group has %d", RP_MIN_VOTERS,
					   list_length(poll)),
				errdetail("The loss of one node would stop all writes."),
				errhint("Add a node that is no spoke. A relay is enough."));
	foreach(cell, poll)
		fitness_required(lfirst(cell), false);
	spokes_required();
	rp_writable_tables_report();
}

/* ERROR unless a node soon applies what is chosen now. Clients would have to wait for it. */
static void
nearness_required(RpNode *node, const List *poll, const RpPolled *target)
{
	P2pConfiguration config = latest_record(poll)->config;
	uint64 seq = p2p_vector_get(&latest_record(poll)->chosen, &config.leader);
	int64 until_us = after_leases(1);

	while (target->vote_message.record.config.tenure < config.tenure ||
		   (target->vote_message.record.config.tenure == config.tenure &&
			target->vote_message.applied < seq))
	{
		if (rp_monotonic_us() >= until_us)
			member_refuse(target, "it is far behind");
		rp_pause(LOOK_MS, RP_WAIT_ELECTION);
		rp_poll_round(node, poll, P2P_ORDER_NONE, NULL);
	}
}

/* Return whether `target` leads, or without one, whether all members that answer are free. */
static bool
is_carried_out(const List *poll, const RpPolled *target)
{
	const ListCell *cell;

	if (target != NULL)
		return target->has_answered && target->vote_message.state == P2P_ELECTION_LEADING;
	foreach(cell, poll)
	{
		const RpPolled *polled = lfirst(cell);

		if (polled->has_answered && !p2p_record_is_off(&polled->vote_message.record))
			return false;
	}
	return ((RpPolled *) linitial(poll))->has_answered;
}

/* Repeat an order until it is carried out. Returns false after a timeout. */
static bool
order_give(RpNode *node, const List *poll, P2pOrder order, const RpPolled *target)
{
	int64 until_us = after_leases(TIMEOUT_LEASES);

	rp_leader_spare_caller(node);
	do
	{
		rp_poll_round(node, poll, order, target != NULL ? &target->origin : NULL);
		if (is_carried_out(poll, target))
			return true;
		rp_pause(LOOK_MS, RP_WAIT_ELECTION);
	} while (rp_monotonic_us() < until_us);
	return false;
}

/* Wait until the sequences have passed to the first leader, which needs all members. */
static void
sequences_await(void)
{
	int64 until_us = after_leases(TIMEOUT_LEASES);
	int left;

	/* a look reads all sequences that are left, so the pause grows with their number */
	while ((left = list_length(rp_led_wanted())) > 0 && rp_monotonic_us() < until_us)
		rp_pause(5 * LOOK_MS + left / 4, RP_WAIT_ELECTION);
}

static RpNode *
call_begin(const char *function)
{
	RpNode *node;

	PreventInTransactionBlock(true, function); /* a rollback would not undo it */
	if (TransactionIdIsValid(GetTopTransactionIdIfAny()))
		ereport(ERROR, errcode(ERRCODE_ACTIVE_SQL_TRANSACTION),
				errmsg("%s cannot run in a transaction that has written", function),
				errhint("Call it in a statement of its own."));
	node = rp_voting_node_required(function);
	rp_spoke_refuse(node, RP_SELF, "choose the leader",
					psprintf("Call %s on a node that is no spoke.", function));
	return node;
}

/* Warn if a new leader will not stay. */
static void
superior_report(const List *poll, const RpPolled *leader)
{
	const RpPolled *best = leader;
	const ListCell *cell;

	foreach(cell, poll)
	{
		const RpPolled *polled = lfirst(cell);
		P2pObstacle obstacle = polled->vote_message.obstacle;

		if (polled->has_answered && polled->vote_message.priority > best->vote_message.priority &&
			(obstacle == P2P_CAN_LEAD || !rp_obstacle_is_intended(obstacle)))
			best = polled;
	}
	if (best != leader)
		ereport(WARNING,
				errmsg("node \"%s\" takes over when it has been healthy for a minute", best->name),
				errdetail("It has a higher replp2p.leader_priority."),
				errhint("To prevent that, change the priorities, or call replp2p.set_maintenance() "
						"there."));
}

/* SQL: set_leader(node_name name). */
Datum
rp_set_leader(PG_FUNCTION_ARGS)
{
	RpNode *node = call_begin("replp2p.set_leader()");
	int slot = PG_ARGISNULL(0) ? -1 : rp_member_required(node, NameStr(*PG_GETARG_NAME(0)));
	List *poll = poll_take(node);
	bool switches_on = slot >= 0 && p2p_record_is_off(latest_record(poll));
	const RpPolled *target = NULL;
	ListCell *cell;

	if (slot >= 0)
		rp_spoke_refuse(node, slot, "lead the group", "Name a node that is no spoke.");
	foreach(cell, poll)
	{
		if (((RpPolled *) lfirst(cell))->slot == slot)
			target = lfirst(cell);
	}
	if (!((RpPolled *) linitial(poll))->has_answered || (slot >= 0 && target == NULL))
		member_refuse(linitial(poll), "it does not vote now");
	if (!has_majority(poll, -1))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this node has no contact with a majority of the voters"),
				errhint(MAJORITY_HINT));
	if (switches_on)
		group_required(poll);
	if (target != NULL)
	{
		ending_await(node, poll, target, false);
		fitness_required(target, true);
		nearness_required(node, poll, target);
	}
	if (!order_give(node, poll, target != NULL ? P2P_ORDER_LEADER : P2P_ORDER_OFF, target))
	{
		bool is_undone = switches_on && order_give(node, poll, P2P_ORDER_OFF, NULL);

		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("timed out while setting the leader"),
				is_undone ? errdetail("The group has no leader, as before. A member is far behind, "
									  "or has a prepared transaction, or a spoke does not answer.")
						  : 0,
				errhint("See replp2p.health() and replp2p.stat_members."));
	}
	if (target != NULL)
		superior_report(poll, target);
	rp_poll_close(poll);
	if (switches_on)
		sequences_await();
	else if (slot < 0)
		rp_ids_await();
	PG_RETURN_VOID();
}

/* The worker that evicts the lost members. That must commit before the election. */
void
rp_force_main(Datum dboid)
{
	RpNode *node = rp_worker_open_helper(DatumGetObjectId(dboid), "force");
	RpIdentity *me;

	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	ForceSyncCommit();
	me = rp_secret_alloc(sizeof(RpIdentity));
	rp_identity_read(MyDatabaseId, me);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		RpMembershipRow row;

		if (!node->leadership->lost[slot])
			continue;
		LWLockAcquire(&node->lock, LW_SHARED);
		rp_membership_row_begin(&row, RP_MEMBERSHIP_EVICT, &node->members[slot]);
		LWLockRelease(&node->lock);
		row.reason = "force_leader() has given it up";
		rp_membership_add(node, me, &row);
	}
	PopActiveSnapshot();
	CommitTransactionCommand();
}

static void
member_give_up(RpNode *node, int slot, const char *name)
{
	node->leadership->lost[slot] = true;
	ereport(WARNING, errmsg("evicting node \"%s\"", name),
			errdetail("Confirmed commits are lost if only the evicted nodes have them."),
			errhint("Keep its files, and keep clients away from it. The evicted nodes "
					"could elect a leader of their own."));
}

/* A spoke that is off may have applied commits that the new leader lacks. */
static void
lost_spokes_give_up(RpNode *node)
{
	const RpNodeView *view = rp_node_view_required();

	for (int slot = RP_SELF + 1; slot < view->nmembers; slot++)
	{
		RpMemberState state = rp_view_member_state(view, slot);

		if (is_spoke(view, slot) && !node->leadership->lost[slot] && state != RP_STATE_ACTIVE &&
			state != RP_STATE_SYNCING && state != RP_STATE_LEAVING)
			member_give_up(node, slot, view->members[slot].m.name);
	}
}

/* SQL: force_leader(). */
Datum
rp_force_leader(PG_FUNCTION_ARGS)
{
	RpNode *node = call_begin("replp2p.force_leader()");
	List *poll = poll_take(node);
	RpPolled *self = linitial(poll);
	ListCell *cell;

	if (has_majority(poll, -1))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("there is nothing to force: the group has not lost its majority"),
				errhint("Call replp2p.set_leader()."));
	rp_leader_spare_caller(node);
	ending_await(node, list_make1(self), self, true);
	fitness_required(self, true);
	memset(node->leadership->lost, 0, sizeof(node->leadership->lost));
	foreach(cell, poll)
	{
		const RpPolled *polled = lfirst(cell);

		if (!polled->has_answered)
			member_give_up(node, polled->slot, polled->name);
	}
	lost_spokes_give_up(node);
	rp_worker_run("force", "rp_force_main");
	if (!order_give(node, list_make1(self), P2P_ORDER_FORCE, self))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("timed out while making this node the leader"),
				errhint("See replp2p.health() and the server log, and call the function again."));
	rp_poll_close(poll);
	PG_RETURN_VOID();
}

/* SQL: is_leader() -> boolean. */
Datum
rp_is_leader(PG_FUNCTION_ARGS)
{
	RpNode *node = rp_shared != NULL ? rp_node_current() : NULL;

	PG_RETURN_BOOL(node != NULL && rp_leads_with_lease(node, rp_election(node)));
}
