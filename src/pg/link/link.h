/*
 * link.h
 *	  A connection to one peer, from the client's side: an asynchronous libpq connection, a
 *	  handshake on it, and then sealed requests.
 *
 *	  IDLE --due--> CONNECTING -> CHECKING -> PREPARING -> GREETING -> READY <-> BUSY
 *	    ^               |             |            |           |          |        |
 *	    +-- backoff ----+-------------+------------+-----------+----------+--------+
 *
 * A link to a spoke uses a channel (channel.h) in place of libpq, and goes from IDLE to GREETING.
 *
 * Nothing here blocks. The caller waits until rp_link_socket() is ready for rp_link_wants(), or
 * until rp_link_timeout() has passed. Then it calls rp_link_step(), which returns what has
 * happened. A link belongs to one process and has no lock.
 */
#ifndef RP_LINK_H
#define RP_LINK_H

#include "postgres.h"

#include "lib/stringinfo.h"
#include "libpq-fe.h"

#include "link/transport.h"
#include "node/identity.h"
#include "node/shmem.h"
#include "support/backoff.h"

#include "link/packing.h"
#include "p2p_session.h"

/* The error of a link whose dsn leads to another member, such as the successor of its peer. */
#define RP_OTHER_NODE_TEXT "a different node than expected answered"

/* The stage of a link's connection. The head of this file shows the transitions. */
typedef enum RpLinkState
{
	RP_LINK_IDLE = 0,   /* not connected; connects when the retry is due */
	RP_LINK_CONNECTING, /* see connect.h */
	RP_LINK_CHECKING,   /* waits for the process id of the backend, which reveals a pooler */
	RP_LINK_PREPARING,  /* waits until the peer has prepared the CALL statement */
	RP_LINK_GREETING,   /* has sent HELLO, and waits for the end of the handshake */
	RP_LINK_READY,      /* a session is open, no request is running */
	RP_LINK_BUSY        /* has sent a request */
} RpLinkState;

/* What has happened during a call of rp_link_step(). */
typedef enum RpLinkEvent
{
	RP_LINK_NOTHING = 0,
	RP_LINK_OPENED,  /* the link is now READY for the first request */
	RP_LINK_REPLIED, /* link->reply has a reply; the link is READY unless more can come */
	RP_LINK_FAILED   /* link->error says why; the link is IDLE now */
} RpLinkEvent;

/* The peer to connect to, and our own identity. */
typedef struct RpLinkTarget
{
	/*
	 * It must outlive the link. NULL: the link carries the session of a hub to this spoke's own
	 * server. It has no handshake of its own, and passes messages on as they are.
	 */
	const RpIdentity *me;
	P2pId group;
	P2pId peer; /* node id that the peer must prove to have */
	const char *dsn;
	const char *application_name;
} RpLinkTarget;

/* A non-blocking connection to one peer, on which this process sends requests. */
typedef struct RpLink
{
	/* public, read-only */
	RpLinkState state;
	/* The reply to the last request, decrypted. Valid until the next request or reply. */
	StringInfoData reply;
	char error[RP_ERROR_TEXT_SIZE]; /* of the last failure, printable ASCII */
	bool incompatible; /* the last failure was that there is no common protocol version */
	bool is_full;      /* the last connection was refused, because the server has too many */
	bool was_cut;      /* the last failure was that the connection broke */
	bool restarts;     /* rp_link_restart() was called, and the new session is not open yet */
	uint64 sockets;    /* increases whenever the socket may have changed */
	int64 sent_us;     /* monotonic: when the last request was sent */
	int64 replied_us;  /* monotonic: when its reply was complete */

	/* private */
	MemoryContext context;
	MemoryContextCallback callback;
	RpLinkTarget target; /* strings are copies */
	P2pSession session;
	RpPacking packing;
	RpTransport transport;
	bool streams;      /* the current request may have several replies */
	bool replied;      /* a reply has arrived; libpq may have more */
	RpBackoff retry;   /* the link stays IDLE until this backoff is over */
	int64 deadline_us; /* monotonic: when the current step times out */
	int64 pause_us;    /* monotonic: a BUSY link reads nothing before this time; 0 = no pause */
	int64 timeout_us;  /* timeout of a step that makes no progress */
	uint32 queued;     /* open requests of rp_link_queue() */
	int attempts;
} RpLink;

