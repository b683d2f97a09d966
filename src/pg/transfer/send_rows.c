/*
 * send_rows.c
 *	  Sends rows of one table to a joining node, as the current snapshot sees them.
 *
 * The joining node names a table as the snapshot does. Since then, somebody may have given the name
 * to another relation: a lock on a table does not prevent the renaming of its schema. A view in its
 * place would run its functions as a superuser, and another table would send rows to roles that may
 * not read them. So names are looked up in the snapshot, and the table is then locked, checked and
 * read by its oid. It must be replicated, or be one of our own tables that a new node needs.
 *
 * The backend reads rows without the planner (format.c says why). Our own tables are the exception,
 * because lists.c has a condition in SQL for their rows.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/relation.h"
#include "access/relscan.h"
#include "access/stratnum.h"
#include "access/sysattr.h"
#include "access/table.h"
#include "access/tableam.h"
#include "access/transam.h"
#include "access/xact.h"
#include "catalog/pg_class.h"
#include "executor/executor.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/plancache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "query/catalog.h"
#include "rights/owner.h"
#include "rows/key_scan.h"
#include "rows/row_body.h"
#include "server/compat_indexes.h"
#include "server/compat_tables.h"
#include "server/compat_version.h"
#include "support/attempt.h"
#include "support/hash_table.h"
#include "tables/excluded.h"
#include "tables/replica_identity.h"
#include "transfer/altered.h"
#include "transfer/appended_rows.h"
#include "transfer/changed_catalogs.h"
#include "transfer/changed_keys.h"
#include "transfer/format.h"
#include "transfer/lists.h"
#include "transfer/scan.h"
#include "transfer/send_rows.h"

/* After this many skipped rows, the backend checks whether the peer needs a keepalive. */
#define SKIPPED_ROWS 10000

/* How to find and send the rows of changed keys, each row once. */
typedef struct KeyLookup
{
	Relation rel;
	Relation index;
	Oid role; /* for the code of the table */
	TupleTableSlot *found;
	RpRowFormat *format;
	HTAB *sent; /* ctids of the rows that were sent */
} KeyLookup;

static Relation table_lock(const P2pCopy *copy);
static void view_rows_send(RpCopyAnswer *answer, const P2pCopy *copy);
static void special_rows_send(RpCopyAnswer *answer, const P2pCopy *copy);
static void scanned_rows_send(RpCopyAnswer *answer, const P2pCopy *copy, Relation rel);
static void changed_keys_send(RpCopyAnswer *answer, const P2pCopy *copy, const P2pVector *upto,
							  Relation rel);
static void changed_rows_send(RpCopyAnswer *answer, const P2pCopy *copy, const P2pVector *upto,
							  Relation rel);

void
rp_copy_rows(RpCopyAnswer *answer, const P2pCopy *copy, const P2pVector *upto)
{
	Relation rel;

	Assert(IsolationUsesXactSnapshot() && XactReadOnly);
	if (copy->what == P2P_COPY_SPECIAL_ROWS)
	{
		special_rows_send(answer, copy);
		return;
	}
	if (copy->what == P2P_COPY_VIEW_ROWS)
	{
		view_rows_send(answer, copy);
		return;
	}
	rel = table_lock(copy);
	rp_table_unaltered_required(RelationGetRelid(rel), GetActiveSnapshot());
	if (copy->what == P2P_COPY_CHANGED_KEYS || copy->what == P2P_COPY_LOGGED_KEYS ||
		copy->what == P2P_COPY_INSERTED_KEYS)
		changed_keys_send(answer, copy, upto, rel);
	else if (copy->what == P2P_COPY_CHANGED_ROWS || copy->what == P2P_COPY_KEYED_ROWS)
		changed_rows_send(answer, copy, upto, rel);
	else if (copy->what == P2P_COPY_APPENDED_ROWS)
		rp_appended_rows_send(answer, rel, &copy->after, upto);
	else
		scanned_rows_send(answer, copy, rel);
	rp_table_unaltered_required(RelationGetRelid(rel), GetActiveSnapshot());
	table_close(rel, NoLock);
}

/* Raise the ERROR that a joining node may not copy the requested table. */
pg_noreturn static void
table_refuse(const P2pCopy *copy)
{
	ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
			errmsg("a joining node may not copy \"%s.%s\"", copy->schema, copy->table),
			errhint("The join is retried automatically."));
}

