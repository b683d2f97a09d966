/*
 * pull_refill.h
 *	  Restores batches that a change log has lost.
 */
#ifndef RP_GOSSIP_PULL_REFILL_H
#define RP_GOSSIP_PULL_REFILL_H

#include "postgres.h"

#include "gossip/pull.h"
#include "node/progress/pollers.h"

/*
 * Restore batches from the WAL to the change logs of the origins in `opened`. After a crash, some
 * batches exist only in the WAL. Call this right after opening the logs.
 */
void rp_pull_refill(RpPull *pull, const RpSlotSet *opened);
/*
 * Reopen each change log in which a reader has found damage. This truncates the log at the damage,
 * and the rest is pulled from peers again.
 */
void rp_pull_repair(RpPull *pull);

#endif /* RP_GOSSIP_PULL_REFILL_H */
