/*
 * p2p_message.h
 *	  Messages between nodes within a session: one request, one reply. The first byte of the plain
 *	  text is the kind. ONLY APPEND to the kinds.
 *
 *	  GOSSIP       client's clock, digest of the states it knows, states it pushes, suspicions about
 *				   members that do not answer (p2p_swim.h), events (p2p_event.h)
 *	  GOSSIP_REPLY server's clock, digest, states newer than the client's digest, suspicions
 *	  PULL         long poll: cursors of the origins wanted, wait_ms, max_bytes,
 *				   max_replies
 *	  PULL_REPLY   batches, verbatim; fragments of long batches, if the PULL has reply_bytes
 *	  PUSH         the client's incarnation, and batches as in PULL_REPLY. The reply is a PULL for
 *				   the next ones. A server requests it with wants_push in GOSSIP_REPLY
 *	  PACKED       a short PULL_REPLY or PUSH, compressed (p2p_dictionary.h)
 *	  DELTA        a GOSSIP or GOSSIP_REPLY, without what it repeats of earlier ones (p2p_delta.h)
 *	  ACKS         another reply to PULL: what the server has stored and applied of the client's own
 *				   transactions. A client requests it with the awaits_ fields of GOSSIP
 *	  JOIN_CHECK / JOIN  a joiner's name, dsn and invite secret; reply JOIN_REPLY
 *	  COPY         what a joiner copies (p2p_copy.h); any number of COPY_REPLY
 *	  COMPARE      a table that is to be compared (p2p_compare.h); any number of COPY_REPLY
 *	  FETCH        rows of a table of which the sender has no replica (p2p_fetch.h); any number of
 *				   COPY_REPLY
 *	  REJOIN       a member that has lost its state asks to be evicted and invited again; the reply
 *				   is the kind REJOIN alone
 *	  TUNNEL       u64 incarnation: a spoke offers this connection to its hub; the reply is the kind
 *				   TUNNEL alone (src/pg/spokes/tunnel.h)
 *	  LOCKS        messages about advisory locks (p2p_lock_message.h); so is the reply
 *	  FEEDS        asks how the rounds with partners have ended (p2p_feed_report.h); so is the reply
 *	  EVICTED      the reply to GOSSIP of an evicted node: a signed freeze of this node
 *				   (src/pg/membership/membership.c), up to the end
 *	  ERROR        code and text; then an origin, if only its change log is concerned
 *
 * A state describes a member. The member signs it (tag "replp2p state 1"), and every other member
 * passes it on. So acks and new addresses also reach nodes that have no link to the member. ACKS is
 * not signed: it concerns only the client, and costs much less.
 *
 * A member signs its state again every few seconds, as a heartbeat. A renewal then takes the place
 * of the state. p2p_spread.c says who sends which states.
 */
#ifndef P2P_MESSAGE_H
#define P2P_MESSAGE_H

#include "p2p_batch.h"
#include "p2p_finding.h"
#include "p2p_incarnation.h"
#include "p2p_swim.h"
#include "p2p_turn.h"
#include "p2p_vector.h"

/*
 * The first byte of a message between nodes. The head of this file describes each kind. ONLY
 * APPEND.
 */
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
	P2P_MSG_COMPARE = 13,
	P2P_MSG_EVICTED = 14,
	P2P_MSG_REJOIN = 15,
	P2P_MSG_ACKS = 16,
	P2P_MSG_FETCH = 17,
	P2P_MSG_VOTE = 18,
	P2P_MSG_PUSH = 19,
	P2P_MSG_PACKED = 20,
	P2P_MSG_DELTA = 21,
	P2P_MSG_TUNNEL = 22,
	P2P_MSG_LOCKS = 23,
	P2P_MSG_FEEDS = 24
} P2pMessageKind;

/* The stage of its membership that a node reports in its state. ONLY APPEND. */
typedef enum P2pNodePhase
{
	P2P_PHASE_JOINING = 1,
	P2P_PHASE_ACTIVE = 2,
	P2P_PHASE_LEAVING = 3
} P2pNodePhase;

/* To what extent clients of other nodes can use the tables of a node. ONLY APPEND. */
typedef enum P2pService
{
	P2P_SERVICE_NONE = 0,   /* not at all: the node is joining or leaving, or has lost its state */
	P2P_SERVICE_BEHIND = 1, /* the node lacks changes that are some seconds old */
	P2P_SERVICE_FULL = 2
} P2pService;

#define P2P_DSN_SIZE 1024
#define P2P_LOCATION_SIZE 64
#define P2P_TEXT_SIZE 512  /* size of a buffer for the text of an ERROR */
#define P2P_SECRET_SIZE 32 /* size of the secret of an invite */

