/*
 * others.h
 *	  The members with which this node compares, and the COMPARE requests to all of them at once.
 */
#ifndef RP_COMPARE_OTHERS_H
#define RP_COMPARE_OTHERS_H

#include "postgres.h"

#include "p2p_compare.h"

#include "link/peer_call.h"
#include "node/shmem.h"

/* Another member with which this node compares tables, and the session with it. */
typedef struct RpOther
{
	RpPeerCall call; /* first, so a list of RpOther is also a list of RpPeerCall */
	int slot;        /* index in RpNode.members */
	char name[NAMEDATALEN];
	bool incomplete; /* at least one table could not be compared with this member */
	Oid failed;      /* the last table that could not be compared */
} RpOther;

/* Initialize *other for the member in `slot`. The caller holds node->lock. */
void rp_other_set(const RpNode *node, int slot, RpOther *other);
/* Open the sessions that a list of RpOther lacks, in the context `sessions`. */
void rp_others_open(const List *others, const RpIdentity *me, MemoryContext sessions);
/* Send a request to each of `others` that has a session. Then call rp_others_wait(). */
void rp_others_ask(const List *others, const P2pCompare *request);
/*
 * Wait until each of `others` has call.answer or call.error. If `renews` is set, the active
 * snapshot is given up meanwhile.
 */
void rp_others_wait(const List *others, bool renews);

#endif /* RP_COMPARE_OTHERS_H */
