/*
 * p2p_feed.h
 *	  The messages of a feed, which keeps a copy of some rows in another group (pg/feeds/).
 *
 * The side that connects sends each message as CALL replp2p.feed(...), and gets one reply:
 *
 *	  it receives		REQUEST -> ANSWER
 *	  it sends			OFFER -> REQUEST;  then for each round: ANSWER -> the next REQUEST
 *
 * A REFUSAL can take the place of each REQUEST that is a reply, and of each ANSWER.
 *
 *	  message	u8 version, u8 kind, and then
 *				REQUEST:  bool is_urgent, u32 budget, block position, block asks
 *				ANSWER:   bool has_changes, bool is_empty, bool is_isolated, u32 budget,
 *						  block position, block parts
 *				REFUSAL:  u8 reason, block text
 *	  ask		block schema, block table, 16 digest, block ignored, block waiting, u8 step,
 *				block piece
 *	  part		block schema, block table, u8 outcome, 16 digest, block columns, bool compares,
 *				block entries, u8 step, varint checked, block listed, block cursor, bool is_last
 *	  sum ask	varint 2^32, 16 zeros, varint rows, block cursor
 *	  column	block name, bool is_key, bool: is_fixed for the key, and otherwise is_withdrawn
 *	  entry		bool has_row, bool is_unsettled, block key, block row
 *	  tuple		for each value: varint 0 for NULL, or else 1 + its length, and its text
 *	  position	16 lineage, u32 released, varint n,
 *				n * { origin, 2 * { varint seq, i64 stamp } }, in ascending order of origin
 *
 * A sum ask is the piece of an ask with the step LIST, and its part has the step SUM. To a sender
 * of release 0.2.0, it is a cursor after the last row. So that sender answers with an empty LIST.
 *
 * Keys and rows are tuples. All names and values are in UTF-8. Decoded blocks point into the bytes
 * that were read. A function that reads an element of a list sets r->bad if it is malformed.
 */
#ifndef P2P_FEED_H
#define P2P_FEED_H

#include "p2p_message.h"

#define P2P_FEED_VERSION 1
#define P2P_FEED_DIGEST_SIZE 16
#define P2P_FEED_MAX_NAME 256
#define P2P_FEED_MAX_TEXT 256
#define P2P_FEED_MAX_POSITION (32 + P2P_MAX_MEMBERS * (P2P_ID_SIZE + 4 + 2 * 18))
/* A key fits into a B-tree entry, but its text can be longer. */
#define P2P_FEED_MAX_KEY (1024 * 1024)

/* The bytes of changed rows that a round may have. A piece has a quarter of that. */
#define P2P_FEED_MIN_BUDGET (16 * 1024)
#define P2P_FEED_MAX_BUDGET (8 * 1024 * 1024)
/* A sender withholds a larger row, and each side refuses a larger message. */
#define P2P_FEED_MAX_ROW_MB 32
#define P2P_FEED_MAX_MESSAGE_MB 128
#define P2P_FEED_MAX_ROW (P2P_FEED_MAX_ROW_MB * 1024 * 1024)
#define P2P_FEED_MAX_MESSAGE (P2P_FEED_MAX_MESSAGE_MB * 1024 * 1024)

/* ONLY APPEND. */
typedef enum P2pFeedKind
{
	P2P_FEED_REQUEST = 1,
	P2P_FEED_ANSWER = 2,
	P2P_FEED_OFFER = 3,
	P2P_FEED_REFUSAL = 4
} P2pFeedKind;

/* Why a round does not take place. ONLY APPEND. */
typedef enum P2pFeedReason
{
	P2P_FEED_FINE = 0,
	P2P_FEED_FAILED = 1,
	P2P_FEED_ELSEWHERE = 2,   /* another member of the group may be able to do it */
	P2P_FEED_OTHER_GROUP = 3, /* the position is that of another group */
	P2P_FEED_LOST = 4,        /* the sender has lost a transaction of the position */
	P2P_FEED_REASONS
} P2pFeedReason;