/* Lock and open the requested table. ERROR unless it is replicated. */
static Relation
table_lock(const P2pCopy *copy)
{
	bool excluded;
	Oid relid = rp_copy_replicated_table(copy->schema, copy->table, &excluded);

	if (!OidIsValid(relid))
		table_refuse(copy);
	LockRelationOid(relid, AccessShareLock);
	if (get_rel_relkind(relid) != RELKIND_RELATION) /* dropped, or made a view by a rule */
		table_refuse(copy);
	if (rp_table_aside(relid) != RP_NOT_ASIDE)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this node has no complete replica of table \"%s.%s\"", copy->schema,
					   copy->table));
	return table_open(relid, NoLock);
}

/* Return the columns of the table's key. ERROR if it has none. */
static List *
key_columns(Relation rel)
{
	List *columns = rp_copy_key(RelationGetRelid(rel));

	if (columns == NIL)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_OBJECT),
				errmsg("table \"%s\" no longer has a key", RelationGetRelationName(rel)),
				errhint("The join is retried automatically."));
	return columns;
}

/* Begin to read the requested blocks of a table. */
static TableScanDesc
scan_begin(const P2pCopy *copy, Relation rel)
{
	Snapshot snapshot = rp_scan_snapshot(rel, GetActiveSnapshot());
	ItemPointerData first;
	ItemPointerData last;

	if (copy->what != P2P_COPY_ROWS || (copy->first_block == 0 && copy->end_block > MaxBlockNumber))
		return rp_table_scan_begin(rel, snapshot);
	if (copy->first_block > MaxBlockNumber || copy->end_block <= copy->first_block)
		ereport(ERROR, errcode(ERRCODE_PROTOCOL_VIOLATION),
				errmsg("the joining node has requested an invalid range of blocks"));
	ItemPointerSet(&first, (BlockNumber) copy->first_block, 0);
	ItemPointerSet(&last, (BlockNumber) Min(copy->end_block - 1, MaxBlockNumber), MaxOffsetNumber);
	return rp_table_scan_begin_range(rel, snapshot, &first, &last);
}

/* Return whether since_xid or a later transaction wrote a row. */
static bool
row_is_new(TupleTableSlot *slot, TransactionId since_xid)
{
	bool isnull;
	TransactionId xmin =
		DatumGetTransactionId(slot_getsysattr(slot, MinTransactionIdAttributeNumber, &isnull));

	return TransactionIdIsNormal(xmin) && !TransactionIdPrecedes(xmin, since_xid);
}

/*
 * Scan a table. Send the rows of the requested blocks, or all new rows, or the keys of all old
 * ones.
 */
static void
scanned_rows_send(RpCopyAnswer *answer, const P2pCopy *copy, Relation rel)
{
	bool keys = copy->what == P2P_COPY_OLD_KEYS;
	RpRowFormat *format = rp_format_begin(answer, RelationGetDescr(rel),
										  keys ? key_columns(rel) : rp_format_columns(rel));
	TupleTableSlot *slot = table_slot_create(rel, NULL);
	TableScanDesc scan = scan_begin(copy, rel);
	bool range = (scan->rs_flags & SO_TYPE_TIDRANGESCAN) != 0;
	uint64 skipped = 0;

	while (range ? table_scan_getnextslot_tidrange(scan, ForwardScanDirection, slot)
				 : table_scan_getnextslot(scan, ForwardScanDirection, slot))
	{
		if (rp_scan_sees(slot, scan->rs_snapshot, GetActiveSnapshot()) &&
			(copy->what == P2P_COPY_ROWS || row_is_new(slot, copy->since_xid) != keys))
			rp_format_row(format, slot);
		else if (++skipped % SKIPPED_ROWS == 0)
			rp_answer_continue(answer);
	}
	table_endscan(scan);
	ExecDropSingleTupleTableSlot(slot);
	rp_format_end(format);
}

/* Callback of rp_changed_keys_visit(): send the key. */
static void
key_send(TupleTableSlot *key, void *arg)
{
	rp_format_row((RpRowFormat *) arg, key);
}

/*
 * Send the keys that have changed since the vector copy->after. If they cannot be determined, send
 * a row of NULLs at the end.
 */
static void
changed_keys_send(RpCopyAnswer *answer, const P2pCopy *copy, const P2pVector *upto, Relation rel)
{
	RpRowFormat *format = rp_format_begin(answer, RelationGetDescr(rel), key_columns(rel));

	if ((copy->what != P2P_COPY_LOGGED_KEYS &&
		 rp_table_is_altered_after(RelationGetRelid(rel), &copy->after)) ||
		!(copy->what == P2P_COPY_INSERTED_KEYS ? rp_inserted_keys_visit : rp_changed_keys_visit)(
			answer->node, RelationGetRelid(rel), &copy->after, upto, answer, key_send, format))
		rp_format_null_row(format);
	rp_format_end(format);
}

