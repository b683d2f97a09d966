/*
 * lock_serve.c
 *	  Answers to LOCK: gives other nodes the permission to change the schema.
 *
 * While a transaction of this node changes the schema, the backend waits until that transaction
 * ends. If that takes too long, the answer names the lock holder. core/p2p_lock.h has the rules,
 * and lock.c sends the requests.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/condition_variable.h"
#include "storage/ipc.h"
#include "utils/timestamp.h"

#include "link/session.h"
#include "node/apply_status.h"
#include "node/blockers.h"
#include "node/progress.h"
#include "node/schema_state.h"
#include "node/worker.h"
#include "schema/lock_serve.h"
#include "support/monotonic.h"
#include "support/wait.h"
#include "wal/barrier.h"

#define MAX_WAIT_MS 60000
/* How often to check the session that holds the lock. */
#define LOOK_MS 1000

static bool permission_await(RpNode *node, int slot, int request, int64 until_us);
static void holder_describe(RpNode *node, P2pLockHolder *out);
static bool permission_give(RpNode *node, int request);
static void request_forget(int code, Datum request);

void
rp_serve_lock(RpNode *node, int slot, const P2pLockAsk *ask, StringInfo reply)
{
	int64 until_us = rp_monotonic_us() + Min(ask->wait_ms, MAX_WAIT_MS) * INT64CONST(1000);
	P2pLockAnswer answer = {0};
	uint8 bytes[P2P_LOCK_MESSAGE_SIZE];
	P2pWriter w;
	P2pId peer;
	TimestampTz now = GetCurrentTimestamp();
	int request;

	Assert(slot > RP_SELF && slot < RP_MAX_MEMBERS);
	rp_exchange_let_go();
	(void) rp_exchange_peer(&peer, NULL);
	LWLockAcquire(&node->schema->lock, LW_EXCLUSIVE);
	request = p2p_lock_hear(&node->schema->group_lock, slot, &peer, ask->stamp, now);
	LWLockRelease(&node->schema->lock);
	if (request >= 0)
	{
		PG_ENSURE_ERROR_CLEANUP(request_forget, Int32GetDatum(request));
		{
			answer.permitted = permission_await(node, slot, request, until_us);
			if (!answer.permitted)
				holder_describe(node, &answer.holder);
		}
		PG_END_ENSURE_ERROR_CLEANUP(request_forget, Int32GetDatum(request));
		if (!answer.permitted)
			request_forget(0, Int32GetDatum(request));
	}
	if (answer.permitted)
	{
		/* capture has read all schema changes that have committed here */
		rp_barrier(node, MAX_WAIT_MS);
		answer.schema_seq = rp_capture_progress(node).schema_seq;
	}
	p2p_writer_init(&w, bytes, sizeof(bytes));
	p2p_put_lock_reply(&w, &answer);
	Assert(!w.overflow);
	appendBinaryStringInfo(reply, (char *) bytes, (int) w.length);
}

/* Wait until this node can give its permission. Return whether the permission was given. */
static bool
permission_await(RpNode *node, int slot, int request, int64 until_us)
{
	bool permitted;

	ConditionVariablePrepareToSleep(&node->schema->changed_cv);
	for (;;)
	{
		permitted = permission_give(node, request);
		if (permitted || rp_monotonic_us() >= until_us || rp_workers_are_stopped(node))
			break;
		rp_blockers_schema_lock_wanted(node, slot);
		(void) rp_sleep_on(&node->schema->changed_cv, until_us, LOOK_MS, RP_WAIT_SCHEMA_LOCK);
	}
	ConditionVariableCancelSleep();
	return permitted;
}

/* Describe the session that keeps this node from giving its permission. */
static void
holder_describe(RpNode *node, P2pLockHolder *out)
{
	RpBlocker holder;
	char *role;

	if (!rp_blockers_schema_lock(node, &holder))
		return;
	role = GetUserNameFromId(holder.role, true);
	out->pid = (uint32) holder.pid;
	out->idle = holder.idle;
	out->since_us = (uint64) Max(GetCurrentTimestamp() - holder.state_since, 0);
	strlcpy(out->role, role ? role : "", sizeof(out->role));
}

/* Give this node's permission to a request if the rules allow it. */
static bool
permission_give(RpNode *node, int request)
{
	bool may;

	Assert(request >= 0 && request < P2P_LOCK_REQUESTS);
	LWLockAcquire(&node->schema->lock, LW_EXCLUSIVE);
	may = p2p_lock_may_permit(&node->schema->group_lock, request);
	if (may)
		p2p_lock_permit(&node->schema->group_lock, request);
	LWLockRelease(&node->schema->lock);
	/* local transactions that come after the request may have waited for this */
	if (may)
		ConditionVariableBroadcast(&node->schema->changed_cv);
	return may;
}

/* Close a request without an answer. Also called after an ERROR, and when the backend exits. */
static void
request_forget(int code, Datum request)
{
	RpNode *node = rp_node_find(MyDatabaseId);

	if (node == NULL)
		return; /* its requests are gone with it */
	LWLockAcquire(&node->schema->lock, LW_EXCLUSIVE);
	p2p_lock_close(&node->schema->group_lock, DatumGetInt32(request));
	LWLockRelease(&node->schema->lock);
	ConditionVariableBroadcast(&node->schema->changed_cv);
}
