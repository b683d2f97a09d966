/*
 * lock.c
 *	  The schema lock: a transaction enters the turn of its node, and keeps other sessions out.
 *
 *	  outside --the turn is open, or is forced--> entered --commit or abort--> outside
 *		 |											 ^
 *		 +--> waiting --gossip has the votes---------+
 *
 * The turn is the right of one node to change the schema. Suppose that node B has the turn and has
 * run ALTER TABLE orders RENAME note TO remark, when a client of node A runs ALTER TABLE orders
 * DROP note. The client waits, and A's gossip worker asks the members for their votes. It lets the
 * client in when B's turn has ended and A has applied B's command. The DROP then fails on A as it
 * would on a single server, and no other node gets it.
 *
 * The turn orders the nodes. Within a node, the heavyweight lock RP_LOCK_SCHEMA orders the
 * sessions, so the deadlock detector sees their waits. A transaction enters the turn first, because
 * apply needs RP_LOCK_SCHEMA to run the commands for which the transaction waits.
 *
 * A leader needs no turn: no other node accepts schema changes, and its successor must not wait
 * for it. Instead, the next owner of a turn first applies all that leaders have committed. Lists of
 * replicas need the turn in any case, because followers write them, too.
 *
 * Called by send/publish.c, and by the writers of lists.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/timestamp.h"

#include "node/progress/contacts.h"
#include "node/progress/leadership.h"
#include "node/status/events.h"
#include "node/subjects/schema_state.h"
#include "query/blocking.h"
#include "query/catalog.h"
#include "schema/turn/lock.h"
#include "schema/turn/turn_log.h"
#include "schema/turn/turn_owner.h"
#include "support/monotonic.h"
#include "support/own_lock.h"
#include "support/settings.h"
#include "support/wait.h"

/* How often to check whether apply waits for a lock of this transaction. */
#define LOOK_FOR_APPLY_MS 50
/* Even the votes of a healthy group take some time. */
#define MIN_TIMEOUT_MS 500

/* This transaction's part in the turn. */
static struct
{
	RpNode *node; /* NULL: it is outside */
	SubTransactionId begun_in;
	bool waits;
	uint64 ticket;         /* RpSchemaState.admissions when it began to wait */
	P2pStamp waits_since;  /* in group time */
	P2pTurnNumber number;  /* of the turn that it has entered */
	bool is_used;          /* that turn had a command already */
	TransactionId used_in; /* the subtransaction that has marked it as used, if any */
	bool stays;            /* after a commit */
} mine;

/* How a wait for the turn has ended. */
typedef enum TurnWait
{
	TURN_ENTERED,
	TURN_TIMED_OUT,
	TURN_BLOCKED /* an earlier schema change needs a lock of this transaction */
} TurnWait;

static RpNode *led_node = NULL; /* set if the transaction has taken the lock as a leader */

static bool turn_require(RpNode *node);
static TurnWait turn_await(RpNode *node, int64 deadline_us);
static bool turn_enter(RpNode *node);
static bool turn_admits_at_once(RpSchemaState *state, bool *has_forced);
static bool blocks_earlier_change(RpNode *node);
static void skipped_refuse(void);
static void turn_leave(void);

static LOCKMODE
local_mode(RpSchemaLockMode mode)
{
	return mode == RP_SCHEMA_INDEX ? RP_SHARED : RP_EXCLUSIVE;
}

bool
rp_schema_lock_try(RpNode *node, RpSchemaLockMode mode)
{
	Assert(IsTransactionState());
	if (mode != RP_SCHEMA_LIST && p2p_election_leads(rp_election(node).state))
		led_node = node;
	else if (mine.node == NULL && !turn_require(node))
		return false;
	/* a list of replicas is no part of the schema, and the lock on its table protects it */
	if (mode != RP_SCHEMA_LIST)
	{
		skipped_refuse();
		rp_own_lock(RP_LOCK_SCHEMA, local_mode(mode));
	}
	if (mine.node != NULL)
	{
		LWLockAcquire(&node->schema->lock, LW_EXCLUSIVE);
		node->schema->turn_session_pid = MyProcPid;
		LWLockRelease(&node->schema->lock);
	}
	return true;
}

void
rp_schema_lock(RpNode *node, RpSchemaLockMode mode)
{
	if (!rp_schema_lock_try(node, mode))
		rp_turn_refuse(node);
}