typedef struct P2pFeedMessage
{
	P2pFeedKind kind;
	bool is_urgent;   /* the receiver compares a table, and wants the next round at once */
	bool has_changes; /* a transaction since the position concerns the receiver */
	bool is_empty;    /* the answer has nothing but a position */
	bool is_isolated; /* the member has no contact with a majority, so its rows may be old */
	uint32_t budget;
	P2pBlock position; /* empty before the first round; the receiver does not decode it */
	P2pBlock tables;   /* asks or parts */
	P2pFeedReason reason;
	P2pBlock text;
} P2pFeedMessage;

/* What a round does for the comparison of a table. ONLY APPEND. */
typedef enum P2pFeedStep
{
	P2P_STEP_NONE = 0,
	P2P_STEP_CHECK = 1, /* the piece has { block key, u64 hash }: send the rows that differ */
	P2P_STEP_LIST = 2,  /* the piece is a cursor: list the keys after it */
	P2P_STEP_COPY = 3,  /* the piece is a cursor: send the rows after it */
	P2P_STEP_SUM = 4,   /* only in a part: it has the sum of the hashes of the next rows */
	P2P_STEPS
} P2pFeedStep;

/* A byte of P2pFeedAsk.ignored. Release 0.2.0 takes each but the first for IGNORED. ONLY APPEND. */
typedef enum P2pFeedColumnUse
{
	P2P_USE_WANTED = 0,
	P2P_USE_IGNORED = 1, /* the receiver lacks it */
	P2P_USE_DECLINED = 2 /* for all columns: the receiver cannot take the table as it is */
} P2pFeedColumnUse;

/* What a request says about one table. */
typedef struct P2pFeedAsk
{
	P2pBlock schema;
	P2pBlock table;
	uint8_t digest[P2P_FEED_DIGEST_SIZE]; /* of the sender's definition; zeros: none is known */
	P2pBlock ignored;                     /* a P2pFeedColumnUse for each column */
	P2pBlock waiting;                     /* keys, each as a block */
	P2pFeedStep step;
	P2pBlock piece;
} P2pFeedAsk;

/* Asks for the sum of at most so many rows after a cursor. */
typedef struct P2pFeedSumAsk
{
	uint64_t rows;
	P2pBlock cursor;
} P2pFeedSumAsk;

/* ONLY APPEND. */
typedef enum P2pFeedOutcome
{
	P2P_PART_NOT_SENT = 0,
	P2P_PART_DESCRIBED = 1, /* the digest has changed; the part has `columns`, and no rows */
	P2P_PART_ROWS = 2,
	P2P_PART_OUTCOMES
} P2pFeedOutcome;

/* What an answer says about one table. */
typedef struct P2pFeedPart
{
	P2pBlock schema;
	P2pBlock table;
	P2pFeedOutcome outcome;
	uint8_t digest[P2P_FEED_DIGEST_SIZE];
	P2pBlock columns; /* those of the key come first */
	bool compares;    /* the entries lack changes, so the table must be compared */
	P2pBlock entries;
	P2pFeedStep step;
	uint64_t checked; /* CHECK: the entries cover so many of the first keys. SUM: its rows */
	P2pBlock listed;  /* LIST: keys, each as a block. SUM: u64 */
	P2pBlock cursor;  /* but for CHECK: where the next piece begins; only the sender decodes it */
	bool is_last;
} P2pFeedPart;

typedef struct P2pFeedColumn
{
	P2pBlock name;
	bool is_key;
	bool is_fixed;     /* the sender's filter has one value for it, so the receiver may lack it */
	bool is_withdrawn; /* it is no longer sent: its values are NULL, and mean the default */
} P2pFeedColumn;

