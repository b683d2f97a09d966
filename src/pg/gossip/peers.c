/*
 * peers.c
 *	  The gossip worker's links, two to each member, and the messages on them.
 *
 * On the control link GOSSIP is sent whenever it is the peer's turn (membership/detector.h), soon
 * after the state of this node has changed, and soon after an answer which shows that the peer
 * lacks a state. On the poll link, a PULL is always waiting at the peer. It would delay any other
 * message, which is why there are two links. A member counts as reachable, and is asked for
 * batches, only after a valid answer on its control link.
 *
 *	  control:  open -> GOSSIP -> reply: heard -> ... -> fails: not heard
 *	  poll:     (heard) open -> (the plan wants something) PULL -> reply, reply ... -> PULL ...
 *
 * There are links to every admitted member except this node itself and the members that
 * replp2p.unreachable_peers cuts off. They are closed when that changes. A peer may send anything:
 * the worst result is that it loses its link.
 */
#include "postgres.h"

#include "gossip/link_status.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "gossip/flow.h"
#include "gossip/link_errors.h"
#include "gossip/peers.h"
#include "gossip/restored_watch.h"
#include "link/link.h"
#include "link/link_set.h"
#include "membership/clones.h"
#include "membership/detector.h"
#include "membership/member_states.h"
#include "membership/membership.h"
#include "node/acks.h"
#include "node/contacts.h"
#include "node/sync_state.h"
#include "support/monotonic.h"
#include "support/settings.h"

#include "p2p_pace.h"
#include "p2p_relay.h"

/* States that a peer lacks are sent after this delay, so that several share a message. */
#define PUSH_DELAY_US 100000
/*
 * If the round trip time is at least this long, the peer streams changes without waiting for a new
 * PULL.
 */
#define LONG_WAY_US 2000
/* After an empty answer that came too early, the next PULL waits this long. */
#define EMPTY_DELAY_US 200000
/*
 * Burst size: the data that replp2p.remote_bandwidth allows in this time is read without a pause.
 */
#define LINE_BURST_US 100000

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

typedef struct Peer
{
	bool linked;
	P2pOrigin origin;
	char name[NAMEDATALEN];
	char dsn[P2P_DSN_SIZE];
	RpLink *control;
	RpLink *poll;
	bool heard;          /* the control link has had a valid answer */
	int64 gossip_due_us; /* monotonic; PG_INT64_MAX = it is not its turn */
	int64 awaited_us;    /* when it was last asked to hurry with acknowledgements */
	int64 push_due_us;   /* 0 = the peer lacks nothing */
	bool lacks;          /* its last answer shows that it lacks a state */
	int64 poll_due_us;
	int64 full_us;          /* when it last had more for this node than a reply can hold */
	P2pPace pace;           /* for the PULLs */
	TimestampTz sent_clock; /* own clock when the last GOSSIP was sent */
	P2pGossip *theirs;      /* its last digest; states are not kept here */
	int control_number;     /* in the current round of the link set */
	int poll_number;
} Peer;

struct RpPeers
{
	MemoryContext context;
	RpNode *node;
	const RpIdentity *me;
	RpPull *pull;
	char application_name[NAMEDATALEN + 16];
	bool plan_due;
	char evicted_by[NAMEDATALEN]; /* the member that proved our eviction; '' = none */
	int64 turn_us;                /* monotonic; when a turn or flow control is due */
	bool more;                    /* a peer has more than its reply could hold */
	int64 line_due_us;            /* monotonic; when replp2p.remote_bandwidth allows more */
	RpLinkSet *set;
	Peer peers[RP_MAX_MEMBERS];
};

static bool link_is_wanted(RpNode *node, int slot, Peer *wanted);
static void open_peer(RpPeers *peers, int slot, const Peer *wanted);
static void close_peer(RpPeers *peers, int slot);
static RpLink *make_link(RpPeers *peers, const Peer *peer);
static bool poll_is_wanted(const Peer *peer);
static long next_timeout(RpPeers *peers, long timeout_ms);
static void control_link_continue(RpPeers *peers, int slot, bool ready);
static void poll_link_continue(RpPeers *peers, int slot, bool ready);
static void control_failed(RpPeers *peers, int slot, const char *why);
static void control_reply_handle(RpPeers *peers, int slot);
static void eviction_hear(RpPeers *peers, int slot);
static bool reply_is_error(const RpLink *link, P2pError *error);
static void gossip_reply_merge(RpPeers *peers, int slot, const P2pGossip *gossip);
static void push_plan(RpPeers *peers, int slot, int64 now, bool own_only);
static void poll_reply_handle(RpPeers *peers, int slot);
static int64 poll_delay(RpPeers *peers, Peer *peer, const RpPullTaken *taken);
static void take_turns(RpPeers *peers);
static void note_unreachable(RpPeers *peers, int slot);
static bool states_are_urgent(RpNode *node);
static void send_gossip(RpPeers *peers, int slot);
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
		Peer *peer = &peers->peers[slot];
		Peer wanted;
		bool want = link_is_wanted(peers->node, slot, &wanted);

		if (peer->linked &&
			(!want || strcmp(peer->dsn, wanted.dsn) != 0 || strcmp(peer->name, wanted.name) != 0))
			close_peer(peers, slot);
		if (want && !peer->linked)
			open_peer(peers, slot, &wanted);
	}
}

