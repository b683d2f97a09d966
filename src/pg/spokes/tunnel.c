/*
 * tunnel.c
 *	  What both ends of a tunnel have in common.
 */
#include "postgres.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "p2p_buf.h"

#include "spokes/tunnel.h"
#include "support/settings.h"

/* A packet that is lost four times in a row waits for 1 + 2 + 4 + 8 retransmission timeouts. */
#define RETRANSMISSION_TIMEOUTS 15
#define MAX_EXTRA_US (120 * INT64CONST(1000000))

size_t
rp_segment_write(char segment[RP_SEGMENT_MAX_SIZE], RpSegmentKind kind, uint32 id,
				 const void *bytes, size_t length)
{
	P2pWriter w;

	p2p_writer_init(&w, segment, RP_SEGMENT_MAX_SIZE);
	p2p_put_u8(&w, (uint8) kind);
	p2p_put_u32(&w, id);
	p2p_put_bytes(&w, bytes, length);
	Assert(!w.overflow);
	return w.length;
}

/* The retransmission timeout is that of RFC 6298, without its lower limit and its backoff. */
int64
rp_tunnel_timeout_us(pgsocket socket)
{
	struct tcp_info tcp;
	socklen_t size = sizeof(tcp);
	int64 extra_us = 0;

	if (getsockopt(socket, IPPROTO_TCP, TCP_INFO, &tcp, &size) == 0)
		extra_us = RETRANSMISSION_TIMEOUTS * (tcp.tcpi_rtt + 4 * (int64) tcp.tcpi_rttvar);
	return RP_TUNNEL_PING_US + rp_connect_timeout_s * INT64CONST(1000000) +
		   Min(extra_us, MAX_EXTRA_US);
}
