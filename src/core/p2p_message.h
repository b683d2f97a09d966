/*
 * p2p_message.h
 *	  Messages between nodes within a session: one request, one reply. The first byte of the plain
 *	  text is the kind. ONLY APPEND to the kinds.
 *
 *	  GOSSIP       client's clock, digest of the states it knows, states it pushes, doubts about
 *				   members that do not answer (p2p_swim.h)
 *	  GOSSIP_REPLY server's clock, digest, states newer than the client's digest, doubts
 *	  PULL         long poll: cursors of the origins wanted, wait_ms, max_bytes,
 *				   max_replies
 *	  PULL_REPLY   batches, verbatim
 *	  ACKS         another reply to PULL: what the server has stored and applied of the client's own
 *				   transactions. A client requests it with the awaits_ fields of GOSSIP
 *	  JOIN_CHECK / JOIN  a joiner's name, dsn and invite secret; reply JOIN_REPLY
 *	  COPY         what a joiner copies (p2p_copy.h); any number of COPY_REPLY
 *	  COMPARE      a table that is to be compared (p2p_compare.h); any number of COPY_REPLY
 *	  FETCH        rows of a table of which the sender has no replica (p2p_fetch.h); any number of
 *				   COPY_REPLY
 *	  LOCK         asks for the permission to change the schema (p2p_lock.h); reply LOCK_REPLY
 *	  REJOIN       a member that has lost its state asks to be evicted and invited again; the reply
 *				   is the kind REJOIN alone
 *	  EVICTED      the reply to GOSSIP of an evicted node: a signed freeze of this node
 *				   (src/pg/membership/membership.c), up to the end
 *	  ERROR        code and text; then an origin, if only its change log is concerned
 *
 * A state describes a member. The member signs it (tag "replp2p state 1"), and every other member
 * passes it on. So acks and new addresses also reach nodes that have no link to the member. ACKS is
 * not signed: it concerns only the client, and costs much less.
 */
#ifndef P2P_MESSAGE_H
#define P2P_MESSAGE_H

#include "p2p_batch.h"
#include "p2p_finding.h"
#include "p2p_incarnation.h"
#include "p2p_swim.h"
#include "p2p_vector.h"

typedef enum P2pMessageKind
{
	P2P_MSG_GOSSIP = 1,
	P2P_MSG_GOSSIP_REPLY = 2,
	P2P_MSG_PULL = 3,
	P2P_MSG_PULL_REPLY = 4,
	P2P_MSG_JOIN_CHECK = 5,
	P2P_MSG_JOIN = 6,
	P2P_MSG_JOIN_REPLY = 7,
	P2P_MSG_ERROR = 8,
	P2P_MSG_COPY = 9,
	P2P_MSG_COPY_REPLY = 10,
	P2P_MSG_LOCK = 11,
	P2P_MSG_LOCK_REPLY = 12,
	P2P_MSG_COMPARE = 13,
	P2P_MSG_EVICTED = 14,
	P2P_MSG_REJOIN = 15,
	P2P_MSG_ACKS = 16,
	P2P_MSG_FETCH = 17
} P2pMessageKind;

typedef enum P2pNodePhase
{
	P2P_PHASE_JOINING = 1,
	P2P_PHASE_ACTIVE = 2,
	P2P_PHASE_LEAVING = 3
} P2pNodePhase;

/* To what extent clients of other nodes can use the tables of a node. ONLY APPEND. */
typedef enum P2pService
{
	P2P_SERVICE_NONE = 0,   /* not at all: it joins, leaves, or has lost its state */
	P2P_SERVICE_BEHIND = 1, /* it lacks changes that are some seconds old */
	P2P_SERVICE_FULL = 2
} P2pService;

#define P2P_DSN_SIZE 1024
#define P2P_LOCATION_SIZE 64
#define P2P_TEXT_SIZE 512 /* error texts */
#define P2P_SECRET_SIZE 32

