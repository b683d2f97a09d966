/*
 * replies.c
 *	  What the gossip worker does with the replies of a peer.
 *
 * A reply also decides when the next request is due. A peer may send anything: the worst result is
 * that it loses its link.
 *
 * Called by peers.c.
 */
#include "postgres.h"

#include "utils/timestamp.h"

#include "gossip/flow.h"
#include "gossip/link_errors.h"
#include "gossip/link_status.h"
#include "gossip/peer_state.h"
#include "gossip/replies.h"
#include "gossip/spread.h"
#include "membership/clones.h"
#include "membership/detector.h"
#include "membership/member_states.h"
#include "membership/membership.h"
#include "node/progress/acks.h"
#include "node/progress/sync_state.h"
#include "support/monotonic.h"
#include "support/settings.h"

#include "p2p_relay.h"

/* After an empty answer that came too early, the next PULL waits this long. */
#define EMPTY_DELAY_US 200000
/*
 * Burst size: the data that replp2p.remote_bandwidth allows in this time is read without a pause.
 */
#define LINE_BURST_US 100000
/* A peer has a backlog for this node if all its replies are full for this long. */
#define BACKLOG_US 10000

static void eviction_hear(RpPeers *peers, int slot);
static bool reply_is_error(const RpLink *link, P2pError *error);
static void gossip_reply_merge(RpPeers *peers, int slot, const P2pGossip *gossip);
static int64 poll_delay(RpPeers *peers, RpPeer *peer, const RpPullTaken *taken);

bool
rp_control_reply_handle(RpPeers *peers, int slot)
{
	RpPeer *peer = &peers->peers[slot];
	RpLink *link = peer->control;
	P2pGossip *gossip = palloc(sizeof(P2pGossip));
	P2pError refusal;
	P2pReader r;

	if (link->reply.data[0] == P2P_MSG_EVICTED)
	{
		eviction_hear(peers, slot);
		rp_link_fail(link, "you were evicted from the group");
		return false;
	}
	if (reply_is_error(link, &refusal))
	{
		rp_link_fail(link, refusal.text);
		return false;
	}
	p2p_reader_init(&r, link->reply.data + 1, link->reply.len - 1);
	if (link->reply.data[0] != P2P_MSG_GOSSIP_REPLY || p2p_get_gossip(&r, gossip) != P2P_OK)
	{
		rp_link_fail(link, "malformed answer to GOSSIP");
		return false;
	}
	rp_link_backoff_reset(link);
	gossip_reply_merge(peers, slot, gossip);
	return true;
}

/*
 * A member says that this node is evicted. Believe it only if it has signed that: the group relies
 * on the same freeze (membership/evict.h). Otherwise one hostile member could stop this node, and
 * nobody would know which one it was.
 */
static void
eviction_hear(RpPeers *peers, int slot)
{
	const RpLink *link = peers->peers[slot].control;
	uint8 key[P2P_PUBLIC_KEY_SIZE];
	P2pReader r;

	LWLockAcquire(&peers->node->lock, LW_SHARED);
	memcpy(key, peers->node->members[slot].public_key, sizeof(key));
	LWLockRelease(&peers->node->lock);
	p2p_reader_init(&r, link->reply.data + 1, (size_t) link->reply.len - 1);
	if (p2p_get_evicted(&r, &peers->me->group, &peers->me->self, key))
		strlcpy(peers->evicted_by, peers->peers[slot].name, sizeof(peers->evicted_by));
	else
		rp_peer_fault_record(peers->node, slot, "was told without proof that it is evicted");
}

/* Return whether the reply is an ERROR. If so, read it, and clean its text. */
static bool
reply_is_error(const RpLink *link, P2pError *error)
{
	P2pError raw;
	P2pReader r;

	if (link->reply.data[0] != P2P_MSG_ERROR)
		return false;
	p2p_reader_init(&r, link->reply.data + 1, link->reply.len - 1);
	if (p2p_get_origin_error(&r, &raw) != P2P_OK)
		raw = (P2pError) {P2P_ERROR_INTERNAL, "malformed error"};
	*error = raw;
	rp_text_clean(error->text, P2P_TEXT_SIZE, raw.text);
	return true;
}

/* Take over the states that a peer has sent. */
static void
states_hear(RpPeers *peers, int slot, const P2pGossip *gossip)
{
	for (uint32 i = 0; i < gossip->nstates; i++)
	{
		bool newer;

		if (!rp_state_hear(peers->node, &gossip->states[i], &newer))
			rp_peer_fault_record(peers->node, slot, "refused an invalid state of a member");
	}
	(void) rp_renewals_hear(peers->node, gossip);
}

/* Take over the states, digest and clock that a peer has sent. */
static void
gossip_reply_merge(RpPeers *peers, int slot, const P2pGossip *gossip)
{
	RpPeer *peer = &peers->peers[slot];
	int64 now = rp_monotonic_us();

	states_hear(peers, slot, gossip);
	rp_rival_follow(peers->node, gossip);
	(void) rp_suspicions_receive(peers->node, &peer->origin.id, gossip);

	rp_flow_hear(slot, gossip);
	rp_spread_replied(peers, slot, gossip);
	rp_peer_events_confirm(peers->node, &peer->events, gossip);
	if (peer->events.lacks)
		p2p_spread_schedule(peer->partner, now + P2P_SPREAD_DELAY_US);
	if (!peer->heard)
		peers->plan_due = true;
	peer->heard = true;
	if (!gossip->wants_push)
		peer->pushing = RP_PUSH_NONE;
	else if (peer->pushing == RP_PUSH_NONE)
		peer->pushing = RP_PUSH_ASKED;
	rp_link_status_answered(peers->node, slot, peer->control->replied_us - peer->asked_us,
							peer->sent_clock, gossip->clock);
}

