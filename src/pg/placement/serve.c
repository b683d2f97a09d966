/*
 * serve.c
 *	  Answers FETCH: reads rows for a node that has no replica of their table.
 *
 * A holder only reads. It takes a snapshot when it has applied everything that the sender has seen,
 * and never answers from an older state. If that takes too long, it says so, and the sender asks
 * again or asks another holder.
 *
 * Most requests need no state. For a snapshot or a cursor that must last, the backend opens a
 * transaction block, as for the COPY message (transfer/serve.c). It ends the block when the sender
 * lists nothing that it still needs. A cursor is not a portal, because an attacker on the network
 * path could read from a portal with injected SQL.
 *
 * Each request runs in a subtransaction, as the owner of the table. So an error reaches the sender
 * sealed, and leaves its other snapshots and cursors intact.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "storage/lock.h"
#include "tcop/tcopprot.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"
#include "utils/timeout.h"

#include "link/answer.h"
#include "link/linkage.h"
#include "link/session.h"
#include "node/progress/applied.h"
#include "node/progress/progress.h"
#include "node/status/faults.h"
#include "placement/serve.h"
#include "placement/serve_query.h"
#include "placement/shell.h"
#include "query/catalog.h"
#include "rights/owner.h"
#include "rows/key_scan.h"
#include "server/compat_indexes.h"
#include "server/compat_version.h"
#include "support/attempt.h"
#include "support/monotonic.h"
#include "support/pinned_settings.h"
#include "tables/excluded.h"
#include "tables/placement_label.h"
#include "tables/replicated.h"
#include "values/codec.h"
#include "wal/barrier.h"

/* Longest wait for apply, for capture and for a lock. Then the sender decides what to do. */
#define WAIT_MS 250
/* An answer gets no further row when it has this size. */
#define ANSWER_BYTES (1024 * 1024)

/* The number of rows of a table, and the statistics of one column in each row. */
#define STATISTICS_QUERY \
	"SELECT c.reltuples, s.attname, s.null_frac, s.avg_width, s.n_distinct," \
	" s.most_common_vals::text," \
	" s.most_common_freqs::text, s.histogram_bounds::text, s.correlation" \
	" FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace LEFT JOIN pg_stats s" \
	"  ON s.schemaname = n.nspname AND s.tablename = c.relname AND NOT s.inherited WHERE c.oid = " \
	"$1"

/* With these settings, the session ends soon after the sender's server has gone away. */
static const char *const session_settings[][2] = {
	{"client_connection_check_interval", "1s"}, {"tcp_keepalives_idle", "5"},
	{"tcp_keepalives_interval", "2"},           {"tcp_keepalives_count", "3"},
	{"lock_timeout", CppAsString2(WAIT_MS)},
};

/* The columns of an answer. */
typedef struct Columns
{
	int n;
	AttrNumber *numbers; /* in the rows that are read */
	RpCodec *codecs;
} Columns;

/* A snapshot, or a cursor. */
typedef struct Kept
{
	uint32 number;
	MemoryContext memory; /* contains this struct */
	ResourceOwner resources;
	Snapshot snapshot;
	QueryDesc *query; /* NULL: it is a snapshot */
	Oid owner;        /* of the cursor's table */
	Columns columns;
	bool ended; /* it has no more rows, or has failed */
} Kept;

typedef struct Request
{
	RpNode *node;
	const P2pFetch *fetch;
	P2pFetchResult result; /* also used if the current step raises an ERROR */
	StringInfoData answer; /* what follows the result */
	Relation rel;
	Snapshot snapshot;
} Request;

static List *kept = NIL; /* in the TopTransactionContext of `transaction` */
static LocalTransactionId transaction = InvalidLocalTransactionId;

bool
rp_fetch_is_open(void)
{
	return transaction != InvalidLocalTransactionId && transaction == rp_exchange_transaction() &&
		   IsTransactionBlock() && !IsSubTransaction();
}

static Kept *
kept_find(uint32 number)
{
	ListCell *cell;

	foreach(cell, kept)
	{
		if (((Kept *) lfirst(cell))->number == number)
			return lfirst(cell);
	}
	return NULL;
}

