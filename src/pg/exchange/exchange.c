/*
 * exchange.c
 *	  CALL replp2p.exchange(INOUT message bytea): the server side of a session with a peer, over an
 *	  ordinary client connection.
 *
 * One CALL takes one message and returns one reply. Two kinds of requests can have several replies:
 * PULL, which gets one whenever there are new batches, and COPY. Each reply is a row of the result,
 * and the procedure returns the last one. So a peer gets frequent changes one by one, without a
 * request and a statement for each of them.
 *
 * The session (P2pSession) belongs to this backend and ends with it:
 *
 *	  none --HELLO--> greeted --first FRAME, which proves the key--> open --FRAME*-->
 *	    ^                |                                             |
 *	    +--- malformed, forged, replayed or oversized message ---------+
 *
 * Which peer may send what. The backend checks this for every message, because membership changes:
 *
 *	  member		GOSSIP, PULL, PUSH, JOIN_CHECK, JOIN (again), COPY (only while it joins:
 *					transfer/serve.c), COMPARE, FETCH, VOTE, TUNNEL, LOCKS, FEEDS
 *	  left			GOSSIP, to learn when all members have its changes; LOCKS, which is ignored;
 *					JOIN_CHECK, JOIN
 *	  stranger		JOIN_CHECK, JOIN
 *	  evicted		nothing: it is told that it is evicted
 *	  anybody		REJOIN, which checks the key itself (join/admission/successor.c)
 *
 * A valid message that the peer may not send gets a sealed ERROR as its reply. An invalid message
 * ends the session, is counted, and gets an 'E' message in plain text. It raises no SQL error,
 * because a stranger could fill the server's log with those (refusals.c).
 *
 * A PULL can wait for a long time, and so can a large reply to a slow client. If the backend held a
 * snapshot meanwhile, VACUUM could not remove dead rows. So the procedure first commits the
 * transaction in which it was called, and SPI_commit starts one without a snapshot
 * (rp_exchange_snapshot_release). The server allows this only outside a transaction block, in a
 * procedure without SECURITY DEFINER and without a SET clause. Small replies that are sent
 * immediately do not need it. Only COPY and FETCH run in a transaction block, to keep their
 * snapshots.
 *
 * No timeout ends a long poll or the connection of an idle peer, unless it has vanished
 * (watchdog.c). The backend does not log the sealed bytes that members send. A shutdown ends the
 * session only when the node has handed over its last commits (node/lifecycle/shutdown.c).
 */
#include "postgres.h"

#include "access/detoast.h"
#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/pg_type_d.h"
#include "fmgr.h"
#include "funcapi.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "postmaster/interrupt.h"
#include "storage/proc.h"
#include "tcop/pquery.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/plancache.h"

#include "compare/digests.h"
#include "compare/environment.h"
#include "compare/schema_objects.h"
#include "compare/serve.h"
#include "exchange/refusals.h"
#include "exchange/watchdog.h"
#include "gossip/feed_reports.h"
#include "gossip/push.h"
#include "gossip/serve.h"
#include "join/admission/admission.h"
#include "join/admission/successor.h"
#include "leader/serve.h"
#include "leader/sessions.h"
#include "leader/statement.h"
#include "link/libpq_server.h"
#include "link/session.h"
#include "locks/messages.h"
#include "membership/membership.h"
#include "node/identity.h"
#include "node/lifecycle/shutdown.h"
#include "node/lifecycle/standby.h"
#include "node/progress/leadership.h"
#include "node/progress/released.h"
#include "node/status/faults.h"
#include "node/status/protocol.h"
#include "node/subjects/stats.h"
#include "node/workers/worker.h"
#include "placement/serve.h"
#include "schema/roles/ask_members.h"
#include "spokes/hub_end.h"
#include "support/monotonic.h"
#include "support/random.h"
#include "support/settings.h"
#include "transfer/serve.h"

#include "p2p_session.h"
#include "rights/actor.h"
#include "server/callbacks.h"
#include "server/compat_values.h"

