/*
 * spoke_end.c
 *	  The spoke's end of a tunnel: passes the requests of a hub to this server, and their replies.
 *
 *	  GREETING --the hub agrees to TUNNEL--> SWITCHING --COPY BOTH--> OPEN
 *	      ^                                      |                     |
 *	      +--------------- any failure ----------+---------------------+
 *
 * Each channel gets a connection by this node's own dsn. So an ordinary backend answers the hub,
 * with the rights of the role for peers, and checks the hub's key as if it had connected itself.
 */
#include "postgres.h"

#include <netinet/in.h>
#include <netinet/tcp.h>

#include "storage/latch.h"
#include "utils/memutils.h"

#include "link/channel.h"
#include "spokes/spoke_end.h"
#include "spokes/tunnel.h"
#include "support/monotonic.h"
#include "support/settings.h"

/* A simple query, because its result is described only afterwards. 0x53 is P2P_BYTE_SWITCH. */
#define SWITCH_SQL "CALL replp2p.exchange(E'\\\\x53')"

/* The hub's link has its own timeout, and closes the channel. */
#define REPLY_TIMEOUT_MS (7 * 24 * 3600 * INT64CONST(1000))
/* The kernel keeps so many unsent bytes. A reply to GOSSIP waits for them on a slow line. */
#define UNSENT_BYTES (32 * 1024)
/* After so many reads or turns of the channels, the gossip worker does its other work. */
#define MAX_ROUNDS 64

typedef enum TunnelStage
{
	TUNNEL_GREETING = 0, /* the link connects, and asks */
	TUNNEL_SWITCHING,
	TUNNEL_OPEN
} TunnelStage;

typedef struct SpokeChannel
{
	uint32 id;    /* 0 = this entry is free */
	RpLink *link; /* to this server; its context also has the queues */
	StringInfoData requests;
	StringInfoData replies;
	int64 credit;    /* so many more bytes may be sent */
	bool streams;    /* the open request ends with END */
	bool has_failed; /* FAILED is among the replies, and only CLOSE can follow */
	int number;      /* in the set; -1 = not in this round */
} SpokeChannel;

struct RpTunnel
{
	MemoryContext context;
	RpNode *node;
	RpLink *link;
	char application_name[NAMEDATALEN + 16];
	TunnelStage stage;
	bool is_stuck;  /* libpq has output that the socket does not take yet */
	bool has_more;  /* a loop has stopped at MAX_ROUNDS */
	int64 heard_us; /* monotonic */
	int64 sent_us;
	int number; /* in the set; -1 = not in this round */
	int turn;   /* the channel that sends next */
	SpokeChannel channels[RP_TUNNEL_CHANNELS];
};

static const char *tunnel_greet(RpTunnel *tunnel, bool is_ready);
static const char *tunnel_switch(RpTunnel *tunnel);
static const char *segments_receive(RpTunnel *tunnel);
static bool segment_take(RpTunnel *tunnel, const char *bytes, int length);
static const char *segments_send(RpTunnel *tunnel);
static void channel_continue(SpokeChannel *channel, bool is_ready);

RpTunnel *
rp_tunnel_make(RpNode *node, const RpLinkTarget *hub, const char *hub_name)
{
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p tunnel", ALLOCSET_SMALL_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);
	RpTunnel *tunnel = palloc0_object(RpTunnel);

	tunnel->context = context;
	tunnel->node = node;
	tunnel->link = rp_link_make(hub);
	tunnel->number = -1;
	snprintf(tunnel->application_name, sizeof(tunnel->application_name), "replp2p %s", hub_name);
	MemoryContextSwitchTo(old);
	return tunnel;
}

void
rp_tunnel_free(RpTunnel *tunnel)
{
	MemoryContextDelete(tunnel->context);
}

static P2pIncarnation
own_incarnation(RpNode *node)
{
	return node->members[RP_SELF].incarnation; /* only this process writes it */
}

