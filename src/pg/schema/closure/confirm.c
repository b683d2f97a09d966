/*
 * confirm.c
 *	  Confirms the closures of other nodes, and refuses later commits of clients.
 *
 * Apply commits a confirmation while it has locked the tables against writes. So each writer has
 * either committed before, or finds the confirmation when it is about to commit, and fails. That
 * holds after a restart, and for writers that use no statement, such as subscriptions.
 *
 * Usually no writer gets that far, because the gate has locked the tables first (gate.c).
 *
 * A member does not confirm while it has yet to send the values of a new column of a closed table
 * (apply/write/column_values.c).
 *
 * A precaution must not keep writers out for long. It lapses if its closing node has been silent
 * for replp2p.dead_after, or if apply is stuck and needs an operator. Late rows are then converted.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"

#include "node/workers/worker.h"
#include "query/catalog.h"
#include "schema/closure/closed_tables.h"
#include "schema/closure/confirm.h"
#include "schema/closure/gate.h"
#include "schema/closure/writers.h"
#include "server/compat_tables.h"
#include "support/attempt.h"
#include "support/crashpoint.h"
#include "support/monotonic.h"
#include "support/own_lock.h"
#include "support/settings.h"
#include "wal/barrier.h"

#define UPKEEP_INTERVAL_US (USECS_PER_SEC / 4)

static bool has_news = true; /* the list may have changed since the last upkeep */

static bool closures_expire(RpNode *node, const List *closures);
static bool precautions_lapse(RpNode *node, int slot);
static bool closures_follow(RpNode *node, const List *closures);
static void closures_confirm(void *ready);

void
rp_closure_receive(RpNode *node, int sender, TupleTableSlot *row)
{
	if (rp_node_is_relay(node))
		return;
	rp_closed_tables_receive(node, sender, row);
	has_news = true;
}

int64
rp_closures_upkeep(RpNode *node)
{
	static int64 due_us = 0;
	static int64 expiry_due_us = 0;
	static uint64 seen_readied = 0;
	uint64 readied = pg_atomic_read_u64(&node->closure->readied);
	MemoryContext caller = CurrentMemoryContext;
	const List *closures;

	if (!has_news && (due_us == 0 || (readied == seen_readied && rp_monotonic_us() < due_us)))
		return due_us;
	seen_readied = readied;
	if (has_news)
		rp_closure_gate_notify(node);
	has_news = false;
	StartTransactionCommand();
	rp_closed_tables_confirm_late(node);
	closures = rp_closures_read(node);
	if (rp_monotonic_us() >= expiry_due_us)
	{
		has_news = closures_expire(node, closures);
		expiry_due_us = rp_monotonic_us() + UPKEEP_INTERVAL_US;
	}
	due_us = has_news || closures_follow(node, closures) ? expiry_due_us : 0;
	CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
	return has_news ? rp_monotonic_us() : due_us;
}

/* End the closures that get no message, and return whether there were any. */
static bool
closures_expire(RpNode *node, const List *closures)
{
	List *cautious = NIL;
	bool have_expired = closures != NIL && rp_closed_tables_abandon(node);
	const ListCell *cell;

	foreach(cell, closures)
	{
		const RpClosure *closure = lfirst(cell);

		if (closure->slot > RP_SELF && closure->label.kind != RP_CLOSURE_STRICT)
			cautious = list_append_unique_int(cautious, closure->slot);
	}
	foreach(cell, cautious)
		have_expired |= precautions_lapse(node, lfirst_int(cell));
	return have_expired;
}

/* End the precautions of a member if they have lapsed, and return whether they have. */
static bool
precautions_lapse(RpNode *node, int slot)
{
	if (!node->closure->apply_is_stuck &&
		!rp_member_is_silent(node, slot, rp_dead_after_s * USECS_PER_SEC))
		return false;
	rp_closed_tables_lapse(slot);
	ereport(LOG,
			errmsg("writers no longer wait for the tables that node \"%s\" has closed",
				   rp_member_name(node, slot)),
			node->closure->apply_is_stuck ? errdetail("A change cannot be applied here.")
										  : errdetail("That node cannot be reached."));
	return true;
}

static bool
is_lock_failure(int sqlerrcode)
{
	return sqlerrcode == ERRCODE_LOCK_NOT_AVAILABLE || sqlerrcode == ERRCODE_T_R_DEADLOCK_DETECTED;
}