/*
 * Begin to keep a snapshot. The entry has resources of its own, which outlive the subtransaction.
 */
static Kept *
kept_add(uint32 number, Snapshot snapshot)
{
	MemoryContext memory =
		AllocSetContextCreate(TopTransactionContext, "replp2p fetch", ALLOCSET_DEFAULT_SIZES);
	Kept *entry = MemoryContextAllocZero(memory, sizeof(Kept));
	MemoryContext old = MemoryContextSwitchTo(TopTransactionContext);

	entry->number = number;
	entry->memory = memory;
	entry->resources = ResourceOwnerCreate(TopTransactionResourceOwner, "replp2p fetch");
	entry->snapshot = RegisterSnapshotOnOwner(snapshot, entry->resources);
	kept = lappend(kept, entry);
	MemoryContextSwitchTo(old);
	return entry;
}

/* Release what has ended, and what the sender does not need any more, as an abort would. */
static void
kept_reduce(const P2pFetch *fetch)
{
	ListCell *cell;

	foreach(cell, kept)
	{
		Kept *entry = lfirst(cell);

		if (!entry->ended && p2p_fetch_keeps(fetch, entry->number))
			continue;
		kept = foreach_delete_current(kept, cell);
		ResourceOwnerRelease(entry->resources, RESOURCE_RELEASE_BEFORE_LOCKS, false, false);
		ResourceOwnerRelease(entry->resources, RESOURCE_RELEASE_LOCKS, false, false);
		ResourceOwnerRelease(entry->resources, RESOURCE_RELEASE_AFTER_LOCKS, false, false);
		ResourceOwnerDelete(entry->resources);
		MemoryContextDelete(entry->memory);
	}
}

/* Give this session the settings that it needs, in a transaction of their own. */
static void
session_prepare(void)
{
	static bool prepared = false;

	if (prepared)
		return;
	for (size_t i = 0; i < lengthof(session_settings); i++)
		SetConfigOption(session_settings[i][0], session_settings[i][1], PGC_USERSET, PGC_S_SESSION);
	/* the server starts this timer with a statement, and the current statement has already begun */
	if (!get_timeout_active(CLIENT_CONNECTION_CHECK_TIMEOUT))
		enable_timeout_after(CLIENT_CONNECTION_CHECK_TIMEOUT, client_connection_check_interval);
	rp_settings_pin();
	rp_exchange_renew_transaction();
	prepared = true;
}

/* Wait until this node has applied what the sender has seen. Returns ROWS if it has. */
static P2pFetchResult
seen_await(RpNode *node, const P2pFetch *fetch)
{
	if (rp_node_status(node) != RP_NODE_ACTIVE || rp_node_faults(node) != 0)
		return P2P_FETCH_NO_REPLICA;
	if (kept_find(fetch->snapshot) != NULL || rp_applied_await(node, &fetch->seen, 0))
		return P2P_FETCH_ROWS;
	rp_exchange_snapshot_release(); /* apply may wait for an index, and the index build for older
									   snapshots */
	if (rp_applied_await(node, &fetch->seen, rp_monotonic_us() + WAIT_MS * INT64CONST(1000)))
		return P2P_FETCH_ROWS;
	return rp_apply_approaches(node, &fetch->seen) ? P2P_FETCH_CATCHING_UP : P2P_FETCH_BEHIND;
}

/* Lower a vector so that it covers little more than its schema changes. */
static void
schema_changes_keep(RpNode *node, P2pVector *vector)
{
	for (int slot = 0; slot < node->nmembers; slot++)
	{
		RpMember *member = &node->members[slot];
		RpOriginProgress *progress = &node->progress->origins[slot];
		uint64 seq;

		rp_progress_write_begin(node);
		if (progress->applied_schema_seq == 0)
			progress->applied_schema_seq = progress->applied_seq;
		seq = slot == RP_SELF ? node->progress->capture.schema_seq : progress->applied_schema_seq;
		rp_progress_write_end(node);
		if (seq < p2p_vector_get(vector, &member->origin))
			(void) p2p_vector_set(vector, &member->origin, seq);
	}
}

