/*
 * peers.c
 *	  The gossip worker's links, two to each member, and the requests on them.
 *
 * On the control link GOSSIP is sent whenever the failure detector chooses the peer
 * (membership/detector.h), and when there are states to send or to ask for (spread.c). On the poll
 * link, a PULL is always waiting at the peer. It would delay any other message, which is why there
 * are two links. A member counts as reachable, and is asked for batches, only after a valid answer
 * on its control link.
 *
 *	  control:  open -> GOSSIP -> reply: heard -> ... -> fails: not heard
 *	  poll:     (heard) open -> (the plan wants something) PULL -> reply, reply ... -> PULL ...
 *
 * There are links to every admitted member whose linkage allows them (link/linkage.h), unless
 * replp2p.unreachable_peers blocks it. They are closed when that changes. A spoke also keeps a
 * tunnel to each hub, for the links of that hub. replies.c handles what the peers answer. The
 * control link also carries PUSH (push.c), LOCKS (lock_routes.c) and FEEDS (feed_reports.c).
 */
#include "postgres.h"

#include <sys/ioctl.h>

#include "storage/latch.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "gossip/feed_reports.h"
#include "gossip/flow.h"
#include "gossip/link_errors.h"
#include "gossip/link_status.h"
#include "gossip/lock_routes.h"
#include "gossip/peer_state.h"
#include "gossip/peers.h"
#include "gossip/push.h"
#include "gossip/replies.h"
#include "gossip/restored_watch.h"
#include "gossip/spread.h"
#include "link/link.h"
#include "link/link_set.h"
#include "membership/clones.h"
#include "membership/detector.h"
#include "membership/member_states.h"
#include "membership/membership.h"
#include "node/progress/acks.h"
#include "node/progress/contacts.h"
#include "node/progress/sync_state.h"
#include "support/monotonic.h"
#include "support/settings.h"

#include "p2p_pace.h"

/*
 * If the round trip time is at least this long, the peer streams changes without waiting for a new
 * PULL.
 */
#define LONG_WAY_US 2000

/*
 * The most replies that one PULL may have.
 *
 * A PULL has many replies while changes arrive one by one, since asking for each change would take
 * as long as answering. It also has many over a link with a long round trip time, where changes
 * would otherwise wait for the next question. In all other cases a PULL has one reply, and the
 * pause before the next PULL lets transactions gather (core/p2p_pace.h).
 *
 * If the plan changes while a PULL is open, the link is restarted after its next reply. There is a
 * reply at least every replp2p.poll_timeout.
 */
#define MANY_REPLIES 10000

/*
 * While a backlog arrives, its link is read up to this many times in a row. So one flush of the
 * logs covers many short replies, and the other links wait for a few megabytes at most.
 */
#define MAX_READS 64

static bool link_is_wanted(RpNode *node, int slot, RpPeer *wanted);
static void open_peer(RpPeers *peers, int slot, const RpPeer *wanted);
static void close_peer(RpPeers *peers, int slot);
static void tunnel_continue(RpPeers *peers, int slot);
static bool poll_is_wanted(const RpPeer *peer);
static long next_timeout(RpPeers *peers, long timeout_ms);
static void control_link_continue(RpPeers *peers, int slot, bool ready);
static void poll_link_continue(RpPeers *peers, int slot, bool ready);
static void control_failed(RpPeers *peers, int slot, const char *why);
static void exchanges_schedule(RpPeers *peers);
static void note_unreachable(RpPeers *peers, int slot);
static void send_gossip(RpPeers *peers, int slot, bool passes_wish);
static void send_pull(RpPeers *peers, int slot);
static void peers_renew_plan(RpPeers *peers);

/* Create the state of all links, with none open. */
RpPeers *
rp_peers_make(RpNode *node, const RpIdentity *me, RpPull *pull)
{
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p peers", ALLOCSET_DEFAULT_SIZES);
	RpPeers *peers = MemoryContextAllocZero(context, sizeof(RpPeers));
	MemoryContext old = CurrentMemoryContext;

	peers->context = context;
	peers->node = node;
	peers->me = me;
	peers->pull = pull;
	MemoryContextSwitchTo(context);
	peers->set = rp_linkset_make();
	MemoryContextSwitchTo(old);
	LWLockAcquire(&node->lock, LW_SHARED);
	snprintf(peers->application_name, sizeof(peers->application_name), "replp2p %s",
			 node->members[RP_SELF].name);
	LWLockRelease(&node->lock);
	return peers;
}

