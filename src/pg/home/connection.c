/*
 * connection.c
 *	  The connections of a session to the homes of tables.
 *
 * The session keeps one connection to each node to which it has sent a statement. Nothing here waits for the network while a
 * transaction aborts.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "home/connection.h"
#include "link/peer_call.h"
#include "membership/copies.h"
#include "membership/detector.h"
#include "support/monotonic.h"
#include "support/pause.h"
#include "support/settings.h"

/* A statement can take any time while the home is alive. */
#define PATIENCE_MS (INT64CONST(1000) * 1000 * 1000)
/* After an attempt to connect that has failed, do not try for at least this time. */
#define RETRY_US 1000000

typedef struct Connection
{
	MemoryContext context;		/* NULL: there has been none */
	RpPeerSession *session;		/* NULL: closed */
	bool		ending;			/* ROLLBACK was sent, and its answer is still to be read */
	int64		retry_us;		/* monotonic: not before this time */
} Connection;

static Connection connections[RP_MAX_MEMBERS];	/* by slot */

static bool connection_open(RpNode *node, int slot, char **error);

/* Callback of a connection that waits: should it give up? */
static bool
home_is_lost(void *slot)
{
	return ProcDiePending || rp_detector_has_died(rp_node_current(), *(int *) slot);
}

/* Return whether the gossip worker has a connection to the node, so that it is running. */
static bool
is_linked(RpNode *node, int slot)
{
	bool		connected;

	SpinLockAcquire(&node->vector_lock);
	connected = node->members[slot].connected;
	SpinLockRelease(&node->vector_lock);
	return connected;
}

P2pService
rp_remote_service(RpNode *node, int slot)
{
	const RpMember *member = &node->members[slot];
	P2pService	service;
	int64		heard_us;

	SpinLockAcquire(&node->vector_lock);
	service = member->service;
	heard_us = member->heard_us;
	SpinLockRelease(&node->vector_lock);
	if (heard_us == 0)			/* this server was just started, or the member is joining */
		return slot == RP_SELF || member->newcomer ? P2P_SERVICE_BEHIND : P2P_SERVICE_FULL;
	/* it has missed two heartbeats, and another incarnation speaks in its place: it was restored from a backup */
	if (slot != RP_SELF && rp_monotonic_us() - heard_us > RP_COPY_ENDED_US / 2 && rp_copy_is_heard(node, slot, heard_us))
		return P2P_SERVICE_NONE;
	return service;
}

bool
rp_remote_is_linked(RpNode *node, const char *name)
{
	int			slot = rp_member_by_name(node, name);

	return slot > RP_SELF && is_linked(node, slot) && rp_remote_is_reachable(node, name);
}

bool
rp_remote_is_reachable(RpNode *node, const char *name)
{
	int			slot = rp_member_by_name(node, name);

	return slot > RP_SELF && node->members[slot].status == RP_MEMBER_ADMITTED && !rp_peer_is_cut(name) &&
		!rp_detector_has_died(node, slot) && rp_remote_service(node, slot) != P2P_SERVICE_NONE &&
		(connections[slot].retry_us <= rp_monotonic_us() || is_linked(node, slot));
}

/* Return whether there is a connection, which this opens if necessary. ERROR if the node is running, but refuses it. */
static bool
connection_try(RpNode *node, int slot, const char *name)
{
	char	   *error = NULL;

	if (connection_open(node, slot, &error))
		return true;
	for (int64 end_us = rp_monotonic_us() + RP_NOTICE_US; is_linked(node, slot) && rp_monotonic_us() < end_us;)
		rp_pause(RP_NOTICE_LOOK_MS);
	if (!is_linked(node, slot))
		return false;
	ereport(ERROR,
			(errcode(ERRCODE_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION),
			 errmsg("could not connect to node \"%s\", the home of a table", name),
			 errdetail("The node is running. %s", error != NULL ? error : ""),
			 errhint("Its max_connections may be too small: each client that writes to the table has a connection there.")));
}

bool
rp_remote_opens(RpNode *node, const char *name)
{
	return rp_remote_is_reachable(node, name) && connection_try(node, rp_member_by_name(node, name), name);
}

