/*
 * call.c
 *	  A connection to a partner, on which the feed worker calls replp2p.feed() without blocking.
 *
 *	  CLOSED -> CONNECTING -> WAITING <-> IDLE
 *
 * A frozen member of the partner must not keep this group from asking the next one. So a reply has
 * a timeout, which each arriving byte renews. But nothing tells a frozen member from one that works
 * on a large table, so the timeout doubles until a reply arrives in time.
 */
#include "postgres.h"

#include "catalog/pg_type_d.h"
#include "storage/latch.h"

#include "feeds/call.h"
#include "feeds/wire.h"
#include "link/connect.h"
#include "support/monotonic.h"

#define MIN_TIMEOUT_MS 10000
#define MAX_TIMEOUT_MS (3600 * 1000)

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
	*error = pchomp(text != NULL ? text : PQerrorMessage(call->transport.conn));
	rp_feed_call_close(call);
	call->host = (call->host + 1) % PG_INT16_MAX;
	return result;
}

void
rp_feed_call_begin(RpFeedCall *call, P2pBlock message)
{
	Assert(call->phase == RP_CALL_CLOSED || call->phase == RP_CALL_IDLE);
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
	deadline_renew(call);
	if (PQsetnonblocking(conn, 1) != 0 ||
		!PQsendQueryParams(conn, "CALL replp2p.feed($1)", 1, &(Oid) {BYTEAOID}, &bytes, &length,
						   &(int) {1}, 1) ||
		!rp_transport_flush(&call->transport))
		return call_fail(call, RP_CALL_FAILED, NULL, error);
	return RP_CALL_PENDING;
}

static RpCallResult
connect_continue(RpFeedCall *call, const char *dsn, bool is_ready, char **error)
{
	RpConnectTarget target = {dsn, "replp2p feed", call->host, PQERRORS_TERSE};
	char *problem;

	call->phase = RP_CALL_CONNECTING;
	if (is_ready && rp_transport_is_flooded(&call->transport, false))
		return call_fail(call, RP_CALL_FAILED, "the server sends too much", error);
	switch (rp_connect_step(&call->transport, &target, is_ready, &problem))
	{
		case RP_CONNECT_DONE:
			return message_send(call, error);
		case RP_CONNECT_FAILED:
			return call_fail(call, RP_CALL_FAILED, problem, error);
		case RP_CONNECT_PENDING:
			break;
	}
	return RP_CALL_PENDING;
}

static RpCallResult
reply_continue(RpFeedCall *call, P2pBlock *reply, char **error)
{
	RpTransport *transport = &call->transport;
	bool is_complete = false;
	const char *text;

	if (rp_transport_is_flooded(transport, true))
		return call_fail(call, RP_CALL_FAILED, "the reply is too large", error);
	if (!rp_transport_continue(transport) || !rp_transport_collect(transport, &is_complete))
		return call_fail(call, RP_CALL_BROKEN, NULL, error);
	if (!is_complete)
	{
		deadline_renew(call);
		return RP_CALL_PENDING;
	}
	if ((text = PQresultErrorField(transport->result, PG_DIAG_MESSAGE_PRIMARY)) != NULL)
		return call_fail(call, RP_CALL_FAILED, text, error);
	if (PQntuples(transport->result) != 1 || PQnfields(transport->result) != 1)
		return call_fail(call, RP_CALL_BROKEN, NULL, error);
	*reply = rp_block_copy((P2pBlock) {(const uint8 *) PQgetvalue(transport->result, 0, 0),
									   (size_t) PQgetlength(transport->result, 0, 0)});
	PQclear(transport->result);
	transport->result = NULL;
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
