/*
 * p2p_incarnation.h
 *	  Which of two running copies of a node counts.
 *
 * Somebody starts a copy of a node's disk, or a backup. Both copies have the same key, and each
 * could speak in the name of the node. The rules are:
 *
 * 1. Each start of a server makes a random number, its incarnation. It writes this number and those
 *    of the starts before it to the disk. Only then does it send a signed state, which has all of
 *    them.
 * 2. A member follows one incarnation of each other member. It follows the next one if that
 *    descends from the first: the server has restarted.
 * 3. An incarnation that hears of a descendant of itself still runs, so the descendant is a copy.
 *    It denies the copy in its state. Nobody can deny a restarted server, because its ancestors
 *    have ended.
 * 4. An incarnation is young at first. It acknowledges nothing, and members turn away from it if
 *    its ancestor denies it. It is settled after some time in contact with members.
 * 5. A member follows neither two lines nor a line that it does not know from the first. It tells
 *    an incarnation which one it follows. If that is another line, the incarnation gives up: it
 *    accepts no writes and acknowledges nothing. A young one is a newcomer, and does so at once. A
 *    settled one does so later, so that a newcomer gives up first. If two have settled, both give
 *    up: they are disputed.
 * 6. The decision of an operator is a time. The greatest one wins, and later starts inherit it.
 *
 * contrib/sim/incarnation tries these rules in all orders of events.
 */
#ifndef P2P_INCARNATION_H
#define P2P_INCARNATION_H

#include "p2p_buf.h"

/* Number of earlier starts that an incarnation names. */
#ifndef P2P_INCARNATION_EARLIER
#define P2P_INCARNATION_EARLIER 8
#endif

/* ONLY APPEND */
typedef enum P2pIncarnationStanding
{
	P2P_INCARNATION_YOUNG = 0,
	P2P_INCARNATION_SETTLED = 1,
	P2P_INCARNATION_NEWCOMER = 2, /* it has given up for another copy */
	P2P_INCARNATION_DISPUTED = 3  /* the same, but it had settled */
} P2pIncarnationStanding;

/* All zeros: none. */
typedef struct P2pIncarnation
{
	uint64_t id;
	uint64_t decided; /* time of an operator's decision for it; 0 = none */
	uint64_t denied;  /* a descendant that is a copy; 0 = none */
	uint32_t number;  /* of this start, counted from 1 */
	P2pIncarnationStanding standing;
	uint64_t earlier[P2P_INCARNATION_EARLIER]; /* the last one first; 0 = none */
} P2pIncarnation;

/* What a member does with an incarnation that it hears of. */
typedef enum P2pIncarnationHeard
{
	P2P_HEARD_FOLLOW,
	P2P_HEARD_PAST, /* an ancestor of the one that it follows */
	P2P_HEARD_CLONE /* another copy of the node */
} P2pIncarnationHeard;

/* What an incarnation does when it hears of another one of the same node. */
typedef enum P2pIncarnationAct
{
	P2P_ACT_NOTHING,
	P2P_ACT_DENY, /* the other one is a copy of this one */
	P2P_ACT_GIVE_UP,
	P2P_ACT_GIVE_UP_LATER /* unless it is followed until then */
} P2pIncarnationAct;

/* Make the next incarnation of a node. It has given up if the last one had. */
void p2p_incarnation_next(P2pIncarnation *incarnation, uint64_t id);
/* A member follows one incarnation, and hears of another, or a later state of the same one. */
P2pIncarnationHeard p2p_incarnation_hear(const P2pIncarnation *followed,
										 const P2pIncarnation *heard);
/* An incarnation hears of another one. followed: from a member that follows the other one. */
P2pIncarnationAct p2p_incarnation_act(const P2pIncarnation *self, const P2pIncarnation *other,
									  bool followed);
/* Give up. by_decision: an operator has decided for the other one. */
void p2p_incarnation_give_up(P2pIncarnation *incarnation, bool by_decision);
/* Does it accept writes? */
bool p2p_incarnation_counts(const P2pIncarnation *incarnation);

#define P2P_INCARNATION_MAX_SIZE (3 * 8 + 4 + 1 + 1 + P2P_INCARNATION_EARLIER * 8)
void p2p_put_incarnation(P2pWriter *w, const P2pIncarnation *incarnation);
void p2p_get_incarnation(P2pReader *r, P2pIncarnation *incarnation);

#endif /* P2P_INCARNATION_H */