/* A state: the signed description that a member publishes about itself. */
typedef struct P2pNodeState
{
	uint8_t protocol; /* protocol version in which the state is written */
	uint8_t reads;    /* newest protocol version that the node can read and apply */
	P2pOrigin node;
	/*
	 * Increases with each new state, also across a restart. So its start value must come from the
	 * clock.
	 */
	uint64_t counter;
	P2pNodePhase phase;
	uint64_t log_bytes;  /* total size of the node's change logs of all origins */
	P2pVector stored;    /* the transactions that are durable in its change logs */
	P2pVector oldest;    /* first seq of each origin in its logs; 0 = none */
	P2pVector ack;       /* its applied vector at one position of its WAL, including its own seq */
	uint64_t dsn_serial; /* increases with each new dsn; 0 = the dsn given at admission */
	char dsn[P2P_DSN_SIZE];           /* where the other members reach the node */
	P2pIncarnation incarnation;       /* incarnation of the server that signed the state */
	P2pReport report;                 /* the problems that the node has detected on itself */
	char location[P2P_LOCATION_SIZE]; /* where its server is; "" = not known */
	/*
	 * The stamp of a waiting synchronous commit that blocks the node's apply worker, or 0 if there
	 * is none (p2p_awaited.c).
	 */
	P2pStamp yields_to;
	P2pService service;
	P2pTurnMessage turn_message; /* its part in the turn for schema changes */
	uint32_t turn_session_pid; /* the session that has the turn while another member waits; or 0 */
	/* All states from this counter on differ only in counter and report.age_s; 0 = not known. */
	uint64_t same_since;
	/* the signed bytes, as received or sealed */
	const uint8_t *bytes;
	size_t length;
} P2pNodeState;

/*
 * Maximum size in bytes of an encoded state. The format is: u8 protocol, group id, u8 reads, node
 * (id, u32 epoch), u64 counter, u8 phase, u64 log_bytes, vectors stored, oldest, ack, u64
 * dsn_serial, text dsn, incarnation, report (p2p_finding.h), text location, i64 yields_to, u8
 * service, turn message, u32 turn_session_pid, u64 same_since; then a signature of 64 bytes over
 * everything before it. A turn message is: varint rank, id forcer, varint count, varint request, u8
 * asks, i64 waits_since, u8 retires, and the vote: origin, varint request. ONLY APPEND to phases.
 */
#define P2P_STATE_MAX_SIZE \
	(189 + 3 * P2P_VECTOR_MAX_SIZE + P2P_DSN_SIZE + P2P_INCARNATION_MAX_SIZE + \
	 P2P_REPORT_MAX_SIZE + P2P_LOCATION_SIZE + P2P_SIGNATURE_SIZE)

/*
 * Encode and sign a member's state. The result goes to `memory`, which needs P2P_STATE_MAX_SIZE
 * bytes. Sets state->bytes and state->length.
 */
P2pStatus p2p_state_seal(P2pNodeState *state, const P2pId *group,
						 const uint8_t secret_key[P2P_SECRET_KEY_SIZE], uint8_t *memory,
						 size_t capacity);

/* Decode a member's state without verifying its signature. state->bytes points into `bytes`. */
P2pStatus p2p_state_parse(const void *bytes, size_t length, P2pNodeState *state);

P2pStatus p2p_state_verify(const P2pNodeState *state, const P2pId *group,
						   const uint8_t public_key[P2P_PUBLIC_KEY_SIZE]);

/* A renewal: all that distinguishes a state from earlier ones with the same content. */
typedef struct P2pRenewal
{
	P2pOrigin node;
	uint64_t same_since;
	uint64_t counter;
	uint32_t age_s;
	uint8_t signature[P2P_SIGNATURE_SIZE]; /* of the whole new state */
} P2pRenewal;

/* Return whether the encoding of a state differs from that of a sealed one only in what a renewal
 * has. */
bool p2p_state_is_same(const P2pNodeState *state, const P2pNodeState *sealed);

/* Return the renewal of a sealed or parsed state. */
P2pRenewal p2p_renewal_of(const P2pNodeState *state);

/* Return whether a renewal is enough for a peer that has the state with known_counter. */
bool p2p_renewal_suffices(const P2pRenewal *renewal, uint64_t known_counter);

/*
 * Turn *state into the later state that a renewal describes, and encode it in `memory`, which needs
 * P2P_STATE_MAX_SIZE bytes. The caller must verify the result. Return false if the renewal does not
 * continue this state.
 */
