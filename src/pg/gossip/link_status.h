/*
 * link_status.h
 *	  What other processes see of the control link to a member.
 */
#ifndef RP_GOSSIP_LINK_STATUS_H
#define RP_GOSSIP_LINK_STATUS_H

#include "postgres.h"

#include "link/link.h"
#include "node/progress/contacts.h"

/* Note which protocol versions the member supports, if the last handshake has shown that. */
void rp_link_status_versions(RpNode *node, int slot, const RpLink *control);
/*
 * Note the time of contact, the round trip time and the clock offset. sent_clock is our time of the
 * question, and peer_clock is the member's time of the answer.
 */
void rp_link_status_answered(RpNode *node, int slot, int64 took_us, TimestampTz sent_clock,
							 int64 peer_clock);
/* Note that the link has failed, or was closed. */
void rp_link_status_down(RpNode *node, int slot, bool has_failed);
/* Count that an open link to the member in `slot` has broken. */
void rp_link_status_broken(RpNode *node, int slot, RpLinkPurpose purpose);

#endif /* RP_GOSSIP_LINK_STATUS_H */
