/*
 * link.c
 *	  A connection to one peer, from the client's side. link.h has the states and the interface.
 *
 * transport.c moves the bytes. A connection runs one statement at a time. So one request is open,
 * or several in libpq's pipeline mode, whose replies come in order. Four rules:
 *
 * - Nothing blocks. Threads of the C library look up host names (host_names.c), and the connection
 *   is non-blocking. Connecting and requests fail if they make no progress for some time.
 * - Any failure closes the connection, wipes the secrets of the session, and starts a backoff: 0.2
 *   s, doubled each time up to 5 s. It becomes short again when the caller reports that the peer
 *   answers correctly (rp_link_backoff_reset). A successful handshake alone does not prove that.
 * - A connection is closed at once if the role is a superuser there, or if it leads through a
 *   pooler (dsn_text.c).
 * - Nothing that the peer sends is trusted. Its texts are cleaned before they reach a log or a
 *   view, and a result of an unexpected form is a failure. So are too many bytes without a reply
 *   that is authentic, because libpq keeps them in memory.
 *
 * Used by the gossip worker (gossip/peers.c) and by peer_call.c.
 */
#include "postgres.h"

#include "portability/instr_time.h"
#include "storage/fd.h"
#include "storage/latch.h"
#include "utils/memutils.h"

#include "link/connect.h"
#include "link/dsn_text.h"
#include "link/link.h"
#include "link/linkage.h"
#include "node/identity.h"
#include "node/status/protocol.h"
#include "support/monotonic.h"
#include "support/random.h"
#include "support/settings.h"

#define FIRST_BACKOFF_MS 200
#define LAST_BACKOFF_MS 5000
/* A reply buffer larger than this is freed before the next request. */
#define REPLY_KEEP_BYTES (8 * 1024 * 1024)

/*
 * A step on a channel may take at least this long. If a line becomes slow, a reply waits for all
 * that the tunnel has sent ahead for other channels. The tunnel itself notices a dead line.
 */
#define CHANNEL_TIMEOUT_US (120 * USECS_PER_SEC)

/* In a verbose error of libpq: ERRCODE_TOO_MANY_CONNECTIONS. */
#define TOO_MANY_TEXT " 53300: "

static void close_callback(void *arg);
static void link_close(RpLink *link);
static RpLinkEvent link_fail(RpLink *link, const char *prefix, const char *text);
static RpLinkEvent link_step_idle(RpLink *link);
static RpLinkEvent link_open_channel(RpLink *link);
static RpLinkEvent link_step_connecting(RpLink *link, bool socket_ready);
static RpLinkEvent link_check_backend(RpLink *link);
static RpLinkEvent link_prepare_statement(RpLink *link);
static RpLinkEvent link_send_hello(RpLink *link);
static void link_send_request(RpLink *link, const void *request, size_t length, int64 timeout_ms,
							  bool streams);
static RpLinkEvent link_step_ready(RpLink *link, bool socket_ready);
static RpLinkEvent link_step_waiting(RpLink *link, bool socket_ready);
static RpLinkEvent link_take_result(RpLink *link);
static RpLinkEvent link_take_row(RpLink *link);
static RpLinkEvent link_take_packet(RpLink *link);
static RpLinkEvent link_take_message(RpLink *link, const void *bytes, size_t length);
static RpLinkEvent link_take_welcome(RpLink *link, const void *bytes, size_t length);
static RpLinkEvent link_take_frame(RpLink *link, const void *bytes, size_t length);

/* Copy the first line of text, printable ASCII only, into clean. */
void
rp_text_clean(char *clean, size_t size, const char *text)
{
	size_t n = 0;

	for (; *text != '\0' && *text != '\n' && n < size - 1; text++)
		clean[n++] = (*text >= 0x20 && *text < 0x7f) ? *text : '?';
	clean[n] = '\0';
}

/* Create a link, which may connect immediately. */
RpLink *
rp_link_make(const RpLinkTarget *target)
{
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p link", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);
	RpLink *link = palloc0(sizeof(RpLink));

	link->context = context;
	link->target = *target;
	link->target.dsn = pstrdup(target->dsn);
	link->target.application_name = pstrdup(target->application_name);
	initStringInfo(&link->reply);
	link->callback.func = close_callback;
	link->callback.arg = link;
	MemoryContextRegisterResetCallback(context, &link->callback);
	MemoryContextSwitchTo(old);
	return link;
}

