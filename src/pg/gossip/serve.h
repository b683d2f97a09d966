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
 * Limits for how long a PULL request waits, whatever the peer asks for. No wait is longer than the
 * maximum. An empty reply that took less than the minimum ends the request, so that a wait of 0
 * causes no busy loop.
 */
#define RP_PULL_MIN_WAIT_MS 10
#define RP_PULL_MAX_WAIT_MS 60000
/* Once a reply to a PULL has this many bytes, no further batch is added. */
#define RP_PULL_MAX_BYTES (16 * 1024 * 1024)

/*
 * Answer GOSSIP of the member in slot `peer`: verify and store the signed states in `gossip`, and
 * append a GOSSIP_REPLY to `reply`. Return P2P_BAD_SIGNATURE if a state is invalid.
 */
P2pStatus rp_serve_gossip(RpNode *node, int peer, const P2pGossip *gossip, StringInfo reply);
/*
 * Produce one reply to a PULL request of the member in slot `peer`. Wait until a requested origin
 * has a new batch, or until the request's wait time is over. Then append a PULL_REPLY, ACKS or
 * ERROR message to `reply`, and advance *pull past the batches that were sent. If reply_bytes is
 * less than max_bytes, and not 0, this can first send other replies to the client of this backend.
 *
 * Return true if the caller can call again for the next reply. Return false if this reply must be
 * the last one. That is so if the reply lacks some existing batches and pull->continues is false,
 * or if it is empty although the wait time is not over. The peer then sends a new request at its
 * own pace.
 */
bool rp_serve_pull(RpNode *node, int peer, P2pPull *pull, StringInfo reply);
/* Close the log readers that this backend has kept open. */
void rp_serve_end(void);

#endif /* RP_GOSSIP_SERVE_H */
