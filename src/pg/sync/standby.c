/*
 * standby.c
 *	  A connection to this server itself, as that of a physical standby.
 *
 * The server then lets commits wait for the reports that are sent here, as for those of any
 * synchronous standby. It sends the WAL that it has flushed. Nobody needs the bytes, but they tell
 * the sync worker that there is a new commit. There is no replication slot, so the connection keeps
 * no WAL.
 *
 * The connection uses the server's own socket, and the role that has created the cluster.
 * pg_hba.conf must allow this connection for replication, as it does by default. A password would
 * be in the password file of the server's user.
 */
#include "postgres.h"

#include "libpq-fe.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "port/pg_bswap.h"
#include "postmaster/postmaster.h"
#include "storage/latch.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "server/compat_waits.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "support/wait.h"
#include "sync/standby.h"

/* Kinds of messages on the stream, and the size of a report. */
#define MESSAGE_KEEPALIVE 'k'
#define MESSAGE_REPORT 'r'
#define KEEPALIVE_REPLY_AT (1 + 8 + 8)
#define REPORT_SIZE (1 + 4 * 8 + 1)

static PGconn *conn = NULL;
static WaitEventSet *stream_events = NULL; /* latch and socket, once WAL is streamed */

static void standby_close(void);

static bool
failed(char *error, size_t size)
{
	strlcpy(error, conn != NULL ? PQerrorMessage(conn) : "out of memory", size);
	for (size_t length = strlen(error); length > 0 && error[length - 1] == '\n'; length--)
		error[length - 1] = '\0';
	standby_close();
	return false;
}

/* Wait for the socket. Return false when until_us has passed. */
static bool
socket_wait(int events, int64 until_us)
{
	int64 left_us = until_us - rp_monotonic_us();
	int got;

	if (left_us <= 0)
		return false;
	got = WaitLatchOrSocket(MyLatch, events | WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
							PQsocket(conn), (long) (left_us / 1000) + 1,
							rp_wait_event(RP_WAIT_SYNC_MAIN));
	if (got & WL_LATCH_SET)
		ResetLatch(MyLatch);
	CHECK_FOR_INTERRUPTS();
	return true;
}

/* Connect to the first socket directory of this server, or over TCP if it has none. */
static bool
standby_connect(const char *role, int64 until_us)
{
	char host[MAXPGPATH] = "localhost";
	char port[12];
	const char *directories = GetConfigOption("unix_socket_directories", true, false);
	const char *keywords[] = {"host",    "port", "user", "replication", "application_name",
							  "options", NULL};
	const char *values[] = {host, port, role, "true", RP_STANDBY_NAME, "-c wal_sender_timeout=0",
							NULL};
	PostgresPollingStatusType polling = PGRES_POLLING_WRITING;

	if (directories != NULL && directories[0] != '\0')
	{
		strlcpy(host, directories, Min(strcspn(directories, ",") + 1, sizeof(host)));
		for (size_t length = strlen(host); length > 0 && host[length - 1] == ' '; length--)
			host[length - 1] = '\0';
	}
	snprintf(port, sizeof(port), "%d", PostPortNumber);
	conn = PQconnectStartParams(keywords, values, 0);
	while (conn != NULL && PQstatus(conn) != CONNECTION_BAD && polling != PGRES_POLLING_OK)
	{
		if (polling == PGRES_POLLING_FAILED ||
			!socket_wait(polling == PGRES_POLLING_READING ? WL_SOCKET_READABLE
														  : WL_SOCKET_WRITEABLE,
						 until_us))
			return false;
		polling = PQconnectPoll(conn);
	}
	return polling == PGRES_POLLING_OK;
}

/* Ask for the WAL from the flush position on. */
static bool
standby_start(int64 until_us)
{
	char command[64];
	XLogRecPtr flushed = GetFlushRecPtr(NULL);
	PGresult *result;
	bool started;

	snprintf(command, sizeof(command), "START_REPLICATION PHYSICAL %X/%X",
			 LSN_FORMAT_ARGS(flushed));
	if (!PQsendQuery(conn, command))
		return false;
	while (PQisBusy(conn))
	{
		if (!socket_wait(WL_SOCKET_READABLE, until_us) || !PQconsumeInput(conn))
			return false;
	}
	result = PQgetResult(conn);
	started = PQresultStatus(result) == PGRES_COPY_BOTH;
	PQclear(result);
	return started;
}