/* Follow membership and replp2p.unreachable_peers. */
void
rp_peers_refresh(RpPeers *peers)
{
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS; slot++)
	{
		RpPeer *peer = &peers->peers[slot];
		RpPeer wanted;
		bool want = link_is_wanted(peers->node, slot, &wanted);

		if (peer->linked && (!want || strcmp(peer->dsn, wanted.dsn) != 0 ||
							 strcmp(peer->name, wanted.name) != 0 || peer->is_hub != wanted.is_hub))
			close_peer(peers, slot);
		if (want && !peer->linked)
			open_peer(peers, slot, &wanted);
		/* a former worker may have left that flag; only this process sets it */
		if (!want && peers->node->contacts->members[slot].connected)
			rp_link_status_down(peers->node, slot, false);
	}
}

/* Return whether there should be links to the member in slot; *wanted then says to whom. */
static bool
link_is_wanted(RpNode *node, int slot, RpPeer *wanted)
{
	const RpMember *member = &node->members[slot];
	bool is_linked;

	LWLockAcquire(&node->lock, LW_SHARED);
	is_linked = slot < node->nmembers && member->status == RP_MEMBER_ADMITTED &&
				member->linkage != RP_LINKAGE_NONE;
	if (is_linked)
	{
		wanted->is_hub = node->members[RP_SELF].is_spoke;
		wanted->origin = member->origin;
		strlcpy(wanted->name, member->name, sizeof(wanted->name));
		strlcpy(wanted->dsn, member->dsn, sizeof(wanted->dsn));
	}
	LWLockRelease(&node->lock);
	return is_linked && !rp_peer_is_blocked(wanted->name);
}

/* Create both links to a member. They connect when stepped. */
static void
open_peer(RpPeers *peers, int slot, const RpPeer *wanted)
{
	RpPeer *peer = &peers->peers[slot];
	RpLinkTarget target = {.me = peers->me,
						   .group = peers->me->group,
						   .peer = wanted->origin.id,
						   .dsn = wanted->dsn,
						   .application_name = peers->application_name};
	MemoryContext old = MemoryContextSwitchTo(peers->context);

	memset(peer, 0, sizeof(*peer));
	peer->linked = true;
	peer->origin = wanted->origin;
	strlcpy(peer->name, wanted->name, sizeof(peer->name));
	strlcpy(peer->dsn, wanted->dsn, sizeof(peer->dsn));
	peer->control = rp_link_make(&target);
	peer->poll = rp_link_make(&target);
	peer->is_hub = wanted->is_hub;
	if (peer->is_hub)
		peer->tunnel = rp_tunnel_make(peers->node, &target, peer->name);
	peer->partner = palloc0(sizeof(P2pPartner));
	MemoryContextSwitchTo(old);
}

/* Close both links to a member. */
static void
close_peer(RpPeers *peers, int slot)
{
	RpPeer *peer = &peers->peers[slot];

	rp_link_free(peer->control);
	rp_link_free(peer->poll);
	if (peer->tunnel != NULL)
		rp_tunnel_free(peer->tunnel);
	pfree(peer->partner);
	memset(peer, 0, sizeof(*peer));
	rp_link_status_down(peers->node, slot, false);
	rp_linkset_forget(peers->set);
	peers->plan_due = true;
}

/* Return whether there is a link to the member in slot. */
bool
rp_peers_is_linked(const RpPeers *peers, int slot)
{
	return peers->peers[slot].linked;
}

/* Return the name of a member that has proven that this node is evicted, or NULL. */
const char *
rp_peers_evicted_by(const RpPeers *peers)
{
	return peers->evicted_by[0] != '\0' ? peers->evicted_by : NULL;
}

/* Wait, then step all links. */
bool
rp_peers_wait(RpPeers *peers, long timeout_ms)
{
	RpLink *question = rp_restored_link();
	int question_number = 0;

	peers->more = false;
	rp_linkset_begin(peers->set);
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS; slot++)
	{
		RpPeer *peer = &peers->peers[slot];

		if (!peer->linked)
			continue;
		peer->control_number = rp_linkset_add(peers->set, peer->control);
		peer->poll_number = rp_linkset_add(peers->set, peer->poll);
		if (peer->tunnel != NULL)
		{
			int64 due_us = rp_tunnel_watch(peer->tunnel, peers->set, peer->heard);

			peers->due_us = Min(peers->due_us, due_us);
		}
	}
	if (question != NULL)
		question_number = rp_linkset_add(peers->set, question);
	rp_linkset_wait(peers->set, next_timeout(peers, timeout_ms));

	if (question != NULL)
		rp_restored_continue(peers->node, peers->me, rp_linkset_ready(peers->set, question_number));
	if (question != rp_restored_link())
		rp_linkset_forget(peers->set);
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS; slot++)
	{
		const RpPeer *peer = &peers->peers[slot];

		if (!peer->linked)
			continue;
		tunnel_continue(peers, slot);
		control_link_continue(peers, slot, rp_linkset_ready(peers->set, peer->control_number));
		if (poll_is_wanted(peer))
			poll_link_continue(peers, slot, rp_linkset_ready(peers->set, peer->poll_number));
		rp_push_receive(peers, slot);
	}
	return peers->more;
}

