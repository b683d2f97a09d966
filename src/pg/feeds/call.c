/*
 * call.c
 *	  A connection to a partner, on which the feed worker calls replp2p.feed() without blocking.
 *
 *	  CLOSED -> CONNECTING -> WAITING <-> IDLE
 *
 * A frozen member of the partner must not keep this group from asking the next one. So a reply has
 * a timeout, which each arriving byte renews. But nothing tells a frozen member from one that works
 * on a large table, so the timeout doubles until a reply arrives in time.
 *
 * A reply that is too large must be refused before it is read. libpq has no limit, and does not tell
 * the length that the server announces. With TLS, nor does the socket. But libpq enlarges its buffer
 * to that length as soon as it has the header, by doubling it. So the growth of the heap shows the
 * length, while the new memory is still untouched.
 */
#include "postgres.h"

#include <malloc.h>

#include "catalog/pg_type_d.h"
#include "storage/latch.h"

#include "feeds/call.h"
#include "feeds/tls.h"
#include "feeds/wire.h"
#include "link/connect.h"
#include "support/monotonic.h"

#define MIN_TIMEOUT_MS 10000
#define MAX_TIMEOUT_MS (3600 * 1000)
/* libpq never shrinks its buffers, so a connection is closed after a message of this size. */
#define KEPT_BYTES (16 * 1024 * 1024)
/* Between the buffer for the largest message, and the next one without its predecessor. */
#define MAX_RESERVED (P2P_FEED_MAX_MESSAGE / 2 * 3)
/* After so many calls in clear text, a new connection finds out whether the server has TLS now. */
#define CLEAR_TEXT_CALLS 60

StaticAssertDecl((P2P_FEED_MAX_MESSAGE & (P2P_FEED_MAX_MESSAGE - 1)) == 0,
				 "the largest message fills a buffer of libpq");

static void
deadline_renew(RpFeedCall *call)
{
	call->deadline_us =
		rp_monotonic_us() + Max(call->timeout_ms, MIN_TIMEOUT_MS) * INT64CONST(1000);
}

void
rp_feed_call_close(RpFeedCall *call)
{
	rp_transport_close(&call->transport);
	*call = (RpFeedCall) {.host = call->host, .timeout_ms = call->timeout_ms};
}

/* Close the connection. The next one begins with the next address. */
static RpCallResult
call_fail(RpFeedCall *call, RpCallResult result, const char *text, char **error)
{
	*error = pchomp(
		pnstrdup(text != NULL ? text : PQerrorMessage(call->transport.conn), P2P_FEED_MAX_TEXT));
	rp_feed_call_close(call);
	call->host = (call->host + 1) % PG_INT16_MAX;
	return result;
}

void
rp_feed_call_begin(RpFeedCall *call, P2pBlock message)
{
	Assert(call->phase == RP_CALL_CLOSED || call->phase == RP_CALL_IDLE);
	Assert(message.length <= P2P_FEED_MAX_MESSAGE);
	call->message = message;
}

static RpCallResult
message_send(RpFeedCall *call, char **error)
{
	PGconn *conn = call->transport.conn;
	const char *bytes = (const char *) call->message.bytes;
	int length = (int) call->message.length;

	call->message = (P2pBlock) {NULL, 0};
	call->phase = RP_CALL_WAITING;
	call->transport.unproven = 0;
	call->reserved = 0;
	call->calls += call->is_clear_text;
	call->has_grown |= length > KEPT_BYTES;
	deadline_renew(call);
	if (PQsetnonblocking(conn, 1) != 0 ||
		!PQsendQueryParams(conn, "CALL replp2p.feed($1)", 1, &(Oid) {BYTEAOID}, &bytes, &length,
						   &(int) {1}, 1) ||
		!PQsetSingleRowMode(conn) || !rp_transport_flush(&call->transport))
		return call_fail(call, RP_CALL_FAILED, NULL, error);
	return RP_CALL_PENDING;
}

static RpCallResult
connect_continue(RpFeedCall *call, const char *dsn, bool is_ready, char **error)
{
	RpConnectTarget target = {rp_tls_dsn_to_use(dsn), rp_tls_application_name(dsn), call->host,
							  PQERRORS_TERSE};
	char *problem;

	call->phase = RP_CALL_CONNECTING;
	if (is_ready && rp_transport_is_flooded(&call->transport, false))
		return call_fail(call, RP_CALL_FAILED, "the server sends too much", error);
	switch (rp_connect_step(&call->transport, &target, is_ready, &problem))
	{
		case RP_CONNECT_DONE:
			call->is_clear_text = rp_tls_is_missed(call->transport.conn);
			return message_send(call, error);
		case RP_CONNECT_FAILED:
			return call_fail(call, RP_CALL_FAILED, rp_tls_error_explain(problem), error);
		case RP_CONNECT_PENDING:
			break;
	}
	return RP_CALL_PENDING;
}

static int64
heap_bytes(void)
{
	struct mallinfo2 heap = mallinfo2();

	return (int64) (heap.uordblks + heap.hblkhd);
}