/*
 * Begin the answer with a vector that covers everything that an earlier snapshot shows. A commit is
 * visible a moment before it counts here. If that happens, the sender's later change of the row is
 * reported as a conflict.
 */
static bool
vector_put(Request *request, bool is_new)
{
	XLogRecPtr committed = pg_atomic_read_u64(&request->node->progress->commit_lsn);
	P2pVector applied;
	P2pWriter w;

	p2p_vector_clear(&applied);
	if (is_new && rp_captured_lsn(request->node) < committed)
	{
		XLogFlush(committed);
		if (!rp_captured_await(request->node, committed,
							   rp_monotonic_us() + WAIT_MS * INT64CONST(1000)))
			return false;
	}
	if (is_new)
		rp_vector_applied(request->node, &applied);
	enlargeStringInfo(&request->answer, 2 * P2P_VECTOR_MAX_SIZE);
	p2p_writer_init(&w, request->answer.data, 2 * P2P_VECTOR_MAX_SIZE);
	p2p_put_vector(&w, &applied);
	schema_changes_keep(request->node, &applied);
	p2p_put_vector(&w, &applied);
	request->answer.len = (int) w.length;
	return true;
}

/* Return whether a snapshot shows all rows of a table. The replica may have been refilled since. */
static bool
is_whole_in(Relation rel, Snapshot snapshot)
{
	return rp_table_file(RelationGetRelid(rel), snapshot) == rel->rd_rel->relfilenode &&
		   rp_table_aside_in(RelationGetRelid(rel), snapshot) == RP_NOT_ASIDE;
}

/* Open the table of a request, and find its snapshot. Returns ROWS if this node can answer. */
static P2pFetchResult
table_enter(Request *request)
{
	const P2pFetch *fetch = request->fetch;
	const Kept *older = kept_find(fetch->snapshot);
	Oid relid;

	AcceptInvalidationMessages(); /* schema changes belong to what the sender has seen */
	relid = rp_table_of(fetch->schema, fetch->table);
	if (OidIsValid(relid))
		LockRelationOid(relid, AccessShareLock);
	if (!OidIsValid(relid) || relid != rp_table_of(fetch->schema, fetch->table) ||
		get_rel_relkind(relid) != RELKIND_RELATION || rp_node_is_relay(request->node) ||
		rp_table_refusal(relid, rp_never_replicated_reason) != NULL ||
		rp_table_refusal(relid, rp_system_relation_reason) != NULL || rp_table_is_excluded(relid))
		return P2P_FETCH_NO_REPLICA;
	if (rp_table_aside(relid) != RP_NOT_ASIDE)
		return fetch->step == P2P_FETCH_CONFIRM && rp_is_shell(relid) ? P2P_FETCH_SHELL
																	  : P2P_FETCH_NO_REPLICA;
	request->rel = table_open(relid, NoLock);
	PushActiveSnapshot(older != NULL ? older->snapshot : GetLatestSnapshot());
	request->snapshot = GetActiveSnapshot();
	if (older != NULL && !is_whole_in(request->rel, request->snapshot))
		return P2P_FETCH_NO_REPLICA;
	if (!vector_put(request, older == NULL))
		return request->node->workers[RP_WORKER_CAPTURE].pid != 0 ? P2P_FETCH_CATCHING_UP
																  : P2P_FETCH_BEHIND;
	if (older == NULL && fetch->snapshot != 0)
		(void) kept_add(fetch->snapshot, request->snapshot);
	return P2P_FETCH_ROWS;
}

pg_noreturn static void
definition_refuse(const char *column)
{
	ereport(ERROR, errcode(ERRCODE_DATATYPE_MISMATCH),
			errmsg("column \"%s\" does not exist here, or has another type", column));
}

/*
 * Find the columns of a request in the rows that are read. They are matched by name or by position.
 */