/*
 * A member's description of itself. counter is greater in each new state, also after a restart, so
 * its start value must come from the clock.
 */
typedef struct P2pNodeState
{
	uint8_t protocol; /* version of its format */
	uint8_t reads;    /* newest version that the node can read and apply */
	P2pOrigin node;
	uint64_t counter;
	P2pNodePhase phase;
	uint64_t log_bytes;  /* size of its logs of all origins */
	P2pVector stored;    /* durable in its logs */
	P2pVector oldest;    /* first seq of each origin in its logs; 0 = none */
	P2pVector ack;       /* applied vector at one place of its WAL order, own component included */
	uint64_t dsn_serial; /* greater with each new dsn; 0 = the one with which it was admitted */
	char dsn[P2P_DSN_SIZE];           /* where the other members reach it */
	P2pIncarnation incarnation;       /* of the server that has signed it */
	P2pReport report;                 /* the problems that it has detected on itself */
	char location[P2P_LOCATION_SIZE]; /* where its server is; "" = not known */
	/* stamp of a waiting commit that blocks its apply worker; 0: none (p2p_awaited.c) */
	P2pStamp yields_to;
	P2pService service;
	/* the signed bytes, as received or sealed */
	const uint8_t *bytes;
	size_t length;
} P2pNodeState;

/*
 * The signed bytes: u8 protocol, group id, u8 reads, node (id, u32 epoch), u64 counter, u8 phase,
 * u64 log_bytes, vectors stored, oldest, ack, u64 dsn_serial, text dsn, incarnation, report
 * (p2p_finding.h), text location, i64 yields_to, u8 service; then a signature of 64 bytes over
 * everything before it. ONLY APPEND to phases.
 */
#define P2P_STATE_MAX_SIZE \
	(91 + 3 * P2P_VECTOR_MAX_SIZE + P2P_DSN_SIZE + P2P_INCARNATION_MAX_SIZE + \
	 P2P_REPORT_MAX_SIZE + P2P_LOCATION_SIZE + P2P_SIGNATURE_SIZE)

/* Encode and sign a state into memory (P2P_STATE_MAX_SIZE bytes). Sets state->bytes and length. */
P2pStatus p2p_state_seal(P2pNodeState *state, const P2pId *group,
						 const uint8_t secret_key[P2P_SECRET_KEY_SIZE], uint8_t *memory,
						 size_t capacity);
/* Parse a state without verifying it. state->bytes points into bytes. */
P2pStatus p2p_state_parse(const void *bytes, size_t length, P2pNodeState *state);
P2pStatus p2p_state_verify(const P2pNodeState *state, const P2pId *group,
						   const uint8_t public_key[P2P_PUBLIC_KEY_SIZE]);

typedef struct P2pDigestEntry
{
	P2pOrigin node;
	uint64_t counter;
	uint64_t incarnation; /* the incarnation that the sender follows */
} P2pDigestEntry;

typedef struct P2pBlock
{
	const uint8_t *bytes;
	size_t length;
} P2pBlock;

/* A P2pSwimDoubt with the origins of the members instead of their numbers. */
typedef struct P2pGossipDoubt
{
	P2pOrigin member;
	uint64_t counter;
	uint32_t naccusers;
	P2pOrigin accusers[P2P_SWIM_ACCUSERS];
	bool asks;
	P2pOrigin asker; /* zeros unless asks */
} P2pGossipDoubt;

typedef struct P2pGossip
{
	int64_t clock; /* the sender's clock, microseconds since 2000 */
	/*
	 * For how long the sender wants prompt ACKS when its transactions are stored, or applied. 0: it
	 * is not waiting for them.
	 */
	uint32_t awaits_stored_ms;
	uint32_t awaits_applied_ms;
	uint32_t awaits_state_ms; /* for how long it wants prompt states, which ack all origins */
	uint32_t ndigest;
	P2pDigestEntry digest[P2P_MAX_MEMBERS];
	uint32_t nstates;
	P2pBlock states[P2P_MAX_MEMBERS]; /* signed bytes */
	uint32_t ndoubts;
	P2pGossipDoubt doubts[P2P_MAX_MEMBERS];
} P2pGossip;

