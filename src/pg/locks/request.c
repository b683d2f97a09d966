/*
 * request.c
 *	  A session takes or releases an advisory lock.
 *
 * It first takes the lock of its own server. So the sessions of one node queue as on one server,
 * and only the first of them waits for the other members (wait.c).
 *
 * Our own workers keep their locks on the node: each node runs the triggers and index expressions
 * of a row again, and apply must not wait for a session that waits for apply.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "utils/resowner.h"

#include "locks/holders.h"
#include "locks/request.h"
#include "locks/rules.h"
#include "locks/wait.h"
#include "node/progress/contacts.h"
#include "node/progress/status_wait.h"
#include "node/workers/worker.h"
#include "server/callbacks.h"
#include "server/compat_locks.h"
#include "server/processes.h"
#include "support/monotonic.h"
#include "support/wait.h"

/* How often a session looks whether its node has learned the versions of the members. */
#define LOOK_FOR_SCOPE_MS 20

/* A call that has entered a request. */
typedef struct Entered
{
	RpNode *node;
	const RpLockCall *call;
	bool has_server_lock;
} Entered;

/* Since this session last had no advisory lock, it has taken one in these ways. */
static bool has_taken_locally = false;
static bool has_taken_for_group = false;

static bool group_take(RpNode *node, const RpLockCall *call, int64 deadline_us);
static void releases_watch(void);

static RpLockSession *
own_session(void)
{
	Assert(rp_process_number() < MaxBackends);
	return &rp_shared->lock_sessions[rp_process_number()];
}

static bool
keeps_locks_local(void)
{
	return rp_advisory_locks == RP_ADVISORY_LOCAL || rp_in_worker;
}

/* The lock table does not say how a lock was taken. So if a session has both kinds, all count. */
static void
kind_note(bool is_local)
{
	if ((is_local ? has_taken_for_group : has_taken_locally) && !rp_holds_advisory_lock())
		has_taken_for_group = has_taken_locally = false;
	has_taken_locally |= is_local;
	has_taken_for_group |= !is_local;
	own_session()->local_pid = has_taken_for_group ? 0 : MyProcPid;
}

static bool
server_lock_take(const RpLockCall *call)
{
	LOCKTAG tag = rp_advisory_tag(&call->wish.key);

	return LockAcquire(&tag, rp_advisory_mode(&call->wish), call->is_for_session, call->is_try) !=
		   LOCKACQUIRE_NOT_AVAIL;
}

static bool
is_held_by_me(const P2pLockKey *key, LOCKMODE mode)
{
	LOCKTAG tag = rp_advisory_tag(key);

	return rp_lock_is_held(&tag, mode);
}

/* Return whether the members have granted this session as much already. */
static bool
is_granted_already(const P2pLockWish *wish)
{
	return !has_taken_locally && (is_held_by_me(&wish->key, ExclusiveLock) ||
								  is_held_by_me(&wish->key, rp_advisory_mode(wish)));
}

/* Clients can connect before the workers have loaded the node. That may also fail for ever. */
static RpLockScope
scope_find(RpNode **node)
{
	*node = rp_node_current();
	if (RecoveryInProgress() || (*node == NULL && rp_shared->nodes_known))
		return RP_SCOPE_NODE;
	if (rp_node_is_starting(*node))
		return TimestampDifferenceExceeds(MyStartTimestamp, GetCurrentTimestamp(),
										  rp_dead_after_s * 1000)
				   ? RP_SCOPE_NODE
				   : RP_SCOPE_UNKNOWN;
	return *node != NULL ? rp_lock_scope(*node) : RP_SCOPE_NODE;
}

bool
rp_advisory_needs_group(void)
{
	RpNode *node;

	return rp_shared != NULL && !keeps_locks_local() && scope_find(&node) == RP_SCOPE_GROUP &&
		   ((volatile RpLocks *) node->locks)->rules.nmembers > 0;
}

