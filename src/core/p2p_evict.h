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
typedef enum P2pEvictStatus
{
	P2P_EVICT_NONE = 0,
	P2P_EVICT_MEMBER,
	P2P_EVICT_LEFT, /* announced its leave in its own stream */
	P2P_EVICT_EVICTED
} P2pEvictStatus;

/* The input and output of p2p_evict_freezes() for one node, as the calling member sees the node. */
typedef struct P2pClosing
{
	P2pEvictStatus status;
	bool closed;         /* the member no longer accepts anything from the node */
	bool frozen;         /* the member has already written a freeze of the node */
	uint64_t frozen_seq; /* the seq in that freeze */
	/* the member durably stores the node's transactions up to this seq; no write is in progress */
	uint64_t stored_seq;
	bool tell; /* out: write a freeze, or repeat it, with stored_seq */
} P2pClosing;

/*
 * Decide for which of the n nodes this member must write a freeze, and set their field `tell`. The
 * caller writes all these freezes in one transaction. Returns false if no freeze is needed.
 */
bool p2p_evict_freezes(P2pClosing *nodes, uint32_t n);

/*
 * Callback of p2p_evict_cuts(). Returns whether `member` has written a freeze of the former member
 * `gone`. If so, it sets *seq to the seq in the freeze. Both nodes are given as indexes into the
 * array of evict_statuses.
 */
typedef bool (*P2pFrozenSeq)(void *arg, uint32_t member, uint32_t gone, uint64_t *seq);

/*
 * Compute the cut of each node that has left or was evicted. The cut is the last seq of the node
 * that any member stores, now or later. evict_statuses and cuts have n entries, one for each node.
 * arg is passed to `frozen`. Returns false if a member's freeze is missing, so that the cuts are
 * not known yet.
 */
bool p2p_evict_cuts(const P2pEvictStatus *evict_statuses, uint32_t n, P2pFrozenSeq frozen,
					void *arg, uint64_t *cuts);

/* An evicted node whose cut is known, as one member sees it. */
typedef struct P2pEvicted
{
	P2pOrigin origin;
	uint64_t cut;
	uint64_t applied_seq; /* the node's last transaction that the member has applied */
	/* deps of the transaction after applied_seq; NULL if it is not stored here */
	const P2pVector *next_deps;
	bool over; /* out: no member will apply more of its transactions */
} P2pEvicted;

/*
 * Return whether all n evicted nodes are over, and set their field `over`. A node is over when no
 * member will apply any more of its transactions. The evicted nodes count for stability until all
 * of them are over.
 */
bool p2p_evict_all_over(P2pEvicted *evicted, uint32_t n);

#endif /* P2P_EVICT_H */