/* Fill in the scan keys that find the row with this key. */
static void
scan_keys_fill(const KeyLookup *lookup, TupleTableSlot *key, ScanKeyData *scan_keys)
{
	Relation index = lookup->index;

	for (int k = 0; k < IndexRelationGetNumberOfKeyAttributes(index); k++)
	{
		int column = index->rd_index->indkey.values[k] - 1;

		rp_scan_key_equal(&scan_keys[k], index, k, key->tts_values[column]);
		if (key->tts_isnull[column])
			scan_keys[k].sk_flags = SK_ISNULL;
	}
}

/* Callback of rp_changed_keys_visit(): send the row with this key, if it exists, once. */
static void
row_of_key_send(TupleTableSlot *key, void *arg)
{
	KeyLookup *lookup = arg;
	int nkeys = IndexRelationGetNumberOfKeyAttributes(lookup->index);
	ScanKeyData scan_keys[INDEX_MAX_KEYS];
	IndexScanDesc scan;
	RpOwner before;
	bool found = false;
	bool sent = true;

	slot_getallattrs(key);
	scan_keys_fill(lookup, key, scan_keys);
	scan = rp_index_scan_begin(lookup->rel, lookup->index,
							   rp_scan_snapshot(lookup->rel, GetActiveSnapshot()), nkeys);
	rp_owner_begin(lookup->role, &before);
	index_rescan(scan, scan_keys, nkeys, NULL, 0);
	while (!found && index_getnext_slot(scan, ForwardScanDirection, lookup->found))
		found = rp_scan_sees(lookup->found, scan->xs_snapshot, GetActiveSnapshot());
	rp_owner_end(&before);
	if (found)
		(void) hash_search(lookup->sent, &lookup->found->tts_tid, HASH_ENTER, &sent);
	if (!sent)
		rp_format_row(lookup->format, lookup->found);
	ExecClearTuple(lookup->found);
	index_endscan(scan);
}

/* Send the rows of the keys in a request. */
static void
requested_rows_send(const P2pCopy *copy, KeyLookup *lookup)
{
	TupleDesc desc = RelationGetDescr(lookup->rel);
	TupleTableSlot *key = MakeSingleTupleTableSlot(desc, &TTSOpsVirtual);
	Bitmapset *columns = rp_relation_key(lookup->rel);
	P2pReader r;

	p2p_reader_init(&r, copy->keys, copy->keys_length);
	while (p2p_reader_left(&r) > 0)
	{
		size_t length;
		const uint8 *bytes = p2p_get_block(&r, P2P_COPY_MAX_KEYS, &length);

		if (r.bad || columns == NULL)
			table_refuse(copy);
		rp_rowbody_key_decode(desc, lookup->role, columns,
							  DatumGetByteaP(rp_arg_bytes(bytes, length).value), key);
		row_of_key_send(key, lookup);
	}
	ExecDropSingleTupleTableSlot(key);
}

/* Send the rows whose keys are in the request, or have changed since the vector copy->after. */
static void
changed_rows_send(RpCopyAnswer *answer, const P2pCopy *copy, const P2pVector *upto, Relation rel)
{
	KeyLookup lookup = {.rel = rel, .role = rel->rd_rel->relowner};

	if (!OidIsValid(rp_relation_key_index(rel)))
		table_refuse(copy);
	lookup.index = index_open(rp_relation_key_index(rel), AccessShareLock);
	lookup.found = table_slot_create(rel, NULL);
	lookup.format = rp_format_begin(answer, RelationGetDescr(rel), rp_format_columns(rel));
	lookup.sent = rp_hash_make("replp2p copied rows", CurrentMemoryContext, 1024,
							   sizeof(ItemPointerData), sizeof(ItemPointerData));
	if (copy->what == P2P_COPY_KEYED_ROWS)
		requested_rows_send(copy, &lookup);
	else if (!rp_changed_keys_visit(answer->node, RelationGetRelid(rel), &copy->after, upto, answer,
									row_of_key_send, &lookup))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("could not determine which rows of table \"%s\" have changed",
					   RelationGetRelationName(rel)),
				errhint("The join is retried automatically."));
	rp_format_end(lookup.format);
	hash_destroy(lookup.sent);
	ExecDropSingleTupleTableSlot(lookup.found);
	index_close(lookup.index, AccessShareLock);
}

/* Sends the rows of a query. */
typedef struct RowReceiver
{
	DestReceiver pub;
	RpCopyAnswer *answer;
	RpRowFormat *format;
} RowReceiver;

static void
receiver_start(DestReceiver *self, int operation, TupleDesc desc)
{
	RowReceiver *receiver = (RowReceiver *) self;
	List *columns = NIL;

	(void) operation;
	for (int i = 1; i <= desc->natts; i++)
		columns = lappend_int(columns, i);
	receiver->format = rp_format_begin(receiver->answer, desc, columns);
}