/* On a spoke, continue with a tunnel. On a hub, connect at once through a new one. */
static void
tunnel_continue(RpPeers *peers, int slot)
{
	RpPeer *peer = &peers->peers[slot];
	pid_t pid = ((volatile RpContact *) &peers->node->contacts->members[slot])->tunnel_pid;
	const char *error = peer->tunnel != NULL ? rp_tunnel_continue(peer->tunnel, peers->set) : NULL;

	if (error != NULL)
		rp_peer_error_record(peers->node, slot, error);
	if (pid != 0 && pid != peer->tunnel_pid)
	{
		rp_link_retry_now(peer->control);
		rp_link_retry_now(peer->poll);
	}
	peer->tunnel_pid = pid;
}

/* Return whether the poll link needs a step. It connects once the peer has been heard. */
static bool
poll_is_wanted(const RpPeer *peer)
{
	return peer->heard || peer->poll->state != RP_LINK_IDLE;
}

/* Return for how long nothing is due, at most timeout_ms. */
static long
next_timeout(RpPeers *peers, long timeout_ms)
{
	int64 now = rp_monotonic_us();
	int64 until = Min(now + timeout_ms * 1000, peers->due_us);
	long question_ms = rp_restored_link() == NULL ? -1 : rp_link_timeout(rp_restored_link(), now);

	if (question_ms >= 0)
		until = Min(until, now + question_ms * 1000);
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS; slot++)
	{
		const RpPeer *peer = &peers->peers[slot];
		long control_ms;
		long poll_ms;

		if (!peer->linked)
			continue;
		control_ms = rp_link_timeout(peer->control, now);
		poll_ms = poll_is_wanted(peer) ? rp_link_timeout(peer->poll, now) : -1;
		if (control_ms >= 0)
			until = Min(until, now + control_ms * 1000);
		if (poll_ms >= 0)
			until = Min(until, now + poll_ms * 1000);
		if (rp_control_is_free(peer))
		{
			until = Min(until, peer->gossip_due_us);
			if (peer->partner->due_us != 0)
				until = Min(until, peer->partner->due_us);
		}
		if (peer->poll->state == RP_LINK_READY && peer->poll_due_us > now)
			until = Min(until, peer->poll_due_us);
	}
	return until <= now ? 0 : rp_timeout_ms(until - now);
}

/* Handle a reply on the control link. Returns false if the link has failed. */
static bool
control_reply_handle(RpPeers *peers, int slot)
{
	RpPeer *peer = &peers->peers[slot];
	uint8 kind = peer->control->reply.data[0];

	if (kind == P2P_MSG_LOCKS)
		return rp_lock_reply_handle(peers, slot);
	if (kind == P2P_MSG_FEEDS)
		return rp_feed_reports_hear(peers, slot);
	peer->is_asking = false;
	return kind == P2P_MSG_PULL ? rp_push_reply_handle(peers, slot)
								: rp_control_reply_handle(peers, slot);
}

/* Continue with a control link. */
static void
control_link_continue(RpPeers *peers, int slot, bool ready)
{
	RpPeer *peer = &peers->peers[slot];
	bool was_open = rp_link_is_open(peer->control);
	RpLinkEvent event;

	if (rp_election_runs(peers->node) && !peers->node->members[RP_SELF].is_spoke &&
		!peers->node->members[slot].is_spoke)
		rp_link_backoff_shorten(peer->control);
	for (; (event = rp_link_step(peer->control, ready)) == RP_LINK_REPLIED; ready = false)
	{
		if (!control_reply_handle(peers, slot))
		{
			control_failed(peers, slot, peer->control->error);
			return;
		}
	}
	if (event == RP_LINK_NOTHING)
		return;
	if (event == RP_LINK_FAILED && was_open)
		rp_link_status_broken(peers->node, slot, RP_CONTROL_LINK);
	rp_link_status_versions(peers->node, slot, peer->control);
	if (event == RP_LINK_FAILED)
	{
		control_failed(peers, slot, peer->control->error);
		return;
	}
	peer->is_asking = false;
	peer->gossip_due_us = peer->feeds_asked_us = 0;
	rp_peer_events_reset(peers->node, &peer->events);
}