/* Apart from PUSH, the largest request is a GOSSIP with the states of all members. */
#define MAX_REQUEST ((size_t) 4 * 1024 * 1024)

/* A PULL begins a new transaction after a reply if its present one is this old. */
#define RENEW_US 1000000

/*
 * A reply of up to this size fits into the server's send buffer. So the backend does not wait for
 * the client while it still has the snapshot of the CALL.
 */
#define SMALL_REPLY 4096

/* What the peer is in the group, as far as this node knows. */
typedef enum PeerKind
{
	PEER_STRANGER = 0,
	PEER_MEMBER,
	PEER_LEFT,
	PEER_EVICTED
} PeerKind;

typedef struct Peer
{
	PeerKind kind;
	P2pOrigin origin;
	int slot; /* unless it is a stranger, or released */
	char name[NAMEDATALEN];
} Peer;

static RpIdentity identity;     /* as read at HELLO */
static bool has_pushed = false; /* this session; its first PUSH has no batches */
static RpTunnelOffer tunnel;    /* that this session has agreed on */

PG_FUNCTION_INFO_V1(rp_exchange);

static void require_own_statement(FunctionCallInfo fcinfo);
static void commit_locally(void);
static TupleDesc reply_descriptor(void);
static void leave_if_stopped(RpNode *node);
static bytea *handle(const uint8 *bytes, size_t length);
static bytea *take_hello(RpNode *node, const uint8 *bytes, size_t length);
static void refuse_versions(RpNode *node, const P2pVersions *here);
static bytea *take_frame(RpNode *node, const uint8 *bytes, size_t length);
static bytea *take_switch(RpNode *node);
static P2pStatus answer(RpNode *node, const uint8 *plain, size_t length, StringInfo reply);
static bool may_speak(RpNode *node, const Peer *peer, uint8 kind, StringInfo reply);
static void eviction_tell(const Peer *peer, uint8 kind, StringInfo reply);
static P2pStatus answer_gossip(RpNode *node, const Peer *peer, P2pReader *r, StringInfo reply);
static P2pStatus answer_pull(RpNode *node, Peer *peer, P2pReader *r, StringInfo reply);
static P2pStatus answer_push(RpNode *node, const Peer *peer, P2pReader *r, StringInfo reply);
static P2pStatus answer_tunnel(RpNode *node, const Peer *peer, P2pReader *r, StringInfo reply);
static P2pStatus answer_copy(RpNode *node, P2pReader *r, StringInfo reply);
static P2pStatus answer_compare(RpNode *node, P2pReader *r, StringInfo reply);
static P2pStatus answer_fetch(RpNode *node, P2pReader *r, StringInfo reply);
static P2pStatus answer_join(RpNode *node, bool check_only, P2pReader *r, StringInfo reply);
static P2pStatus answer_rejoin(RpNode *node, P2pReader *r, StringInfo reply);
static void find_peer(RpNode *node, Peer *peer);
static void quiet_session(void);
static bytea *refusal(const char *text);
static bytea *refuse_message(RpNode *node, const char *why);
static bytea *refuse_peer(RpNode *node, const char *why);
static void end_session(void);
static void wipe_at_exit(int code, Datum arg);

