/*
 * peer_call.c
 *	  Blocking calls to a peer, for SQL functions and the join worker.
 *
 * They use the same code as the event loop (link.c), so name lookups, timeouts, handshakes and
 * errors behave the same. They can be interrupted while they wait. An ERROR, such as a cancel,
 * resets the memory context of the link, which closes the connection.
 */
#include "postgres.h"

#include <poll.h>

#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/memutils.h"

#include "p2p_answer.h"
#include "p2p_copy.h"

#include "link/link.h"
#include "link/link_set.h"
#include "link/peer_call.h"
#include "node/identity.h"
#include "support/monotonic.h"
#include "support/settings.h"

/* Interval at which the callback of rp_peer_session_watch() is called. */
#define WATCH_MS 500
/* Maximum number of reads in rp_peer_session_is_open(). */
#define MAX_IDLE_READS 10

struct RpPeerSession
{
	RpLink *link;
	RpLinkSet *links;           /* to wait on the link */
	bool (*is_lost)(void *arg); /* NULL: nobody watches */
	void *arg;
};

static RpLinkEvent wait_for_event(RpPeerSession *session);
static bool link_wait(RpPeerSession *session, long timeout_ms);
static void link_copy_error(RpLink *link, char **error);

/* Send one request to the node at dsn, which must be expected_peer. */
bool
rp_peer_call(const char *dsn, const RpIdentity *me, const P2pId *group, const P2pId *expected_peer,
			 const void *request, size_t length, StringInfo reply, char **error)
{
	RpPeerSession *session = rp_peer_open(dsn, me, group, expected_peer, "replp2p", error);
	bool answered;

	if (session == NULL)
		return false;
	answered = rp_peer_session_call(session, request, length, (int64) rp_connect_timeout_s * 1000,
									reply, error);
	rp_peer_close(session);
	return answered;
}

/* Connect and do the handshake. */
RpPeerSession *
rp_peer_open(const char *dsn, const RpIdentity *me, const P2pId *group, const P2pId *expected_peer,
			 const char *application_name, char **error)
{
	RpLinkTarget target = {.me = me,
						   .group = *group,
						   .peer = *expected_peer,
						   .dsn = dsn,
						   .application_name = application_name};
	RpPeerSession *session;

	rp_crypto_required();
	session = palloc0(sizeof(RpPeerSession));
	session->link = rp_link_make(&target);
	session->links = rp_linkset_make();
	if (wait_for_event(session) == RP_LINK_OPENED)
		return session;
	link_copy_error(session->link, error);
	rp_peer_close(session);
	return NULL;
}

RpPeerSession *
rp_member_session_open(RpNode *node, int slot, const RpIdentity *me, const char *application_name,
					   char **error)
{
	char dsn[P2P_DSN_SIZE];
	P2pId id;

	Assert(slot > RP_SELF && slot < RP_MAX_MEMBERS);
	LWLockAcquire(&node->lock, LW_SHARED);
	strlcpy(dsn, node->members[slot].dsn, sizeof(dsn));
	id = node->members[slot].origin.id;
	LWLockRelease(&node->lock);
	return rp_peer_open(dsn, me, &me->group, &id, application_name, error);
}

/* Send one request and append its reply to *reply. */
bool
rp_peer_session_call(RpPeerSession *session, const void *request, size_t length, int64 timeout_ms,
					 StringInfo reply, char **error)
{
	RpLink *link = session->link;

	if (link->state != RP_LINK_READY)
	{
		link_copy_error(link, error);
		return false;
	}
	rp_link_send(link, request, length, timeout_ms);
	if (wait_for_event(session) != RP_LINK_REPLIED)
	{
		link_copy_error(link, error);
		return false;
	}
	appendBinaryStringInfo(reply, link->reply.data, link->reply.len);
	return true;
}

