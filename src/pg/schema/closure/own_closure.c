/*
 * own_closure.c
 *	  Closes tables for the transactions of this node, and opens them when these end.
 *
 * A transaction cannot commit a message of its own. So it leaves a request in shared memory, and
 * the gossip worker sends that (requests.c).
 *
 * For each closure, the transaction holds a lock of the server, RP_LOCK_CLOSURE with the id of the
 * closure. Gossip opens the tables when it can get that lock. So a closure lasts exactly as long as
 * the lock of a table would: a rollback to a savepoint ends it, and a prepared transaction keeps
 * it, also after a restart.
 *
 * Before protocol version 3, a node can only open all its tables at once. All transactions then
 * share the id 0, and the turn ensures that only one node closes tables at a time.
 *
 * Called by lock.c, drain.c and precaution.c, which wait for the confirmations.
 */
#include "postgres.h"

#include "common/pg_prng.h"
#include "utils/resowner.h"
#include "utils/timestamp.h"

#include "node/status/protocol.h"
#include "node/workers/worker.h"
#include "schema/closure/closed_tables.h"
#include "schema/closure/own_closure.h"
#include "server/compat_locks.h"
#include "support/crashpoint.h"
#include "support/monotonic.h"
#include "support/own_lock.h"
#include "support/wait.h"

/* The longest sleep, after which gossip is woken again. */
#define GOSSIP_WAKE_MS 100
/* An owner is a time in milliseconds, followed by so many random bits. */
#define OWNER_RANDOM_BITS 22

/* The closures of this transaction. */
static struct
{
	RpNode *node; /* NULL: it has none */
	uint64 owner;
	int64 began_us;
	bool is_migration;
	bool is_retry; /* it has found the closures of an earlier attempt */
} mine;

static RpNode *releasing_node = NULL; /* its gossip must know when locks are released */

static void transaction_begin(RpNode *node);
static void kept_take(RpNode *node);
static bool tables_request(const List *tables, RpClosureLabel label, bool are_roots,
						   int64 deadline_us);

static bool
is_unlabeled(void)
{
	return mine.owner == rp_unlabeled_owner(RP_SELF);
}

bool
rp_own_closure_needs_no_turn(RpNode *node)
{
	return mine.node != NULL ? !is_unlabeled() : rp_protocol_group(node) >= P2P_PROTOCOL_LOCKS;
}

bool
rp_own_closure_add(RpNode *node, const List *tables, RpClosureLabel label, int64 deadline_us)
{
	Assert(rp_own_closure_needs_no_turn(node));
	transaction_begin(node);
	return tables_request(tables, label, false, deadline_us);
}

bool
rp_own_closure_add_roots(RpNode *node, const List *roots, RpClosureKind kind, int64 deadline_us)
{
	transaction_begin(node);
	mine.is_migration = true;
	/* from here on, the closures of other transactions stay, and count as ours */
	if (is_unlabeled())
		rp_own_lock_one(RP_LOCK_CLOSURE, 0, RP_SHARED);
	kept_take(node);
	return tables_request(roots, (RpClosureLabel) {.kind = kind}, true, deadline_us);
}

static void
gossip_notify(RpNode *node)
{
	pg_atomic_write_u32(&node->closure->has_news, 1);
	rp_worker_wake(node, RP_WORKER_GOSSIP);
}

/* Callback of resource owners. The callbacks of transactions run before locks are released. */
static void
locks_released(ResourceReleasePhase phase, bool is_commit, bool is_top, void *arg)
{
	if (releasing_node == NULL || phase != RESOURCE_RELEASE_AFTER_LOCKS || (is_commit && !is_top))
		return;
	gossip_notify(releasing_node);
	if (mine.node == NULL)
		releasing_node = NULL;
}

