/*
 * wait.c
 *	  Waits, and the wait events under which pg_stat_activity shows them.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/latch.h"
#include "utils/wait_event.h"

#include "server/compat_waits.h"
#include "support/monotonic.h"
#include "support/wait.h"

static const char *const names[RP_WAITS] = {
	[RP_WAIT_LAUNCHER_MAIN] = "Replp2pLauncherMain",
	[RP_WAIT_CAPTURE_MAIN] = "Replp2pCaptureMain",
	[RP_WAIT_GOSSIP_MAIN] = "Replp2pGossipMain",
	[RP_WAIT_APPLY_MAIN] = "Replp2pApplyMain",
	[RP_WAIT_JOIN_MAIN] = "Replp2pJoinMain",
	[RP_WAIT_HEALTH_MAIN] = "Replp2pHealthMain",
	[RP_WAIT_SYNC_MAIN] = "Replp2pSyncMain",
	[RP_WAIT_ELECTION] = "Replp2pElection",
	[RP_WAIT_APPLIED] = "Replp2pApplied",
	[RP_WAIT_CAPTURED] = "Replp2pCaptured",
	[RP_WAIT_BATCHES] = "Replp2pBatches",
	[RP_WAIT_LOG_READ] = "Replp2pChangeLogRead",
	[RP_WAIT_LOG_WRITE] = "Replp2pChangeLogWrite",
	[RP_WAIT_LOG_SYNC] = "Replp2pChangeLogSync",
	[RP_WAIT_LOG_TRUNCATE] = "Replp2pChangeLogTruncate",
	[RP_WAIT_PEER] = "Replp2pPeer",
	[RP_WAIT_NODE_STATUS] = "Replp2pNodeStatus",
	[RP_WAIT_SCHEMA_LOCK] = "Replp2pSchemaLock",
	[RP_WAIT_TABLE_LOCK] = "Replp2pTableLock",
	[RP_WAIT_REPLICA] = "Replp2pReplica",
	[RP_WAIT_WORKER] = "Replp2pWorker",
	[RP_WAIT_PARALLEL_MAIN] = "Replp2pParallelApplyMain",
	[RP_WAIT_COMMIT_ORDER] = "Replp2pCommitOrder",
	[RP_WAIT_DUMP] = "Replp2pDump",
	[RP_WAIT_RETRY] = "Replp2pRetry",
	[RP_WAIT_THROTTLE] = "Replp2pThrottle",
	[RP_WAIT_FLOW_CONTROL] = "Replp2pFlowControl",
	[RP_WAIT_FEED_MAIN] = "Replp2pFeedMain",
};

/* If the server has no names for our events, these say more than "Extension". */
static const uint32 substitutes[RP_WAITS] = {
	[RP_WAIT_LOG_READ] = WAIT_EVENT_DATA_FILE_READ,
	[RP_WAIT_LOG_WRITE] = WAIT_EVENT_DATA_FILE_WRITE,
	[RP_WAIT_LOG_SYNC] = WAIT_EVENT_DATA_FILE_SYNC,
	[RP_WAIT_LOG_TRUNCATE] = WAIT_EVENT_DATA_FILE_TRUNCATE,
};

static uint32 events[RP_WAITS];

void
rp_waits_register(void)
{
	for (int wait = 0; wait < RP_WAITS; wait++)
	{
		Assert(names[wait] != NULL);
		events[wait] = rp_wait_event_new(names[wait]);
		if (events[wait] == PG_WAIT_EXTENSION && substitutes[wait] != 0)
			events[wait] = substitutes[wait];
	}
}

uint32
rp_wait_event(RpWait wait)
{
	/* the library may have been loaded without shared memory */
	return events[wait] != 0 ? events[wait] : PG_WAIT_EXTENSION;
}

void
rp_pause(long ms, RpWait wait)
{
	(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, ms,
					 rp_wait_event(wait));
	ResetLatch(MyLatch);
	CHECK_FOR_INTERRUPTS();
}

void
rp_pause_until(int64 until_us, RpWait wait)
{
	int64 left_us;

	while ((left_us = until_us - rp_monotonic_us()) > 0)
		rp_pause((long) (left_us / 1000 + 1), wait);
}

bool
rp_sleep_on(ConditionVariable *cv, int64 deadline_us, int64 longest_ms, RpWait wait)
{
	int64 left_us = deadline_us - rp_monotonic_us();

	if (left_us <= 0)
		return false;
	(void) ConditionVariableTimedSleep(cv, (long) Min(left_us / 1000 + 1, longest_ms),
									   rp_wait_event(wait));
	return true;
}