static void
columns_read(const P2pFetch *fetch, TupleDesc desc, bool by_name, Columns *columns)
{
	P2pReader r;

	columns->numbers = palloc_array(AttrNumber, desc->natts);
	columns->codecs = palloc_array(RpCodec, desc->natts);
	p2p_reader_init(&r, fetch->columns.bytes, fetch->columns.length);
	for (columns->n = 0; p2p_reader_left(&r) > 0; columns->n++)
	{
		char *name = rp_codec_get_name(&r);
		int number = by_name ? SPI_fnumber(desc, name) : columns->n + 1;

		if (columns->n == desc->natts || number <= 0)
			definition_refuse(name);
		columns->numbers[columns->n] = (AttrNumber) number;
		rp_codec_init(&columns->codecs[columns->n], TupleDescAttr(desc, number - 1)->atttypid);
		if (rp_codec_get_type(&r) != columns->codecs[columns->n].type)
			definition_refuse(name);
	}
}

static void
row_put(Request *request, Columns *columns, TupleTableSlot *row)
{
	appendStringInfoChar(&request->answer, P2P_FETCH_TAG_ROW);
	for (int i = 0; i < columns->n; i++)
	{
		bool isnull;
		Datum value = slot_getattr(row, columns->numbers[i], &isnull);

		rp_codec_put(&columns->codecs[i], &request->answer, value, isnull);
	}
}

/* Read which types the keys of a request have. ERROR unless they are those of the table. */
static RpCodec *
key_codecs_read(P2pReader *r, Relation rel, const RpTableKey *key)
{
	RpCodec *codecs = palloc_array(RpCodec, key->n);
	bool fits = p2p_get_varint(r) == (uint64) key->n;

	for (int k = 0; k < key->n; k++)
	{
		Form_pg_attribute column = TupleDescAttr(RelationGetDescr(rel), key->columns[k] - 1);

		rp_codec_init(&codecs[k], column->atttypid);
		if (!fits || rp_codec_get_type(r) != codecs[k].type)
			definition_refuse(NameStr(column->attname));
	}
	return codecs;
}

/* Answer KEYS. */
static P2pFetchTag
keys_answer(Request *request, MemoryContext row_memory)
{
	TupleTableSlot *row = table_slot_create(request->rel, NULL);
	RpTableKey key;
	RpCodec *codecs;
	Columns columns;
	Relation index;
	IndexScanDesc scan;
	P2pReader r;

	p2p_reader_init(&r, request->fetch->values.bytes, request->fetch->values.length);
	rp_table_key(request->rel, &key);
	codecs = key_codecs_read(&r, request->rel, &key);
	columns_read(request->fetch, RelationGetDescr(request->rel), true, &columns);
	request->result = P2P_FETCH_FAILED;
	index = index_open(key.index, AccessShareLock);
	scan = rp_index_scan_begin(request->rel, index, request->snapshot, key.n);
	while (p2p_reader_left(&r) > 0 && request->answer.len < ANSWER_BYTES)
	{
		MemoryContext old = MemoryContextSwitchTo(row_memory);
		Datum values[INDEX_MAX_KEYS];
		bool isnull = false;

		for (int k = 0; k < key.n && !isnull; k++)
			values[k] = rp_codec_get(&codecs[k], &r, &isnull);
		if (isnull)
			rp_codec_refuse();
		MemoryContextSwitchTo(old);
		rp_key_scan_restart(scan, &key, values);
		if (index_getnext_slot(scan, ForwardScanDirection, row))
		{
			MemoryContextSwitchTo(row_memory);
			row_put(request, &columns, row);
			MemoryContextSwitchTo(old);
		}
		else
			appendStringInfoChar(&request->answer, P2P_FETCH_TAG_NO_ROW);
		MemoryContextReset(row_memory);
		CHECK_FOR_INTERRUPTS();
	}
	index_endscan(scan);
	index_close(index, NoLock);
	ExecDropSingleTupleTableSlot(row);
	return p2p_reader_left(&r) > 0 ? P2P_FETCH_TAG_MORE : P2P_FETCH_TAG_END;
}

