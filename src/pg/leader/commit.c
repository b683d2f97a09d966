/*
 * commit.c
 *	  The commit of a client, in a group that may have a leader.
 *
 * On the leader, a commit notes the tenure in the WAL. It then waits as a synchronous commit, which
 * is invisible until it is reported to be chosen (sync/release.c). The server would end
 * that wait in three ways:
 *
 *	  synchronous_commit	is raised for the transaction
 *	  SIGINT				is ignored; in a procedure, it is put off until the commit returns
 *	  SIGTERM				is put off until the commit returns, or the node has stepped down
 *
 * If the wait ends all the same, for example by a new synchronous_standby_names, the client still
 * gets no answer unless the commit is chosen.
 *
 * On the other nodes, a commit waits for no member unless its role, database or session asks for
 * it. sync/demand.c decides for the other databases of the server.
 */
#include "postgres.h"

#include <signal.h>

#include "access/xlog.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "replication/syncrep.h"
#include "storage/ipc.h"
#include "storage/pmsignal.h"

#include "leader/catalog_upkeep.h"
#include "leader/commit.h"
#include "leader/ids.h"
#include "leader/sessions.h"
#include "leader/statement.h"
#include "membership/discard.h"
#include "membership/write_refusal.h"
#include "node/lifecycle/launcher.h"
#include "node/progress/sync_state.h"
#include "node/subjects/anchors.h"
#include "node/workers/worker.h"
#include "placement/shell.h"
#include "schema/send/outgoing.h"
#include "server/interrupts.h"
#include "server/processes.h"
#include "support/crashpoint.h"
#include "support/wait.h"
#include "sync/demand.h"
#include "tables/placement_label.h"
#include "wal/wal_note.h"

#define LOOK_MS 20
/* The votes stay prompt for so long, because the next schema change often follows. */
#define ASK_US 200000

static RpNode *node = NULL;        /* set while this session counts as committing */
static uint64 tenure;              /* of that commit, or 0 */
static bool flushes_first = false; /* it counts in RpLeadership.flushing_first */

static volatile sig_atomic_t is_shielded = false;
static volatile sig_atomic_t was_canceled = false;
static volatile sig_atomic_t was_terminated = false;

/* Signal handler. Returns whether the server's handler gets the signal, too. */
static bool
signal_filter(int signo)
{
	if (!is_shielded)
		return true;
	if (signo == SIGINT)
		was_canceled = true;
	else
	{
		was_terminated = true;
		/* silently, because the server would say that the commit counts */
		if (rp_session()->is_released)
			rp_session_end_silently();
	}
	return false;
}

static void
shield_raise(void)
{
	rp_signals_filter(signal_filter);
	is_shielded = true;
	CHECK_FOR_INTERRUPTS();
	rp_cancel_withdraw();
}

/*
 * Count as committing, and return the election state. It waits while a tenure begins or is to end.
 */
static RpElection
committing_begin(void)
{
	RpElection election;

	for (;;)
	{
		rp_session()->is_committing = true;
		pg_memory_barrier();
		election = rp_leader_enter(node);
		if (election.state != P2P_ELECTION_PREPARING && election.state != P2P_ELECTION_PAUSING &&
			election.state != P2P_ELECTION_PAUSED)
			break;
		rp_session()->is_committing = false;
		(void) rp_sleep_on(&node->leadership->chosen_cv, RP_NO_DEADLINE, LOOK_MS, RP_WAIT_ELECTION);
	}
	ConditionVariableCancelSleep();
	return election;
}

/*
 * Wait until a majority has answered a new request, or this node has stopped leading. A void schema
 * change can cost a copy of the database, so a leader that is cut off must not commit one.
 */
static void
majority_confirm(RpNode *leader)
{
	int64 began_us = rp_monotonic_us();
	bool is_woken = false;

	while (rp_leads_with_lease(leader, rp_election(leader)) &&
		   rp_outcome(leader)->confirmed_us < began_us)
	{
		pg_atomic_write_u64(&leader->leadership->asks_until_us,
							(uint64) rp_monotonic_us() + ASK_US);
		if (!is_woken)
			rp_worker_wake(leader, RP_WORKER_LEADER);
		is_woken = true;
		(void) rp_sleep_on(&leader->leadership->chosen_cv, RP_NO_DEADLINE, LOOK_MS,
						   RP_WAIT_ELECTION);
	}
	ConditionVariableCancelSleep();
}

/* ERROR if other nodes may have written the rows whose large values this transaction has omitted.
 */
static void
omissions_check(RpElection election)
{
	if (rp_xact_omitted_in != 0 &&
		(election.state == P2P_ELECTION_FREE || election.tenure != rp_xact_omitted_in))
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("cannot commit, because the leader was switched off during the transaction"),
				errhint("Run the transaction again."));
}

