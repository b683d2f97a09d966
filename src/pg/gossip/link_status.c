/*
 * link_status.c
 *	  What other processes see of the control link to a member.
 *
 * Only this file writes the link's fields in RpContact. Called by peers.c.
 */
#include "postgres.h"

#include "utils/timestamp.h"

#include "gossip/link_status.h"
#include "membership/member_states.h"
#include "node/progress/contacts.h"
#include "support/monotonic.h"

#include "p2p_clock.h"

void
rp_link_status_versions(RpNode *node, int slot, const RpLink *control)
{
	P2pVersions speaks = rp_link_peer_speaks(control);

	if (speaks.newest == 0)
		return;
	LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
	node->contacts->members[slot].speaks = speaks;
	LWLockRelease(&node->contacts->lock);
}

void
rp_link_status_answered(RpNode *node, int slot, int64 took_us, TimestampTz sent_clock,
						int64 peer_clock)
{
	RpContact *contact = &node->contacts->members[slot];
	int64 rtt = Max(took_us, 0);
	int64 offset = p2p_clock_offset(sent_clock, peer_clock, sent_clock + rtt);
	int64 now_us = rp_monotonic_us();

	LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
	p2p_swim_answered(&node->contacts->swim, slot, now_us);
	contact->connected = true;
	contact->contact_us = now_us;
	contact->rtt_us = contact->rtt_us < 0 ? rtt : (contact->rtt_us * 7 + rtt) / 8;
	contact->clock_offset_us = offset;
	contact->clock_known = true;
	LWLockRelease(&node->contacts->lock);
	rp_group_offset_update(node);
}

void
rp_link_status_down(RpNode *node, int slot, bool has_failed)
{
	RpContact *contact = &node->contacts->members[slot];
	TimestampTz now = GetCurrentTimestamp();

	LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
	contact->connected = false;
	if (has_failed)
		contact->connect_failed_at = now;
	LWLockRelease(&node->contacts->lock);
}

void
rp_link_status_broken(RpNode *node, int slot, RpLinkPurpose purpose)
{
	RpBreaks *breaks = &node->contacts->members[slot].breaks[purpose];
	int64 now_us = rp_monotonic_us();
	uint64 incarnation;

	LWLockAcquire(&node->lock, LW_SHARED);
	incarnation = node->members[slot].incarnation.id;
	LWLockRelease(&node->lock);
	LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
	if (breaks->count == 0 || breaks->incarnation != incarnation ||
		now_us - breaks->last_us >= RP_BREAKS_END_US)
		*breaks = (RpBreaks) {.first_us = now_us, .incarnation = incarnation};
	breaks->count++;
	breaks->last_us = now_us;
	LWLockRelease(&node->contacts->lock);
}
