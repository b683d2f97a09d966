/*
 * early.c
 *	  Begins to apply a large transaction before all its parts have arrived.
 *
 * A large transaction arrives in parts, over several replies. Apply begins with the first part that
 * gossip has verified and written, and continues as further parts arrive, in one open local
 * transaction. No other transaction sees its changes before it commits. It commits only after the
 * last part is applied, and under the same rules for durability as any other transaction
 * (rp_stream_make_durable). So when the last part arrives, the earlier parts are already applied.
 *
 *	  parts     1 . . 2 . . . . 3 . . . 4 . . 5 COMMIT
 *	  applied     1 1 . 2 2 - - - 3 3 - - 4 4 - 5 5 commit
 *	                        ^ waits for part 3, and may have to give way
 *
 * Why this is safe:
 *
 *	  Bytes		The origin signs each part, and serves parts only once it has the whole
 *				transaction durably (capture/batch.c). So a part never changes any more. The
 *				parts fit together whichever node sends them, also after a restart of either
 *				side.
 *	  Causality	The BEGIN of each part has the seq, stamp and deps. Apply checks the deps and
 *				raises the floor before the first change, as for any transaction. If the
 *				attempt is rolled back, the floor was raised earlier than necessary, which does no
 *				harm.
 *	  The end	If the origin is lost or evicted, the rest may never arrive here. Then the
 *				transaction counts as not stored: it is not applied, acknowledged or frozen
 *				(membership/evict.c), as if none of its parts had arrived. The log keeps the
 *				parts, and any node that has the remaining parts can deliver them.
 *
 * The open transaction holds row locks and an xid, and keeps VACUUM from removing dead rows in the
 * whole database. So an early attempt waits only for its parts, and not for long. It fails, and so
 * gives way, if
 *
 *	  - a client is changing one of its rows, or a process waits for any lock that it holds;
 *	  - another origin has a transaction that can be applied now;
 *	  - the catalog has changed (membership or a pause, for example), or the workers must stop;
 *	  - it meets a change that must be applied alone (rp_apply_require_alone), or there are
 *		displaced rows or conflict handlers, which need work between transactions;
 *	  - no part has arrived for PART_TIMEOUT_US, or the last part is not here after MAX_US.
 *
 * A failed attempt leaves no trace: no error, no delay, no row in a view. A worker begins each
 * transaction early only once. So it tries a transaction at most twice, and the second time all of
 * it is here and it is applied like any other. If the last part arrives during the first attempt,
 * the attempt no longer gives way.
 *
 * Called by commit.c. ready.c decides whether a transaction may begin early.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/latch.h"
#include "storage/lwlock.h"

#include "apply/choose/early.h"
#include "apply/choose/ready.h"
#include "node/workers/worker.h"
#include "server/processes.h"
#include "support/crashpoint.h"
#include "support/monotonic.h"
#include "support/wait.h"

/*
 * How long to wait for the next part. During a transfer, a reply takes one round trip plus the time
 * to send 2 MB: about this long from another continent over 100 Mbit/s. On a slower link an early
 * begin gains little.
 */
#define PART_TIMEOUT_US ((int64) 500000)
/*
 * How long an attempt may keep dead rows from being removed: the default time between two runs of
 * autovacuum.
 */
#define MAX_US ((int64) 60000000)
/* How often a waiting attempt checks whether it must give way. */
#define LOOK_US ((int64) 10000)

/* Of the current attempt: when it began, and the generation of the catalog then. */
static int64 begun_us;
static uint64 begun_generation;

static void attempt_end(const char *why);
static const char *attempt_end_reason(RpApplyTransaction *txn);

void
rp_early_begin(RpApplyTransaction *txn)
{
	Assert(rp_apply_may(txn)->awaits_parts);
	rp_apply_origins[txn->slot_version.slot].begun_early = txn->slot_version.seq;
	begun_us = rp_monotonic_us();
	begun_generation = txn->node->loaded_generation;
}

void
rp_early_check(RpApplyTransaction *txn, RpStream *stream)
{
	const char *why;

	Assert(rp_apply_origins[txn->slot_version.slot].begun_early == txn->slot_version.seq);
	if (rp_stream_has(stream, txn->slot_version.seq - 1, 1))
	{
		txn->mode = rp_apply_may(txn)->when_complete;
		return;
	}
	why = attempt_end_reason(txn);
	if (why != NULL)
		attempt_end(why);
}

void
rp_early_wait(RpApplyTransaction *txn, RpStream *stream)
{
	int64 until = rp_monotonic_us() + PART_TIMEOUT_US;

	RP_CRASH_POINT("apply_early_wait");
	for (;;)
	{
		int64 left_us = until - rp_monotonic_us();

		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
		if (rp_stream_part_has_come(stream))
			return;
		rp_early_check(txn, stream);
		if (left_us <= 0)
			attempt_end("timed out while waiting for the next part of the transaction");
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
						 rp_timeout_ms(Min(left_us, LOOK_US)), rp_wait_event(RP_WAIT_BATCHES));
	}
}

/* End the attempt with an error. */
static void
attempt_end(const char *why)
{
	ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE), errmsg_internal("%s", why));
}

/* Return why the attempt must end, or NULL if it may continue. */
static const char *
attempt_end_reason(RpApplyTransaction *txn)
{
	RpNode *node = txn->node;
	RpNodeStatus status = rp_node_status(node);

	if (rp_own_lock_is_waited_for())
		return "another process is waiting for a lock that apply holds";
	if (rp_apply_others_are_ready(txn->slot_version.slot))
		return "transactions of another origin are ready";
	if ((status != RP_NODE_ACTIVE && status != RP_NODE_CATCHUP) || rp_workers_are_stopped(node) ||
		node->loaded_generation != begun_generation ||
		pg_atomic_read_u64(&node->wanted_generation) > begun_generation)
		return "the members or the requests to apply have changed";
	if (rp_apply_has_follow_up(node))
		return "work that must run between transactions is due";
	if (rp_monotonic_us() - begun_us > MAX_US)
		return "timed out while waiting for the end of the transaction";
	return NULL;
}
