/*
 * position.h
 *	  The sender's snapshot for a round, and how it relates to the position of the receiver.
 */
#ifndef RP_FEEDS_POSITION_H
#define RP_FEEDS_POSITION_H

#include "postgres.h"

#include "utils/snapshot.h"

#include "p2p_feed.h"

#include "node/shmem.h"

/* The transactions from a receiver's position to a snapshot of this node. */
typedef struct RpSpan
{
	Snapshot snapshot;  /* registered */
	P2pVector upto;     /* what the snapshot sees */
	P2pVector after;    /* the logs must be read after these seqs */
	bool is_incomplete; /* some of the transactions are in no log */
	/* apply had merged the rows of the own transactions up to this one, before the snapshot */
	uint64 remerged_seq;
	/* The position of the snapshot. Its `needed` is still that of the former position. */
	P2pFeedPosition position;
} RpSpan;

/* ERROR (RP_FEED_ELSEWHERE) unless this node could be the donor of a join. */
void rp_sender_required(RpNode *node);
/*
 * Take a snapshot, and fill *span. `asked` is the receiver's position, or NULL if it has none.
 * `known` is a position that this process has made, whose stamps need no lookup. Returns FINE, or
 * why the round cannot take place. The caller unregisters the snapshot in both cases.
 */
P2pFeedReason rp_span_begin(RpSpan *span, RpNode *node, const P2pFeedPosition *asked,
							const P2pFeedPosition *known);
/* Note in span->position that the receiver may depend on each transaction of the snapshot. */
void rp_span_need_all(RpSpan *span);

#endif /* RP_FEEDS_POSITION_H */
