/*
 * own_closure.c
 *	  Closes tables for one transaction of this node, and opens them when it ends.
 *
 * The transaction cannot commit a message of its own, so the gossip worker does that for it:
 *
 *	  OPENING --gossip--> OPEN --a command--> USED --a table--> CLOSING --gossip--> USED
 *	  USED --the transaction ends--> OPENING
 *	  USED --it fails, and is to be run again--> KEPT --a command--> USED
 *												 KEPT --in time, no schema change runs--> OPENING
 *
 * A closure is no part of the turn, because a leader has none, and needs closures for the tables
 * that are writable anywhere. But the turn ensures that only one node closes tables at a time. Two
 * such nodes could wait at each other's gate for ever.
 *
 * Called by drain.c and precaution.c, which wait for the confirmations.
 */
#include "postgres.h"

#include "node/lifecycle/shutdown.h"
#include "node/subjects/schema_state.h"
#include "node/workers/worker.h"
#include "schema/closure/closed_tables.h"
#include "schema/closure/own_closure.h"
#include "schema/closure/writers.h"
#include "support/crashpoint.h"
#include "support/monotonic.h"
#include "support/own_lock.h"
#include "support/settings.h"
#include "support/wait.h"

/* The longest sleep, after which gossip is woken again. */
#define GOSSIP_WAKE_MS 2000

/* The closure of this transaction. */
static struct
{
	RpNode *node; /* NULL: it has none */
	SubTransactionId begun_in;
	bool is_retry; /* it has found the closure of an earlier attempt */
	bool is_kept;  /* for the next attempt */
} mine;

static bool closure_take(RpNode *node, int64 deadline_us);
static bool table_close_ask(Oid root, RpClosureKind kind, int64 deadline_us);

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

bool
rp_own_closure_add(RpNode *node, const List *tables, RpClosureKind kind, int64 deadline_us)
{
	RpClosed enough = kind == RP_CLOSURE_STRICT ? RP_CLOSED_HERE_STRICTLY : RP_CLOSED_HERE;
	bool is_done = mine.node != NULL || closure_take(node, deadline_us);
	const List *closed = is_done ? rp_closed_tables(enough) : NIL;
	const ListCell *cell;

	foreach(cell, tables)
	{
		if (!is_done || list_member_oid(closed, lfirst_oid(cell)))
			continue;
		is_done = table_close_ask(lfirst_oid(cell), kind, deadline_us);
		closed = rp_closed_tables(enough);
	}
	ConditionVariableCancelSleep();
	RP_CRASH_POINT("closure_sent");
	return is_done;
}

/* Sleep until the phase may have changed. */
static bool
gossip_await(RpNode *node, int64 deadline_us)
{
	rp_worker_wake(node, RP_WORKER_GOSSIP);
	return rp_sleep_on(&node->closure->changed_cv, deadline_us, GOSSIP_WAKE_MS,
					   RP_WAIT_SCHEMA_LOCK);
}

static bool
closure_take(RpNode *node, int64 deadline_us)
{
	bool is_retry;

	while (!(is_retry = phase_change(node, RP_CLOSURE_KEPT, RP_CLOSURE_USED)) &&
		   !phase_change(node, RP_CLOSURE_OPEN, RP_CLOSURE_USED))
	{
		if (!gossip_await(node, deadline_us))
			return false;
	}
	mine.node = node;
	mine.begun_in = GetCurrentSubTransactionId();
	mine.is_retry = is_retry;
	return true;
}

static bool
request_await(int64 deadline_us)
{
	while (phase_of(mine.node) != RP_CLOSURE_USED)
	{
		if (!gossip_await(mine.node, deadline_us))
			return false;
	}
	return true;
}

/* Let gossip call rp_closed_tables_add(), and wait for its commit. */
static bool
table_close_ask(Oid root, RpClosureKind kind, int64 deadline_us)
{
	/* an earlier request may have timed out, or have been canceled in a subtransaction */
	if (!request_await(deadline_us))
		return false;
	mine.node->closure->root = root;
	mine.node->closure->kind = kind;
	(void) phase_change(mine.node, RP_CLOSURE_USED, RP_CLOSURE_CLOSING);
	return request_await(deadline_us);
}

bool
rp_own_closure_is_taken(void)
{
	return mine.node != NULL;
}

bool
rp_own_closure_is_retry(void)
{
	return mine.is_retry;
}

void
rp_own_closure_keep(bool keeps)
{
	mine.is_kept = keeps;
}

bool
rp_own_closure_is_kept(RpNode *node)
{
	return phase_of(node) == RP_CLOSURE_KEPT && rp_monotonic_us() < node->closure->kept_until_us;
}

/* Gossip would open the tables a moment later, but the node can fail in between. */
void
rp_own_closure_before_commit(void)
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

	node->closure->kept_until_us = rp_monotonic_us() + RP_CLOSURE_KEPT_US;
	if (!mine.is_kept || !phase_change(node, RP_CLOSURE_USED, RP_CLOSURE_KEPT))
		(void) pg_atomic_exchange_u32(&node->closure->phase, RP_CLOSURE_OPENING);
	memset(&mine, 0, sizeof(mine));
	rp_worker_wake(node, RP_WORKER_GOSSIP);
}

void
rp_own_closure_xact_event(XactEvent event)
{
	if (mine.node != NULL &&
		(event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT || event == XACT_EVENT_PREPARE))
		closure_leave();
}

void
rp_own_closure_subxact_event(SubXactEvent event, SubTransactionId subtransaction)
{
	if (event == SUBXACT_EVENT_ABORT_SUB && mine.node != NULL && mine.begun_in >= subtransaction)
		closure_leave();
}

/*
 * Note the members on which a precaution may have lapsed. A member does that after
 * replp2p.dead_after, and this node must know it earlier.
 */
static void
silence_note(RpNode *node)
{
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		if (rp_member_is_silent(node, slot, rp_dead_after_s * USECS_PER_SEC / 2))
			node->closure->was_silent[slot] = true;
	}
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
rp_own_closure_step(RpNode *node)
{
	MemoryContext caller = CurrentMemoryContext;
	RpClosureState *closure = node->closure;
	RpClosurePhase phase = phase_of(node);

	if (phase == RP_CLOSURE_USED || phase == RP_CLOSURE_KEPT)
		silence_note(node);
	if (!step_is_due(node, phase))
		return;
	StartTransactionCommand();
	/* the next attempt can need a long time to reach its rewrite */
	if (phase == RP_CLOSURE_KEPT && rp_own_lock_try(RP_LOCK_SCHEMA, RP_SHARED) &&
		phase_change(node, phase, RP_CLOSURE_OPENING))
		phase = RP_CLOSURE_OPENING;
	if (phase == RP_CLOSURE_CLOSING)
		rp_closed_tables_add(closure->root, closure->kind);
	else if (phase == RP_CLOSURE_OPENING)
	{
		rp_closed_tables_open();
		memset(closure->was_silent, 0, sizeof(closure->was_silent));
	}
	CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
	if (phase != RP_CLOSURE_KEPT)
		(void) phase_change(node, phase,
							phase == RP_CLOSURE_CLOSING ? RP_CLOSURE_USED : RP_CLOSURE_OPEN);
	ConditionVariableBroadcast(&closure->changed_cv);
}
