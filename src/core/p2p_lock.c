/*
 * p2p_lock.c
 *	  The schema lock: one node at a time changes the schema, without a coordinator.
 *
 * Of two nodes, at most one has the other's permission. A node loses the other's permission when it
 * gives its own. It gives its own only while it neither holds the lock nor has an earlier request.
 * So two nodes never hold the lock at the same time. Requests are ordered by (stamp, node), so
 * there is always a first request, which gets all permissions.
 *
 * A transaction also waits while an earlier request of another node waits here. Mutual exclusion
 * does not need this rule. But without it, a node with many schema changes could keep the lock
 * forever.
 *
 * A new request gets a greater stamp than all that its node has seen. So a node that has given its
 * permission cannot open a request that comes before the permitted request.
 */
#include "p2p_lock.h"

#include <assert.h>
#include <string.h>

/* How far a stamp can be ahead of the clock of another node: a day, in microseconds. */
#define MAX_AHEAD (INT64_C(86400) * 1000000)

static int request_add(P2pLock *lock, int member, const P2pId *node, P2pStamp stamp);
static bool is_before(const P2pLockRequest *a, const P2pLockRequest *b);

int
p2p_lock_open(P2pLock *lock, const P2pId *me, P2pStamp now)
{
	return request_add(lock, P2P_LOCK_SELF, me, now > lock->seen ? now : lock->seen + 1);
}

int
p2p_lock_hear(P2pLock *lock, int member, const P2pId *node, P2pStamp stamp, P2pStamp now)
{
	int n = 0;

	assert(member != P2P_LOCK_SELF && member < P2P_MAX_MEMBERS);

	/* this node's next stamp would be even greater, and the other nodes would refuse it */
	if (stamp <= 0 || stamp - MAX_AHEAD > now)
		return -1;
	for (int i = 0; i < P2P_LOCK_REQUESTS; i++)
		n += lock->requests[i].stamp != 0 && lock->requests[i].member == member;
	return n < P2P_LOCK_REQUESTS_OF_ONE ? request_add(lock, member, node, stamp) : -1;
}

static int
request_add(P2pLock *lock, int member, const P2pId *node, P2pStamp stamp)
{
	for (int i = 0; i < P2P_LOCK_REQUESTS; i++)
	{
		if (lock->requests[i].stamp != 0)
			continue;
		lock->requests[i] = (P2pLockRequest) {stamp, *node, member, false};
		if (stamp > lock->seen)
			lock->seen = stamp;
		return i;
	}
	return -1;
}

void
p2p_lock_close(P2pLock *lock, int request)
{
	assert(request >= 0 && request < P2P_LOCK_REQUESTS);
	memset(&lock->requests[request], 0, sizeof(P2pLockRequest));
}

/* Return whether a comes before b. */
static bool
is_before(const P2pLockRequest *a, const P2pLockRequest *b)
{
	return a->stamp != b->stamp ? a->stamp < b->stamp : p2p_id_compare(&a->node, &b->node) < 0;
}

bool
p2p_lock_is_first(const P2pLock *lock, int request)
{
	assert(request >= 0 && request < P2P_LOCK_REQUESTS);
	for (int i = 0; i < P2P_LOCK_REQUESTS; i++)
	{
		const P2pLockRequest *other = &lock->requests[i];

		if (other->stamp != 0 && other->member != P2P_LOCK_SELF &&
			is_before(other, &lock->requests[request]))
			return false;
	}
	return true;
}

bool
p2p_lock_may_permit(const P2pLock *lock, int request)
{
	assert(request >= 0 && request < P2P_LOCK_REQUESTS);
	for (int i = 0; i < P2P_LOCK_REQUESTS; i++)
	{
		const P2pLockRequest *own = &lock->requests[i];

		if (own->stamp != 0 && own->member == P2P_LOCK_SELF &&
			(own->entered || is_before(own, &lock->requests[request])))
			return false;
	}
	return true;
}

void
p2p_lock_permit(P2pLock *lock, int request)
{
	assert(request >= 0 && request < P2P_LOCK_REQUESTS);
	lock->permitted[lock->requests[request].member] = false;
	p2p_lock_close(lock, request);
}