/* Return whether there should be links to the member in slot; *wanted then says to whom. */
static bool
link_is_wanted(RpNode *node, int slot, Peer *wanted)
{
	const RpMember *member = &node->members[slot];
	bool admitted;

	LWLockAcquire(&node->lock, LW_SHARED);
	admitted = slot < node->nmembers && member->status == RP_MEMBER_ADMITTED;
	if (admitted)
	{
		wanted->origin = member->origin;
		strlcpy(wanted->name, member->name, sizeof(wanted->name));
		strlcpy(wanted->dsn, member->dsn, sizeof(wanted->dsn));
	}
	LWLockRelease(&node->lock);
	return admitted && !rp_peer_is_cut(wanted->name);
}

/* Create both links to a member. They connect when stepped. */
static void
open_peer(RpPeers *peers, int slot, const Peer *wanted)
{
	Peer *peer = &peers->peers[slot];
	MemoryContext old = MemoryContextSwitchTo(peers->context);

	memset(peer, 0, sizeof(*peer));
	peer->linked = true;
	peer->origin = wanted->origin;
	strlcpy(peer->name, wanted->name, sizeof(peer->name));
	strlcpy(peer->dsn, wanted->dsn, sizeof(peer->dsn));
	peer->control = make_link(peers, peer);
	peer->poll = make_link(peers, peer);
	peer->theirs = palloc0(sizeof(P2pGossip));
	MemoryContextSwitchTo(old);
}

/* Create one link to a member. */
static RpLink *
make_link(RpPeers *peers, const Peer *peer)
{
	RpLinkTarget target = {.me = peers->me,
						   .group = peers->me->group,
						   .peer = peer->origin.id,
						   .dsn = peer->dsn,
						   .application_name = peers->application_name};

	return rp_link_make(&target);
}

/* Close both links to a member. */
static void
close_peer(RpPeers *peers, int slot)
{
	Peer *peer = &peers->peers[slot];

	rp_link_free(peer->control);
	rp_link_free(peer->poll);
	pfree(peer->theirs);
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
		Peer *peer = &peers->peers[slot];

		if (!peer->linked)
			continue;
		peer->control_number = rp_linkset_add(peers->set, peer->control);
		peer->poll_number = rp_linkset_add(peers->set, peer->poll);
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
		const Peer *peer = &peers->peers[slot];

		if (!peer->linked)
			continue;
		control_link_continue(peers, slot, rp_linkset_ready(peers->set, peer->control_number));
		if (poll_is_wanted(peer))
			poll_link_continue(peers, slot, rp_linkset_ready(peers->set, peer->poll_number));
	}
	return peers->more;
}

/* Return whether the poll link needs a step. It connects once the peer has been heard. */
static bool
poll_is_wanted(const Peer *peer)
{
	return peer->heard || peer->poll->state != RP_LINK_IDLE;
}

/* Return for how long nothing is due, at most timeout_ms. */
static long
next_timeout(RpPeers *peers, long timeout_ms)
{
	int64 now = rp_monotonic_us();
	int64 until = Min(now + timeout_ms * 1000, peers->turn_us);
	long question_ms = rp_restored_link() == NULL ? -1 : rp_link_timeout(rp_restored_link(), now);

	if (question_ms >= 0)
		until = Min(until, now + question_ms * 1000);
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS; slot++)
	{
		const Peer *peer = &peers->peers[slot];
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
		if (peer->control->state == RP_LINK_READY)
		{
			until = Min(until, peer->gossip_due_us);
			if (peer->push_due_us != 0)
				until = Min(until, peer->push_due_us);
		}
		if (peer->poll->state == RP_LINK_READY && peer->poll_due_us > now)
			until = Min(until, peer->poll_due_us);
	}
	return until <= now ? 0 : (long) ((until - now + 999) / 1000);
}

