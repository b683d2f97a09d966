/*
 * lock_state.h
 *	  This node's part in the advisory locks of its group (locks/).
 */
#ifndef RP_NODE_SUBJECTS_LOCK_STATE_H
#define RP_NODE_SUBJECTS_LOCK_STATE_H

#include "postgres.h"

#include "node/shmem.h"
#include "p2p_lock_state.h"

/* A further message is lost, and its sender repeats it. */
#define RP_MAX_LOCK_POSTS 1024
/* health() names so many locks that have two holders. */
#define RP_MAX_CLASHES 8
/* A search for a deadlock that has been forgotten is followed twice, which does no harm. */
#define RP_MAX_FOLLOWED_PROBES 256

/* The advisory locks of one process. Lock: RpLocks.lock of its node. */
typedef struct RpLockSession
{
	P2pLockRequest request; /* first, so that a request leads to its session */
	bool has_request;
	pid_t pid; /* these two are valid while it has a request */
	Latch *latch;
	volatile pid_t local_pid; /* that of the process, if all its locks stay on this node; no lock */
} RpLockSession;

/* A lock message that waits to be sent. */
typedef struct RpLockPost
{
	P2pLockEnvelope envelope;
	int to;        /* the slot of envelope.to */
	int came_from; /* the slot of the member that has passed it to this node, or RP_SELF */
	int64 posted_us;
} RpLockPost;

/* A lock that both a session here and one of another member have. */
typedef struct RpClash
{
	P2pLockWish wish; /* of the session here */
	int slot;         /* RP_SELF = this entry is free */
	pid_t pid;
	pid_t other_pid;
	int64 first_us; /* when the member has first and last said so */
	int64 last_us;
} RpClash;

/*
 * Writers: sessions, gossip, and the backends that serve peers. Take the lock before that of
 * RpContacts, and before those of the server's lock table.
 */
typedef struct RpLocks
{
	LWLock lock;
	P2pOrigin origins[RP_MAX_MEMBERS]; /* by slot; zeros unless the member is present */
	volatile bool is_running;          /* `rules` is valid; also read without the lock */
	P2pLocks rules;
	int nposts;
	RpLockPost posts[RP_MAX_LOCK_POSTS];
	RpClash clashes[RP_MAX_CLASHES];
	uint32 nfollowed;
	uint64 followed[RP_MAX_FOLLOWED_PROBES];

	pg_atomic_uint32 has_news; /* 1 = gossip must take a step */
	volatile bool has_retired; /* no member will wait for this node after its shutdown */
} RpLocks;

#endif /* RP_NODE_SUBJECTS_LOCK_STATE_H */
