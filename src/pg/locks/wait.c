/*
 * wait.c
 *	  A session waits until the other members have granted an advisory lock.
 *
 * It waits for their grants, and then for apply, which brings the commits of the former holders.
 * pg_stat_activity shows both as the server shows a wait for an advisory lock.
 *
 * While apply makes no progress, the session rests: other nodes get the lock, and it asks again
 * afterwards. Otherwise a paused or blocked node would keep a lock from the whole group.
 *
 * A try waits for answers and for apply, but only for TRY_US. A job queue tries a lock for each
 * row. So a try fails at once if it would wait for something that has not come in that time.
 *
 * SELECT id FROM job WHERE NOT done AND pg_try_advisory_xact_lock(id) has its snapshot already. If
 * another node has just finished job 7, the query still sees that job as open. So a try for a row
 * also fails if the former holder is newer than the snapshot. For that query, it still has the
 * lock.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/proc.h"
#include "utils/wait_event.h"

#include "locks/deadlock.h"
#include "locks/holders.h"
#include "locks/rules.h"
#include "locks/wait.h"
#include "node/progress/progress.h"
#include "server/query_snapshot.h"
#include "support/monotonic.h"
#include "support/wait.h"

/* Enough for a round trip by satellite and the repetition of a lost message. */
#define TRY_US (3 * USECS_PER_SEC / 2)
/* Apply makes no progress if it has applied nothing of a member for so long. */
#define STALL_US USECS_PER_SEC

/* One call of rp_lock_grants_await(). */
typedef struct Wait
{
	RpNode *node;
	RpLockSession *session;
	const RpLockCall *call;
	int64 deadline_us;

	P2pLockWait reason; /* at the last look */
	int slot;           /* the member that is meant */
	bool is_in_vain;    /* that member or apply has made no progress for long */
	int64 repeat_us;    /* when these two are due */
	int64 search_us;
	uint32 nsearches;
	bool has_released_snapshot;
} Wait;

/* Where apply was when this session last waited for it, and since when it has been there. */
static struct
{
	int slot;
	uint64 seq;
	int64 since_us;
} apply_seen;

static bool request_advance(Wait *wait);
static void wait_check(Wait *wait);
static void wait_sleep(Wait *wait);

int64
rp_lock_wait_deadline(bool is_try)
{
	if (!is_try && LockTimeout == 0)
		return RP_NO_DEADLINE;
	return rp_monotonic_us() + (is_try ? TRY_US : LockTimeout * INT64CONST(1000));
}

void
rp_lock_timeout_raise(const char *detail)
{
	ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
			errmsg("canceling statement due to lock timeout"), errdetail_internal("%s", detail),
			errhint("Try again, or raise lock_timeout. replp2p.health() shows if a node is away or "
					"behind."));
}

bool
rp_lock_grants_await(RpNode *node, RpLockSession *session, const RpLockCall *call,
					 int64 deadline_us)
{
	Wait wait = {.node = node, .session = session, .call = call, .deadline_us = deadline_us};
	bool has_lock;

	/* before the first look, because nothing may fail once the request has ended */
	CHECK_FOR_INTERRUPTS();
	while (!(has_lock = request_advance(&wait)))
	{
		if (session->request.is_try &&
			(wait.reason == P2P_WAIT_BUSY || wait.is_in_vain || rp_monotonic_us() >= deadline_us))
			break;
		wait_check(&wait);
		wait_sleep(&wait);
	}
	if (wait.has_released_snapshot)
		rp_query_snapshot_renew();
	return has_lock;
}

static bool
apply_has_stalled(RpNode *node, int slot, int64 now_us)
{
	uint64 seq = rp_origin_progress(node, slot).applied_seq;

	if (apply_seen.slot != slot || apply_seen.seq != seq)
	{
		apply_seen.slot = slot;
		apply_seen.seq = seq;
		apply_seen.since_us = now_us;
	}
	return now_us - apply_seen.since_us >= STALL_US;
}

