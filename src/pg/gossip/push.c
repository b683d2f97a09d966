/*
 * push.c
 *	  Sends this node's batches to a member that gets no connection for its PULL.
 *
 * The sessions of peers count for max_connections. So clients can take them while a peer is away.
 * The origin can still connect to that peer, and then sends its own batches on the control link:
 *
 *	  origin							receiver
 *	  GOSSIP						->	has been refused with "too many connections"
 *									<-	GOSSIP_REPLY, with wants_push
 *	  PUSH without batches			->
 *									<-	PULL: where the log ends there
 *	  PUSH, when there are batches	->	backend -> shared memory -> gossip, as for a PULL_REPLY
 *									<-	PULL again, or one without an origin: no more
 *
 * So the receiver verifies and stores batches in one way only, and gossip stays the only writer of
 * its logs. It pulls again as soon as it gets a connection.
 *
 * A PUSH counts only if it arrives completely, and must be answered within a timeout. So the origin
 * adapts its size to what the line carries in about a second, and sends longer batches in
 * fragments.
 *
 * A node asks only if a server answers at the member's address, and accepts only the incarnation
 * that it follows. Otherwise a clone could push its writes while the real node is down.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/dsm.h"

#include "gossip/link_errors.h"
#include "gossip/peer_state.h"
#include "gossip/push.h"
#include "gossip/replies.h"
#include "gossip/serve.h"
#include "link/session.h"
#include "node/progress/contacts.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "node/workers/worker.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "support/wait.h"

/* The size of the first PUSH on a link, and the least one. */
#define LEAST_BYTES 8192
/* The size doubles if a PUSH takes less than half this time, and halves if it takes longer. */
#define PUSH_US 1500000

/* One PUSH on its way from a backend to gossip, in a segment that the backend has created. */
typedef struct Parcel
{
	Latch *latch;          /* of the backend */
	volatile bool is_done; /* gossip has taken the batches, and has filled `next` */
	P2pPull next;
	size_t length;
	uint8 batches[FLEXIBLE_ARRAY_MEMBER];
} Parcel;

static uint64
incarnation_of(RpNode *node, int slot)
{
	uint64 id;

	LWLockAcquire(&node->lock, LW_SHARED);
	id = node->members[slot].incarnation.id;
	LWLockRelease(&node->lock);
	return id;
}

/* Send PUSH, with the batches that the peer lacks if that is known. */
static void
push_send(RpPeers *peers, int slot)
{
	RpPeer *peer = &peers->peers[slot];
	P2pPush push = {incarnation_of(peers->node, RP_SELF)};
	StringInfoData served;
	P2pWriter w;

	initStringInfo(&served);
	if (peer->pushing == RP_PUSH_PLACED)
	{
		P2pPull *pull = palloc0_object(P2pPull);

		pull->max_bytes = peer->push_bytes != 0 ? peer->push_bytes : peer->push_max_bytes;
		pull->reply_bytes = peer->push_bytes;
		pull->wants[pull->nwants++] = peer->push_want;
		(void) rp_serve_pull(peers->node, slot, pull, &served);
		if (served.data[0] != P2P_MSG_PULL_REPLY || served.len == 1)
		{
			peer->pushing = RP_PUSH_NONE; /* the log cannot be served; the peer will ask again */
			return;
		}
		push.batches = (P2pBlock) {(uint8 *) served.data + 1, served.len - 1};
	}
	peer->push_was_full = peer->push_bytes != 0 && (uint32) served.len >= peer->push_bytes;
	p2p_writer_init(&w, palloc(P2P_PUSH_HEADER_SIZE + served.len),
					P2P_PUSH_HEADER_SIZE + served.len);
	p2p_put_push(&w, &push);
	Assert(!w.overflow);
	rp_control_ask(peer, w.data, w.length);
}

void
rp_push_send_due(RpPeers *peers)
{
	RpNode *node = peers->node;
	bool any = false;

	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
		any |= peers->peers[slot].pushing != RP_PUSH_NONE;
	node->contacts->is_pushing = any;
	if (!any)
		return;
	pg_memory_barrier(); /* capture publishes a batch, and then reads is_pushing */
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		const RpPeer *peer = &peers->peers[slot];

		if (peer->pushing != RP_PUSH_NONE && rp_control_is_free(peer) &&
			(peer->pushing == RP_PUSH_ASKED ||
			 rp_served_extent(node, RP_SELF).readable_seq > peer->push_want.after_seq))
			push_send(peers, slot);
	}
}

/* Return the size of the next PUSH with fragments, after the answer to the last one. */
static uint32
push_bytes_next(RpPeers *peers, int slot)
{
	const RpPeer *peer = &peers->peers[slot];
	int64 took_us =
		peer->control->replied_us - peer->asked_us - peers->node->contacts->members[slot].rtt_us;

	if (peer->pushing != RP_PUSH_PLACED)
		return LEAST_BYTES;
	if (took_us > PUSH_US)
		return peer->push_bytes / 2;
	return peer->push_was_full && took_us < PUSH_US / 2 ? peer->push_bytes * 2 : peer->push_bytes;
}

