/*
 * transport.h
 *	  Moves the messages of a link: on a connection of libpq, or on a channel to a spoke.
 *
 * Nothing here blocks. If a function returns false, PQerrorMessage() says why. On a channel, they
 * succeed, and the failure shows when no further packet arrives.
 */
#ifndef RP_LINK_TRANSPORT_H
#define RP_LINK_TRANSPORT_H

#include "postgres.h"

#include "libpq-fe.h"

#include "link/channel.h"
#include "link/host_names.h"

/* The state of connect.c. */
typedef struct RpConnecting
{
	RpResolve *resolve; /* while host names are looked up */
	bool wants_write;
	int postponed;     /* so many addresses at the end of libpq's list have had a first turn */
	int64 deadline_us; /* monotonic */
} RpConnecting;

/* All zeros means closed. connect.h opens `conn`. */
typedef struct RpTransport
{
	PGconn *conn;
	RpConnecting connecting;
	RpChannel *channel; /* in place of conn */
	bool has_fd;        /* counted by AcquireExternalFD */
	bool flushing;      /* there is output that is not sent yet */
	PGresult *result;   /* first result of the current query */
	uint64 unproven;    /* about how many bytes have arrived since the last valid reply */
} RpTransport;

void rp_transport_close(RpTransport *transport);
/* Return the socket to wait on, or PGINVALID_SOCKET. */
pgsocket rp_transport_socket(const RpTransport *transport);
/* Return whether the connection has broken, or the other end has closed it. */
bool rp_transport_is_cut(const RpTransport *transport);

/* Begin to prepare the one statement that all messages use. Not for a channel. */
bool rp_transport_prepare(RpTransport *transport);
/* Send a message. streams: it may have several replies. */
bool rp_transport_send(RpTransport *transport, const void *bytes, size_t length, bool streams);
/* Send what is left of the output, as far as possible. */
bool rp_transport_flush(RpTransport *transport);

/*
 * Count the bytes that are about to be read, and return whether they are too many. Call this when
 * the socket is ready. has_session: the handshake has ended, so a reply can be large.
 */
bool rp_transport_is_flooded(RpTransport *transport, bool has_session);
/* Read what has arrived, and send what is left. */
bool rp_transport_continue(RpTransport *transport);
/*
 * Get libpq's results that are complete, and keep the first in transport->result. Stop after each
 * row of a result that arrives row by row. Sets *complete at the end of the query. Returns false if
 * a result has an unexpected form, such as that of the COPY command, which would never end.
 */
bool rp_transport_collect(RpTransport *transport, bool *complete);

#endif /* RP_LINK_TRANSPORT_H */