bool p2p_state_renew(P2pNodeState *state, const P2pRenewal *renewal, uint8_t *memory);

/*
 * An entry in the digest of a GOSSIP message. It identifies the newest state of one member that the
 * sender knows.
 */
typedef struct P2pDigestEntry
{
	P2pOrigin node;
	uint64_t counter;     /* P2pNodeState.counter of that state */
	uint64_t incarnation; /* the incarnation that the sender accepts as this member */
} P2pDigestEntry;

/* An encoded state, batch or list of events within a message. */
typedef struct P2pBlock
{
	const uint8_t *bytes;
	size_t length;
} P2pBlock;

/*
 * An entry in a GOSSIP message about an unresponsive member. The fields are those of
 * P2pSwimSuspicion, but identify members by their origins instead of their local numbers.
 */
typedef struct P2pGossipSuspicion
{
	P2pOrigin member;
	uint64_t counter;
	uint32_t naccusers;
	P2pOrigin accusers[P2P_SWIM_ACCUSERS];
	bool asks;
	P2pOrigin asker; /* zeros unless asks */
} P2pGossipSuspicion;

/* Which states of other members the sender of a message needs from its receiver. ONLY APPEND. */
typedef enum P2pRelays
{
	P2P_RELAYS_ALL = 0,  /* it has no link to the receiver, or the session has no way to say it */
	P2P_RELAYS_SOME = 1, /* a link between it and some other live member is missing */
	P2P_RELAYS_NONE = 2
} P2pRelays;

/* The contents of a GOSSIP or GOSSIP_REPLY message. */
typedef struct P2pGossip
{
	int64_t clock; /* the sender's clock, microseconds since 2000 */
	/*
	 * For how long the sender wants to get an ACKS message promptly when the receiver has stored
	 * (awaits_stored_ms) or applied (awaits_applied_ms) its transactions. 0 means that the sender
	 * is not waiting.
	 */
	uint32_t awaits_stored_ms;
	uint32_t awaits_applied_ms;
	/*
	 * For how long the sender wants to get new states promptly. Unlike ACKS, a state acknowledges
	 * the transactions of all origins.
	 */
	uint32_t awaits_state_ms;
	uint32_t ndigest;
	P2pDigestEntry digest[P2P_MAX_MEMBERS];
	uint32_t nstates;
	P2pBlock states[P2P_MAX_MEMBERS]; /* encoded and signed states of members */
	uint32_t nsuspicions;
	P2pGossipSuspicion suspicions[P2P_MAX_MEMBERS];
	uint32_t nrenewals;
	P2pRenewal renewals[P2P_MAX_MEMBERS];
	bool is_brief; /* the digest covers only the client, in a reply too */
	/* Only in a reply, for flow control (p2p_flow.h). Unlike an ack, this need not be durable. */
	uint64_t applied_seq; /* the client's last transaction that the server has applied */
	bool cannot_apply;    /* the next one is paused, held, blocked or failing */
	bool wants_push;      /* only in a reply: the server gets no connection to the client's node */
	P2pBlock events;      /* only in a request: p2p_events_send() */
	uint64_t events_digest; /* only in a reply: of the server's event log, with these events */
	P2pRelays relays;
} P2pGossip;

/* Sizes in bytes of what precedes the digest of a message, with the kind, and of a digest entry. */
#define P2P_GOSSIP_HEAD_SIZE 21
#define P2P_DIGEST_ENTRY_SIZE (P2P_ID_SIZE + 4 + 8 + 8)

/*
 * Write a gossip message. kind is P2P_MSG_GOSSIP or P2P_MSG_GOSSIP_REPLY.
 *
 * In this file, all functions that write a message write the kind byte first. All functions that
 * read a message expect the reader to be positioned after the kind byte.
 */
void p2p_put_gossip(P2pWriter *w, P2pMessageKind kind, const P2pGossip *gossip);

P2pStatus p2p_get_gossip(P2pReader *r, P2pGossip *gossip);

/* Return an upper bound of the size in bytes of the encoded message. */
size_t p2p_gossip_size(const P2pGossip *gossip);

/*
 * One origin whose batches a PULL requests, and where the client's change log of that origin ends.
 */
typedef struct P2pPullWant
{
	P2pOrigin origin;
	uint64_t after_seq; /* the last complete transaction that the client has */
	uint32_t parts;     /* number of parts of the next transaction that the client has */
	bool from_start;    /* the client's log is empty, so begin with the oldest batch */
	uint32_t offset;    /* bytes of the next batch that the client has; only with reply_bytes */
} P2pPullWant;