static void
transaction_begin(RpNode *node)
{
	static bool is_registered = false;

	if (mine.node != NULL)
		return;
	if (!is_registered)
		RegisterResourceReleaseCallback(locks_released, NULL);
	is_registered = true;
	mine.owner = rp_own_closure_needs_no_turn(node)
					 ? (uint64) (GetCurrentTimestamp() / 1000) << OWNER_RANDOM_BITS |
						   pg_prng_uint32(&pg_global_prng_state) >> (32 - OWNER_RANDOM_BITS)
					 : rp_unlabeled_owner(RP_SELF);
	mine.node = releasing_node = node;
	mine.began_us = rp_monotonic_us();
}

/* Return the closures that are kept for a next attempt, also if their time is over. */
static List *
kept_find(RpNode *node)
{
	List *kept = NIL;
	const ListCell *cell;
	uint64 owner;

	LWLockAcquire(&node->closure->lock, LW_SHARED);
	owner = node->closure->kept_owner;
	LWLockRelease(&node->closure->lock);
	foreach(cell, owner != 0 ? rp_closures_read(node) : NIL)
	{
		if (((RpClosure *) lfirst(cell))->label.owner == owner)
			kept = lappend(kept, lfirst(cell));
	}
	return kept;
}

List *
rp_kept_closures(RpNode *node)
{
	return node->closure->kept_until_us != 0 && rp_monotonic_us() < node->closure->kept_until_us
			   ? kept_find(node)
			   : NIL;
}

/* Take over the closures of an earlier attempt. */
static void
kept_take(RpNode *node)
{
	const ListCell *cell;

	foreach(cell, kept_find(node))
	{
		const RpClosure *closure = lfirst(cell);

		rp_own_lock_one(RP_LOCK_CLOSURE, closure->label.id, RP_SHARED);
		mine.owner = closure->label.owner;
		mine.is_retry = true;
	}
	rp_own_closure_keep(false);
}

void
rp_own_closure_keep(bool keeps)
{
	RpClosureState *state = mine.node->closure;

	LWLockAcquire(&state->lock, LW_EXCLUSIVE);
	if (keeps || state->kept_owner == mine.owner)
	{
		state->kept_owner = keeps ? mine.owner : 0;
		state->kept_until_us = keeps ? rp_monotonic_us() + RP_CLOSURE_KEPT_US : 0;
	}
	LWLockRelease(&state->lock);
}

static bool
is_mine(const RpClosure *closure)
{
	LOCKTAG tag = rp_own_lock_tag(RP_LOCK_CLOSURE, closure->label.id);

	return closure->slot == RP_SELF && rp_lock_is_held(&tag, RP_SHARED);
}

List *
rp_own_closures(const List *closures, const List *tables)
{
	List *found = NIL;
	const ListCell *cell;
	const ListCell *table;

	foreach(cell, closures)
	{
		foreach(table, is_mine(lfirst(cell)) ? tables : NIL)
		{
			if (!rp_closure_has_table(lfirst(cell), lfirst_oid(table)))
				continue;
			found = lappend(found, lfirst(cell));
			break;
		}
	}
	return found;
}

List *
rp_own_closure_lacks(const List *closures, const List *tables, RpClosureKind kind)
{
	const List *own = rp_own_closures(closures, tables);
	List *lacking = NIL;
	const ListCell *cell;
	const ListCell *table;

	foreach(table, tables)
	{
		bool is_closed = false;

		foreach(cell, own)
			is_closed |= ((RpClosure *) lfirst(cell))->label.kind >= kind &&
						 rp_closure_has_table(lfirst(cell), lfirst_oid(table));
		if (!is_closed)
			lacking = lappend_oid(lacking, lfirst_oid(table));
	}
	return lacking;
}

/*
 * The members are read last. Otherwise the transaction could see the confirmation of a sponsor, but
 * miss a member that the sponsor had admitted before.
 */
List *
rp_own_closure_missing(RpNode *node, const List *tables)
{
	const List *own = rp_own_closures(rp_closures_read(node), tables);

	return rp_closures_missing(own, rp_other_writers(node));
}

/* Return whether the closures of other transactions for these tables wait for this one. */
static bool
overtakes(const List *closures, const List *tables)
{
	const ListCell *cell;

	foreach(cell, tables)
	{
		if (!OidIsValid(lfirst_oid(cell)) ||
			rp_relation_is_locked(lfirst_oid(cell), RowExclusiveLock))
			return true;
	}
	return rp_own_closures(closures, tables) != NIL;
}

