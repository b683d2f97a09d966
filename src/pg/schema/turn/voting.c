/*
 * voting.c
 *	  Asks for the turn, votes, and ends the turn: runs core/p2p_turn.c for this node.
 *
 * A turn message is a part of the member's signed state, so other members pass it on. One step is:
 *
 *	  read the turn log and the members -> hear the turn messages -> step -> let waiting
 *	  transactions in
 *		  -> flush the votes -> make the turn message; if the turn is over, commit its end and
 *		  repeat
 *
 * The gossip worker does all that. It never waits for apply, and it still runs during a shutdown.
 * Its P2pTurn is in shared memory, because transactions can be in the turn while it restarts.
 *
 * The turn log and the members must be of the same moment. An end can name a member that is not
 * loaded yet, and a final eviction is of use only with all commands of that member. So a step is
 * left out if either has a commit that is not loaded. That commit wakes this worker again.
 */
#include "postgres.h"

#include "access/xact.h"

#include "membership/clones.h"
#include "membership/evict.h"
#include "node/lifecycle/blockers.h"
#include "node/lifecycle/shutdown.h"
#include "node/progress/contacts.h"
#include "node/status/faults.h"
#include "node/status/maintenance.h"
#include "node/subjects/schema_state.h"
#include "schema/turn/turn_log.h"
#include "schema/turn/votes_file.h"
#include "schema/turn/voting.h"
#include "support/crashpoint.h"
#include "support/monotonic.h"
#include "support/wait.h"

/* A turn ends when no transaction has been in it for so long. */
#define IDLE_US USECS_PER_SEC

static P2pTurnMessage last_messages[RP_MAX_MEMBERS]; /* by slot; all zeros if none is known */
static P2pTurnFacts facts;
static int slots[RP_MAX_MEMBERS];               /* of facts.members */
static uint64 turn_log_records = PG_UINT64_MAX; /* the RpSchemaState.records in facts.turn_log */
static bool is_established = false;             /* the incarnation of this node */
static bool must_retry_step = true;
static int64 due_us = RP_NO_DEADLINE;

static bool has_work(RpNode *node);
static bool may_vote(RpNode *node);
static void turn_log_load(RpNode *node);
static bool members_read(RpNode *node);
static bool turn_advance(RpNode *node, P2pTurnEnd *end);
static void messages_take(RpSchemaState *state);
static void waiters_admit(RpSchemaState *state);
static bool own_message_update(RpSchemaState *state);
static void end_commit(const P2pTurnEnd *end);

void
rp_turn_voting_hear(int slot, const P2pTurnMessage *turn_message)
{
	last_messages[slot] = *turn_message;
}

int64
rp_turn_voting_due_us(void)
{
	return due_us;
}

bool
rp_turn_voting_step(RpNode *node, bool is_due)
{
	RpSchemaState *state = node->schema;
	bool was_wanted = state->is_wanted;
	P2pTurnEnd end;
	bool must_publish;

	if (!is_due && !has_work(node))
		return false;
	due_us = RP_NO_DEADLINE;
	must_retry_step = true;
	if (!may_vote(node))
		return false;
	turn_log_load(node);
	if (!members_read(node) || !turn_advance(node, &end))
		return false;
	must_retry_step = false;
	if (state->turn.is_dirty)
	{
		rp_votes_write(&state->turn.record);
		state->turn.is_dirty = false;
	}
	/* the state also names the session for which another member waits */
	must_publish = own_message_update(state) || (facts.is_busy && state->is_wanted != was_wanted);
	if (end.nvoters > 0)
		end_commit(&end); /* the commit wakes this process for the next step */
	if (is_due && state->is_wanted && facts.is_busy)
		rp_blockers_schema_lock_wanted(node);
	return must_publish;
}

/* Return whether a step can change something. Reads without a lock: each writer wakes gossip. */
static bool
has_work(RpNode *node)
{
	const volatile RpSchemaState *state = node->schema;

	return must_retry_step || state->turn.phase != P2P_TURN_IDLE || state->nwaiting > 0 ||
		   state->waits_since != state->turn_message.waits_since ||
		   state->records != turn_log_records || rp_shutdown_has_begun() ||
		   facts.retires != rp_is_in_maintenance(node);
}

/*
 * Return whether this node takes part, and publish that. A node that may be a clone, or a restored
 * backup, could vote a second time. Only contact with members removes that doubt. So a node that
 * has started alone gives and counts no vote but its own, which may be enough in a small group.
 */
static bool
may_vote(RpNode *node)
{
	RpSchemaState *state = node->schema;
	bool is_allowed = rp_node_faults(node) == 0 && pg_atomic_read_u32(&node->checked_by) != 0 &&
					  pg_atomic_read_u32(&node->leaves) == 0;

	if (!state->has_record)
		state->is_damaged = !rp_votes_read(&state->turn.record);
	state->has_record = true;
	LWLockAcquire(&node->lock, LW_SHARED);
	is_allowed &=
		(node->status == RP_NODE_ACTIVE || node->status == RP_NODE_LEAVING) && !state->is_damaged;
	is_established = node->members[RP_SELF].incarnation.stage == P2P_INCARNATION_ESTABLISHED;
	LWLockRelease(&node->lock);
	is_allowed = is_allowed && (is_established || !rp_any_member_connected(node));
	if (!is_allowed && state->is_voting)
	{
		LWLockAcquire(&state->lock, LW_EXCLUSIVE);
		state->is_voting = state->is_open = false;
		LWLockRelease(&state->lock);
	}
	return is_allowed;
}

