/*
 * connection.c
 *	  The connections of a session to holders, and its snapshots and cursors on them.
 *
 * A session has one connection to each holder that it has asked, and one request at a time. Between
 * requests, the holder keeps snapshots and cursors open for the session. The session refers to each
 * of them by a handle (RpHandle), which has a number. Each request lists the numbers that are still
 * needed, and the holder frees everything else. For example, a client scans the placed table
 * orders, which needs two answers:
 *
 *	  the session				  request	lists	open on the holder afterwards
 *	  takes handles 1 and 2		  QUERY		1, 2	snapshot 1, cursor 2
 *	  fetches the last rows		  MORE		1, 2	snapshot 1; the cursor has ended
 *	  drops handle 1			  RELEASE	none	nothing
 *
 * So an abort only has to drop its handles locally and to send RELEASE. It never waits for an
 * answer. An interrupted request closes its connection, which ends the holder's work.
 */
#include "postgres.h"

#include "access/xact.h"
#include "libpq/pqformat.h"
#include "miscadmin.h"
#include "utils/memutils.h"

#include "link/peer_call.h"
#include "membership/clones.h"
#include "membership/detector.h"
#include "node/progress/contacts.h"
#include "placement/connection.h"
#include "rights/actor.h"
#include "support/monotonic.h"
#include "values/codec.h"

/* In effect no timeout: a query can take any time. wait_is_futile() notices a lost holder. */
#define REPLY_TIMEOUT_MS (INT64CONST(1000) * 1000 * 1000)
/* After an attempt to connect that has failed, do not try for at least this time. */
#define RETRY_US 1000000
/* Room for a request, apart from its vector and its blocks. */
#define REQUEST_OVERHEAD 256

typedef struct Connection
{
	MemoryContext memory;   /* NULL: never connected */
	RpPeerSession *session; /* NULL: closed */
	P2pOrigin holder;       /* at the other end; its slot can pass to another member */
	dlist_head handles;     /* RpHandle: the snapshots and cursors that the session still needs */
	bool must_release;      /* the holder may have a snapshot or cursor open */
	bool awaits_release_answer; /* the answer to a RELEASE is still to be read */
	int64 retry_us;             /* monotonic: do not connect before this time */
} Connection;

static Connection connections[RP_MAX_MEMBERS]; /* by slot */
static int nconnections = 0;                   /* one more than the highest slot ever used */

/* Return whether the gossip worker has a connection to a member. Then the member is running. */
static bool
is_linked(RpNode *node, int slot)
{
	return ((volatile RpContact *) &node->contacts->members[slot])->connected;
}

P2pService
rp_holder_service(RpNode *node, int slot)
{
	const RpMember *member = &node->members[slot];
	const RpContact *contact = &node->contacts->members[slot];
	P2pService service;
	int64 heard_us;

	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	service = contact->service;
	heard_us = contact->heard_us;
	LWLockRelease(&node->contacts->lock);
	if (heard_us == 0) /* this server was just started, or the member is joining */
		return member->newcomer ? P2P_SERVICE_BEHIND : P2P_SERVICE_FULL;
	/* the member has missed two heartbeats, and another incarnation is heard: it was restored */
	if (rp_monotonic_us() - heard_us > RP_CLONE_ENDED_US / 2 &&
		rp_clone_is_heard(node, slot, heard_us))
		return P2P_SERVICE_NONE;
	return service;
}

bool
rp_holder_is_lost(RpNode *node, int slot)
{
	return slot <= RP_SELF || node->members[slot].status != RP_MEMBER_ADMITTED ||
		   rp_peer_is_blocked(node->members[slot].name) || rp_detector_has_died(node, slot) ||
		   rp_holder_service(node, slot) == P2P_SERVICE_NONE;
}

