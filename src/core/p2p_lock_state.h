/*
 * p2p_lock_state.h
 *	  One node's part in the advisory locks of its group. p2p_locks.c has the rules.
 *
 * Members have numbers below P2P_MAX_MEMBERS, which each node chooses for itself. Times that end in
 * _us are those of one monotonic clock, and are above 0. Nothing here survives a restart.
 */
#ifndef P2P_LOCK_STATE_H
#define P2P_LOCK_STATE_H

#include "p2p_lock_message.h"

/* The keys are divided into so many buckets. A model has fewer. */
#ifndef P2P_LOCK_BUCKETS
#define P2P_LOCK_BUCKETS 4096
#endif
/* So many ASKs can wait for a GRANT. A further one is considered each time that it is repeated. */
#ifndef P2P_LOCK_MAX_OWED
#define P2P_LOCK_MAX_OWED 256
#endif
/* An ASK, PING or RETIRE without a final answer is repeated at this interval. */
#define P2P_LOCK_REPEAT_US 250000

/* What a request has got from one member. */
typedef enum P2pLockAnswerState
{
	P2P_ANSWER_MISSING = 0,
	P2P_ANSWER_BUSY,
	P2P_ANSWER_GRANTED
} P2pLockAnswerState;

typedef struct P2pLockAnswer
{
	P2pLockAnswerState state;
	bool was_held;   /* there, not long before `seq`. Otherwise that is only possible */
	uint64_t ticket; /* an answer with a lower ticket does not count */
	uint64_t seq;    /* of the grant */
} P2pLockAnswer;

typedef enum P2pLockPhase
{
	P2P_LOCK_QUEUED = 0, /* the session waits for other sessions of its node */
	P2P_LOCK_ASKING,     /* it has the lock on its node, and collects grants */
	P2P_LOCK_RESTING     /* it lets other nodes go first, until this node has caught up */
} P2pLockPhase;

/* A session's wish for a lock, until the session has the lock or gives up. */
typedef struct P2pLockRequest
{
	/* The caller sets these. */
	P2pLockWish wish;
	bool is_try;
	P2pStamp began;

	struct P2pLockRequest *next;
	uint64_t id; /* unique in the group, with high probability */
	P2pLockPhase phase;
	bool is_deadlocked;
	P2pLockAnswer answers[P2P_MAX_MEMBERS];
} P2pLockRequest;

/* What the caller knows about a member. */
typedef struct P2pLockMemberFacts
{
	bool is_present; /* it is admitted, and is not this node */
	bool is_joining; /* as far as is known, so it has no locks */
	bool is_alive;   /* the failure detector says so */
	bool goes_first; /* if two wishes have the same age. The member must have the opposite value */
} P2pLockMemberFacts;

typedef struct P2pLockMember
{
	P2pLockMemberFacts facts;
	bool has_asked;        /* at any time, so it is not joining any more */
	int64_t unanswered_us; /* since when it has not answered; 0 = it does */
	int64_t pinged_us;
	bool is_silent;      /* for dead_after, so no request waits for it */
	uint64_t silent_seq; /* how many of its transactions were stored here when it became so */
	bool was_left_out;   /* a session has got a lock while it was silent. The caller clears this */

	uint64_t asked_ticket; /* an answer with a lower ticket may be older than its last request */
	bool has_standing;     /* this node has its standing grant */
	uint64_t standing_seq;
	bool got_standing;  /* it was sent ours, and has not been asked since */
	int64_t offered_us; /* when it was last sent RETIRE */
} P2pLockMember;

typedef enum P2pLockTraceState
{
	P2P_TRACE_USED = 0, /* as after a start: a holder may have committed at any time */
	P2P_TRACE_FREE,     /* the holders have committed before P2pLocks.free_position */
	P2P_TRACE_SETTLED   /* their commits are among the own transactions up to `seq` */
} P2pLockTraceState;

/* What the holders of some keys on this node have committed. */
typedef struct P2pLockTrace
{
	P2pLockTraceState state;
	uint64_t seq;
} P2pLockTrace;

typedef struct P2pLockBucket
{
	uint64_t last_key; /* the number of the key that a session has taken last */
	P2pLockTrace last;
	P2pLockTrace others;
} P2pLockBucket;

/* An ASK to which this node owes a GRANT. */
typedef struct P2pLockOwed
{
	int member;
	P2pLockMessage ask;
	int64_t heard_us;
	bool is_free;      /* the lock is free, and the grant only waits for capture */
	uint64_t position; /* which must get this far */
} P2pLockOwed;

/* After a start, all of this is zero, but `ticket` is random and below 2^63. */
typedef struct P2pLocks
{
	uint64_t ticket; /* the last one. It orders the events of this node */
	P2pLockRequest *requests;
	int nmembers; /* no member from this number on is present */
	P2pLockMember members[P2P_MAX_MEMBERS];

	uint32_t nowed;
	P2pLockOwed owed[P2P_LOCK_MAX_OWED];

	bool is_settled;      /* so are all traces */
	uint64_t settled_seq; /* no trace has a greater seq, if so */
	bool has_free;        /* some traces may be FREE */
	uint64_t free_position;
	P2pLockBucket buckets[P2P_LOCK_BUCKETS];
} P2pLocks;

/* How far this node has got with its own commits. A position is a place in the WAL. */
typedef struct P2pLockCommits
{
	uint64_t committed; /* all commits end before this position */
	uint64_t captured;  /* those before this one have a seq */
	uint64_t seq;       /* and it is at most this */
} P2pLockCommits;

/* How far this node has got with the transactions of a member. */
typedef struct P2pLockProgress
{
	uint64_t stored;
	uint64_t applied;
} P2pLockProgress;

/* The server, as the rules see it. No callback may call a function of the rules. */
typedef struct P2pLockServer
{
	void *context; /* the first argument of each callback */
	int64_t now_us;
	int64_t dead_after_us;

	/* Return whether a session has a lock that conflicts with the wish. A request is no lock. */
	bool (*is_held)(void *context, const P2pLockWish *wish);
	P2pLockCommits (*commits)(void *context);
	P2pLockProgress (*progress)(void *context, int member);
	void (*send)(void *context, int member, const P2pLockMessage *message);
	/* Let the session of a request call p2p_lock_look(). */
	void (*wake)(void *context, P2pLockRequest *request);
} P2pLockServer;

#endif /* P2P_LOCK_STATE_H */
