/*
 * drain.c
 *	  Closes tables for a transaction of this node, and waits until all their rows are here.
 *
 * The transaction cannot commit a message of its own, so the gossip worker does that for it:
 *
 *	  OPENING --gossip--> OPEN --a command--> USED --a table--> CLOSING --gossip--> USED
 *	  USED --the transaction ends--> OPENING
 *	  USED --it has blocked apply--> KEPT --a command--> USED
 *									 KEPT --KEPT_US, and no schema change runs--> OPENING
 *
 * The transaction may hold locks from earlier commands. If apply needs one for a late row, each
 * waits for the other. The transaction then fails, and the tables stay closed for its next attempt.
 * That one can fail at a further table. It then closes all tables, so the third attempt succeeds.
 *
 * A closure is no part of the turn, because a leader has none, and needs closures for the tables
 * that are writable anywhere.
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "storage/proc.h"
#include "utils/lsyscache.h"

#include "node/lifecycle/shutdown.h"
#include "node/progress/contacts.h"
#include "node/progress/progress.h"
#include "node/subjects/closure_state.h"
#include "node/subjects/schema_state.h"
#include "node/workers/worker.h"
#include "query/blocking.h"
#include "rights/actor.h"
#include "schema/closure/closed_tables.h"
#include "schema/closure/drain.h"
#include "support/crashpoint.h"
#include "support/monotonic.h"
#include "support/own_lock.h"
#include "support/settings.h"
#include "support/wait.h"

/* How long tables stay closed for the next attempt of a transaction. */
#define KEPT_US (10 * USECS_PER_SEC)
/* The time between two looks at the confirmations. */
#define LOOK_MS 20
/* Apply may be blocked by a later row of one member, while another member has yet to confirm. */
#define BLOCKING_US (USECS_PER_SEC / 2)
/* Even a healthy member needs some time to confirm. */
#define MIN_TIMEOUT_MS 2000

/* The closure of this transaction. */
static struct
{
	RpNode *node; /* NULL: it has none */
	SubTransactionId begun_in;
	bool is_retry; /* it has found the closure of an earlier attempt */
	bool is_kept;  /* for the next attempt */
} mine;

/* One call of rp_tables_drain(). */
typedef struct Drain
{
	RpNode *node;
	Oid table; /* for messages */
	int64 deadline_us;
} Drain;

static void members_await(const Drain *drain);
static void closure_take(const Drain *drain);
static void table_close_ask(const Drain *drain, Oid root);
static void gossip_await(const Drain *drain);
static void confirmations_await(const Drain *drain);
static char *names_of(RpNode *node, const List *slots);

static RpClosurePhase
phase_of(RpNode *node)
{
	return (RpClosurePhase) pg_atomic_read_u32(&node->closure->phase);
}

/* Change the phase if it is `from`, and return whether it was. This is a memory barrier. */
static bool
phase_change(RpNode *node, RpClosurePhase from, RpClosurePhase to)
{
	uint32 expected = from;

	return pg_atomic_compare_exchange_u32(&node->closure->phase, &expected, to);
}

static bool
blocks_apply(RpNode *node)
{
	return rp_blocking_process(((volatile RpNode *) node)->workers[RP_WORKER_APPLY].pid);
}

/* Writers queue behind a closure as behind a request for a lock, so lock_timeout counts, too. */
static int64
timeout_us(void)
{
	int ms = LockTimeout > 0 ? Min(LockTimeout, rp_ddl_lock_timeout_ms) : rp_ddl_lock_timeout_ms;

	return Max(ms, MIN_TIMEOUT_MS) * (int64) 1000;
}

void
rp_tables_drain(RpNode *node, const List *tables)
{
	Drain drain = {node, linitial_oid(tables), rp_monotonic_us() + timeout_us()};
	const List *closed;
	const ListCell *cell;

	if (mine.node == NULL)
	{
		members_await(&drain);
		closure_take(&drain);
	}
	closed = rp_closed_tables(RP_CLOSED_HERE);
	foreach(cell, tables)
	{
		if (list_member_oid(closed, lfirst_oid(cell)))
			continue;
		table_close_ask(&drain, lfirst_oid(cell));
		closed = rp_closed_tables(RP_CLOSED_HERE);
	}
	RP_CRASH_POINT("closure_sent");
	confirmations_await(&drain);
	mine.is_kept = false;
	RP_CRASH_POINT("closure_drained");
}

/* Return the slots of the members that could not confirm a closure now. */
static List *
absent_members(RpNode *node)
{
	List *slots = rp_other_writers(node);
	ListCell *cell;

	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	foreach(cell, slots)
	{
		if (node->contacts->swim.members[lfirst_oid(cell)].state == P2P_SWIM_ALIVE &&
			node->contacts->members[lfirst_oid(cell)].heard_phase != P2P_PHASE_JOINING)
			slots = foreach_delete_current(slots, cell);
	}
	LWLockRelease(&node->contacts->lock);
	return slots;
}

