/*
 * rewind.c
 *	  Lets a former leader take back its void commits, as the same member.
 *
 * The node keeps its key, its change logs and its record of the election, so it votes all the time.
 * Only its tables are replaced, by those of a sponsor's snapshot. The join worker does that with
 * the means of a join:
 *
 *	  begin		 Stop apply, and record which transactions the tables contain (former.c).
 *	  open		 Take a snapshot that has all these. So it has each write of this node that counts.
 *	  schema	 Take back void schema changes, and catch up with the missed ones
 *				 (worker/rewind_schema.c). Or else copy everything (full_resync.c).
 *	  rows		 Copy the rows that either side has changed (since.c).
 *	  pass		 Apply advances exactly to the snapshot. It applies only changes of the members and
 *				 of the turn (apply/choose/stream.c), so these tables are not copied.
 *	  end		 The commit of the rows makes the node active. Then it leaves the state VOID.
 *
 * One transaction changes the schema and all rows. If the sponsor is lost, this node may be the
 * last one with the data, and restore_group() then finds the database as it was before the rewind.
 *
 * Each attempt can use another sponsor. After a crash just before it leaves VOID, the node
 * rewinds again, and finds nothing to change.
 */
#include "postgres.h"

#include "access/xact.h"
#include "storage/ipc.h"
#include "utils/inval.h"
#include "utils/snapmgr.h"

#include "join/plan/base.h"
#include "join/plan/plan.h"
#include "join/progress.h"
#include "join/rewind/rewind.h"
#include "leader/vote.h"
#include "membership/members.h"
#include "node/progress/contacts.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"
#include "node/subjects/closure_state.h"
#include "node/subjects/schema_state.h"
#include "node/workers/worker.h"
#include "support/wait.h"
#include "tables/excluded.h"

/* How long an attempt waits until its sponsor has all that this node has. */
#define COVER_TIMEOUT_US (10 * USECS_PER_SEC)
#define LOOK_MS 100

static void
rows_delete(const char *rows)
{
	(void) rp_catalog_execute(psprintf("DELETE FROM replp2p.%s", rows), SPI_OK_DELETE, NULL, 0);
}

static void
beginning_commit(RpNode *node)
{
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	ForceSyncCommit();
	if (rp_catalog_execute(
			"UPDATE replp2p.local_node SET copy_differences = true WHERE status = 'active'",
			SPI_OK_UPDATE, NULL, 0) > 0)
	{
		rp_former_record(node, true, true);
		rp_former_hide();
		rows_delete("failed_transactions");
		rows_delete("skipped_changes");
		rp_node_set_status(node, RP_NODE_REWINDING);
	}
	PopActiveSnapshot();
	CommitTransactionCommand();
}

/* Callback of PG_ENSURE_ERROR_CLEANUP(). The next apply worker reads the status when it starts. */
static void
apply_allow(int code, Datum node)
{
	LWLockReleaseAll();
	rp_worker_allow((RpNode *) DatumGetPointer(node), RP_WORKER_APPLY);
}

void
rp_rewind_begin(RpNode *node)
{
	MemoryContext caller = CurrentMemoryContext;

	LWLockAcquire(&node->join->lock, LW_EXCLUSIVE);
	node->join->started_at = 0;
	LWLockRelease(&node->join->lock);
	PG_ENSURE_ERROR_CLEANUP(apply_allow, PointerGetDatum(node));
	{
		rp_worker_stop(node, RP_WORKER_APPLY);
		beginning_commit(node);
	}
	PG_END_ENSURE_ERROR_CLEANUP(apply_allow, PointerGetDatum(node));
	rp_worker_allow(node, RP_WORKER_APPLY);
	MemoryContextSwitchTo(caller);
}

/* Return the RpSponsor * that can serve. The leader is the last, because a copy locks its tables.
 */
static List *
sponsors_find(RpNode *node)
{
	int leader = rp_leader_slot(node, rp_outcome(node));
	List *sponsors = NIL;

	LWLockAcquire(&node->lock, LW_SHARED);
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		const RpMember *member = &node->members[slot];
		const RpContact *contact = &node->contacts->members[slot];
		RpSponsor *sponsor;

		if (member->status != RP_MEMBER_ADMITTED || member->role == RP_ROLE_RELAY ||
			member->is_spoke || !contact->connected || contact->heard_phase != P2P_PHASE_ACTIVE)
			continue;
		sponsor = palloc_object(RpSponsor);
		sponsor->id = member->origin.id;
		strlcpy(sponsor->dsn, member->dsn, sizeof(sponsor->dsn));
		sponsors = slot == leader ? lappend(sponsors, sponsor) : lcons(sponsor, sponsors);
	}
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);
	return sponsors;
}

