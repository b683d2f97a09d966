/*
 * hub_end.c
 *	  The hub's end of a tunnel: passes bytes between the spoke and the links of this node.
 *
 * A clone of a spoke can connect as well as the spoke, and no address tells them apart. So the hub
 * takes only the tunnel of the incarnation that it follows, and not while that is young: a spoke
 * that still runs has then had the time to deny its clone (core/p2p_incarnation.h).
 *
 * A new tunnel replaces the old one, whose line may have broken without a word. The backend holds
 * no snapshot, and renews its transaction as for a PULL (exchange/exchange.c).
 */
#include "postgres.h"

#include <unistd.h>

#include "libpq/pqformat.h"
#include "miscadmin.h"
#include "storage/ipc.h"

#include "link/channel.h"
#include "link/libpq_server.h"
#include "link/link_set.h"
#include "link/session.h"
#include "node/lifecycle/shutdown.h"
#include "node/progress/contacts.h"
#include "node/workers/worker.h"
#include "server/callbacks.h"
#include "spokes/hub_end.h"
#include "spokes/tunnel.h"
#include "support/monotonic.h"

/* Message types of the protocol between servers and clients. */
#define COPY_BOTH_RESPONSE 'W'
#define COPY_DATA 'd'

/* The transaction is renewed, and the spoke is checked, at this interval. */
#define LOOK_US 1000000
/*
 * After reading segments for this long, the links get their turn. The server waits for the end of a
 * segment that has begun, and on a thin line the next one has always begun.
 */
#define READ_US 1000

/* The connection of one link. */
typedef struct HubChannel
{
	uint32 id; /* 0 = this entry is free */
	pgsocket socket;
	StringInfoData replies;
	int64 uncredited; /* bytes that the link has got since the last CREDIT */
	int number;       /* in the set */
} HubChannel;

typedef struct HubEnd
{
	RpNode *node;
	RpTunnelOffer offer;
	RpLinkSet *set;
	pgsocket listener;
	StringInfoData segment;
	int64 heard_us; /* monotonic */
	int64 sent_us;
	uint32 last_id;
	HubChannel channels[RP_TUNNEL_CHANNELS];
} HubEnd;

static HubEnd hub;

static void tunnel_begin(void);
static bool tunnel_is_current(void);
static bool segments_receive(bool *has_more);
static bool segment_take(void);
static void segment_send(RpSegmentKind kind, uint32 id, const void *bytes, size_t length);
static void tunnel_wait(long timeout_ms);
static void channel_continue(HubChannel *channel);
static HubChannel *channel_find(uint32 id);

/* Return why this node does not take a tunnel, or NULL. */
static const char *
offer_judge(RpNode *node, const RpTunnelOffer *offer)
{
	const RpMember *member = &node->members[offer->slot];
	const char *why = NULL;

	LWLockAcquire(&node->lock, LW_SHARED);
	if (member->status != RP_MEMBER_ADMITTED || member->linkage != RP_LINKAGE_TUNNEL)
		why = "the hub does not know yet that this node is its spoke";
	else if (member->incarnation.id != offer->incarnation ||
			 member->incarnation.stage == P2P_INCARNATION_YOUNG)
		why = "the hub does not know yet that this server is no clone";
	LWLockRelease(&node->lock);
	return why;
}

bool
rp_tunnel_answer(RpNode *node, const RpTunnelOffer *offer, StringInfo reply)
{
	const char *why = offer_judge(node, offer);

	if (why != NULL)
		rp_serve_error(reply, P2P_ERROR_NOT_READY, why);
	else
		appendStringInfoChar(reply, (char) P2P_MSG_TUNNEL);
	return why == NULL;
}