/* Begin the query of a request. */
static Kept *
cursor_open(Request *request)
{
	Kept *cursor = kept_add(request->fetch->cursor, request->snapshot);
	MemoryContext old = MemoryContextSwitchTo(cursor->memory);
	ResourceOwner resources = CurrentResourceOwner;
	RpFetchPlan plan;

	cursor->ended = true;
	cursor->owner = request->rel->rd_rel->relowner;
	/* the planner calls functions of users, whose locks and pins must follow the transaction */
	plan = rp_fetch_plan(request->fetch, request->rel);
	CurrentResourceOwner = cursor->resources;
	cursor->query = CreateQueryDesc(plan.statement, plan.text, request->snapshot, InvalidSnapshot,
									None_Receiver, plan.params, NULL, 0);
	ExecutorStart(cursor->query, 0);
	columns_read(request->fetch, cursor->query->tupDesc, false, &cursor->columns);
	CurrentResourceOwner = resources;
	MemoryContextSwitchTo(old);
	return cursor;
}

/* Answer with the next rows of a cursor. */
static P2pFetchTag
cursor_answer(Request *request, Kept *cursor, MemoryContext row_memory)
{
	MemoryContext old = CurrentMemoryContext;
	ResourceOwner resources = CurrentResourceOwner;
	bool has_more = true;

	request->result = P2P_FETCH_FAILED;
	cursor->ended = true;
	CurrentResourceOwner = cursor->resources;
	for (uint32 n = 0;
		 has_more && n < request->fetch->max_rows && request->answer.len < ANSWER_BYTES; n++)
	{
		TupleTableSlot *row;

		MemoryContextSwitchTo(cursor->query->estate->es_query_cxt);
		row = ExecProcNode(cursor->query->planstate);
		MemoryContextSwitchTo(row_memory);
		has_more = !TupIsNull(row);
		if (has_more)
			row_put(request, &cursor->columns, row);
		MemoryContextReset(row_memory);
	}
	CurrentResourceOwner = resources;
	MemoryContextSwitchTo(old);
	cursor->ended = !has_more;
	return has_more ? P2P_FETCH_TAG_MORE : P2P_FETCH_TAG_END;
}

/* Answer STATISTICS. */
static P2pFetchTag
statistics_answer(Request *request)
{
	RpArg args[] = {rp_arg_oid(RelationGetRelid(request->rel))};
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(STATISTICS_QUERY, SPI_OK_SELECT, args, lengthof(args));
	for (uint64 i = 0; i < n; i++)
	{
		appendStringInfoChar(&request->answer, P2P_FETCH_TAG_ROW);
		for (int column = 1; column <= SPI_tuptable->tupdesc->natts; column++)
			rp_codec_put_text(&request->answer,
							  SPI_getvalue(SPI_tuptable->vals[i], SPI_tuptable->tupdesc, column));
	}
	rp_catalog_close(&catalog);
	return P2P_FETCH_TAG_END;
}

/*
 * Return whether this node is on its own list of the replicas of a table: core/p2p_place.c, rule 4.
 */
static bool
is_listed(const Request *request)
{
	RpPlacement placement;

	return rp_placement_of(RelationGetRelid(request->rel), &placement) &&
		   rp_replica_state(&placement, request->node->members[RP_SELF].name) != P2P_PLACE_NONE;
}

/* Put the rows into the answer, as the owner of their table. */
static void
rows_answer(Request *request, Kept *cursor)
{
	MemoryContext row_memory =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p row", ALLOCSET_DEFAULT_SIZES);
	P2pFetchTag last = P2P_FETCH_TAG_END;
	RpOwner before;

	request->result = P2P_FETCH_UNFIT;
	if (cursor == NULL && !rp_owner_fits(RelationGetRelid(request->rel), request->fetch->owner))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("the table of this name has another owner"));
	rp_owner_begin(cursor != NULL ? cursor->owner : request->rel->rd_rel->relowner, &before);
	if (request->fetch->step == P2P_FETCH_QUERY)
	{
		cursor = cursor_open(request);
	}
	if (cursor != NULL)
		last = cursor_answer(request, cursor, row_memory);
	else if (request->fetch->step == P2P_FETCH_KEYS)
		last = keys_answer(request, row_memory);
	else if (request->fetch->step == P2P_FETCH_STATISTICS)
		last = statistics_answer(request);
	rp_owner_end(&before);
	appendStringInfoChar(&request->answer, (char) last);
	request->result = P2P_FETCH_ROWS;
}