bool
rp_schema_turn_try(RpNode *node, int64 deadline_us)
{
	return mine.node != NULL || p2p_election_leads(rp_election(node).state) ||
		   turn_await(node, deadline_us) == TURN_ENTERED;
}

/* Enter the turn for a command. Returns false after the timeout. */
static bool
turn_require(RpNode *node)
{
	int64 timeout_us = Max(rp_ddl_lock_timeout_ms, MIN_TIMEOUT_MS) * INT64CONST(1000);
	TurnWait wait = turn_await(node, rp_monotonic_us() + timeout_us);

	if (wait == TURN_BLOCKED)
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("cannot change the schema: this transaction blocks an earlier change of "
					   "another node"),
				errdetail("That change must be applied first, and needs a lock that this "
						  "transaction has."),
				errhint("Run the transaction again."));
	return wait == TURN_ENTERED;
}

static TurnWait
turn_await(RpNode *node, int64 deadline_us)
{
	bool may_ask = rp_ddl_lock == RP_DDL_LOCK_FORCE;
	bool has_entered;
	bool blocks = false;

	ConditionVariablePrepareToSleep(&node->schema->changed_cv);
	for (;;)
	{
		/* leaders take no turn, so the votes would not prove that their commands are applied */
		may_ask = may_ask || rp_turn_leaders_are_applied(node);
		has_entered = may_ask && turn_enter(node);
		if (has_entered || rp_monotonic_us() >= deadline_us ||
			(blocks = blocks_earlier_change(node)))
			break;
		(void) rp_sleep_on(&node->schema->changed_cv, deadline_us, LOOK_FOR_APPLY_MS,
						   RP_WAIT_SCHEMA_LOCK);
	}
	ConditionVariableCancelSleep();
	if (has_entered)
		return TURN_ENTERED;
	turn_leave();
	return blocks ? TURN_BLOCKED : TURN_TIMED_OUT;
}

/* Enter the turn if that is possible now. Otherwise count as waiting, and return false. */
static bool
turn_enter(RpNode *node)
{
	RpSchemaState *state = node->schema;
	bool begins_to_wait = false;
	bool has_forced = false;
	bool has_entered;

	LWLockAcquire(&state->lock, LW_EXCLUSIVE);
	/* gossip lets all waiting transactions in at once, and counts them in nentered */
	has_entered =
		mine.waits ? state->admissions != mine.ticket : turn_admits_at_once(state, &has_forced);
	if (has_entered)
	{
		state->nentered += !mine.waits;
		mine.number = state->turn.number;
		mine.is_used = p2p_turn_compare(&mine.number, &state->facts.turn_log.used) == 0;
		mine.waits = false;
	}
	else if (!mine.waits && rp_ddl_lock != RP_DDL_LOCK_FORCE)
	{
		mine.waits = begins_to_wait = true;
		mine.ticket = state->admissions;
		mine.waits_since =
			GetCurrentTimestamp() + (int64) pg_atomic_read_u64(&node->contacts->group_offset_us);
		state->nwaiting++;
	}
	if (mine.waits && (state->waits_since == 0 || mine.waits_since < state->waits_since))
		state->waits_since = mine.waits_since;
	if (has_entered || mine.waits)
	{
		mine.node = node;
		mine.begun_in = GetCurrentSubTransactionId();
	}
	LWLockRelease(&state->lock);
	if (has_forced)
		rp_event_report(node, (RpEvent) {RP_EVENT_TURN_FORCED},
						"role \"%s\" has taken the turn for schema changes by force on node \"%s\"",
						GetUserNameFromId(GetSessionUserId(), false),
						rp_member_name(node, RP_SELF));
	if (begins_to_wait || (has_entered && rp_ddl_lock == RP_DDL_LOCK_FORCE))
		rp_worker_wake(node, RP_WORKER_GOSSIP);
	return has_entered;
}

/*
 * Return whether a transaction need not wait for gossip. Force a turn if replp2p.ddl_lock says so.
 */
static bool
turn_admits_at_once(RpSchemaState *state, bool *has_forced)
{
	/* the state is stale until gossip has loaded all rows of replp2p.turns */
	if (!state->is_voting || state->loaded_records != state->records)
		return false;
	if (rp_ddl_lock != RP_DDL_LOCK_FORCE)
		return state->is_open;
	if (!p2p_turn_may_enter(&state->turn, &state->facts))
	{
		p2p_turn_force(&state->turn, &state->facts);
		*has_forced = state->is_forced = true;
		state->is_open = false;
	}
	return true;
}