static void
commit_begin(bool prepares)
{
	const RpWriteRefusal *refusal;
	RpElection election;

	tenure = 0;
	/* such a node may not know yet that its group has a leader */
	if (prepares)
		rp_write_refuse_if_unready();
	/* it drops its temporary objects, and no signal would end its wait */
	if (proc_exit_inprogress && rp_sync_is_wanted())
		synchronous_commit = Min(synchronous_commit, SYNCHRONOUS_COMMIT_LOCAL_FLUSH);
	if (rp_xact_has_discarded_all() ||
		(!prepares && !rp_in_worker && rp_sync_is_wanted() && rp_xact_is_catalog_upkeep()))
	{
		rp_commit_level_set("local");
		return;
	}
	if (rp_outgoing_changes_schema() && rp_client_node() != NULL)
		majority_confirm(rp_client_node());
	/* without WAL, it has written only temporary and unlogged tables */
	if (!TransactionIdIsValid(GetTopTransactionIdIfAny()) || (XactLastRecEnd == 0 && !prepares) ||
		(node = rp_client_node()) == NULL)
		return;
	election = committing_begin();
	omissions_check(election);
	if (election.state == P2P_ELECTION_FREE)
		return;
	if (prepares)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot prepare a transaction while the group has a leader"),
				errdetail("The next leader could not commit it."), errhint("Use COMMIT."));
	/* its statements were allowed in an election state that has ended */
	if ((rp_xact_was_free() || rp_xact_tenure != 0) && (refusal = rp_write_refusal_now()) != NULL &&
		(election.state != P2P_ELECTION_LEADING || rp_xact_tenure != election.tenure))
		rp_write_refuse(refusal);
	if (election.state == P2P_ELECTION_LEADING &&
		pg_atomic_read_u64(&rp_session()->tenure) != election.tenure)
		ereport(ERROR, errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
				errmsg("cannot commit, because the lease of this leader has ended"),
				errhint("Use another node."));
	if (election.state == P2P_ELECTION_LEADING)
		tenure = election.tenure;
	else if (rp_commits_wait_unasked())
		rp_commit_level_set("local");
}

static bool
writes_placed_table(void)
{
	const ListCell *cell;

	foreach(cell, rp_placements_exist() ? rp_own_written_relations() : NIL)
	{
		if (rp_table_is_placed(lfirst_oid(cell)))
			return true;
	}
	return false;
}

/*
 * Keep capture from sending this commit early. If a crash took it from this node, no rewind would
 * restore the position of a divided sequence, or the rows of a placed table.
 */
static void
flush_first_begin(void)
{
	Assert(tenure != 0 && !flushes_first);
	flushes_first = true;
	(void) pg_atomic_fetch_add_u32(&node->leadership->flushing_first, 1);
}

/* Let the client have its answer only if the commit is chosen. No ERROR is possible any more. */
static void
chosen_await(void)
{
	while (pg_atomic_read_u64(&node->leadership->chosen_lsn) < XactLastCommitEnd)
	{
		if (rp_session()->is_released || !PostmasterIsAlive())
		{
			rp_session_end_silently();
			return;
		}
		rp_sync_wake();
		(void) WaitLatch(NULL, WL_TIMEOUT | WL_POSTMASTER_DEATH, LOOK_MS,
						 rp_wait_event(RP_WAIT_ELECTION));
	}
}

static void
commit_end(void)
{
	rp_leader_xact_forget();
	rp_catalog_upkeep_forget();
	rp_ids_forget();
	rp_discard_forget();
	rp_demand_end();
	if (node == NULL)
		return;
	if (flushes_first)
		(void) pg_atomic_fetch_sub_u32(&node->leadership->flushing_first, 1);
	flushes_first = false;
	node = NULL;
	tenure = 0;
	is_shielded = false;
	rp_session()->is_committing = false;
	if (was_terminated)
		(void) raise(SIGTERM);
	if (was_canceled && SPI_inside_nonatomic_context())
		(void) raise(SIGINT);
	was_terminated = was_canceled = false;
}

void
rp_leader_xact_event(XactEvent event)
{
	if (event == XACT_EVENT_PRE_COMMIT || event == XACT_EVENT_PRE_PREPARE)
	{
		commit_begin(event == XACT_EVENT_PRE_PREPARE);
		if (!rp_ids_commit(tenure) || (tenure != 0 && writes_placed_table()))
			flush_first_begin();
	}
}

/* In test builds, keep all processes from writing the WAL, so that a crash loses what follows. */
static void
wal_hold(void)
{
	if (!RP_CRASH_POINT_IS_ARMED("commit_holds_wal"))
		return;
	LWLockAcquire(WALWriteLock, LW_EXCLUSIVE);
	RP_CRASH_POINT("commit_holds_wal");
	LWLockRelease(WALWriteLock);
}

void
rp_leader_xact_event_last(XactEvent event)
{
	if (event == XACT_EVENT_PRE_COMMIT && tenure != 0)
	{
		wal_hold();
		if (synchronous_commit < SYNCHRONOUS_COMMIT_REMOTE_WRITE)
			rp_commit_level_set("on");
		rp_wal_note_tenure(tenure);
		shield_raise();
	}
	if ((event == XACT_EVENT_PRE_COMMIT || event == XACT_EVENT_PRE_PREPARE) &&
		(TransactionIdIsValid(GetTopTransactionIdIfAny()) || event == XACT_EVENT_PRE_PREPARE))
		rp_demand_begin(tenure != 0);
	if (event == XACT_EVENT_COMMIT && tenure != 0)
		chosen_await();
	if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT || event == XACT_EVENT_PREPARE)
		commit_end();
}
