/*
 * check_members.c
 *	  Checks of the other members, as this node sees them.
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "utils/timestamp.h"

#include "health/check_password.h"
#include "health/check_schemas.h"
#include "health/checks.h"
#include "health/kinds.h"
#include "link/link.h"
#include "membership/majority.h"
#include "membership/members.h"
#include "node/status/protocol.h"
#include "node/subjects/flow_state.h"
#include "query/catalog.h"
#include "spokes/rules.h"
#include "support/monotonic.h"
#include "support/settings.h"

/* A link keeps breaking if a series has this many breaks. */
#define MANY_BREAKS 3

/* How long a fault of a member is reported. */
#define RECENT_FAULT_US (USECS_PER_HOUR)

/* Report a member that has done what no honest member does (gossip/link_errors.h). */
static void
find_fault(RpHealthRun *run, const RpMemberView *member)
{
	const RpContact *contact = &member->contact;

	if (contact->fault_at != 0 && run->view->now - contact->fault_at <= RECENT_FAULT_US)
		rp_found(run, P2P_FOUND_FAULT,
				 (RpFacts) {.a = member->m.name,
							.since = contact->fault_at,
							.more = psprintf(": this node %s", contact->fault)});
}

/* Report that clients cannot write because of replp2p.minority_writes. */
static void
find_minority(RpHealthRun *run)
{
	int members;
	int contacts = rp_majority_contacts(run->node, &members);

	if (rp_minority_writes == RP_MINORITY_WRITES_REJECT && !rp_majority_is_reachable(run->node))
		rp_found(run, P2P_FOUND_MINORITY, (RpFacts) {.number1 = contacts, .number2 = members});
}

/*
 * Report a member that runs, but that this node cannot connect to. The member's address may have
 * changed: it still reaches the others, so it notices nothing itself.
 */
static void
find_no_link(RpHealthRun *run, int slot)
{
	const RpNodeView *view = run->view;
	const RpMember *m = &view->members[slot].m;
	const RpContact *contact = &view->members[slot].contact;
	int64 contact_us = contact->contact_us;

	if (contact_us == 0) /* it has not answered since the start, or since it became a member */
		contact_us = Max(rp_view_started_us(view, RP_WORKER_GOSSIP), contact->heard_phase_us);
	/* when a member stops, its last state can arrive a little later than its last answer */
	if (contact->connected || rp_peer_is_blocked(view->members[slot].given_name) ||
		contact->heard_us - contact_us < (int64) rp_dead_after_s * USECS_PER_SEC)
		return;
	rp_found(run, P2P_FOUND_NO_LINK,
			 (RpFacts) {.a = m->name,
						.since = rp_view_time(view, contact_us),
						.more = rp_because(rp_view_link_error(contact)),
						.hint = m->is_spoke
									? "Its changes arrive late, or not at all. That node is "
									  "a spoke, so its server log says why it cannot connect."
									: NULL});
}

/* Report a link that breaks again and again, although the member's server keeps running. */
static void
find_breaks(RpHealthRun *run, int slot)
{
	const RpMemberView *member = &run->view->members[slot];
	const RpBreaks *worst = NULL;

	for (int i = 0; i < RP_LINK_PURPOSES; i++)
	{
		const RpBreaks *breaks = &member->contact.breaks[i];

		if (breaks->count >= MANY_BREAKS && breaks->incarnation == member->m.incarnation.id &&
			rp_monotonic_us() - breaks->last_us < RP_BREAKS_END_US &&
			(worst == NULL || breaks->count > worst->count))
			worst = breaks;
	}
	if (worst != NULL)
		rp_found(run, P2P_FOUND_LINK_BREAKS,
				 (RpFacts) {.a = member->m.name,
							.number1 = worst->count,
							.since = rp_view_time(run->view, worst->first_us),
							.more = rp_because(member->contact.link_error)});
}

/* Return whether a member is a spoke of which no hub is a member. */
static bool
lacks_hub(const RpNodeView *view, int slot)
{
	const RpMember *m = &view->members[slot].m;
	bool lacks = m->is_spoke;

	for (int hub = 0; hub < view->nmembers && lacks; hub++)
		lacks = !rp_slots_has(&m->hubs, hub) || view->members[hub].m.is_spoke ||
				view->members[hub].m.status != RP_MEMBER_ADMITTED;
	return lacks;
}