bool
rp_advisory_take(const RpLockCall *call)
{
	int64 deadline_us;
	RpLockScope scope;
	RpNode *node;

	if (rp_shared == NULL)
		return server_lock_take(call);
	kind_note(keeps_locks_local());
	if (keeps_locks_local() || is_granted_already(&call->wish))
		return server_lock_take(call);
	deadline_us = rp_lock_wait_deadline(call->is_try);
	while ((scope = scope_find(&node)) == RP_SCOPE_UNKNOWN)
	{
		if (rp_monotonic_us() < deadline_us)
			rp_pause(LOOK_FOR_SCOPE_MS, RP_WAIT_NODE_STATUS);
		else if (call->is_try)
			return false;
		else
			rp_lock_timeout_raise("This node has just started, and does not know its members yet.");
	}
	return scope == RP_SCOPE_GROUP ? group_take(node, call, deadline_us) : server_lock_take(call);
}

static void
request_enter(RpNode *node, const RpLockCall *call)
{
	RpLockSession *session = own_session();
	P2pLockRequest *request = &session->request;
	P2pStamp now = GetCurrentTimestamp() + rp_group_offset_us(node);
	/* as on one server, a holder goes before the sessions that wait for it */
	bool is_holder =
		is_held_by_me(&call->wish.key, ShareLock) || is_held_by_me(&call->wish.key, ExclusiveLock);

	(void) rp_lock_rules_begin(node);
	Assert(!session->has_request);
	session->has_request = true;
	session->pid = MyProcPid;
	session->latch = MyLatch;
	request->wish = call->wish;
	request->wish.since = is_holder ? 0 : now;
	request->is_try = call->is_try;
	request->began = now;
	p2p_lock_enter(&node->locks->rules, request);
	rp_lock_rules_end(node);
}

/* Also the callback for an ERROR or the exit of the process. */
static void
request_give_up(int code, Datum arg)
{
	const Entered *entered = (const Entered *) DatumGetPointer(arg);
	const RpLockCall *call = entered->call;
	LOCKTAG tag = rp_advisory_tag(&call->wish.key);
	bool is_owed;

	/* first, because without the request this would be the lock of a holder */
	if (entered->has_server_lock && code == 0)
		(void) LockRelease(&tag, rp_advisory_mode(&call->wish), call->is_for_session);
	if (!LWLockHeldByMe(&entered->node->locks->lock))
		(void) rp_lock_rules_begin(entered->node);
	p2p_lock_leave(&entered->node->locks->rules, &own_session()->request);
	own_session()->has_request = false;
	is_owed = entered->node->locks->rules.nowed > 0;
	rp_lock_rules_end(entered->node);
	if (is_owed)
		rp_locks_wake(entered->node);
}

static bool
group_take(RpNode *node, const RpLockCall *call, int64 deadline_us)
{
	static Entered entered; /* it is changed between setjmp() and longjmp() */
	volatile bool has_lock = false;

	entered = (Entered) {node, call, false};
	releases_watch();
	request_enter(node, call);
	PG_ENSURE_ERROR_CLEANUP(request_give_up, PointerGetDatum(&entered));
	{
		entered.has_server_lock = server_lock_take(call);
		has_lock =
			entered.has_server_lock && rp_lock_grants_await(node, own_session(), call, deadline_us);
	}
	PG_END_ENSURE_ERROR_CLEANUP(request_give_up, PointerGetDatum(&entered));
	if (!has_lock)
		request_give_up(0, PointerGetDatum(&entered));
	Assert(!own_session()->has_request);
	return has_lock;
}

/* Locks may have been released. Without this call, the next repetition of an ASK notices that. */
static void
release_report(void)
{
	RpNode *node = has_taken_for_group ? rp_node_current() : NULL;

	if (node != NULL && ((volatile RpLocks *) node->locks)->rules.nowed > 0)
		rp_locks_wake(node);
}

bool
rp_advisory_release(const P2pLockWish *wish)
{
	LOCKTAG tag = rp_advisory_tag(&wish->key);
	bool had_lock = LockRelease(&tag, rp_advisory_mode(wish), true);

	release_report();
	return had_lock;
}

/* A transaction callback would run before the locks are released. */
static void
resources_released(ResourceReleasePhase phase, bool is_commit, bool is_top_level, void *arg)
{
	if (phase == RESOURCE_RELEASE_AFTER_LOCKS && (is_top_level || !is_commit))
		release_report();
}

static void
session_exited(int code, Datum arg)
{
	release_report();
}

static void
releases_watch(void)
{
	static bool is_watching = false;

	if (is_watching)
		return;
	RegisterResourceReleaseCallback(resources_released, NULL);
	rp_on_exit(session_exited, (Datum) 0);
	is_watching = true;
}