static bool
is_owing(const RpClosure *closure)
{
	const ListCell *cell;

	foreach(cell, rp_catalog_has_row("owed_values")
					  ? rp_catalog_oids("SELECT DISTINCT relation::oid FROM replp2p.owed_values")
					  : NIL)
	{
		if (rp_closure_has_table(closure, lfirst_oid(cell)))
			return true;
	}
	return false;
}

/* Confirm what can be confirmed now. Return whether other nodes have closed any table. */
static bool
closures_follow(RpNode *node, const List *closures)
{
	bool are_none = true;
	bool has_gate;
	List *ready = NIL;
	List *stopped = NIL; /* without a label, a confirmation also counts for all earlier closures */
	const ListCell *cell;

	foreach(cell, closures)
		are_none &= ((const RpClosure *) lfirst(cell))->slot == RP_SELF;
	if (pg_atomic_exchange_u32(&node->closure->are_none, are_none) != 0 && !are_none)
		rp_worker_wake(node, RP_WORKER_GOSSIP); /* it looks for deadlocks */
	if (are_none)
		return false;
	has_gate = rp_closure_gate_start(node);
	foreach(cell, closures)
	{
		RpClosure *closure = lfirst(cell);

		if (!rp_closure_is_unconfirmed(closure) || list_member_int(stopped, closure->slot))
			continue;
		if ((has_gate ? rp_closure_gate_has(node, closure)
					  : rp_closure_is_due(closure, closures)) &&
			!is_owing(closure))
			ready = lappend(ready, closure);
		else if (!rp_closure_has_label(closure))
			stopped = lappend_int(stopped, closure->slot);
	}
	if (ready == NIL)
		return true;
	rp_waits_limit(RP_LOCK_TIMEOUT_MS, 0);
	(void) rp_attempt_if(closures_confirm, ready, is_lock_failure);
	rp_waits_limit(0, 0);
	return true;
}

/* Callback of rp_attempt_if(). */
static void
closures_confirm(void *ready)
{
	RpNode *node = rp_this_node();
	const List *closures;
	const ListCell *cell;

	foreach(cell, rp_closures_tables(ready))
		LockRelationOid(lfirst_oid(cell), ShareLock);
	RP_CRASH_POINT("closure_before_confirm");
	/* a closure of this node is either in the list now, or will be later than these */
	rp_own_lock(RP_LOCK_CLOSURES, RP_EXCLUSIVE);
	closures = rp_closures_read(node);
	foreach(cell, (const List *) ready)
	{
		if (rp_closure_is_due(lfirst(cell), closures))
			rp_closed_tables_confirm(node, lfirst(cell));
	}
}

/* Return whether this transaction may have changed rows. An operator can alter a table by hand. */
static bool
has_written(Oid table)
{
	return rp_table_lock_is_held(table, RowExclusiveLock) ||
		   (rp_replicate_ddl && rp_table_lock_is_held(table, AccessExclusiveLock));
}

void
rp_closures_xact_event(XactEvent event)
{
	RpNode *node;
	const ListCell *cell;
	const ListCell *table;

	if ((event != XACT_EVENT_PRE_COMMIT && event != XACT_EVENT_PRE_PREPARE) ||
		!TransactionIdIsValid(GetTopTransactionIdIfAny()) || rp_in_worker || rp_shared == NULL ||
		(node = rp_node_current()) == NULL || pg_atomic_read_u32(&node->closure->are_none) != 0 ||
		(rp_node_status(node) != RP_NODE_ACTIVE && rp_node_status(node) != RP_NODE_LEAVING))
		return;
	foreach(cell, rp_closures_read(node))
	{
		const RpClosure *closure = lfirst(cell);

		foreach(table, closure->is_enforced && closure->slot > RP_SELF ? closure->tables : NIL)
		{
			if (has_written(lfirst_oid(table)) && get_rel_name(lfirst_oid(table)) != NULL)
				ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
						errmsg("cannot write to table \"%s\" while node \"%s\" alters or locks it",
							   get_rel_name(lfirst_oid(table)),
							   rp_member_name(node, closure->slot)),
						errhint("Run the transaction again. If this continues, see "
								"replp2p.health()."));
		}
	}
}
