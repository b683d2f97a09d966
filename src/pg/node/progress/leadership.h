/*
 * leadership.h
 *	  What all processes must know about the leader of the group. leader/ holds the election.
 */
#ifndef RP_NODE_PROGRESS_LEADERSHIP_H
#define RP_NODE_PROGRESS_LEADERSHIP_H

#include "postgres.h"

#include "libpq/pqcomm.h"

#include "node/progress/progress.h"
#include "node/shmem.h"
#include "support/monotonic.h"
#include "p2p_spoke_terms.h"
#include "p2p_terms.h"

/* The outcome of the election so far, as far as it is on disk. */
typedef struct RpOutcome
{
	P2pTermRecord record;
	P2pObstacle obstacle;
	int64 led_until_us; /* until then the leader of the configuration has a lease; monotonic */
	int64 confirmed_us; /* of a leader: p2p_terms_confirmed_us() */
} RpOutcome;

/* Further sequences get their bound only with the commit of a transaction that uses them. */
#define RP_MAX_UNBOUNDED 64

typedef struct RpLeadership
{
	/* For `elector` and the fields after it. Take it before all other locks. It is held across I/O.
	 */
	LWLock vote_lock;
	LWLock lock;                 /* for `outcome` */
	ConditionVariable stored_cv; /* a log of another origin was flushed */
	ConditionVariable chosen_cv; /* the election state has changed, or more is chosen */

	/* Writer of these: rp_leadership_publish(). */
	RpOutcome outcome;
	pg_atomic_uint64 election; /* an encoded RpElection; 0 = the record is not loaded */
	pg_atomic_uint64 lease_until_us;
	pg_atomic_uint32 wants_worker;
	pg_atomic_uint64 early_tenure; /* capture may send batches before their flush; or 0 */
	volatile bool awaits_capture;  /* the next own transaction needs no further vote */

	pg_atomic_uint64 chosen_lsn;     /* the commits up to here are chosen; raised by sync/acked.c */
	pg_atomic_uint32 flushing_first; /* running commits that must not be sent early */
	pg_atomic_uint64 first_xid;      /* a snapshot with a lower xmax is older than the tenure */
	pg_atomic_uint64 capture_us; /* when capture last worked, while an election runs; monotonic */
	pg_atomic_uint64 sync_us;    /* the same for the sync worker */
	pg_atomic_uint64 asks_until_us; /* commits of schema changes want prompt votes until then */
	pg_atomic_uint32 urges_apply;   /* 1: the group waits for this node, so apply retries at once */
	volatile bool lacks_rows;       /* rp_takeover_obstacle() at the last health check */
	volatile bool is_reached;       /* another member has connected; writer: its backend */
	volatile bool is_in_service;    /* since its start, it has stopped waiting for the leader */

	/* Writer of these: the leader worker. */
	volatile bool is_silent;       /* the server has not answered a new connection for a lease */
	volatile bool follows_batches; /* it sends a request after each batch: wake it */
	SockAddr probe_address;        /* from which leader/probe.c connects; salen 0 = none */
	volatile uint32 priorities[RP_MAX_MEMBERS]; /* 1 + that of a peer's last reply; 0 = none */

	/* For leader/ids_work.c. */
	pg_atomic_uint32 ids_are_due;     /* 1: the health worker looks at the sequences */
	pg_atomic_uint32 ids_want_helper; /* 1: the leader worker starts the helper */
	pg_atomic_uint64 ids_until_us;    /* clients wait for that work until then; monotonic */
	/* For leader/ids.c. The low bits have a sequence that a SELECT has taken past its bound. */
	pg_atomic_uint64 unbounded[RP_MAX_UNBOUNDED];

	P2pElector elector;
	bool is_damaged;           /* the record could not be read, so this node must not vote */
	XLogRecPtr start_lsn;      /* nor before capture has read this; 0 = not set yet */
	uint64 opening_tenure;     /* in which this node has switched the mode on */
	int64 leader_seen_us;      /* when it last led, or renewed a lease; monotonic; 0 = never */
	int64 awaits_leader_us;    /* until then it waits to be reached; monotonic; 0 = not set yet */
	char victory[160];         /* why it has won its tenure: leader/announce.c */
	int64 unfit_until_us;      /* it could not prepare to lead, and does not try before this time */
	bool lost[RP_MAX_MEMBERS]; /* the members that force_leader() evicts */
} RpLeadership;

