/*
 * drain.c
 *	  Closes tables strictly, and waits until all their rows are here.
 *
 * The transaction may hold locks that it has taken without a closure, such as those of rows that it
 * has written before its first schema change. If apply needs one for a late row, each waits for the
 * other. The transaction then fails, and the tables stay closed for its next attempt. That one can
 * fail at a further table. It then closes all tables, so the third attempt succeeds.
 *
 * Called by send/reload.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "storage/proc.h"
#include "utils/lsyscache.h"

#include "node/workers/worker.h"
#include "rights/actor.h"
#include "schema/closure/closed_tables.h"
#include "schema/closure/drain.h"
#include "schema/closure/own_closure.h"
#include "schema/closure/writers.h"
#include "support/crashpoint.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "support/wait.h"

/* The time between two looks at the members. */
#define LOOK_MS 20
/* Even a healthy member needs some time to confirm. */
#define MIN_TIMEOUT_MS 2000

/* One call of rp_tables_drain(). */
typedef struct Drain
{
	RpNode *node;
	Oid table; /* for messages */
	int64 deadline_us;
} Drain;

static void members_await(const Drain *drain);
static void tables_close(const Drain *drain, const List *tables);
static void confirmations_await(const Drain *drain, const List *tables);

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

	if (rp_own_closure_lacks(rp_closures_read(node), tables, RP_CLOSURE_STRICT) != NIL &&
		rp_kept_closures(node) == NIL)
		members_await(&drain);
	tables_close(&drain, tables);
	confirmations_await(&drain, tables);
	rp_own_closure_keep(false);
	RP_CRASH_POINT("closure_drained");
}

/* Raise the ERROR for members that have not answered in time. */
pg_noreturn static void
members_miss(const Drain *drain, const List *slots)
{
	const List *absent = rp_absent_members(drain->node, slots);

	ereport(ERROR,
			errcode(absent != NIL ? ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE
								  : ERRCODE_LOCK_NOT_AVAILABLE),
			errmsg("cannot alter table \"%s\" in this way without all members",
				   get_rel_name(drain->table)),
			absent != NIL ? errdetail("The command needs all rows that other nodes have written. "
									  "These cannot be reached, or are joining: %s.",
									  rp_members_quoted(drain->node, absent))
						  : errdetail("The command needs all rows that other nodes have written. "
									  "These have not sent them in time: %s.",
									  rp_members_quoted(drain->node, slots)),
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

	while ((absent = rp_absent_members(drain->node, rp_other_writers(drain->node))) != NIL)
	{
		if (rp_monotonic_us() >= drain->deadline_us)
			members_miss(drain, absent);
		rp_pause(LOOK_MS, RP_WAIT_SCHEMA_LOCK);
	}
}

static void
tables_close(const Drain *drain, const List *tables)
{
	if (!rp_own_closure_add_roots(drain->node, tables, RP_CLOSURE_STRICT, drain->deadline_us))
		ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
				errmsg("could not close table \"%s\" in time", get_rel_name(drain->table)),
				errhint("See replp2p.health(), and run the command again."));
}

/* Fail, so that apply can go on, and keep the closure for the next attempt. */
pg_noreturn static void
attempt_fail(const Drain *drain)
{
	if (rp_own_closure_is_retry())
		tables_close(drain, list_make1_oid(InvalidOid));
	rp_own_closure_keep(true);
	ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			errmsg("cannot alter table \"%s\": this transaction blocks rows of other nodes",
				   get_rel_name(drain->table)),
			errdetail("The command needs all rows that other nodes have written. Some of them wait "
					  "for a lock that this transaction has taken."),
			errhint("Run the transaction again within %d seconds. Writers on other nodes wait for "
					"that long.",
					(int) (RP_CLOSURE_KEPT_US / USECS_PER_SEC)));
}

static void
confirmations_await(const Drain *drain, const List *tables)
{
	RpWritersWait wait = {0};
	const List *missing;

	while ((missing = rp_own_closure_missing(drain->node, tables)) != NIL)
	{
		if (rp_monotonic_us() >= drain->deadline_us)
			members_miss(drain, missing);
		if (!rp_writers_pause(drain->node, &wait))
			attempt_fail(drain);
	}
	rp_writers_wait_end(&wait);
}

/* Return the closures that the node of a client keeps for a next attempt. */
static List *
kept_closures(void)
{
	RpNode *node = rp_shared != NULL && !rp_in_worker ? rp_node_current() : NULL;

	return node != NULL && !rp_owner_is_catalog() && !IsInParallelMode() ? rp_kept_closures(node)
																		 : NIL;
}

/* No rule depends on this wait, so it ends if it is of no use. */
void
rp_drain_before_command(void)
{
	const List *kept;

	while ((kept = kept_closures()) != NIL &&
		   rp_closures_missing(kept, rp_other_writers(rp_node_current())) != NIL &&
		   !rp_blocks_apply(rp_node_current()))
		rp_pause(LOOK_MS, RP_WAIT_SCHEMA_LOCK);
}

void
rp_drain_before_query(const QueryDesc *query)
{
	const PlannedStmt *planned = query->plannedstmt;
	bool locks =
		query->operation != CMD_SELECT || planned->hasModifyingCTE || planned->rowMarks != NIL;
	const ListCell *cell;

	foreach(cell, locks ? rp_closures_tables(kept_closures()) : NIL)
	{
		if (list_member_oid(planned->relationOids, lfirst_oid(cell)))
			rp_drain_before_command();
	}
}
