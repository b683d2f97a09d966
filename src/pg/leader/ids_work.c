/*
 * ids_work.c
 *	  What the workers do to pass sequences to the leader, and back (sequences/led.c).
 *
 * The health worker of each node looks for work after rp_ids_wake(), and until none is left:
 *
 *	  on the leader		it asks the leader worker for a helper, which claims sequences and makes
 *						them whole. The helper commits like a client, and ends with the tenure
 *	  on a follower		it answers claims
 *	  without a leader	it releases all sequences
 *
 * No sequence keeps the others from their change. One that is in use is tried again later.
 */
#include "postgres.h"

#include "access/xact.h"
#include "storage/lmgr.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "leader/ids.h"
#include "leader/ids_work.h"
#include "leader/sessions.h"
#include "leader/statement.h"
#include "node/progress/progress.h"
#include "node/status/faults.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "rights/actor.h"
#include "sequences/led.h"
#include "support/attempt.h"
#include "support/crashpoint.h"
#include "support/own_lock.h"
#include "support/scratch.h"

#define SEQUENCES_PER_TRANSACTION 32
/* Clients that need a sequence wait behind the helper. In a deadlock, it gives up first. */
#define SEQUENCE_LOCK_TIMEOUT "200ms"
/* The pause after a step that has left work. It doubles each time. */
#define FIRST_PAUSE_US INT64CONST(50000)
#define LAST_PAUSE_US (10 * USECS_PER_SEC)

PGDLLEXPORT void rp_ids_main(Datum dboid);

static void
transaction_begin(void)
{
	MemoryContext memory = CurrentMemoryContext;

	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	MemoryContextSwitchTo(memory);
}

static void
transaction_end(void)
{
	MemoryContext memory = CurrentMemoryContext;

	PopActiveSnapshot();
	CommitTransactionCommand();
	MemoryContextSwitchTo(memory);
}

/* Call a function for a sequence, and return whether it has succeeded. */
static bool
sequence_try(void (*function)(void *relation), Oid relation)
{
	const ErrorData *error = rp_attempt_if(function, &relation, rp_is_no_cancellation);

	if (error != NULL && error->sqlerrcode != ERRCODE_LOCK_NOT_AVAILABLE)
		ereport(WARNING, errcode(error->sqlerrcode),
				errmsg("could not change sequence \"%s\" for the leader: %s",
					   get_rel_name(relation), error->message),
				errhint("This is retried automatically."));
	return error == NULL;
}

static void
sequence_acquire(void *relation)
{
	rp_led_claim(*(Oid *) relation, rp_xact_tenure);
	rp_led_undivide(rp_node_current(), *(Oid *) relation);
}

/* Run one transaction of the helper. Return the sequences that are left. */
static List *
sequences_acquire(List *left)
{
	bool continues = true;
	ListCell *cell;
	List *shared;

	transaction_begin();
	rp_ids_tenure_require();
	rp_own_lock(RP_LOCK_SCHEMA, RP_SHARED); /* no table changes its kind now */
	(void) set_config_option("lock_timeout", SEQUENCE_LOCK_TIMEOUT, PGC_USERSET, PGC_S_SESSION,
							 GUC_ACTION_LOCAL, true, 0, false);
	shared = rp_sequences_shared();
	for (int i = 0; i < SEQUENCES_PER_TRANSACTION && left != NIL && continues; i++)
	{
		if (!list_member_oid(shared, llast_oid(left)))
			continues = sequence_try(sequence_acquire, llast_oid(left));
		left = list_delete_last(left);
	}
	/* their tables have changed while the leader was off for a moment */
	foreach(cell, left == NIL ? rp_led_shared() : NIL)
		rp_led_release(lfirst_oid(cell), true);
	RP_CRASH_POINT("ids_before_commit");
	transaction_end();
	return left;
}

void
rp_ids_main(Datum dboid)
{
	RpNode *node = rp_worker_open_helper(DatumGetObjectId(dboid), "sequences");
	List *left;
	bool is_done;

	rp_owners_limit();
	rp_leader_serve_helper();
	MemoryContextSwitchTo(TopMemoryContext);
	transaction_begin();
	left = rp_led_wanted();
	transaction_end();
	do
		left = sequences_acquire(left);
	while (left != NIL);
	transaction_begin();
	is_done = rp_led_wanted() == NIL;
	transaction_end();
	if (is_done)
		rp_ids_wake(node);
}