bool
rp_drain_is_possible(RpNode *node)
{
	return rp_ddl_lock != RP_DDL_LOCK_FORCE && absent_members(node) == NIL;
}

/* Raise the ERROR for members that have not answered in time. */
pg_noreturn static void
members_miss(const Drain *drain, const List *slots)
{
	const List *absent = absent_members(drain->node);

	ereport(ERROR,
			errcode(absent != NIL ? ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE
								  : ERRCODE_LOCK_NOT_AVAILABLE),
			errmsg("cannot alter table \"%s\" in this way without all members",
				   get_rel_name(drain->table)),
			absent != NIL ? errdetail("The command needs all rows that other nodes have written. "
									  "These cannot be reached, or are joining: %s.",
									  names_of(drain->node, absent))
						  : errdetail("The command needs all rows that other nodes have written. "
									  "These have not sent them in time: %s.",
									  names_of(drain->node, slots)),
			absent != NIL
				? errhint("Run the command again when all members are active. If a node is gone "
						  "for good, call replp2p.evict_node() for it.")
				: errhint("Look there for an open transaction that has written to the table, and "
						  "see replp2p.health(). Run the command again, or raise "
						  "lock_timeout or replp2p.ddl_lock_timeout."));
}

/* Wait until all members are there. No writer should wait for a command that cannot succeed. */
static void
members_await(const Drain *drain)
{
	const List *absent;

	while ((absent = absent_members(drain->node)) != NIL)
	{
		if (rp_monotonic_us() >= drain->deadline_us)
			members_miss(drain, absent);
		rp_pause(LOOK_MS, RP_WAIT_SCHEMA_LOCK);
	}
}

static void
closure_take(const Drain *drain)
{
	RpNode *node = drain->node;
	bool is_retry;

	while (!(is_retry = phase_change(node, RP_CLOSURE_KEPT, RP_CLOSURE_USED)) &&
		   !phase_change(node, RP_CLOSURE_OPEN, RP_CLOSURE_USED))
		gossip_await(drain);
	mine.node = node;
	mine.begun_in = GetCurrentSubTransactionId();
	mine.is_retry = is_retry;
	ConditionVariableCancelSleep();
}

/* Let gossip call rp_closed_tables_add(), and wait for its commit. */
static void
table_close_ask(const Drain *drain, Oid root)
{
	RpNode *node = drain->node;

	/* an earlier request may have been canceled in a subtransaction */
	while (phase_of(node) != RP_CLOSURE_USED)
		gossip_await(drain);
	node->closure->root = root;
	(void) phase_change(node, RP_CLOSURE_USED, RP_CLOSURE_CLOSING);
	while (phase_of(node) != RP_CLOSURE_USED)
		gossip_await(drain);
	ConditionVariableCancelSleep();
}

/* Sleep until the phase may have changed. */
static void
gossip_await(const Drain *drain)
{
	rp_worker_wake(drain->node, RP_WORKER_GOSSIP);
	if (!rp_sleep_on(&drain->node->closure->changed_cv, drain->deadline_us, MIN_TIMEOUT_MS,
					 RP_WAIT_SCHEMA_LOCK))
		ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
				errmsg("could not close table \"%s\" in time", get_rel_name(drain->table)),
				errhint("See replp2p.health(), and run the command again."));
}

/* Fail, so that apply can go on, and keep the closure for the next attempt. */
pg_noreturn static void
attempt_fail(const Drain *drain)
{
	if (mine.is_retry)
		table_close_ask(drain, InvalidOid);
	mine.is_kept = true;
	ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			errmsg("cannot alter table \"%s\": this transaction blocks rows of other nodes",
				   get_rel_name(drain->table)),
			errdetail("The command needs all rows that other nodes have written. Some of them wait "
					  "for a lock that this transaction has taken."),
			errhint("Run the transaction again within %d seconds. Writers on other nodes wait for "
					"that long.",
					(int) (KEPT_US / USECS_PER_SEC)));
}

static void
confirmations_await(const Drain *drain)
{
	int64 blocking_until_us = RP_NO_DEADLINE;
	const List *missing;

	while ((missing = rp_closed_tables_writers(drain->node)) != NIL)
	{
		int64 now_us = rp_monotonic_us();

		if (now_us >= drain->deadline_us)
			members_miss(drain, missing);
		if (now_us >= blocking_until_us)
			attempt_fail(drain);
		if (blocking_until_us == RP_NO_DEADLINE && blocks_apply(drain->node))
			blocking_until_us = now_us + BLOCKING_US;
		rp_pause(LOOK_MS, RP_WAIT_SCHEMA_LOCK);
	}
}