/* Close and free a link. */
void
rp_link_free(RpLink *link)
{
	MemoryContextDelete(link->context);
}

/* Close the link when its memory context is reset or deleted. */
static void
close_callback(void *arg)
{
	link_close((RpLink *) arg);
}

/* Close everything that is open and wipe the session. The link is IDLE then. */
static void
link_close(RpLink *link)
{
	rp_transport_close(&link->transport);
	p2p_session_end(&link->session);
	link->streams = false;
	link->replied = false;
	link->queued = 0;
	link->pause_us = 0;
	link->state = RP_LINK_IDLE;
	link->sockets++;
}

/* Return whether a session is open. */
bool
rp_link_is_open(const RpLink *link)
{
	return link->state == RP_LINK_READY || link->state == RP_LINK_BUSY;
}

/* Return the protocol versions that the peer has proven to speak. */
P2pVersions
rp_link_peer_speaks(const RpLink *link)
{
	return link->session.peer_versions;
}

/* Return the socket to wait on, or PGINVALID_SOCKET. */
pgsocket
rp_link_socket(const RpLink *link)
{
	return rp_transport_socket(&link->transport);
}

PGconn *
rp_link_connection(RpLink *link)
{
	Assert(link->state == RP_LINK_READY && link->transport.conn != NULL);
	return link->transport.conn;
}

/* Return what to wait for on the socket. */
uint32
rp_link_wants(const RpLink *link)
{
	switch (link->state)
	{
		case RP_LINK_IDLE:
			return 0;
		case RP_LINK_CONNECTING:
			return rp_connect_events(&link->transport);
		case RP_LINK_CHECKING:
		case RP_LINK_PREPARING:
		case RP_LINK_GREETING:
		case RP_LINK_READY:
		case RP_LINK_BUSY:
			return (link->pause_us == 0 ? WL_SOCKET_READABLE : 0) |
				   (link->transport.flushing ? WL_SOCKET_WRITEABLE : 0);
	}
	return 0;
}

/* Return after how many milliseconds the link must be stepped at the latest; -1 = never. */
long
rp_link_timeout(const RpLink *link, int64 now_us)
{
	int64 until = link->deadline_us;

	switch (link->state)
	{
		case RP_LINK_IDLE:
			until = link->retry.due_us;
			break;
		case RP_LINK_CONNECTING:
			until = rp_connect_due_us(&link->transport);
			break;
		case RP_LINK_READY:
			return -1;
		case RP_LINK_CHECKING:
		case RP_LINK_PREPARING:
		case RP_LINK_GREETING:
			break;
		case RP_LINK_BUSY:
			if (link->pause_us != 0)
				until = link->pause_us;
			break;
	}
	return until <= now_us ? 0 : rp_timeout_ms(until - now_us);
}

/* Continue as far as possible without waiting. */
RpLinkEvent
rp_link_step(RpLink *link, bool socket_ready)
{
	if (socket_ready && rp_transport_is_flooded(&link->transport, rp_link_is_open(link)))
		return link_fail(link, NULL, "too many bytes have arrived without a valid reply");
	switch (link->state)
	{
		case RP_LINK_IDLE:
			return link_step_idle(link);
		case RP_LINK_CONNECTING:
			return link_step_connecting(link, socket_ready);
		case RP_LINK_READY:
			return link_step_ready(link, socket_ready);
		case RP_LINK_CHECKING:
		case RP_LINK_PREPARING:
		case RP_LINK_GREETING:
		case RP_LINK_BUSY:
			return link_step_waiting(link, socket_ready);
	}
	return RP_LINK_NOTHING;
}

/* Read nothing more before this time. */
void
rp_link_pause(RpLink *link, int64 until_us)
{
	Assert(link->state == RP_LINK_BUSY);
	link->pause_us = until_us;
	link->deadline_us = until_us + link->timeout_us;
}

/* Close the link because of an error that the caller has found. */
void
rp_link_fail(RpLink *link, const char *error)
{
	(void) link_fail(link, NULL, error);
}

/* Close the link and reconnect at the next step. */
void
rp_link_restart(RpLink *link)
{
	link_close(link);
	link->retry.due_us = 0;
	link->restarts = true;
}

