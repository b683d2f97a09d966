/*
 * statement.c
 *	  Checks each statement of a client against the election state of its node.
 *
 * A session that has run a statement on the leader belongs to that tenure, and ends with it. Its
 * client relies on its locks, and on reading the latest rows. Each statement checks the lease
 * itself, since the leader worker can hang.
 *
 * The session that moves the leader away needs its answer. So it ends itself: with its next
 * statement, or after a lease.
 *
 * A former leader refuses to read users' tables until it knows that all its commits are chosen, or
 * until it has the rows of the group again. Our own views work meanwhile.
 *
 * Called by hooks.c.
 */
#include "postgres.h"

#include <signal.h>

#include "access/parallel.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/pg_class.h"
#include "commands/async.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/pmsignal.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"
#include "utils/timeout.h"

#include "leader/catalog_upkeep.h"
#include "leader/sessions.h"
#include "leader/statement.h"
#include "membership/discard.h"
#include "node/progress/status_wait.h"
#include "node/subjects/anchors.h"
#include "node/subjects/fast_path.h"
#include "node/subjects/fences.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "rights/actor.h"
#include "server/compat_version.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "versions/xid_versions.h"

#define START_TIMEOUT_US (10 * USECS_PER_SEC)

static bool is_peer = false;
static bool is_helper = false; /* a worker that counts as a client */
static bool was_free = false;
static bool was_hidden = false; /* a snapshot of this transaction may see void rows */
static bool is_enlisted = false;
static uint64 spared_tenure = 0;  /* this transaction may outlive it */
static bool is_dismissed = false; /* an earlier one has done so */

static bool
is_client(void)
{
	return rp_shared != NULL && (!rp_in_worker || is_helper) && !is_peer && !IsParallelWorker() &&
		   MyBackendType != B_AUTOVAC_WORKER && !proc_exit_inprogress;
}

RpNode *
rp_client_node(void)
{
	RpNode *node = is_client() ? rp_node_current() : NULL;

	return node != NULL && ((volatile RpNode *) node)->status != RP_NODE_GONE ? node : NULL;
}

void
rp_leader_serve_helper(void)
{
	is_helper = true;
}

void
rp_leader_spare_peer(void)
{
	if (!is_peer)
		rp_session_spare();
	is_peer = true;
}

void
rp_leader_spare_caller(RpNode *node)
{
	RpElection election = rp_election(node);

	if (!p2p_election_leads(election.state))
		return;
	spared_tenure = election.tenure;
	rp_session_spare();
}

static bool
spared_tenure_is_over(void)
{
	RpNode *node = spared_tenure != 0 ? rp_client_node() : NULL;
	RpElection election;

	if (node == NULL || (election = rp_election(node)).state == P2P_ELECTION_FREE)
		return false;
	return election.tenure != spared_tenure || !rp_leads_with_lease(node, election);
}

/* Timeout handler. */
static void
caller_terminate(void)
{
	(void) raise(SIGTERM);
}

/* After a transaction that was spared, let its session end like all others. */
static void
caller_release(void)
{
	if (!spared_tenure_is_over())
		rp_session_enlist(rp_client_node());
	/* again, because the worker may just have passed the entry */
	is_dismissed = spared_tenure_is_over();
	spared_tenure = 0;
	if (is_dismissed)
		enable_timeout_after(RegisterTimeout(USER_TIMEOUT, caller_terminate), rp_leader_lease_ms);
}

void
rp_leader_before_commit(void)
{
	/* the first transaction of a session starts it */
	if (!is_enlisted && MyProcPort != NULL && is_client())
		rp_session_enlist(rp_client_node());
	is_enlisted = true;
	/* it must not hear of a void commit */
	if (spared_tenure_is_over())
		Async_UnlistenAll();
}

pg_noreturn static void
session_end(void)
{
	ereport(FATAL, errcode(ERRCODE_ADMIN_SHUTDOWN),
			errmsg("terminating connection because this node has stopped leading its group"),
			errhint("Connect again, with all hosts and target_session_attrs=read-write."));
}

/* Return whether the transaction has taken its only snapshot before this node had all rows. */
static bool
snapshot_is_early(RpNode *node)
{
	return IsolationUsesXactSnapshot() && ActiveSnapshotSet() &&
		   rp_versions_full_xid(GetActiveSnapshot()->xmax) <
			   pg_atomic_read_u64(&node->leadership->first_xid);
}