/* Continue with a control link. */
static void
control_link_continue(RpPeers *peers, int slot, bool ready)
{
	Peer *peer = &peers->peers[slot];

	if (rp_election_runs(peers->node))
		rp_link_hasten(peer->control);
	switch (rp_link_step(peer->control, ready))
	{
		case RP_LINK_NOTHING:
			break;
		case RP_LINK_OPENED:
			rp_link_status_versions(peers->node, slot, peer->control);
			peer->gossip_due_us = 0;
			break;
		case RP_LINK_REPLIED:
			control_reply_handle(peers, slot);
			break;
		case RP_LINK_FAILED:
			rp_link_status_versions(peers->node, slot, peer->control);
			control_failed(peers, slot, peer->control->error);
			break;
	}
}

/* Continue with a poll link. */
static void
poll_link_continue(RpPeers *peers, int slot, bool ready)
{
	Peer *peer = &peers->peers[slot];

	RpLinkEvent event;

	do
	{
		event = rp_link_step(peer->poll, ready);
		ready = false;
		switch (event)
		{
			case RP_LINK_NOTHING:
				break;
			case RP_LINK_OPENED:
				peer->poll_due_us = 0;
				peers->plan_due = true;
				break;
			case RP_LINK_REPLIED:
				poll_reply_handle(peers, slot);
				break;
			case RP_LINK_FAILED:
				rp_peer_error(peers->node, slot, peer->poll->error);
				rp_pull_unanswered(peers->pull, slot);
				peers->plan_due = true;
				break;
		}
	} while (event == RP_LINK_REPLIED);
}

/* Note that the control link is down, and discard the digest: the peer may have restarted. */
static void
control_failed(RpPeers *peers, int slot, const char *why)
{
	Peer *peer = &peers->peers[slot];

	rp_peer_error(peers->node, slot, why);
	note_unreachable(peers, slot);
	peer->heard = false;
	peer->push_due_us = 0;
	peer->theirs->ndigest = 0;
	rp_link_status_down(peers->node, slot, true);
	peers->plan_due = true;
}

/* Handle the answer to GOSSIP. */
static void
control_reply_handle(RpPeers *peers, int slot)
{
	Peer *peer = &peers->peers[slot];
	RpLink *link = peer->control;
	P2pGossip *gossip = palloc(sizeof(P2pGossip));
	P2pError refusal;
	P2pReader r;

	if (link->reply.data[0] == P2P_MSG_EVICTED)
	{
		eviction_hear(peers, slot);
		rp_link_fail(link, "you were evicted from the group");
		control_failed(peers, slot, link->error);
		return;
	}
	if (reply_is_error(link, &refusal))
	{
		rp_link_fail(link, refusal.text);
		control_failed(peers, slot, refusal.text);
		return;
	}
	p2p_reader_init(&r, link->reply.data + 1, link->reply.len - 1);
	if (link->reply.data[0] != P2P_MSG_GOSSIP_REPLY || p2p_get_gossip(&r, gossip) != P2P_OK)
	{
		rp_link_fail(link, "malformed answer to GOSSIP");
		control_failed(peers, slot, link->error);
		return;
	}
	rp_link_prosper(link);
	gossip_reply_merge(peers, slot, gossip);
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
		rp_peer_fault(peers->node, slot, "was told without proof that it is evicted");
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
			rp_peer_fault(peers->node, slot, "refused an invalid state of a member");
	}
	(void) rp_renewals_hear(peers->node, gossip);
}

/* Take over the states, digest and clock that a peer has sent. */
static void
gossip_reply_merge(RpPeers *peers, int slot, const P2pGossip *gossip)
{
	Peer *peer = &peers->peers[slot];
	int64 now = rp_monotonic_us();

	states_hear(peers, slot, gossip);
	rp_rival_follow(peers->node, gossip);
	(void) rp_doubts_hear(peers->node, &peer->origin.id, gossip);

	rp_flow_hear(slot, gossip);
	p2p_digest_take(peer->theirs, gossip);
	peer->lacks = rp_states_any_newer(peers->node, peer->theirs, gossip->is_brief);
	peer->push_due_us = 0;
	push_plan(peers, slot, now, gossip->is_brief);
	if (!peer->heard)
		peers->plan_due = true;
	peer->heard = true;
	rp_link_status_answered(peers->node, slot, peer->control, peer->sent_clock, gossip->clock);
}

/*
 * Send GOSSIP soon if the peer lacks a state; own_only: that of this node. If members wait for the
 * state of this node, it is sent at once.
 */
