/*
 * p2p_evict.h
 *	  Evictions: what each member announces when a node is evicted, which transactions of that node
 *	  count, and when it stops counting for stability.
 *
 * An eviction is a row of the membership log, in the stream of the member that evicts. Each member
 * that applies the row closes the evicted node: it no longer asks that node for anything, and no
 * longer answers it. Then it announces this in its own stream with a freeze: "I have closed X, and
 * store X up to seq." p2p_evict.c explains why this suffices.
 */
#ifndef P2P_EVICT_H
#define P2P_EVICT_H

#include "p2p_vector.h"

/*
 * The status of a node as a member sees it, according to the membership changes that the member has
 * applied.
 */
typedef enum P2pStanding
{
	P2P_STANDING_NONE = 0,
	P2P_STANDING_MEMBER,
	P2P_STANDING_LEFT, /* announced its leave in its own stream */
	P2P_STANDING_EVICTED
} P2pStanding;

/* One node, as seen by a member that may have to freeze it. */
typedef struct P2pClosing
{
	P2pStanding standing;
	bool closed;         /* the member no longer accepts anything from the node */
	bool frozen;         /* the member has frozen it before, ... */
	uint64_t frozen_seq; /* ... and said that it stores it up to this seq */
	uint64_t stored_seq; /* durable now, and nothing is still being stored */
	bool tell;           /* out: write a freeze, or repeat it, with stored_seq */
} P2pClosing;

/* Decide which freezes a member has to write, all in one transaction; false: none. */
bool p2p_evict_freezes(P2pClosing *nodes, uint32_t n);

/* Has `member` frozen node `gone`? If so, *seq is the seq up to which it stores that node. */
typedef bool (*P2pFrozenSeq)(void *arg, uint32_t member, uint32_t gone, uint64_t *seq);

/*
 * Find the cut of each node that is gone: the last seq of that node that any member stores, now or
 * later. Returns false if a member's freeze is missing, so that the cuts are not known yet. cuts
 * has n entries.
 */
bool p2p_evict_cuts(const P2pStanding *standings, uint32_t n, P2pFrozenSeq frozen, void *arg,
					uint64_t *cuts);

/* An evicted node whose cut is known, as one member sees it. */
typedef struct P2pEvicted
{
	P2pOrigin origin;
	uint64_t cut;
	uint64_t applied_seq;
	const P2pVector *next_deps; /* of the transaction after applied_seq; NULL = not stored here */
	bool over;                  /* out: no member will apply more of its transactions */
} P2pEvicted;

/* Are all evicted nodes over? Only then do they stop counting for stability. */
bool p2p_evict_all_over(P2pEvicted *evicted, uint32_t n);

#endif /* P2P_EVICT_H */