bool
rp_holder_is_reachable(RpNode *node, int slot)
{
	/* a link of the gossip worker ends the pause after a failed attempt to connect */
	return !rp_holder_is_lost(node, slot) && node->members[slot].linkage != RP_LINKAGE_NONE &&
		   (connections[slot].retry_us <= rp_monotonic_us() || is_linked(node, slot));
}

bool
rp_holder_may_serve(RpNode *node, int slot, const RpPlacement *placement, bool listed)
{
	const RpMember *member = &node->members[slot];

	return (rp_replica_state(placement, member->name) == P2P_PLACE_HOLDS) == listed &&
		   member->role != RP_ROLE_RELAY && (listed || !member->is_spoke) &&
		   rp_holder_is_reachable(node, slot);
}

void
rp_handle_take(RpHandle *handle, int slot)
{
	static uint32 last = 0;

	Assert(slot > RP_SELF && slot < RP_MAX_MEMBERS);
	Assert(handle->number == 0);
	last = last % PG_UINT32_MAX + 1; /* wraps around to 1, since 0 means unused */
	handle->number = last;
	handle->slot = slot;
	dlist_push_tail(&connections[slot].handles, &handle->link);
}

void
rp_handle_drop(RpHandle *handle)
{
	if (handle->number != 0)
		dlist_delete(&handle->link);
	handle->number = 0;
}

/* Close a connection by freeing its memory. The holder then frees its snapshots and cursors. */
static void
connection_close(Connection *connection)
{
	while (!dlist_is_empty(&connection->handles))
		rp_handle_drop(dlist_head_element(RpHandle, link, &connection->handles));
	connection->session = NULL;
	connection->must_release = connection->awaits_release_answer = false;
	if (connection->memory != NULL)
		MemoryContextReset(connection->memory);
}

/* Callback while a connection waits for an answer: return whether to give up. */
static bool
wait_is_futile(void *connection)
{
	return ProcDiePending ||
		   rp_holder_is_lost(rp_node_current(), (int) ((Connection *) connection - connections));
}

/* Connect to a member. If that fails, *error says why. */
static bool
connection_open(RpNode *node, int slot, char **error)
{
	Connection *connection = &connections[slot];
	int64 began_us = rp_monotonic_us();
	MemoryContext old;
	RpIdentity *me;

	if (connection->memory == NULL)
		connection->memory =
			AllocSetContextCreate(TopMemoryContext, "replp2p holder", ALLOCSET_SMALL_SIZES);
	MemoryContextReset(connection->memory);
	nconnections = Max(nconnections, slot + 1);
	old = MemoryContextSwitchTo(connection->memory);
	me = rp_secret_alloc(sizeof(RpIdentity));
	rp_identity_read(MyDatabaseId, me);
	connection->holder = node->members[slot].origin;
	connection->session = rp_member_session_open(node, slot, me, "replp2p fetch", error);
	MemoryContextSwitchTo(old);
	if (connection->session != NULL)
	{
		rp_peer_session_watch(connection->session, wait_is_futile, connection);
		return true;
	}
	*error = pstrdup(*error);
	/* pause longer after a slow failure, so that the failure detector has time to notice it */
	connection->retry_us = rp_monotonic_us() + RETRY_US + 2 * (rp_monotonic_us() - began_us);
	return false;
}

static void
request_send(Connection *connection, const P2pFetch *fetch, uint8 *message, size_t size)
{
	P2pWriter w;

	p2p_writer_init(&w, message, size);
	p2p_put_fetch(&w, fetch);
	Assert(!w.overflow);
	rp_peer_session_ask(connection->session, message, w.length, REPLY_TIMEOUT_MS);
}

/* Read an answer, and append it to *answer, unless that is NULL. */
static bool
answer_read(Connection *connection, StringInfo answer, char **error)
{
	const char *bytes;
	size_t length;
	bool complete = false;
	RpPeerReply got;

	while ((got = rp_peer_answer_next(connection->session, &complete, &bytes, &length, error)) ==
		   RP_PEER_REPLY)
	{
		if (answer != NULL)
			appendBinaryStringInfo(answer, bytes, (int) length);
	}
	return got == RP_PEER_DONE;
}

