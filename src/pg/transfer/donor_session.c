/*
 * donor_session.c
 *	  The state of an attempt to join, and the session with a donor.
 *
 * The joining node sends sealed requests, and the donor sends sealed answers (link/link.h,
 * core/p2p_copy.h). A request names the data and contains no SQL (serve.c). Nothing else is
 * sent over the connection. An error of the donor ends the attempt. Then the reset of the memory
 * context closes the connection.
 *
 * A broken connection to a donor does not end the attempt. The process connects again, imports
 * the same snapshot (keeper.c), and asks for the rest of the current answer. Its local transaction
 * stays open, and the caller notices nothing. So even a single large row, a table without a key and
 * the schema can arrive over several connections.
 */
#include "postgres.h"

#include "access/xact.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/memutils.h"

#include "p2p_answer.h"

#include "link/link.h"
#include "node/identity.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "server/compat_version.h"
#include "support/monotonic.h"
#include "support/texts.h"
#include "transfer/donor_session.h"
#include "transfer/keeper.h"
#include "transfer/list_columns.h"
#include "transfer/snapshot.h"

/*
 * Timeout for the next reply of a donor. While the donor works, it sends a reply every few seconds.
 * But it can wait for a lock or for its capture worker, up to a minute each.
 */
#define REPLY_TIMEOUT_MS 180000
/* The pause between two attempts to replace a broken connection. */
#define RECONNECT_MS 500
/* Requests in one message. All that are open are sent again on a new connection. */
#define MAX_SEVERAL 128

/* Read a vector. Returns NULL if there is none. */
static P2pVector *
state_read(const bytea *bytes, MemoryContext memory)
{
	P2pVector *state;
	P2pReader r;

	if (VARSIZE_ANY_EXHDR(bytes) == 0)
		return NULL;
	state = MemoryContextAlloc(memory, sizeof(P2pVector));
	p2p_reader_init(&r, VARDATA_ANY(bytes), VARSIZE_ANY_EXHDR(bytes));
	p2p_get_vector(&r, state);
	return r.bad ? NULL : state;
}

void
rp_join_known_load(RpJoin *join)
{
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	join->state = NULL;
	if (rp_catalog_run("SELECT applied FROM replp2p.former_node WHERE is_known", SPI_OK_SELECT,
					   NULL, 0) > 0)
		join->state = state_read(DatumGetByteaPP(rp_column(0, 1)), join->memory);
	rp_catalog_close(&catalog);
}

RpJoin *
rp_join_begin(RpNode *node)
{
	RpJoin *join = rp_secret_alloc(sizeof(RpJoin));
	RpCatalog catalog;

	join->node = node;
	join->leader = MyProcPid;
	join->memory = CurrentMemoryContext;
	rp_crypto_required();
	rp_identity_read(node->dboid, &join->me);

	StartTransactionCommand();
	rp_catalog_open(&catalog);
	if (rp_catalog_run("SELECT node_name, dsn, sponsor_dsn, sponsor_id, copy_differences"
					   " FROM replp2p.local_node"
					   " WHERE sponsor_dsn IS NOT NULL AND sponsor_id IS NOT NULL",
					   SPI_OK_SELECT, NULL, 0) != 1)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("the sponsor of this join is not recorded"),
				errhint("Call replp2p.leave_group(force => true), and join again."));
	rp_column_name(0, 1, join->name);
	rp_column_text(0, 2, join->dsn, sizeof(join->dsn));
	rp_column_text(0, 3, join->sponsor_dsn, sizeof(join->sponsor_dsn));
	rp_column_bytes(0, 4, &join->sponsor, P2P_ID_SIZE);
	join->differences = DatumGetBool(rp_column(0, 5));
	join->rewinds = rp_node_status(node) == RP_NODE_REWINDING;
	rp_catalog_close(&catalog);
	rp_join_known_load(join);
	join->donor_id = join->sponsor;
	join->donor_dsn = join->sponsor_dsn;
	CommitTransactionCommand();
	MemoryContextSwitchTo(join->memory);
	return join;
}

