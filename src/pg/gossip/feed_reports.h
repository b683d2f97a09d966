/*
 * feed_reports.h
 *	  Brings the state of feeds from the member that runs a round to all others.
 */
#ifndef RP_GOSSIP_FEED_REPORTS_H
#define RP_GOSSIP_FEED_REPORTS_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "gossip/peers.h"

/* Send FEEDS to the peers for which it is due. */
void rp_feed_reports_ask(RpPeers *peers);
/* Handle the reply on a control link. Returns false if the link has failed. */
bool rp_feed_reports_hear(RpPeers *peers, int slot);
/* In the backend of a peer: append the reply to FEEDS. */
void rp_feed_reports_serve(RpNode *node, StringInfo reply);

#endif /* RP_GOSSIP_FEED_REPORTS_H */