/* Read and forget the answer to a ROLLBACK. */
static void
answer_drain(Connection *connection)
{
	const char *bytes;
	size_t		length;
	char	   *error;
	bool		complete = false;

	rp_peer_session_watch(connection->session, NULL, NULL);
	while (rp_peer_answer_next(connection->session, &complete, &bytes, &length, &error) == RP_PEER_REPLY)
		;
	connection->ending = false;
}

/* Return whether there is a connection, which this opens if necessary. If not, *error says why. */
static bool
connection_open(RpNode *node, int slot, char **error)
{
	Connection *connection = &connections[slot];
	MemoryContext old;
	RpIdentity *me;
	char		dsn[P2P_DSN_SIZE];
	P2pId		id;
	int64		began_us = rp_monotonic_us();

	if (connection->session != NULL && connection->ending)
		answer_drain(connection);
	if (connection->session != NULL && rp_peer_session_is_open(connection->session))
		return true;
	rp_connection_close(slot);
	if (began_us < connection->retry_us && !is_linked(node, slot))
		return false;
	if (connection->context == NULL)
		connection->context = AllocSetContextCreate(TopMemoryContext, "replp2p home", ALLOCSET_SMALL_SIZES);
	LWLockAcquire(&node->lock, LW_SHARED);
	strlcpy(dsn, node->members[slot].dsn, sizeof(dsn));
	id = node->members[slot].origin.id;
	LWLockRelease(&node->lock);

	old = MemoryContextSwitchTo(connection->context);
	me = rp_secret_alloc(sizeof(RpIdentity));
	rp_identity_read(MyDatabaseId, me);
	connection->session = rp_peer_open(dsn, me, &me->group, &id, "replp2p home", error);
	MemoryContextSwitchTo(old);
	if (connection->session == NULL)	/* if that took long, the other members soon know that the node is dead */
		connection->retry_us = rp_monotonic_us() + RETRY_US + 2 * (rp_monotonic_us() - began_us);
	return connection->session != NULL;
}

void
rp_connection_close(int slot)
{
	Connection *connection = &connections[slot];

	connection->session = NULL;
	connection->ending = false;
	if (connection->context != NULL)
		MemoryContextReset(connection->context);
}

bool
rp_connection_call(int slot, const P2pStatement *statement, StringInfo answer, char **error)
{
	Connection *connection = &connections[slot];
	size_t		size = P2P_VECTOR_MAX_SIZE + 256 + statement->settings.length + statement->user_settings.length +
		statement->text.length + statement->types.length + statement->parameters.length;
	uint8	   *message = MemoryContextAllocHuge(CurrentMemoryContext, size);
	P2pWriter	w;
	const char *bytes;
	size_t		length;
	bool		complete = false;
	RpPeerReply got;

	p2p_writer_init(&w, message, size);
	p2p_put_statement(&w, statement);
	Assert(!w.overflow);
	rp_peer_session_watch(connection->session, home_is_lost, &slot);
	rp_peer_session_ask(connection->session, message, w.length, PATIENCE_MS);
	pfree(message);
	while ((got = rp_peer_answer_next(connection->session, &complete, &bytes, &length, error)) == RP_PEER_REPLY)
		appendBinaryStringInfo(answer, bytes, (int) length);
	if (got == RP_PEER_DONE && answer->len > 0)
		return true;
	rp_connection_close(slot);
	return false;
}

bool
rp_connection_call_alone(int slot, const P2pStatement *statement, StringInfo answer, char **error)
{
	volatile bool answered = false;

	PG_TRY();
	{
		answered = rp_connection_call(slot, statement, answer, error);
	}
	PG_CATCH();
	{
		rp_connection_close(slot);
		PG_RE_THROW();
	}
	PG_END_TRY();
	return answered;
}

void
rp_connection_roll_back(int slot)
{
	Connection *connection = &connections[slot];
	P2pStatement *statement;
	uint8		message[256];
	P2pWriter	w;

	if (connection->session == NULL)
		return;
	statement = palloc0(sizeof(P2pStatement));
	statement->step = P2P_STEP_ROLLBACK;
	p2p_writer_init(&w, message, sizeof(message));
	p2p_put_statement(&w, statement);
	rp_peer_session_ask(connection->session, message, w.length, (int64) rp_connect_timeout_s * 1000);
	connection->ending = true;
}
