/*
 * headroom.c
 *	  Keeps large replies from filling a line that vote requests need. core/p2p_headroom.c has the
 *	  rule, and the kernel paces the packets.
 *
 * The backend blocks while it sends, and the kernel goes on sending afterwards. So a timer adjusts
 * the rate. It runs only while there is much to send.
 */
#include "postgres.h"

#include <linux/tcp.h> /* the C library's tcp_info lacks the rates */
#include <netinet/in.h>
#include <signal.h>
#include <sys/socket.h>

#include "utils/timeout.h"
#include "utils/timestamp.h"

#include "p2p_headroom.h"

#include "link/headroom.h"
#include "support/settings.h"

/* The timer starts after so many bytes. */
#define START_BYTES 32768

/* While the timer runs, only its handler writes these. */
static pgsocket watched;
static P2pHeadroom headroom;
static volatile sig_atomic_t is_calm;

/* Signal handler. If the kernel tells nothing, as for a Unix socket, there is no limit. */
static void
line_look(void)
{
	struct tcp_info tcp = {0};
	socklen_t size = sizeof(tcp);
	uint64 before = headroom.limit;
	uint32 rate;

	(void) getsockopt(watched, IPPROTO_TCP, TCP_INFO, &tcp, &size);
	p2p_headroom_look(&headroom,
					  &(P2pLine) {tcp.tcpi_rtt, tcp.tcpi_min_rtt, tcp.tcpi_delivery_rate,
								  tcp.tcpi_notsent_bytes > 0},
					  (uint64) rp_leader_lease_ms * 1000);
	is_calm = p2p_headroom_is_calm(&headroom);
	rate = headroom.limit == 0 ? PG_UINT32_MAX : (uint32) Min(headroom.limit, PG_UINT32_MAX);
	if (headroom.limit != before)
		(void) setsockopt(watched, SOL_SOCKET, SO_MAX_PACING_RATE, &rate, sizeof(rate));
}

void
rp_headroom_keep(pgsocket connection, size_t length)
{
	static TimeoutId timer = MAX_TIMEOUTS;
	static size_t unwatched = 0;

	if (timer == MAX_TIMEOUTS)
		timer = RegisterTimeout(USER_TIMEOUT, line_look);
	if (get_timeout_active(timer))
	{
		if (!is_calm)
			return;
		disable_timeout(timer, false);
	}
	unwatched += length;
	if (unwatched < START_BYTES && headroom.limit == 0)
		return;
	unwatched = 0;
	watched = connection;
	headroom.calm_looks = 0;
	is_calm = false;
	enable_timeout_every(timer,
						 TimestampTzPlusMilliseconds(GetCurrentTimestamp(), P2P_HEADROOM_LOOK_MS),
						 P2P_HEADROOM_LOOK_MS);
}
