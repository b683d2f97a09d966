/*
 * rules.c
 *	  Runs the rules of core/p2p_locks.c for this node.
 *
 * The rules are in shared memory, and whichever process has an event calls them. So a session needs
 * no worker for a lock that standing grants cover, and the backend that receives an ASK answers it.
 *
 * They run while the node is an active member of a group without a leader. Whenever they begin to
 * run, they begin as after a restart, because sessions have taken locks without them until then.
 */
#include "postgres.h"

#include "locks/holders.h"
#include "locks/rules.h"
#include "node/progress/contacts.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "node/status/faults.h"
#include "node/status/protocol.h"
#include "node/workers/worker.h"
#include "support/monotonic.h"
#include "support/random.h"
#include "wal/barrier.h"

static int nposts_before; /* at rp_lock_rules_begin() */

static RpLockScope scope_find(RpNode *node);
static void rules_start(RpNode *node);
static void members_follow(RpNode *node);

RpLockScope
rp_lock_scope(RpNode *node)
{
	RpLockScope scope = scope_find(node);

	if (scope == RP_SCOPE_GROUP && !node->locks->is_running)
		rules_start(node);
	if (scope == RP_SCOPE_NODE && node->locks->is_running)
		node->locks->is_running = false;
	return scope;
}

/* Return whether a member has said that it is not updated, or has had the time to say that it is.
 */
static bool
is_known_to_be_old(RpNode *node)
{
	bool is_old;

	LWLockAcquire(&node->lock, LW_SHARED);
	is_old = TimestampDifferenceExceeds(node->status_since, GetCurrentTimestamp(),
										rp_dead_after_s * 1000);
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		uint8 reads = node->contacts->members[slot].reads;

		is_old |= node->members[slot].status == RP_MEMBER_ADMITTED && reads != 0 &&
				  reads < P2P_PROTOCOL_LOCKS;
	}
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);
	return is_old;
}

/* A node with a fault cannot send its commits, and refuses writes. */
static RpLockScope
scope_find(RpNode *node)
{
	RpNodeStatus status = ((volatile RpNode *) node)->status;

	if ((status != RP_NODE_ACTIVE && status != RP_NODE_LEAVING) || rp_election_runs(node) ||
		rp_node_faults(node) != 0)
		return RP_SCOPE_NODE;
	if (node->locks->is_running || rp_protocol_group(node) >= P2P_PROTOCOL_LOCKS)
		return RP_SCOPE_GROUP;
	return is_known_to_be_old(node) ? RP_SCOPE_NODE : RP_SCOPE_UNKNOWN;
}

static void
rules_start(RpNode *node)
{
	RpLocks *locks = node->locks;
	XLogRecPtr start_lsn = rp_barrier_insert();
	uint64 ticket;

	rp_commit_publish(node, start_lsn);
	rp_random(&ticket, sizeof(ticket));
	LWLockAcquire(&node->lock, LW_SHARED);
	(void) rp_lock_rules_begin(node);
	if (!locks->is_running)
	{
		P2pLockRequest *requests = locks->rules.requests;

		memset(&locks->rules, 0, sizeof(locks->rules));
		locks->rules.ticket = ticket >> 1;
		locks->rules.requests = requests;
		members_follow(node);
		locks->is_running = true;
	}
	rp_lock_rules_end(node);
	LWLockRelease(&node->lock);
	rp_locks_wake(node);
}

static bool
is_held(void *node, const P2pLockWish *wish)
{
	RpHolder holder;

	return rp_holder_find(wish, &holder);
}

/* Capture publishes a transaction before its position, so the seq is read last. */
static P2pLockCommits
commits_read(void *context)
{
	RpNode *node = context;
	P2pLockCommits commits = {.committed = pg_atomic_read_u64(&node->progress->commit_lsn)};

	commits.captured = rp_captured_lsn(node);
	commits.seq = rp_origin_progress(node, RP_SELF).applied_seq;
	return commits;
}