/* Record the next sponsor in turn. */
static void
sponsor_choose(RpNode *node)
{
	MemoryContext caller = CurrentMemoryContext;
	const List *sponsors = sponsors_find(node);

	if (sponsors == NIL)
		ereport(ERROR, errcode(ERRCODE_CONNECTION_FAILURE),
				errmsg("could not reach a member that has the tables of the group"),
				errhint("Start one, or repair the connection."));
	StartTransactionCommand();
	rp_sponsor_record(list_nth(sponsors, node->join->nfailures % list_length(sponsors)));
	CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
}

RpJoin *
rp_rewind_open(RpNode *node, uint32 lock_wait_ms)
{
	int64 until_us = rp_monotonic_us() + COVER_TIMEOUT_US;
	RpJoin *join;

	sponsor_choose(node);
	join = rp_join_begin(node);
	join->state = palloc_object(P2pVector);
	rp_vector_applied(node, join->state);
	(void) p2p_vector_merge(join->state, &node->join->passes_to);
	(void) p2p_vector_raise(join->state, &join->me.self, rp_capture_progress(node).led_seq);
	rp_join_donor_open(join);
	for (;;)
	{
		rp_join_snapshot_take(join, lock_wait_ms);
		if (join->may_copy_all && rp_sponsor_has_applied(join))
			return join;
		if (rp_monotonic_us() >= until_us)
			rp_join_donor_error(join, "It has not applied all transactions that this node has.");
		rp_join_phase_set(node, "connecting", "the sponsor to apply what this node has");
		rp_join_snapshot_end(join);
		rp_worker_wait(node, RP_WORKER_JOIN, LOOK_MS);
	}
}

List *
rp_rewind_tables(List *tables, bool creates_missing)
{
	ListCell *cell;

	foreach(cell, tables)
	{
		RpJoinTable *table = lfirst(cell);
		Oid here = rp_table_of(table->schema, table->name);

		if (OidIsValid(here) && rp_table_is_excluded(here))
			table->excluded = true;
		else if (!OidIsValid(here) && !creates_missing)
			tables = foreach_delete_current(tables, cell);
		else if (OidIsValid(here) && (table->excluded || (table->aside && !table->placed)))
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("the sponsor has excluded table \"%s.%s\", or set it aside",
						   table->schema, table->name),
					errhint("Start a member that has its rows, or exclude the table here, too."));
	}
	return tables;
}

void
rp_rewind_pass(const RpJoin *join)
{
	RpNode *node = join->node;

	LWLockAcquire(&node->join->lock, LW_EXCLUSIVE);
	node->join->passes_to = join->vector;
	LWLockRelease(&node->join->lock);
	rp_worker_wake(node, RP_WORKER_APPLY);
}

void
rp_rewind_complete(const RpJoin *join)
{
	static const char *const former[] = {"table_handlers", "verified_tables", "violated_keys",
										 "doubted_tables", "included_tables", "owed_values",
										 "table_changes",  "schema_states",   "closed_tables",
										 "former_node"};
	RpNode *node = join->node;
	P2pVector *applied = palloc0_object(P2pVector);

	rp_join_phase_set(node, "completing", "apply to reach the snapshot of the sponsor");
	rp_rewind_pass(join);
	while (!rp_vector_covers(node, applied, &join->vector))
	{
		rp_join_check(join);
		(void) rp_sleep_on(&node->progress->applied_cv, RP_NO_DEADLINE, LOOK_MS, RP_WAIT_APPLIED);
		rp_vector_applied(node, applied);
	}
	ConditionVariableCancelSleep();
	for (size_t i = 0; i < lengthof(former); i++)
		rows_delete(former[i]);
	CacheInvalidateRelcacheAll(); /* for the handlers */
}

void
rp_rewind_end(RpNode *node)
{
	P2pElector *e;

	rp_progress_write_begin(node);
	for (int slot = 0; slot < RP_MAX_MEMBERS; slot++)
		node->progress->origins[slot].applied_schema_seq = 0;
	rp_progress_write_end(node);
	pg_atomic_write_u32(&node->progress->marks_current, 0);
	pg_atomic_fetch_add_u64(&node->schema->schema_changes, 1);
	pg_atomic_fetch_add_u64(&node->schema->catalog_changes, 1);
	/* the sponsor's snapshot can have closures, also own ones that were opened meanwhile */
	pg_atomic_write_u32(&node->closure->are_none, 0);
	pg_atomic_write_u32(&node->closure->has_news, 1);
	rp_worker_wake(node, RP_WORKER_APPLY);
	while ((e = rp_vote_begin(node)) == NULL)
		rp_worker_wait(node, RP_WORKER_JOIN, LOOK_MS);
	if (e->state == P2P_ELECTION_VOID)
		p2p_election_state_done(e, e->state_changes);
	rp_vote_end(node);
}