/* The row of a key, or that there is none. */
typedef struct P2pFeedEntry
{
	bool has_row;
	bool is_unsettled; /* the row can change without a transaction, so the key is waiting */
	P2pBlock key;
	P2pBlock row;
} P2pFeedEntry;

/* A transaction of an origin. A stamp of 0 is unknown. */
typedef struct P2pFeedPoint
{
	uint64_t seq;
	P2pStamp stamp;
} P2pFeedPoint;

typedef struct P2pFeedOrigin
{
	P2pOrigin origin;
	P2pFeedPoint read;   /* the last transaction that the receiver's snapshot has seen */
	P2pFeedPoint needed; /* no later one up to `read` concerns the receiver */
} P2pFeedOrigin;

/* Which snapshot of the sender a receiver shows. It is valid on each member of the sender. */
typedef struct P2pFeedPosition
{
	P2pId lineage;     /* identifies the group since its creation or restore */
	uint32_t released; /* the number of members that the group has released */
	uint32_t count;
	P2pFeedOrigin origins[P2P_MAX_MEMBERS];
} P2pFeedPosition;

void p2p_put_feed_message(P2pWriter *w, const P2pFeedMessage *message);
/* Decode a whole message, but not the elements of its lists. */
P2pStatus p2p_feed_message_read(P2pBlock bytes, P2pFeedMessage *message);

void p2p_put_feed_ask(P2pWriter *w, const P2pFeedAsk *ask);
void p2p_get_feed_ask(P2pReader *r, P2pFeedAsk *ask);
void p2p_put_feed_sum_ask(P2pWriter *w, const P2pFeedSumAsk *ask);
/* Decode the piece of a LIST. Returns false unless it is a valid sum ask. */
bool p2p_feed_sum_ask_read(P2pBlock piece, P2pFeedSumAsk *ask);
void p2p_put_feed_part(P2pWriter *w, const P2pFeedPart *part);
void p2p_get_feed_part(P2pReader *r, P2pFeedPart *part);
void p2p_put_feed_column(P2pWriter *w, const P2pFeedColumn *column);
void p2p_get_feed_column(P2pReader *r, P2pFeedColumn *column);
void p2p_put_feed_entry(P2pWriter *w, const P2pFeedEntry *entry);
void p2p_get_feed_entry(P2pReader *r, P2pFeedEntry *entry);
void p2p_put_feed_key(P2pWriter *w, const P2pBlock *key);
void p2p_get_feed_key(P2pReader *r, P2pBlock *key);
/* One value of a tuple. Its bytes are NULL for an SQL NULL. */
void p2p_put_feed_value(P2pWriter *w, const P2pBlock *value);
void p2p_get_feed_value(P2pReader *r, P2pBlock *value);

void p2p_put_feed_position(P2pWriter *w, const P2pFeedPosition *position);
P2pStatus p2p_feed_position_read(P2pBlock bytes, P2pFeedPosition *position);
/* Return the entry of an origin in a position, or NULL. */
const P2pFeedOrigin *p2p_feed_position_find(const P2pFeedPosition *position,
											const P2pOrigin *origin);

/* What a member of the sender knows about the origin of a P2pFeedOrigin. */
typedef struct P2pFeedFacts
{
	uint64_t seen;   /* the last seq that its snapshot sees */
	bool is_final;   /* it will never see a later one that exists now: its own, or beyond a cut */
	P2pStamp read;   /* the stamp that the transaction with the seq of `read` has here, or 0 */
	P2pStamp needed; /* likewise */
} P2pFeedFacts;

/*
 * Decide whether a member can continue from one entry of a position. Returns FINE, ELSEWHERE if the
 * member is behind, or LOST. With FINE, the member must read the origin's log after *after_seq.
 * facts->needed may be left 0 if `read` has the same known stamp here.
 */
P2pFeedReason p2p_feed_judge(const P2pFeedOrigin *entry, const P2pFeedFacts *facts,
							 uint64_t *after_seq);

#endif /* P2P_FEED_H */