/* Return whether a channel takes a further reply of its backend. */
static bool
channel_has_room(const SpokeChannel *channel)
{
	return channel->id != 0 && !channel->has_failed &&
		   rp_queue_length(&channel->replies) < RP_SEGMENT_MAX_DATA;
}

static int64
link_due_us(const RpLink *link, int64 now_us)
{
	long timeout_ms = rp_link_timeout(link, now_us);

	return timeout_ms < 0 ? PG_INT64_MAX : now_us + timeout_ms * INT64CONST(1000);
}

int64
rp_tunnel_watch(RpTunnel *tunnel, RpLinkSet *set, bool may_connect)
{
	RpLink *link = tunnel->link;
	int64 now_us = rp_monotonic_us();
	int64 due_us = now_us + RP_TUNNEL_PING_US; /* often enough to notice a timeout */

	tunnel->number = -1;
	if (link->state == RP_LINK_IDLE &&
		(!may_connect || own_incarnation(tunnel->node).stage == P2P_INCARNATION_YOUNG))
		return PG_INT64_MAX;
	if (tunnel->stage == TUNNEL_GREETING)
	{
		tunnel->number = rp_linkset_add(set, link);
		return link_due_us(link, now_us);
	}
	tunnel->number =
		rp_linkset_add_socket(set, link, link->sockets, rp_link_socket(link),
							  WL_SOCKET_READABLE | (tunnel->is_stuck ? WL_SOCKET_WRITEABLE : 0));
	if (tunnel->stage == TUNNEL_OPEN && !tunnel->is_stuck)
		due_us = Min(due_us, tunnel->sent_us + RP_TUNNEL_PING_US);
	for (int i = 0; i < RP_TUNNEL_CHANNELS; i++)
	{
		SpokeChannel *channel = &tunnel->channels[i];

		channel->number = -1;
		if (!channel_has_room(channel))
			continue;
		channel->number = rp_linkset_add(set, channel->link);
		due_us = Min(due_us, link_due_us(channel->link, now_us));
	}
	return tunnel->has_more ? now_us : due_us;
}

static void
channel_close(SpokeChannel *channel)
{
	if (channel->id != 0)
		rp_link_free(channel->link);
	channel->id = 0;
}

static bool
hub_is_silent(const RpTunnel *tunnel)
{
	int64 silent_us = rp_monotonic_us() - tunnel->heard_us;

	return silent_us > RP_TUNNEL_PING_US &&
		   silent_us > rp_tunnel_timeout_us(rp_link_socket(tunnel->link));
}

/* Advance a tunnel that has left the stage GREETING. Return why it fails, or NULL. */
static const char *
tunnel_transfer(RpTunnel *tunnel, const RpLinkSet *set)
{
	const char *error = NULL;
	bool had_more = tunnel->has_more;

	tunnel->has_more = false;
	if (tunnel->stage == TUNNEL_SWITCHING)
		error = tunnel_switch(tunnel);
	/* the socket may have become ready while this worker did other work */
	if (error == NULL && tunnel->stage == TUNNEL_OPEN &&
		(had_more || rp_linkset_ready(set, tunnel->number) ||
		 rp_monotonic_us() - tunnel->heard_us >= RP_TUNNEL_PING_US))
		error = segments_receive(tunnel);
	if (error == NULL && hub_is_silent(tunnel))
		error = "timed out while waiting for the hub";
	if (error != NULL || tunnel->stage != TUNNEL_OPEN)
		return error;
	for (int i = 0; i < RP_TUNNEL_CHANNELS; i++)
	{
		SpokeChannel *channel = &tunnel->channels[i];

		channel_continue(channel, channel->number >= 0 && rp_linkset_ready(set, channel->number));
	}
	return segments_send(tunnel);
}