/* A PULL request, with which a client asks a peer for batches. */
typedef struct P2pPull
{
	uint32_t wait_ms;   /* if there is no batch within this time, the reply is empty */
	uint32_t max_bytes; /* size limit; the first batch is sent even if it is larger */
	/* maximum number of replies (0 means 1); each is sent as soon as there is a batch */
	uint32_t max_replies;
	uint32_t nwants;
	P2pPullWant wants[P2P_MAX_MEMBERS];
	/*
	 * If not 0, the server sends max_bytes as several replies, which count as one for max_replies.
	 * All but the last have at least reply_bytes, and about twice as many at most. A longer batch
	 * is sent in fragments.
	 */
	uint32_t reply_bytes;
	bool continues; /* only with reply_bytes: the request does not end after max_bytes */
} P2pPull;

#define P2P_PULL_MAX_SIZE (25 + P2P_MAX_MEMBERS * 48)
void p2p_put_pull(P2pWriter *w, const P2pPull *pull);
P2pStatus p2p_get_pull(P2pReader *r, P2pPull *pull);

/* Write the kind byte of a PULL_REPLY. The caller then appends each batch with p2p_put_block(). */
void p2p_put_pull_reply_start(P2pWriter *w);

/*
 * Read the next batch of a PULL_REPLY. Returns P2P_OK, P2P_END after the last batch, or
 * P2P_CORRUPT.
 */
P2pStatus p2p_pull_reply_next(P2pReader *r, P2pBlock *batch);

/* Some bytes of a batch. In a PULL_REPLY or PUSH, a fragment can take the place of a batch. */
typedef struct P2pFragment
{
	P2pOrigin origin;
	P2pSpan span;
	uint32_t batch_length;
	uint32_t offset; /* of `bytes` in the batch */
	P2pBlock bytes;
} P2pFragment;

/* Maximum size in bytes of an encoded fragment without its bytes, with the length of its block. */
#define P2P_FRAGMENT_OVERHEAD 64

/* Append a fragment to a PULL_REPLY. */
void p2p_put_fragment(P2pWriter *w, const P2pFragment *fragment);
/* Return whether a result of p2p_pull_reply_next() is a fragment, and not a whole batch. */
bool p2p_is_fragment(const P2pBlock *block);
/* Read a fragment. Its bytes point into the block, are not empty, and end within batch_length. */
P2pStatus p2p_get_fragment(const P2pBlock *block, P2pFragment *fragment);

/* A PUSH request, with which a client sends its own batches. */
typedef struct P2pPush
{
	uint64_t incarnation; /* of the client */
	P2pBlock batches;     /* for p2p_pull_reply_next(); it can be empty */
} P2pPush;

/* Size in bytes of a PUSH without its batches. */
#define P2P_PUSH_HEADER_SIZE 9

void p2p_put_push(P2pWriter *w, const P2pPush *push);
/* Read a PUSH request. The batches point into the message, and are not checked. */
P2pStatus p2p_get_push(P2pReader *r, P2pPush *push);

/*
 * An ACKS message, in which the answering node (the server) says how many of the client's own
 * transactions it has stored and applied.
 */
typedef struct P2pAcks
{
	uint64_t incarnation; /* incarnation of the server */
	uint64_t counter; /* counter of the server's newest state; these acks are at least as recent */
	uint64_t stored_seq;
	uint64_t applied_seq;
	P2pStamp yields_to; /* see P2pNodeState.yields_to */
} P2pAcks;

#define P2P_ACKS_SIZE 41

/* Write an ACKS message of P2P_ACKS_SIZE bytes. */
void p2p_put_acks(P2pWriter *w, const P2pAcks *acks);

/* Read an ACKS message. r must be positioned after the kind byte. */
P2pStatus p2p_get_acks(P2pReader *r, P2pAcks *acks);

/* A JOIN or JOIN_CHECK request, in which a joining node describes itself to its sponsor. */
typedef struct P2pJoin
{
	uint8_t secret[P2P_SECRET_SIZE]; /* the secret of the invite */
	char name[64];
	char dsn[P2P_DSN_SIZE];
	uint32_t server_version; /* PG_VERSION_NUM */
	char encoding[32];       /* encoding of the joining database */
} P2pJoin;

#define P2P_JOIN_MAX_SIZE (P2P_SECRET_SIZE + 64 + P2P_DSN_SIZE + 128)

/* Write the request of a joining node. kind is P2P_MSG_JOIN_CHECK or P2P_MSG_JOIN. */
void p2p_put_join(P2pWriter *w, P2pMessageKind kind, const P2pJoin *join);

P2pStatus p2p_get_join(P2pReader *r, P2pJoin *join);