/* Sleep until gossip may have sent some requests. */
static bool
gossip_await(int64 deadline_us)
{
	gossip_notify(mine.node);
	return rp_sleep_on(&mine.node->closure->changed_cv, deadline_us, GOSSIP_WAKE_MS,
					   RP_WAIT_SCHEMA_LOCK);
}

/* Put a request into shared memory, and return its number. Return 0 if no entry is free. */
static uint64
request_put(const RpClosureRequest *request)
{
	RpClosureState *state = mine.node->closure;
	uint64 number = 0;

	LWLockAcquire(&state->lock, LW_EXCLUSIVE);
	for (int i = 0; i < RP_CLOSURE_REQUESTS && number == 0; i++)
	{
		if (state->requests[i].number != 0)
			continue;
		state->requests[i] = *request;
		state->requests[i].number = number = ++state->nrequests;
	}
	LWLockRelease(&state->lock);
	return number;
}

/* Return whether gossip has committed all requests up to this number. */
static bool
requests_are_sent(uint64 number)
{
	RpClosureState *state = mine.node->closure;
	bool are_sent = true;

	LWLockAcquire(&state->lock, LW_SHARED);
	for (int i = 0; i < RP_CLOSURE_REQUESTS; i++)
		are_sent &= state->requests[i].number == 0 || state->requests[i].number > number;
	LWLockRelease(&state->lock);
	return are_sent;
}

static bool
tables_request(const List *tables, RpClosureLabel label, bool are_roots, int64 deadline_us)
{
	const List *closures = rp_closures_read(mine.node);
	RpClosureRequest request = {.label = label, .has_roots = are_roots};
	bool is_done = true;
	uint64 number = 0;

	tables = rp_own_closure_lacks(closures, tables, label.kind);
	request.label.owner = mine.owner;
	request.label.overtakes = overtakes(closures, tables);
	for (int i = 0; i < list_length(tables) && is_done; i += RP_REQUEST_TABLES)
	{
		request.ntables = Min(list_length(tables) - i, RP_REQUEST_TABLES);
		for (int j = 0; j < request.ntables; j++)
			request.tables[j] = list_nth_oid(tables, i + j);
		if (!is_unlabeled())
			request.label.id = pg_prng_uint32(&pg_global_prng_state) | 1;
		rp_own_lock_one(RP_LOCK_CLOSURE, request.label.id, RP_SHARED);
		while (is_done && (number = request_put(&request)) == 0)
			is_done = gossip_await(deadline_us);
	}
	while (is_done && !requests_are_sent(number))
		is_done = gossip_await(deadline_us);
	ConditionVariableCancelSleep();
	RP_CRASH_POINT("closure_sent");
	return is_done;
}

uint64
rp_own_closure_owner(void)
{
	return mine.owner;
}

bool
rp_own_closure_missed(RpNode *node, int slot)
{
	return node->closure->silent_us[slot] > mine.began_us;
}

bool
rp_own_closure_is_retry(void)
{
	return mine.is_retry;
}

/*
 * Gossip would open the tables a moment later, but the node can fail in between, and a strict
 * closure would then stay. A closure without a label may serve other transactions, too.
 */
void
rp_own_closure_before_commit(void)
{
	const ListCell *cell;

	if (!mine.is_migration)
		return;
	rp_own_closure_keep(false);
	foreach(cell, rp_closures_read(mine.node))
	{
		if (is_mine(lfirst(cell)) && rp_closure_has_label(lfirst(cell)) && !XactReadOnly)
			rp_closed_tables_release(lfirst(cell));
	}
	RP_CRASH_POINT("closure_before_commit");
}

void
rp_own_closure_xact_event(XactEvent event)
{
	if (mine.node != NULL &&
		(event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT || event == XACT_EVENT_PREPARE))
		memset(&mine, 0, sizeof(mine));
}
