/*
 * pull_refill.h
 *	  Restores batches that a change log has lost.
 */
#ifndef RP_GOSSIP_PULL_REFILL_H
#define RP_GOSSIP_PULL_REFILL_H

#include "postgres.h"

#include "gossip/pull.h"
#include "node/pollers.h"

/* Copy the batches that only the WAL still has to their logs, which were just opened. */
void rp_pull_refill(RpPull *pull, const RpSlotSet *opened);
/*
 * Reopen the logs that a reader has marked as suspect. This truncates each log at the damage, and
 * the rest is pulled again.
 */
void rp_pull_repair(RpPull *pull);

#endif /* RP_GOSSIP_PULL_REFILL_H */
