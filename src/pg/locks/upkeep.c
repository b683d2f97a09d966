/*
 * upkeep.c
 *	  What the gossip worker does for advisory locks, apart from sending messages.
 *
 * It follows the members, makes the grants that have had to wait, and sweeps the traces
 * (core/p2p_lock_grants.c). On a node whose sessions use no locks, only the first of these is left.
 */
#include "postgres.h"

#include "locks/clashes.h"
#include "locks/holders.h"
#include "locks/rules.h"
#include "locks/upkeep.h"
#include "node/lifecycle/shutdown.h"
#include "node/progress/progress.h"
#include "support/monotonic.h"
#include "support/wait.h"

/* A shutdown waits until the node is idle, so it sweeps more often. */
#define SWEEP_US USECS_PER_SEC
#define SHUTDOWN_SWEEP_US 10000

static void
holders_sweep(RpLocks *locks, const P2pLockServer *server)
{
	const List *holders = p2p_lock_is_idle(&locks->rules) ? NIL : rp_holders_list(NULL);
	P2pLockKey *keys = palloc_array(P2pLockKey, list_length(holders));
	const ListCell *cell;

	foreach(cell, holders)
		keys[foreach_current_index(cell)] = ((const RpHolder *) lfirst(cell))->wish.key;
	if (!p2p_lock_is_idle(&locks->rules))
		p2p_lock_traces_sweep(&locks->rules, server, keys, list_length(holders));
	rp_clashes_compare(locks, server, holders);
}

/* Run the rules. Returns when that is due again, and sets *awaits_capture. */
static int64
rules_step(RpNode *node, bool *awaits_capture)
{
	static int64 swept_us = 0;
	RpLocks *locks = node->locks;
	int64 sweep_us = rp_shutdown_has_begun() ? SHUTDOWN_SWEEP_US : SWEEP_US;
	P2pLockServer server = rp_lock_rules_begin(node);
	int64 due_us = RP_NO_DEADLINE;

	if (server.now_us - swept_us >= sweep_us)
	{
		holders_sweep(locks, &server);
		swept_us = server.now_us;
	}
	*awaits_capture = p2p_lock_grants_step(&locks->rules, &server);
	if (p2p_locks_step(&locks->rules, &server) || *awaits_capture || locks->nposts > 0)
		due_us = server.now_us + P2P_LOCK_REPEAT_US;
	if (rp_shutdown_has_begun())
		locks->has_retired =
			!p2p_lock_retire(&locks->rules, &server) && p2p_lock_is_idle(&locks->rules);
	if (!p2p_lock_is_idle(&locks->rules) || rp_shutdown_has_begun())
		due_us = Min(due_us, swept_us + sweep_us);
	rp_lock_rules_end(node);
	return due_us;
}

int64
rp_locks_upkeep(RpNode *node, bool is_tick)
{
	static int64 due_us = 0;
	static bool awaits_capture = false;
	static XLogRecPtr captured_lsn = InvalidXLogRecPtr; /* before the last step */
	bool is_due = is_tick || rp_monotonic_us() >= due_us ||
				  (pg_atomic_read_u32(&node->locks->has_news) != 0 &&
				   pg_atomic_exchange_u32(&node->locks->has_news, 0) != 0);

	if (is_due)
		rp_lock_members_follow(node);
	if (is_due && rp_lock_scope(node) != RP_SCOPE_GROUP)
	{
		awaits_capture = false;
		due_us = RP_NO_DEADLINE;
	}
	else if (is_due || (awaits_capture && rp_captured_lsn(node) != captured_lsn))
	{
		captured_lsn = rp_captured_lsn(node);
		due_us = rules_step(node, &awaits_capture);
	}
	/* capture then sets the latch, for which gossip waits together with its sockets */
	ConditionVariableCancelSleep();
	if (awaits_capture)
		ConditionVariablePrepareToSleep(&node->progress->captured_cv);
	return awaits_capture && rp_captured_lsn(node) != captured_lsn ? 0 : due_us;
}