RpElection
rp_leader_enter(RpNode *node)
{
	RpElection election = rp_election(node);
	bool is_served;

	if (unlikely(is_dismissed))
		session_end();
	if (likely(election.state == P2P_ELECTION_FREE))
	{
		was_free = true;
		rp_xact_tenure = 0;
		return election;
	}
	rp_fast_path_leave();
	while (pg_atomic_read_u64(&rp_session()->tenure) != election.tenure &&
		   rp_leads_with_lease(node, election))
	{
		(void) pg_atomic_exchange_u64(&rp_session()->tenure, election.tenure);
		election = rp_election(node);
		if (snapshot_is_early(node))
			rp_xact_tenure = 0;
	}
	is_served =
		election.tenure != 0 && pg_atomic_read_u64(&rp_session()->tenure) == election.tenure;
	/* the death of the postmaster ends the waits of all commits */
	was_hidden |= rp_must_hide_tables(node, election) ||
				  (p2p_election_leads(election.state) && (!is_served || !PostmasterIsAlive()));
	if (was_hidden && is_served)
		session_end();
	if (rp_xact_tenure == RP_NOT_BEGUN)
		rp_xact_tenure = is_served && p2p_election_leads(election.state) ? election.tenure : 0;
	return election;
}

void
rp_leader_statement(void)
{
	RpNode *node = rp_client_node();

	if (node != NULL)
		(void) rp_leader_enter(node);
}

pg_noreturn static void
hidden_refuse(void)
{
	ereport(ERROR, errcode(ERRCODE_CANNOT_CONNECT_NOW),
			errmsg("cannot use the tables of this node, because it was the leader"),
			errdetail("They may contain commits that the group has not chosen."),
			errhint(
				"Use another node. This one comes back when it has contact with the group; see "
				"replp2p.health(). If an operator has evicted it, call replp2p.rejoin() with an "
				"invite. To use its tables alone, call replp2p.leave_group(force => true), and "
				"then replp2p.create_group()."));
}

void
rp_leader_utility(RpUtilityCall *call)
{
	/* an aborted transaction has had its callback */
	if (IsTransactionState())
	{
		rp_leader_statement();
		rp_catalog_upkeep_note(call->planned->utilityStmt);
	}
	rp_utility_continue(call);
}

void
rp_leader_listen_utility(RpUtilityCall *call)
{
	if (is_client() && was_hidden)
		hidden_refuse();
	rp_utility_continue(call);
}

static bool
has_users_table(const List *range_table)
{
	const ListCell *cell;

	foreach(cell, range_table)
	{
		const RangeTblEntry *entry = lfirst(cell);

		if (entry->rtekind == RTE_RELATION && entry->relkind != RELKIND_SEQUENCE &&
			entry->relid >= FirstNormalObjectId &&
			get_rel_namespace(entry->relid) != rp_schema_oid())
			return true;
	}
	return false;
}

/* Return whether a database that is no active node may have void rows. */
static bool
may_have_void_rows(void)
{
	if (rp_shared->nodes_known || RecoveryInProgress() || !rp_terms_exist(MyDatabaseId))
		return rp_catalog_has_row("void_rows");
	if (rp_node_start_await(rp_monotonic_us() + START_TIMEOUT_US) == NULL)
		return true;
	rp_leader_statement();
	return was_hidden;
}

/* Return whether the statement's snapshot is older than the join that has removed void rows. */
static bool
snapshot_has_void_rows(void)
{
	return rp_snapshot_precedes(rp_fence_xid(RP_FENCE_SOUND)) && is_client();
}

/* ERROR if a statement could read void rows. reads_any: also from other tables than these. */
static void
reads_guard(const List *range_table, bool reads_any)
{
	RpNode *node = rp_client_node();
	bool is_hidden = was_hidden || snapshot_has_void_rows();
	bool is_known = node != NULL ? node->status == RP_NODE_ACTIVE
								 : !is_client() || !OidIsValid(rp_schema_oid());

	if (likely(!is_hidden && is_known) || !(reads_any || has_users_table(range_table)))
		return;
	if ((is_hidden || may_have_void_rows() || snapshot_has_void_rows()) && !rp_discard_instead())
		hidden_refuse();
}

void
rp_leader_guard_tables(const List *range_table)
{
	reads_guard(range_table, false);
}

void
rp_leader_guard_plan(const PlannedStmt *plan)
{
	if (plan->parallelModeNeeded && !rp_owner_is_catalog())
		reads_guard(NIL, true);
}

bool
rp_xact_was_free(void)
{
	return was_free;
}

void
rp_leader_xact_forget(void)
{
	rp_xact_tenure = RP_NOT_BEGUN;
	rp_xact_omitted_in = 0;
	was_free = was_hidden = false;
	if (spared_tenure != 0)
		caller_release();
}
