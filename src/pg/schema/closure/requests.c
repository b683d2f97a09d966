/*
 * requests.c
 *	  The gossip worker closes and opens the tables of this node's transactions.
 *
 * One commit opens all closures whose transactions have ended, and sends all new requests
 * (own_closure.c). Gossip waits for no lock here. Transactions wake it, except for prepared ones,
 * so it also looks at intervals while a table is closed.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_inherits.h"
#include "utils/lsyscache.h"

#include "node/lifecycle/shutdown.h"
#include "node/subjects/schema_state.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "schema/closure/closed_tables.h"
#include "schema/closure/gate.h"
#include "schema/closure/requests.h"
#include "schema/closure/writers.h"
#include "support/monotonic.h"
#include "support/own_lock.h"
#include "support/settings.h"
#include "support/wait.h"
#include "tables/tables.h"

#define LOOK_US 50000
/* Apply holds RP_LOCK_CLOSURES only for a moment. */
#define LOCK_RETRY_US 1000

static bool closures_open(RpNode *node, bool *has_changed);
static uint64 requests_send(RpNode *node);
static void requests_free(RpNode *node, uint64 last);
static void silence_note(RpNode *node);

int64
rp_closure_requests_step(RpNode *node)
{
	static int64 due_us = 0;
	MemoryContext caller = CurrentMemoryContext;
	RpClosureState *state = node->closure;
	bool has_changed = false;
	bool are_open = false;
	bool is_locked;
	uint64 last = 0;

	/* a node that may be a clone must not commit */
	if (!node->schema->is_voting && rp_node_status(node) != RP_NODE_REWINDING)
		return RP_NO_DEADLINE;
	if (pg_atomic_exchange_u32(&state->has_news, 0) == 0)
	{
		if (pg_atomic_read_u32(&state->are_open) != 0)
			return RP_NO_DEADLINE;
		if (rp_monotonic_us() < due_us)
			return due_us;
	}
	pg_atomic_write_u32(&state->are_open, 0);
	silence_note(node);
	StartTransactionCommand();
	if ((is_locked = rp_own_lock_try(RP_LOCK_CLOSURES, RP_EXCLUSIVE)))
	{
		are_open = closures_open(node, &has_changed);
		last = requests_send(node);
	}
	CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
	pg_atomic_write_u32(&state->are_open, are_open && last == 0);
	requests_free(node, last);
	if (has_changed || last != 0)
		rp_closure_gate_notify(node);
	return due_us = rp_monotonic_us() + (is_locked ? LOOK_US : LOCK_RETRY_US);
}

/* Return whether the closures of an owner stay for its next attempt (drain.c). */
static bool
is_kept(RpClosureState *state, uint64 owner)
{
	bool is_over;
	bool keeps;

	LWLockAcquire(&state->lock, LW_SHARED);
	keeps = state->kept_owner == owner;
	is_over = rp_monotonic_us() >= state->kept_until_us;
	LWLockRelease(&state->lock);
	/* the next attempt can need a long time to reach its rewrite */
	if (!keeps || !(is_over || rp_shutdown_has_begun()) ||
		!rp_own_lock_try(RP_LOCK_SCHEMA, RP_SHARED))
		return keeps;
	LWLockAcquire(&state->lock, LW_EXCLUSIVE);
	if (state->kept_owner == owner)
		state->kept_owner = state->kept_until_us = 0;
	LWLockRelease(&state->lock);
	return false;
}

/* Open the closures on which no transaction relies. Return whether none is left. */
static bool
closures_open(RpNode *node, bool *has_changed)
{
	bool are_open = true;
	bool has_opened_unlabeled = false;
	const ListCell *cell;

	foreach(cell, rp_closures_read(node))
	{
		const RpClosure *closure = lfirst(cell);

		if (closure->slot != RP_SELF || (has_opened_unlabeled && !rp_closure_has_label(closure)))
			continue;
		/* in this order, because a transaction asks to keep a closure while it holds the lock */
		if (!rp_own_lock_one_try(RP_LOCK_CLOSURE, closure->label.id, RP_EXCLUSIVE) ||
			is_kept(node->closure, closure->label.owner))
		{
			are_open = false;
			continue;
		}
		rp_closed_tables_forget(closure);
		rp_closed_tables_release(closure);
		has_opened_unlabeled |= !rp_closure_has_label(closure);
		*has_changed = true;
	}
	return are_open;
}

/*
 * Return the tables to close. They are not locked, and may be invisible here: the transaction may
 * have locked a table, or even created it.
 */
static List *
tables_of(const RpClosureRequest *request)
{
	List *tables = NIL;
	ListCell *cell;

	for (int i = 0; i < request->ntables; i++)
	{
		Oid table = request->tables[i];

		if (!request->has_roots)
			tables = lappend_oid(tables, table);
		else if (!OidIsValid(table))
			tables = rp_catalog_oids("SELECT oid FROM pg_class WHERE relkind IN ('r', 'p')");
		else if (get_rel_name(table) != NULL)
			tables = list_concat(tables, find_all_inheritors(table, NoLock, NULL));
	}
	list_sort(tables, list_oid_cmp);
	list_deduplicate_oid(tables);
	foreach(cell, tables)
	{
		if (!rp_table_is_replicated(lfirst_oid(cell)))
			tables = foreach_delete_current(tables, cell);
	}
	return tables;
}

/* Return the earliest request after a number, or NULL. Only gossip changes an entry in use. */
static const RpClosureRequest *
request_next(RpClosureState *state, uint64 after)
{
	const RpClosureRequest *next = NULL;

	LWLockAcquire(&state->lock, LW_SHARED);
	for (int i = 0; i < RP_CLOSURE_REQUESTS; i++)
	{
		const RpClosureRequest *request = &state->requests[i];

		if (request->number > after && (next == NULL || request->number < next->number))
			next = request;
	}
	LWLockRelease(&state->lock);
	return next;
}

/* Send the requests in their order. Return the number of the last one, or 0. */
static uint64
requests_send(RpNode *node)
{
	const RpClosureRequest *request;
	uint64 last = 0;

	while ((request = request_next(node->closure, last)) != NULL)
	{
		const List *tables = tables_of(request);

		if (tables != NIL)
			rp_closed_tables_add(node, &request->label, tables);
		last = request->number;
		/* without a label, the serial is the xid, so each closure needs a commit of its own */
		if (request->label.id == 0)
		{
			pg_atomic_write_u32(&node->closure->has_news, 1);
			rp_worker_wake(node, RP_WORKER_GOSSIP);
			break;
		}
	}
	return last;
}

static void
requests_free(RpNode *node, uint64 last)
{
	RpClosureState *state = node->closure;

	LWLockAcquire(&state->lock, LW_EXCLUSIVE);
	for (int i = 0; i < RP_CLOSURE_REQUESTS; i++)
	{
		if (state->requests[i].number <= last)
			state->requests[i].number = 0;
	}
	LWLockRelease(&state->lock);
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
			node->closure->silent_us[slot] = rp_monotonic_us();
	}
}
