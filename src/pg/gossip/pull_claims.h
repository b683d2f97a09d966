/*
 * pull_claims.h
 *	  Compares what peers deliver with what they say that they store. Used by pull.c.
 */
#ifndef RP_GOSSIP_PULL_CLAIMS_H
#define RP_GOSSIP_PULL_CLAIMS_H

#include "postgres.h"

#include "gossip/pull_store.h"

/*
 * Return false if a peer claims more of this log than we have, but no longer has the batch that
 * follows our last one. Such a peer cannot help.
 */
bool rp_claim_fits(const PulledLog *log, const PulledLog *peer);
/* Note that the peer is asked for a log, after the log's cursor. */
void rp_claim_asked(RpPull *pull, int peer, int slot);
/* Note that a reply of the peer contains this batch of a log. */
void rp_claim_delivered(RpPull *pull, int peer, int slot, const P2pBatch *batch);
/*
 * Judge the peer by its reply, after all batches are taken. complete: the reply had room for more
 * batches. Return whether a new plan is necessary.
 */
bool rp_claims_judge(RpPull *pull, int peer, bool complete);

#endif /* RP_GOSSIP_PULL_CLAIMS_H */