/*
 * Return whether the apply worker waits for a lock that this transaction holds, while the turn
 * waits for apply. The deadlock detector cannot see that cycle.
 */
static bool
blocks_earlier_change(RpNode *node)
{
	pid_t apply = ((volatile RpNode *) node)->workers[RP_WORKER_APPLY].pid;
	pid_t blocking[RP_BLOCKING_MAX];

	for (int n = apply != 0 ? rp_blocking_pids(apply, blocking) : 0; n > 0; n--)
	{
		if (blocking[n - 1] == MyProcPid && rp_turn_is_elsewhere(node))
			return true;
	}
	return false;
}

/* ERROR if this node may have another schema than the others, because it has skipped a command. */
static void
skipped_refuse(void)
{
	if (rp_ddl_lock != RP_DDL_LOCK_FORCE && rp_catalog_has_row("skipped_commands"))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot change the schema: this node has skipped a schema change"),
				errdetail("A command could have another result on the other nodes."),
				errhint("Call replp2p.verify() here. If it lists objects, make them as on the "
						"other nodes, with replp2p.replicate_ddl set to \"off\", and call it "
						"again. Or run the command on another node."));
}

void
rp_schema_unlock(RpSchemaLockMode mode, bool had_turn)
{
	if (mode != RP_SCHEMA_LIST)
		rp_own_unlock(RP_LOCK_SCHEMA, local_mode(mode));
	if (!had_turn)
		turn_leave();
}

static void
turn_leave(void)
{
	RpNode *node = mine.node;
	RpSchemaState *state;
	bool is_awaited;

	if (node == NULL)
		return;
	state = node->schema;
	LWLockAcquire(&state->lock, LW_EXCLUSIVE);
	/* if gossip has let the transaction in meanwhile, it counts as entered */
	if (mine.waits && state->admissions == mine.ticket)
	{
		/* the other waiting transactions set waits_since again when they wake up */
		if (--state->nwaiting <= 0)
			state->waits_since = state->nwaiting = 0;
		else if (state->waits_since == mine.waits_since)
			state->waits_since = PG_INT64_MAX;
	}
	else
	{
		state->nentered = Max(state->nentered - 1, 0); /* the node may have been replaced */
		state->left_us = rp_monotonic_us();
	}
	if (state->turn_session_pid == MyProcPid)
		state->turn_session_pid = 0;
	is_awaited = mine.waits || !state->is_open || state->facts.retires;
	LWLockRelease(&state->lock);
	memset(&mine, 0, sizeof(mine));
	if (is_awaited)
		rp_worker_wake(node, RP_WORKER_GOSSIP);
}

bool
rp_schema_has_turn(void)
{
	return mine.node != NULL;
}

bool
rp_schema_turn_number(P2pTurnNumber *number)
{
	*number = mine.number;
	return mine.node != NULL;
}

void
rp_schema_turn_keep(bool keeps)
{
	mine.stays = keeps && mine.node != NULL;
}

void
rp_schema_turn_use(void)
{
	if (mine.node == NULL && led_node == NULL)
		elog(ERROR, "a schema change was about to be sent outside of a turn");
	/* one row for each turn is enough, unless its subtransaction was rolled back */
	if (mine.node == NULL || mine.is_used || TransactionIdIsCurrentTransactionId(mine.used_in))
		return;
	rp_turns_add_use(&mine.number);
	mine.used_in = GetCurrentTransactionId();
}

void
rp_schema_lock_xact_event(XactEvent event)
{
	/* the transaction has no turn, and only a leader may change the schema without one */
	if (event == XACT_EVENT_PRE_COMMIT && led_node != NULL &&
		!p2p_election_leads(rp_election(led_node).state))
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("cannot commit a schema change, because this node has stopped leading"),
				errhint("Run the transaction again."));
	if (event != XACT_EVENT_COMMIT && event != XACT_EVENT_ABORT && event != XACT_EVENT_PREPARE)
		return;
	led_node = NULL;
	if (event != XACT_EVENT_COMMIT || !mine.stays)
		turn_leave();
}

void
rp_schema_lock_subxact_event(SubXactEvent event, SubTransactionId subtransaction)
{
	if (event == SUBXACT_EVENT_ABORT_SUB && mine.begun_in >= subtransaction)
		turn_leave();
}