/* Read the turn log if it has a new record. */
static void
turn_log_load(RpNode *node)
{
	MemoryContext caller = CurrentMemoryContext;
	uint64 records;

	LWLockAcquire(&node->schema->lock, LW_SHARED);
	records = node->schema->records;
	LWLockRelease(&node->schema->lock);
	if (records == turn_log_records)
		return;
	StartTransactionCommand();
	rp_turns_read(&facts.turn_log);
	CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
	turn_log_records = records;
}

/* Copy the members to the facts. Returns false if shared memory lacks a change of them. */
static bool
members_read(RpNode *node)
{
	bool is_current;

	facts.retires = rp_shutdown_has_begun() || rp_is_in_maintenance(node);
	facts.nmembers = 0;
	LWLockAcquire(&node->lock, LW_SHARED);
	is_current = pg_atomic_read_u64(&node->wanted_generation) == node->loaded_generation;
	facts.self = node->members[RP_SELF].origin;
	facts.evictions_are_final = rp_evictions_were_final(node);
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int slot = 0; slot < node->nmembers; slot++)
	{
		if (node->members[slot].status == RP_MEMBER_FREE)
			continue;
		slots[facts.nmembers] = slot;
		facts.members[facts.nmembers++] =
			(P2pTurnMember) {.origin = node->members[slot].origin,
							 .is_gone = rp_member_is_former(&node->members[slot]),
							 .is_alive = slot == RP_SELF ||
										 node->contacts->swim.members[slot].state == P2P_SWIM_ALIVE,
							 .can_vote =
								 slot == RP_SELF ||
								 node->contacts->members[slot].heard_phase == P2P_PHASE_ACTIVE};
	}
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);
	return is_current;
}

/*
 * Take a step, unless the turn log has a new record by now. If the turn is over, *end is its end.
 * Otherwise *end has no voters.
 */
static bool
turn_advance(RpNode *node, P2pTurnEnd *end)
{
	RpSchemaState *state = node->schema;
	int64 now_us = rp_monotonic_us();

	LWLockAcquire(&state->lock, LW_EXCLUSIVE);
	if (state->records != turn_log_records)
	{
		LWLockRelease(&state->lock);
		return false;
	}
	messages_take(state);
	facts.is_busy = state->nentered > 0;
	/* an ordinary transaction does not use a forced turn, so that ends for it */
	facts.is_idle = now_us >= state->left_us + IDLE_US || (state->is_forced && state->nwaiting > 0);
	facts.waits_since = state->is_forced ? 0 : state->waits_since;
	p2p_turn_step(&state->turn, &facts);
	state->is_forced &= state->turn.phase == P2P_TURN_HOLDING;
	waiters_admit(state);
	end->nvoters = 0;
	if (state->turn.phase == P2P_TURN_ENDING)
		p2p_turn_end(&state->turn, &facts, end);
	if (state->turn.phase == P2P_TURN_HOLDING)
		due_us = (facts.is_busy || facts.is_idle ? now_us : state->left_us) + IDLE_US;
	state->facts = facts;
	state->loaded_records = turn_log_records;
	state->is_voting = true;
	LWLockRelease(&state->lock);
	ConditionVariableBroadcast(&state->changed_cv);
	return true;
}

/* Pass the last turn message of each member to the rules, and note what the living ones want. */
static void
messages_take(RpSchemaState *state)
{
	bool is_urgent = state->nwaiting > 0;

	state->is_wanted = state->has_votes = false;
	for (uint32 i = 0; i < facts.nmembers; i++)
	{
		const P2pTurnMember *member = &facts.members[i];
		const P2pTurnMessage *turn_message = &last_messages[slots[i]];

		/* the first turn has the number 1, so a member with 0 has not taken a step yet */
		if (is_established && turn_message->next.count > 0)
			p2p_turn_hear(&state->turn, &facts, &member->origin, turn_message);
		if (member->is_alive && !member->is_gone)
		{
			state->is_wanted |= turn_message->waits_since != 0;
			state->has_votes |=
				slots[i] != RP_SELF && turn_message->vote.request != 0 &&
				p2p_origin_equal(&turn_message->vote.member, &facts.self) &&
				p2p_turn_compare(&turn_message->next, &state->turn_message.next) == 0;
			is_urgent |= turn_message->asks;
		}
	}
	pg_atomic_write_u32(&state->is_urgent, is_urgent || state->is_wanted);
}

/*
 * Let the waiting transactions in, if this node has the turn. While another member waits, that
 * happens only when the turn is empty, because only then can the rules give it away.
 */
static void
waiters_admit(RpSchemaState *state)
{
	bool may_enter = p2p_turn_may_enter(&state->turn, &facts) && !state->is_forced;

	state->is_open = may_enter && !state->is_wanted;
	if (!may_enter || state->nwaiting == 0 || (state->is_wanted && facts.is_busy))
		return;
	state->nentered += state->nwaiting;
	state->nwaiting = 0;
	state->waits_since = facts.waits_since = 0;
	state->admissions++;
}

/*
 * Put the turn message into shared memory, and return whether it has changed. The votes are
 * flushed.
 */
static bool
own_message_update(RpSchemaState *state)
{
	P2pTurnMessage before = state->turn_message;

	LWLockAcquire(&state->lock, LW_EXCLUSIVE);
	p2p_turn_message(&state->turn, &facts, &state->turn_message);
	LWLockRelease(&state->lock);
	return !p2p_turn_messages_equal(&before, &state->turn_message);
}

static void
end_commit(const P2pTurnEnd *end)
{
	MemoryContext caller = CurrentMemoryContext;

	RP_CRASH_POINT("turn_before_end");
	StartTransactionCommand();
	rp_turns_add_end(end);
	CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
}