/* Let libpq read what has arrived. Returns false if that fails, or if a second row arrives. */
static bool
input_take(RpFeedCall *call, bool *is_complete)
{
	RpTransport *transport = &call->transport;
	int64 before = heap_bytes();
	bool is_fine = rp_transport_continue(transport) && rp_transport_collect(transport, is_complete);
	PGnotify *notification;

	/* the first call stops after the row */
	if (is_fine && !*is_complete)
		is_fine = rp_transport_collect(transport, is_complete);
	while ((notification = PQnotifies(transport->conn)) != NULL)
		PQfreemem(notification);
	call->reserved += heap_bytes() - before;
	return is_fine;
}

static void
result_free(void *result)
{
	PQclear(result);
}

/* Return the value of the result, which from now on belongs to CurrentMemoryContext. */
static P2pBlock
result_take(RpTransport *transport)
{
	MemoryContextCallback *callback = palloc_object(MemoryContextCallback);
	PGresult *result = transport->result;

	*callback = (MemoryContextCallback) {result_free, result};
	MemoryContextRegisterResetCallback(CurrentMemoryContext, callback);
	transport->result = NULL;
	return (P2pBlock) {(const uint8 *) PQgetvalue(result, 0, 0), (size_t) PQgetlength(result, 0, 0)};
}

static const char *
fault_text(const RpTransport *transport)
{
	const char *text = PQerrorMessage(transport->conn);

	return text[0] != '\0' ? text : "the reply is not one row";
}

static RpCallResult
reply_continue(RpFeedCall *call, P2pBlock *reply, char **error)
{
	RpTransport *transport = &call->transport;
	bool is_complete = false;
	int64 buffered;
	const char *text;

	if (rp_transport_is_flooded(transport, true))
		return call_fail(call, RP_CALL_BROKEN, RP_FEED_TOO_LARGE, error);
	if (!input_take(call, &is_complete))
		return call_fail(call, RP_CALL_BROKEN, fault_text(transport), error);
	buffered = call->reserved - (int64) PQresultMemorySize(transport->result);
	if (buffered > MAX_RESERVED)
		return call_fail(call, RP_CALL_BROKEN, RP_FEED_TOO_LARGE, error);
	if (!is_complete)
	{
		deadline_renew(call);
		return RP_CALL_PENDING;
	}
	if ((text = PQresultErrorField(transport->result, PG_DIAG_MESSAGE_PRIMARY)) != NULL)
		return call_fail(call, RP_CALL_FAILED, text, error);
	if (PQntuples(transport->result) != 1 || PQnfields(transport->result) != 1)
		return call_fail(call, RP_CALL_BROKEN, fault_text(transport), error);
	if (PQgetlength(transport->result, 0, 0) > P2P_FEED_MAX_MESSAGE)
		return call_fail(call, RP_CALL_BROKEN, RP_FEED_TOO_LARGE, error);
	*reply = result_take(transport);
	call->has_grown |= buffered > KEPT_BYTES;
	/* three quarters of the time are left */
	if (call->deadline_us - rp_monotonic_us() > call->timeout_ms * INT64CONST(750))
		call->timeout_ms -= call->timeout_ms / 8;
	call->phase = RP_CALL_IDLE;
	return RP_CALL_REPLIED;
}

RpCallResult
rp_feed_call_continue(RpFeedCall *call, const char *dsn, bool is_ready, P2pBlock *reply,
					  char **error)
{
	bool is_late = rp_monotonic_us() >= call->deadline_us;

	switch (call->phase)
	{
		case RP_CALL_CLOSED:
		case RP_CALL_CONNECTING:
			return connect_continue(call, dsn, is_ready, error);
		case RP_CALL_IDLE:
			return message_send(call, error);
		case RP_CALL_WAITING:
			break;
	}
	if (is_ready)
		return reply_continue(call, reply, error);
	if (!is_late)
		return RP_CALL_PENDING;
	call->timeout_ms = Min(2 * Max(call->timeout_ms, MIN_TIMEOUT_MS), MAX_TIMEOUT_MS);
	return call_fail(call, RP_CALL_BROKEN, "the partner has not replied in time", error);
}

bool
rp_feed_call_is_spent(const RpFeedCall *call)
{
	return call->phase == RP_CALL_IDLE && (call->has_grown || call->calls >= CLEAR_TEXT_CALLS);
}

uint32
rp_feed_call_events(const RpFeedCall *call)
{
	if (call->phase == RP_CALL_CONNECTING)
		return rp_connect_events(&call->transport);
	if (call->phase != RP_CALL_WAITING)
		return 0;
	return WL_SOCKET_READABLE | (call->transport.flushing ? WL_SOCKET_WRITEABLE : 0);
}

int64
rp_feed_call_due_us(const RpFeedCall *call)
{
	if (call->phase == RP_CALL_CONNECTING)
		return rp_connect_due_us(&call->transport);
	return rp_feed_call_events(call) != 0 ? call->deadline_us : 0;
}