/* Send one request that can have several replies. */
void
rp_peer_session_ask(RpPeerSession *session, const void *request, size_t length, int64 timeout_ms)
{
	if (session->link->state == RP_LINK_READY)
		rp_link_stream(session->link, request, length, timeout_ms);
}

void
rp_peer_session_watch(RpPeerSession *session, bool (*is_lost)(void *arg), void *arg)
{
	session->is_lost = is_lost;
	session->arg = arg;
}

bool
rp_peer_session_is_open(RpPeerSession *session)
{
	struct pollfd socket = {.fd = rp_link_socket(session->link), .events = POLLIN};

	/*
	 * a backend that exits sends messages before it closes the connection, and one step may read
	 * only these
	 */
	for (int i = 0;
		 i < MAX_IDLE_READS && session->link->state == RP_LINK_READY && poll(&socket, 1, 0) > 0;
		 i++)
		(void) rp_link_step(session->link, true);
	return session->link->state == RP_LINK_READY;
}

bool
rp_peer_session_was_cut(const RpPeerSession *session)
{
	return !rp_link_is_open(session->link) && session->link->was_cut;
}

/* Let the running request fail after timeout_ms without progress from now on. */
static void
timeout_set(RpPeerSession *session, int64 timeout_ms)
{
	RpLink *link = session->link;

	/* 0: the request could not be sent */
	if (link->state != RP_LINK_BUSY || link->deadline_us == 0)
		return;
	link->timeout_us = timeout_ms * 1000;
	link->deadline_us = rp_monotonic_us() + link->timeout_us;
}

/* Wait for the next reply to the request that rp_peer_session_ask() has sent. */
static RpPeerReply
reply_next(RpPeerSession *session, const void **bytes, size_t *length, char **error)
{
	RpLink *link = session->link;

	if (!rp_link_is_open(link))
	{
		link_copy_error(link, error);
		return RP_PEER_FAILED;
	}
	switch (wait_for_event(session))
	{
		case RP_LINK_REPLIED:
			*bytes = link->reply.data;
			*length = (size_t) link->reply.len;
			return RP_PEER_REPLY;
		case RP_LINK_NOTHING:
			return RP_PEER_DONE;
		case RP_LINK_OPENED:
		case RP_LINK_FAILED:
			break;
	}
	link_copy_error(link, error);
	return RP_PEER_FAILED;
}

bool
rp_peer_session_reply(RpPeerSession *session, int64 timeout_ms, StringInfo reply, char **error)
{
	const void *bytes;
	size_t length;

	*error = NULL;
	timeout_set(session, timeout_ms);
	if (reply_next(session, &bytes, &length, error) != RP_PEER_REPLY)
		return false;
	appendBinaryStringInfo(reply, bytes, (int) length);
	return reply_next(session, &bytes, &length, error) == RP_PEER_DONE;
}

/* Read the start of a part of an answer. If it is an ERROR message, copy its text. */
static bool
part_open(P2pReader *r, bool *complete, char **error)
{
	char text[P2P_TEXT_SIZE];
	P2pErrorCode code;

	*error = NULL;
	switch (p2p_get_u8(r))
	{
		case P2P_MSG_COPY_REPLY:
			return !*complete && p2p_get_copy_reply(r, complete) == P2P_OK;
		case P2P_MSG_ERROR:
			if (p2p_get_error(r, &code, text) == P2P_OK)
			{
				*error = pstrdup(text);
				if (!pg_verify_mbstr(GetDatabaseEncoding(), text, (int) strlen(text), true))
					rp_text_clean(*error, strlen(text) + 1, text);
			}
			return false;
		default:
			return false;
	}
}

RpPeerReply
rp_peer_answer_next(RpPeerSession *session, bool *complete, const char **bytes, size_t *length,
					char **error)
{
	const void *reply;
	size_t reply_length;
	P2pReader r;
	RpPeerReply got = reply_next(session, &reply, &reply_length, error);

	if (got == RP_PEER_REPLY)
	{
		p2p_reader_init(&r, reply, reply_length);
		if (!part_open(&r, complete, error))
			return RP_PEER_FAILED;
		*length = p2p_reader_left(&r);
		*bytes = (const char *) p2p_get_bytes(&r, *length);
	}
	else if (got == RP_PEER_DONE && !*complete)
	{
		*error = pstrdup("The answer is incomplete.");
		return RP_PEER_FAILED;
	}
	return got;
}