/* The sponsor's reply to JOIN or JOIN_CHECK. */
typedef struct P2pJoinReply
{
	char group_name[64];
	P2pOrigin sponsor;
	char sponsor_name[64];
	/* a seq of the sponsor that includes the admission; 0 in the reply to JOIN_CHECK */
	uint64_t admission_seq;
} P2pJoinReply;

void p2p_put_join_reply(P2pWriter *w, const P2pJoinReply *reply);
P2pStatus p2p_get_join_reply(P2pReader *r, P2pJoinReply *reply);

/*
 * A REJOIN request, with which a member that has lost its state asks to be evicted and invited
 * again.
 */
typedef struct P2pRejoin
{
	uint64_t incarnation; /* incarnation of the asking server */
	/* hash of the secret of an invite that the sender has created for itself */
	uint8_t secret_hash[P2P_HASH_SIZE];
	uint64_t requester; /* tells the asking server from other standbys of the same member */
	bool only_asks;     /* whether the member is silent; nobody is evicted yet */
	bool is_automatic;  /* no operator has called for this */
} P2pRejoin;

#define P2P_REJOIN_SIZE (18 + P2P_HASH_SIZE)

/* Write a REJOIN request of P2P_REJOIN_SIZE bytes. */
void p2p_put_rejoin(P2pWriter *w, const P2pRejoin *rejoin);

/* Read a REJOIN request. r must be positioned after the kind byte. */
P2pStatus p2p_get_rejoin(P2pReader *r, P2pRejoin *rejoin);

/*
 * The tag under which rows of the membership log are signed, and the kind of change that denotes a
 * freeze (src/pg/membership/membership.c). An EVICTED message contains one signed freeze.
 */
#define P2P_MEMBERSHIP_TAG "replp2p membership 1"
#define P2P_MEMBERSHIP_FREEZE 'f'

/*
 * Write the first fields of the bytes that are signed for a row of the membership log. change is
 * the kind of the row, such as P2P_MEMBERSHIP_FREEZE. subject is the node that the row is about.
 */
void p2p_put_membership_start(P2pWriter *w, const P2pId *group, uint8_t change,
							  const P2pOrigin *subject);

/*
 * Read an EVICTED message. Returns whether the message contains a freeze of the node `subject` in
 * `group`, signed with the public key `key`.
 */
bool p2p_get_evicted(P2pReader *r, const P2pId *group, const P2pOrigin *subject,
					 const uint8_t key[P2P_PUBLIC_KEY_SIZE]);

/* The code in an ERROR message, which tells the client what to do. ONLY APPEND. */
typedef enum P2pErrorCode
{
	/* the answering node does not know the client as a member (yet); retry later */
	P2P_ERROR_UNKNOWN_NODE = 1,
	P2P_ERROR_INVITE_INVALID = 2,
	P2P_ERROR_INVITE_EXPIRED = 3,
	P2P_ERROR_INVITE_USED = 4,
	P2P_ERROR_NAME_TAKEN = 5,
	P2P_ERROR_NOT_READY = 6,
	P2P_ERROR_GONE = 7, /* the log was trimmed beyond the requested batches */
	P2P_ERROR_BAD_REQUEST = 8,
	P2P_ERROR_INTERNAL = 9,
	P2P_ERROR_UNREACHABLE = 10,  /* a setting blocks this link, for a drill */
	P2P_ERROR_INCOMPATIBLE = 11, /* encoding or version */
	P2P_ERROR_EVICTED = 12,      /* the client was evicted, which is final */
	P2P_ERROR_NO_DUMP = 13,      /* pg_dump does not work on this node */
	P2P_ERROR_LOST = 14,         /* this node has lost its state */
	P2P_ERROR_RESTORED = 15, /* the group has begun again on this node, which awaits the client */
	P2P_ERROR_HUBS = 16      /* the client cannot be a spoke of the hubs that it names */
} P2pErrorCode;

/* The contents of an ERROR message. */
typedef struct P2pError
{
	P2pErrorCode code;
	char text[P2P_TEXT_SIZE];
	/* If true, the peer cannot send the batches of `origin`. Other origins are not affected. */
	bool has_origin;
	P2pOrigin origin;
} P2pError;

void p2p_put_origin_error(P2pWriter *w, P2pErrorCode code, const char *text,
						  const P2pOrigin *origin);
P2pStatus p2p_get_origin_error(P2pReader *r, P2pError *error);
void p2p_put_error(P2pWriter *w, P2pErrorCode code, const char *text);
P2pStatus p2p_get_error(P2pReader *r, P2pErrorCode *code, char text[P2P_TEXT_SIZE]);

#endif /* P2P_MESSAGE_H */
