/*
 * spoke_end.h
 *	  The spoke's end of a tunnel, in the event loop of its gossip worker. Nothing here blocks.
 */
#ifndef RP_SPOKES_SPOKE_END_H
#define RP_SPOKES_SPOKE_END_H

#include "postgres.h"

#include "link/link.h"
#include "link/link_set.h"

/* The tunnel to one hub, and the connections to this server that serve its channels. */
typedef struct RpTunnel RpTunnel;

/* Create a tunnel that is not connected yet, in a child of CurrentMemoryContext. */
RpTunnel *rp_tunnel_make(RpNode *node, const RpLinkTarget *hub, const char *hub_name);
/* Close a tunnel, and free it. Then call rp_linkset_forget(). */
void rp_tunnel_free(RpTunnel *tunnel);
/*
 * Add the sockets of a tunnel to a round of waiting. may_connect: the hub answers this node. Return
 * the monotonic time at which rp_tunnel_continue() is due at the latest.
 */
int64 rp_tunnel_watch(RpTunnel *tunnel, RpLinkSet *set, bool may_connect);
/*
 * Advance a tunnel after that round. Return NULL, or why it has failed. It then connects again
 * after a backoff.
 */
const char *rp_tunnel_continue(RpTunnel *tunnel, RpLinkSet *set);

#endif /* RP_SPOKES_SPOKE_END_H */
