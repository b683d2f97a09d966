/*
 * feed_state.c
 *	  Finds the entry of a partner in shared memory.
 */
#include "postgres.h"

#include "utils/timestamp.h"

#include "node/subjects/feed_state.h"

StaticAssertDecl(P2P_FEED_REPORT_MAX_ERROR == RP_ERROR_TEXT_SIZE - 1, "a report has a whole error");

RpPartnerStatus *
rp_partner_status_find(RpNode *node, int64 partner_id)
{
	Assert(partner_id != 0 && LWLockHeldByMe(&node->feeds->lock));
	for (int i = 0; i < RP_PARTNER_ENTRIES; i++)
	{
		if (node->feeds->partners[i].id == partner_id)
			return &node->feeds->partners[i];
	}
	return NULL;
}

/* A new entry replaces that of a dropped partner, or else the one that was used least recently. */
RpPartnerStatus *
rp_partner_status_enter(RpNode *node, int64 partner_id)
{
	RpPartnerStatus *entry = rp_partner_status_find(node, partner_id);

	Assert(LWLockHeldByMeInMode(&node->feeds->lock, LW_EXCLUSIVE));
	if (entry == NULL)
	{
		entry = node->feeds->partners;
		for (int i = 1; i < RP_PARTNER_ENTRIES; i++)
		{
			RpPartnerStatus *other = &node->feeds->partners[i];

			if (other->is_defined != entry->is_defined ? entry->is_defined
													   : other->used_at < entry->used_at)
				entry = other;
		}
		*entry = (RpPartnerStatus) {partner_id};
	}
	entry->used_at = GetCurrentTimestamp();
	return entry;
}
