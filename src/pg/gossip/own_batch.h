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
 * Return true if this node's own log, which ends at own_seq, contains the same batch, or if that
 * part of the log is trimmed.
 */
bool rp_own_batch_is_same(RpNode *node, const RpIdentity *me, const P2pBatch *batch,
						  uint64 own_seq);

/* Which local writes have also reached another member. All xids are full xids. */
typedef struct RpElsewhere
{
	uint64 known_xid; /* the writes of all earlier xids have; 0 = unknown */
	uint64 own_seq;   /* the last transaction in this node's own log; 0 = it is empty */
	uint64 own_xid;   /* the xid of transaction own_seq */
	bool is_all;      /* all writes have, provided that own_xid has committed here */
} RpElsewhere;

/*
 * Determine which local writes have reached another member. Waits for the answers of members.
 * Ignores what clients wrote after the node had lost its state (replp2p.allow_lost_writes).
 * ended_xid: all earlier transactions have ended.
 */
void rp_known_elsewhere(RpNode *node, const RpIdentity *me, uint64 ended_xid, RpElsewhere *found);

#endif /* RP_GOSSIP_OWN_BATCH_H */
