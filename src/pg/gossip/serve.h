/*
 * serve.h
 *	  Answers to GOSSIP and PULL, inside a session of exchange/exchange.c.
 */
#ifndef RP_GOSSIP_SERVE_H
#define RP_GOSSIP_SERVE_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "node/shmem.h"

#include "p2p_message.h"

/*
 * Limits of a PULL, whatever the peer requests. An empty reply that took less than the minimum is
 * the last one, so that a wait of 0 causes no busy loop. No wait is longer than the maximum.
 */
#define RP_PULL_MIN_WAIT_MS 10
#define RP_PULL_MAX_WAIT_MS 60000
/* No batch is added to a reply of this size. */
#define RP_PULL_MAX_BYTES (16 * 1024 * 1024)

/*
 * Verify and store the states in gossip, and append GOSSIP_REPLY. Returns P2P_BAD_SIGNATURE if a
 * state is invalid.
 */
P2pStatus rp_serve_gossip(RpNode *node, const P2pGossip *gossip, StringInfo reply);
/*
 * Wait until a requested origin has a new batch, or the wait time is over. Then append PULL_REPLY
 * or ERROR, and change pull so that it requests what follows.
 *
 * Returns true if this can be called again for the next reply. Returns false if the reply must be
 * the last one: it does not contain all batches that exist, or it is empty although the wait time
 * is not over. The peer then sends a new request at its own pace.
 */
bool rp_serve_pull(RpNode *node, int peer, P2pPull *pull, StringInfo reply);
/* Close the log readers that this backend has kept open. */
void rp_serve_end(void);

#endif /* RP_GOSSIP_SERVE_H */
