/*
 * closure_state.h
 *	  Whether this node has closed tables, or keeps clients out of those of others (schema/closure).
 */
#ifndef RP_NODE_SUBJECTS_CLOSURE_STATE_H
#define RP_NODE_SUBJECTS_CLOSURE_STATE_H

#include "postgres.h"

#include "node/shmem.h"
#include "p2p_turn.h"

/* Further requests wait until gossip has sent these, and more tables take several requests. */
#define RP_CLOSURE_REQUESTS 8
#define RP_REQUEST_TABLES 1024
/* The closures that apply confirms in one commit. */
#define RP_READY_CLOSURES 64
/* The waits that a node remembers of all other members. A deadlock among further ones is missed. */
#define RP_REPORTED_WAITS 2048

/* Why a table is closed. Each kind serves for those before it. ONLY APPEND. */
typedef enum RpClosureKind
{
	RP_CLOSURE_SHARED,     /* a precaution for SHARE mode, which several nodes can have at once */
	RP_CLOSURE_PRECAUTION, /* late rows can be converted, but the transaction is better without */
	RP_CLOSURE_STRICT      /* no row may arrive after the command, so the closure never expires */
} RpClosureKind;

/* What tells a closure from the others of its node. */
typedef struct RpClosureLabel
{
	uint64 owner; /* its transaction, in the whole group. A later one usually has a greater value */
	uint32 id;    /* of the lock that the transaction holds while it relies on the closure */
	RpClosureKind kind;
	bool overtakes; /* the transaction has a lock for which the queued closures wait anyway */
	bool truncates; /* so the build of an index is not worth waiting for */
} RpClosureLabel;

/* A closure that gossip is to send for a transaction. */
typedef struct RpClosureRequest
{
	uint64 number; /* 0 = the entry is free */
	RpClosureLabel label;
	bool has_roots; /* a table includes its descendants, and InvalidOid stands for all tables */
	int ntables;
	Oid tables[RP_REQUEST_TABLES];
} RpClosureRequest;

/* A wait on one node. See schema/closure/waits.c. */
typedef struct RpClosureWait
{
	uint64 waiting; /* an owner; or the key of a closure, if `awaited` is 0 */
	uint64 awaited; /* an owner */
	int slot;       /* of that node */
	int64 heard_us; /* monotonic */
} RpClosureWait;

/* For how long a member has left the locks of this node without an answer: schema/closure/lock.c */
typedef struct RpUnanswered
{
	uint64 incarnation;     /* of the member */
	int64 waited_us;        /* the time in which any session has waited for it */
	int64 counted_us;       /* when that was last increased; monotonic */
	int64 skipped_until_us; /* locks do not wait for it; monotonic */
	uint64 skipped_by;      /* the owner that has gone on without it */
} RpUnanswered;

typedef struct RpClosureState
{
	LWLock lock;
	ConditionVariable changed_cv; /* the list of closures, `requests`, `waits` or `followed` */

	/* Under the lock. */
	uint64 nrequests;                               /* the last number */
	RpClosureRequest requests[RP_CLOSURE_REQUESTS]; /* transactions fill, and gossip frees them */
	uint64 kept_owner;                              /* has failed, and may be run again; 0 = none */
	int64 kept_until_us;                            /* monotonic */
	int nready;
	uint64 ready[RP_READY_CLOSURES]; /* keys of the closures whose tables the gate has locked */
	int nwaits;
	RpClosureWait waits[RP_REPORTED_WAITS]; /* writer: apply */
	RpUnanswered unanswered[RP_MAX_MEMBERS];

	int64 began_us; /* a node that has just started has heard nobody yet; monotonic */

	/* The closures of this node. */
	pg_atomic_uint32 are_open;       /* 0 = there may be some; writer: gossip */
	pg_atomic_uint32 has_news;       /* a transaction has asked for one, or has given one up */
	pg_atomic_uint64 victim;         /* an owner that is in a deadlock; writer: gossip */
	int64 silent_us[RP_MAX_MEMBERS]; /* when a member was last silent during one; writer: gossip */

	/* What precautions remember. Writers: transactions. A stale value costs one wait at most. */
	P2pTurnNumber turn;                  /* to which the next two fields belong */
	int64 slow_until_us[RP_MAX_MEMBERS]; /* until when a member is not waited for; monotonic */
	pg_atomic_uint32 first_new_table;    /* see new_tables.h; apply writes it, too */

	/* The closures of other nodes. */
	pg_atomic_uint32 are_none;    /* 0 = there may be some; writer: apply */
	pg_atomic_uint64 wanted;      /* increases when the list has changed */
	pg_atomic_uint64 followed;    /* the gate has released what was open at this `wanted` */
	pg_atomic_uint64 readied;     /* increases when the gate changes `ready` */
	volatile bool gate_has_locks; /* writer: the gate */
	volatile bool apply_is_stuck; /* and not for a lock; writer: the gate */
} RpClosureState;

#endif /* RP_NODE_SUBJECTS_CLOSURE_STATE_H */