/* Which members are unreachable, or do not follow the protocol? */
void
rp_check_members(RpHealthRun *run)
{
	const RpNodeView *view = run->view;

	if (view->status == RP_NODE_ACTIVE)
		find_minority(run);
	for (int slot = 0; slot < view->nmembers; slot++)
	{
		const RpMember *m = &view->members[slot].m;
		TimestampTz seen = rp_view_last_seen(view, slot);
		bool needs_hub = lacks_hub(view, m->is_spoke ? slot : RP_SELF);
		const char *error;

		/* the members that have links to it report it */
		if (!rp_is_peer(view, slot) || (m->linkage == RP_LINKAGE_NONE && !needs_hub))
			continue;
		error = rp_view_link_error(&view->members[slot].contact);
		/* only another member can tell a spoke that its hub has a successor */
		needs_hub |= view->members[RP_SELF].m.is_spoke && strstr(error, RP_OTHER_NODE_TEXT) != NULL;
		find_fault(run, &view->members[slot]);
		find_breaks(run, slot);
		rp_password_find(run, slot);
		if (rp_view_member_state(view, slot) == RP_STATE_UNREACHABLE)
			rp_found(run, seen == 0 ? P2P_FOUND_NEVER_HEARD : P2P_FOUND_NO_CONTACT,
					 (RpFacts) {.a = m->name,
								.since = seen,
								.more = rp_because(error),
								.hint = needs_hub ? RP_OTHER_HUB_HINT : rp_password_hint(error)});
		else if (rp_view_member_state(view, slot) == RP_STATE_ACTIVE)
			find_no_link(run, slot);
	}
}

/* Return versions as one number, as findings have them. */
static int64
versions_number(const P2pVersions *versions)
{
	return versions->oldest * 256 + versions->newest;
}

/* Do all members, and the SQL objects in this database, work with the loaded library? */
void
rp_check_versions(RpHealthRun *run)
{
	P2pVersions here = rp_protocol_here();
	RpCatalog catalog;
	char release[NAMEDATALEN];
	char installed[NAMEDATALEN];

	/* without a common version, they cannot exchange changes */
	for (int slot = 0; slot < run->view->nmembers; slot++)
	{
		const RpMember *m = &run->view->members[slot].m;
		const RpContact *contact = &run->view->members[slot].contact;

		if (rp_is_peer(run->view, slot) && contact->speaks.newest != 0 &&
			p2p_versions_common(&contact->speaks, &here) == 0)
			rp_found(run,
					 rp_protocol_is_too_old(&contact->speaks, &here) ? P2P_FOUND_PEER_TOO_OLD
																	 : P2P_FOUND_TOO_OLD,
					 (RpFacts) {.a = m->name,
								.number1 = versions_number(&contact->speaks),
								.number2 = versions_number(&here)});
	}

	rp_catalog_open(&catalog);
	if (!rp_extension_is_updated(release))
	{
		rp_catalog_run(
			"SELECT coalesce(default_version, '') FROM pg_catalog.pg_available_extensions"
			" WHERE name = 'replp2p'",
			SPI_OK_SELECT, NULL, 0);
		rp_column_text(0, 1, installed, sizeof(installed));
		rp_found(run,
				 strcmp(installed, p2p_release) == 0 ? P2P_FOUND_NOT_UPDATED
													 : P2P_FOUND_NOT_RESTARTED,
				 (RpFacts) {.a = release, .b = p2p_release});
	}
	rp_catalog_close(&catalog);
	rp_environment_find(run);
}

/*
 * Report members that membership/log_limit.c of this node has evicted, until they are back, or
 * somebody has called stat_reset().
 */
static void
find_dropped(RpHealthRun *run)
{
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(
		"SELECT node_name, dropped_at FROM replp2p.members m WHERE dropped_at IS NOT NULL"
		" AND NOT EXISTS (SELECT FROM replp2p.members l WHERE l.node_name = m.node_name"
		" AND l.position > m.position)",
		SPI_OK_SELECT, NULL, 0);
	for (uint64 row = 0; row < n; row++)
		rp_found(run, P2P_FOUND_DROPPED,
				 (RpFacts) {.a = NameStr(*DatumGetName(rp_column(row, 1))),
							.since = DatumGetTimestampTz(rp_column(row, 2))});
	rp_catalog_close(&catalog);
}

