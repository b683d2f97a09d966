/*
 * p2p_locks.h
 *	  Advisory locks that hold for the whole group: how a session gets one.
 *
 * The caller protects a P2pLocks from concurrent use, and does this for a session:
 *
 *	  p2p_lock_enter()
 *	  take the lock on this node, as on one server
 *	  p2p_lock_ask()
 *	  wait until p2p_lock_look() returns GRANTED; call p2p_lock_repeat() each P2P_LOCK_REPEAT_US
 *	  p2p_lock_take(), in the same critical section
 *
 * A session that gives up releases the lock on this node, and calls p2p_lock_leave(). One that
 * releases a lock that it has taken calls nothing: P2pLockServer.is_held() notices that.
 *
 * For the node, the caller passes each message to p2p_locks_hear(), keeps the members current, and
 * calls p2p_locks_step() and the functions of p2p_lock_grants.h. contrib/sim/locks runs this code.
 */
#ifndef P2P_LOCKS_H
#define P2P_LOCKS_H

#include "p2p_lock_state.h"

/* A deadlock with more waits for other nodes is not found. */
#define P2P_LOCK_MAX_PROBE_HOPS 32

/* What a request waits for. If several are true, the first one counts. */
typedef enum P2pLockWait
{
	P2P_WAIT_BUSY,   /* a session of a member has the lock, or goes first */
	P2P_WAIT_ANSWER, /* a member has not answered yet */
	P2P_WAIT_APPLY,  /* transactions of a member are not applied here yet */
	P2P_WAIT_NONE    /* the session can take the lock, or can ask again if it rests */
} P2pLockWait;

/* Make a request known before its session waits for the lock on this node. */
void p2p_lock_enter(P2pLocks *locks, P2pLockRequest *request);
/* Begin to collect grants, or begin again after a rest. */
void p2p_lock_ask(P2pLocks *locks, const P2pLockServer *server, P2pLockRequest *request);
/* Ask again each member whose grant is missing. */
void p2p_lock_repeat(P2pLocks *locks, const P2pLockServer *server, const P2pLockRequest *request);
/* Return what a request waits for, and set *member to one member that is meant. */
P2pLockWait p2p_lock_look(P2pLocks *locks, const P2pLockServer *server,
						  const P2pLockRequest *request, int *member);
/* Return whether a member has had the lock after its transaction seqs[member]. */
bool p2p_lock_was_held_after(const P2pLocks *locks, const P2pLockRequest *request,
							 const uint64_t *seqs);
/* Stop holding up other nodes, because the wait for apply makes no progress. */
void p2p_lock_rest(P2pLockRequest *request);
/* End a request with the lock, or without it. */
void p2p_lock_take(P2pLocks *locks, P2pLockRequest *request);
void p2p_lock_leave(P2pLocks *locks, P2pLockRequest *request);

/*
 * A member has sent a search for a deadlock, with its wish. That goes on to the holders here.
 * Return whether it also goes on to the session of a request.
 */
bool p2p_lock_probe_reaches(const P2pLocks *locks, const P2pLockRequest *request, int member,
							const P2pLockWish *wish);
/*
 * A search for a deadlock has reached the session of a request. Mark the request if the search has
 * begun there. Otherwise send the search on to the members for which the request waits. Returns
 * whether the caller must also follow its wait for apply.
 */
bool p2p_lock_probe(P2pLocks *locks, const P2pLockServer *server, P2pLockRequest *request,
					const P2pLockProbe *probe);

/* Tell the rules what is known about a member. */
void p2p_locks_member_set(P2pLocks *locks, const P2pLockServer *server, int member,
						  P2pLockMemberFacts facts);
/* Take in a message of a present member. The caller acts on HOLD, CLASH and PROBE itself. */
void p2p_locks_hear(P2pLocks *locks, const P2pLockServer *server, int member,
					const P2pLockMessage *message);
/*
 * Look for members that are silent, or are back. Returns whether the next call is due after
 * P2P_LOCK_REPEAT_US.
 */
bool p2p_locks_step(P2pLocks *locks, const P2pLockServer *server);

#endif /* P2P_LOCKS_H */