/* kind: P2P_MSG_GOSSIP or P2P_MSG_GOSSIP_REPLY. All readers start after the kind byte. */
void p2p_put_gossip(P2pWriter *w, P2pMessageKind kind, const P2pGossip *gossip);
P2pStatus p2p_get_gossip(P2pReader *r, P2pGossip *gossip);
size_t p2p_gossip_size(const P2pGossip *gossip); /* upper bound of its encoding */

typedef struct P2pPullWant
{
	P2pOrigin origin;
	uint64_t after_seq; /* the last complete transaction that the client has */
	uint32_t parts;     /* number of parts of the next transaction that it has */
	bool from_start;    /* it has nothing: begin with the oldest batch in the log */
} P2pPullWant;

typedef struct P2pPull
{
	uint32_t wait_ms;     /* send an empty reply after this time */
	uint32_t max_bytes;   /* the first batch is sent even if it is larger */
	uint32_t max_replies; /* each is sent as soon as there is a batch; 0 means 1 */
	uint32_t nwants;
	P2pPullWant wants[P2P_MAX_MEMBERS];
} P2pPull;

#define P2P_PULL_MAX_SIZE (20 + P2P_MAX_MEMBERS * 48)
void p2p_put_pull(P2pWriter *w, const P2pPull *pull);
P2pStatus p2p_get_pull(P2pReader *r, P2pPull *pull);

/* PULL_REPLY: the kind byte, then batches as blocks (p2p_put_block) up to the end. */
void p2p_put_pull_reply_start(P2pWriter *w);
/* Read the next batch: P2P_OK, P2P_END or P2P_CORRUPT. */
P2pStatus p2p_pull_reply_next(P2pReader *r, P2pBlock *batch);

/* What the server acknowledges of the client's own transactions. */
typedef struct P2pAcks
{
	uint64_t incarnation; /* of the server */
	uint64_t counter;     /* of the server's newest state; these acks are at least as recent */
	uint64_t stored_seq;
	uint64_t applied_seq;
	P2pStamp yields_to; /* P2pNodeState.yields_to */
} P2pAcks;

#define P2P_ACKS_SIZE 41
void p2p_put_acks(P2pWriter *w, const P2pAcks *acks);
P2pStatus p2p_get_acks(P2pReader *r, P2pAcks *acks);

typedef struct P2pJoin
{
	uint8_t secret[P2P_SECRET_SIZE]; /* of the invite */
	char name[64];
	char dsn[P2P_DSN_SIZE];
	uint32_t server_version; /* PG_VERSION_NUM */
	char encoding[32];       /* of the database */
} P2pJoin;

#define P2P_JOIN_MAX_SIZE (P2P_SECRET_SIZE + 64 + P2P_DSN_SIZE + 128)
/* kind: P2P_MSG_JOIN_CHECK or P2P_MSG_JOIN. */
void p2p_put_join(P2pWriter *w, P2pMessageKind kind, const P2pJoin *join);
P2pStatus p2p_get_join(P2pReader *r, P2pJoin *join);

typedef struct P2pJoinReply
{
	char group_name[64];
	P2pOrigin sponsor;
	char sponsor_name[64];
	uint64_t admission_seq; /* 0 in the reply to JOIN_CHECK */
} P2pJoinReply;

void p2p_put_join_reply(P2pWriter *w, const P2pJoinReply *reply);
P2pStatus p2p_get_join_reply(P2pReader *r, P2pJoinReply *reply);

typedef struct P2pLockAsk
{
	P2pStamp stamp;   /* of the request */
	uint32_t wait_ms; /* the reply is "no" after this time */
} P2pLockAsk;

