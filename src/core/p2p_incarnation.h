/*
 * p2p_incarnation.h
 *	  Which server counts as the node when a node and its clone both run.
 *
 * A clone is a second server that was started from a node's files or from a backup. It has the
 * node's key, so both servers could act as the node. The rules are:
 *
 * 1. At each start, a server generates a random number, its incarnation. It writes this number and
 *    the numbers of its earlier starts (its ancestors) to disk. Only then does it send a signed
 *    state, which contains all these numbers.
 * 2. A member follows one incarnation of each other member. It switches to a new incarnation that
 *    descends from the followed incarnation, because this means that the server has restarted.
 * 3. If a running incarnation hears of its own descendant, the descendant must be a clone. The
 *    incarnation denies the clone in its state. A restarted server is never denied, because its
 *    ancestors no longer run.
 * 4. An incarnation is young at first. A young incarnation acknowledges nothing, and members stop
 *    following it if its ancestor denies it. It becomes established after it has been in contact
 *    with members for some time.
 * 5. A member follows only one line of descent, and does not switch to an unrelated line. It tells
 *    each incarnation which incarnation it follows. If the member follows another line, the
 *    incarnation gives up: it accepts no writes and acknowledges nothing. A young incarnation gives
 *    up at once, and is then called a newcomer. An established incarnation gives up only after a
 *    delay, so that a young rival gives up first. If both are established, both give up, and are
 *    called disputed.
 * 6. An operator can decide for an incarnation, which records the time of the decision. The latest
 *    decision wins, and later starts inherit it.
 *
 * contrib/sim/incarnation tries these rules in all orders of events.
 */
#ifndef P2P_INCARNATION_H
#define P2P_INCARNATION_H

#include "p2p_buf.h"

/* The number of earlier starts of the server (ancestors) that a P2pIncarnation lists. */
#ifndef P2P_INCARNATION_EARLIER
#define P2P_INCARNATION_EARLIER 8
#endif

/*
 * Whether an incarnation may act as its node. One that has given up accepts no writes and
 * acknowledges nothing. ONLY APPEND.
 */
typedef enum P2pIncarnationStage
{
	P2P_INCARNATION_YOUNG = 0,       /* recently started; acknowledges nothing yet */
	P2P_INCARNATION_ESTABLISHED = 1, /* has been in contact with members for some time */
	P2P_INCARNATION_NEWCOMER = 2,    /* gave up while young, or by an operator's decision */
	P2P_INCARNATION_DISPUTED = 3     /* gave up after it was established */
} P2pIncarnationStage;

/*
 * One start of a node's server, and the starts from which it descends. All zeros means no
 * incarnation.
 */
typedef struct P2pIncarnation
{
	uint64_t id;      /* random number generated at this start */
	uint64_t decided; /* when an operator chose this incarnation or an ancestor; 0 = never */
	uint64_t denied;  /* id of a descendant that must be a clone; 0 = none */
	uint32_t number;  /* number of this start, counted from 1 */
	P2pIncarnationStage stage;
	uint64_t earlier[P2P_INCARNATION_EARLIER]; /* ids of ancestors, newest first; 0 = none */
} P2pIncarnation;

/* The result of p2p_incarnation_hear(): how a member treats an incarnation of another node. */
typedef enum P2pIncarnationHeard
{
	P2P_HEARD_FOLLOW, /* accept it as the node */
	P2P_HEARD_PAST,   /* an ancestor of the followed incarnation */
	P2P_HEARD_CLONE   /* a clone of the node */
} P2pIncarnationHeard;

/* What an incarnation does when it hears of another incarnation of the same node. */
typedef enum P2pIncarnationAct
{
	P2P_ACT_NOTHING,
	P2P_ACT_DENY,         /* the other incarnation is a clone */
	P2P_ACT_GIVE_UP,      /* stop acting as the node */
	P2P_ACT_GIVE_UP_LATER /* give up after a delay, unless the members follow it by then */
} P2pIncarnationAct;

/*
 * Update *incarnation for a new start of the server. id is the new random number, and must not be
 * 0. If the previous incarnation had given up acting as the node, the new incarnation has given up,
 * too.
 */
void p2p_incarnation_next(P2pIncarnation *incarnation, uint64_t id);

/*
 * Decide how a member treats a state that the incarnation `heard` has signed. `followed` is the
 * incarnation that the member has accepted as that node so far. Both can be the same incarnation.
 */
P2pIncarnationHeard p2p_incarnation_hear(const P2pIncarnation *followed,
										 const P2pIncarnation *heard);

/*
 * Decide what the running incarnation `self` does when it hears of `other`, an incarnation of the
 * same node. `followed` is true if the information comes from a member that accepts `other` as the
 * node.
 */
P2pIncarnationAct p2p_incarnation_act(const P2pIncarnation *self, const P2pIncarnation *other,
									  bool followed);

/*
 * Mark an incarnation as having given up, so that it accepts no writes and acknowledges nothing.
 * by_decision is true if an operator has chosen another incarnation.
 */
void p2p_incarnation_give_up(P2pIncarnation *incarnation, bool by_decision);

/*
 * Return whether the incarnation still acts as its node and accepts writes, that is, whether it has
 * not given up.
 */
bool p2p_incarnation_counts(const P2pIncarnation *incarnation);

/* Maximum size in bytes of an encoded incarnation. */
#define P2P_INCARNATION_MAX_SIZE (3 * 8 + 4 + 1 + 1 + P2P_INCARNATION_EARLIER * 8)

/* Write an incarnation. p2p_incarnation.c gives the format. */
void p2p_put_incarnation(P2pWriter *w, const P2pIncarnation *incarnation);

/* Read an incarnation. Sets r->bad if it is malformed. */
void p2p_get_incarnation(P2pReader *r, P2pIncarnation *incarnation);

#endif /* P2P_INCARNATION_H */