/* Return whether a link can read something without waiting. */
static bool
link_has_input(const RpLink *link)
{
	int waiting = 0;

	return link->state == RP_LINK_BUSY && (rp_link_wants(link) & WL_SOCKET_READABLE) != 0 &&
		   ioctl(rp_link_socket(link), FIONREAD, &waiting) == 0 && waiting > 0;
}

/* Continue with a poll link. */
static void
poll_link_continue(RpPeers *peers, int slot, bool ready)
{
	RpPeer *peer = &peers->peers[slot];
	RpLinkEvent event;
	int reads = 0;

	do
	{
		bool was_open = rp_link_is_open(peer->poll);

		event = rp_link_step(peer->poll, ready);
		switch (event)
		{
			case RP_LINK_NOTHING:
				break;
			case RP_LINK_OPENED:
				peer->poll_due_us = 0;
				peers->plan_due = true;
				break;
			case RP_LINK_REPLIED:
				rp_poll_reply_handle(peers, slot);
				peers->more |= peer->is_sending;
				break;
			case RP_LINK_FAILED:
				if (was_open)
					rp_link_status_broken(peers->node, slot, RP_POLL_LINK);
				rp_peer_error_record(peers->node, slot, peer->poll->error);
				rp_pull_unanswered(peers->pull, slot);
				peers->plan_due = true;
				break;
		}
		ready = event == RP_LINK_NOTHING && peer->is_sending && ++reads < MAX_READS &&
				link_has_input(peer->poll);
	} while (event == RP_LINK_REPLIED || ready);
}

/* Note that the control link is down, and discard the digest: the peer may have restarted. */
static void
control_failed(RpPeers *peers, int slot, const char *why)
{
	RpPeer *peer = &peers->peers[slot];

	rp_peer_error_record(peers->node, slot, why);
	note_unreachable(peers, slot);
	peer->heard = false;
	peer->pushing = RP_PUSH_NONE;
	memset(peer->partner, 0, sizeof(P2pPartner));
	rp_link_status_down(peers->node, slot, true);
	peers->plan_due = true;
}

/* Send all requests that are due. */
void
rp_peers_send_due(RpPeers *peers, bool states_changed)
{
	int64 now = rp_monotonic_us();
	bool awaited = rp_acks_any_awaited(peers->node);
	RpSlotSet hurried = rp_spread_hurried(peers->node, now);
	RpSlotSet asked = {0};
	int64 flow_due_us = rp_flow_step(peers->node, &asked);

	rp_lock_routes_send(peers); /* first, because sessions wait for them */
	exchanges_schedule(peers);
	peers->due_us = Min(peers->due_us, flow_due_us);
	rp_spread_ask(peers, now);
	if (states_changed)
		rp_spread_plan(peers, now);
	if (peers->plan_due || states_changed || rp_pull_plan_is_stale(peers->pull))
		peers_renew_plan(peers);
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS; slot++)
	{
		RpPeer *peer = &peers->peers[slot];

		if (!peer->linked)
			continue;
		/* The other link has failed, and nothing would show that this one is dead, too. */
		if (!peer->heard && peer->poll->state == RP_LINK_READY)
			rp_link_fail(peer->poll, "no contact");
		if (rp_slots_has(&asked, slot) ||
			(peer->heard && rp_peer_events_are_urgent(peers->node, &peer->events)))
			p2p_spread_schedule(peer->partner, now);
		if ((awaited || rp_slots_has(&hurried, slot)) &&
			now - peer->awaited_us >= RP_ACKS_REPEAT_US)
			peer->gossip_due_us = now;
		if (rp_control_is_free(peer) &&
			(now >= peer->gossip_due_us ||
			 (peer->partner->due_us != 0 && now >= peer->partner->due_us)))
			send_gossip(peers, slot, rp_slots_has(&hurried, slot));
		if (peer->poll->state == RP_LINK_READY && peer->heard && now >= peer->poll_due_us)
			send_pull(peers, slot);
	}
	rp_push_send_due(peers);
	rp_feed_reports_ask(peers);
}

/* Make GOSSIP due for the members that the failure detector chooses. */
static void
exchanges_schedule(RpPeers *peers)
{
	int slot;

	rp_detector_tick(peers->node);
	while ((slot = rp_detector_next(peers->node, &peers->due_us)) >= 0)
	{
		RpPeer *peer = &peers->peers[slot];

		if (peer->linked && rp_link_is_open(peer->control))
			peer->gossip_due_us = 0;
		else
			note_unreachable(peers, slot);
	}
}