static P2pLockProgress
progress_read(void *node, int slot)
{
	RpOriginProgress progress = rp_origin_progress(node, slot);

	return (P2pLockProgress) {progress.written_seq, progress.applied_seq};
}

static void
message_send(void *node, int slot, const P2pLockMessage *message)
{
	RpLocks *locks = ((RpNode *) node)->locks;

	rp_lock_post(locks,
				 &(P2pLockEnvelope) {locks->origins[RP_SELF], locks->origins[slot], 0, *message},
				 slot, RP_SELF);
}

static void
session_wake(void *node, P2pLockRequest *request)
{
	SetLatch(((RpLockSession *) request)->latch);
}

static P2pLockServer
server_make(RpNode *node)
{
	return (P2pLockServer) {.context = node,
							.now_us = rp_monotonic_us(),
							.dead_after_us = rp_dead_after_s * USECS_PER_SEC,
							.is_held = is_held,
							.commits = commits_read,
							.progress = progress_read,
							.send = message_send,
							.wake = session_wake};
}

P2pLockServer
rp_lock_rules_begin(RpNode *node)
{
	LWLockAcquire(&node->locks->lock, LW_EXCLUSIVE);
	nposts_before = node->locks->nposts;
	return server_make(node);
}

void
rp_lock_rules_end(RpNode *node)
{
	bool has_posted = node->locks->nposts > nposts_before;

	LWLockRelease(&node->locks->lock);
	if (has_posted && !rp_worker_is(RP_WORKER_GOSSIP))
		rp_worker_wake(node, RP_WORKER_GOSSIP);
}

void
rp_lock_post(RpLocks *locks, const P2pLockEnvelope *envelope, int to, int came_from)
{
	Assert(LWLockHeldByMeInMode(&locks->lock, LW_EXCLUSIVE) && to > RP_SELF);
	if (locks->nposts < RP_MAX_LOCK_POSTS)
		locks->posts[locks->nposts++] = (RpLockPost) {*envelope, to, came_from, rp_monotonic_us()};
}

void
rp_locks_wake(RpNode *node)
{
	(void) pg_atomic_exchange_u32(&node->locks->has_news, 1);
	rp_worker_wake(node, RP_WORKER_GOSSIP);
}

/* The caller holds RpNode.lock and RpLocks.lock. */
static void
members_follow(RpNode *node)
{
	RpLocks *locks = node->locks;
	P2pLockServer server = server_make(node);
	const P2pOrigin *self = &node->members[RP_SELF].origin;

	locks->origins[RP_SELF] = *self;
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < Max(node->nmembers, locks->rules.nmembers); slot++)
	{
		const RpMember *member = &node->members[slot];
		const RpContact *contact = &node->contacts->members[slot];
		P2pLockMemberFacts facts = {.is_present = member->status == RP_MEMBER_ADMITTED,
									.is_joining = contact->heard_us != 0
													  ? contact->heard_phase == P2P_PHASE_JOINING
													  : member->newcomer,
									.is_alive =
										node->contacts->swim.members[slot].state == P2P_SWIM_ALIVE,
									.goes_first = p2p_origin_compare(&member->origin, self) < 0};

		locks->origins[slot] = facts.is_present ? member->origin : (P2pOrigin) {0};
		p2p_locks_member_set(&locks->rules, &server, slot, facts);
	}
	LWLockRelease(&node->contacts->lock);
}

void
rp_lock_members_follow(RpNode *node)
{
	LWLockAcquire(&node->lock, LW_SHARED);
	(void) rp_lock_rules_begin(node);
	members_follow(node);
	rp_lock_rules_end(node);
	LWLockRelease(&node->lock);
}

int
rp_lock_member_find(const RpLocks *locks, const P2pOrigin *origin)
{
	for (int slot = RP_SELF; slot < Max(locks->rules.nmembers, 1); slot++)
	{
		if ((slot == RP_SELF || locks->rules.members[slot].facts.is_present) &&
			p2p_origin_equal(&locks->origins[slot], origin))
			return slot;
	}
	return -1;
}