void
rp_link_retry_now(RpLink *link)
{
	link->retry = (RpBackoff) {0};
}

void
rp_link_backoff_shorten(RpLink *link)
{
	link->retry.delay_ms = 0;
}

/* Reset the backoff. */
void
rp_link_backoff_reset(RpLink *link)
{
	link->retry.delay_ms = 0;
	link->attempts = 0;
}

/*
 * Close the link and keep the reason: prefix (may be NULL) and text, which may belong to the
 * connection.
 */
static RpLinkEvent
link_fail(RpLink *link, const char *prefix, const char *text)
{
	char clean[RP_ERROR_TEXT_SIZE];

	rp_text_clean(clean, sizeof(clean), text);
	snprintf(link->error, sizeof(link->error), "%s%s%s", prefix != NULL ? prefix : "",
			 prefix != NULL ? ": " : "", clean);
	link->is_full = strstr(text, TOO_MANY_TEXT) != NULL;
	link->was_cut = rp_transport_is_cut(&link->transport);
	link_close(link);
	link->incompatible = false;
	link->restarts = false;
	rp_backoff_fail(&link->retry, FIRST_BACKOFF_MS, LAST_BACKOFF_MS);
	return RP_LINK_FAILED;
}

/* Start to connect if the backoff is over. */
static RpLinkEvent
link_step_idle(RpLink *link)
{
	Assert(link->transport.conn == NULL && !link->transport.has_fd);
	if (rp_monotonic_us() < link->retry.due_us)
		return RP_LINK_NOTHING;
	link->timeout_us = (int64) rp_connect_timeout_s * 1000000;
	if (link->target.me != NULL && rp_dsn_is_spoke(link->target.dsn))
		return link_open_channel(link);
	link->attempts = link->attempts % PG_INT16_MAX + 1;
	link->state = RP_LINK_CONNECTING;
	return link_step_connecting(link, false);
}

/* Connect to a spoke. */
static RpLinkEvent
link_open_channel(RpLink *link)
{
	MemoryContext old = MemoryContextSwitchTo(link->context);
	const char *error = "too many files are open";

	link->transport.has_fd = AcquireExternalFD();
	if (link->transport.has_fd)
		link->transport.channel = rp_channel_open(&link->target.peer, &error);
	MemoryContextSwitchTo(old);
	if (link->transport.channel == NULL)
		return link_fail(link, NULL, error);
	link->is_full = false;
	link->sockets++;
	return link_send_hello(link);
}

/* Continue connecting. Each attempt begins with another address: the first may refuse us for good.
 */
static RpLinkEvent
link_step_connecting(RpLink *link, bool socket_ready)
{
	RpConnectTarget target = {.dsn = link->target.dsn,
							  .application_name = link->target.application_name,
							  .first = Max(link->attempts - 1, 0),
							  .verbosity = PQERRORS_VERBOSE};
	int64 due_us = rp_connect_due_us(&link->transport);
	char *error;
	RpConnectStatus status = rp_connect_step(&link->transport, &target, socket_ready, &error);

	/* each step that can change the socket sets a new time */
	if (socket_ready || rp_connect_due_us(&link->transport) != due_us)
		link->sockets++;
	if (status == RP_CONNECT_PENDING)
		return RP_LINK_NOTHING;
	if (status == RP_CONNECT_FAILED)
		return link_fail(link, NULL, error);
	link->is_full = false;
	link->deadline_us = rp_monotonic_us() + link->timeout_us;
	(void) PQsetErrorVerbosity(link->transport.conn, PQERRORS_DEFAULT);
	if (rp_dsn_is_superuser(link->transport.conn))
		return link_fail(link, NULL, psprintf("the dsn %s", rp_dsn_fault_text(RP_DSN_SUPERUSER)));
	return link_check_backend(link);
}

/* Ask for the process id of the backend. */
static RpLinkEvent
link_check_backend(RpLink *link)
{
	link->state = RP_LINK_CHECKING;
	if (PQsetnonblocking(link->transport.conn, 1) != 0 ||
		!PQsendQuery(link->transport.conn, RP_BACKEND_PID_SQL) ||
		!rp_transport_flush(&link->transport))
		return link_fail(link, NULL, PQerrorMessage(link->transport.conn));
	return RP_LINK_NOTHING;
}