/*
 * Create a link to a peer, in a child of CurrentMemoryContext. It starts to connect at the first
 * rp_link_step(). Resetting or deleting the context also closes the link.
 */
RpLink *rp_link_make(const RpLinkTarget *target);

/* Close a link and free its memory. */
void rp_link_free(RpLink *link);

/* Return whether the link is connected and its handshake is complete (state READY or BUSY). */
bool rp_link_is_open(const RpLink *link);
/*
 * Return the protocol versions that the peer has proven to support in the handshake. They are known
 * even if the handshake failed for lack of a common version. newest = 0 means unknown.
 */
P2pVersions rp_link_peer_speaks(const RpLink *link);
/* Return the link's socket to wait on, or PGINVALID_SOCKET if it has none. */
pgsocket rp_link_socket(const RpLink *link);

/* Return the WL_SOCKET_* events to wait for on the link's socket, or 0 if there are none. */
uint32 rp_link_wants(const RpLink *link);
/*
 * Return after how many milliseconds rp_link_step() must be called even if the socket has no event,
 * or -1 if there is no such limit. now_us is the current monotonic time.
 */
long rp_link_timeout(const RpLink *link, int64 now_us);

/*
 * Advance the link as far as possible without waiting, and return what has happened. socket_ready
 * is true if the socket had one of the events of rp_link_wants().
 */
RpLinkEvent rp_link_step(RpLink *link, bool socket_ready);
/*
 * Encrypt and send a request. The link must be READY, and becomes BUSY. The request fails after
 * timeout_ms without progress. If it cannot be sent, the next rp_link_step() reports the failure.
 */
void rp_link_send(RpLink *link, const void *request, size_t length, int64 timeout_ms);
/*
 * Send a request like rp_link_send(), but allow several replies. rp_link_step() returns
 * RP_LINK_REPLIED for each, and the link stays BUSY until after the last. After each reply, call
 * rp_link_step() again even if the socket is not ready.
 */
void rp_link_stream(RpLink *link, const void *request, size_t length, int64 timeout_ms);
/*
 * Send a request like rp_link_send(), also if the link is BUSY. All requests of the link must be
 * sent this way. Each gets one reply, in their order, unless the link fails. After each reply, call
 * rp_link_step() again before sending, even if the socket is not ready.
 */
void rp_link_queue(RpLink *link, const void *request, size_t length, int64 timeout_ms);
/*
 * Return the connection of a READY link that is no channel, for a tunnel. The caller then must not
 * step the link. It ends the connection by rp_link_fail() or rp_link_free().
 */
PGconn *rp_link_connection(RpLink *link);
/*
 * Stop reading from a BUSY link until until_us (monotonic). Meanwhile, the peer can send only as
 * much as the socket buffers hold.
 */
void rp_link_pause(RpLink *link, int64 until_us);
/*
 * Close the link because of an error that the caller has found, and keep the text in link->error.
 * The link reconnects after a backoff.
 */
void rp_link_fail(RpLink *link, const char *error);
/*
 * Close the link even if a request is running, and reconnect immediately. This does not count as a
 * failure.
 */
void rp_link_restart(RpLink *link);
/*
 * Reset the link's backoff, so that it reconnects quickly after the next failure. Call this when
 * the peer has sent a valid reply.
 */
void rp_link_backoff_reset(RpLink *link);
/* End the backoff of a link, because its peer can be reached again. */
void rp_link_retry_now(RpLink *link);
/* Let the link reconnect soon after its next failure, because commits may need the peer. */
void rp_link_backoff_shorten(RpLink *link);

/*
 * Copy the first line of `text` to `clean`, a buffer of `size` bytes. Each byte that is not
 * printable ASCII becomes '?', so that any log or view can show the result.
 */
void rp_text_clean(char *clean, size_t size, const char *text);

#endif /* RP_LINK_H */
