/*
 * voting.c
 *	  Asks for the turn, votes, and ends the turn: runs the rules of core/p2p_turn.c for this node.
 *
 * An example with the voters berlin, lisbon and oslo. Turn 7 has ended, and a client on oslo runs
 * ALTER TABLE orders ADD COLUMN note text:
 *
 *	  oslo		The transaction waits (lock.c). The turn message of oslo now asks for turn 8.
 *	  lisbon	hears the request, flushes a vote for oslo to its file, and then puts the vote
 *				into its own turn message.
 *	  oslo		has two of three votes, with its own, and lets the transaction in. The transaction
 *				commits the command, and a row of the turn log which says that turn 8 is used.
 *	  oslo		commits the end of turn 8 when no transaction has been in the turn for IDLE_US, or
 *				earlier if another member waits. A node that has applied the end can get turn 9.
 *
 * A turn message is a part of a member's signed state, so other members pass it on. In each part of
 * the example, the node calls rp_turn_voting_step(), which does the following:
 *
 *	  1. Collect the facts that the rules need: the turn log and the members.
 *	  2. Give the members' turn messages to the rules, and let the rules decide.
 *	  3. If this node has the turn, let the waiting transactions in.
 *	  4. Flush new votes and requests, and only then update this node's turn message.
 *	  5. If this node's turn is over, commit the end.
 *
 * The turn log and the members are loaded separately, and one can be older than the other. Suppose
 * that the members show the eviction of oslo as final, while the loaded turn log still lacks the
 * row of turn 8. The rules would take turn 8 for unused, and give it to a second node. Conversely,
 * the end of a turn can name a voter that is not among the loaded members yet. So a step is skipped
 * while either has a commit that is not loaded. That commit wakes the worker again.
 *
 * Only the gossip worker runs this file, because gossip never waits for apply, and still runs
 * during a shutdown. The P2pTurn is in shared memory, because transactions can be in the turn while
 * gossip restarts.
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
#include "node/status/protocol.h"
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
static int slots[RP_MAX_MEMBERS];               /* for each entry of facts.members */
static uint64 turn_log_records = PG_UINT64_MAX; /* RpSchemaState.records at the last load */
static bool is_established = false;             /* this node's incarnation: see may_vote() */
static bool must_retry_step = true;             /* the last step was skipped, or none has run yet */
static int64 due_us = RP_NO_DEADLINE;           /* when to check again whether the turn is idle */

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
	/* flush first: after a crash, this node must not give a published vote a second time */
	if (state->turn.is_dirty)
	{
		rp_votes_write(&state->turn.record);
		state->turn.is_dirty = false;
	}
	/*
	 * While another member waits, the signed state also names the session that is in the turn here.
	 * So a change of is_wanted changes the state, even if the turn message is the same.
	 */
	must_publish = own_message_update(state) || (facts.is_busy && state->is_wanted != was_wanted);
	if (end.nvoters > 0)
		end_commit(&end); /* the commit wakes this process for the next step */
	/* an idle session in the turn could keep the other member waiting for ever */
	if (is_due && state->is_wanted && facts.is_busy)
		rp_blockers_schema_lock_wanted(node);
	return must_publish;
}

/*
 * Return whether a step can change something, although no member has a new state. This needs no
 * lock, because each process that writes one of these fields wakes gossip afterwards.
 */
static bool
has_work(RpNode *node)
{
	const volatile RpSchemaState *state = node->schema;

	return must_retry_step || state->turn.phase != P2P_TURN_IDLE || state->nwaiting > 0 ||
		   state->waits_since != state->turn_message.waits_since ||
		   state->records != turn_log_records || rp_shutdown_has_begun() ||
		   facts.retires != rp_is_in_maintenance(node) ||
		   (!facts.all_are_updated && rp_protocol_group(node) >= P2P_PROTOCOL_HUBS_VOTE);
}

/*
 * Return whether this node takes part in the voting. If not, close the turn to new transactions.
 *
 * A clone or a restored backup does not know all votes of its node, and could vote a second time.
 * So capture must have checked the node's slot and log, and the incarnation must be established,
 * which takes some time in contact with members. While no member is connected, a young incarnation
 * takes part, too. But it gives and counts no vote except its own (messages_take), which may be
 * enough in a small group.
 */
static bool
may_vote(RpNode *node)
{
	RpSchemaState *state = node->schema;
	bool is_allowed = rp_node_faults(node) == 0 && pg_atomic_read_u32(&node->checked_by) != 0 &&
					  pg_atomic_read_u32(&node->leaves) == 0;

	/* read the file only once: afterwards the record in shared memory is the newer one */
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

/* Read the turn log into the facts, if the table has a new row. */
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

/* Copy the members to the facts. Returns false if a change of membership is not loaded yet. */
static bool
members_read(RpNode *node)
{
	bool is_current;

	/* a node that is about to be unavailable should not remain the tie-breaker */
	facts.retires = rp_shutdown_has_begun() || rp_is_in_maintenance(node);
	facts.all_are_updated = rp_protocol_group(node) >= P2P_PROTOCOL_HUBS_VOTE;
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
								 node->contacts->members[slot].heard_phase == P2P_PHASE_ACTIVE,
							 .is_spoke = node->members[slot].is_spoke};
	}
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);
	return is_current;
}

/*
 * Let the rules decide, and show the result to the waiting transactions. If this node's turn is
 * over, *end is the record to commit. Otherwise end->nvoters is 0. Returns false, and does nothing,
 * if the turn log has got a new row since turn_log_load().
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
	/*
	 * The waiting transactions need a turn with votes, and must not enter a forced one. So hide
	 * them from the rules, and let a forced turn end as soon as it is empty.
	 */
	facts.is_idle = now_us >= state->left_us + IDLE_US || (state->is_forced && state->nwaiting > 0);
	facts.waits_since = state->is_forced ? 0 : state->waits_since;
	p2p_turn_step(&state->turn, &facts);
	state->is_forced &= state->turn.phase == P2P_TURN_HOLDING;
	waiters_admit(state);
	end->nvoters = 0;
	if (state->turn.phase == P2P_TURN_ENDING)
		p2p_turn_end(&state->turn, &facts, end);
	/* no event tells gossip that the turn has become idle, so set a timer */
	if (state->turn.phase == P2P_TURN_HOLDING)
		due_us = (facts.is_busy || facts.is_idle ? now_us : state->left_us) + IDLE_US;
	state->facts = facts;
	state->loaded_records = turn_log_records;
	state->is_voting = true;
	LWLockRelease(&state->lock);
	ConditionVariableBroadcast(&state->changed_cv);
	return true;
}

/*
 * Pass the last turn message of each member to the rules. Also note whether a living member waits
 * for the turn, asks for it, or still votes for this node. A shutdown waits until such votes are
 * taken back (node/lifecycle/shutdown.c).
 */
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
 * Let the waiting transactions in, if this node has the turn. The rules can give the turn away only
 * while no transaction is in it. So while another member waits, new transactions must queue, and
 * enter only an empty turn. Otherwise overlapping transactions could keep the turn here for ever.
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
 * Put this node's turn message into shared memory, and return whether the message has changed. The
 * caller must have flushed the votes.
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

/* Add the end of this node's turn to the turn log, in a transaction of its own. */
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