const char *
rp_tunnel_continue(RpTunnel *tunnel, RpLinkSet *set)
{
	const char *error;

	if (tunnel->number < 0)
		return NULL;
	error = tunnel->stage == TUNNEL_GREETING
				? tunnel_greet(tunnel, rp_linkset_ready(set, tunnel->number))
				: tunnel_transfer(tunnel, set);
	if (error == NULL)
		return NULL;
	if (tunnel->link->state != RP_LINK_IDLE)
		rp_link_fail(tunnel->link, error);
	for (int i = 0; i < RP_TUNNEL_CHANNELS; i++)
		channel_close(&tunnel->channels[i]);
	tunnel->stage = TUNNEL_GREETING;
	tunnel->is_stuck = tunnel->has_more = false;
	return tunnel->link->error;
}

static void
offer_send(RpTunnel *tunnel)
{
	uint8 request[1 + sizeof(uint64)];
	P2pWriter w;

	p2p_writer_init(&w, request, sizeof(request));
	p2p_put_u8(&w, P2P_MSG_TUNNEL);
	p2p_put_u64(&w, own_incarnation(tunnel->node).id);
	rp_link_send(tunnel->link, request, w.length, rp_connect_timeout_s * INT64CONST(1000));
}

/* Send libpq's output as far as possible. Return why that fails, or NULL. */
static const char *
tunnel_flush(RpTunnel *tunnel)
{
	PGconn *conn = rp_link_connection(tunnel->link);
	int left = PQflush(conn);

	tunnel->is_stuck = left > 0;
	return left < 0 ? PQerrorMessage(conn) : NULL;
}

/* Handle the reply to TUNNEL. */
static const char *
answer_take(RpTunnel *tunnel)
{
	const StringInfoData *reply = &tunnel->link->reply;
	PGconn *conn = rp_link_connection(tunnel->link);
	const int unsent = UNSENT_BYTES;
	char text[P2P_TEXT_SIZE];
	P2pErrorCode code;
	P2pReader r;

	p2p_reader_init(&r, reply->data + 1, reply->len - 1);
	if (reply->data[0] == P2P_MSG_ERROR && p2p_get_error(&r, &code, text) == P2P_OK)
	{
		/* after a start, the offer can arrive before the state that the hub waits for */
		rp_link_fail(tunnel->link, text);
		return code == P2P_ERROR_NOT_READY ? NULL : tunnel->link->error;
	}
	if (reply->data[0] != P2P_MSG_TUNNEL)
		return "malformed answer to TUNNEL";
	(void) setsockopt(PQsocket(conn), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent, sizeof(unsent));
	tunnel->stage = TUNNEL_SWITCHING;
	tunnel->heard_us = tunnel->sent_us = rp_monotonic_us();
	return PQsendQuery(conn, SWITCH_SQL) ? tunnel_flush(tunnel) : PQerrorMessage(conn);
}

static const char *
tunnel_greet(RpTunnel *tunnel, bool is_ready)
{
	switch (rp_link_step(tunnel->link, is_ready))
	{
		case RP_LINK_NOTHING:
			break;
		case RP_LINK_OPENED:
			offer_send(tunnel);
			break;
		case RP_LINK_REPLIED:
			return answer_take(tunnel);
		case RP_LINK_FAILED:
			return tunnel->link->error;
	}
	return NULL;
}

/* Return the error with which the hub has ended a query or the COPY, in CurrentMemoryContext. */
static const char *
result_error(PGresult *result)
{
	const char *primary = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
	const char *error = pstrdup(primary != NULL ? primary : "the hub has closed the connection");

	PQclear(result);
	return error;
}

/* Check whether the hub has switched the protocol. */
static const char *
tunnel_switch(RpTunnel *tunnel)
{
	PGconn *conn = rp_link_connection(tunnel->link);
	PGresult *result;

	if (!PQconsumeInput(conn))
		return PQerrorMessage(conn);
	if (PQisBusy(conn))
		return tunnel_flush(tunnel);
	result = PQgetResult(conn);
	if (PQresultStatus(result) != PGRES_COPY_BOTH)
		return result_error(result);
	PQclear(result);
	tunnel->stage = TUNNEL_OPEN;
	rp_link_backoff_reset(tunnel->link);
	return segments_receive(tunnel);
}

