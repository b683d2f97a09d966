/*
 * donor_session.c
 *	  The state of an attempt to join, and the session with a donor.
 *
 * The joining node sends sealed requests, and the donor sends sealed answers (link/link.h,
 * core/p2p_copy.h). A request names the data and contains no SQL (serve.c). Nothing else is
 * sent over the connection. An error of the donor ends the attempt. Then the reset of the memory
 * context closes the connection.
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
#include "support/texts.h"
#include "transfer/donor_session.h"
#include "transfer/list_columns.h"
#include "transfer/snapshot.h"

/*
 * Timeout for the next reply of a donor. While the donor works, it sends a reply every few seconds.
 * But it can wait for a lock or for its capture worker, up to a minute each.
 */
#define REPLY_TIMEOUT_MS 180000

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
	other->facts = NIL;
	other->others = NIL;
	return other;
}

void
rp_join_donor_open(RpJoin *join)
{
	char *error = NULL;

	join->donor = rp_peer_open(join->donor_dsn, &join->me, &join->me.group, &join->donor_id,
							   psprintf("replp2p join %s", join->name), &error);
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

void
rp_join_ask(RpJoin *join, const P2pCopy *copy)
{
	uint8 *request = palloc(P2P_COPY_MAX_SIZE);
	P2pWriter w;

	p2p_writer_init(&w, request, P2P_COPY_MAX_SIZE);
	p2p_put_copy(&w, copy);
	if (w.overflow)
		elog(ERROR, "a request for a copy does not fit");
	join->answered = false;
	rp_peer_session_ask(join->donor, request, w.length,
						join->timeout_ms > 0 ? join->timeout_ms : REPLY_TIMEOUT_MS);
	pfree(request);
}

/* Raise the ERROR that an answer is malformed. */
pg_noreturn static void
answer_error(void)
{
	ereport(ERROR, errcode(ERRCODE_PROTOCOL_VIOLATION),
			errmsg("the donor has sent an invalid reply"),
			errhint("Use the same version of replp2p on both servers."));
}

bool
rp_join_answer_next(RpJoin *join, const char **bytes, size_t *length)
{
	char *error;

	switch (rp_peer_answer_next(join->donor, &join->answered, bytes, length, &error))
	{
		case RP_PEER_REPLY:
			return true;
		case RP_PEER_DONE:
			return false;
		case RP_PEER_FAILED:
			break;
	}
	if (error == NULL)
		answer_error();
	rp_join_donor_error(join, error);
}

/* Send a request, and collect the whole answer. */
static void
answer_collect(RpJoin *join, const P2pCopy *copy, StringInfo answer)
{
	const char *bytes;
	size_t length;

	initStringInfo(answer);
	rp_join_ask(join, copy);
	while (rp_join_answer_next(join, &bytes, &length))
		appendBinaryStringInfo(answer, bytes, (int) length);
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
}

void
rp_join_snapshot_end(RpJoin *join)
{
	StringInfoData answer;
	P2pCopy *copy = palloc0(sizeof(P2pCopy));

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
