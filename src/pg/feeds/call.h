/*
 * call.h
 *	  A connection to a partner, on which the feed worker calls replp2p.feed() without blocking.
 */
#ifndef RP_FEEDS_CALL_H
#define RP_FEEDS_CALL_H

#include "postgres.h"

#include "p2p_message.h"

#include "link/transport.h"

typedef enum RpCallPhase
{
	RP_CALL_CLOSED = 0,
	RP_CALL_CONNECTING,
	RP_CALL_WAITING, /* for the reply */
	RP_CALL_IDLE
} RpCallPhase;

/* All zeros means closed. */
typedef struct RpFeedCall
{
	RpCallPhase phase;
	int host;       /* the address that the next connection tries first; any number */
	int timeout_ms; /* for a reply; it doubles each time that it was too short */
	int64 deadline_us;
	P2pBlock message; /* that is not sent yet */
	RpTransport transport;
	/* about the open connection */
	bool is_clear_text; /* although the dsn has not asked for that */
	int calls;          /* that it has carried, while it is in clear text */
	bool has_grown;     /* it has carried a large message */
	int64 reserved;     /* bytes that libpq has allocated since the message was sent */
} RpFeedCall;

typedef enum RpCallResult
{
	RP_CALL_PENDING,
	RP_CALL_REPLIED,
	RP_CALL_FAILED, /* to connect, or with an ERROR of the server */
	RP_CALL_BROKEN  /* while the message or its reply was on its way */
} RpCallResult;

/* Begin a call, and connect if necessary. `message` must stay until the call has ended. */
void rp_feed_call_begin(RpFeedCall *call, P2pBlock message);
/*
 * Continue a call that has begun; is_ready says whether its socket is ready. Sets *reply or *error,
 * in CurrentMemoryContext. After a failure, the connection is closed.
 */
RpCallResult rp_feed_call_continue(RpFeedCall *call, const char *dsn, bool is_ready,
								   P2pBlock *reply, char **error);
/* Return whether the caller should close an idle connection, so that the next call has a new one. */
bool rp_feed_call_is_spent(const RpFeedCall *call);
/* Return the socket events for which a call waits, or 0. */
uint32 rp_feed_call_events(const RpFeedCall *call);
/* Return the monotonic time at which a call must be continued, even without an event. */
int64 rp_feed_call_due_us(const RpFeedCall *call);
void rp_feed_call_close(RpFeedCall *call);

#endif /* RP_FEEDS_CALL_H */
