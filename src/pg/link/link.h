/*
 * link.h
 *	  A connection to one peer, from the client's side: an asynchronous libpq connection, a
 *	  handshake on it, and then one sealed request at a time.
 *
 *	  IDLE --due--> RESOLVING --> CONNECTING --> PREPARING --> GREETING --> READY <--> BUSY
 *	    ^               |             |              |             |          |          |
 *	    +-- backoff ----+-------------+--------------+-------------+----------+----------+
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

#include "link/host_names.h"
#include "node/identity.h"
#include "node/shmem.h"
#include "support/backoff.h"

#include "p2p_session.h"

typedef enum RpLinkState
{
	RP_LINK_IDLE = 0,   /* not connected; connects when the retry is due */
	RP_LINK_RESOLVING,  /* waits for the addresses of the host names */
	RP_LINK_CONNECTING, /* PQconnectPoll */
	RP_LINK_PREPARING,  /* has sent the statement to prepare */
	RP_LINK_GREETING,   /* has sent HELLO */
	RP_LINK_READY,      /* a session is open, no request is running */
	RP_LINK_BUSY        /* has sent a request */
} RpLinkState;

typedef enum RpLinkEvent
{
	RP_LINK_NOTHING = 0,
	RP_LINK_OPENED,  /* READY for the first request */
	RP_LINK_REPLIED, /* link->reply has the reply; READY unless more can come */
	RP_LINK_FAILED   /* link->error says why; it is IDLE now */
} RpLinkEvent;

/* The peer to connect to, and our own identity. */
typedef struct RpLinkTarget
{
	const RpIdentity *me; /* must outlive the link */
	P2pId group;
	P2pId peer; /* node id that the peer must prove to have */
	const char *dsn;
	const char *application_name;
} RpLinkTarget;

typedef struct RpLink
{
	/* public, read-only */
	RpLinkState state;
	/* Reply to the last request, unsealed. Valid until the next request or reply. */
	StringInfoData reply;
	char error[RP_ERROR_TEXT_SIZE]; /* of the last failure, printable ASCII */
	bool incompatible; /* last failure: the peer runs, but speaks no common protocol version */
	bool restarts;     /* rp_link_restart() was called, and the new session is not open yet */
	uint64 sockets;    /* increases whenever the socket may have changed */
	int64 sent_us;     /* monotonic: when the last request was sent */
	int64 replied_us;  /* monotonic: when its reply was complete */

	/* private */
	MemoryContext context;
	MemoryContextCallback callback;
	RpLinkTarget target; /* strings are copies */
	P2pSession session;
	PGconn *conn;
	RpResolve *resolve;
	PostgresPollingStatusType polling;
	bool flushing;     /* libpq has output that is not sent yet */
	bool streams;      /* the current request may have several replies */
	bool replied;      /* a reply has arrived; libpq may have more */
	bool has_fd;       /* counted by AcquireExternalFD */
	PGresult *result;  /* first result of the current query */
	RpBackoff retry;   /* IDLE until it is due */
	int64 deadline_us; /* monotonic: the current step fails then */
	int64 pause_us;    /* monotonic: BUSY, and nothing is read before; 0 = no pause */
	int64 patience_us; /* timeout of a step that makes no progress */
	int attempts;
} RpLink;

/*
 * Create a link, which connects when it is first stepped. It lives in a child of
 * CurrentMemoryContext; resetting or deleting that context closes it too.
 */
RpLink *rp_link_make(const RpLinkTarget *target);
void rp_link_free(RpLink *link);

/* Is a session open? */
bool rp_link_is_open(const RpLink *link);
/*
 * Return the protocol versions that the peer has proven to speak, even if the last session ended
 * because of them; newest 0 = unknown.
 */
P2pVersions rp_link_peer_speaks(const RpLink *link);
/*
 * Return the socket to wait on and the WL_SOCKET_* events to wait for; PGINVALID_SOCKET and 0 if
 * none.
 */
pgsocket rp_link_socket(const RpLink *link);
uint32 rp_link_wants(const RpLink *link);
/* Return after how many milliseconds to step the link even if its socket is silent; -1 = never. */
long rp_link_timeout(const RpLink *link, int64 now_us);

/*
 * Continue as far as possible without waiting. socket_ready: the socket had one of the wanted
 * events.
 */
RpLinkEvent rp_link_step(RpLink *link, bool socket_ready);
/*
 * Seal and send a request. The link must be READY and becomes BUSY. The request fails after
 * patience_ms without progress. If it cannot be sent, the next step reports the failure.
 */
void rp_link_send(RpLink *link, const void *request, size_t length, int64 patience_ms);
/*
 * Like rp_link_send(), for a request that may have several replies. RP_LINK_REPLIED is returned for
 * each, and the link stays BUSY until after the last. After each reply, call rp_link_step() again
 * even if the socket is not ready.
 */
void rp_link_stream(RpLink *link, const void *request, size_t length, int64 patience_ms);
/*
 * Read nothing more before this time (monotonic), although the link is BUSY. The peer can send only
 * as much as the buffers of the sockets hold.
 */
void rp_link_pause(RpLink *link, int64 until_us);
/* Close the link because of an error that the caller has found, and back off. */
void rp_link_fail(RpLink *link, const char *error);
/*
 * Close the link even if a request is running, and reconnect immediately. This does not count as a
 * failure.
 */
void rp_link_restart(RpLink *link);
/*
 * Note that the peer answers correctly, so that the next failure starts with a short backoff again.
 */
void rp_link_prosper(RpLink *link);

/* Copy text in a form that any log or view can show: its first line, in printable ASCII. */
void rp_text_clean(char *clean, size_t size, const char *text);

#endif /* RP_LINK_H */
