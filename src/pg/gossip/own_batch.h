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

/* Write the request for the batch with this node's transaction after after_seq. */
void rp_own_batch_ask(const RpIdentity *me, uint64 after_seq, P2pWriter *w);
/*
 * Read the answer. Return whether it is the batch that was asked for, and this node has signed it.
 * *batch points into the answer.
 */
bool rp_own_batch_read(const RpIdentity *me, uint64 after_seq, const StringInfoData *reply,
					   P2pBatch *batch);
/*
 * Does this node's own log, which ends at own_seq, have the same batch, or is that part of it
 * trimmed?
 */
bool rp_own_batch_is_same(RpNode *node, const RpIdentity *me, const P2pBatch *batch,
						  uint64 own_seq);

/* What was written here, and has also reached another member. Full xids. */
typedef struct RpElsewhere
{
	uint64 known_xid; /* what earlier transactions have written; 0 = not known */
	uint64 own_seq;   /* the last transaction in this node's own log; 0 = it is empty */
	uint64 own_xid;   /* the xid of that one */
	bool is_all;      /* everything, if own_xid has committed here */
} RpElsewhere;

/*
 * Find that out. Waits for answers of members. What clients have written after the node had lost
 * its state (replp2p.allow_lost_writes) is not considered. ended_xid: all earlier transactions have
 * ended.
 */
void rp_known_elsewhere(RpNode *node, const RpIdentity *me, uint64 ended_xid, RpElsewhere *found);

#endif /* RP_GOSSIP_OWN_BATCH_H */
