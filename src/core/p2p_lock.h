/*
 * p2p_lock.h
 *	  The schema lock: one node at a time changes the schema, without a coordinator.
 *
 * A transaction that changes the schema opens a request, and needs the permission of every other
 * node. A node gives its permission as soon as it has no earlier request of its own. The algorithm
 * is that of Ricart and Agrawala (An Optimal Algorithm for Mutual Exclusion in Computer Networks,
 * CACM 24:1, 1981). A node keeps a permission until the node that gave it asks for permission in
 * turn (Carvalho and Roucairol, On Mutual Exclusion in Computer Networks, CACM 26:2, 1983). So when
 * only one node changes the schema, it asks once.
 *
 * The caller protects a P2pLock from concurrent use. contrib/sim/lock tries all orders of events.
 */
#ifndef P2P_LOCK_H
#define P2P_LOCK_H

#include "p2p_types.h"

/*
 * Maximum number of open requests for the schema lock at one node, its own and those of other nodes
 * together.
 */
#ifndef P2P_LOCK_REQUESTS
#define P2P_LOCK_REQUESTS 64
#endif

/* Maximum number of open requests that this node accepts from any one other node. */
#define P2P_LOCK_REQUESTS_OF_ONE 8

/*
 * The member number that stands for this node in a P2pLock. The caller chooses the numbers of the
 * other members.
 */
#define P2P_LOCK_SELF 0

/* An open request for the schema lock. Requests are ordered by (stamp, node). */
typedef struct P2pLockRequest
{
	P2pStamp stamp; /* 0: this entry is free */
	P2pId node;
	int member;   /* number of the requesting member */
	bool entered; /* its transaction holds the lock; only for P2P_LOCK_SELF */
} P2pLockRequest;

/*
 * One node's state of the schema lock, which lets one node at a time change the schema. It is all
 * zeros after a start. The caller protects it from concurrent use.
 */
typedef struct P2pLock
{
	P2pStamp seen; /* greatest stamp of any request */
	/* by member number: has that member given this node its permission? */
	bool permitted[P2P_MAX_MEMBERS];
	P2pLockRequest requests[P2P_LOCK_REQUESTS];
} P2pLock;

/*
 * Open a request of this node for the schema lock. me is the id of this node. Returns the request's
 * index in lock->requests, or -1 if too many requests are open.
 */
int p2p_lock_open(P2pLock *lock, const P2pId *me, P2pStamp now);

/*
 * Record that another node asks for this node's permission to take the schema lock. member and node
 * are the number and the id of the asking node. Returns the request's index in lock->requests.
 * Returns -1 if too many requests are open, or if stamp is far ahead of `now`.
 */
int p2p_lock_hear(P2pLock *lock, int member, const P2pId *node, P2pStamp stamp, P2pStamp now);

/*
 * Remove a request for the schema lock. Call this when the requesting transaction has ended, or
 * when the requesting node no longer waits.
 */
void p2p_lock_close(P2pLock *lock, int request);

/*
 * Return whether this node's own request `request` is earlier than all open requests of other
 * nodes.
 */
bool p2p_lock_is_first(const P2pLock *lock, int request);

/*
 * Return whether this node can give its permission to `request`, which is from another node. It can
 * unless a local transaction holds the schema lock or has an earlier request.
 */
bool p2p_lock_may_permit(const P2pLock *lock, int request);

/*
 * Give this node's permission to `request`, which is from another node, and close the request. This
 * node thereby loses the other node's permission.
 */
void p2p_lock_permit(P2pLock *lock, int request);

#endif /* P2P_LOCK_H */
