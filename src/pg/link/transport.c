/*
 * transport.c
 *	  Moves the messages of a link: on a connection of libpq, or on a channel to a spoke.
 *
 * With libpq, each message is sent by CALL replp2p.exchange($1). This statement is prepared once
 * for each connection, and its argument and result are binary.
 */
#include "postgres.h"

#include <sys/ioctl.h>

#include "catalog/pg_type_d.h"
#include "storage/fd.h"

#include "p2p_session.h"

#include "link/transport.h"

#define EXCHANGE_SQL "CALL replp2p.exchange($1)"
#define EXCHANGE_NAME "replp2p_exchange"

/* So many bytes can arrive before the handshake has ended, or in addition to a frame. */
#define MAX_OVERHEAD_BYTES (1024 * 1024)

void
rp_transport_close(RpTransport *transport)
{
	if (transport->connecting.resolve != NULL)
		rp_resolve_free(transport->connecting.resolve);
	PQclear(transport->result);
	PQfinish(transport->conn);
	if (transport->channel != NULL)
		rp_channel_close(transport->channel);
	if (transport->has_fd)
		ReleaseExternalFD();
	*transport = (RpTransport) {0};
}

pgsocket
rp_transport_socket(const RpTransport *transport)
{
	if (transport->channel != NULL)
		return transport->channel->socket;
	return transport->conn != NULL ? PQsocket(transport->conn) : PGINVALID_SOCKET;
}

bool
rp_transport_is_cut(const RpTransport *transport)
{
	if (transport->channel != NULL)
		return transport->channel->is_closed;
	return transport->conn != NULL && PQstatus(transport->conn) == CONNECTION_BAD;
}

bool
rp_transport_prepare(RpTransport *transport)
{
	const Oid types[1] = {BYTEAOID};

	return PQsendPrepare(transport->conn, EXCHANGE_NAME, EXCHANGE_SQL, 1, types) &&
		   rp_transport_flush(transport);
}

bool
rp_transport_send(RpTransport *transport, const void *bytes, size_t length, bool streams)
{
	const char *values[1] = {bytes};
	const int lengths[1] = {(int) length};
	const int formats[1] = {1};
	PGconn *conn = transport->conn;

	if (transport->channel != NULL)
		rp_packet_put(&transport->channel->requests, streams ? RP_PACKET_STREAM : RP_PACKET_CALL,
					  bytes, length);
	else if (PQsetnonblocking(conn, 1) != 0 ||
			 !PQsendQueryPrepared(conn, EXCHANGE_NAME, 1, values, lengths, formats, 1) ||
			 (streams && !PQsetSingleRowMode(conn)))
		return false;
	/* in a pipeline, the statement leaves in one packet with its Sync */
	return (conn != NULL && PQpipelineStatus(conn) != PQ_PIPELINE_OFF) ||
		   rp_transport_flush(transport);
}

bool
rp_transport_flush(RpTransport *transport)
{
	RpChannel *channel = transport->channel;
	int left = 0;

	if (channel == NULL)
		left = PQflush(transport->conn);
	else if (rp_queue_send(&channel->requests, channel->socket))
		left = rp_queue_length(&channel->requests);
	transport->flushing = left > 0;
	return left >= 0;
}

/* Most replies need only one read, so the first one costs no system call. */
bool
rp_transport_is_flooded(RpTransport *transport, bool has_session)
{
	int waiting = 0;

	if (transport->channel != NULL)
		transport->unproven = rp_queue_length(&transport->channel->replies);
	else if (transport->unproven > 0 && transport->conn != NULL)
		(void) ioctl(PQsocket(transport->conn), FIONREAD, &waiting);
	transport->unproven += Max(waiting, 1);
	return transport->unproven >
		   MAX_OVERHEAD_BYTES + (has_session ? P2P_MAX_MESSAGE + P2P_MAX_MESSAGE / 8 : 0);
}

bool
rp_transport_continue(RpTransport *transport)
{
	RpChannel *channel = transport->channel;

	if (channel != NULL)
		channel->is_closed = !rp_queue_receive(&channel->replies, channel->socket, P2P_MAX_MESSAGE);
	else if (!PQconsumeInput(transport->conn))
		return false;
	return !transport->flushing || rp_transport_flush(transport);
}

bool
rp_transport_collect(RpTransport *transport, bool *complete)
{
	while (!PQisBusy(transport->conn))
	{
		PGresult *result = PQgetResult(transport->conn);
		ExecStatusType status = PQresultStatus(result);

		if (result == NULL)
		{
			*complete = true;
			return true;
		}
		if (transport->result == NULL && status != PGRES_PIPELINE_SYNC)
			transport->result = result;
		else
			PQclear(result);
		if (status == PGRES_SINGLE_TUPLE && transport->result == result)
			return true;
		if (status != PGRES_TUPLES_OK && status != PGRES_COMMAND_OK &&
			status != PGRES_FATAL_ERROR && status != PGRES_PIPELINE_SYNC)
			return false;
	}
	return true;
}