/* SQL: exchange(INOUT message bytea): answer one message of a peer. */
Datum
rp_exchange(PG_FUNCTION_ARGS)
{
	TupleDesc descriptor;
	const uint8 *bytes = NULL;
	size_t length = 0;
	bool oversized = false;
	Datum values[1];
	bool nulls[1] = {false};

	require_own_statement(fcinfo);
	descriptor = reply_descriptor();
	if (!PG_ARGISNULL(0))
	{
		length = toast_raw_datum_size(PG_GETARG_DATUM(0)) - VARHDRSZ;
		oversized = length > (has_pushed ? P2P_MAX_MESSAGE : MAX_REQUEST);
	}
	if (!PG_ARGISNULL(0) && !oversized)
	{
		bytea *message = PG_GETARG_BYTEA_PP(0);

		bytes = (const uint8 *) VARDATA_ANY(message);
		length = VARSIZE_ANY_EXHDR(message);
	}
	rp_call_holds_snapshot = !rp_copy_is_open() && !rp_fetch_is_open();
	rp_watchdog_start();
	commit_locally();
	rp_shutdown_enter_peer();
	leave_if_stopped(rp_node_find(MyDatabaseId));

	if (oversized)
		values[0] = PointerGetDatum(refuse_message(rp_node_find(MyDatabaseId), "it is too large"));
	else
		values[0] = PointerGetDatum(handle(bytes, length));
	if (VARSIZE(DatumGetPointer(values[0])) > SMALL_REPLY)
		rp_exchange_snapshot_release();
	PG_RETURN_DATUM(HeapTupleGetDatum(heap_form_tuple(descriptor, values, nulls)));
}

/*
 * Return whether the client's statement is the CALL itself, and not code that contains one, which a
 * COMMIT would free.
 */
static bool
is_own_statement(FunctionCallInfo fcinfo)
{
	const PlannedStmt *plan = ActivePortal != NULL && list_length(ActivePortal->stmts) == 1
								  ? linitial(ActivePortal->stmts)
								  : NULL;
	const CallStmt *call =
		plan != NULL && plan->utilityStmt != NULL && IsA(plan->utilityStmt, CallStmt)
			? (const CallStmt *) plan->utilityStmt
			: NULL;

	return call != NULL && call->funcexpr->funcid == fcinfo->flinfo->fn_oid &&
		   list_length(call->funcexpr->args) == 1 &&
		   (IsA(linitial(call->funcexpr->args), Param) ||
			IsA(linitial(call->funcexpr->args), Const));
}

/*
 * ERROR if the snapshot of the CALL cannot be released, unless this is the transaction of a COPY or
 * FETCH request.
 */
static void
require_own_statement(FunctionCallInfo fcinfo)
{
	if ((rp_copy_is_open() || rp_fetch_is_open()) && is_own_statement(fcinfo))
		return;
	if (fcinfo->context != NULL && IsA(fcinfo->context, CallContext) &&
		!castNode(CallContext, fcinfo->context)->atomic)
		return;
	ereport(ERROR, errcode(ERRCODE_ACTIVE_SQL_TRANSACTION),
			errmsg("replp2p.exchange cannot run inside a transaction block or a function"),
			errhint("Only peers call this procedure, each time as a separate statement."));
}

/* Let the commits of this session wait for no synchronous standby: a peer waits for the answer. */
static void
commit_locally(void)
{
	if (synchronous_commit > SYNCHRONOUS_COMMIT_LOCAL_FLUSH)
		SetConfigOption("synchronous_commit", "local", PGC_USERSET, PGC_S_SESSION);
}

/*
 * Return the descriptor of the procedure's result. To create it, the backend reads the catalog. It
 * does so only once, before the CALL releases its snapshot.
 */
static TupleDesc
reply_descriptor(void)
{
	static TupleDesc descriptor = NULL;

	if (descriptor == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);
		TupleDesc fresh = CreateTemplateTupleDesc(1);

		TupleDescInitEntry(fresh, 1, "message", BYTEAOID, -1, 0);
		descriptor = rp_tupdesc_finish(fresh);
		MemoryContextSwitchTo(old);
	}
	return descriptor;
}

/* Exit if a command needs the database without other connections (node/lifecycle/drops.c). */
static void
leave_if_stopped(RpNode *node)
{
	if (node != NULL && rp_workers_are_stopped(node))
		ereport(FATAL, errcode(ERRCODE_ADMIN_SHUTDOWN),
				errmsg("terminating a peer's connection because its database or extension is being "
					   "dropped, renamed or copied"));
}