/* Prepare the one statement that all messages use. */
static RpLinkEvent
link_prepare_statement(RpLink *link)
{
	link->state = RP_LINK_PREPARING;
	if (!rp_transport_prepare(&link->transport))
		return link_fail(link, NULL, PQerrorMessage(link->transport.conn));
	return RP_LINK_NOTHING;
}

/* Send a message, and begin to wait for its reply. Returns false if that fails. */
static bool
link_send_message(RpLink *link, const void *bytes, size_t length)
{
	if (link->transport.channel != NULL)
		link->timeout_us = Max(link->timeout_us, CHANNEL_TIMEOUT_US);
	link->deadline_us = rp_monotonic_us() + link->timeout_us;
	return rp_transport_send(&link->transport, bytes, length, link->streams);
}

/* Start the handshake: send HELLO. */
static RpLinkEvent
link_send_hello(RpLink *link)
{
	const RpLinkTarget *t = &link->target;
	P2pVersions here = rp_protocol_here();
	uint8 seed[P2P_SEED_SIZE];
	uint8 hello[P2P_HELLO_MAX_SIZE];
	P2pWriter w;

	if (t->me == NULL)
	{
		link->state = RP_LINK_READY;
		return RP_LINK_OPENED;
	}
	rp_random(seed, sizeof(seed));
	p2p_writer_init(&w, hello, sizeof(hello));
	rp_packing_begin(&link->packing, link->context);
	p2p_session_connect(&link->session, &here, &t->group, &t->peer, t->me->public_key,
						t->me->secret_key, seed, &w);
	p2p_wipe(seed, sizeof(seed));
	Assert(!w.overflow);
	link->state = RP_LINK_GREETING;
	if (!link_send_message(link, hello, w.length))
		return link_fail(link, NULL, PQerrorMessage(link->transport.conn));
	return RP_LINK_NOTHING;
}

/* Seal a request and send it. */
void
rp_link_send(RpLink *link, const void *request, size_t length, int64 timeout_ms)
{
	link_send_request(link, request, length, timeout_ms, false);
}

/* Seal and send a request that may have several replies. */
void
rp_link_stream(RpLink *link, const void *request, size_t length, int64 timeout_ms)
{
	link_send_request(link, request, length, timeout_ms, true);
}

/* Seal and send a request, although earlier ones may be open. */
void
rp_link_queue(RpLink *link, const void *request, size_t length, int64 timeout_ms)
{
	int64 deadline_us = link->queued > 0 ? link->deadline_us : PG_INT64_MAX;

	Assert(!link->replied && (link->queued > 0 || link->state == RP_LINK_READY));
	if (link->transport.conn != NULL && !PQenterPipelineMode(link->transport.conn))
		deadline_us = 0;
	link->queued++;
	link_send_request(link, request, length, timeout_ms, false);
	/* without a Sync of its own, a CALL would run in a transaction block */
	if (link->transport.conn != NULL &&
		(!PQpipelineSync(link->transport.conn) || !rp_transport_flush(&link->transport)))
		deadline_us = 0;
	link->deadline_us = Min(link->deadline_us, deadline_us); /* sending is no progress */
}

/* Seal a request and send it. Returns false if that fails. */
static bool
link_send_sealed(RpLink *link, const void *request, size_t length)
{
	P2pBlock packed = rp_pack(&link->packing, request, length);
	size_t capacity = p2p_session_frame_size(&link->session, packed.length);
	uint8 *frame = palloc(capacity);
	size_t frame_length;
	bool is_sent;

	Assert(link->session.state == P2P_SESSION_OPEN);
	is_sent = p2p_session_seal(&link->session, packed.bytes, packed.length, frame, capacity,
							   &frame_length) == P2P_OK &&
			  link_send_message(link, frame, frame_length);
	pfree(frame);
	return is_sent;
}

