/*
 * pull_claims.h
 *	  Compares what peers deliver with what they say that they store. Used by pull.c.
 */
#ifndef RP_GOSSIP_PULL_CLAIMS_H
#define RP_GOSSIP_PULL_CLAIMS_H

#include "postgres.h"

#include "gossip/pull_store.h"

/*
 * Return false if a peer says that it stores more of this log than we do, but not what follows
 * ours. It cannot help then.
 */
bool rp_claim_fits(const PulledLog *log, const PulledLog *peer);
/* Note that the peer is asked for a log, after the log's cursor. */
void rp_claim_asked(RpPull *pull, int peer, int slot);
/* Note that a reply of the peer contains this batch of a log. */
void rp_claim_delivered(RpPull *pull, int peer, int slot, const P2pBatch *batch);
/*
 * Judge the peer by its reply, after all batches are taken. complete: it had room for more. Return
 * whether a new plan is necessary.
 */
bool rp_claims_judge(RpPull *pull, int peer, bool complete);

#endif /* RP_GOSSIP_PULL_CLAIMS_H */