/* Answer one message, valid or not. The answer is in CurrentMemoryContext. */
static bytea *
handle(const uint8 *bytes, size_t length)
{
	RpNode *node = rp_node_find(MyDatabaseId);
	RpNodeStatus status = node != NULL ? rp_node_status(node) : RP_NODE_NONE;

	if (status == RP_NODE_NONE || status == RP_NODE_GONE)
	{
		end_session();
		return refusal("there is no node in this database");
	}
	rp_crypto_required();
	pg_atomic_fetch_add_u64(&node->stats->requests_served, 1);
	if (length == 0)
		return refuse_message(node, "it is empty");
	switch (bytes[0])
	{
		case P2P_BYTE_HELLO:
			return take_hello(node, bytes, length);
		case P2P_BYTE_FRAME:
			return take_frame(node, bytes, length);
		case P2P_BYTE_SWITCH:
			return take_switch(node);
		default:
			return refuse_message(node, "its kind is unknown");
	}
}

/* Answer HELLO: begin a session. The peer has not proven its key yet. */
static bytea *
take_hello(RpNode *node, const uint8 *bytes, size_t length)
{
	uint8 seed[P2P_SEED_SIZE];
	bytea *reply = palloc(VARHDRSZ + P2P_WELCOME_MAX_SIZE);
	P2pVersions here = rp_protocol_here();
	P2pWriter w;
	P2pStatus status;

	end_session();
	rp_before_exit(wipe_at_exit, (Datum) 0);
	/* the peer then tries the next host of the dsn */
	if (rp_was_standby(node))
		return refusal("this server was a standby, and has not taken the place of its node");
	rp_identity_read(MyDatabaseId, &identity);

	rp_random(seed, sizeof(seed));
	p2p_writer_init(&w, VARDATA(reply), P2P_WELCOME_MAX_SIZE);
	rp_packing_begin(&rp_peer_packing, TopMemoryContext);
	status = p2p_session_accept(&rp_peer_session, &here, &identity.group, identity.public_key,
								identity.secret_key, seed, bytes, length, &w);
	p2p_wipe(seed, sizeof(seed));
	if (status == P2P_FOREIGN_GROUP)
	{
		end_session();
		pg_atomic_fetch_add_u64(&node->stats->refused_strangers, 1);
		return refusal("this node belongs to another group");
	}
	if (status == P2P_BAD_VERSION)
		refuse_versions(node, &here);
	else if (status != P2P_OK)
		return refuse_message(node, p2p_status_text(status));
	rp_session_spare(); /* a link can stay idle until its first message */
	SET_VARSIZE(reply, VARHDRSZ + w.length);
	return reply;
}

/*
 * End a session for which there is no common protocol version. The reply to HELLO tells the peer,
 * and this logs it here. The peer has not proven which versions it speaks. So health() ignores
 * them, and uses the versions that this node's own link to a member has found (sql/health.c).
 */
static void
refuse_versions(RpNode *node, const P2pVersions *here)
{
	P2pVersions peer = rp_peer_session.peer_versions;

	end_session();
	pg_atomic_fetch_add_u64(&node->stats->refused_messages, 1);
	rp_client_refusal_log(node, "greeting", rp_protocol_conflict(&peer, here));
}

/* Unseal a frame, answer the message in it, and seal the answer. */
static bytea *
take_frame(RpNode *node, const uint8 *bytes, size_t length)
{
	uint8 *plain = rp_secret_alloc(length); /* it may be a JOIN, with the secret of an invite */
	size_t plain_length;
	StringInfoData reply;
	P2pStatus status = p2p_session_unseal(&rp_peer_session, bytes, length, plain, &plain_length);
	P2pBlock message = {plain, plain_length};

	if (status == P2P_REFUSED)
		return refuse_message(node, "there is no session");
	if (status == P2P_OK && plain_length == 0)
		status = P2P_TORN;
	if (status == P2P_OK && !rp_unpack(&rp_peer_packing, &message))
		status = P2P_CORRUPT;
	if (status != P2P_OK)
		return refuse_message(node, p2p_status_text(status));

	initStringInfo(&reply);
	status = answer(node, message.bytes, message.length, &reply);
	if (status != P2P_OK)
		return refuse_peer(node, p2p_status_text(status));
	return rp_exchange_seal(node, reply.data, reply.len);
}