void
rp_tunnel_serve(RpNode *node, const RpTunnelOffer *offer)
{
	int64 looked_us = 0;
	bool has_more;

	hub = (HubEnd) {.node = node, .offer = *offer};
	tunnel_begin();
	while (segments_receive(&has_more))
	{
		int64 now_us = rp_monotonic_us();

		if (!tunnel_is_current() ||
			(now_us - hub.heard_us > RP_TUNNEL_PING_US &&
			 now_us - hub.heard_us > rp_tunnel_timeout_us(MyProcPort->sock)))
			break;
		if (now_us - looked_us >= LOOK_US)
		{
			rp_exchange_renew_transaction();
			looked_us = now_us;
		}
		if (now_us - hub.sent_us >= RP_TUNNEL_PING_US && !pq_is_send_pending())
			segment_send(RP_SEGMENT_PING, 0, NULL, 0);
		/* the socket does not show what is in the server's buffer */
		tunnel_wait(has_more ? 0 : LOOK_US / 1000);
		CHECK_FOR_INTERRUPTS();
	}
	proc_exit(0);
}

static volatile RpContact *
spoke_contact(void)
{
	return &hub.node->contacts->members[hub.offer.slot];
}

/* Exit callback. */
static void
tunnel_end(int code, Datum arg)
{
	LWLockAcquire(&hub.node->contacts->lock, LW_EXCLUSIVE);
	if (spoke_contact()->tunnel_pid == MyProcPid)
		spoke_contact()->tunnel_pid = 0;
	LWLockRelease(&hub.node->contacts->lock);
}

/* Switch the protocol, and let the links of this node find the tunnel. */
static void
tunnel_begin(void)
{
	StringInfoData response;

	ExitOnAnyError = true; /* there is no way back to the usual protocol */
	rp_shutdown_defer();
	hub.set = rp_linkset_make();
	hub.listener = rp_channels_listen();
	hub.heard_us = rp_monotonic_us();
	initStringInfo(&hub.segment);

	pq_beginmessage(&response, COPY_BOTH_RESPONSE);
	pq_sendbyte(&response, 1); /* binary */
	pq_sendint16(&response, 0);
	pq_endmessage(&response);

	rp_on_exit(tunnel_end, (Datum) 0);
	LWLockAcquire(&hub.node->contacts->lock, LW_EXCLUSIVE);
	spoke_contact()->tunnel_pid = MyProcPid;
	LWLockRelease(&hub.node->contacts->lock);
	rp_worker_wake(hub.node, RP_WORKER_GOSSIP);
}

static bool
tunnel_is_current(void)
{
	RpNodeStatus status = rp_node_status(hub.node);

	return spoke_contact()->tunnel_pid == MyProcPid && status != RP_NODE_GONE &&
		   status != RP_NODE_EVICTED && !rp_workers_are_stopped(hub.node) &&
		   offer_judge(hub.node, &hub.offer) == NULL;
}

/* Handle the segments that have begun to arrive. Returns false if the tunnel ends. */
static bool
segments_receive(bool *has_more)
{
	int64 until_us = rp_monotonic_us() + READ_US;

	do
	{
		unsigned char type;
		int got;

		pq_startmsgread();
		got = pq_getbyte_if_available(&type);
		*has_more = got != 0;
		if (got == 0)
		{
			pq_endmsgread();
			return true;
		}
		if (got < 0 || type != COPY_DATA ||
			pq_getmessage(&hub.segment, 4 + RP_SEGMENT_MAX_SIZE) != 0 || !segment_take())
			return false;
		hub.heard_us = rp_monotonic_us();
	} while (hub.heard_us < until_us);
	return true;
}

/* Handle hub.segment. Returns false if it is invalid. */
static bool
segment_take(void)
{
	P2pReader r;
	uint8 kind;
	uint32 id;
	HubChannel *channel;

	p2p_reader_init(&r, hub.segment.data, hub.segment.len);
	kind = p2p_get_u8(&r);
	id = p2p_get_u32(&r);
	if (r.bad || kind != RP_SEGMENT_DATA || id == 0)
		return !r.bad && kind == RP_SEGMENT_PING;
	channel = channel_find(id);
	if (channel == NULL)
		return true; /* CLOSE is on its way */
	rp_queue_add(&channel->replies, hub.segment.data + r.pos, p2p_reader_left(&r));
	return rp_queue_length(&channel->replies) <= RP_TUNNEL_WINDOW;
}

