/*
 * replies.h
 *	  What the gossip worker does with the replies of a peer.
 */
#ifndef RP_GOSSIP_REPLIES_H
#define RP_GOSSIP_REPLIES_H

#include "postgres.h"

#include "gossip/peers.h"

/*
 * Handle the reply to GOSSIP that the control link to the member in `slot` has received. Returns
 * false if the link has failed because of it; the link's error says why.
 */
bool rp_control_reply_handle(RpPeers *peers, int slot);
/* Handle the reply to PULL that the poll link has received, and plan the next PULL. */
void rp_poll_reply_handle(RpPeers *peers, int slot);
/*
 * Charge a message of this length to replp2p.remote_bandwidth, and return the time until which the
 * peer must pause; 0 = no limit. All links to other locations share the limit.
 */
int64 rp_bandwidth_charge(RpPeers *peers, int slot, int64 now, int length);

#endif /* RP_GOSSIP_REPLIES_H */