static char *
names_of(RpNode *node, const List *slots)
{
	StringInfo names = makeStringInfo();
	const ListCell *cell;

	foreach(cell, slots)
	{
		char name[NAMEDATALEN];

		LWLockAcquire(&node->lock, LW_SHARED);
		rp_member_label(node, (int) lfirst_oid(cell), name);
		LWLockRelease(&node->lock);
		appendStringInfo(names, "%s\"%s\"", names->len > 0 ? ", " : "", name);
	}
	return names->data;
}

/* Return the node of a client, if it keeps a closure for a next attempt. Otherwise NULL. */
static RpNode *
keeping_node(void)
{
	RpNode *node = rp_shared != NULL && !rp_in_worker ? rp_node_current() : NULL;

	return node != NULL && phase_of(node) == RP_CLOSURE_KEPT && !rp_owner_is_catalog() &&
				   !IsInParallelMode()
			   ? node
			   : NULL;
}

/* No rule depends on this wait, so it ends if it is of no use. */
void
rp_drain_before_command(void)
{
	RpNode *node;

	while ((node = keeping_node()) != NULL && rp_monotonic_us() < node->closure->kept_until_us &&
		   rp_closed_tables_writers(node) != NIL && !blocks_apply(node))
		rp_pause(LOOK_MS, RP_WAIT_SCHEMA_LOCK);
}

void
rp_drain_before_query(const QueryDesc *query)
{
	const PlannedStmt *planned = query->plannedstmt;
	bool locks =
		query->operation != CMD_SELECT || planned->hasModifyingCTE || planned->rowMarks != NIL;
	const ListCell *cell;

	foreach(cell, locks && keeping_node() != NULL ? rp_closed_tables(RP_CLOSED_HERE) : NIL)
	{
		if (list_member_oid(planned->relationOids, lfirst_oid(cell)))
			rp_drain_before_command();
	}
}

/* Gossip would open the tables a moment later, but the node can fail in between. */
void
rp_drain_before_commit(void)
{
	if (mine.node == NULL)
		return;
	mine.is_kept = false;
	rp_closed_tables_release();
	RP_CRASH_POINT("closure_before_commit");
}

static void
closure_leave(void)
{
	RpNode *node = mine.node;

	node->closure->kept_until_us = rp_monotonic_us() + KEPT_US;
	if (!mine.is_kept || !phase_change(node, RP_CLOSURE_USED, RP_CLOSURE_KEPT))
		(void) pg_atomic_exchange_u32(&node->closure->phase, RP_CLOSURE_OPENING);
	memset(&mine, 0, sizeof(mine));
	rp_worker_wake(node, RP_WORKER_GOSSIP);
}

void
rp_drain_xact_event(XactEvent event)
{
	if (mine.node != NULL &&
		(event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT || event == XACT_EVENT_PREPARE))
		closure_leave();
}

void
rp_drain_subxact_event(SubXactEvent event, SubTransactionId subtransaction)
{
	if (event == SUBXACT_EVENT_ABORT_SUB && mine.node != NULL && mine.begun_in >= subtransaction)
		closure_leave();
}

/* Return whether gossip has to leave this phase. A node that may be a clone must not commit. */
static bool
step_is_due(RpNode *node, RpClosurePhase phase)
{
	pg_read_barrier();
	if (phase == RP_CLOSURE_KEPT)
		return rp_monotonic_us() >= node->closure->kept_until_us || rp_shutdown_has_begun();
	return phase == RP_CLOSURE_CLOSING ||
		   (phase == RP_CLOSURE_OPENING &&
			(node->schema->is_voting || rp_node_status(node) == RP_NODE_REWINDING));
}

void
rp_drain_step(RpNode *node)
{
	MemoryContext caller = CurrentMemoryContext;
	RpClosurePhase phase = phase_of(node);

	if (!step_is_due(node, phase))
		return;
	StartTransactionCommand();
	/* the next attempt can need a long time to reach its rewrite */
	if (phase == RP_CLOSURE_KEPT && rp_own_lock_try(RP_LOCK_SCHEMA, RP_SHARED) &&
		phase_change(node, phase, RP_CLOSURE_OPENING))
		phase = RP_CLOSURE_OPENING;
	if (phase == RP_CLOSURE_CLOSING)
		rp_closed_tables_add(node->closure->root);
	else if (phase == RP_CLOSURE_OPENING)
		rp_closed_tables_open();
	CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
	if (phase != RP_CLOSURE_KEPT)
		(void) phase_change(node, phase,
							phase == RP_CLOSURE_CLOSING ? RP_CLOSURE_USED : RP_CLOSURE_OPEN);
	ConditionVariableBroadcast(&node->closure->changed_cv);
}