char *
rp_peer_answer_value(P2pReader *r)
{
	P2pBytes value = p2p_get_value(r);
	const char *text = (const char *) value.bytes;

	if (text != NULL && !pg_verify_mbstr(GetDatabaseEncoding(), text, (int) value.length, true))
		p2p_reader_fail(r);
	return r->bad || text == NULL ? NULL : pnstrdup(text, value.length);
}

/* Close the session and its connection. */
void
rp_peer_close(RpPeerSession *session)
{
	rp_link_free(session->link);
	rp_linkset_free(session->links);
	pfree(session);
}

/* Wait for the next event of the link. RP_LINK_NOTHING: all replies to a request have come. */
static RpLinkEvent
wait_for_event(RpPeerSession *session)
{
	RpLink *link = session->link;
	RpLinkEvent event = rp_link_step(link, false);

	while (event == RP_LINK_NOTHING && link->state != RP_LINK_READY)
	{
		long timeout_ms = rp_link_timeout(link, rp_monotonic_us());
		bool ready;

		if (session->is_lost != NULL)
			timeout_ms = timeout_ms < 0 ? WATCH_MS : Min(timeout_ms, WATCH_MS);
		ready = link_wait(session, timeout_ms);
		if (session->is_lost != NULL && !ready && session->is_lost(session->arg))
		{
			rp_link_fail(link, "the node does not answer");
			return RP_LINK_FAILED;
		}
		event = rp_link_step(link, ready);
	}
	return event;
}

/*
 * Wait until the link can continue, at most timeout_ms (-1 = forever). Returns whether it can.
 * Processes interrupts.
 */
static bool
link_wait(RpPeerSession *session, long timeout_ms)
{
	int number;

	rp_linkset_begin(session->links);
	number = rp_linkset_add(session->links, session->link);
	rp_linkset_wait(session->links, timeout_ms);
	CHECK_FOR_INTERRUPTS();
	return rp_linkset_ready(session->links, number);
}

/* Copy the link's error into the caller's memory. */
static void
link_copy_error(RpLink *link, char **error)
{
	*error = pstrdup(link->error[0] != '\0' ? link->error : "the connection is closed");
}

void
rp_peer_call_set(const RpNode *node, int slot, RpPeerCall *call)
{
	Assert(LWLockHeldByMe(unconstify(LWLock *, &node->lock)));
	*call = (RpPeerCall) {.id = node->members[slot].origin.id};
	strlcpy(call->dsn, node->members[slot].dsn, sizeof(call->dsn));
}

/* A call for which calls_await() waits. */
typedef struct Awaited
{
	RpPeerCall *call;
	int number;    /* in the set of links; -1 before the first wait */
	bool complete; /* the last part of its answer has arrived */
} Awaited;

/* Add the reply of a link to the answer of its call, or set the error. */
static void
part_take(Awaited *awaited, size_t max_length)
{
	RpPeerCall *call = awaited->call;
	const StringInfoData *reply = &call->session->link->reply;
	P2pReader r;

	p2p_reader_init(&r, reply->data, (size_t) reply->len);
	if (!part_open(&r, &awaited->complete, &call->error))
		call->error = call->error != NULL ? call->error : pstrdup("It has sent an invalid reply.");
	else if ((size_t) call->answer.len + p2p_reader_left(&r) > max_length)
		call->error = pstrdup("Its answer is too long.");
	else
		appendBinaryStringInfo(&call->answer, reply->data + r.pos, (int) p2p_reader_left(&r));
}

