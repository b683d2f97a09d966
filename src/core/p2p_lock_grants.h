/*
 * p2p_lock_grants.h
 *	  Advisory locks that hold for the whole group: how a node answers the others.
 */
#ifndef P2P_LOCK_GRANTS_H
#define P2P_LOCK_GRANTS_H

#include "p2p_lock_state.h"

/*
 * Send the grants that have become possible. Call this after a session has released a lock or given
 * up, and after capture has advanced. Returns whether anything waits for capture.
 */
bool p2p_lock_grants_step(P2pLocks *locks, const P2pLockServer *server);
/*
 * Note that the sessions have no lock but those in `held`. Call this about once a second while
 * p2p_lock_is_idle() is false.
 */
void p2p_lock_traces_sweep(P2pLocks *locks, const P2pLockServer *server, const P2pLockKey *held,
						   size_t nheld);
/* Return whether no session wants a lock, or has had one since the last complete sweep. */
bool p2p_lock_is_idle(const P2pLocks *locks);
/*
 * Offer standing grants before this node stops, so that nobody waits for it afterwards. Returns
 * whether a living member still lacks one.
 */
bool p2p_lock_retire(P2pLocks *locks, const P2pLockServer *server);

/* The rest is for p2p_locks.c. */

/* Answer an ASK or a PING, now or in a later step. */
void p2p_lock_question_answer(P2pLocks *locks, const P2pLockServer *server, int member,
							  const P2pLockMessage *question);
/* Return whether a request of this node goes before the wish of a member, and conflicts with it. */
bool p2p_lock_precedes(const P2pLocks *locks, const P2pLockRequest *request, int member,
					   const P2pLockWish *wish);
/* Note that a session has taken a lock. */
void p2p_lock_trace_begin(P2pLocks *locks, const P2pLockKey *key);
void p2p_lock_ask_send(P2pLocks *locks, const P2pLockServer *server, const P2pLockRequest *request,
					   int member);
/* Let requests wait for a member, for dead_after from now on. */
void p2p_lock_member_expect(P2pLockMember *peer, const P2pLockServer *server);

#endif /* P2P_LOCK_GRANTS_H */
