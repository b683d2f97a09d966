/*
 * turn_owner.c
 *	  Who has the turn, and why this node does not get it: for errors, health() and the view
 *	  schema_turn.
 *
 * This is what the last step of gossip and the members' last turn messages say. No rule depends on
 * it, except on the commits of former leaders.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "fmgr.h"
#include "lib/stringinfo.h"
#include "utils/array.h"

#include "membership/evict.h"
#include "membership/member_states.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "node/subjects/schema_state.h"
#include "schema/turn/turn_owner.h"
#include "support/row_builder.h"

#define FORCE_HINT \
	"A superuser can set replp2p.ddl_lock to \"force\", but only if no other node changes the " \
	"schema meanwhile."

/* What is known of the turn. */
typedef struct TurnView
{
	bool is_voting;
	bool is_ours;
	P2pTurnFacts facts;
	P2pTurnNumber next;
	const P2pTurnMember *owner; /* in facts; NULL: the turn is free, as far as is known */
	const P2pTurnMember *rival; /* a living member in whose turn a session works, or that waits */
	uint32 rival_pid;           /* that session, or 0 */
	bool is_behind;             /* a living member has applied a later turn, or a leader's commit */
} TurnView;

PG_FUNCTION_INFO_V1(rp_get_schema_turn);

static TurnView *view_find(RpNode *node);
static void message_consider(TurnView *view, const P2pTurnMember *member,
							 const P2pNodeState *state);
static void owner_consider(TurnView *view, const P2pOrigin *origin);
static const P2pTurnMember *member_find(const P2pTurnFacts *facts, const P2pOrigin *origin);
static char *missing_voters(RpNode *node, const P2pTurnFacts *facts);
static const char *name_of(RpNode *node, const P2pOrigin *origin);

/* Return the half votes of a voter. The tie-breaker has one more. */
static int
halves_of(const P2pTurnEnd *end, const P2pOrigin *voter)
{
	return 2 + p2p_origin_equal(voter, &end->tie_breaker);
}

bool
rp_turn_leaders_are_applied(RpNode *node)
{
	RpOutcome *outcome = rp_outcome(node);
	bool are_applied = true;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		const RpMember *member = &node->members[slot];

		if (member->status == RP_MEMBER_ADMITTED ||
			(member->status == RP_MEMBER_EVICTED && !rp_evictions_are_final(node)))
			are_applied &= rp_origin_progress(node, slot).applied_seq >=
						   p2p_vector_get(&outcome->record.config.cuts, &member->origin);
	}
	LWLockRelease(&node->lock);
	pfree(outcome);
	return are_applied;
}

int
rp_turn_lost_owner(RpNode *node)
{
	const TurnView *view = view_find(node);
	const P2pTurnMember *owner = view->owner;

	if (!view->is_voting || view->is_behind || owner == NULL || owner->is_alive || owner->is_gone)
		return -1;
	return rp_member_by_origin(node, &owner->origin);
}

bool
rp_turn_is_elsewhere(RpNode *node)
{
	TurnView *view = view_find(node);
	bool is_elsewhere = view->is_behind || (view->owner != NULL && !view->is_ours);

	pfree(view);
	return is_elsewhere;
}

