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
 *		  send it an exchange, with all doubts; or call p2p_swim_failed() if there is no connection
 *	  wait for messages, but not beyond swim->due_us
 */
#ifndef P2P_SWIM_H
#define P2P_SWIM_H

#include "p2p_types.h"

/* p2p_swim.c gives the sources of the following values. */

/* Number of exchanges that a node begins in each interval. */
#define P2P_SWIM_PARTNERS 3
/* Number of helpers that a node asks to probe a member that does not answer. */
#define P2P_SWIM_HELPERS 3
/* Number of members that must confirm a suspicion to shorten it as far as possible. */
#define P2P_SWIM_CONFIRMATIONS 3
#define P2P_SWIM_ACCUSERS (P2P_SWIM_CONFIRMATIONS + 1)
/* The longest duration of a suspicion divided by the shortest. */
#define P2P_SWIM_SHORTENED 6
/* How long a healthy node waits for an answer. In the worst health it waits 1 + 8 times as long. */
#define P2P_SWIM_PATIENCE_US 500000
#define P2P_SWIM_WORST_HEALTH 8
/* Minimum time between two exchanges with the same member. */
#define P2P_SWIM_PAUSE_US 100000
/* If a tick comes more than this long after P2pSwim.due_us, we assume that the node was stalled. */
#define P2P_SWIM_LATE_US 100000

typedef enum P2pSwimState
{
	P2P_SWIM_ABSENT = 0, /* not a member */
	P2P_SWIM_ALIVE,
	P2P_SWIM_SUSPECT, /* this node cannot reach it */
	P2P_SWIM_DEAD     /* suspect for too long, or never heard from */
} P2pSwimState;

typedef enum P2pSwimStage
{
	P2P_SWIM_RESTS = 0, /* no probe is running */
	P2P_SWIM_ASKED,     /* an exchange with it was begun */
	P2P_SWIM_HELPED     /* it did not answer, and helpers were asked to probe it */
} P2pSwimStage;

/* What members tell one another about a member that does not answer. */
typedef struct P2pSwimDoubt
{
	uint64_t counter; /* of its newest state that the sender knows */
	uint8_t naccusers;
	uint8_t accusers[P2P_SWIM_ACCUSERS]; /* members that cannot reach it */
	bool asks; /* a member has had no answer, and asks helpers to probe it */
	uint8_t asker;
} P2pSwimDoubt;

typedef struct P2pSwimMember
{
	P2pSwimState state;
	int64_t since_us;   /* when it last became dead, or ceased to be dead */
	P2pSwimDoubt doubt; /* its newest state, and the doubts raised since then */

	/* Private. These times are those of own_time(). */
	P2pSwimStage stage;
	bool wanted;         /* p2p_swim_next() returns it */
	int64_t sent_us;     /* the last exchange with it */
	int64_t begun_us;    /* the last probe of it */
	int64_t until_us;    /* end of the stage */
	int64_t suspect_us;  /* when it became suspect */
	int64_t answered_us; /* its last answer to this node */
	int64_t broken_us;   /* since when it has not answered; 0 = it has */
	int64_t heard_us;    /* its last new state */
	uint8_t nhelpers;
	uint8_t helpers[P2P_SWIM_HELPERS];
} P2pSwimMember;

/* Yields the numbers below n in a new random order in each pass. Starts as zeros. */
typedef struct P2pSwimOrder
{
	uint32_t n;
	uint32_t left; /* numbers left in this pass */
	uint32_t at;
	uint32_t step;
} P2pSwimOrder;

typedef struct P2pSwim
{
	/* The caller may change these at any time. */
	int64_t interval_us;
	int64_t dead_after_us; /* longest time of a suspicion */

	int64_t due_us;  /* call p2p_swim_tick() by then; set by p2p_swim_next() */
	bool doubted;    /* this node must announce a new state */
	uint32_t health; /* 0 = good, up to P2P_SWIM_WORST_HEALTH */

	/* Private. */
	int self;
	int n; /* all members have numbers below this */
	uint64_t random;
	int64_t lost_us;     /* for how long this node was not able to run */
	int64_t turn_us;     /* when the last regular probe began */
	int64_t answered_us; /* the last answer of any member */
	P2pSwimOrder order;
	P2pSwimMember members[P2P_MAX_MEMBERS];
} P2pSwim;

/* Return the next number of an order. random: state of a random number generator. */
uint32_t p2p_swim_order_next(P2pSwimOrder *order, uint32_t n, uint64_t *random);

/* Begin with no other members. self: the number of this node. */
void p2p_swim_init(P2pSwim *swim, int self, uint64_t seed);
/* Add or remove a member. A new member counts as dead until this node hears from it. */
void p2p_swim_admit(P2pSwim *swim, int member, int64_t now_us);
void p2p_swim_remove(P2pSwim *swim, int member);

/* Process the timeouts that have expired, and schedule the next probe. */
void p2p_swim_tick(P2pSwim *swim, int64_t now_us);
/* Return a member with which to begin an exchange now, -1 if there is none. */
int p2p_swim_next(P2pSwim *swim, int64_t now_us);

/* A member has answered this node. */
void p2p_swim_answered(P2pSwim *swim, int member, int64_t now_us);
/* The connection to a member is lost, or cannot be established, so the member cannot answer. */
void p2p_swim_failed(P2pSwim *swim, int member, int64_t now_us);
/*
 * A member, or this node itself, has announced a new state. The caller has verified the signature,
 * so it does not matter which member relayed the state.
 */
void p2p_swim_announced(P2pSwim *swim, int member, uint64_t counter, int64_t now_us);
/* The member `from` says that a member, or this node, may be dead. */
void p2p_swim_doubted(P2pSwim *swim, int from, int member, const P2pSwimDoubt *doubt);
/* Return whether there is a doubt about a member to pass on, and set *doubt. */
bool p2p_swim_doubts(const P2pSwim *swim, int member, P2pSwimDoubt *doubt);

#endif /* P2P_SWIM_H */
