/*
 * p2p_turn.h
 *	  The turn: all nodes run the same schema changes in the same order.
 *
 * A node changes the schema only in its turn. It gets the turn by votes, and ends it by a record in
 * its own change log. p2p_turn.c has the rules, and says why they suffice.
 *
 * The caller does this for one node, and protects the P2pTurn from concurrent use:
 *
 * - It passes each message of another member to p2p_turn_hear().
 * - After that, and whenever a fact has changed, it calls p2p_turn_step(). If is_dirty is set, it
 *   flushes `record` and clears the flag. Then it publishes p2p_turn_message().
 * - A schema transaction waits for p2p_turn_may_enter(), and sets is_busy.
 * - In the phase P2P_TURN_ENDING, the caller commits the record of p2p_turn_end().
 * - It adds the commands and ends of all nodes to the turn log.
 *
 * After a start, a P2pTurn is all zeros but for `record`. contrib/sim/turn runs this code.
 */
#ifndef P2P_TURN_H
#define P2P_TURN_H

#include "p2p_types.h"

/* The number of a turn. Numbers are ordered by these fields; the first turn is (0, 0, 1). */
typedef struct P2pTurnNumber
{
	uint64_t rank; /* how many turns were forced up to this one */
	P2pId forcer;  /* the node that forced the last of them */
	uint64_t count;
} P2pTurnNumber;

/* The record with which a node ends its turn. The founder of a group ends turn (0, 0, 0). */
typedef struct P2pTurnEnd
{
	P2pTurnNumber number;
	P2pOrigin tie_breaker; /* the voter that decides if exactly half of the voters agree */
	uint32_t nvoters;
	P2pOrigin voters[P2P_MAX_MEMBERS]; /* of the next turn */
} P2pTurnEnd;

/* What a node knows from the records that it has applied or committed. It commits with them. */
typedef struct P2pTurnLog
{
	P2pTurnEnd end;     /* the one with the greatest number */
	P2pTurnNumber used; /* the greatest turn that has a command */
	P2pOrigin user;     /* the owner of that turn */
} P2pTurnLog;

/* A vote for one request of a member. */
typedef struct P2pTurnVote
{
	P2pOrigin member;
	uint64_t request;
} P2pTurnVote;

/* All that a node says about the turn. Messages may be lost, repeated or late. */
typedef struct P2pTurnMessage
{
	P2pTurnNumber next;   /* the first turn that it does not know to be used */
	uint64_t request;     /* how many requests it has made so far */
	bool asks;            /* the last one is open, and is for `next` */
	P2pStamp waits_since; /* see P2pTurnFacts */
	bool retires;
	P2pTurnVote vote; /* for the greatest turn, since the others are over; request 0 = none */
} P2pTurnMessage;

/* What a node has heard from another member. The first five fields are those of its message. */
typedef struct P2pTurnPeer
{
	P2pTurnNumber next;
	uint64_t request;
	bool asks;
	P2pStamp waits_since;
	bool retires;
	P2pOrigin origin;
	bool has_our_vote;      /* for its open request */
	uint64_t voted_request; /* the last request of this node for which it has voted */
} P2pTurnPeer;

/* What must survive a restart. */
typedef struct P2pTurnRecord
{
	uint64_t request; /* how many requests this node has made */
	uint32_t npeers;
	P2pTurnPeer peers[P2P_MAX_MEMBERS];
} P2pTurnRecord;

typedef enum P2pTurnPhase
{
	P2P_TURN_IDLE = 0,
	P2P_TURN_ASKING,
	P2P_TURN_HOLDING,
	P2P_TURN_ENDING /* the node must commit the end of its turn */
} P2pTurnPhase;

/* One node's part in the turn. */
typedef struct P2pTurn
{
	P2pTurnRecord record;
	bool is_dirty; /* `record` must be flushed before the next message */
	P2pTurnPhase phase;
	P2pTurnNumber number; /* that the node asks for, holds or ends */
} P2pTurn;

/* A present or former member, as one node sees it. */
typedef struct P2pTurnMember
{
	P2pOrigin origin;
	bool is_gone;  /* it has left, or was evicted */
	bool is_alive; /* a guess, on which only progress depends */
	bool can_vote; /* its join is complete, so it should be a voter */
	bool is_spoke; /* by the membership that this node has applied */
} P2pTurnMember;

/* All else that the rules depend on. */
typedef struct P2pTurnFacts
{
	P2pOrigin self;
	P2pTurnLog turn_log;
	uint32_t nmembers;
	P2pTurnMember members[P2P_MAX_MEMBERS]; /* with this node; without released members */
	/* No member will apply more transactions of those that are gone than this node has applied. */
	bool evictions_are_final;
	bool all_are_updated; /* no member has a release that makes spokes voters */
	/* Since when a transaction has waited for the turn; 0 = none waits. Any clock will do. */
	P2pStamp waits_since;
	bool is_busy; /* a transaction has entered the turn, and `turn_log` may lack its commands */
	bool is_idle; /* none has done so for a while */
	bool retires; /* the node is about to stop, or is in maintenance */
} P2pTurnFacts;

/* Compare the numbers of two turns. Returns < 0, 0 or > 0, like memcmp(). */
int p2p_turn_compare(const P2pTurnNumber *a, const P2pTurnNumber *b);

/* Add a command of `author` in the turn `number` to the turn log. The order does not matter. */
void p2p_turn_note_command(P2pTurnLog *turn_log, const P2pTurnNumber *number,
						   const P2pOrigin *author);
/* Add the end of a turn to the turn log. The order does not matter. */
void p2p_turn_note_end(P2pTurnLog *turn_log, const P2pTurnEnd *end);

/* Return whether an end names a member as a voter of the next turn. */
bool p2p_turn_is_voter(const P2pTurnEnd *end, const P2pOrigin *origin);

/* Take in a message of the member `from`. It is ignored unless that is another present member. */
void p2p_turn_hear(P2pTurn *turn, const P2pTurnFacts *facts, const P2pOrigin *from,
				   const P2pTurnMessage *message);
/* Ask for the turn, take it or give it up, and vote. */
void p2p_turn_step(P2pTurn *turn, const P2pTurnFacts *facts);
/*
 * Fill in this node's message. Call it only after p2p_turn_step(), and not while is_dirty is set.
 */
void p2p_turn_message(const P2pTurn *turn, const P2pTurnFacts *facts, P2pTurnMessage *message);
/* Return whether two messages say the same. */
bool p2p_turn_messages_equal(const P2pTurnMessage *a, const P2pTurnMessage *b);

/* Return whether a schema transaction may begin. Its commands then name turn->number. */
bool p2p_turn_may_enter(const P2pTurn *turn, const P2pTurnFacts *facts);
/* Return the owner of the last turn if that has a command, but no end. Otherwise NULL. */
const P2pOrigin *p2p_turn_user(const P2pTurnLog *turn_log);
/* Take a turn without votes, unless this node has one. It ranks above all that the node knows. */
void p2p_turn_force(P2pTurn *turn, const P2pTurnFacts *facts);
/* Fill in the record that ends the turn. The phase must be P2P_TURN_ENDING. */
void p2p_turn_end(const P2pTurn *turn, const P2pTurnFacts *facts, P2pTurnEnd *end);

#endif /* P2P_TURN_H */