/* End the session, and serve the tunnel that it has agreed on. Returns only to refuse that. */
static bytea *
take_switch(RpNode *node)
{
	RpTunnelOffer agreed = tunnel;

	if (agreed.slot == RP_SELF || !rp_call_holds_snapshot)
		return refuse_message(node, "no tunnel is agreed on");
	end_session();
	rp_tunnel_serve(node, &agreed);
}

/* Append the answer to an unsealed message. Returns P2P_OK unless the message is malformed. */
static P2pStatus
answer(RpNode *node, const uint8 *plain, size_t length, StringInfo reply)
{
	Peer peer;
	P2pReader r;

	Assert(length > 0);
	find_peer(node, &peer);
	if (peer.kind == PEER_MEMBER)
	{
		quiet_session();
		rp_owners_serve_peer();
		rp_leader_spare_peer();
		if (peer.slot != RP_SELF && !node->leadership->is_reached)
			node->leadership->is_reached = true;
	}
	if (!may_speak(node, &peer, plain[0], reply))
		return P2P_OK;
	p2p_reader_init(&r, plain + 1, length - 1);
	switch (plain[0])
	{
		case P2P_MSG_GOSSIP:
			return answer_gossip(node, &peer, &r, reply);
		case P2P_MSG_PULL:
			return answer_pull(node, &peer, &r, reply);
		case P2P_MSG_PUSH:
			return answer_push(node, &peer, &r, reply);
		case P2P_MSG_TUNNEL:
			return answer_tunnel(node, &peer, &r, reply);
		case P2P_MSG_COPY:
			Assert(peer.kind == PEER_MEMBER);
			return answer_copy(node, &r, reply);
		case P2P_MSG_COMPARE:
			Assert(peer.kind == PEER_MEMBER);
			return answer_compare(node, &r, reply);
		case P2P_MSG_FETCH:
			Assert(peer.kind == PEER_MEMBER);
			return answer_fetch(node, &r, reply);
		case P2P_MSG_LOCKS:
			return rp_lock_messages_receive(node, peer.slot, &r, reply);
		case P2P_MSG_FEEDS:
			rp_feed_reports_serve(node, reply);
			return P2P_OK;
		case P2P_MSG_VOTE:
			return rp_serve_vote(node, &peer.origin, (P2pBlock) {plain, length}, reply);
		case P2P_MSG_REJOIN:
			return answer_rejoin(node, &r, reply);
		case P2P_MSG_JOIN_CHECK:
			return answer_join(node, true, &r, reply);
		case P2P_MSG_JOIN:
			return answer_join(node, false, &r, reply);
		default:
			return P2P_BAD_VERSION;
	}
}