/* Handle the segments that have arrived. With TLS, the socket does not show all of them. */
static const char *
segments_receive(RpTunnel *tunnel)
{
	PGconn *conn = rp_link_connection(tunnel->link);
	bool has_got = true;

	for (int round = 0; round < MAX_ROUNDS && has_got; round++)
	{
		char *bytes;
		int length;

		if (!PQconsumeInput(conn))
			return PQerrorMessage(conn);
		for (has_got = false; (length = PQgetCopyData(conn, &bytes, true)) > 0; has_got = true)
		{
			bool is_valid = segment_take(tunnel, bytes, length);

			PQfreemem(bytes);
			if (!is_valid)
				return "malformed segment";
			tunnel->heard_us = rp_monotonic_us();
		}
		if (length < 0)
			return result_error(PQisBusy(conn) ? NULL : PQgetResult(conn));
	}
	tunnel->has_more |= has_got;
	return NULL;
}

/* Return the channel with this id, or NULL. The id 0 finds a free entry. */
static SpokeChannel *
channel_find(RpTunnel *tunnel, uint32 id)
{
	for (int i = 0; i < RP_TUNNEL_CHANNELS; i++)
	{
		if (tunnel->channels[i].id == id)
			return &tunnel->channels[i];
	}
	return NULL;
}

/* Return a new channel, or NULL if there are too many. */
static SpokeChannel *
channel_open(RpTunnel *tunnel, uint32 id)
{
	static uint64 nopened = 0;
	SpokeChannel *channel = channel_find(tunnel, 0);
	char dsn[P2P_DSN_SIZE];
	MemoryContext old;

	if (channel == NULL)
		return NULL;
	LWLockAcquire(&tunnel->node->lock, LW_SHARED);
	strlcpy(dsn, tunnel->node->members[RP_SELF].dsn, sizeof(dsn));
	LWLockRelease(&tunnel->node->lock);
	*channel = (SpokeChannel) {.id = id, .credit = RP_TUNNEL_WINDOW, .number = -1};
	old = MemoryContextSwitchTo(tunnel->context);
	channel->link =
		rp_link_make(&(RpLinkTarget) {.dsn = dsn, .application_name = tunnel->application_name});
	/* the link may have the address and the socket of a freed one, which a link set must notice */
	channel->link->sockets = ++nopened << 32;
	MemoryContextSwitchTo(channel->link->context);
	initStringInfo(&channel->requests);
	initStringInfo(&channel->replies);
	MemoryContextSwitchTo(old);
	return channel;
}

/* Handle one segment of the hub. Returns false if it is invalid. */
static bool
segment_take(RpTunnel *tunnel, const char *bytes, int length)
{
	P2pReader r;
	uint8 kind;
	uint32 id;
	SpokeChannel *channel;

	p2p_reader_init(&r, bytes, length);
	kind = p2p_get_u8(&r);
	id = p2p_get_u32(&r);
	if (r.bad || id == 0)
		return !r.bad && kind == RP_SEGMENT_PING;
	channel = channel_find(tunnel, id);
	if (kind == RP_SEGMENT_CLOSE)
	{
		if (channel != NULL) /* a link can close a channel before it has sent anything */
			channel_close(channel);
		return true;
	}
	if (kind == RP_SEGMENT_CREDIT && channel != NULL)
	{
		channel->credit += RP_TUNNEL_CREDIT;
		return channel->credit <= RP_TUNNEL_WINDOW;
	}
	if (kind != RP_SEGMENT_DATA ||
		(channel == NULL && (channel = channel_open(tunnel, id)) == NULL))
		return false;
	rp_queue_add(&channel->requests, bytes + r.pos, p2p_reader_left(&r));
	return (size_t) rp_queue_length(&channel->requests) <= P2P_MAX_MESSAGE;
}

