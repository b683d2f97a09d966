/*
 * p2p_lock_message.h
 *	  What nodes tell each other about advisory locks. p2p_locks.c has the rules.
 *
 * A lock message goes from one member to another one, through further members if the two have no
 * link. It may be lost, repeated or late. LOCKS and its reply each have any number of them:
 *
 *	  origin from, origin to, u8 relays, u8 kind, and then
 *
 *	  ASK		wish, u64 ticket, u8 is_try
 *	  BUSY		wish, u64 ticket
 *	  GRANT		wish, u64 ticket, varint seq, u8 was_held, u8 is_standing, varint standing_seq
 *	  PING		u64 ticket
 *	  PONG		u64 ticket, u8 is_standing, varint standing_seq
 *	  RETIRE	nothing
 *	  HOLD		wish, u32 pid
 *	  CLASH		wish, u32 pid
 *	  PROBE		wish, u64 waiter, i64 began, u32 round, u8 hops, u64 table
 *
 *	  wish		u64 key, u8 is_pair, u8 is_shared, i64 since
 */
#ifndef P2P_LOCK_MESSAGE_H
#define P2P_LOCK_MESSAGE_H

#include "p2p_buf.h"

/* The most members that pass a message on: two hubs between spokes, and one for a broken link. */
#define P2P_LOCK_MAX_RELAYS 3
/* No encoded message is longer. */
#define P2P_LOCK_MESSAGE_MAX_SIZE 100

/* The name of an advisory lock. */
typedef struct P2pLockKey
{
	uint64_t number;
	bool is_pair; /* of two 32-bit numbers, the first in the upper half */
} P2pLockKey;

/* A lock that a session wants or has. */
typedef struct P2pLockWish
{
	P2pLockKey key;
	bool is_shared;
	P2pStamp since; /* the lower value goes first. Only fairness depends on the clocks */
} P2pLockWish;

/* ONLY APPEND. */
typedef enum P2pLockKind
{
	P2P_LOCK_ASK = 1,    /* may a session of the sender have this lock? */
	P2P_LOCK_BUSY = 2,   /* not now */
	P2P_LOCK_GRANT = 3,  /* yes, when the sender's transactions up to seq are applied */
	P2P_LOCK_PING = 4,   /* does the receiver answer? */
	P2P_LOCK_PONG = 5,   /* yes */
	P2P_LOCK_RETIRE = 6, /* the sender is about to stop, and offers a standing grant for a PING */
	P2P_LOCK_HOLD = 7,   /* a session of the sender has this lock, perhaps without a grant */
	P2P_LOCK_CLASH = 8,  /* the answer to that: so has a session of the sender */
	P2P_LOCK_PROBE = 9   /* a search for a deadlock has reached a wait for the receiver */
} P2pLockKind;

/* A search for a deadlock. It follows the waits that begin at one request. */
typedef struct P2pLockProbe
{
	uint64_t waiter; /* P2pLockRequest.id of that request */
	P2pStamp began;  /* and when it was made */
	uint32_t round;  /* counts its searches */
	uint8_t hops;    /* the waits for other nodes that the search has followed */
	uint64_t table;  /* if not 0, the last wait is for the table with this hash, and has no wish */
} P2pLockProbe;

typedef struct P2pLockMessage
{
	P2pLockKind kind;
	P2pLockWish wish;
	uint64_t ticket; /* of an ASK or PING, and of the answer to it */
	bool is_try;     /* the session does not wait if the answer is BUSY */
	uint64_t seq;
	bool was_held; /* `seq` is known to be that of this lock, and not of one with a similar key */
	bool is_standing; /* the answer also grants all locks, until its sender asks for one */
	uint64_t standing_seq;
	uint32_t pid; /* 0 = a prepared transaction */
	P2pLockProbe probe;
} P2pLockMessage;

/* A message with its way. */
typedef struct P2pLockEnvelope
{
	P2pOrigin from;
	P2pOrigin to;
	uint8_t relays; /* that have passed it on so far */
	P2pLockMessage message;
} P2pLockEnvelope;

/* Return whether two sessions cannot have these locks at the same time. */
bool p2p_lock_wishes_conflict(const P2pLockWish *a, const P2pLockWish *b);
/* Return whether two wishes are for the same lock in the same mode. */
bool p2p_lock_wishes_match(const P2pLockWish *a, const P2pLockWish *b);

void p2p_put_lock_envelope(P2pWriter *w, const P2pLockEnvelope *envelope);
/* Read one envelope. Sets r->bad if it is malformed. */
void p2p_get_lock_envelope(P2pReader *r, P2pLockEnvelope *envelope);

#endif /* P2P_LOCK_MESSAGE_H */
