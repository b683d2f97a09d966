/*
 * pull_delivery.h
 *	  Compares what peers deliver with what they say that they store. Used by pull.c.
 */
#ifndef RP_GOSSIP_PULL_DELIVERY_H
#define RP_GOSSIP_PULL_DELIVERY_H

#include "postgres.h"

#include "gossip/pull_store.h"

/*
 * Return whether `peer` can continue the change log `log` without a gap. The result is false only
 * if the peer advertises later transactions, but has already trimmed the next batch that this
 * node needs.
 */
bool rp_delivery_is_possible(const PulledLog *log, const PulledLog *peer);
/*
 * Record that `peer` is being asked for the next batches of the origin in `slot`, and how many it
 * advertises. rp_delivery_judge() compares the reply with that number.
 */
void rp_delivery_asked(RpPull *pull, int peer, int slot);
/* Record that the current reply of `peer` contains `batch`, of the origin in `slot`. */
void rp_delivery_received(RpPull *pull, int peer, int slot, const P2pBatch *batch);
/*
 * Check whether the reply of `peer` has delivered the transactions that the peer advertises,
 * and record a fault if not. Call this after all batches of the reply are processed. `complete` is
 * true if the reply had room for more batches. Return whether rp_pull_plan() must run again.
 */
bool rp_delivery_judge(RpPull *pull, int peer, bool complete);

#endif /* RP_GOSSIP_PULL_DELIVERY_H */