/* Send the next request of a channel to its backend, if that is free. */
static void
request_pass(SpokeChannel *channel)
{
	RpPacket packet;

	if (channel->link->state != RP_LINK_READY)
		return;
	if (channel->streams)
		rp_packet_put(&channel->replies, RP_PACKET_END, "", 0);
	channel->streams = false;
	if (!rp_packet_take(&channel->requests, &packet))
		return;
	channel->streams = packet.kind == RP_PACKET_STREAM;
	if (channel->streams)
		rp_link_stream(channel->link, packet.body.bytes, packet.body.length, REPLY_TIMEOUT_MS);
	else
		rp_link_send(channel->link, packet.body.bytes, packet.body.length, REPLY_TIMEOUT_MS);
}

/* Take the replies of a channel's backend for which there is room. The others stay in its socket.
 */
static void
channel_continue(SpokeChannel *channel, bool is_ready)
{
	for (RpLinkEvent event = RP_LINK_REPLIED; event == RP_LINK_REPLIED && channel_has_room(channel);
		 is_ready = false)
	{
		RpLink *link = channel->link;

		event = rp_link_step(link, is_ready);
		if (event == RP_LINK_REPLIED)
			rp_packet_put(&channel->replies, RP_PACKET_REPLY, link->reply.data, link->reply.len);
		if (event == RP_LINK_FAILED)
			rp_packet_put(&channel->replies, RP_PACKET_FAILED, link->error, strlen(link->error));
		channel->has_failed = event == RP_LINK_FAILED;
		request_pass(channel);
	}
}

/* Send a segment. Return why that fails, or NULL. */
static const char *
segment_send(RpTunnel *tunnel, RpSegmentKind kind, uint32 id, const void *bytes, size_t length)
{
	PGconn *conn = rp_link_connection(tunnel->link);
	char segment[RP_SEGMENT_MAX_SIZE];
	size_t size = rp_segment_write(segment, kind, id, bytes, length);

	tunnel->sent_us = rp_monotonic_us();
	return PQputCopyData(conn, segment, (int) size) == 1 ? tunnel_flush(tunnel)
														 : PQerrorMessage(conn);
}

/* Return the next channel in turn that has bytes to send, and credit; or NULL. */
static SpokeChannel *
sender_next(RpTunnel *tunnel)
{
	for (int i = 0; i < RP_TUNNEL_CHANNELS; i++)
	{
		SpokeChannel *channel = &tunnel->channels[tunnel->turn];

		tunnel->turn = (tunnel->turn + 1) % RP_TUNNEL_CHANNELS;
		if (channel->id != 0 && channel->credit > 0 && rp_queue_length(&channel->replies) > 0)
			return channel;
	}
	return NULL;
}

/* Send replies as long as the connection takes them. */
static const char *
segments_send(RpTunnel *tunnel)
{
	const char *error = tunnel_flush(tunnel);
	SpokeChannel *channel;
	int round = 0;

	while (error == NULL && !tunnel->is_stuck && round++ < MAX_ROUNDS &&
		   (channel = sender_next(tunnel)) != NULL)
	{
		StringInfo replies = &channel->replies;
		int length = (int) Min(Min(rp_queue_length(replies), RP_SEGMENT_MAX_DATA), channel->credit);

		error = segment_send(tunnel, RP_SEGMENT_DATA, channel->id, replies->data + replies->cursor,
							 length);
		replies->cursor += length;
		channel->credit -= length;
		channel_continue(channel, false); /* libpq may have read further replies already */
	}
	tunnel->has_more |= round > MAX_ROUNDS;
	if (error == NULL && !tunnel->is_stuck &&
		rp_monotonic_us() - tunnel->sent_us >= RP_TUNNEL_PING_US)
		error = segment_send(tunnel, RP_SEGMENT_PING, 0, NULL, 0);
	return error;
}