RpJoin *
rp_join_for_member(RpNode *node, int slot)
{
	RpJoin *join = rp_secret_alloc(sizeof(RpJoin));

	Assert(slot > RP_SELF && slot < RP_MAX_MEMBERS);
	join->node = node;
	join->leader = MyProcPid;
	join->memory = CurrentMemoryContext;
	join->is_member = true;
	rp_identity_read(node->dboid, &join->me);
	LWLockAcquire(&node->lock, LW_SHARED);
	strlcpy(join->name, node->members[RP_SELF].name, sizeof(join->name));
	join->donor_id = node->members[slot].origin.id;
	join->donor_name = pstrdup(node->members[slot].name);
	join->donor_dsn = pstrdup(node->members[slot].dsn);
	LWLockRelease(&node->lock);
	return join;
}

void
rp_join_check(const RpJoin *join)
{
	if (!join->is_member)
		(void) rp_worker_check(join->node, RP_WORKER_JOIN);
	else
		CHECK_FOR_INTERRUPTS();
	/* a new node of this database would wait for the end of this transaction */
	if (join->is_member && rp_node_status(join->node) != RP_NODE_ACTIVE)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this node is not active any more"));
}

RpJoin *
rp_join_for_donor(const RpJoin *join, const P2pId *id, const char *name, const char *dsn)
{
	MemoryContext old = MemoryContextSwitchTo(join->memory);
	RpJoin *other = rp_secret_alloc(sizeof(RpJoin));

	MemoryContextSwitchTo(old);
	*other = *join;
	other->donor_id = *id;
	other->donor_name = name;
	other->donor_dsn = dsn;
	other->donor = NULL;
	other->requests = (RpJoinRequests) {0};
	other->facts = NIL;
	other->others = NIL;
	return other;
}

static RpPeerSession *
session_open(RpJoin *join, char **error)
{
	return rp_peer_open(join->donor_dsn, &join->me, &join->me.group, &join->donor_id,
						psprintf("replp2p join %s", join->name), error);
}

void
rp_join_donor_open(RpJoin *join)
{
	char *error = NULL;

	join->requests = (RpJoinRequests) {0};
	join->donor = session_open(join, &error);
	if (join->donor == NULL && join->donor_name == NULL &&
		strstr(error, RP_OTHER_NODE_TEXT) != NULL)
		ereport(ERROR, errcode(ERRCODE_CONNECTION_FAILURE),
				errmsg("the sponsor has been replaced by another member"),
				errdetail_internal("%s", error),
				errhint("If this continues, call replp2p.evict_node() for this node on a member "
						"that lists it, and create a new invite there. %s",
						join->differences
							? "Give that to replp2p.rejoin()."
							: "Here, call replp2p.leave_group(force => true), and join again."));
	if (join->donor == NULL)
		ereport(ERROR, errcode(ERRCODE_CONNECTION_FAILURE),
				join->donor_name == NULL
					? errmsg("could not open a session with the sponsor")
					: errmsg("could not open a session with node \"%s\"", join->donor_name),
				errdetail_internal("%s", error),
				errhint("%s", join->is_member ? "This is tried again."
											  : "The join is retried automatically."));
}

/* Return an encoded request, in CurrentMemoryContext. */
static StringInfo
request_encode(const P2pCopy *copy)
{
	StringInfo request = makeStringInfo();
	uint8 *bytes = palloc(P2P_COPY_MAX_SEVERAL);
	P2pWriter w;

	p2p_writer_init(&w, bytes, P2P_COPY_MAX_SEVERAL);
	p2p_put_copy(&w, copy);
	if (w.overflow)
		elog(ERROR, "a request for a copy does not fit");
	appendBinaryStringInfo(request, (const char *) bytes, (int) w.length);
	pfree(bytes);
	return request;
}

static void
request_free(StringInfo request)
{
	pfree(request->data);
	pfree(request);
}

