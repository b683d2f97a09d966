/*
 * connect.h
 *	  Opens the libpq connection of a transport, to the first address that answers.
 */
#ifndef RP_LINK_CONNECT_H
#define RP_LINK_CONNECT_H

#include "postgres.h"

#include "link/transport.h"

/* Where a connection leads. */
typedef struct RpConnectTarget
{
	const char *dsn;
	const char *application_name;
	int first;             /* the address to try first; any number that is not negative */
	PGVerbosity verbosity; /* of errors; only PQERRORS_VERBOSE shows the SQLSTATE of a refusal */
	/* The dsn is that of a subscription: libpq reads it, and looks up its names while we wait. */
	bool is_conninfo;
	int timeout_s; /* for a step without progress, unless the dsn has one; 0 = the setting */
} RpConnectTarget;

typedef enum RpConnectStatus
{
	RP_CONNECT_PENDING = 0,
	RP_CONNECT_DONE,
	RP_CONNECT_FAILED
} RpConnectStatus;

/*
 * Begin to connect a closed transport, or continue, without waiting. is_ready says whether its
 * socket had one of the events of rp_connect_events(). Each call can change the socket. On failure,
 * this sets *error to a palloc'd message, and the caller closes the transport.
 */
RpConnectStatus rp_connect_step(RpTransport *transport, const RpConnectTarget *target,
								bool is_ready, char **error);
/* Return the WL_SOCKET_* events that a pending connection waits for, or 0. */
uint32 rp_connect_events(const RpTransport *transport);
/* Return the monotonic time at which a pending connection needs a step, even without an event. */
int64 rp_connect_due_us(const RpTransport *transport);

/* Do all steps, and return whether they succeed. An interrupt closes the transport. */
bool rp_connect(RpTransport *transport, const RpConnectTarget *target, char **error);
/* Wait until a socket has one of these events. Returns false at the monotonic time until_us. */
bool rp_socket_await(pgsocket socket, uint32 events, int64 until_us);

#endif /* RP_LINK_CONNECT_H */