/* Advance a call as far as possible without waiting. Return whether it has ended. */
static bool
call_step(Awaited *awaited, bool socket_ready, size_t max_length)
{
	RpPeerCall *call = awaited->call;
	RpLink *link = call->session->link;
	RpLinkEvent event = rp_link_step(link, socket_ready);

	while (event == RP_LINK_REPLIED)
	{
		part_take(awaited, max_length);
		if (call->error != NULL)
			return true;
		event = rp_link_step(link, false);
	}
	if (event == RP_LINK_FAILED)
		link_copy_error(link, &call->error);
	else if (event == RP_LINK_NOTHING && link->state == RP_LINK_READY && !awaited->complete)
		call->error = pstrdup("The answer is incomplete.");
	return call->error != NULL || link->state == RP_LINK_READY;
}

/* Wait until the link of each call is ready for a request. Close the sessions that fail. */
static void
calls_await(const List *calls, size_t max_length)
{
	RpLinkSet *links = rp_linkset_make();
	Awaited *awaited = palloc_array(Awaited, list_length(calls));
	int64 begun_us = rp_monotonic_us();
	int n = list_length(calls);

	for (int i = 0; i < n; i++)
		awaited[i] = (Awaited) {list_nth(calls, i), -1, false};
	for (;;)
	{
		long timeout_ms = INT_MAX;

		for (int i = n - 1; i >= 0; i--)
		{
			bool ready = awaited[i].number >= 0 && rp_linkset_ready(links, awaited[i].number);

			if (!call_step(&awaited[i], ready, max_length))
				continue;
			awaited[i].call->waited_us = rp_monotonic_us() - begun_us;
			awaited[i] = awaited[--n];
		}
		if (n == 0)
			break;
		rp_linkset_begin(links);
		for (int i = 0; i < n; i++)
		{
			RpLink *link = awaited[i].call->session->link;
			long left_ms = rp_link_timeout(link, rp_monotonic_us());

			awaited[i].number = rp_linkset_add(links, link);
			timeout_ms = left_ms < 0 ? timeout_ms : Min(timeout_ms, left_ms);
		}
		rp_linkset_wait(links, timeout_ms);
		CHECK_FOR_INTERRUPTS();
	}
	rp_linkset_free(links);
	pfree(awaited);
	for (int i = 0; i < list_length(calls); i++)
	{
		RpPeerCall *call = list_nth(calls, i);

		if (call->error != NULL)
			rp_peers_close(list_make1(call));
	}
}

void
rp_peers_open(const List *calls, const RpIdentity *me, const char *application_name)
{
	List *opening = NIL;
	const ListCell *cell;

	rp_crypto_required();
	foreach(cell, calls)
	{
		RpPeerCall *call = lfirst(cell);
		RpLinkTarget target = {me, me->group, call->id, call->dsn, application_name};

		if (call->session != NULL)
			continue;
		call->error = NULL;
		call->session = palloc0_object(RpPeerSession);
		call->session->link = rp_link_make(&target);
		call->session->links = rp_linkset_make();
		opening = lappend(opening, call);
	}
	if (opening != NIL)
		calls_await(opening, 0);
	list_free(opening);
}

void
rp_peers_collect(const List *calls, int64 timeout_ms, size_t max_length)
{
	List *asked = NIL;
	const ListCell *cell;

	foreach(cell, calls)
	{
		RpPeerCall *call = lfirst(cell);

		if (call->session == NULL)
			continue;
		Assert(call->session->link->state == RP_LINK_BUSY);
		call->error = NULL;
		initStringInfo(&call->answer);
		timeout_set(call->session, timeout_ms);
		asked = lappend(asked, call);
	}
	calls_await(asked, max_length);
	list_free(asked);
}

void
rp_peers_close(const List *calls)
{
	const ListCell *cell;

	foreach(cell, calls)
	{
		RpPeerCall *call = lfirst(cell);

		if (call->session != NULL)
			rp_peer_close(call->session);
		call->session = NULL;
	}
}