/* The session that holds the schema lock. */
typedef struct P2pLockHolder
{
	uint32_t pid;      /* 0 = not known; the other fields are then 0, too */
	bool idle;         /* in its transaction */
	uint64_t since_us; /* for how long it has been idle, or running a command */
	char role[64];
} P2pLockHolder;

typedef struct P2pLockAnswer
{
	bool permitted;
	uint64_t schema_seq;  /* no later transaction of the server has changed the schema */
	P2pLockHolder holder; /* if it is not permitted */
} P2pLockAnswer;

#define P2P_LOCK_MESSAGE_SIZE 96
void p2p_put_lock(P2pWriter *w, const P2pLockAsk *ask);
P2pStatus p2p_get_lock(P2pReader *r, P2pLockAsk *ask);
void p2p_put_lock_reply(P2pWriter *w, const P2pLockAnswer *answer);
P2pStatus p2p_get_lock_reply(P2pReader *r, P2pLockAnswer *answer);

typedef struct P2pRejoin
{
	uint64_t incarnation;               /* of the server that asks */
	uint8_t secret_hash[P2P_HASH_SIZE]; /* of the invite that the sender has created for itself */
} P2pRejoin;

#define P2P_REJOIN_SIZE (9 + P2P_HASH_SIZE)
void p2p_put_rejoin(P2pWriter *w, const P2pRejoin *rejoin);
P2pStatus p2p_get_rejoin(P2pReader *r, P2pRejoin *rejoin);

/* EVICTED contains a signed row of the membership log (src/pg/membership/membership.c). */
#define P2P_MEMBERSHIP_TAG "replp2p membership 1"
#define P2P_MEMBERSHIP_FREEZE 'f'
/* Write the start of the signed bytes of a row. */
void p2p_put_membership_start(P2pWriter *w, const P2pId *group, uint8_t change,
							  const P2pOrigin *subject);
/* Read EVICTED. Return whether it is a freeze of this subject, signed with this key. */
bool p2p_get_evicted(P2pReader *r, const P2pId *group, const P2pOrigin *subject,
					 const uint8_t key[P2P_PUBLIC_KEY_SIZE]);

/* Codes of ERROR, which tell the client what to do. ONLY APPEND. */
typedef enum P2pErrorCode
{
	P2P_ERROR_UNKNOWN_NODE = 1, /* the client is not a member here (yet): retry later */
	P2P_ERROR_INVITE_INVALID = 2,
	P2P_ERROR_INVITE_EXPIRED = 3,
	P2P_ERROR_INVITE_USED = 4,
	P2P_ERROR_NAME_TAKEN = 5,
	P2P_ERROR_NOT_READY = 6,
	P2P_ERROR_GONE = 7, /* the log was trimmed beyond the requested batches */
	P2P_ERROR_BAD_REQUEST = 8,
	P2P_ERROR_INTERNAL = 9,
	P2P_ERROR_UNREACHABLE = 10,  /* a setting cuts this link, for a drill */
	P2P_ERROR_INCOMPATIBLE = 11, /* encoding or version */
	P2P_ERROR_EVICTED = 12,      /* the client was evicted, which is final */
	P2P_ERROR_NO_DUMP = 13       /* pg_dump does not work on this node */
} P2pErrorCode;

typedef struct P2pError
{
	P2pErrorCode code;
	char text[P2P_TEXT_SIZE];
	/* the peer cannot send this origin's batches; other origins are not affected */
	bool has_origin;
	P2pOrigin origin;
} P2pError;

void p2p_put_origin_error(P2pWriter *w, P2pErrorCode code, const char *text,
						  const P2pOrigin *origin);
P2pStatus p2p_get_origin_error(P2pReader *r, P2pError *error);
void p2p_put_error(P2pWriter *w, P2pErrorCode code, const char *text);
P2pStatus p2p_get_error(P2pReader *r, P2pErrorCode *code, char text[P2P_TEXT_SIZE]);

#endif /* P2P_MESSAGE_H */
