/*
 * at_commit.c
 *	  Actions at the end of a transaction that has created or changed the node.
 *
 * create_group and join_group only insert rows and write a key file. If the transaction aborts, the
 * rows disappear, but the file does not. And workers must not act before the rows are committed. So
 * this file watches the end of the transaction, including its savepoints:
 *
 *	  abort   of the (sub)transaction that created the node: remove its files
 *	  commit  of the whole transaction: reserve the node's entry in shared memory and
 *			  wake the launcher; for an existing node, tell its workers to reload
 *
 * The commit of such a transaction waits for no other node, whatever synchronous_commit says.
 * Otherwise a group could not evict the dead member for which its commits wait, nor admit another
 * one.
 *
 * If the server crashes after the file is written and before the commit, a key file without a node
 * remains. The launcher then reserves an entry for it at its next start, gossip finds no node
 * (rp_members_load), and the sweep worker removes the file.
 *
 * The commit callback runs after the transaction has become visible, so a worker that it wakes sees
 * the rows. The callbacks must not raise errors once the outcome of the transaction is decided. A
 * prepared transaction would end in another process, so PREPARE is refused.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "utils/guc.h"

#include "node/identity.h"
#include "node/lifecycle/at_commit.h"
#include "node/progress/progress.h"
#include "node/shmem.h"
#include "support/monotonic.h"
#include "support/wait.h"

#define APPLY_WAIT_US INT64CONST(5000000)
#define APPLY_LOOK_MS 100

/* State of the running transaction of this process. */
static struct
{
	bool installed;           /* the callbacks are registered, once per process */
	bool changed;             /* its commit must make the workers reload */
	bool awaits_apply;        /* its commit waits until apply has reloaded */
	bool is_local;            /* its commit must not wait for other nodes */
	SubTransactionId made_in; /* subtransaction that created the node, or invalid */
} this_transaction = {false, false, false, false, InvalidSubTransactionId};

/*
 * Reserve the entry of a node that has just been committed. The launcher then starts its workers.
 */
static void
node_committed(void)
{
	if (rp_node_reserve(MyDatabaseId) == NULL)
		ereport(WARNING, errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
				errmsg("could not start the node: limit of replp2p.max_databases nodes reached"),
				errhint("Raise replp2p.max_databases and restart the server."));
}

/* Is apply still in a transaction that it began under an earlier generation? */
static bool
apply_is_behind(RpNode *node, uint64 generation)
{
	uint32 followed = pg_atomic_read_u32(&node->apply_generation);

	return node->workers[RP_WORKER_APPLY].pid != 0 && followed != 0 &&
		   (int32) ((uint32) generation - followed) > 0;
}

/* Wait until apply uses this generation. A cancel ends the wait. */
static void
apply_await(RpNode *node, uint64 generation)
{
	int64 until_us = rp_monotonic_us() + APPLY_WAIT_US;
	bool is_late = false;

	ConditionVariablePrepareToSleep(&node->progress->applied_cv);
	while (apply_is_behind(node, generation) && !is_late)
	{
		(void) rp_sleep_on(&node->progress->applied_cv, RP_NO_DEADLINE, APPLY_LOOK_MS,
						   RP_WAIT_APPLIED);
		is_late = rp_monotonic_us() >= until_us || QueryCancelPending || ProcDiePending;
	}
	ConditionVariableCancelSleep();
	if (is_late)
		ereport(WARNING, errmsg("apply is still working on a transaction"),
				errdetail("The change takes effect when this transaction ends."));
}

static void
node_changed(void)
{
	RpNode *node = rp_node_find(MyDatabaseId);
	uint64 generation = 0;

	if (node != NULL)
	{
		generation = pg_atomic_add_fetch_u64(&node->wanted_generation, 1);
		for (int kind = 0; kind < RP_WORKER_KINDS; kind++)
			rp_worker_wake(node, (RpWorkerKind) kind);
	}
	rp_launcher_wake();
	if (node != NULL && this_transaction.awaits_apply)
		apply_await(node, generation);
}

/* Let the commit that has begun wait for no synchronous standby. */
static void
commit_locally(void)
{
	if (synchronous_commit > SYNCHRONOUS_COMMIT_LOCAL_FLUSH)
		(void) set_config_option("synchronous_commit", "local", PGC_USERSET, PGC_S_SESSION,
								 GUC_ACTION_LOCAL, true, 0, false);
}

static void
at_commit_xact_event(XactEvent event, void *arg)
{
	if (!this_transaction.changed && !this_transaction.is_local &&
		this_transaction.made_in == InvalidSubTransactionId)
		return;

	switch (event)
	{
		case XACT_EVENT_COMMIT:
			if (this_transaction.made_in != InvalidSubTransactionId)
				node_committed();
			if (this_transaction.changed || this_transaction.made_in != InvalidSubTransactionId)
				node_changed();
			break;
		case XACT_EVENT_ABORT:
			if (this_transaction.made_in != InvalidSubTransactionId)
				rp_identity_remove(MyDatabaseId);
			break;
		case XACT_EVENT_PRE_PREPARE:
			ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("cannot PREPARE a transaction that has changed the node"),
					errhint("Use COMMIT."));
			break;
		case XACT_EVENT_PARALLEL_COMMIT:
		case XACT_EVENT_PARALLEL_ABORT:
		case XACT_EVENT_PREPARE:
		case XACT_EVENT_PARALLEL_PRE_COMMIT:
			return;
		case XACT_EVENT_PRE_COMMIT:
			commit_locally();
			return;
	}
	this_transaction.changed = false;
	this_transaction.awaits_apply = false;
	this_transaction.is_local = false;
	this_transaction.made_in = InvalidSubTransactionId;
}

static void
at_commit_subxact_event(SubXactEvent event, SubTransactionId mine, SubTransactionId parent,
						void *arg)
{
	if (this_transaction.made_in == InvalidSubTransactionId || this_transaction.made_in != mine)
		return;
	if (event == SUBXACT_EVENT_COMMIT_SUB)
		this_transaction.made_in = parent;
	else if (event == SUBXACT_EVENT_ABORT_SUB)
	{
		rp_identity_remove(MyDatabaseId);
		this_transaction.made_in = InvalidSubTransactionId;
	}
}

/* Register the callbacks, once per process. */
static void
callbacks_install(void)
{
	if (this_transaction.installed)
		return;
	RegisterXactCallback(at_commit_xact_event, NULL);
	RegisterSubXactCallback(at_commit_subxact_event, NULL);
	this_transaction.installed = true;
}

/* Note that the current (sub)transaction creates the node of this database. */
void
rp_at_commit_start_node(void)
{
	Assert(this_transaction.made_in == InvalidSubTransactionId);
	callbacks_install();
	this_transaction.made_in = GetCurrentSubTransactionId();
}

/*
 * Make the node's workers reload after this transaction has committed. node may be NULL if its
 * entry is not reserved yet.
 */
void
rp_members_changed(RpNode *node)
{
	Assert(node == NULL || node->dboid == MyDatabaseId);
	callbacks_install();
	this_transaction.changed = true;
}

void
rp_members_changed_for_apply(RpNode *node)
{
	rp_members_changed(node);
	this_transaction.awaits_apply = true;
}

void
rp_commit_wait_disable(void)
{
	callbacks_install();
	this_transaction.is_local = true;
}