static void
request_send(const RpJoin *join, RpPeerSession *session, const StringInfoData *request)
{
	rp_peer_session_ask(session, request->data, (size_t) request->len,
						join->timeout_ms > 0 ? join->timeout_ms : REPLY_TIMEOUT_MS);
}

/* Send as many open requests as fit into a message, without what has arrived of the first. */
static void
requests_send(RpJoin *join)
{
	RpJoinRequests *requests = &join->requests;
	P2pCopy *several;
	StringInfo message;
	P2pWriter w;

	requests->nsent = 1;
	requests->is_continued = requests->received > 0;
	if (!requests->is_resumable && list_length(requests->open) == 1)
	{
		request_send(join, join->donor, linitial(requests->open));
		return;
	}
	several = palloc0_object(P2pCopy);
	several->what = P2P_COPY_SEVERAL;
	several->first_block = requests->received;
	several->since_xid = requests->crc;
	FIN_CRC32C(several->since_xid);
	p2p_writer_init(&w, palloc(P2P_COPY_MAX_REQUESTS), P2P_COPY_MAX_REQUESTS);
	for (int i = 0; i < Min(list_length(requests->open), MAX_SEVERAL); i++)
	{
		const StringInfoData *request = list_nth(requests->open, i);

		p2p_put_block(&w, request->data, (size_t) request->len);
		if (w.overflow)
			break;
		several->keys_length = w.length;
		requests->nsent = i + 1;
	}
	several->keys = w.data;
	message = request_encode(several);
	request_send(join, join->donor, message);
	request_free(message);
	pfree(w.data);
	pfree(several);
}

/* Add a request to the open ones. */
static void
request_add(RpJoin *join, const P2pCopy *copy)
{
	MemoryContext old = MemoryContextSwitchTo(join->memory);

	join->requests.open = lappend(join->requests.open, request_encode(copy));
	MemoryContextSwitchTo(old);
}

void
rp_join_ask_ahead(RpJoin *join, const P2pCopy *copy)
{
	if (join->requests.can_ask_ahead)
		request_add(join, copy);
}

/* ERROR unless this is the request that was announced. */
static void
announced_required(const RpJoin *join, const P2pCopy *copy)
{
	const StringInfoData *announced = linitial(join->requests.open);
	StringInfo request = request_encode(copy);

	if (request->len != announced->len || memcmp(request->data, announced->data, request->len) != 0)
		elog(ERROR, "request %d is not the one that was announced", (int) copy->what);
	request_free(request);
}

void
rp_join_ask(RpJoin *join, const P2pCopy *copy)
{
	RpJoinRequests *requests = &join->requests;

	/* the caller has caught an error of the session */
	if (requests->is_reading)
		rp_join_donor_error(join, "An earlier request has failed.");
	if (requests->open == NIL)
		request_add(join, copy);
	else
		announced_required(join, copy);
	requests->is_reading = true;
	requests->answered = requests->has_changed = false;
	requests->received = 0;
	INIT_CRC32C(requests->crc);
	if (requests->nsent == 0)
		requests_send(join);
}

/* Send a request in a new session, and drop its answer. Returns false and *error if it fails. */
static bool
session_call(const RpJoin *join, RpPeerSession *session, const P2pCopy *copy, char **error)
{
	bool complete = false;
	const char *bytes;
	size_t length;
	RpPeerReply got;

	request_send(join, session, request_encode(copy));
	do
		got = rp_peer_answer_next(session, &complete, &bytes, &length, error);
	while (got == RP_PEER_REPLY);
	return got == RP_PEER_DONE;
}

/* Return whether a connection has failed because of the server, and not because of the line. */
static bool
server_has_refused(const char *error)
{
	return strstr(error, strerror(ECONNREFUSED)) != NULL || strstr(error, "FATAL") != NULL ||
		   strstr(error, RP_OTHER_NODE_TEXT) != NULL;
}

/*
 * Try once to replace the broken session by one with the same snapshot. After a failure, *error
 * says why, and the session is still resumable if another try can help.
 */