/* Put a segment into the send buffer. */
static void
segment_send(RpSegmentKind kind, uint32 id, const void *bytes, size_t length)
{
	char segment[RP_SEGMENT_MAX_SIZE];
	size_t size = rp_segment_write(segment, kind, id, bytes, length);

	pq_putmessage_noblock(COPY_DATA, segment, size);
	hub.sent_us = rp_monotonic_us();
}

/* Return the channel with this id, or NULL. The id 0 finds a free entry. */
static HubChannel *
channel_find(uint32 id)
{
	for (int i = 0; i < RP_TUNNEL_CHANNELS; i++)
	{
		if (hub.channels[i].id == id)
			return &hub.channels[i];
	}
	return NULL;
}

static void
channel_accept(HubChannel *channel)
{
	pgsocket socket = rp_channel_accept(hub.listener);

	if (socket == PGINVALID_SOCKET)
		return;
	hub.last_id = hub.last_id % PG_UINT32_MAX + 1;
	*channel = (HubChannel) {.id = hub.last_id, .socket = socket};
	initStringInfo(&channel->replies);
}

static void
channel_close(HubChannel *channel)
{
	segment_send(RP_SEGMENT_CLOSE, channel->id, NULL, 0);
	(void) close(channel->socket);
	pfree(channel->replies.data);
	channel->id = 0;
}

/* Give a link its replies, as far as it reads them. */
static void
channel_deliver(HubChannel *channel)
{
	int before = rp_queue_length(&channel->replies);

	if (!rp_queue_send(&channel->replies, channel->socket))
	{
		channel_close(channel);
		return;
	}
	channel->uncredited += before - rp_queue_length(&channel->replies);
	for (; channel->uncredited >= RP_TUNNEL_CREDIT; channel->uncredited -= RP_TUNNEL_CREDIT)
		segment_send(RP_SEGMENT_CREDIT, channel->id, NULL, 0);
}

/* Pass on one segment of what a link has sent. */
static void
channel_continue(HubChannel *channel)
{
	resetStringInfo(&hub.segment);
	if (!rp_queue_receive(&hub.segment, channel->socket, RP_SEGMENT_MAX_DATA))
		channel_close(channel);
	else if (hub.segment.len > 0)
		segment_send(RP_SEGMENT_DATA, channel->id, hub.segment.data, hub.segment.len);
}

/* Send what is waiting in both directions, wait for the sockets, and read from the links. */
static void
tunnel_wait(long timeout_ms)
{
	HubChannel *free_entry;
	bool is_stuck;
	int listener;

	for (int i = 0; i < RP_TUNNEL_CHANNELS; i++)
	{
		if (hub.channels[i].id != 0)
			channel_deliver(&hub.channels[i]);
	}
	is_stuck = rp_exchange_is_stuck();
	free_entry = channel_find(0);

	rp_linkset_begin(hub.set);
	(void) rp_linkset_add_socket(hub.set, &hub, 0, MyProcPort->sock,
								 WL_SOCKET_READABLE | (is_stuck ? WL_SOCKET_WRITEABLE : 0));
	listener = rp_linkset_add_socket(hub.set, &hub, 0, hub.listener,
									 free_entry != NULL ? WL_SOCKET_READABLE : 0);
	for (int i = 0; i < RP_TUNNEL_CHANNELS; i++)
	{
		HubChannel *channel = &hub.channels[i];

		if (channel->id != 0)
			channel->number = rp_linkset_add_socket(hub.set, channel, channel->id, channel->socket,
													(is_stuck ? 0 : WL_SOCKET_READABLE) |
														(rp_queue_length(&channel->replies) > 0
															 ? WL_SOCKET_WRITEABLE
															 : 0));
	}
	rp_linkset_wait(hub.set, timeout_ms);

	for (int i = 0; i < RP_TUNNEL_CHANNELS && !is_stuck; i++)
	{
		if (hub.channels[i].id != 0 && rp_linkset_ready(hub.set, hub.channels[i].number))
			channel_continue(&hub.channels[i]);
	}
	(void) pq_flush_if_writable();
	if (free_entry != NULL && rp_linkset_ready(hub.set, listener))
		channel_accept(free_entry);
}
