/*
 * own_batch.h
 *	  What other members have of this node's own transactions.
 */
#ifndef RP_GOSSIP_OWN_BATCH_H
#define RP_GOSSIP_OWN_BATCH_H

#include "lib/stringinfo.h"

#include "node/identity.h"
#include "node/shmem.h"

#include "p2p_batch.h"

/*
 * Write a PULL request to `w` that asks a member for one batch of this node's own transactions. The
 * batch is the one that contains seq after_seq + 1.
 */
void rp_own_batch_ask(const RpIdentity *me, uint64 after_seq, P2pWriter *w);
/*
 * Parse a member's reply to rp_own_batch_ask() into *batch, which then points into `reply`. Return
 * whether the reply has the requested batch, with a valid signature of this node.
 */
bool rp_own_batch_read(const RpIdentity *me, uint64 after_seq, const StringInfoData *reply,
					   P2pBatch *batch);
/*
 * Return whether `batch`, which a member has sent, equals the batch at the same position in this
 * node's own change log. own_seq is the last seq in that log. Also return true if that part of the
 * log has been trimmed.
 */
bool rp_own_batch_is_same(RpNode *node, const RpIdentity *me, const P2pBatch *batch,
						  uint64 own_seq);

/* Describes which writes of this node also exist on another member. All xids are full xids. */
typedef struct RpElsewhere
{
	uint64 known_xid; /* all writes of earlier xids exist elsewhere; 0 = unknown */
	uint64 own_seq;   /* the last transaction in this node's own log; 0 = it is empty */
	uint64 own_xid;   /* the xid of transaction own_seq */
	bool is_all;      /* all writes exist elsewhere, provided that own_xid has committed here */
} RpElsewhere;

/*
 * Ask the other members which writes of this node they have, wait for their answers, and fill
 * *found. Writes that clients made after the node had lost its state (replp2p.allow_lost_writes)
 * are ignored. The caller passes in ended_xid an xid before which all transactions have ended.
 */
void rp_known_elsewhere(RpNode *node, const RpIdentity *me, uint64 ended_xid, RpElsewhere *found);

#endif /* RP_GOSSIP_OWN_BATCH_H */