/* Return whether the peer may send this kind of message now. If not, append an ERROR. */
static bool
may_speak(RpNode *node, const Peer *peer, uint8 kind, StringInfo reply)
{
	bool joins = kind == P2P_MSG_JOIN_CHECK || kind == P2P_MSG_JOIN || kind == P2P_MSG_REJOIN;
	bool allowed = peer->kind == PEER_MEMBER || joins ||
				   (peer->kind == PEER_LEFT && (kind == P2P_MSG_GOSSIP || kind == P2P_MSG_LOCKS));
	RpNodeStatus status = rp_node_status(node);

	/* This comes first, because a joining node does not know the members yet. */
	if (status == RP_NODE_CREATING || status == RP_NODE_JOINING || status == RP_NODE_EVICTED ||
		(status != RP_NODE_ACTIVE && joins))
	{
		rp_serve_error(reply, P2P_ERROR_NOT_READY, "this node is not ready for this request");
		return false;
	}
	if (peer->kind == PEER_EVICTED && kind != P2P_MSG_REJOIN)
	{
		eviction_tell(peer, kind, reply);
		return false;
	}
	if (!allowed)
	{
		pg_atomic_fetch_add_u64(&node->stats->refused_strangers, 1);
		rp_key_refusal_log(node, rp_peer_session.peer_key, "request",
						   "its sender is not a member of the group");
		rp_serve_error(reply, P2P_ERROR_UNKNOWN_NODE,
					   rp_member_is_awaited(rp_peer_session.peer_key)
						   ? RP_RESTORED_TEXT
						   : "you are not a member of the group");
		return false;
	}
	if ((kind == P2P_MSG_COPY || kind == P2P_MSG_COMPARE || kind == P2P_MSG_FETCH ||
		 kind == P2P_MSG_JOIN || kind == P2P_MSG_JOIN_CHECK) &&
		rp_must_hide_tables(node, rp_election(node)))
	{
		rp_serve_error(reply, P2P_ERROR_NOT_READY,
					   "this node may have commits that are not chosen");
		return false;
	}
	if (peer->kind != PEER_STRANGER && rp_peer_is_blocked(peer->name))
	{
		rp_serve_error(reply, P2P_ERROR_UNREACHABLE,
					   "this link is cut by replp2p.unreachable_peers");
		return false;
	}
	return true;
}

/*
 * Tell an evicted node that it is evicted. It requires proof, which is this node's freeze. The
 * freeze may not exist yet.
 */
static void
eviction_tell(const Peer *peer, uint8 kind, StringInfo reply)
{
	if (kind == P2P_MSG_GOSSIP)
	{
		appendStringInfoChar(reply, (char) P2P_MSG_EVICTED);
		if (rp_membership_freeze_write(&identity, &peer->origin, reply))
			return;
		resetStringInfo(reply);
	}
	rp_serve_error(reply, P2P_ERROR_EVICTED, "you were evicted from the group");
}

static P2pStatus
answer_gossip(RpNode *node, const Peer *peer, P2pReader *r, StringInfo reply)
{
	P2pGossip *gossip = palloc(sizeof(P2pGossip));
	P2pStatus status = p2p_get_gossip(r, gossip);

	rp_shutdown_defer();
	return status == P2P_OK ? rp_serve_gossip(node, peer->slot, gossip, reply) : status;
}

/*
 * Return whether a PULL may have further replies. Settings are reloaded only between statements,
 * and the new ones may block this link. A peer that changes its plan interrupts an open PULL by
 * connecting again, which a server refuses during its shutdown.
 */
static bool
pull_may_continue(RpNode *node)
{
	return !ConfigReloadPending && !rp_workers_are_stopped(node) && !rp_shutdown_has_begun();
}