bool
rp_push_reply_handle(RpPeers *peers, int slot)
{
	RpPeer *peer = &peers->peers[slot];
	P2pPull *pull = palloc_object(P2pPull);
	uint32 bytes = Max(push_bytes_next(peers, slot), LEAST_BYTES);
	P2pReader r;

	p2p_reader_init(&r, peer->control->reply.data + 1, peer->control->reply.len - 1);
	if (p2p_get_pull(&r, pull) != P2P_OK)
	{
		rp_link_fail(peer->control, "malformed answer to PUSH");
		return false;
	}
	peer->pushing = RP_PUSH_NONE;
	if (pull->nwants == 1 && p2p_origin_equal(&pull->wants[0].origin, &peers->me->self))
	{
		peer->pushing = RP_PUSH_PLACED;
		peer->push_want = pull->wants[0];
		peer->push_max_bytes = pull->max_bytes;
		peer->push_bytes = Min(bytes, Min(pull->reply_bytes, RP_PULL_MAX_BYTES));
	}
	return true;
}

/* Replace the handle of a member's parcel, and return the former one. */
static dsm_handle
parcel_exchange(RpNode *node, int slot, dsm_handle handle)
{
	dsm_handle former;

	LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
	former = node->contacts->members[slot].parcel;
	node->contacts->members[slot].parcel = handle;
	LWLockRelease(&node->contacts->lock);
	return former;
}

/* Give the batches to gossip, and fill *next with its answer. It stays empty after a timeout. */
static void
parcel_deliver(RpNode *node, int peer, const P2pBlock *batches, P2pPull *next)
{
	int64 until_us = rp_monotonic_us() + rp_connect_timeout_s * USECS_PER_SEC / 2;
	dsm_segment *segment = dsm_create(offsetof(Parcel, batches) + batches->length, 0);
	Parcel *parcel = dsm_segment_address(segment);

	parcel->latch = MyLatch;
	parcel->is_done = false;
	parcel->length = batches->length;
	memcpy(parcel->batches, batches->bytes, batches->length);
	(void) parcel_exchange(node, peer, dsm_segment_handle(segment));
	rp_worker_wake(node, RP_WORKER_GOSSIP);
	while (!parcel->is_done && rp_monotonic_us() < until_us)
		rp_pause(Max(rp_timeout_ms(until_us - rp_monotonic_us()), 1), RP_WAIT_WORKER);
	if (parcel->is_done)
	{
		pg_read_barrier();
		*next = parcel->next;
	}
	else
		(void) parcel_exchange(node, peer, DSM_HANDLE_INVALID);
	dsm_detach(segment);
}

void
rp_serve_push(RpNode *node, int peer, const P2pPush *push, StringInfo reply)
{
	P2pPull *next = palloc0_object(P2pPull);

	rp_exchange_snapshot_release();
	if (push->incarnation == incarnation_of(node, peer))
		parcel_deliver(node, peer, &push->batches, next);
	rp_pull_write(reply, next);
}

/* Return whether the member must push its batches now. */
static bool
push_is_wanted(RpPeers *peers, int slot)
{
	const RpPeer *peer = &peers->peers[slot];

	return (peer->heard ? peer->poll : peer->control)->is_full && !rp_link_is_open(peer->poll) &&
		   rp_pull_takes_push(peers->pull, slot) && rp_monotonic_us() >= peer->push_after_us;
}

static void
parcel_take(RpPeers *peers, int slot, Parcel *parcel)
{
	RpPeer *peer = &peers->peers[slot];
	char *error;

	if (push_is_wanted(peers, slot) && parcel->length > 0)
	{
		if (!rp_pull_receive_pushed(peers->pull, slot, parcel->batches, parcel->length, &error))
			rp_peer_error_record(peers->node, slot, error);
		peer->push_after_us =
			rp_bandwidth_charge(peers, slot, rp_monotonic_us(), (int) parcel->length);
	}
	memset(&parcel->next, 0, sizeof(parcel->next));
	if (push_is_wanted(peers, slot))
		rp_pull_request_push(peers->pull, slot, &parcel->next);
	pg_write_barrier();
	parcel->is_done = true;
	SetLatch(parcel->latch);
}

void
rp_push_receive(RpPeers *peers, int slot)
{
	volatile RpContact *contact = &peers->node->contacts->members[slot];
	dsm_segment *segment;

	contact->wants_push = push_is_wanted(peers, slot);
	/* the segment is gone if its backend has exited */
	if (contact->parcel == DSM_HANDLE_INVALID ||
		(segment = dsm_attach(parcel_exchange(peers->node, slot, DSM_HANDLE_INVALID))) == NULL)
		return;
	parcel_take(peers, slot, dsm_segment_address(segment));
	dsm_detach(segment);
}
