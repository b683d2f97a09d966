/*
 * watchdog.c
 *	  Ends the session of a peer that has vanished, for example in a power cut.
 *
 * TCP keepalives (RP_SESSION_OPTIONS) close an idle connection. But the kernel sends none while
 * data is unacknowledged: it retransmits for a quarter of an hour. And a backend that waits for a
 * lock does not notice a closed connection. So a timer looks at the state of the connection.
 *
 * tcp_user_timeout is no substitute. It also ends the session of a live peer that reads nothing for
 * a while, such as a joining node that waits for its disk. Here, only packets that the peer's
 * kernel leaves unanswered count. The kernel probes a peer with full buffers less and less often.
 * So if that peer vanishes after it has read nothing for a minute, its session can last two more.
 */
#include "postgres.h"

#include <netinet/in.h>
#include <netinet/tcp.h>

#include "miscadmin.h"
#include "storage/ipc.h"
#include "utils/timeout.h"
#include "utils/timestamp.h"

#include "exchange/watchdog.h"
#include "link/libpq_server.h"
#include "node/names.h"
#include "server/interrupts.h"

#define LOOK_MS 5000
/* A probe after a long pause gets so many looks for its answer. */
#define SILENT_LOOKS 3

/* Signal handler. */
static void
connection_look(void)
{
	static int silent_looks = 0;
	struct tcp_info tcp;
	socklen_t size = sizeof(tcp);

	if (proc_exit_inprogress ||
		getsockopt(MyProcPort->sock, IPPROTO_TCP, TCP_INFO, &tcp, &size) != 0)
		return;
	if ((tcp.tcpi_unacked > 0 || tcp.tcpi_probes > 0) &&
		Min(tcp.tcpi_last_ack_recv, tcp.tcpi_last_data_recv) >=
			RP_VANISHED_MS - (SILENT_LOOKS - 1) * LOOK_MS)
		silent_looks++;
	else
		silent_looks = 0;
	if (silent_looks < SILENT_LOOKS && tcp.tcpi_state != TCP_CLOSE)
		return;
	/* a backend that waits for room in the socket does not check for interrupts */
	(void) shutdown(MyProcPort->sock, SHUT_RDWR);
	rp_client_give_up();
}

void
rp_watchdog_start(void)
{
	static TimeoutId timer = MAX_TIMEOUTS;

	if (MyProcPort == NULL || MyProcPort->laddr.addr.ss_family == AF_UNIX)
		return;
	if (timer == MAX_TIMEOUTS)
		timer = RegisterTimeout(USER_TIMEOUT, connection_look);
	if (!get_timeout_active(timer))
		enable_timeout_every(timer, TimestampTzPlusMilliseconds(GetCurrentTimestamp(), LOOK_MS),
							 LOOK_MS);
}
