/*
 * precaution.c
 *	  Closes tables for a migration, as far as that is possible within some seconds.
 *
 * On one server, the locks of a migration keep writers out. A precaution does that for the writers
 * of other nodes. Without it, all nodes still end with the same rows (late_rows/), but a late row
 * can empty a column that the migration has filled, or violate a new constraint.
 *
 * So a member never makes a precaution fail. It goes on without a member that
 *
 *	  - is down or joining, at once;
 *	  - has not confirmed within WAIT_US. Later precautions of the turn do not wait for it;
 *	  - has rows that wait for a lock of this transaction.
 *
 * The wait for an earlier closure of another transaction does not count: it is an ordinary wait for
 * a lock.
 *
 * It also lapses on a member that does not hear this node any more (confirm.c).
 *
 * Called by send/locked_tables.c and send/backfill.c.
 */
#include "postgres.h"

#include "catalog/pg_inherits.h"
#include "storage/proc.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "node/subjects/closure_state.h"
#include "node/subjects/new_tables.h"
#include "schema/closure/closed_tables.h"
#include "schema/closure/own_closure.h"
#include "schema/closure/precaution.h"
#include "schema/closure/writers.h"
#include "schema/turn/lock.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "tables/tables.h"

#define WAIT_US (5 * USECS_PER_SEC)
/* A closure can be in the list for a moment after its transaction has ended. */
#define MIN_TIMEOUT_US USECS_PER_SEC
/* A slow member gets another chance after this time. A leader has no turns that would end. */
#define SLOW_US (60 * USECS_PER_SEC)
/* A script has ended when its session has been idle for so long. */
#define SCRIPT_IDLE_US USECS_PER_SEC

static TimestampTz script_at = 0; /* when the script of this session was last at work; or 0 */
static List *handled = NIL;       /* the tables that this transaction has passed; in its memory */
static bool blocks_apply = false; /* no confirmation can arrive during this transaction */

static List *tables_to_close(RpNode *node, const List *tables);
static List *awaited_of(RpNode *node, const List *slots);
static void confirmations_await(RpNode *node, const List *tables, int64 until_us);
static void slow_note(RpNode *node, const List *slots);

/* A precaution must not run into statement_timeout. It ignores lock_timeout for the same reason. */
static int64
deadline_us(void)
{
	int64 us = StatementTimeout > 0 ? StatementTimeout * INT64CONST(1000) / 2 : WAIT_US;

	return rp_monotonic_us() + Min(us, WAIT_US);
}

bool
rp_precaution_take(RpNode *node, const List *tables)
{
	MemoryContext caller;
	int64 until_us = deadline_us();
	const List *awaited;

	tables = tables_to_close(node, list_difference_oid(tables, handled));
	if (tables == NIL || rp_ddl_lock == RP_DDL_LOCK_FORCE)
		return false;
	caller = MemoryContextSwitchTo(TopTransactionContext);
	handled = list_concat(handled, tables);
	MemoryContextSwitchTo(caller);
	if ((awaited = awaited_of(node, rp_other_writers(node))) == NIL)
		return false;
	if (rp_schema_turn_try(node, until_us))
	{
		/* only the turn shows which tables are new */
		rp_precaution_turn_follow(node);
		if ((tables = tables_to_close(node, tables)) == NIL)
			return false;
		if (rp_own_closure_add_roots(node, tables, RP_CLOSURE_PRECAUTION, until_us))
		{
			confirmations_await(node, tables, until_us);
			return true;
		}
	}
	/* otherwise this transaction blocks the migration of another node, and no member is slow */
	if (rp_monotonic_us() >= until_us)
		slow_note(node, awaited);
	return false;
}

/* Return whether this session has been at work from its last schema change until `time`. */
static bool
script_goes_on(TimestampTz time)
{
	return script_at != 0 && time - script_at < SCRIPT_IDLE_US;
}

/*
 * The turn ends while a dump loads its rows, and the keys come after these. So the tables stay new
 * if the same script takes the very next turn.
 */
void
rp_precaution_turn_follow(RpNode *node)
{
	bool goes_on = script_goes_on(GetCurrentTransactionStartTimestamp());
	P2pTurnNumber turn;

	if (!rp_schema_turn_number(&turn))
		return;
	script_at = GetCurrentTransactionStartTimestamp();
	if (p2p_turn_compare(&turn, &node->closure->turn) == 0)
		return;
	if (!goes_on || turn.count != node->closure->turn.count + 1)
		rp_new_tables_begin(node);
	rp_precaution_wait_again(node);
	node->closure->turn = turn;
}

bool
rp_precaution_is_needed(RpNode *node, Oid root)
{
	const ListCell *cell;

	foreach(cell, rp_table_is_replicated(root) ? find_all_inheritors(root, NoLock, NULL) : NIL)
	{
		Oid table = lfirst_oid(cell);

		if (rp_table_is_replicated(table) &&
			!(rp_schema_has_turn() && rp_table_is_new_in_turn(node, table)) &&
			rp_table_is_shared(node, table))
			return true;
	}
	return false;
}