/* Do the step of a request. An ERROR may end this anywhere. */
static void
step_run(void *arg)
{
	Request *request = arg;
	Kept *cursor = kept_find(request->fetch->cursor);
	int level = NewGUCNestLevel();

	request->result = P2P_FETCH_FAILED;
	if (request->fetch->step != P2P_FETCH_MORE)
	{
		request->result = table_enter(request);
		if (request->result == P2P_FETCH_ROWS && request->fetch->step == P2P_FETCH_CONFIRM &&
			(!is_listed(request) || rp_node_is_spoke(request->node)))
			request->result = P2P_FETCH_NO_REPLICA;
		if (request->result == P2P_FETCH_ROWS)
			rows_answer(request, NULL);
	}
	else if (cursor != NULL && cursor->query != NULL)
	{
		PushActiveSnapshot(request->snapshot = cursor->snapshot);
		(void) vector_put(request, false);
		rows_answer(request, cursor);
	}
	else
		request->result = P2P_FETCH_NO_REPLICA;
	if (request->snapshot != NULL)
		PopActiveSnapshot();
	if (request->rel != NULL)
		table_close(request->rel, NoLock);
	AtEOXact_GUC(true, level);
}

/* Do the step in a subtransaction, and let an error replace the answer. */
static void
step_try(Request *request)
{
	ErrorData *error = rp_attempt_any(step_run, request);

	if (error == NULL)
		return;
	if (error->sqlerrcode == ERRCODE_LOCK_NOT_AVAILABLE)
		request->result = P2P_FETCH_BEHIND;
	resetStringInfo(&request->answer);
	rp_codec_put_text(&request->answer, unpack_sql_state(error->sqlerrcode));
	rp_codec_put_text(&request->answer, error->message);
	rp_codec_put_text(&request->answer, error->detail);
	rp_codec_put_text(&request->answer, error->hint);
}

/* Leave a transaction block open after this CALL if and only if anything is kept. */
static void
block_adjust(bool was_open)
{
	transaction = kept != NIL ? rp_exchange_transaction() : InvalidLocalTransactionId;
	if (kept != NIL && !was_open)
	{
		rp_call_holds_snapshot = false; /* the transaction does not end with the answer */
		BeginTransactionBlock();
	}
	else if (kept == NIL && was_open)
		(void) UserAbortTransactionBlock(false);
}

void
rp_serve_fetch(RpNode *node, const P2pFetch *fetch, StringInfo reply)
{
	Request request = {node, fetch, P2P_FETCH_ROWS};
	bool was_open = rp_fetch_is_open();
	RpCopyAnswer answer;
	uint8 result;

	if (!was_open && IsTransactionBlock())
		ereport(ERROR, errcode(ERRCODE_ACTIVE_SQL_TRANSACTION),
				errmsg("there is already a transaction in progress"));
	if (!was_open)
		kept = NIL;
	session_prepare();
	initStringInfo(&request.answer);
	kept_reduce(fetch);
	if (fetch->step != P2P_FETCH_RELEASE && fetch->step != P2P_FETCH_MORE)
		request.result = seen_await(node, fetch);
	if (fetch->step != P2P_FETCH_RELEASE && request.result == P2P_FETCH_ROWS)
		step_try(&request);
	kept_reduce(fetch);
	block_adjust(was_open);

	result = (uint8) request.result;
	rp_answer_begin(&answer, node, reply);
	rp_answer_put(&answer, &result, 1);
	rp_answer_put(&answer, request.answer.data, (size_t) request.answer.len);
	rp_answer_end(&answer);
}
