/*
 * p2p_vote_message.h
 *	  What a node stores and says about the election of a leader. p2p_terms.c has the rules.
 */
#ifndef P2P_VOTE_MESSAGE_H
#define P2P_VOTE_MESSAGE_H

#include "p2p_vector.h"
#include "p2p_voids.h"

/* A set of members: those whose seq is 1. */
typedef P2pVector P2pVoters;

/* Whether a group has a leader. ONLY APPEND. */
typedef enum P2pLeaderMode
{
	P2P_MODE_OFF = 0,
	P2P_MODE_OPENING = 1, /* the leader waits until no other member writes any more */
	P2P_MODE_ON = 2
} P2pLeaderMode;

/* What the winner of a term proposes. All zeros is the configuration of a new group. */
typedef struct P2pConfiguration
{
	uint64_t term;
	uint64_t tenure;  /* the first term since which the winner has led without a break */
	P2pOrigin leader; /* the winner */
	P2pLeaderMode mode;
	uint32_t lease_ms;
	P2pVector cuts;       /* the earlier transactions that count, with all that they depend on */
	P2pVector ends;       /* of each former leader, its cut when it last led */
	P2pVoids voids;       /* the exceptions before these ends */
	P2pVoters voters;     /* empty if the mode is off */
	P2pVoters old_voters; /* these must accept the configuration, too */
} P2pConfiguration;

/* What a node must not forget in a crash. */
typedef struct P2pTermRecord
{
	uint64_t promised; /* it votes in no lower term */
	P2pOrigin promised_to;
	P2pConfiguration config; /* the latest one whose cuts it stores */
	uint64_t chosen_term;    /* of the latest configuration that it knows to be chosen */
	uint64_t chosen_tenure;
	P2pVector chosen; /* covers the ends of that configuration. Only that much must be durable */
	P2pVoids chosen_voids;
	uint64_t rewound_seq; /* its tables contain no void transaction up to this own seq */
	bool has_led;         /* its tables may contain transactions that are not chosen */
} P2pTermRecord;

/* What clients can do on a node. p2p_election_state.c has the transitions. ONLY APPEND. */
typedef enum P2pElectionState
{
	P2P_ELECTION_FREE = 0,      /* the group has no leader: read and write */
	P2P_ELECTION_CLOSING = 1,   /* read; earlier commits are still running */
	P2P_ELECTION_FOLLOWING = 2, /* read */
	P2P_ELECTION_PREPARING = 3, /* read; the node is about to lead */
	P2P_ELECTION_LEADING = 4,   /* read and write while the lease lasts */
	P2P_ELECTION_PAUSING = 5,   /* likewise, but new commits wait; earlier ones are still running */
	P2P_ELECTION_PAUSED = 6,    /* likewise, and no commit is running */
	P2P_ELECTION_ENDING = 7, /* nothing; the node ends the sessions that it has served as leader */
	P2P_ELECTION_DOUBTING = 8, /* nothing; it has commits that may not be chosen */
	P2P_ELECTION_VOID = 9      /* nothing; it has void commits, and rewinds */
} P2pElectionState;

/* Why a node cannot lead. ONLY APPEND. */
typedef enum P2pObstacle
{
	P2P_CAN_LEAD = 0,
	P2P_OBSTACLE_STATUS = 1, /* it joins or leaves */
	P2P_OBSTACLE_READ_ONLY = 2,
	P2P_OBSTACLE_SETTING = 3,     /* its server would not let commits wait */
	P2P_OBSTACLE_WORKER = 4,      /* a worker that commits need does not run */
	P2P_OBSTACLE_APPLY = 5,       /* it does not apply all changes of the others */
	P2P_OBSTACLE_MAINTENANCE = 6, /* it is out of service */
	P2P_OBSTACLE_RELAY = 7,
	P2P_OBSTACLE_PROCESSES = 8, /* its server has no room for the workers of an election */
	P2P_OBSTACLE_COMMITS = 9,   /* it has commits that its configuration lacks */
	P2P_OBSTACLE_SHUTDOWN = 10,
	P2P_OBSTACLE_SILENT = 11,   /* its server does not answer new connections */
	P2P_OBSTACLE_PRIORITY = 12, /* its priority is 0 */
	P2P_OBSTACLE_SPOKE = 13
} P2pObstacle;