static void
push_plan(RpPeers *peers, int slot, int64 now, bool own_only)
{
	Peer *peer = &peers->peers[slot];
	int64 delay_us = PUSH_DELAY_US;

	if (rp_acks_wanted(peers->node, RP_ACK_STATE) &&
		rp_states_any_newer(peers->node, peer->theirs, true))
		delay_us = 0;
	else if (!rp_states_any_newer(peers->node, peer->theirs, own_only))
		return;
	if (peer->push_due_us == 0 || peer->push_due_us > now + delay_us)
		peer->push_due_us = now + delay_us;
}

/*
 * Charge a reply of this length to replp2p.remote_bandwidth, and return the time until which the
 * link must pause; 0 = no limit. All links to other locations share the limit.
 */
static int64
line_take(RpPeers *peers, int slot, int64 now, int length)
{
	if (rp_remote_bandwidth_kb == 0 || !rp_pull_is_remote(peers->pull, slot))
		return 0;
	peers->line_due_us = Max(peers->line_due_us, now - LINE_BURST_US) +
						 length * USECS_PER_SEC / 1024 / rp_remote_bandwidth_kb;
	return peers->line_due_us;
}

/* Handle ACKS, a reply to PULL: the peer acknowledges what commits here wait for. */
static void
poll_acks_handle(RpPeers *peers, int slot)
{
	Peer *peer = &peers->peers[slot];
	RpLink *link = peer->poll;
	P2pAcks acks;
	P2pReader r;

	p2p_reader_init(&r, link->reply.data + 1, link->reply.len - 1);
	if (p2p_get_acks(&r, &acks) != P2P_OK)
	{
		rp_link_fail(link, "malformed acknowledgement in an answer to PULL");
		rp_peer_error(peers->node, slot, link->error);
		peers->plan_due = true;
		return;
	}
	/* an honest peer sends nothing twice */
	peer->poll_due_us =
		link->replied_us + (rp_acks_hear(peers->node, slot, &acks) ? 0 : EMPTY_DELAY_US);
	if (link->state == RP_LINK_BUSY && !rp_pull_request_stands(peers->pull, slot))
		rp_link_restart(link);
}

/* Handle the answer to PULL. */
static void
poll_reply_handle(RpPeers *peers, int slot)
{
	Peer *peer = &peers->peers[slot];
	RpLink *link = peer->poll;
	P2pError refusal;
	char *error = "malformed answer to PULL";
	RpPullTaken taken;
	int64 line_due_us;

	if (reply_is_error(link, &refusal))
	{
		rp_peer_error(peers->node, slot, refusal.text);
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
		rp_peer_error(peers->node, slot, link->error);
		peers->plan_due = true;
		return;
	}
	rp_link_prosper(link);
	peers->more |= taken.full;
	if (taken.full)
		peer->full_us = link->replied_us;
	line_due_us = line_take(peers, slot, link->replied_us, link->reply.len);
	peer->poll_due_us = Max(link->replied_us + poll_delay(peers, peer, &taken), line_due_us);
	/*
	 * Only the first reply to a request proves a false claim. So ask again if a later one is empty.
	 */
	if (link->state == RP_LINK_BUSY && (!rp_pull_request_stands(peers->pull, slot) ||
										(taken.batches == 0 && rp_pull_is_owed(peers->pull, slot))))
		rp_link_restart(link);
	else if (link->state == RP_LINK_BUSY && line_due_us > link->replied_us)
		rp_link_pause(link, line_due_us);
}

/* Return how long after this answer the next PULL is due. */
static int64
poll_delay(RpPeers *peers, Peer *peer, const RpPullTaken *taken)
{
	const RpLink *link = peer->poll;
	uint32 pullers = 0;

	/*
	 * An honest peer waits before it answers with nothing. Other peers must not cause a busy loop.
	 */
	if (taken->batches == 0)
		return link->replied_us - link->sent_us <
					   Min((int64) rp_poll_timeout_ms * 500, EMPTY_DELAY_US)
				   ? EMPTY_DELAY_US
				   : 0;
	/* at most P2P_FANOUT nodes ask one peer for the same batches */
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS && pullers < P2P_FANOUT; slot++)
		pullers += peers->peers[slot].linked ? 1 : 0;
	p2p_pace_note(&peer->pace, link->replied_us, taken->transactions);
	if (taken->full || rp_acks_any_wanted(peers->node) || rp_election_runs(peers->node))
		return 0;
	return p2p_pace_pull_delay(&peer->pace, link->replied_us, taken->transactions / taken->batches,
							   pullers, (int64) rp_batch_delay_ms * 1000);
}