static bool
receiver_take(TupleTableSlot *slot, DestReceiver *self)
{
	rp_format_row(((RowReceiver *) self)->format, slot);
	return true;
}

static void
receiver_end(DestReceiver *self)
{
	rp_format_end(((RowReceiver *) self)->format);
}

static void
receiver_destroy(DestReceiver *self)
{
	(void) self;
}

/* Return the list of the copied columns in SQL. */
static char *
column_list(Relation rel)
{
	StringInfoData list;
	ListCell *cell;

	initStringInfo(&list);
	foreach(cell, rp_format_columns(rel))
		appendStringInfo(&list, "%s%s", list.len > 0 ? ", " : "",
						 quote_identifier(NameStr(
							 TupleDescAttr(RelationGetDescr(rel), lfirst_int(cell) - 1)->attname)));
	return list.data;
}

/*
 * Return whether a query reads this table, and not another relation that has its name. The query is
 * not planned yet, so no code of that relation has run. Its names are not looked up again, since it
 * holds locks on all that they lead to.
 */
static bool
query_reads(SPIPlanPtr plan, Oid relid)
{
	const CachedPlanSource *source = linitial(SPI_plan_get_plan_sources(plan));
	const Query *query = linitial_node(Query, source->query_list);
	const RangeTblEntry *first = linitial_node(RangeTblEntry, query->rtable);

	return first->rtekind == RTE_RELATION && first->relid == relid;
}

/* Send the rows of a table of replp2p that meet its condition. */
static void
special_rows_send(RpCopyAnswer *answer, const P2pCopy *copy)
{
	RowReceiver receiver = {
		/* DestSPI would make SPI look for the rows, and DestNone would change its result code */
		.pub = {receiver_take, receiver_start, receiver_end, receiver_destroy, DestTuplestore},
		.answer = answer};
	SPIExecuteOptions options = {.read_only = true, .dest = &receiver.pub};
	Oid relid;
	char *condition;
	char *query;
	Relation rel;
	SPIPlanPtr plan;
	RpOwner before;

	if (!rp_copy_special_table(copy->schema, copy->table, &relid, &condition))
		table_refuse(copy);
	rel = table_open(relid, AccessShareLock);
	if (rel->rd_rel->relkind != RELKIND_RELATION)
		table_refuse(copy);
	rp_table_unaltered_required(relid, GetActiveSnapshot());
	query = psprintf("SELECT %s FROM ONLY %s %s", column_list(rel),
					 quote_qualified_identifier(get_namespace_name(RelationGetNamespace(rel)),
												RelationGetRelationName(rel)),
					 condition);
	rp_owner_begin(rel->rd_rel->relowner, &before);
	if (SPI_connect() != SPI_OK_CONNECT)
		elog(ERROR, "could not connect to SPI");
	plan = SPI_prepare(query, 0, NULL);
	if (plan == NULL)
		elog(ERROR, "could not prepare \"%s\"", query);
	if (!query_reads(plan, relid))
		table_refuse(copy);
	if (SPI_execute_plan_extended(plan, &options) != SPI_OK_SELECT)
		elog(ERROR, "unexpected result of \"%s\"", query);
	if (SPI_finish() != SPI_OK_FINISH)
		elog(ERROR, "could not finish SPI");
	rp_owner_end(&before);
	rp_table_unaltered_required(relid, GetActiveSnapshot());
	table_close(rel, NoLock);
}

typedef struct ViewRequest
{
	RpCopyAnswer *answer;
	P2pCopy copy;
	Relation rel;
} ViewRequest;

static void
view_scan(void *arg)
{
	ViewRequest *request = arg;

	scanned_rows_send(request->answer, &request->copy, request->rel);
	/* replp2p.table_changes has only tables */
	rp_row_type_unchanged_required(RelationGetRelid(request->rel), GetActiveSnapshot());
}

/* Send the rows of a materialized view. If that fails, end them with bytes that COPY rejects. */
static void
view_rows_send(RpCopyAnswer *answer, const P2pCopy *copy)
{
	static const char invalid[] = {0x7f, 0, '\n'};
	ViewRequest request = {answer, *copy,
						   try_relation_open(rp_copy_materialized_view(copy->schema, copy->table),
											 AccessShareLock)};

	request.copy.what = P2P_COPY_ROWS;
	if (request.rel == NULL)
		table_refuse(copy);
	if (rp_attempt_any(view_scan, &request) != NULL)
		rp_answer_put(answer, invalid, sizeof(invalid));
	relation_close(request.rel, NoLock);
}
