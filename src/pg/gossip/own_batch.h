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

#endif /* RP_GOSSIP_OWN_BATCH_H */