/* Send all requests that are due. */
void
rp_peers_send_due(RpPeers *peers, bool states_changed)
{
	int64 now = rp_monotonic_us();
	bool awaited = rp_acks_any_awaited(peers->node);
	RpSlotSet asked = {0};
	int64 flow_due_us = rp_flow_step(peers->node, &asked);

	take_turns(peers);
	peers->turn_us = Min(peers->turn_us, flow_due_us);
	if (peers->plan_due || states_changed || rp_pull_plan_is_stale(peers->pull))
		peers_renew_plan(peers);
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS; slot++)
	{
		Peer *peer = &peers->peers[slot];

		if (!peer->linked)
			continue;
		/* An unused connection would only delay a smart shutdown of the peer's server. */
		if (!peer->heard && peer->poll->state == RP_LINK_READY)
			rp_link_fail(peer->poll, "no contact");
		if (states_changed && peer->heard)
			push_plan(peers, slot, now, !states_are_urgent(peers->node));
		if (rp_slots_has(&asked, slot))
			peer->push_due_us = now;
		if (awaited && now - peer->awaited_us >= RP_ACKS_REPEAT_US)
			peer->gossip_due_us = now;
		if (peer->control->state == RP_LINK_READY &&
			(now >= peer->gossip_due_us || (peer->push_due_us != 0 && now >= peer->push_due_us)))
			send_gossip(peers, slot);
		if (peer->poll->state == RP_LINK_READY && peer->heard && now >= peer->poll_due_us)
			send_pull(peers, slot);
	}
}

/* Let members have their turn to gossip. */
static void
take_turns(RpPeers *peers)
{
	int slot;

	rp_detector_tick(peers->node);
	while ((slot = rp_detector_next(peers->node, &peers->turn_us)) >= 0)
	{
		Peer *peer = &peers->peers[slot];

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
	const Peer *peer = &peers->peers[slot];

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
		const Peer *peer = &peers->peers[slot];

		reachable[slot] =
			peer->linked && peer->heard && (rp_link_is_open(peer->poll) || peer->poll->restarts);
	}
	peers->plan_due = false;
	rp_pull_plan(peers->pull, reachable);
}

/*
 * Return whether the states of others are sent to members that may have them already. Each member
 * sends its own state to all that it can reach. The remaining members get it from a third member,
 * when it is their turn. If a client waits for states, that is too late.
 */
static bool
states_are_urgent(RpNode *node)
{
	return rp_acks_wanted(node, RP_ACK_STATE) || rp_acks_awaited(node, RP_ACK_STATE);
}

/* Send GOSSIP: our clock, a digest of the states known here, and the states that the peer lacks. */
static void
send_gossip(RpPeers *peers, int slot)
{
	Peer *peer = &peers->peers[slot];
	P2pGossip *gossip = palloc0(sizeof(P2pGossip));
	bool own_only = !peer->lacks && !states_are_urgent(peers->node);
	bool has_turn = peer->gossip_due_us != PG_INT64_MAX;
	StringInfoData request;

	rp_states_newer(peers->node, peer->theirs, own_only ? RP_SELF : RP_ALL_STATES, gossip);
	gossip->is_brief =
		own_only && !has_turn && gossip->nstates == 0 && !rp_detector_needs_relays(peers->node);
	rp_states_digest(peers->node, RP_SELF, gossip);
	peer->lacks = false;
	rp_doubts_say(peers->node, gossip);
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
	initStringInfo(&request);
	rp_states_write(&request, P2P_MSG_GOSSIP, gossip);
	peer->push_due_us = 0;
	peer->gossip_due_us = PG_INT64_MAX;
	rp_link_send(peer->control, request.data, request.len, (int64) rp_connect_timeout_s * 1000);
}

/* Send PULL if the plan wants something from the peer. */
static void
send_pull(RpPeers *peers, int slot)
{
	Peer *peer = &peers->peers[slot];
	int64 patience_ms = (int64) rp_poll_timeout_ms + (int64) rp_connect_timeout_s * 1000;
	bool streams = p2p_pace_rate(&peer->pace, rp_monotonic_us()) <= P2P_PACE_QUIET ||
				   rp_acks_any_wanted(peers->node) || rp_acks_any_awaited(peers->node) ||
				   rp_election_runs(peers->node) ||
				   /* rtt_us is read without a lock: only gossip writes it. */
				   peers->node->contacts->members[slot].rtt_us >= LONG_WAY_US;
	StringInfoData request;

	initStringInfo(&request);
	if (!rp_pull_request(peers->pull, slot, streams ? MANY_REPLIES : 1, &request))
		return;
	if (streams)
		rp_link_stream(peer->poll, request.data, request.len, patience_ms);
	else
		rp_link_send(peer->poll, request.data, request.len, patience_ms);
}