/*
 * Is an eviction still in progress? A member has not confirmed it while this node lacks that
 * member's freeze of any former member, evicted or left (membership/evict.c). An administrator must
 * act only if such a member is down.
 */
void
rp_check_evictions(RpHealthRun *run)
{
	const RpNodeView *view = run->view;
	RpCatalog catalog;
	StringInfoData names;
	bool any_down = false;
	uint64 n;

	find_dropped(run);
	if (view->evictions_are_final)
		return;
	rp_catalog_open(&catalog);
	n = rp_catalog_run(
		"SELECT m.slot FROM replp2p.members m WHERE m.status = 'admitted'"
		" AND EXISTS (SELECT FROM replp2p.members x WHERE x.status <> 'admitted'"
		" AND x.released_stamp IS NULL"
		" AND NOT EXISTS (SELECT FROM replp2p.membership f WHERE f.change = 'f'"
		" AND f.author_id = m.node_id AND f.author_epoch = m.epoch"
		" AND f.subject_id = x.node_id AND f.subject_epoch = x.epoch)) ORDER BY m.node_name",
		SPI_OK_SELECT, NULL, 0);
	initStringInfo(&names);
	for (uint64 row = 0; row < n; row++)
	{
		int slot = DatumGetInt32(rp_column(row, 1));

		if (slot >= view->nmembers)
			continue; /* it has joined a moment ago */
		appendStringInfo(&names, "%s%s", names.len > 0 ? ", " : " from ",
						 rp_name_quoted(view->members[slot].m.name));
		any_down |= rp_view_member_state(view, slot) == RP_STATE_UNREACHABLE;
	}
	if (any_down)
		rp_found(run, P2P_FOUND_EVICTION_WAITS, (RpFacts) {.a = names.data, .more = names.data});
	else if (names.len > 0)
		rp_found(run, P2P_FOUND_EVICTION_GOES_ON,
				 (RpFacts) {.more = psprintf(", and waits for confirmation%s", names.data)});
	else
		rp_found(run, P2P_FOUND_EVICTION_APPLIES, (RpFacts) {0});
	rp_catalog_close(&catalog);
}

/* Do two members have the same name? Simultaneous joins by different sponsors can cause that. */
void
rp_check_node_names(RpHealthRun *run)
{
	const RpNodeView *view = run->view;

	for (int slot = 0; slot < view->nmembers; slot++)
		for (int other = slot + 1; other < view->nmembers; other++)
		{
			const RpMemberView *a = &view->members[slot];
			const RpMemberView *b = &view->members[other];

			if (a->m.status == RP_MEMBER_ADMITTED && b->m.status == RP_MEMBER_ADMITTED &&
				strcmp(a->given_name, b->given_name) == 0)
				rp_found(run, P2P_FOUND_SAME_NAME, (RpFacts) {.a = a->given_name});
		}
}

/* Have clients waited under the present limit of flow control? */
void
rp_check_flow(RpHealthRun *run)
{
	RpFlow *flow = run->node->flow;
	RpFacts facts = {0};
	int slot;

	LWLockAcquire(&flow->lock, LW_SHARED);
	slot = flow->slowest;
	facts.number1 = flow->members[slot].lag_us;
	facts.number2 = flow->delay_us;
	LWLockRelease(&flow->lock);
	if (!rp_flow_is_limited(flow) || facts.number2 == 0 || slot >= run->view->nmembers)
		return;
	facts.a = run->view->members[slot].m.name;
	rp_found(run, P2P_FOUND_WRITES_DELAYED, facts);
}

/* Which clocks are wrong: this node's, or a member's? */
void
rp_check_clock(RpHealthRun *run)
{
	const RpNodeView *view = run->view;
	int64 limit = (int64) rp_max_clock_skew_s * USECS_PER_SEC;

	if (view->clock_is_outlier)
		rp_found(run, P2P_FOUND_OWN_CLOCK, (RpFacts) {.number1 = -view->group_offset_us});

	for (int slot = 0; slot < view->nmembers; slot++)
	{
		const RpMember *m = &view->members[slot].m;
		const RpContact *contact = &view->members[slot].contact;
		int64 off = contact->clock_offset_us - view->group_offset_us;

		if (rp_is_peer(view, slot) && contact->clock_known && (off > limit || off < -limit))
			rp_found(run, P2P_FOUND_CLOCK, (RpFacts) {.a = m->name, .number1 = off});
	}
}