/* Do what rp_holder_call() says, but do not close the connection after a failure. */
static bool
call(RpNode *node, int slot, P2pFetch *fetch, StringInfo answer, char **error)
{
	Connection *connection = &connections[slot];
	StringInfoData kept;
	dlist_iter iter;
	size_t size;

	/* rp_handles_release() has not waited for its answer, which precedes that of this request */
	if (connection->awaits_release_answer && !answer_read(connection, NULL, error))
		connection->session = NULL;
	connection->awaits_release_answer = false;
	/* the holder can have closed an idle connection, or another member can have its slot by now */
	if (connection->session != NULL &&
		(!rp_peer_session_is_open(connection->session) ||
		 !p2p_origin_equal(&connection->holder, &node->members[slot].origin)))
		connection->session = NULL;
	/* a new connection would lack the snapshots and cursors of the old one */
	if (connection->session == NULL && connection->must_release)
	{
		*error = "The connection was closed.";
		return false;
	}
	if (connection->session == NULL && !connection_open(node, slot, error))
		return false;

	initStringInfo(&kept);
	dlist_foreach(iter, &connection->handles)
	{
		P2pWriter w;

		enlargeStringInfo(&kept, sizeof(uint32));
		p2p_writer_init(&w, kept.data + kept.len, sizeof(uint32));
		p2p_put_u32(&w, dlist_container(RpHandle, link, iter.cur)->number);
		kept.len += sizeof(uint32);
	}
	connection->must_release = kept.len > 0;
	fetch->kept = rp_bytes_of(&kept);
	size = REQUEST_OVERHEAD + P2P_VECTOR_MAX_SIZE + fetch->kept.length + fetch->columns.length +
		   fetch->query.length + fetch->collations.length + fetch->values.length;
	request_send(connection, fetch, palloc(size), size);
	return answer_read(connection, answer, error);
}

bool
rp_holder_call(RpNode *node, int slot, P2pFetch *fetch, StringInfo answer, char **error)
{
	volatile bool answered = false;

	Assert(slot > RP_SELF && slot < RP_MAX_MEMBERS);
	Assert(IsTransactionState()); /* an abort must not wait for the network */
	/* two tables could read each other until the servers have no connection left */
	if (rp_session_is_of_peer())
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg(
					"code that is called for another node cannot read a table of a further node"),
				errhint("Place both tables on the same nodes."));
	PG_TRY();
	{
		answered = call(node, slot, fetch, answer, error);
	}
	PG_CATCH();
	{
		/* the rest of this answer must not be taken for the answer to the next request */
		connection_close(&connections[slot]);
		PG_RE_THROW();
	}
	PG_END_TRY();
	if (!answered)
		connection_close(&connections[slot]);
	return answered;
}

void
rp_handles_release(bool ends_transaction)
{
	static const P2pFetch release = {P2P_FETCH_RELEASE};
	uint8 message[REQUEST_OVERHEAD];

	for (Connection *connection = connections; connection < connections + nconnections;
		 connection++)
	{
		while (ends_transaction && !dlist_is_empty(&connection->handles))
			rp_handle_drop(dlist_head_element(RpHandle, link, &connection->handles));
		/* RELEASE lists no handle, so it must wait until the session needs none */
		if (!connection->must_release || !dlist_is_empty(&connection->handles))
			continue;
		connection->must_release = false;
		connection->awaits_release_answer = true;
		request_send(connection, &release, message, sizeof(message));
	}
}

void
rp_handle_ended(RpHandle *handle)
{
	bool was_kept = handle->number != 0;

	rp_handle_drop(handle);
	/*
	 * The holder has freed this handle, and all that the last request did not list. So without
	 * another handle, nothing is left for a RELEASE.
	 */
	if (was_kept && dlist_is_empty(&connections[handle->slot].handles))
		connections[handle->slot].must_release = false;
}