/*
 * There is no connection to a member. It counts as alive if it refuses the connection because it
 * speaks no common protocol version.
 */
static void
note_unreachable(RpPeers *peers, int slot)
{
	const RpPeer *peer = &peers->peers[slot];

	if (peer->linked && peer->control->incompatible)
		rp_detector_answered(peers->node, slot);
	else
		rp_detector_failed(peers->node, slot);
}

/*
 * Make a new plan of which peer to ask for which origin. A link that restarts because of the last
 * plan counts as open. Otherwise another peer would get its requests, would have to restart its
 * link for them, and so on without end.
 */
static void
peers_renew_plan(RpPeers *peers)
{
	bool reachable[RP_MAX_MEMBERS];

	for (int slot = 0; slot < RP_MAX_MEMBERS; slot++)
	{
		const RpPeer *peer = &peers->peers[slot];

		reachable[slot] =
			peer->linked && peer->heard && (rp_link_is_open(peer->poll) || peer->poll->restarts);
	}
	peers->plan_due = false;
	rp_pull_plan(peers->pull, reachable);
}

/* Send GOSSIP: our clock, a digest of the states known here, and the states that the peer lacks. */
static void
send_gossip(RpPeers *peers, int slot, bool passes_wish)
{
	RpPeer *peer = &peers->peers[slot];
	P2pGossip *gossip = palloc0(sizeof(P2pGossip));
	StringInfoData request;

	rp_spread_request(peers, slot, gossip);
	rp_suspicions_fill(peers->node, gossip);
	rp_peer_events_fill(peers->node, &peer->events, gossip);
	peer->sent_clock = GetCurrentTimestamp();
	gossip->clock = peer->sent_clock;
	if (rp_acks_any_awaited(peers->node))
	{
		gossip->awaits_stored_ms =
			rp_acks_awaited(peers->node, RP_ACK_STORED) ? RP_ACKS_HURRY_MS : 0;
		gossip->awaits_applied_ms =
			rp_acks_awaited(peers->node, RP_ACK_APPLIED) ? RP_ACKS_HURRY_MS : 0;
		peer->awaited_us = rp_monotonic_us();
		/* ACKS would have to wait until all that the peer has for this node is transferred */
		gossip->awaits_state_ms = rp_acks_awaited(peers->node, RP_ACK_STATE) ||
										  peer->awaited_us - peer->full_us < RP_ACKS_REPEAT_US
									  ? RP_ACKS_HURRY_MS
									  : 0;
	}
	if (passes_wish)
	{
		gossip->awaits_state_ms = RP_ACKS_HURRY_MS;
		if (rp_acks_wanted(peers->node, RP_ACK_STORED))
			gossip->awaits_stored_ms = RP_ACKS_HURRY_MS;
		if (rp_acks_wanted(peers->node, RP_ACK_APPLIED))
			gossip->awaits_applied_ms = RP_ACKS_HURRY_MS;
		peer->awaited_us = rp_monotonic_us();
	}
	initStringInfo(&request);
	rp_states_write(&request, P2P_MSG_GOSSIP, gossip);
	peer->gossip_due_us = PG_INT64_MAX;
	rp_control_ask(peer, request.data, request.len);
}

/* Send PULL if the plan wants something from the peer. */
static void
send_pull(RpPeers *peers, int slot)
{
	RpPeer *peer = &peers->peers[slot];
	int64 timeout_ms = (int64) rp_poll_timeout_ms + (int64) rp_connect_timeout_s * 1000;
	/* rtt_us is read without a lock: only gossip writes it. */
	bool is_far = peers->node->contacts->members[slot].rtt_us >= LONG_WAY_US;
	bool streams = p2p_pace_rate(&peer->pace, rp_monotonic_us()) <= P2P_PACE_QUIET ||
				   peer->is_trickling || rp_acks_any_wanted(peers->node) ||
				   rp_acks_any_awaited(peers->node) || rp_election_runs(peers->node) || is_far;
	RpPullManner manner = {.max_replies = streams ? MANY_REPLIES : 1, .continues = is_far};
	StringInfoData request;

	initStringInfo(&request);
	if (!rp_pull_request(peers->pull, slot, manner, &request))
		return;
	peer->has_one_answer = !streams;
	rp_link_stream(peer->poll, request.data, request.len, timeout_ms);
}