/* Ask, rest, or take the lock, whichever is due. Return whether the session has the lock. */
static bool
request_advance(Wait *wait)
{
	P2pLocks *rules = &wait->node->locks->rules;
	P2pLockRequest *request = &wait->session->request;
	P2pLockServer server = rp_lock_rules_begin(wait->node);
	bool repeats = request->phase == P2P_LOCK_ASKING && server.now_us >= wait->repeat_us;

	if (request->phase == P2P_LOCK_QUEUED ||
		(request->phase == P2P_LOCK_RESTING &&
		 p2p_lock_look(rules, &server, request, &wait->slot) == P2P_WAIT_NONE))
		p2p_lock_ask(rules, &server, request);
	else if (repeats)
		p2p_lock_repeat(rules, &server, request);
	if (server.now_us >= wait->repeat_us)
		wait->repeat_us = server.now_us + P2P_LOCK_REPEAT_US;
	wait->reason = p2p_lock_look(rules, &server, request, &wait->slot);
	if (wait->call->seen_seqs != NULL &&
		p2p_lock_was_held_after(rules, request, wait->call->seen_seqs))
		wait->reason = P2P_WAIT_BUSY;
	wait->is_in_vain = wait->reason == P2P_WAIT_APPLY
						   ? apply_has_stalled(wait->node, wait->slot, server.now_us)
						   : wait->reason == P2P_WAIT_ANSWER &&
								 rules->members[wait->slot].unanswered_us != 0 &&
								 server.now_us - rules->members[wait->slot].unanswered_us >= TRY_US;
	if (wait->reason == P2P_WAIT_APPLY && wait->is_in_vain && request->phase == P2P_LOCK_ASKING)
		p2p_lock_rest(request);
	if (wait->reason == P2P_WAIT_NONE && request->phase == P2P_LOCK_ASKING)
	{
		p2p_lock_take(rules, request);
		wait->session->has_request = false;
	}
	rp_lock_rules_end(wait->node);
	if (repeats)
		rp_locks_wake(wait->node);
	return !wait->session->has_request;
}

static char *
reason_text(const Wait *wait)
{
	const char *key = rp_advisory_key_text(&wait->session->request.wish.key);
	const char *name = rp_member_name(wait->node, wait->slot);

	switch (wait->reason)
	{
		case P2P_WAIT_BUSY:
			return psprintf("A session of node \"%s\" has advisory lock (%s), or waits for it.",
							name, key);
		case P2P_WAIT_APPLY:
			return psprintf("Advisory lock (%s) needs transactions of node \"%s\" that are not "
							"applied here yet.",
							key, name);
		case P2P_WAIT_ANSWER:
		case P2P_WAIT_NONE:
			break;
	}
	return psprintf("Node \"%s\" has not said whether it has advisory lock (%s).", name, key);
}

/* Raise the ERROR that ends a wait, if there is one. */
static void
wait_check(Wait *wait)
{
	int64 now_us = rp_monotonic_us();

	if (wait->session->request.is_try)
		return;
	if (wait->search_us != 0 && now_us >= wait->search_us)
		rp_deadlock_search(wait->node, wait->session, ++wait->nsearches);
	if (now_us >= wait->search_us)
		wait->search_us = now_us + Max(DeadlockTimeout * INT64CONST(1000), P2P_LOCK_REPEAT_US);
	if (((volatile P2pLockRequest *) &wait->session->request)->is_deadlocked)
		ereport(ERROR, errcode(ERRCODE_T_R_DEADLOCK_DETECTED), errmsg("deadlock detected"),
				errdetail("%s That in turn waits for a lock of this session.", reason_text(wait)),
				errhint("Run the transaction again. Take advisory locks in one order, and before "
						"the rows and tables that they guard."));
	if (now_us >= wait->deadline_us)
		rp_lock_timeout_raise(reason_text(wait));
}

static void
wait_sleep(Wait *wait)
{
	RpNode *node = wait->node;
	int64 left_us = Min(wait->repeat_us, wait->deadline_us) - rp_monotonic_us();

	/* apply may wait for an index, and the process that builds it waits for all older snapshots */
	if (wait->nsearches > 0 && !wait->has_released_snapshot && !IsInParallelMode())
		wait->has_released_snapshot = rp_query_snapshot_release(wait->call->fcinfo);
	if (wait->reason == P2P_WAIT_APPLY)
		ConditionVariablePrepareToSleep(&node->progress->applied_cv);
	/* a grant sets the latch, for which the sleep on a condition variable would not end */
	if (wait->reason != P2P_WAIT_APPLY ||
		rp_origin_progress(node, wait->slot).applied_seq == apply_seen.seq)
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
						 Max(rp_timeout_ms(left_us), 0), PG_WAIT_LOCK | LOCKTAG_ADVISORY);
	ResetLatch(MyLatch);
	ConditionVariableCancelSleep();
	CHECK_FOR_INTERRUPTS();
}