/* Each of the following steps runs in a transaction, and returns whether no work is left. */

static bool
leader_step(RpNode *node)
{
	if (rp_led_wanted() == NIL && rp_led_shared() == NIL)
		return true;
	pg_atomic_write_u32(&node->leadership->ids_want_helper, 1);
	rp_worker_wake(node, RP_WORKER_LEADER);
	return false;
}

/* The node notes its own reports, too, so that it sends each one once. */
static bool
follower_step(void)
{
	bool is_done = true;
	ListCell *cell;
	RpLed led;

	foreach(cell, rp_catalog_oids("SELECT relation FROM replp2p.led_sequences l WHERE NOT is_whole"
								  " AND NOT EXISTS (SELECT FROM"
								  " replp2p.sequence_reports WHERE claim = l.claim AND slot = 0)"))
	{
		if (!ConditionalLockRelationOid(lfirst_oid(cell), ShareRowExclusiveLock))
			is_done = false;
		else if (rp_led_read(lfirst_oid(cell), &led) && !led.is_whole)
			rp_led_report(&led);
		if ((foreach_current_index(cell) + 1) % SEQUENCES_PER_TRANSACTION != 0)
			continue;
		ForceSyncCommit();
		transaction_end();
		transaction_begin();
	}
	ForceSyncCommit();
	return is_done;
}

/* A new leader must get this release. So it counts as a client's commit, for which that waits. */
static void
sequence_release(void *relation)
{
	rp_led_release(*(Oid *) relation, false);
	rp_session()->is_committing = true;
	pg_memory_barrier();
	if (rp_election(rp_node_current()).state != P2P_ELECTION_FREE ||
		!rp_leader_is_past(rp_node_current()))
		ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
				errmsg_internal("the group has a leader again"));
}

/* Clients use sequences in any order, so each one has a transaction of its own. */
static bool
free_step(RpNode *node)
{
	bool is_done = true;
	ListCell *cell;

	foreach(cell, rp_led_all())
	{
		if (!rp_leader_is_past(node))
			return false;
		if (sequence_try(sequence_release, lfirst_oid(cell)))
			rp_ids_switch(node);
		else
			is_done = false;
		transaction_end();
		rp_session()->is_committing = false;
		transaction_begin();
	}
	return is_done;
}

static bool
step_run(RpNode *node)
{
	uint64 until_us = pg_atomic_read_u64(&node->leadership->ids_until_us);
	P2pElectionState state = rp_election(node).state;
	RpScratch scratch;
	bool is_done;

	if (state != P2P_ELECTION_LEADING && state != P2P_ELECTION_FOLLOWING &&
		state != P2P_ELECTION_FREE)
		return true;
	scratch = rp_scratch_begin();
	transaction_begin();
	is_done = state == P2P_ELECTION_LEADING ? leader_step(node)
			  : state == P2P_ELECTION_FREE  ? free_step(node)
											: follower_step();
	(void) rp_catalog_execute("DELETE FROM replp2p.sequence_reports WHERE claim NOT IN"
							  " (SELECT claim FROM replp2p.led_sequences WHERE NOT is_whole)",
							  SPI_OK_DELETE, NULL, 0);
	transaction_end();
	rp_scratch_end(scratch);
	/* another step clears a time that was set meanwhile */
	return is_done && pg_atomic_compare_exchange_u64(&node->leadership->ids_until_us, &until_us, 0);
}

int64
rp_ids_step(RpNode *node)
{
	static int64 rests_until_us = 0;
	static int64 due_us = 0;
	static int64 pause_us = FIRST_PAUSE_US;

	if (rp_node_faults(node) != 0)
		return PG_INT64_MAX;
	if (pg_atomic_exchange_u32(&node->leadership->ids_are_due, 0) != 0)
	{
		due_us = rests_until_us;
		pause_us = FIRST_PAUSE_US;
	}
	if (rp_monotonic_us() < due_us)
		return due_us;
	due_us = step_run(node) ? PG_INT64_MAX : rp_monotonic_us() + pause_us;
	rests_until_us = rp_monotonic_us() + FIRST_PAUSE_US;
	/* without a leader, clients get errors until the work is done */
	pause_us = Min(2 * pause_us,
				   rp_election(node).state == P2P_ELECTION_FREE ? USECS_PER_SEC : LAST_PAUSE_US);
	return due_us;
}
