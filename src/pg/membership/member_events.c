/*
 * member_events.c
 *	  Reports what happens to members: changes of the membership, and lost contact.
 *
 * Many nodes see each of these events, and any of them can fail before it has told the others. So
 * all report it with the same key, and the earliest report stays (core/p2p_event.h). A loss is
 * identified by the last state that the member has signed before it.
 */
#include "postgres.h"

#include "membership/detector.h"
#include "membership/member_events.h"
#include "node/progress/contacts.h"
#include "node/status/events.h"
#include "query/catalog.h"
#include "support/duration.h"
#include "support/monotonic.h"

/* A member that this node has reported as lost. */
typedef struct Loss
{
	bool is_open;
	uint64 counter; /* of its last state */
	int64 heard_us; /* monotonic time of its last sign of life */
} Loss;

static Loss losses[RP_MAX_MEMBERS];

static void silence_report(RpNode *node, int slot, const P2pOrigin *origin, const char *name);

void
rp_membership_report(RpNode *node, const RpMembershipRow *row)
{
	RpEvent event = {.node = row->name};
	const char *author;
	const char *message;
	int slot = rp_member_by_origin(node, &row->author);

	author = slot < 0 ? "a new member" : psprintf("node \"%s\"", rp_member_name(node, slot));
	switch (row->change)
	{
		case RP_MEMBERSHIP_ADMIT:
			event.kind = RP_EVENT_ADMITTED;
			message =
				psprintf("%s has admitted node \"%s\", which begins to join", author, row->name);
			break;
		case RP_MEMBERSHIP_LEAVE:
			event.kind = RP_EVENT_LEFT;
			message = psprintf("node \"%s\" has left the group", row->name);
			break;
		case RP_MEMBERSHIP_EVICT:
			event.kind = RP_EVENT_EVICTED;
			message =
				psprintf("%s has evicted node \"%s\"%s%s", author, row->name,
						 row->reason != NULL ? ": " : "", row->reason != NULL ? row->reason : "");
			break;
		case RP_MEMBERSHIP_ROLE:
			event.kind = RP_EVENT_ROLE;
			message = psprintf("node \"%s\" now has the role %s", row->name, row->role);
			break;
		default:
			return;
	}
	event.key = rp_event_key(event.kind, &row->author, (uint64) row->serial);
	rp_event_report_at_commit(node, event, "%s", message);
}

void
rp_join_report(RpNode *node)
{
	const char *name = rp_member_name(node, RP_SELF);
	bool is_return = false;
	uint64 withheld;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
		is_return |= rp_member_is_former(&node->members[slot]) &&
					 strcmp(node->members[slot].name, name) == 0;
	LWLockRelease(&node->lock);
	if (!is_return)
	{
		rp_event_report_at_commit(node, (RpEvent) {RP_EVENT_JOINED},
								  "node \"%s\" has joined the group, and is active", name);
		return;
	}
	withheld = rp_catalog_execute("SELECT FROM replp2p.conflict_history WHERE unsent IS NOT NULL"
								  " AND conflict_type = 'replaced'",
								  SPI_OK_SELECT, NULL, 0);
	rp_event_report_at_commit(
		node, (RpEvent) {RP_EVENT_RETURNED}, "node \"%s\" has joined the group again; %s", name,
		withheld == 0
			? "its conflicts list no write that was taken back"
			: psprintf("its conflicts list writes that were taken back: " UINT64_FORMAT, withheld));
}

void
rp_losses_report(RpNode *node)
{
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		Loss *loss = &losses[slot];
		P2pOrigin origin;
		bool is_watched; /* the members that have links to it report the loss of a member */
		const char *name;

		if (rp_detector_has_died(node, slot) == loss->is_open)
			continue;
		LWLockAcquire(&node->lock, LW_SHARED);
		is_watched = node->members[slot].status == RP_MEMBER_ADMITTED &&
					 node->members[slot].linkage != RP_LINKAGE_NONE;
		origin = node->members[slot].origin;
		LWLockRelease(&node->lock);
		name = rp_member_name(node, slot);
		if (is_watched && !loss->is_open)
			silence_report(node, slot, &origin, name);
		else if (is_watched)
			rp_event_report(node,
							(RpEvent) {RP_EVENT_BACK, name,
									   .key = rp_event_key(RP_EVENT_BACK, &origin, loss->counter)},
							"node \"%s\" hears from node \"%s\" again, after %s",
							rp_member_name(node, RP_SELF), name,
							rp_duration_rounded(rp_monotonic_us() - loss->heard_us));
		loss->is_open = is_watched && !loss->is_open;
	}
}

static void
silence_report(RpNode *node, int slot, const P2pOrigin *origin, const char *name)
{
	const RpContact *contact = &node->contacts->members[slot];
	Loss *loss = &losses[slot];
	int members = 1;
	int near = 1;

	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	loss->counter = contact->heard_counter;
	loss->heard_us = Max(contact->contact_us, contact->alive_us);
	for (int i = RP_SELF + 1; i < RP_MAX_MEMBERS; i++)
	{
		members += node->contacts->swim.members[i].state != P2P_SWIM_ABSENT;
		near += node->contacts->swim.members[i].state == P2P_SWIM_ALIVE;
	}
	LWLockRelease(&node->contacts->lock);
	rp_event_report(
		node,
		(RpEvent) {RP_EVENT_LOST, name, .key = rp_event_key(RP_EVENT_LOST, origin, loss->counter)},
		"node \"%s\" has heard nothing from node \"%s\" for %s%s", rp_member_name(node, RP_SELF),
		name, rp_duration_rounded(rp_monotonic_us() - loss->heard_us),
		2 * near > members ? "" : psprintf(", and has no majority: %d of %d nodes", near, members));
}