int64
rp_bandwidth_charge(RpPeers *peers, int slot, int64 now, int length)
{
	if (rp_remote_bandwidth_kb == 0 || !rp_pull_is_remote(peers->pull, slot))
		return 0;
	peers->line_due_us = Max(peers->line_due_us, now - LINE_BURST_US) +
						 length * USECS_PER_SEC / 1024 / rp_remote_bandwidth_kb;
	return peers->line_due_us;
}

/* Return whether the open PULL can have more replies after the one that has just arrived. */
static bool
poll_goes_on(const RpPeer *peer)
{
	return peer->poll->state == RP_LINK_BUSY && (peer->is_sending || !peer->has_one_answer);
}

/* Handle ACKS, a reply to PULL: the peer acknowledges what commits here wait for. */
static void
poll_acks_handle(RpPeers *peers, int slot)
{
	RpPeer *peer = &peers->peers[slot];
	RpLink *link = peer->poll;
	P2pAcks acks;
	P2pReader r;

	p2p_reader_init(&r, link->reply.data + 1, link->reply.len - 1);
	if (p2p_get_acks(&r, &acks) != P2P_OK)
	{
		rp_link_fail(link, "malformed acknowledgement in an answer to PULL");
		rp_peer_error_record(peers->node, slot, link->error);
		peers->plan_due = true;
		return;
	}
	/* an honest peer sends nothing twice */
	peer->poll_due_us =
		link->replied_us + (rp_acks_hear(peers->node, slot, &acks) ? 0 : EMPTY_DELAY_US);
	if (poll_goes_on(peer) && !rp_pull_request_is_current(peers->pull, slot))
		rp_link_restart(link);
}

void
rp_poll_reply_handle(RpPeers *peers, int slot)
{
	RpPeer *peer = &peers->peers[slot];
	RpLink *link = peer->poll;
	P2pError refusal;
	char *error = "malformed answer to PULL";
	RpPullTaken taken;
	int64 line_due_us;

	if (!peer->is_sending)
		peer->sending_us = link->replied_us;
	peer->is_sending = false;
	if (reply_is_error(link, &refusal))
	{
		rp_peer_error_record(peers->node, slot, refusal.text);
		peers->plan_due = true;
		if (!refusal.has_origin || !rp_pull_refused(peers->pull, slot, &refusal.origin))
			rp_link_fail(link, refusal.text);
		return;
	}
	if (link->reply.data[0] == P2P_MSG_ACKS)
	{
		poll_acks_handle(peers, slot);
		return;
	}
	if (link->reply.data[0] != P2P_MSG_PULL_REPLY ||
		!rp_pull_receive(peers->pull, slot, link->reply.data + 1, link->reply.len - 1, &taken,
						 &error))
	{
		rp_link_fail(link, error);
		rp_peer_error_record(peers->node, slot, link->error);
		peers->plan_due = true;
		return;
	}
	rp_link_backoff_reset(link);
	peer->is_sending = taken.full;
	if (taken.full && link->replied_us - peer->sending_us >= BACKLOG_US)
		peer->full_us = link->replied_us;
	line_due_us = rp_bandwidth_charge(peers, slot, link->replied_us, link->reply.len);
	peer->poll_due_us = Max(link->replied_us + poll_delay(peers, peer, &taken), line_due_us);
	/*
	 * Only the first reply to a request proves that a peer does not deliver. So ask again if a
	 * later one is empty.
	 */
	if (poll_goes_on(peer) &&
		(!rp_pull_request_is_current(peers->pull, slot) ||
		 (taken.batches == 0 && !taken.full && rp_pull_is_owed(peers->pull, slot))))
		rp_link_restart(link);
	else if (link->state == RP_LINK_BUSY && line_due_us > link->replied_us)
		rp_link_pause(link, line_due_us);
}

/* Return how long after this answer the next PULL is due. */
static int64
poll_delay(RpPeers *peers, RpPeer *peer, const RpPullTaken *taken)
{
	const RpLink *link = peer->poll;
	uint32 pullers = 0;

	/*
	 * An honest peer waits before it answers with nothing. Other peers must not cause a busy loop.
	 */
	if (taken->batches == 0 && taken->has_fragment && taken->full)
		return 0;
	if (taken->batches == 0)
		return link->replied_us - link->sent_us <
					   Min((int64) rp_poll_timeout_ms * 1000 / 2, EMPTY_DELAY_US)
				   ? EMPTY_DELAY_US
				   : 0;
	/* at most P2P_FANOUT nodes ask one peer for the same batches */
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS && pullers < P2P_FANOUT; slot++)
		pullers += peers->peers[slot].linked ? 1 : 0;
	p2p_pace_note(&peer->pace, link->replied_us, taken->transactions);
	peer->is_trickling = !taken->full && taken->transactions < 2 * (uint64) taken->batches;
	if (taken->full || peer->is_trickling || rp_acks_any_wanted(peers->node) ||
		rp_election_runs(peers->node))
		return 0;
	return p2p_pace_pull_delay(&peer->pace, link->replied_us, taken->transactions / taken->batches,
							   pullers, (int64) rp_batch_delay_ms * 1000);
}
