/*
 * channel.h
 *	  A channel: the connection of a link from a hub to one of its spokes.
 *
 * The hub cannot connect to the spoke. So the link connects to a Unix socket of the local backend
 * that serves the spoke's tunnel (spokes/tunnel.h). The bytes of the channel come out at the spoke,
 * which passes each request to its own server. The session on a channel is like any other.
 *
 * A channel carries packets: u8 kind, u32 length, and that many bytes.
 */
#ifndef RP_LINK_CHANNEL_H
#define RP_LINK_CHANNEL_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "p2p_message.h"

/* ONLY APPEND. */
typedef enum RpPacketKind
{
	/* from the hub */
	RP_PACKET_CALL = 1,   /* a message that gets one REPLY */
	RP_PACKET_STREAM = 2, /* a message that gets any number of REPLY, and then END */
	/* from the spoke */
	RP_PACKET_REPLY = 3,
	RP_PACKET_END = 4,
	RP_PACKET_FAILED = 5 /* a text; the channel is of no further use */
} RpPacketKind;

typedef struct RpPacket
{
	RpPacketKind kind; /* not checked */
	P2pBlock body;
} RpPacket;

/*
 * The next functions use a StringInfo as a queue of bytes, which begins at its cursor. A pointer
 * into the queue is valid until something is added.
 */

static inline int
rp_queue_length(const StringInfoData *queue)
{
	return queue->len - queue->cursor;
}

/* Add bytes to a queue. This also frees the room of those that were taken. */
void rp_queue_add(StringInfo queue, const void *bytes, size_t length);
/* Send bytes of a queue as far as possible without waiting. Returns false if that fails. */
bool rp_queue_send(StringInfo queue, pgsocket socket);
/* Add up to `max` bytes that have arrived to a queue. Returns false if the socket is closed. */
bool rp_queue_receive(StringInfo queue, pgsocket socket, size_t max);

void rp_packet_put(StringInfo queue, RpPacketKind kind, const void *body, size_t length);
/* Take the next packet from a queue. Returns false if it is not complete yet. */
bool rp_packet_take(StringInfo queue, RpPacket *packet);

/* The hub's end of a channel. */
typedef struct RpChannel
{
	pgsocket socket;
	StringInfoData requests;
	StringInfoData replies;
	bool is_closed; /* nothing more arrives */
} RpChannel;

/*
 * Open a channel to the spoke with this id, in CurrentMemoryContext. Does not block. Returns NULL,
 * and sets *error to a static text, if the spoke has no tunnel to this node.
 */
RpChannel *rp_channel_open(const P2pId *spoke, const char **error);
void rp_channel_close(RpChannel *channel);

/*
 * Create the socket to which channels connect, for the tunnel of this backend. It does not block,
 * and is removed when the backend exits. Raises an ERROR on failure.
 */
pgsocket rp_channels_listen(void);
/* Return the socket of the next channel, which does not block, or PGINVALID_SOCKET. */
pgsocket rp_channel_accept(pgsocket listener);

#endif /* RP_LINK_CHANNEL_H */