static bool
session_replace(RpJoin *join, char **error)
{
	RpJoinRequests *requests = &join->requests;
	RpPeerSession *session = session_open(join, error);
	P2pCopy begin = {.what = P2P_COPY_BEGIN,
					 .lock_wait_ms = requests->lock_wait_ms,
					 .after = join->vector};
	const P2pCopy lock = {.what = P2P_COPY_LOCK_AGAIN};

	if (session == NULL)
	{
		requests->is_resumable = !server_has_refused(*error);
		return false;
	}
	strlcpy(begin.snapshot, join->snapshot, sizeof(begin.snapshot));
	if (!session_call(join, session, &begin, error) ||
		(requests->holds_locks && !session_call(join, session, &lock, error)))
	{
		requests->is_resumable = rp_peer_session_was_cut(session);
		rp_peer_close(session);
		return false;
	}
	rp_peer_close(join->donor);
	join->donor = session;
	requests->nsent = 0;
	return true;
}

/* Continue a failed session on a new connection. If that is impossible, *error may get a reason. */
static bool
session_resume(RpJoin *join, char **error)
{
	RpJoinRequests *requests = &join->requests;
	MemoryContext old = MemoryContextSwitchTo(join->memory);

	if (requests->cut_us == 0)
		requests->cut_us = rp_monotonic_us();
	while (requests->is_resumable && rp_peer_session_was_cut(join->donor) &&
		   rp_monotonic_us() - requests->cut_us < RP_KEEP_SNAPSHOT_US)
	{
		if (session_replace(join, error))
		{
			MemoryContextSwitchTo(old);
			ereport(LOG, errmsg("the connection to a donor broke: continuing on a new one"),
					errhidecontext(true));
			return true;
		}
		if (requests->is_resumable)
			rp_worker_wait(join->node, RP_WORKER_JOIN, RECONNECT_MS);
	}
	MemoryContextSwitchTo(old);
	requests->is_resumable = false;
	return false;
}

void
rp_join_donor_attend(RpJoin *join)
{
	char *error;

	Assert(join->requests.open == NIL);
	if (join->requests.is_resumable && !rp_peer_session_is_open(join->donor) &&
		session_resume(join, &error))
		join->requests.cut_us = 0;
}

/* Raise the ERROR that an answer is malformed. */
pg_noreturn static void
answer_error(void)
{
	ereport(ERROR, errcode(ERRCODE_PROTOCOL_VIOLATION),
			errmsg("the donor has sent an invalid reply"),
			errhint("Use the same version of replp2p on both servers."));
}

/* Count the bytes of a reply. Remove the byte with which a continued answer begins. */
static void
reply_take(RpJoinRequests *requests, const char **bytes, size_t *length)
{
	if (requests->is_continued && *length > 0)
	{
		requests->is_continued = false;
		requests->has_changed = **bytes != 1;
		(*bytes)++;
		(*length)--;
	}
	if (*length > 0 || requests->answered)
		requests->cut_us = 0;
	COMP_CRC32C(requests->crc, *bytes, *length);
	requests->received += *length;
}

/* Like rp_join_answer_next(). An answer that has changed since the last connection just ends. */
static bool
answer_next(RpJoin *join, const char **bytes, size_t *length)
{
	RpJoinRequests *requests = &join->requests;

	if (!requests->is_reading)
		return false;
	while (!requests->answered || requests->nsent == 1)
	{
		char *error;
		RpPeerReply got =
			rp_peer_answer_next(join->donor, &requests->answered, bytes, length, &error);

		if (got == RP_PEER_REPLY)
		{
			reply_take(requests, bytes, length);
			return true;
		}
		/* if only the end of the statement is lost, the next request connects again */
		if (got == RP_PEER_DONE ||
			(requests->answered && requests->is_resumable && rp_peer_session_was_cut(join->donor)))
			break;
		if (error == NULL)
			answer_error();
		if (!session_resume(join, &error))
			rp_join_donor_error(join, error);
		requests_send(join);
	}
	if (requests->is_continued)
		answer_error();
	request_free(linitial(requests->open));
	requests->open = list_delete_first(requests->open);
	requests->nsent--;
	requests->is_reading = false;
	return false;
}