bool
rp_standby_open(const char *role, char *error, size_t size)
{
	int64 until_us = rp_monotonic_us() + rp_connect_timeout_s * INT64CONST(1000000);

	Assert(conn == NULL && stream_events == NULL);
	if (!standby_connect(role, until_us) || !standby_start(until_us) ||
		PQsetnonblocking(conn, 1) != 0)
		return failed(error, size);
	stream_events = rp_wait_event_set_create(TopMemoryContext, 3);
	(void) AddWaitEventToSet(stream_events, WL_LATCH_SET, PGINVALID_SOCKET, MyLatch, NULL);
	(void) AddWaitEventToSet(stream_events, WL_EXIT_ON_PM_DEATH, PGINVALID_SOCKET, NULL, NULL);
	(void) AddWaitEventToSet(stream_events, WL_SOCKET_READABLE, PQsocket(conn), NULL, NULL);
	return true;
}

/* Close the connection that rp_standby_open() has opened, if any. */
static void
standby_close(void)
{
	if (stream_events != NULL)
		FreeWaitEventSet(stream_events);
	stream_events = NULL;
	if (conn != NULL)
		PQfinish(conn);
	conn = NULL;
}

bool
rp_standby_is_open(void)
{
	return conn != NULL;
}

SockAddr
rp_standby_address(void)
{
	SockAddr address = {.salen = sizeof(address.addr)};

	if (getpeername(PQsocket(conn), (struct sockaddr *) &address.addr, &address.salen) != 0)
		address.salen = 0;
	return address;
}

bool
rp_standby_read(bool *asked, char *error, size_t size)
{
	char *message;
	int length;

	*asked = false;
	if (!PQconsumeInput(conn) || PQflush(conn) < 0)
		return failed(error, size);
	while ((length = PQgetCopyData(conn, &message, 1)) > 0)
	{
		if (message[0] == MESSAGE_KEEPALIVE && length > KEEPALIVE_REPLY_AT)
			*asked |= message[KEEPALIVE_REPLY_AT] != 0;
		PQfreemem(message);
	}
	if (length == 0)
		return true;
	PQclear(PQgetResult(conn)); /* has the error with which the server ends the stream */
	return failed(error, size);
}

static char *
put_int64(char *at, int64 value)
{
	uint64 ordered = pg_hton64((uint64) value);

	memcpy(at, &ordered, sizeof(ordered));
	return at + sizeof(ordered);
}

bool
rp_standby_report(XLogRecPtr stored, XLogRecPtr applied, char *error, size_t size)
{
	char message[REPORT_SIZE];
	char *at = message;

	*at++ = MESSAGE_REPORT;
	at = put_int64(at, (int64) stored); /* written */
	at = put_int64(at, (int64) stored); /* flushed */
	at = put_int64(at, (int64) applied);
	at = put_int64(at, GetCurrentTimestamp());
	*at = 0; /* no answer is needed */
	/* what does not fit into the buffer of the socket is sent at the next rp_standby_read() */
	if (PQputCopyData(conn, message, sizeof(message)) <= 0 || PQflush(conn) < 0)
		return failed(error, size);
	return true;
}

void
rp_standby_wait(bool for_wal, long timeout_ms)
{
	WaitEvent event;

	if (stream_events != NULL && for_wal)
		(void) WaitEventSetWait(stream_events, timeout_ms, &event, 1,
								rp_wait_event(RP_WAIT_SYNC_MAIN));
	else
		(void) WaitLatch(MyLatch,
						 WL_LATCH_SET | WL_EXIT_ON_PM_DEATH | (timeout_ms >= 0 ? WL_TIMEOUT : 0),
						 timeout_ms, rp_wait_event(RP_WAIT_SYNC_MAIN));
	ResetLatch(MyLatch);
}
