/*
 * lock_routes.h
 *	  Sends lock messages on the control links, through other members where that is necessary.
 */
#ifndef RP_GOSSIP_LOCK_ROUTES_H
#define RP_GOSSIP_LOCK_ROUTES_H

#include "postgres.h"

#include "gossip/peers.h"

/* Send the lock messages that wait, as far as they have a route. */
void rp_lock_routes_send(RpPeers *peers);
/* Handle a LOCKS on the control link. Returns false if it was malformed, and the link has failed.
 */
bool rp_lock_reply_handle(RpPeers *peers, int slot);

#endif /* RP_GOSSIP_LOCK_ROUTES_H */
