/*
 * tunnel.h
 *	  The format of a tunnel: the connection of a spoke on which its hub sends requests.
 *
 *	  hub										  spoke
 *	  link --Unix socket--> backend  <==tunnel==  gossip worker --own dsn--> backend
 *	  link --Unix socket--> (hub_end.c)			  (spoke_end.c) --own dsn--> backend
 *
 * The spoke connects and proves its key like any peer, and sends TUNNEL. If the hub agrees, the
 * spoke sends SWITCH, and both go into the COPY BOTH mode of the server's protocol. Each CopyData
 * message is then one segment: u8 kind, u32 channel, and the rest. The hub numbers the channels
 * (link/channel.h), and the first DATA opens one.
 *
 * Segments are not sealed. A channel carries a session of its own, so the network can do no more
 * with a tunnel than with any other connection.
 *
 * No channel can hold up another one. Channels take turns with short segments, and only while the
 * connection takes them without waiting. A link that does not read is sent no more than its window,
 * as in SSH (RFC 4254, 5.2). Requests need no window, because each link waits for its replies.
 */
#ifndef RP_SPOKES_TUNNEL_H
#define RP_SPOKES_TUNNEL_H

#include "postgres.h"

/* ONLY APPEND. */
typedef enum RpSegmentKind
{
	RP_SEGMENT_DATA = 1,   /* bytes of the channel */
	RP_SEGMENT_CREDIT = 2, /* from the hub: the link has read RP_TUNNEL_CREDIT more bytes */
	RP_SEGMENT_CLOSE = 3,  /* from the hub: the link has closed the channel */
	RP_SEGMENT_PING = 4    /* the sender has had nothing to say for RP_TUNNEL_PING_US */
} RpSegmentKind;

#define RP_SEGMENT_HEADER_SIZE 5
/* Less than the least that libpq reads at once, so that each read completes a segment. */
#define RP_SEGMENT_MAX_DATA 8000
#define RP_SEGMENT_MAX_SIZE (RP_SEGMENT_HEADER_SIZE + RP_SEGMENT_MAX_DATA)

/* Write a segment with at most RP_SEGMENT_MAX_DATA bytes to `segment`, and return its size. */
size_t rp_segment_write(char segment[RP_SEGMENT_MAX_SIZE], RpSegmentKind kind, uint32 id,
						const void *bytes, size_t length);

/* Further links of the hub wait until a channel is closed. */
#define RP_TUNNEL_CHANNELS 16
/* The spoke sends so many bytes of a channel ahead: 28 MB a second on a line of 150 ms. */
#define RP_TUNNEL_WINDOW (4 * 1024 * 1024)
#define RP_TUNNEL_CREDIT (RP_TUNNEL_WINDOW / 4)

#define RP_TUNNEL_PING_US 2000000

/*
 * Return after how many microseconds without a segment an end closes the tunnel on this socket.
 * That takes longer on a line with long round trips, such as a thin one with a full queue.
 */
int64 rp_tunnel_timeout_us(pgsocket socket);

#endif /* RP_SPOKES_TUNNEL_H */