/* Send a request; streams: it may have several replies. */
static void
link_send_request(RpLink *link, const void *request, size_t length, int64 timeout_ms, bool streams)
{
	Assert(link->state == RP_LINK_READY || link->queued > 0);
	if (link->reply.maxlen > REPLY_KEEP_BYTES)
	{
		MemoryContext old = MemoryContextSwitchTo(link->context);

		pfree(link->reply.data);
		initStringInfo(&link->reply);
		MemoryContextSwitchTo(old);
	}
	link->timeout_us = timeout_ms * 1000;
	link->sent_us = rp_monotonic_us();
	link->state = RP_LINK_BUSY;
	link->streams = streams;
	link->replied = false;
	if (!(link->target.me != NULL ? link_send_sealed(link, request, length)
								  : link_send_message(link, request, length)))
		link->deadline_us = 0; /* the next step reports the failure */
}

/* No request is running: notice if the peer closes the connection. */
static RpLinkEvent
link_step_ready(RpLink *link, bool socket_ready)
{
	PGnotify *notify;

	if (!socket_ready)
		return RP_LINK_NOTHING;
	if (!rp_transport_continue(&link->transport))
		return link_fail(link, NULL, PQerrorMessage(link->transport.conn));
	if (link->transport.channel != NULL)
		return link_take_packet(link);
	/*
	 * PQnotifies() makes libpq parse what has arrived: usually the error with which the server ends
	 * the session.
	 */
	while ((notify = PQnotifies(link->transport.conn)) != NULL)
		PQfreemem(notify);
	if (PQstatus(link->transport.conn) == CONNECTION_BAD)
		return link_fail(link, NULL, PQerrorMessage(link->transport.conn));
	return RP_LINK_NOTHING;
}

/* A query is running: send the rest of it, read, and check whether the answer is complete. */
static RpLinkEvent
link_step_waiting(RpLink *link, bool socket_ready)
{
	bool complete = false;

	if (link->deadline_us == 0)
		return link_fail(link, NULL, "could not send a request");
	if (link->pause_us > rp_monotonic_us())
		return RP_LINK_NOTHING;
	link->pause_us = 0;
	if (!socket_ready && !link->replied)
	{
		if (rp_monotonic_us() > link->deadline_us)
			return link_fail(link, NULL, "timed out while waiting for a reply");
		return RP_LINK_NOTHING;
	}
	link->deadline_us = rp_monotonic_us() + link->timeout_us;
	if (socket_ready && !rp_transport_continue(&link->transport))
		return link_fail(link, NULL, PQerrorMessage(link->transport.conn));
	link->replied = false;
	if (link->transport.channel != NULL)
		return link_take_packet(link);
	if (!rp_transport_collect(&link->transport, &complete))
		return link_fail(link, NULL, "unexpected response from the server");
	if (complete)
		return link_take_result(link);
	return link->transport.result != NULL &&
				   PQresultStatus(link->transport.result) == PGRES_SINGLE_TUPLE
			   ? link_take_row(link)
			   : RP_LINK_NOTHING;
}

/* The query is complete: handle the message in its result. */
static RpLinkEvent
link_take_result(RpLink *link)
{
	PGresult *result = link->transport.result;

	if (PQresultStatus(result) == PGRES_FATAL_ERROR)
	{
		const char *primary = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);

		return link_fail(link, NULL, primary != NULL ? primary : PQresultErrorMessage(result));
	}
	if (link->state == RP_LINK_CHECKING)
	{
		if (rp_dsn_is_pooled(link->transport.conn, result))
			return link_fail(link, NULL, psprintf("the dsn %s", rp_dsn_fault_text(RP_DSN_POOLER)));
		link->transport.result = NULL;
		PQclear(result);
		return link_prepare_statement(link);
	}
	if (link->state == RP_LINK_PREPARING)
	{
		link->transport.result = NULL;
		PQclear(result);
		return link_send_hello(link);
	}
	if (link->streams)
	{
		/* all replies have arrived as rows */
		link->transport.result = NULL;
		PQclear(result);
		link->state = RP_LINK_READY;
		return RP_LINK_NOTHING;
	}
	return link_take_row(link);
}

/* Handle the message in the only row of a result. */
static RpLinkEvent
link_take_row(RpLink *link)
{
	PGresult *result = link->transport.result;
	RpLinkEvent event;

	if (PQntuples(result) != 1 || PQnfields(result) != 1 || PQfformat(result, 0) != 1 ||
		PQgetisnull(result, 0, 0))
		return link_fail(link, NULL, "unexpected result of procedure replp2p.exchange");

	link->transport.result = NULL;
	event = link_take_message(link, PQgetvalue(result, 0, 0), PQgetlength(result, 0, 0));
	PQclear(result);
	return event;
}

