/*
 * p2p_swim.h
 *	  Failure detection: which members are alive, and with which member to exchange messages next.
 *
 * Members have numbers below P2P_MAX_MEMBERS, which each node chooses for itself. All times are
 * microseconds of one monotonic clock. The caller protects a P2pSwim from concurrent use.
 * p2p_swim.c describes the algorithm.
 *
 * The caller runs this loop:
 *
 *	  p2p_swim_tick(swim, now);
 *	  while ((member = p2p_swim_next(swim)) >= 0)
 *		  send it an exchange, with all suspicions; or call p2p_swim_failed() if there is no
 *		  connection
 *	  wait for messages, but not beyond swim->due_us
 */
#ifndef P2P_SWIM_H
#define P2P_SWIM_H

#include "p2p_types.h"

/* p2p_swim.c gives the sources of the following values. */

/* Number of gossip exchanges that a node begins in each P2pSwim.interval_us. */
#define P2P_SWIM_PARTNERS 3

/* Number of other members (helpers) that a node asks to probe a member that does not answer. */
#define P2P_SWIM_HELPERS 3

/*
 * When this many other members confirm that they cannot reach a suspect, the suspect is declared
 * dead after the shortest possible time.
 */
#define P2P_SWIM_CONFIRMATIONS 3

/* Maximum number of accusers that a P2pSwimSuspicion lists. */
#define P2P_SWIM_ACCUSERS (P2P_SWIM_CONFIRMATIONS + 1)

/*
 * The ratio of the longest to the shortest time for which a member is a suspect before it is
 * declared dead.
 */
#define P2P_SWIM_SHORTENED 6

/*
 * How long a healthy node waits for an answer. The timeout is multiplied by 1 + P2pSwim.health, and
 * health is at most P2P_SWIM_WORST_HEALTH.
 */
#define P2P_SWIM_TIMEOUT_US 500000
#define P2P_SWIM_WORST_HEALTH 8
/* Minimum time between two exchanges with the same member. */
#define P2P_SWIM_PAUSE_US 100000

/*
 * If p2p_swim_tick() is called more than this long after P2pSwim.due_us, we assume that the node
 * was stalled.
 */
#define P2P_SWIM_LATE_US 100000

/* Whether this node considers a member alive. */
typedef enum P2pSwimState
{
	P2P_SWIM_ABSENT = 0, /* not a member */
	P2P_SWIM_ALIVE,
	P2P_SWIM_SUSPECT, /* this node cannot reach it */
	P2P_SWIM_DEAD     /* suspect for too long, or never heard from */
} P2pSwimState;

/* The progress of this node's probe of one member. */
typedef enum P2pSwimStage
{
	P2P_SWIM_RESTS = 0, /* no probe is running */
	P2P_SWIM_ASKED,     /* this node has begun an exchange with the member */
	P2P_SWIM_HELPED     /* the member did not answer, and helpers were asked to probe it */
} P2pSwimStage;

/* A suspicion: the report that members pass to one another about a member that does not answer. */
typedef struct P2pSwimSuspicion
{
	uint64_t counter; /* counter of the suspected member's newest state that the sender knows */
	uint8_t naccusers;
	uint8_t accusers[P2P_SWIM_ACCUSERS]; /* members that cannot reach the suspected member */
	bool asks; /* `asker` has had no answer, and asks helpers to probe the member */
	uint8_t asker;
} P2pSwimSuspicion;

/* What the failure detector knows about one member. */
typedef struct P2pSwimMember
{
	P2pSwimState state;
	int64_t since_us; /* when it last became dead, or ceased to be dead */
	P2pSwimSuspicion
		suspicion; /* counter of its newest state, and the suspicions raised since then */

	/* The remaining fields are private. Their times leave out stalls of this node (own_time()). */
	bool is_indirect; /* see p2p_swim_set_indirect() */
	P2pSwimStage stage;
	bool wanted;         /* p2p_swim_next() is to return this member */
	int64_t sent_us;     /* when the last exchange with the member began */
	int64_t begun_us;    /* when the last probe of the member began */
	int64_t until_us;    /* when `stage` times out */
	int64_t suspect_us;  /* when it became suspect */
	int64_t answered_us; /* when it last answered this node */
	int64_t broken_us;   /* since when it has not answered; 0 = it answers */
	int64_t heard_us;    /* when its last new state arrived */
	uint8_t nhelpers;
	uint8_t helpers[P2P_SWIM_HELPERS];
} P2pSwimMember;