static List *
tables_to_close(RpNode *node, const List *tables)
{
	List *needed = NIL;
	const ListCell *cell;

	foreach(cell, tables)
	{
		if (rp_precaution_is_needed(node, lfirst_oid(cell)))
			needed = list_append_unique_oid(needed, lfirst_oid(cell));
	}
	return needed;
}

/* Return those of the members that are worth waiting for. */
static List *
awaited_of(RpNode *node, const List *slots)
{
	List *awaited = list_difference_oid(slots, rp_absent_members(node, slots));
	int64 now_us = rp_monotonic_us();
	ListCell *cell;

	LWLockAcquire(&node->lock, LW_SHARED);
	foreach(cell, awaited)
	{
		if (node->members[lfirst_oid(cell)].paused ||
			now_us < node->closure->slow_until_us[lfirst_oid(cell)])
			awaited = foreach_delete_current(awaited, cell);
	}
	LWLockRelease(&node->lock);
	return awaited;
}

/* Return whether another transaction is before this one in the queue of a table. */
static bool
is_queued(RpNode *node, const List *tables)
{
	const List *closures = rp_closures_read(node);
	const ListCell *own;
	const ListCell *cell;

	foreach(own, rp_own_closures(closures, tables))
	{
		foreach(cell, closures)
		{
			if (rp_closure_follows(lfirst(own), lfirst(cell)))
				return true;
		}
	}
	return false;
}

static void
confirmations_await(RpNode *node, const List *tables, int64 until_us)
{
	int64 timeout_us = rp_monotonic_us() + Max(LockTimeout * INT64CONST(1000), MIN_TIMEOUT_US);
	MemoryContext memory =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p precaution", ALLOCSET_DEFAULT_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(memory);
	RpWritersWait wait = {0};
	const List *awaited;

	while (!blocks_apply &&
		   (awaited = awaited_of(node, rp_own_closure_missing(node, tables))) != NIL)
	{
		if (is_queued(node, tables))
		{
			if (LockTimeout > 0 && rp_monotonic_us() >= timeout_us)
				ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
						errmsg("canceling statement due to lock timeout"),
						errdetail("Another transaction of the group has closed the table."),
						errhint("Run the transaction again."));
			until_us = deadline_us();
		}
		if (rp_monotonic_us() >= until_us)
			slow_note(node, awaited);
		else
			blocks_apply = !rp_writers_pause(node, &wait);
		MemoryContextReset(memory);
	}
	rp_writers_wait_end(&wait);
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(memory);
}

static void
slow_note(RpNode *node, const List *slots)
{
	const ListCell *cell;

	foreach(cell, slots)
		node->closure->slow_until_us[lfirst_oid(cell)] = rp_monotonic_us() + SLOW_US;
	ereport(LOG, errmsg("a migration goes on without the latest rows of these members: %s",
						rp_members_quoted(node, slots)));
}

void
rp_precaution_wait_again(RpNode *node)
{
	for (int slot = 0; slot < RP_MAX_MEMBERS; slot++)
		node->closure->slow_until_us[slot] = 0;
}

List *
rp_precaution_left_out(RpNode *node, Oid table)
{
	List *writers = rp_precaution_is_needed(node, table) ? rp_other_writers(node) : NIL;
	const List *unconfirmed;
	ListCell *cell;

	if (writers == NIL || rp_own_closures(rp_closures_read(node), list_make1_oid(table)) == NIL)
		return writers;
	unconfirmed = rp_own_closure_missing(node, list_make1_oid(table));
	foreach(cell, writers)
	{
		if (!list_member_oid(unconfirmed, lfirst_oid(cell)) &&
			!rp_own_closure_missed(node, (int) lfirst_oid(cell)))
			writers = foreach_delete_current(writers, cell);
	}
	return writers;
}

static void
transaction_forget(void)
{
	handled = NIL;
	blocks_apply = false;
}

void
rp_precaution_xact_event(XactEvent event)
{
	TimestampTz now;
	bool has_written;

	if (event != XACT_EVENT_COMMIT && event != XACT_EVENT_ABORT && event != XACT_EVENT_PREPARE)
		return;
	transaction_forget();
	if (script_at == 0)
		return;
	/* a long transaction that writes nothing, such as pg_sleep(), counts as idle time */
	now = GetCurrentTimestamp();
	has_written = TransactionIdIsValid(GetTopTransactionIdIfAny());
	script_at = script_goes_on(has_written ? GetCurrentTransactionStartTimestamp() : now) ? now : 0;
}

/* The abort may have opened the tables, and has released locks. */
void
rp_precaution_subxact_event(SubXactEvent event)
{
	if (event != SUBXACT_EVENT_ABORT_SUB)
		return;
	list_free(handled);
	transaction_forget();
}
