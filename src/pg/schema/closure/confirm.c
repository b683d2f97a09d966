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
 * A precaution must not keep writers out for long. It lapses if its closing node has been silent
 * for replp2p.dead_after, or if apply is stuck and needs an operator. Late rows are then converted.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"

#include "node/subjects/closure_state.h"
#include "node/workers/worker.h"
#include "schema/closure/closed_tables.h"
#include "schema/closure/confirm.h"
#include "schema/closure/gate.h"
#include "schema/closure/writers.h"
#include "server/compat_tables.h"
#include "support/attempt.h"
#include "support/crashpoint.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "wal/barrier.h"

#define UPKEEP_INTERVAL_US (USECS_PER_SEC / 4)

static bool has_news = true; /* the list may have changed since the last upkeep */

static bool precautions_lapse(RpNode *node);
static bool closures_follow(RpNode *node);
static void tables_confirm(void *tables);

void
rp_closure_receive(RpNode *node, int sender, TupleTableSlot *row)
{
	if (rp_node_is_relay(node))
		return;
	rp_closed_tables_receive(sender, row);
	has_news = true;
}

int64
rp_closures_upkeep(RpNode *node)
{
	static int64 due_us = 0;
	static uint64 seen_locked = 0;
	uint64 locked = pg_atomic_read_u64(&node->closure->locked);
	MemoryContext caller = CurrentMemoryContext;

	if (!has_news && (due_us == 0 || (locked == seen_locked && rp_monotonic_us() < due_us)))
		return due_us;
	seen_locked = locked;
	if (has_news)
		rp_closure_gate_notify(node);
	StartTransactionCommand();
	has_news = rp_closed_tables_abandon(node);
	has_news |= precautions_lapse(node);
	due_us = closures_follow(node) || has_news ? rp_monotonic_us() + UPKEEP_INTERVAL_US : 0;
	CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
	return due_us;
}

/* End the precautions that have lapsed, and return whether there were any. */
static bool
precautions_lapse(RpNode *node)
{
	static int64 began_us = 0; /* a node that has just started has heard nobody yet */
	int64 silence_us = rp_dead_after_s * USECS_PER_SEC;
	bool have_lapsed = false;
	const ListCell *cell;

	if (began_us == 0)
		began_us = rp_monotonic_us();
	foreach(cell, rp_closed_tables_cautious())
	{
		int slot = (int) lfirst_oid(cell);

		if (!node->closure->apply_is_stuck && (rp_monotonic_us() - began_us < silence_us ||
											   !rp_member_is_silent(node, slot, silence_us)))
			continue;
		rp_closed_tables_lapse(slot);
		have_lapsed = true;
		ereport(LOG,
				errmsg("writers no longer wait for the migration of node \"%s\"",
					   rp_member_name(node, slot)),
				node->closure->apply_is_stuck ? errdetail("A change cannot be applied here.")
											  : errdetail("That node cannot be reached."));
	}
	return have_lapsed;
}

static bool
is_lock_failure(int sqlerrcode)
{
	return sqlerrcode == ERRCODE_LOCK_NOT_AVAILABLE || sqlerrcode == ERRCODE_T_R_DEADLOCK_DETECTED;
}

/* Confirm what can be confirmed now. Return whether other nodes have closed any table. */
static bool
closures_follow(RpNode *node)
{
	bool are_none = rp_closed_tables(RP_CLOSED_ELSEWHERE) == NIL;
	List *unconfirmed;

	pg_atomic_write_u32(&node->closure->are_none, are_none);
	if (are_none)
		return false;
	if (!rp_closure_gate_is_ready(node) ||
		(unconfirmed = rp_closed_tables(RP_CLOSED_UNCONFIRMED)) == NIL ||
		rp_closed_tables(RP_CLOSED_OWING) != NIL)
		return true;
	rp_waits_limit(RP_LOCK_TIMEOUT_MS, 0);
	(void) rp_attempt_if(tables_confirm, unconfirmed, is_lock_failure);
	rp_waits_limit(0, 0);
	return true;
}

/* Callback of rp_attempt_if(). */
static void
tables_confirm(void *tables)
{
	const ListCell *cell;

	foreach(cell, (const List *) tables)
		LockRelationOid(lfirst_oid(cell), ShareLock);
	RP_CRASH_POINT("closure_before_confirm");
	rp_closed_tables_confirm();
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

	if ((event != XACT_EVENT_PRE_COMMIT && event != XACT_EVENT_PRE_PREPARE) ||
		!TransactionIdIsValid(GetTopTransactionIdIfAny()) || rp_in_worker || rp_shared == NULL ||
		(node = rp_node_current()) == NULL || pg_atomic_read_u32(&node->closure->are_none) != 0 ||
		(rp_node_status(node) != RP_NODE_ACTIVE && rp_node_status(node) != RP_NODE_LEAVING))
		return;
	foreach(cell, rp_closed_tables(RP_CLOSED_ENFORCED))
	{
		Oid table = lfirst_oid(cell);

		if (has_written(table) && get_rel_name(table) != NULL)
			ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
					errmsg("cannot write to table \"%s\" while node \"%s\" alters it",
						   get_rel_name(table), rp_closed_table_closing_node(table)),
					errhint("Run the transaction again. If this continues, see "
							"replp2p.health()."));
	}
}