/* Handle the next packet of a channel, if it is complete. */
static RpLinkEvent
link_take_packet(RpLink *link)
{
	RpPacket packet;

	if (!rp_packet_take(&link->transport.channel->replies, &packet))
		return link->transport.channel->is_closed
				   ? link_fail(link, NULL, "the spoke has disconnected")
				   : RP_LINK_NOTHING;
	if (packet.kind == RP_PACKET_FAILED)
		return link_fail(link, "on the spoke",
						 pnstrdup((const char *) packet.body.bytes,
								  Min(packet.body.length, RP_ERROR_TEXT_SIZE)));
	if (packet.kind == RP_PACKET_REPLY && link->state != RP_LINK_READY)
		return link_take_message(link, packet.body.bytes, packet.body.length);
	if (packet.kind != RP_PACKET_END || !link->streams)
		return link_fail(link, NULL, "unexpected response from the spoke");
	link->state = RP_LINK_READY;
	return RP_LINK_NOTHING;
}

/* Note that link->reply has the next reply. */
static RpLinkEvent
link_replied(RpLink *link)
{
	link->transport.unproven = 0;
	link->queued -= link->queued > 0;
	if (link->streams || link->queued > 0)
		link->replied = true;
	else
		link->state = RP_LINK_READY;
	return RP_LINK_REPLIED;
}

/* Handle a message of the peer. */
static RpLinkEvent
link_take_message(RpLink *link, const void *bytes, size_t length)
{
	link->replied_us = rp_monotonic_us();
	if (link->state == RP_LINK_GREETING)
		return link_take_welcome(link, bytes, length);
	if (link->target.me != NULL)
		return link_take_frame(link, bytes, length);
	resetStringInfo(&link->reply);
	appendBinaryStringInfo(&link->reply, bytes, (int) length);
	return link_replied(link);
}

/* Check the answer to HELLO, which ends the handshake. */
static RpLinkEvent
link_take_welcome(RpLink *link, const void *bytes, size_t length)
{
	P2pStatus status = p2p_session_welcome(&link->session, bytes, length);
	char text[P2P_REFUSAL_MAX_TEXT];

	if (status == P2P_OK)
	{
		link->state = RP_LINK_READY;
		link->restarts = false;
		return RP_LINK_OPENED;
	}
	if (status == P2P_REFUSED && p2p_session_refusal(bytes, length, text))
		return link_fail(link, "refused by the peer", text);
	if (status == P2P_BAD_SIGNATURE)
		return link_fail(link, NULL, RP_OTHER_NODE_TEXT);
	if (status == P2P_BAD_VERSION)
	{
		(void) link_fail(link, NULL,
						 rp_protocol_conflict(&link->session.peer_versions,
											  &link->session.versions));
		link->incompatible = true;
		return RP_LINK_FAILED;
	}
	return link_fail(link, "handshake failed", p2p_status_text(status));
}

/* Unseal a reply. */
static RpLinkEvent
link_take_frame(RpLink *link, const void *bytes, size_t length)
{
	char text[P2P_REFUSAL_MAX_TEXT];
	size_t plain_length;
	P2pBlock message;
	P2pStatus status;

	if (p2p_session_refusal(bytes, length, text))
		return link_fail(link, "refused by the peer", text);
	if (length > P2P_MAX_MESSAGE)
		return link_fail(link, NULL, "the reply is too large");
	resetStringInfo(&link->reply);
	enlargeStringInfo(&link->reply, (int) length);
	status = p2p_session_unseal(&link->session, bytes, length, (uint8 *) link->reply.data,
								&plain_length);
	if (status != P2P_OK)
		return link_fail(link, "could not decrypt the reply", p2p_status_text(status));
	if (plain_length == 0)
		return link_fail(link, NULL, "the reply is empty");
	message = (P2pBlock) {(const uint8 *) link->reply.data, plain_length};
	if (!rp_unpack(&link->packing, &message))
		return link_fail(link, NULL, "could not decompress the reply");
	if (message.bytes == (const uint8 *) link->reply.data)
		link->reply.len = (int) plain_length;
	else
		appendBinaryStringInfo(&link->reply, (const char *) message.bytes, (int) message.length);
	return link_replied(link);
}