/* What the priority of a node counts for. See p2p_succession.c. ONLY APPEND. */
typedef enum P2pReadiness
{
	P2P_READINESS_BEHIND = 0,  /* nothing */
	P2P_READINESS_CURRENT = 1, /* an election */
	P2P_READINESS_PROVEN = 2   /* also for replacing a leader */
} P2pReadiness;

/* What an operator asks for. ONLY APPEND. */
typedef enum P2pOrder
{
	P2P_ORDER_NONE = 0,
	P2P_ORDER_LEADER = 1, /* a certain node shall lead */
	P2P_ORDER_OFF = 2,
	P2P_ORDER_FORCE = 3 /* the present members replace the voters, without a majority of these */
} P2pOrder;

/* What a spoke has said of itself in a vote message. See p2p_spoke_terms.c. */
typedef struct P2pSpokeReport
{
	P2pOrigin origin;
	uint64_t promised;
	P2pOrigin promised_to;
	uint64_t term; /* of its configuration */
	uint64_t tenure;
	uint64_t length;
	uint64_t closed_seq;
	P2pElectionState state;
} P2pSpokeReport;

/* The message VOTE. Request and reply both have the whole state of their sender. */
typedef struct P2pVoteMessage
{
	P2pTermRecord record;
	uint64_t length;     /* it stores the leader's log up to this seq, with all deps */
	uint64_t applied;    /* and has applied it up to this one */
	uint64_t closed_seq; /* its own last seq when it began to refuse writes */
	uint64_t ended;      /* the leader of this tenure has stepped down, */
	P2pOrigin successor; /* in favor of this node, unless it is all zeros */
	P2pElectionState state;
	P2pObstacle obstacle;
	uint32_t priority;
	P2pReadiness readiness;
	bool asks;     /* for promises for record.promised */
	bool leads;    /* it has proposed record.config, and has not stepped down */
	bool is_bound; /* by a lease */

	/* In a request. */
	uint32_t wait_ms;      /* the reply may wait so long, */
	uint64_t known_length; /* until the receiver has a greater length than this */
	P2pOrder order;
	P2pOrigin ordered; /* the node of P2P_ORDER_LEADER */

	/* In a reply. */
	uint64_t granted;  /* the request has renewed the lease of this tenure; 0 = none */
	uint32_t nreports; /* encoded only if it is not 0 */
	P2pSpokeReport reports[P2P_MAX_MEMBERS];
} P2pVoteMessage;

/* The greatest sizes of the encoded forms, in bytes. */
#define P2P_TERM_RECORD_MAX_SIZE (104 + 5 * P2P_VECTOR_MAX_SIZE + 2 * P2P_VOIDS_MAX_SIZE)
#define P2P_VOTE_MESSAGE_MAX_SIZE (P2P_TERM_RECORD_MAX_SIZE + 121 + 81 * P2P_MAX_MEMBERS)

/* Encode a record for the disk. */
void p2p_put_term_record(P2pWriter *w, const P2pTermRecord *record);
/* Decode a record. The reader is bad afterwards if the bytes are invalid. */
void p2p_get_term_record(P2pReader *r, P2pTermRecord *record);

/* Encode VOTE, with its kind byte. */
void p2p_put_vote_message(P2pWriter *w, const P2pVoteMessage *vote_message);
/* Decode what follows the kind byte. Returns P2P_CORRUPT if it is invalid, or has a wrong length.
 */
P2pStatus p2p_get_vote_message(P2pReader *r, P2pVoteMessage *vote_message);

#endif /* P2P_VOTE_MESSAGE_H */