/*
 * An iterator that yields the numbers below n, in a new random order in each pass. Initialize it
 * with zeros.
 */
typedef struct P2pSwimOrder
{
	uint32_t n;
	uint32_t left; /* numbers left in this pass */
	uint32_t at;
	uint32_t step;
} P2pSwimOrder;

/*
 * The state of one node's failure detector. Members are identified by numbers below
 * P2P_MAX_MEMBERS. Times are microseconds of one monotonic clock.
 */
typedef struct P2pSwim
{
	/* The caller may change these two settings at any time. */
	int64_t interval_us;   /* the node begins P2P_SWIM_PARTNERS exchanges in this time */
	int64_t dead_after_us; /* longest time for which a member stays a suspect */

	int64_t due_us;  /* deadline for the next p2p_swim_tick(); set by p2p_swim_next() */
	bool suspected;  /* members suspect that this node is down, so it must announce a new state */
	uint32_t health; /* rises if this node itself seems slow; 0 (good) to P2P_SWIM_WORST_HEALTH */

	/* Private. */
	int self;
	int n; /* all members have numbers below this */
	uint64_t random;
	int64_t lost_us;     /* for how long this node was not able to run */
	int64_t probed_us;   /* when the last regular probe began */
	int64_t answered_us; /* when any member last answered */
	P2pSwimOrder order;
	P2pSwimMember members[P2P_MAX_MEMBERS];
} P2pSwim;

/*
 * Return the next number below n. Each pass returns every number once, in random order. *random is
 * the state of a random number generator.
 */
uint32_t p2p_swim_order_next(P2pSwimOrder *order, uint32_t n, uint64_t *random);

/*
 * Initialize a failure detector that knows no other members. self is the member number of this
 * node. seed initializes the random choices.
 */
void p2p_swim_init(P2pSwim *swim, int self, uint64_t seed);

/* Add a member to the failure detector. The member counts as dead until this node hears from it. */
void p2p_swim_admit(P2pSwim *swim, int member, int64_t now_us);

/*
 * Say whether this node is to have no link to a member, because one of them is a spoke. Such a
 * member is never probed, and is alive as long as its states arrive.
 */
void p2p_swim_set_indirect(P2pSwim *swim, int member, bool is_indirect, int64_t now_us);

/* Remove a member from the failure detector. */
void p2p_swim_remove(P2pSwim *swim, int member);

/* Process the timeouts that have expired, and schedule the next probe. */
void p2p_swim_tick(P2pSwim *swim, int64_t now_us);

/*
 * Return a member with which the caller must begin a gossip exchange now. If there is none, set
 * swim->due_us and return -1.
 */
int p2p_swim_next(P2pSwim *swim, int64_t now_us);

/* Record that a member has answered this node, and so is alive. */
void p2p_swim_answered(P2pSwim *swim, int member, int64_t now_us);

/*
 * Record that the connection to a member is lost or cannot be established. A running probe then
 * stops waiting for the member's answer.
 */
void p2p_swim_failed(P2pSwim *swim, int member, int64_t now_us);

/*
 * Record that `member`, which can be this node, has announced a new state with this counter. The
 * caller must have verified the signature, so it does not matter which member relayed the state.
 */
void p2p_swim_announced(P2pSwim *swim, int member, uint64_t counter, int64_t now_us);

/* Record that the member `from` reports that `member` may be dead. `member` can be this node. */
void p2p_swim_suspicion_received(P2pSwim *swim, int from, int member,
								 const P2pSwimSuspicion *suspicion);

/*
 * Return whether this node has a suspicion about `member` to pass on to other members, that is, a
 * report that `member` does not answer. The report is stored in *suspicion.
 */
bool p2p_swim_suspicion_get(const P2pSwim *swim, int member, P2pSwimSuspicion *suspicion);

#endif /* P2P_SWIM_H */