/* What clients can do on this node. */
typedef struct RpElection
{
	P2pElectionState state;
	uint64 tenure; /* the last one in which this node has served them; 0 = none since the start */
} RpElection;

/* The tenure in which the transaction has begun: 0 for none, and RP_NOT_BEGUN before a statement.
 */
extern uint64 rp_xact_tenure;
#define RP_NOT_BEGUN PG_UINT64_MAX

/*
 * Return the election state and the tenure of a node. The first call reads a file, so hold no lock.
 * Later ones take none.
 */
RpElection rp_election(RpNode *node);
/* Return whether a node in this election state leads, and its lease has not ended. */
bool rp_leads_with_lease(RpNode *node, RpElection election);
/* Return whether it must hide its tables. That includes a leader whose lease has ended. */
bool rp_must_hide_tables(RpNode *node, RpElection election);
/* Return whether that is so now, or not known yet. The caller may hold locks. */
bool rp_may_have_voids(RpNode *node);

/* Return whether this node is known to take part in an election. The caller may hold locks. */
static inline bool
rp_election_runs(RpNode *node)
{
	return pg_atomic_read_u32(&node->leadership->wants_worker) != 0;
}

/* Return whether a commit may be waiting until a majority has confirmed this leader again. */
static inline bool
rp_majority_is_asked(RpNode *node)
{
	return rp_monotonic_us() < (int64) pg_atomic_read_u64(&node->leadership->asks_until_us);
}

/* Show that a worker which commits need does not hang. `sign` is its field of RpLeadership. */
static inline void
rp_liveness_report(RpNode *node, pg_atomic_uint64 *sign)
{
	if (rp_election_runs(node))
		pg_atomic_write_u64(sign, (uint64) rp_monotonic_us());
}

/* Return a copy of the outcome, in CurrentMemoryContext. */
RpOutcome *rp_outcome(RpNode *node);
/* Return the slot of the member that leads now, as far as this node knows, or -1. */
int rp_leader_slot(RpNode *node, const RpOutcome *outcome);
/* Return whether a member is a voter, or can become one. */
bool rp_member_may_count(const RpMember *member, const RpOutcome *outcome);
/* Return the seq up to which the own transactions are chosen, or taken back. */
uint64 rp_chosen_seq(RpNode *node);
/* Return p2p_reserve_limit() of this node. */
uint64 rp_reserve_limit(RpNode *node);
/* Return the last own transaction that counts, and is in the tables of a node that rewinds. */
uint64 rp_kept_seq(RpNode *node);
/* Return how much of a member's change log peers may read. */
RpLogExtent rp_served_extent(RpNode *node, int slot);
/* Return the fate of a transaction whose batch names this tenure, or 0. */
P2pFate rp_fate(RpNode *node, const P2pOrigin *origin, uint64 seq, uint64 tenure);
/* Return whether rp_fate() may call void transactions of a tenure chosen. They are stable then. */
bool rp_tenure_is_forgotten(RpNode *node, uint64 tenure);
/* Wait until all own transactions that are captured now are chosen. ERROR if that is in doubt. */
void rp_chosen_await(RpNode *node);

/*
 * Store the record if it has changed, and then show the state of the elector. Needs vote_lock.
 * Returns whether more transactions of this node may be chosen now.
 */
bool rp_leadership_publish(RpNode *node);

/* Return whether the node of a database has ever taken part in an election. Reads a file. */
bool rp_terms_exist(Oid dboid);
/* Let a group of one begin with an election. Call before its node has shared memory. */
void rp_terms_begin(Oid dboid, const P2pOrigin *voter);

/* Let the health worker look for sequences that must pass to the leader, or back. */
void rp_ids_wake(RpNode *node);
/* Let writers wait some seconds for that, because the leader was switched on or off. */
void rp_ids_switch(RpNode *node);

/* Stop leading. This needs no disk, and raises no error. */
void rp_leadership_resign(RpNode *node);

/* Return whether the leader is off, and this node has applied all its transactions. */
bool rp_leader_is_past(RpNode *node);
/* Return the term since which the group has no leader, or PG_UINT64_MAX if it has one. */
uint64 rp_free_term(RpNode *node);

#endif /* RP_NODE_PROGRESS_LEADERSHIP_H */