void
rp_turn_refuse(RpNode *node)
{
	const TurnView *view = view_find(node);
	const P2pTurnMember *owner = view->is_behind ? NULL : view->owner;
	const char *missing = missing_voters(node, &view->facts);

	if (!view->is_voting)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot change the schema: this node does not vote now"),
				errdetail("A node votes some seconds after its start, if it is sound."),
				errhint("Run the command again, or use another node. See replp2p.health()."));
	if (owner != NULL && owner->is_gone)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot change the schema: node \"%s\" has the turn, and its eviction is "
					   "not complete",
					   name_of(node, &owner->origin)),
				errhint("replp2p.health() says what the eviction waits for."));
	if (owner != NULL && !owner->is_alive)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot change the schema: node \"%s\" has the turn, and cannot be reached",
					   name_of(node, &owner->origin)),
				errdetail("It may have committed a schema change that no other node has."),
				errhint("Bring that node back. If it is gone for good, call "
						"replp2p.evict_node() for it. " FORCE_HINT));
	if (view->rival_pid != 0)
		ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
				errmsg("node \"%s\" is changing the schema", name_of(node, &view->rival->origin)),
				errdetail("The session with PID %u there has not ended its transaction.",
						  view->rival_pid),
				errhint("Run the command again, or raise replp2p.ddl_lock_timeout."));
	if (missing != NULL && owner == NULL && !view->is_behind)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot change the schema: too few nodes can be reached"),
				errdetail("A schema change needs the votes of a majority. These are missing: %s.",
						  missing),
				errhint(
					"Bring a node back, or run the command on the side that has the majority. "
					"If a node is gone for good, call replp2p.evict_node() for it. " FORCE_HINT));
	if (view->rival != NULL && owner == NULL && !view->is_behind)
		ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
				errmsg("node \"%s\" has waited longer to change the schema",
					   name_of(node, &view->rival->origin)),
				errhint("Run the command again, or raise replp2p.ddl_lock_timeout."));
	ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
			view->is_behind || (owner != NULL && !view->is_ours)
				? errmsg("cannot change the schema: earlier changes of other nodes are not "
						 "applied here yet")
				: errmsg("cannot change the schema: this node has not got the turn in time"),
			errhint("See replp2p.health(), replp2p.schema_changes and replp2p.stat_lag. Run the "
					"command again, or raise replp2p.ddl_lock_timeout."));
}

int
rp_turn_votes(RpNode *node, int *votes)
{
	const TurnView *view = view_find(node);
	const P2pTurnEnd *end = &view->facts.turn_log.end;

	if (!view->is_voting)
		return 0;
	for (uint32 i = 0; i < end->nvoters; i++)
	{
		int slot = rp_member_by_origin(node, &end->voters[i]);

		if (slot >= 0)
			votes[slot] = halves_of(end, &end->voters[i]);
	}
	return (int) end->nvoters + 1;
}

/* SQL: the view schema_turn. */
Datum
rp_get_schema_turn(PG_FUNCTION_ARGS)
{
	RpNode *node = rp_node_current();
	const TurnView *view = node != NULL ? view_find(node) : NULL;
	ArrayBuildState *voters = initArrayResult(NAMEOID, CurrentMemoryContext, false);
	const P2pTurnEnd *end;
	RpRow out;

	rp_row_begin(&out, fcinfo);
	if (view == NULL || !view->is_voting)
		return (Datum) 0;
	end = &view->facts.turn_log.end;
	for (uint32 i = 0; i < end->nvoters; i++)
		(void) accumArrayResult(voters, CStringGetDatum(name_of(node, &end->voters[i])), false,
								NAMEOID, CurrentMemoryContext);
	rp_row_int64(&out, (int64) end->number.count + 1);
	if (view->owner != NULL)
		rp_row_name(&out, name_of(node, &view->owner->origin));
	else
		rp_row_null(&out);
	rp_row_datum(&out, makeArrayResult(voters, CurrentMemoryContext), false);
	rp_row_name(&out, name_of(node, &end->tie_breaker));
	rp_row_end(&out);
	return (Datum) 0;
}

static TurnView *
view_find(RpNode *node)
{
	TurnView *view = palloc0_object(TurnView);
	const P2pTurnFacts *facts = &view->facts;
	P2pTurnMessage own;

	LWLockAcquire(&node->schema->lock, LW_SHARED);
	view->is_voting = node->schema->is_voting;
	view->is_ours = node->schema->turn.phase >= P2P_TURN_HOLDING;
	view->facts = node->schema->facts;
	own = node->schema->turn_message;
	LWLockRelease(&node->schema->lock);
	view->next = own.next;
	view->is_behind = !rp_turn_leaders_are_applied(node);
	owner_consider(view, view->is_ours ? &facts->self : p2p_turn_user(&facts->turn_log));
	owner_consider(view, own.vote.request != 0 ? &own.vote.member : NULL);
	for (const P2pTurnMember *member = facts->members; member < facts->members + facts->nmembers;
		 member++)
	{
		int slot = rp_member_by_origin(node, &member->origin);
		uint8 memory[P2P_STATE_MAX_SIZE];
		P2pNodeState state;

		if (slot > RP_SELF && !member->is_gone && rp_state_read(node, slot, memory, &state))
			message_consider(view, member, &state);
	}
	return view;
}

