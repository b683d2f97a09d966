/*
 * p2p_elector.h
 *	  The state of one node in the election of a leader, and what follows from it.
 */
#ifndef P2P_ELECTOR_H
#define P2P_ELECTOR_H

#include "p2p_reserve.h"

/* What the caller knows about its node. It updates this before each call of p2p_terms.h. */
typedef struct P2pTermFacts
{
	int64_t now_us;       /* monotonic, and greater than 0 */
	P2pVoters members;    /* with this node, and with those that join */
	P2pVoters spokes;     /* among these */
	P2pVector stored;     /* durably; covers `applied` */
	P2pVector applied;    /* durably, with all own transactions */
	P2pVector stable;     /* applied by all members */
	uint64_t led_seq;     /* the last own transaction that names a tenure */
	uint64_t led_tenure;  /* that tenure */
	P2pReserve reserve;   /* see p2p_elector_facts_limit() */
	P2pObstacle obstacle; /* except P2P_OBSTACLE_COMMITS */
	bool is_evicting;     /* transactions of an evicted member can still arrive */
	bool hears_leader;    /* it can pull from the leader of its configuration */
	bool is_hub;          /* of at least one spoke */
	bool may_be_clone;    /* no member has connected to this server since its start */
	uint32_t lease_ms;    /* for a tenure of its own */
	uint32_t priority;    /* with 0, there must be an obstacle */
	int64_t probation_us; /* for so long, a node must be healthy before it replaces a leader */
} P2pTermFacts;

/*
 * The last vote message of another member. The fields without a comment are those of
 * P2pVoteMessage.
 */
typedef struct P2pTermPeer
{
	P2pOrigin origin;
	uint64_t promised;
	P2pOrigin promised_to;
	uint64_t term;
	uint64_t tenure;
	uint64_t length;
	uint64_t applied;
	uint64_t closed_seq;
	P2pElectionState state;
	P2pObstacle obstacle;
	uint32_t priority;
	P2pReadiness readiness;
	bool is_bound;
	int64_t asked_us;       /* when the request for that vote message was sent */
	int64_t fresh_until_us; /* until when its last reply counts as recent */
	int64_t lease_until_us; /* the lease that it has given to this node */
} P2pTermPeer;

/* All zeros, with `self` and `record`, is the state for p2p_terms_start(). Times are monotonic. */
typedef struct P2pElector
{
	P2pOrigin self;
	P2pTermFacts facts;
	P2pTermRecord record;
	bool is_dirty; /* the caller must store `record` before it sends or shows anything */

	P2pVector reach; /* the cuts, the leader's log as far as it is here, and all their deps */
	P2pElectionState state;
	uint32_t state_changes; /* counts the changes of election state */
	uint64_t closed_seq;

	bool asks;
	bool leads;
	int64_t gives_up_us;     /* a candidate, or a winner that has had no lease yet; else 0 */
	int64_t lease_until_us;  /* as leader */
	int64_t bound_until_us;  /* the lease that it has given to the leader of its configuration */
	uint64_t bound_seq;      /* how much of that leader's log it stored then */
	int64_t eligible_us;     /* since when it could have won; can be in the future */
	int64_t speaks_until_us; /* after it has stepped down */
	uint64_t ended;
	P2pOrigin successor;
	bool retires_by_itself; /* at its last resignation, no operator had chosen the successor */

	P2pOrder order;
	P2pOrigin ordered;
	int64_t order_until_us;

	/* See p2p_succession.c. */
	P2pReadiness readiness;
	uint64_t goal_seq;        /* so much of the leader's log was chosen */
	int64_t goal_us;          /* at this time */
	int64_t current_until_us; /* until when this node counts as up to date */
	int64_t healthy_us;       /* since when it has followed a leader, and could have replaced it */
	int64_t retires_us;       /* when the pause of its handover ends, or 0 */
	int64_t stays_until_us;   /* until then, it does not hand over for a priority */

	/* See p2p_spoke_terms.c. */
	int64_t tells_until_us; /* a hub sends requests to its spokes until then */
	int64_t told_until_us;  /* a spoke assumes until then that the group has a leader */

	uint32_t npeers;
	P2pTermPeer peers[P2P_MAX_MEMBERS];
} P2pElector;

/* What becomes of a transaction. */
typedef enum P2pFate
{
	P2P_FATE_CHOSEN, /* or it needs no majority */
	P2P_FATE_OPEN,
	P2P_FATE_VOID
} P2pFate;

/* Return the fate of a transaction whose batch names `tenure`, or 0, as far as a record tells. */
P2pFate p2p_fate(const P2pTermRecord *record, const P2pOrigin *origin, uint64_t seq,
				 uint64_t tenure);
/*
 * Leave the placeholders of a reserve out of the facts, as long as they may be in the place of
 * chosen transactions. The caller must do this after each update of the facts.
 */
void p2p_elector_facts_limit(P2pElector *e);
/* Return whether this node has void transactions that a configuration does not list. */
bool p2p_elector_owes_voids(const P2pElector *e, const P2pConfiguration *config);
/* Return the fate of the last transaction of this node as leader that is still in its tables. */
P2pFate p2p_elector_fate(const P2pElector *e);

/* Return whether the configuration of a record is the latest one that is known to be chosen. */
bool p2p_record_is_chosen(const P2pTermRecord *record);
/* Return whether that is so, and its mode is off. */
bool p2p_record_is_off(const P2pTermRecord *record);

/* Return whether the vote of a member counts for the configuration of a record. */
bool p2p_record_has_voter(const P2pTermRecord *record, const P2pOrigin *member);
/* Return whether a set contains a member. */
bool p2p_voters_have(const P2pVoters *voters, const P2pOrigin *member);
/* Return the length of a lease in microseconds. All other times are parts of it. */
int64_t p2p_elector_lease_us(const P2pElector *e);
/* Return whether this node leads with a chosen configuration and a valid lease. */
bool p2p_elector_is_established(const P2pElector *e);
/* Return whether the cuts of the configuration include this node's reserve, if it has one. */
bool p2p_elector_has_cut_reserve(const P2pElector *e);
/* Return whether this node leads, and may send batches before it has flushed them. */
bool p2p_elector_may_send_early(const P2pElector *e);
/* Return whether a member has voted for more than this leader has flushed. */
bool p2p_elector_is_outrun(const P2pElector *e);
/* Return whether this leader has an order to give up its tenure, which can be its own. */
bool p2p_elector_must_yield(const P2pElector *e);

/* Return what is known of a member, which can be this node. All zeros if nothing is known. */
P2pTermPeer p2p_elector_peer(const P2pElector *e, const P2pOrigin *member);
/* Return whether a member has answered recently. */
bool p2p_peer_is_fresh(const P2pElector *e, const P2pTermPeer *peer);

/* A number for each member. */
typedef uint64_t (*P2pMeasure)(const P2pElector *e, const P2pTermPeer *peer);

/* Return the greatest number that a majority of a set has reached. UINT64_MAX if it is empty. */
uint64_t p2p_majority_reach(const P2pElector *e, const P2pVoters *voters, P2pMeasure measure);
/*
 * Return the same for the voters of the configuration. Until it is chosen, the old ones count, too.
 */
uint64_t p2p_quorum_reach(const P2pElector *e, P2pMeasure measure);
/* Return the least number of all in a set, which must not be empty. */
uint64_t p2p_all_reach(const P2pElector *e, const P2pVoters *set, P2pMeasure measure);

#endif /* P2P_ELECTOR_H */