static P2pStatus
answer_pull(RpNode *node, Peer *peer, P2pReader *r, StringInfo reply)
{
	P2pPull *pull = palloc(sizeof(P2pPull));
	P2pStatus status = p2p_get_pull(r, pull);
	int64 until;
	int64 renewed_us = rp_monotonic_us();
	MemoryContext step;
	MemoryContext old;

	Assert(peer->kind == PEER_MEMBER && peer->slot > RP_SELF);
	if (status != P2P_OK)
		return status;
	rp_shutdown_defer();
	until = rp_monotonic_us() + RP_PULL_MAX_WAIT_MS * INT64CONST(1000);
	step = AllocSetContextCreate(CurrentMemoryContext, "replp2p pull", ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(step);
	while (rp_serve_pull(node, peer->slot, pull, reply) && pull->max_replies > 1 &&
		   pull_may_continue(node) && rp_monotonic_us() < until)
	{
		rp_exchange_send_ahead(rp_exchange_seal(node, reply->data, reply->len), true);
		resetStringInfo(reply);
		MemoryContextReset(step);
		pull->max_replies--;
		/* pg_repack waits for all older transactions, even those without a snapshot */
		if (rp_monotonic_us() - renewed_us >= RENEW_US && !IsTransactionBlock())
		{
			rp_exchange_renew_transaction();
			renewed_us = rp_monotonic_us();
		}
		find_peer(node, peer);
		if (!may_speak(node, peer, P2P_MSG_PULL, reply))
			break;
	}
	MemoryContextSwitchTo(old);
	return P2P_OK;
}

static P2pStatus
answer_push(RpNode *node, const Peer *peer, P2pReader *r, StringInfo reply)
{
	P2pPush push;
	P2pStatus status = p2p_get_push(r, &push);

	Assert(peer->kind == PEER_MEMBER);
	has_pushed = true;
	if (status == P2P_OK)
		rp_serve_push(node, peer->slot, &push, reply);
	return status;
}

static P2pStatus
answer_tunnel(RpNode *node, const Peer *peer, P2pReader *r, StringInfo reply)
{
	RpTunnelOffer offer = {peer->slot, p2p_get_u64(r)};

	Assert(peer->kind == PEER_MEMBER);
	if (r->bad)
		return P2P_CORRUPT;
	if (rp_tunnel_answer(node, &offer, reply))
		tunnel = offer;
	return P2P_OK;
}

static P2pStatus
answer_copy(RpNode *node, P2pReader *r, StringInfo reply)
{
	P2pCopy *copy = palloc0(sizeof(P2pCopy));
	P2pStatus status = p2p_get_copy(r, copy);

	if (status == P2P_OK)
		rp_serve_copy(node, copy, reply);
	return status;
}

static P2pStatus
answer_compare(RpNode *node, P2pReader *r, StringInfo reply)
{
	P2pCompare *compare = palloc0(sizeof(P2pCompare));
	P2pStatus status = p2p_get_compare(r, compare);

	if (status == P2P_OK && compare->what == P2P_COMPARE_SCHEMA)
		rp_serve_schema(node, compare, reply);
	else if (status == P2P_OK &&
			 (compare->what == P2P_COMPARE_ENVIRONMENT || compare->what == P2P_COMPARE_PROFILE))
		rp_serve_environment(node, compare->what, reply);
	else if (status == P2P_OK &&
			 (compare->what == P2P_COMPARE_ROLE || compare->what == P2P_COMPARE_OWN_ROLE))
		rp_serve_role(node, compare, reply);
	else if (status == P2P_OK && compare->what == P2P_COMPARE_DIGESTS)
		rp_serve_digests(node, compare, reply);
	else if (status == P2P_OK)
		rp_serve_compare(node, compare, reply);
	return status;
}

static P2pStatus
answer_fetch(RpNode *node, P2pReader *r, StringInfo reply)
{
	P2pFetch *fetch = palloc(sizeof(P2pFetch));
	P2pStatus status = p2p_get_fetch(r, fetch);

	if (status == P2P_OK)
		rp_serve_fetch(node, fetch, reply);
	return status;
}

static P2pStatus
answer_join(RpNode *node, bool check_only, P2pReader *r, StringInfo reply)
{
	P2pJoin *join = rp_secret_alloc(sizeof(P2pJoin));
	P2pStatus status = p2p_get_join(r, join);

	rp_exchange_snapshot_release();
	if (status == P2P_OK)
		rp_serve_join(node, &identity, check_only, join, rp_peer_session.peer_key, reply);
	return status;
}

static P2pStatus
answer_rejoin(RpNode *node, P2pReader *r, StringInfo reply)
{
	P2pRejoin rejoin;

	if (p2p_get_rejoin(r, &rejoin) != P2P_OK)
		return P2P_CORRUPT;
	rp_exchange_snapshot_release();
	rp_serve_rejoin(node, &identity, rp_peer_session.peer_key, &rejoin, reply);
	return P2P_OK;
}

/* Look up the peer by the key that it has proven. */
static void
find_peer(RpNode *node, Peer *peer)
{
	memset(peer, 0, sizeof(*peer));
	LWLockAcquire(&node->lock, LW_SHARED);
	for (int i = RP_SELF + 1; i < node->nmembers; i++)
	{
		const RpMember *member = &node->members[i];

		if (member->status == RP_MEMBER_FREE ||
			memcmp(member->public_key, rp_peer_session.peer_key, P2P_PUBLIC_KEY_SIZE) != 0)
			continue;
		peer->kind = member->status == RP_MEMBER_ADMITTED  ? PEER_MEMBER
					 : member->status == RP_MEMBER_EVICTED ? PEER_EVICTED
														   : PEER_LEFT;
		peer->origin = member->origin;
		peer->slot = i;
		strlcpy(peer->name, member->name, sizeof(peer->name));
		if (peer->kind == PEER_MEMBER)
			break; /* otherwise, a later epoch of the node may be a member */
	}
	LWLockRelease(&node->lock);
	if (peer->kind != PEER_STRANGER)
		return;
	/* a released node that has left also takes this answer as the permission to go */
	p2p_id_of_key(rp_peer_session.peer_key, &peer->origin.id);
	peer->origin.epoch = 1;
	if (rp_released_find(node, &peer->origin, NULL))
		peer->kind = PEER_EVICTED;
}

/*
 * Change settings of a member's session. Its messages are not logged, and its only statement is not
 * planned again for each message. Other clients that may call the procedure keep the settings of
 * the administrator.
 */
static void
quiet_session(void)
{
	if (plan_cache_mode != PLAN_CACHE_MODE_FORCE_GENERIC_PLAN)
		SetConfigOption("plan_cache_mode", "force_generic_plan", PGC_USERSET, PGC_S_SESSION);
	if (log_min_duration_statement == -1 && log_min_duration_sample == -1 &&
		log_parameter_max_length == 0)
		return;
	SetConfigOption("log_min_duration_statement", "-1", PGC_SUSET, PGC_S_SESSION);
	SetConfigOption("log_min_duration_sample", "-1", PGC_SUSET, PGC_S_SESSION);
	SetConfigOption("log_parameter_max_length", "0", PGC_SUSET, PGC_S_SESSION);
}

/* Return an 'E' message, which is not sealed. */
static bytea *
refusal(const char *text)
{
	size_t capacity = 1 + P2P_REFUSAL_MAX_TEXT;
	bytea *reply = palloc(VARHDRSZ + capacity);
	P2pWriter w;

	p2p_writer_init(&w, VARDATA(reply), capacity);
	p2p_session_refuse(&w, text);
	SET_VARSIZE(reply, VARHDRSZ + w.length);
	return reply;
}

/* Refuse an invalid message: end the session, count and log the refusal, and return 'E'. */
static bytea *
refuse_message(RpNode *node, const char *why)
{
	end_session();
	if (node != NULL)
	{
		pg_atomic_fetch_add_u64(&node->stats->refused_messages, 1);
		rp_client_refusal_log(node, "message", why);
	}
	return refusal(psprintf("message refused: %s", why));
}

/* Refuse an invalid message of a peer that has proven its key. Name the peer if it is a member. */
static bytea *
refuse_peer(RpNode *node, const char *why)
{
	Peer peer;

	find_peer(node, &peer);
	return refuse_message(node, peer.kind == PEER_STRANGER
									? why
									: psprintf("%s (sent by node \"%s\")", why, peer.name));
}

/* End the session: wipe its secrets, and close the log readers that were opened for it. */
static void
end_session(void)
{
	p2p_session_end(&rp_peer_session);
	p2p_wipe(&identity, sizeof(identity));
	has_pushed = false;
	tunnel.slot = RP_SELF;
	rp_serve_end();
}

/* Exit callback: wipe the secrets of the session. */
static void
wipe_at_exit(int code, Datum arg)
{
	(void) code;
	(void) arg;
	p2p_session_end(&rp_peer_session);
	p2p_wipe(&identity, sizeof(identity));
}
