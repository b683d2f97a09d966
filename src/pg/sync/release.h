/*
 * release.h
 *	  Releases the commits that enough members have acknowledged.
 */
#ifndef RP_SYNC_RELEASE_H
#define RP_SYNC_RELEASE_H

#include "postgres.h"

#include "node/progress/sync_state.h"

/* WAL positions of this server, for all its nodes. No commit before a position has to wait. */
typedef struct RpReach
{
	XLogRecPtr flushed; /* none of the others is greater */
	XLogRecPtr chosen;  /* for the commits of leaders */
	/* for the other commits, by RP_ACK_STORED and RP_ACK_APPLIED; Invalid = not known */
	XLogRecPtr acked[RP_ACK_APPLIED + 1];
	XLogRecPtr released[RP_ACK_APPLIED + 1]; /* the same, for only the nodes that count now */
} RpReach;

/* Return whether replp2p.synchronous_nodes decides about this kind of acknowledgement. */
bool rp_needs_acks(RpNode *node, RpAckKind kind);

/* Return the present positions. Hold no lock. */
RpReach rp_reach_find(void);
/* Let the commits before these positions return. Hold no lock. */
void rp_reach_report(const RpReach *reach);

/*
 * Do both, if the server has a sync worker. Call this when a member has acknowledged transactions,
 * when more is chosen, and when capture has read commits that need no acknowledgement.
 */
void rp_commits_release(void);

#endif /* RP_SYNC_RELEASE_H */
