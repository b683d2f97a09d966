/*
 * peers.h
 *	  The gossip worker's links, two to each member, and the messages on them.
 */
#ifndef RP_PEERS_H
#define RP_PEERS_H

#include "postgres.h"

#include "gossip/pull.h"
#include "node/identity.h"
#include "node/shmem.h"

/* The gossip worker's links to all other members. */
typedef struct RpPeers RpPeers;

/*
 * Create an RpPeers with no link open yet, in a child of CurrentMemoryContext. `me` and `pull` must
 * outlive it.
 */
RpPeers *rp_peers_make(RpNode *node, const RpIdentity *me, RpPull *pull);
/* Open and close links as membership and settings require. Cheap if nothing has changed. */
void rp_peers_refresh(RpPeers *peers);
/*
 * Wait for a socket or the latch, but no longer than timeout_ms. Then advance all links, and handle
 * the replies that have arrived. Return true if a peer has more batches ready. The caller should
 * then request them before it does anything else. Does not process interrupts.
 */
bool rp_peers_wait(RpPeers *peers, long timeout_ms);
/*
 * Send the GOSSIP and PULL requests that are due. states_changed is true if a signed state was
 * received or created since the last call.
 */
void rp_peers_send_due(RpPeers *peers, bool states_changed);

/*
 * Return whether there is a link to the member in `slot`, connected or not. Without a link, the
 * gossip worker accepts nothing from the member.
 */
bool rp_peers_is_linked(const RpPeers *peers, int slot);
/* Return the name of the member that has sent a signed proof of this node's eviction, or NULL. */
const char *rp_peers_evicted_by(const RpPeers *peers);

#endif /* RP_PEERS_H */
