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
 * Write a PULL request to `w` that asks a member for this node's own batches, from the one that
 * contains seq after_seq + 1. The reply ends with the batch that reaches max_bytes.
 */
void rp_own_batches_ask(const RpIdentity *me, uint64 after_seq, uint32 max_bytes, P2pWriter *w);
/* Begin to read a member's reply to that request. Returns false if it is an error. */
bool rp_own_batches_open(const StringInfoData *reply, P2pReader *r);
/*
 * Parse the next batch of the reply, to which *bytes and *batch then point. Returns whether there
 * is one that ends after after_seq, and has a valid signature of this node.
 */
bool rp_own_batch_next(const RpIdentity *me, uint64 after_seq, P2pReader *r, P2pBlock *bytes,
					   P2pBatch *batch);
/*
 * Return whether `batch`, which a member has sent, equals the batch at the same position in this
 * node's own change log. own_seq is the last seq in that log. Also return true if that part of the
 * log has been trimmed, or if one of the two is the placeholder of the other.
 */
bool rp_own_batch_is_same(RpNode *node, const RpIdentity *me, const P2pBatch *batch,
						  uint64 own_seq);

#endif /* RP_GOSSIP_OWN_BATCH_H */
