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

/* Limit of the requests that are open at one node, whether its own or from other nodes. */
#ifndef P2P_LOCK_REQUESTS
#define P2P_LOCK_REQUESTS 64
#endif
/* Limit of the open requests of another node. */
#define P2P_LOCK_REQUESTS_OF_ONE 8

/*
 * The number of this node among the members. The caller chooses the numbers of the other members.
 */
#define P2P_LOCK_SELF 0

typedef struct P2pLockRequest
{
	P2pStamp stamp; /* 0: this entry is free */
	P2pId node;
	int member;   /* number of the requesting member */
	bool entered; /* its transaction holds the lock; only for P2P_LOCK_SELF */
} P2pLockRequest;

/* All zeros is the state after a start. */
typedef struct P2pLock
{
	P2pStamp seen;                   /* greatest stamp of any request */
	bool permitted[P2P_MAX_MEMBERS]; /* this node has the permission of that member */
	P2pLockRequest requests[P2P_LOCK_REQUESTS];
} P2pLock;

/* Open a request of this node. Returns its number, or -1 if too many are open. */
int p2p_lock_open(P2pLock *lock, const P2pId *me, P2pStamp now);
/*
 * Another node asks for this node's permission. Returns the number of the request, or -1 if too
 * many requests are open, or if the stamp is far ahead of this node's clock.
 */
int p2p_lock_hear(P2pLock *lock, int member, const P2pId *node, P2pStamp stamp, P2pStamp now);
/* Close a request: its transaction has ended, or its node does not wait any more. */
void p2p_lock_close(P2pLock *lock, int request);

/* Return whether no request of another node comes before the given request of this node. */
bool p2p_lock_is_first(const P2pLock *lock, int request);
/* Return whether this node can give its permission to the request of another node. */
bool p2p_lock_may_permit(const P2pLock *lock, int request);
/* Give this node's permission to the request of another node, and close the request. */
void p2p_lock_permit(P2pLock *lock, int request);

#endif /* P2P_LOCK_H */
