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

typedef struct RpPeers RpPeers;

/*
 * Create the state of all links, in a child of CurrentMemoryContext. me and pull must outlive it.
 */
RpPeers *rp_peers_make(RpNode *node, const RpIdentity *me, RpPull *pull);
/* Open and close links as membership and settings require. Cheap if nothing has changed. */
void rp_peers_refresh(RpPeers *peers);
/*
 * Wait for a socket or the latch, but no longer than timeout_ms. Then continue with all links.
 * Return true if a peer has more batches now; the caller should then ask for them before it does
 * anything else. Does not process interrupts.
 */
bool rp_peers_wait(RpPeers *peers, long timeout_ms);
/*
 * Send all requests that are due. states_changed: states were heard or created since the last call.
 */
void rp_peers_send_due(RpPeers *peers, bool states_changed);

/* Is there a link to the member in slot? Without one nothing is accepted from it. */
bool rp_peers_is_linked(const RpPeers *peers, int slot);
/* Return the name of a member that says that this node is evicted, or NULL. */
const char *rp_peers_evicted_by(const RpPeers *peers);

#endif /* RP_PEERS_H */
