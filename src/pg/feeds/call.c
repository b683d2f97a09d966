/*
 * call.c
 *	  A connection to a partner, on which the feed worker calls replp2p.feed() without blocking.
 *
 *	  CLOSED -> RESOLVING -> CONNECTING -> WAITING <-> IDLE
 *
 * A frozen member of the partner must not keep this group from asking the next one. So a reply has
 * a timeout, which each arriving byte renews. But nothing tells a frozen member from one that works
 * on a large table, so the timeout doubles until a reply arrives in time.
 */
#include "postgres.h"

#include "catalog/pg_type_d.h"
#include "storage/fd.h"
#include "storage/latch.h"
#include "utils/memutils.h"

#include "feeds/call.h"
#include "feeds/wire.h"
#include "support/monotonic.h"
#include "support/settings.h"

#define MIN_TIMEOUT_MS 10000
#define MAX_TIMEOUT_MS (3600 * 1000)

static void
deadline_renew(RpFeedCall *call)
{
	int64 ms = call->phase == RP_CALL_WAITING ? Max(call->timeout_ms, MIN_TIMEOUT_MS)
											  : rp_connect_timeout_s * INT64CONST(1000);

	call->deadline_us = rp_monotonic_us() + ms * 1000;
}

void
rp_feed_call_close(RpFeedCall *call)
{
	if (call->resolve != NULL)
		rp_resolve_free(call->resolve);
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
resolve_continue(RpFeedCall *call, const char *dsn, char **error)
{
	char *problem = NULL;
	RpResolveStatus status;

	if (call->resolve == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

		call->resolve = rp_resolve_start(dsn, &problem);
		MemoryContextSwitchTo(old);
	}
	call->phase = RP_CALL_RESOLVING;
	status = call->resolve != NULL ? rp_resolve_poll(call->resolve, &problem) : RP_RESOLVE_FAILED;
	if (status == RP_RESOLVE_PENDING)
		return RP_CALL_PENDING;
	if (status == RP_RESOLVE_FAILED)
		return call_fail(call, RP_CALL_FAILED, problem, error);
	if (!(call->transport.has_fd = AcquireExternalFD()))
		return call_fail(call, RP_CALL_FAILED, "too many files are open", error);
	if (!rp_transport_connect(&call->transport, call->resolve, call->host, "replp2p feed"))
		return call_fail(call, RP_CALL_FAILED, NULL, error);
	(void) PQsetErrorVerbosity(call->transport.conn, PQERRORS_TERSE);
	call->phase = RP_CALL_CONNECTING;
	call->wants_write = true;
	deadline_renew(call);
	return RP_CALL_PENDING;
}

static RpCallResult
connect_continue(RpFeedCall *call, char **error)
{
	PostgresPollingStatusType status;

	if (rp_transport_is_flooded(&call->transport, false))
		return call_fail(call, RP_CALL_FAILED, "the server sends too much", error);
	status = PQconnectPoll(call->transport.conn);
	if (status == PGRES_POLLING_OK)
		return message_send(call, error);
	if (status == PGRES_POLLING_FAILED)
		return call_fail(call, RP_CALL_FAILED, NULL, error);
	call->wants_write = status == PGRES_POLLING_WRITING;
	deadline_renew(call);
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
		case RP_CALL_RESOLVING:
			return resolve_continue(call, dsn, error);
		case RP_CALL_CONNECTING:
			if (is_ready)
				return connect_continue(call, error);
			return is_late ? call_fail(call, RP_CALL_FAILED, "timeout while connecting", error)
						   : RP_CALL_PENDING;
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
		return call->wants_write ? WL_SOCKET_WRITEABLE : WL_SOCKET_READABLE;
	if (call->phase != RP_CALL_WAITING)
		return 0;
	return WL_SOCKET_READABLE | (call->transport.flushing ? WL_SOCKET_WRITEABLE : 0);
}

int64
rp_feed_call_due_us(const RpFeedCall *call)
{
	if (call->phase == RP_CALL_RESOLVING)
		return rp_monotonic_us() + RP_RESOLVE_POLL_MS * 1000;
	return rp_feed_call_events(call) != 0 ? call->deadline_us : 0;
}
