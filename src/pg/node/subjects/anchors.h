/*
 * anchors.h
 *	  Tells a client whether other nodes need a large value that its update leaves unchanged.
 *
 * They do not if the own change log has the value: the update refers to that anchor
 * (core/p2p_hold.h). Nor do they if only the leader writes the table: the update omits the value.
 *
 * Capture keeps this state (capture/anchors.c), and clients read it (guard/unchanged_values.c).
 */
#ifndef RP_NODE_SUBJECTS_ANCHORS_H
#define RP_NODE_SUBJECTS_ANCHORS_H

#include "postgres.h"

#include "node/shmem.h"
#include "p2p_body.h"

#define RP_ANCHOR_SETS 4096
#define RP_ANCHOR_WAYS 4

/*
 * A stored value never changes, and its OID is not used again while an anchor lives. But its column
 * can get another type, which is sent in another way.
 */
typedef struct RpAnchorKey
{
	Oid toast_table;
	Oid value;
	Oid type;
} RpAnchorKey;

typedef struct RpAnchor
{
	RpAnchorKey key;
	P2pReference place; /* seq 0: the entry is free */
} RpAnchor;

/* `lock` protects all fields. Capture writes them, but for rp_omission_suspend(). */
typedef struct RpAnchors
{
	LWLock lock;
	P2pOrigin origin;   /* whose log the seqs mean */
	uint64 usable_from; /* P2pHold.usable_from */
	bool may_omit;
	uint64 suspensions; /* counts the calls of rp_omission_suspend() */
	RpAnchor cache[RP_ANCHOR_SETS][RP_ANCHOR_WAYS];
} RpAnchors;

/* The tenure in which this transaction has omitted a value, or 0. It must commit in that tenure. */
extern uint64 rp_xact_omitted_in;

/*
 * Find the anchor of a value among the transactions up to last_seq. A client must have its xid
 * before the call, so that the hold waits for its transaction. origin may be NULL.
 */
bool rp_anchor_find(RpNode *node, const RpAnchorKey *key, uint64 last_seq, P2pReference *place,
					P2pOrigin *origin);
/* Enter an anchor. It may take the place of an older one. */
void rp_anchor_enter(RpNode *node, const RpAnchor *anchor);

/* Return whether no write of another node to a table of the leader can still arrive. */
bool rp_omission_is_safe(RpNode *node);
/*
 * Call this before the commit of a transaction that may give a table to the leader. Other nodes
 * write the table until they apply that. So no value is omitted until the transaction is stable.
 */
void rp_omission_suspend(RpNode *node);

#endif /* RP_NODE_SUBJECTS_ANCHORS_H */