bool
rp_join_answer_next(RpJoin *join, const char **bytes, size_t *length)
{
	if (answer_next(join, bytes, length))
		return true;
	if (join->requests.has_changed)
		rp_join_donor_error(join, "The data have changed while the connection was broken.");
	return false;
}

/*
 * Send a request, and collect the whole answer. Some lists do not depend on the snapshot alone,
 * such as the states of sequences. If one has changed between two connections, ask again.
 */
static void
answer_collect(RpJoin *join, const P2pCopy *copy, StringInfo answer)
{
	const char *bytes;
	size_t length;

	initStringInfo(answer);
	do
	{
		resetStringInfo(answer);
		rp_join_ask(join, copy);
		while (answer_next(join, &bytes, &length))
			appendBinaryStringInfo(answer, bytes, (int) length);
	} while (join->requests.has_changed);
}

char *
rp_join_schema(RpJoin *join, P2pCopyWhat section)
{
	P2pCopy *copy = palloc0(sizeof(P2pCopy));
	StringInfoData answer;

	copy->what = section;
	answer_collect(join, copy, &answer);
	if (strlen(answer.data) != (size_t) answer.len)
		answer_error();
	return answer.data;
}

RpJoinRows *
rp_join_list_of(RpJoin *join, const P2pCopy *copy)
{
	RpJoinRows *rows = palloc0(sizeof(RpJoinRows));
	StringInfoData answer;
	P2pReader r;
	uint32 ncolumns;
	uint32 nrows;

	answer_collect(join, copy, &answer);
	p2p_reader_init(&r, answer.data, (size_t) answer.len);
	if (p2p_get_list(&r, &ncolumns, &nrows) != P2P_OK)
		answer_error();
	rows->ncolumns = (int) ncolumns;
	rows->nrows = (int) nrows;
	rows->values = palloc_extended(sizeof(char *) * ncolumns * nrows, MCXT_ALLOC_HUGE);
	for (uint32 i = 0; i < ncolumns * nrows; i++)
		rows->values[i] = rp_peer_answer_value(&r);
	if (r.bad)
		answer_error();
	pfree(answer.data);
	return rows;
}

RpJoinRows *
rp_join_list(RpJoin *join, P2pCopyWhat what)
{
	P2pCopy *copy = palloc0(sizeof(P2pCopy));

	copy->what = what;
	return rp_join_list_of(join, copy);
}

/* Begin a transaction at the donor, and read the description of its snapshot. */
static void
transaction_begin(RpJoin *join, const char *snapshot, uint32 lock_wait_ms)
{
	P2pCopy *copy = palloc0(sizeof(P2pCopy));
	RpJoinRows *rows;

	copy->what = P2P_COPY_BEGIN;
	copy->lock_wait_ms = lock_wait_ms;
	strlcpy(copy->snapshot, snapshot, sizeof(copy->snapshot));
	rows = rp_join_list_of(join, copy);
	if (rows->nrows != 1 || rows->ncolumns <= RP_LIST_BEGIN_XMIN)
		answer_error();
	strlcpy(join->snapshot, rp_join_text(rows, 0, RP_LIST_BEGIN_SNAPSHOT), sizeof(join->snapshot));
	join->vector_text = rp_join_text(rows, 0, RP_LIST_BEGIN_VECTOR);
	join->seen = rp_join_text(rows, 0, RP_LIST_BEGIN_SEEN);
	join->seen_xmin = rp_join_number(rows, 0, RP_LIST_BEGIN_XMIN);
	join->may_copy_all = rp_join_bool(rows, 0, RP_LIST_BEGIN_IS_JOINING);
	join->requests.lock_wait_ms = lock_wait_ms;
	join->requests.can_ask_ahead = join->may_copy_all;
}