/* Add what the last state of another member says. */
static void
message_consider(TurnView *view, const P2pTurnMember *member, const P2pNodeState *state)
{
	const P2pTurnMessage *turn_message = &state->turn_message;
	int order = p2p_turn_compare(&turn_message->next, &view->next);

	if (!member->is_alive)
	{
		/* it has used a turn, and the command has not arrived */
		owner_consider(view, order > 0 ? &member->origin : NULL);
		return;
	}
	view->is_behind |= order > 0;
	if (order == 0 && turn_message->vote.request != 0 &&
		!p2p_origin_equal(&turn_message->vote.member, &view->facts.self))
		owner_consider(view, &turn_message->vote.member);
	if (view->rival_pid == 0 && (state->turn_session_pid != 0 || turn_message->waits_since != 0))
	{
		view->rival = member;
		view->rival_pid = state->turn_session_pid;
	}
}

/* Take a member as the owner, unless one is known. origin may be NULL. */
static void
owner_consider(TurnView *view, const P2pOrigin *origin)
{
	const P2pTurnMember *member = origin != NULL ? member_find(&view->facts, origin) : NULL;

	if (view->owner == NULL && member != NULL &&
		!(member->is_gone && view->facts.evictions_are_final))
		view->owner = member;
}

static const P2pTurnMember *
member_find(const P2pTurnFacts *facts, const P2pOrigin *origin)
{
	for (uint32 i = 0; i < facts->nmembers; i++)
	{
		if (p2p_origin_equal(&facts->members[i].origin, origin))
			return &facts->members[i];
	}
	return NULL;
}

/*
 * Return the names of the members whose votes are missing, or NULL if the others are a quorum. A
 * spoke that is no voter is missed only if so many voters are gone that all members must agree.
 */
static char *
missing_voters(RpNode *node, const P2pTurnFacts *facts)
{
	const P2pTurnEnd *end = &facts->turn_log.end;
	StringInfo names = makeStringInfo();
	uint32 halves = 0;
	uint32 present_halves = 0;

	for (uint32 i = 0; i < end->nvoters; i++)
	{
		const P2pTurnMember *voter = member_find(facts, &end->voters[i]);

		if (voter == NULL || voter->is_gone)
			continue;
		present_halves += halves_of(end, &voter->origin);
		halves += voter->is_alive ? halves_of(end, &voter->origin) : 0;
	}
	for (uint32 i = 0; i < facts->nmembers; i++)
	{
		const P2pTurnMember *member = &facts->members[i];

		if (member->is_spoke && !p2p_turn_is_voter(end, &member->origin) &&
			present_halves > end->nvoters)
			continue;
		if (!member->is_gone && !(member->is_alive && member->can_vote))
			appendStringInfo(names, "%s\"%s\"", names->len > 0 ? ", " : "",
							 name_of(node, &member->origin));
	}
	return halves <= end->nvoters && names->len > 0 ? names->data : NULL;
}

/* Return the name of a member in NAMEDATALEN bytes. It is empty if the member was released. */
static const char *
name_of(RpNode *node, const P2pOrigin *origin)
{
	char *name = palloc0(NAMEDATALEN);
	int slot = rp_member_by_origin(node, origin);

	LWLockAcquire(&node->lock, LW_SHARED);
	if (slot >= 0)
		rp_member_label(node, slot, name);
	LWLockRelease(&node->lock);
	return name;
}