void
rp_join_snapshot_take(RpJoin *join, uint32 lock_wait_ms)
{
	rp_join_check(join);
	transaction_begin(join, "", lock_wait_ms);
	if (!rp_snapshot_vector_read(join->vector_text, &join->vector, &join->stamp) || join->stamp < 0)
		answer_error();
}

void
rp_join_snapshot_import(RpJoin *join, uint32 lock_wait_ms)
{
	transaction_begin(join, pstrdup(join->snapshot), lock_wait_ms);
	join->requests.is_resumable = join->requests.can_ask_ahead;
	/* the join worker would not notice that it has lost its locks at another donor */
	join->requests.holds_locks = join->requests.is_resumable && join->donor_name != NULL;
	if (join->requests.holds_locks)
		answer_collect(join, &(P2pCopy) {.what = P2P_COPY_LOCK_AGAIN}, makeStringInfo());
}

void
rp_join_snapshot_keep(RpJoin *join)
{
	const RpJoinRows *rows;

	if (!join->requests.can_ask_ahead)
		return;
	rows = rp_join_list(join, P2P_COPY_KEEP);
	if (rows->nrows != 1)
		answer_error();
	strlcpy(join->snapshot, rp_join_text(rows, 0, 0), sizeof(join->snapshot));
	join->requests.is_resumable = join->requests.holds_locks = true;
}

void
rp_join_snapshot_end(RpJoin *join)
{
	StringInfoData answer;
	P2pCopy *copy = palloc0(sizeof(P2pCopy));

	join->requests.is_resumable = join->requests.can_ask_ahead = false;
	copy->what = P2P_COPY_END;
	answer_collect(join, copy, &answer);
}

void
rp_join_donor_error(const RpJoin *join, const char *error)
{
	ereport(ERROR, errcode(ERRCODE_CONNECTION_EXCEPTION),
			join->donor_name == NULL ? errmsg("could not copy from the sponsor")
									 : errmsg("could not copy from node \"%s\"", join->donor_name),
			errdetail_internal("%s",
							   error != NULL && error[0] != '\0' ? error : "The connection ended."),
			errhint("%s See also the log of that server.",
					join->is_member ? "This is tried again."
									: "The join is retried automatically."));
}

const char *
rp_join_value(const RpJoinRows *rows, int row, int column)
{
	Assert(row < rows->nrows);
	if (column >= rows->ncolumns)
		answer_error();
	return rows->values[row * rows->ncolumns + column];
}

const char *
rp_join_text(const RpJoinRows *rows, int row, int column)
{
	const char *value = rp_join_value(rows, row, column);

	if (value == NULL)
		answer_error();
	return value;
}

int64
rp_join_number(const RpJoinRows *rows, int row, int column)
{
	const char *text = rp_join_text(rows, row, column);
	char *end;
	int64 number;

	errno = 0;
	number = strtoll(text, &end, 10);
	if (errno != 0 || end == text || *end != '\0')
		answer_error();
	return number;
}

bool
rp_join_bool(const RpJoinRows *rows, int row, int column)
{
	const char *text = rp_join_text(rows, row, column);

	if (strcmp(text, "t") != 0 && strcmp(text, "f") != 0)
		answer_error();
	return text[0] == 't';
}

void
rp_join_id(const char *text, P2pId *id)
{
	if (text == NULL || !p2p_id_from_text(text, id))
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("the sponsor has a member with a malformed node id"),
				errhint("Join with an invite of another member."));
}

void
rp_join_answer_skip(RpJoin *join)
{
	const char *bytes;
	size_t length;

	while (rp_join_answer_next(join, &bytes, &length))
		;
}

RpArg
rp_join_column(const RpJoinRows *rows, int column)
{
	List *texts = NIL;

	for (int i = 0; i < rows->nrows; i++)
		texts = lappend(texts, pstrdup(rp_join_text(rows, i, column)));
	return (RpArg) {TEXTARRAYOID, rp_texts_array(texts)};
}
