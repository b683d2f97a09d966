/*
 * decode.c
 *	  The output plugin "replp2p": encodes decoded changes as items of the body.
 *
 * The library is its own output plugin, so that capture can decode in its own process. Other
 * processes cannot use it (plugin_startup).
 *
 * For example, table items (id, name, price) has the key id. The statement
 * "UPDATE items SET price = 12 WHERE id = 7" becomes this in the body:
 *
 *	  BEGIN     seq, stamp, deps
 *	  RELATION  number 0 is public.items (id, name, price); only once in each body
 *	  UPDATE    table 0, new row (7, 'pen', 12); no old row, because the key is the same
 *	  COMMIT
 *
 * When callbacks run. The callbacks of a transaction run while capture processes its commit
 * record, because the plugin does not support two-phase decoding. So capture->commit
 * describes the transaction whose changes arrive. There is one exception: when running
 * transactions need more memory than the limit (memory.c), the server hands over changes
 * of one of them before it commits, between stream_start and stream_stop. They go to its spool
 * (spool.c).
 *
 * What callbacks may do. They run inside a transaction of the server that will be aborted, with a
 * historic snapshot. They look up catalogs, write to capture's memory, and append parts of large
 * transactions to the log or to a spool. They do nothing else.
 *
 * A transaction gets its seq and its stamp with its first replicated change, a spooled one when it
 * commits. A transaction without replicated changes gets neither.
 *
 * If a running (sub)transaction aborts while its changes are decoded, a catalog lookup may raise
 * an ERROR. The server catches it, and calls stream_stop in the middle of a change. The incomplete
 * change is then discarded, and so is the description of a table that was being built.
 *
 *	  INSERT    the new row
 *	  UPDATE    the new row, all columns; the old key if it differs; a shape (decode_shape.c)
 *	  DELETE    the old key
 *	  VALUES    the key and one column, from an insert into replp2p.sent_values
 *				(capture/value_sender.c)
 *	  LOAD		a whole row, likewise. A TRUNCATE precedes the first one
 *
 * If the table has no key, updates and deletes contain the whole old row (guard/keyless.c).
 * They also contain it if this node has no replica of the table (apply/write/key.c).
 *
 * If the table has counters (set_column_merge), updates and deletes always contain the old key and
 * the old values of the counters. Receivers need the difference between the old and the new value.
 *
 * If the table has the handler by_column, an update always has an old row, too. That row marks the
 * columns which the update has left as they were. Their old values are not sent.
 *
 * An UPDATE that leaves a TOAST value unchanged has only a pointer to it. The value is taken from
 * the old row if the WAL contains it there. Otherwise decode_toast.c decides whether the value is
 * sent, referred to or omitted.
 *
 * Two kinds of changes cannot be sent, and stop capture (unsendable.c). One is an update or delete
 * whose old row is needed, but is not in the WAL, or too large to be read there (wal/wal_read.c).
 * The other is a change whose row is too large for a batch, or has a value that the output function
 * of its type rejects.
 */
#include "postgres.h"

#include "access/detoast.h"
#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "port/pg_bswap.h"
#include "replication/output_plugin.h"
#include "storage/ipc.h"
#include "storage/pmsignal.h"
#include "utils/array.h"
#include "utils/datum.h"
#include "utils/inval.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "capture/anchors.h"
#include "capture/batch.h"
#include "capture/captured.h"
#include "capture/decode.h"
#include "capture/decode_relation.h"
#include "capture/decode_shape.h"
#include "capture/decode_toast.h"
#include "capture/feed.h"
#include "capture/memory.h"
#include "capture/open_transactions.h"
#include "capture/spool.h"
#include "capture/unguarded.h"
#include "capture/unsendable.h"
#include "capture/value_sender.h"
#include "node/names.h"
#include "server/compat_decoding.h"
#include "server/compat_origins.h"
#include "server/compat_values.h"
#include "server/reorder_buffer.h"
#include "support/crashpoint.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "values/datum_text.h"

/* An item, and each value, need at most this many bytes besides the value itself. */
#define ITEM_OVERHEAD 32
/* More than a BEGIN, a COMMIT and the description of a table need. */
#define TRANSACTION_OVERHEAD (1024 * 1024)
#define VALUE_OVERHEAD 16
/* The shortest time between two resets of the system caches, since one costs milliseconds. */
#define CACHES_RESET_US INT64CONST(1000000)
/* In large transactions, the death of the postmaster is checked after this many changes. */
#define CHANGES_PER_CHECK 1024

#define NO_OLD_ROW "The old row is not in the WAL, or is too large to be read."

StaticAssertDecl(RP_MAX_BATCH_KB * 1024 * RP_PART_BATCHES + P2P_BATCH_MAX_ROW +
						 TRANSACTION_OVERHEAD <
					 P2P_BATCH_MAX_BODY,
				 "a row must fit after an incomplete part");

/* One row of a change, by attribute. */
typedef struct Row
{
	Datum *values;
	bool *nulls;
	bool is_resolved;       /* RpDecodeColumn.unchanged is about this row */
	bool only_old;          /* an old row: only key and counters are sent */
	AttrNumber only_column; /* only the key and this column are sent; 0: all */
	bool is_loaded;         /* it is part of a reload */
	bool marks_unchanged;   /* the old row of an update, for by_column */
} Row;

/* The capture worker of this process; NULL: it must not use the plugin. */
static RpCapture *attached = NULL;
/* While a transaction is spooled: the (sub)transaction of the current change. */
static TransactionId subtransaction;
/* The top transaction of the current change. */
static TransactionId top_transaction;
/* Those of a transaction that is decoded whole, and those of the current transaction. */
static RpShapeNotes whole_notes;
static RpShapeNotes *notes = &whole_notes;

extern PGDLLEXPORT void _PG_output_plugin_init(OutputPluginCallbacks *callbacks);

static void plugin_startup(LogicalDecodingContext *ctx, OutputPluginOptions *options, bool is_init);
static void plugin_begin(LogicalDecodingContext *ctx, ReorderBufferTXN *txn);
static void plugin_change(LogicalDecodingContext *ctx, ReorderBufferTXN *txn, Relation relation,
						  ReorderBufferChange *change);
static void plugin_truncate(LogicalDecodingContext *ctx, ReorderBufferTXN *txn, int nrelations,
							Relation relations[], ReorderBufferChange *change);
static void plugin_message(LogicalDecodingContext *ctx, ReorderBufferTXN *txn, XLogRecPtr lsn,
						   bool transactional, const char *prefix, Size size, const char *message);
static void plugin_commit(LogicalDecodingContext *ctx, ReorderBufferTXN *txn, XLogRecPtr lsn);
static bool plugin_filter_by_origin(LogicalDecodingContext *ctx, RepOriginId origin);

static void plugin_stream_start(LogicalDecodingContext *ctx, ReorderBufferTXN *txn);
static void plugin_stream_stop(LogicalDecodingContext *ctx, ReorderBufferTXN *txn);
static void plugin_stream_change(LogicalDecodingContext *ctx, ReorderBufferTXN *txn,
								 Relation relation, ReorderBufferChange *change);
static void plugin_stream_truncate(LogicalDecodingContext *ctx, ReorderBufferTXN *txn,
								   int nrelations, Relation relations[],
								   ReorderBufferChange *change);
static void plugin_stream_abort(LogicalDecodingContext *ctx, ReorderBufferTXN *txn, XLogRecPtr lsn);
static void plugin_stream_commit(LogicalDecodingContext *ctx, ReorderBufferTXN *txn,
								 XLogRecPtr lsn);

static bool is_older_than_catalogs(const RpCapture *capture, const ReorderBufferTXN *txn);
static void commit_check(const RpCapture *capture, const ReorderBufferTXN *txn);
static void catalog_changes_check(RpCapture *capture, const ReorderBufferTXN *txn);
static void change_begin(RpCapture *capture);
static void change_end(RpCapture *capture, int64 rows);
static void put_insert(RpCapture *capture, RpDecodeRelation *entry, TupleDesc desc,
					   ReorderBufferChange *change);
static void put_update(RpCapture *capture, RpDecodeRelation *entry, TupleDesc desc,
					   ReorderBufferChange *change);
static void put_delete(RpCapture *capture, RpDecodeRelation *entry, TupleDesc desc,
					   ReorderBufferChange *change);
static void put_sent_values(RpCapture *capture, TupleDesc desc, ReorderBufferChange *change);
static void item_put(RpCapture *capture, RpDecodeRelation *entry, P2pTag tag, const Row *old_row,
					 const Row *new_row);
static void item_discard(RpCapture *capture, const RpDecodeRelation *entry, size_t start);
static bool is_about_value(const ErrorData *error);
static void change_refuse(RpCapture *capture, const RpDecodeRelation *entry, const char *detail);
static void relation_describe(RpCapture *capture, RpDecodeRelation *entry);
static void resolve_toast(RpCapture *capture, RpDecodeRelation *entry, bool has_old);
static void anchors_make(RpCapture *capture, const RpDecodeRelation *entry);
static bool key_differs(RpDecodeRelation *entry);
static void put_row(RpCapture *capture, RpDecodeRelation *entry, const Row *row);
static void put_value(RpCapture *capture, RpDecodeColumn *column, Datum datum);

/* Return the callbacks of the plugin to the server. */
void
_PG_output_plugin_init(OutputPluginCallbacks *callbacks)
{
	callbacks->startup_cb = plugin_startup;
	callbacks->begin_cb = plugin_begin;
	callbacks->change_cb = plugin_change;
	callbacks->truncate_cb = plugin_truncate;
	callbacks->message_cb = plugin_message;
	callbacks->commit_cb = plugin_commit;
	callbacks->filter_by_origin_cb = plugin_filter_by_origin;
	callbacks->stream_start_cb = plugin_stream_start;
	callbacks->stream_stop_cb = plugin_stream_stop;
	callbacks->stream_change_cb = plugin_stream_change;
	callbacks->stream_truncate_cb = plugin_stream_truncate;
	callbacks->stream_message_cb = plugin_message;
	callbacks->stream_abort_cb = plugin_stream_abort;
	callbacks->stream_commit_cb = plugin_stream_commit;

	/*
	 * pg_upgrade re-creates the old cluster's slots in the new cluster, without decoding anything
	 */
	if (IsBinaryUpgrade)
	{
		callbacks->startup_cb = NULL;
		callbacks->filter_by_origin_cb = NULL;
	}
}

/* Allow the plugin in this process, and direct its output to this capture state. */
void
rp_decode_attach(RpCapture *capture)
{
	attached = capture;
}

/* Start decoding; ERROR in any process but the capture worker. */
static void
plugin_startup(LogicalDecodingContext *ctx, OutputPluginOptions *options, bool is_init)
{
	(void) is_init;
	if (attached == NULL)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("output plugin \"%s\" serves its own capture worker only", RP_PLUGIN_NAME),
				errhint("Use another output plugin, such as pgoutput, to decode changes "
						"yourself."));
	ctx->output_plugin_private = attached;
	options->output_type = OUTPUT_PLUGIN_BINARY_OUTPUT;
	options->receive_rewrites = false;
}

/* Begin the decoding of a whole transaction: its changes follow. */
static void
plugin_begin(LogicalDecodingContext *ctx, ReorderBufferTXN *txn)
{
	RpCapture *capture = ctx->output_plugin_private;
	bool changes_catalogs = capture->commit.changes_catalogs || rbtxn_has_catalog_changes(txn);

	commit_check(capture, txn);
	catalog_changes_check(capture, txn);
	notes = &whole_notes;
	notes->shape.table = notes->upserted = InvalidOid;
	notes->has_on_conflict = false;
	if (changes_catalogs || !rp_transaction_stays_in_memory(capture, txn->first_lsn))
		capture->repeatable = false;
	if (!changes_catalogs && !is_older_than_catalogs(capture, txn))
		rp_decode_relations_hold();
}

/* Return whether another transaction has changed catalogs since this one began. */
static bool
is_older_than_catalogs(const RpCapture *capture, const ReorderBufferTXN *txn)
{
	return txn->first_lsn < capture->catalogs_lsn;
}

/* Check that the transaction is the one of the current commit record, and can be sent. */
static void
commit_check(const RpCapture *capture, const ReorderBufferTXN *txn)
{
	if (!capture->commit.known || capture->commit.xid != txn->xid || capture->tx.open)
		elog(ERROR, "decoding transaction %u, which is not at its commit record", txn->xid);
	rp_unsendable_check(capture->node, txn->xid);
}

/*
 * Clear `repeatable` if decoding this transaction again might see other catalog contents.
 *
 * That is possible if catalogs changed while the transaction ran, in a way that locks on its
 * tables do not prevent: a schema or a type was renamed, for example. The server's caches may then
 * hold entries that are newer than the transaction's snapshot. Afterwards they may hold entries
 * that are too old for the following transactions, until the caches are reset. After a start that
 * is done at once, because peers may have a batch that was made with correct entries.
 */
static void
catalog_changes_check(RpCapture *capture, const ReorderBufferTXN *txn)
{
	bool older = is_older_than_catalogs(capture, txn);

	if (capture->caches_may_be_stale &&
		((!capture->started && !older) ||
		 rp_monotonic_us() - capture->caches_reset_us >= CACHES_RESET_US))
	{
		InvalidateSystemCaches();
		capture->caches_reset_us = rp_monotonic_us();
		capture->caches_may_be_stale = false;
	}
	if (older || capture->caches_may_be_stale)
		capture->repeatable = false;
	capture->caches_may_be_stale |= older;
}

/* Write one row change. */
static void
plugin_change(LogicalDecodingContext *ctx, ReorderBufferTXN *txn, Relation relation,
			  ReorderBufferChange *change)
{
	RpCapture *capture = ctx->output_plugin_private;
	static uint64 changes = 0;
	RpDecodeRelation *entry;
	MemoryContext old = MemoryContextSwitchTo(capture->change_memory);

	top_transaction = txn->xid;
	entry = rp_decode_relation(relation, capture->protocol);
	/* a row of this table can change what is replicated of other tables */
	if (entry->is_rule)
		rp_decode_rules_changed();
	if (entry->is_sent_values && change->action == REORDER_BUFFER_CHANGE_INSERT)
		put_sent_values(capture, RelationGetDescr(relation), change);
	/* the sender of a message deletes its row again, and only the insert is sent */
	else if (entry->replicated &&
			 (!entry->keeps_no_rows || change->action == REORDER_BUFFER_CHANGE_INSERT))
	{
		rp_unguarded_check(capture->node, relation, change->lsn);
		switch (change->action)
		{
			case REORDER_BUFFER_CHANGE_INSERT:
				put_insert(capture, entry, RelationGetDescr(relation), change);
				break;
			case REORDER_BUFFER_CHANGE_UPDATE:
				put_update(capture, entry, RelationGetDescr(relation), change);
				break;
			case REORDER_BUFFER_CHANGE_DELETE:
				put_delete(capture, entry, RelationGetDescr(relation), change);
				break;
			default:
				elog(ERROR, "unexpected change %d", (int) change->action);
		}
		capture->tx.changes_schema |= entry->is_schema_log;
		capture->awaits_flush |= entry->is_ours;
		if (++changes % CHANGES_PER_CHECK == 0 && !PostmasterIsAlive())
			proc_exit(1);
	}
	notes->has_on_conflict = false; /* also if the table is excluded */
	MemoryContextSwitchTo(old);
	MemoryContextReset(capture->change_memory);
}

/* Write a TRUNCATE of the replicated tables among relations. */
static void
plugin_truncate(LogicalDecodingContext *ctx, ReorderBufferTXN *txn, int nrelations,
				Relation relations[], ReorderBufferChange *change)
{
	RpCapture *capture = ctx->output_plugin_private;
	MemoryContext old = MemoryContextSwitchTo(capture->change_memory);
	uint32 *relnos = palloc(P2P_MAX_TRUNCATED * sizeof(uint32));
	uint8 flags = 0;
	int i = 0;

	(void) txn;
	if (change->data.truncate.cascade)
		flags |= P2P_TRUNCATE_CASCADE;
	if (change->data.truncate.restart_seqs)
		flags |= P2P_TRUNCATE_RESTART_SEQS;

	/* More tables than an item holds go in several items. */
	while (i < nrelations)
	{
		uint32 n = 0;

		for (; i < nrelations && n < P2P_MAX_TRUNCATED; i++)
		{
			RpDecodeRelation *entry = rp_decode_relation(relations[i], capture->protocol);

			if (entry->is_rule)
				rp_decode_rules_changed();
			if (!entry->replicated)
				continue;
			rp_unguarded_check(capture->node, relations[i], change->lsn);
			if (n == 0)
				change_begin(capture);
			relation_describe(capture, entry);
			relnos[n++] = entry->relno;
		}
		if (n == 0)
			break;
		rp_body_reserve(capture, ITEM_OVERHEAD + (size_t) n * 5);
		p2p_body_put_truncate(&capture->out->writer, flags, relnos, n);
		change_end(capture, n);
	}
	MemoryContextSwitchTo(old);
	MemoryContextReset(capture->change_memory);
}

/* The only messages are those of feed.c. */
static void
plugin_message(LogicalDecodingContext *ctx, ReorderBufferTXN *txn, XLogRecPtr lsn,
			   bool transactional, const char *prefix, Size size, const char *message)
{
	const RpFedNote *note = (const RpFedNote *) message;

	if (note->kind == RP_WAL_NOTE_VALUE || note->kind == RP_WAL_NOTE_REFERENCE)
		rp_decode_toast_expect(&note->value, txn->xid);
	else
		rp_decode_shape_expect(notes, note->kind, &note->shape, size - offsetof(RpFedNote, shape));
}

/* End the transaction, if it has replicated changes. */
static void
plugin_commit(LogicalDecodingContext *ctx, ReorderBufferTXN *txn, XLogRecPtr lsn)
{
	RpCapture *capture = ctx->output_plugin_private;

	(void) txn;
	(void) lsn;
	rp_decode_relations_release();
	if (capture->tx.open)
		rp_transaction_commit(capture);
}

/* Begin a run: changes of a transaction that is still running follow. */
static void
plugin_stream_start(LogicalDecodingContext *ctx, ReorderBufferTXN *txn)
{
	catalog_changes_check(ctx->output_plugin_private, txn);
	notes = rp_spool_start(ctx->output_plugin_private, txn->xid);
}

/* End the run. After an error in the transaction this may be in the middle of a change. */
static void
plugin_stream_stop(LogicalDecodingContext *ctx, ReorderBufferTXN *txn)
{
	/* after an error, the server has aborted the transaction in which callbacks run */
	if (!IsTransactionState())
		rp_feed_run_interrupted(txn->xid);
	rp_spool_stop(ctx->output_plugin_private);
	rp_decode_relations_recover();
}

/* Note the subtransaction of the next change, and make sure that the server reports its abort. */
static void
subtransaction_enter(ReorderBufferTXN *txn)
{
	subtransaction = txn->xid;
	rp_reorder_abort_request(txn);
}

/* Write one row change of a running transaction, or of one of its subtransactions. */
static void
plugin_stream_change(LogicalDecodingContext *ctx, ReorderBufferTXN *txn, Relation relation,
					 ReorderBufferChange *change)
{
	subtransaction_enter(change->txn);
	plugin_change(ctx, txn, relation, change);
}

/* Write a TRUNCATE of a running transaction, or of one of its subtransactions. */
static void
plugin_stream_truncate(LogicalDecodingContext *ctx, ReorderBufferTXN *txn, int nrelations,
					   Relation relations[], ReorderBufferChange *change)
{
	subtransaction_enter(change->txn);
	plugin_truncate(ctx, txn, nrelations, relations, change);
}

/* Remove the spooled changes of an aborted transaction, or of an aborted subtransaction. */
static void
plugin_stream_abort(LogicalDecodingContext *ctx, ReorderBufferTXN *txn, XLogRecPtr lsn)
{
	(void) lsn;
	rp_spool_abort(ctx->output_plugin_private, txn->toptxn != NULL ? txn->toptxn->xid : txn->xid,
				   txn->xid);
}

/* Write a spooled transaction to the log: it has committed, and all its changes are decoded. */
static void
plugin_stream_commit(LogicalDecodingContext *ctx, ReorderBufferTXN *txn, XLogRecPtr lsn)
{
	(void) lsn;
	commit_check(ctx->output_plugin_private, txn);
	rp_spool_commit(ctx->output_plugin_private, txn->xid);
}

/* Prepare for a replicated change: begin the transaction, a new part of it, or a new chunk. */
static void
change_begin(RpCapture *capture)
{
	if (capture->spool != NULL)
		rp_spool_change_prepare(capture, subtransaction);
	else
		rp_transaction_change_prepare(capture);
}

/* Count a change that is complete. */
static void
change_end(RpCapture *capture, int64 rows)
{
	if (capture->spool != NULL)
		rp_spool_change_end(capture, rows);
	else
	{
		capture->tx.changes += rows;
		capture->tx.nitems++;
	}
}

/*
 * Skip transactions of apply and of joins: other nodes get these changes from their origin. After a
 * start, also skip those that need no decoding any more.
 */
static bool
plugin_filter_by_origin(LogicalDecodingContext *ctx, RepOriginId origin)
{
	RpCapture *capture = ctx->output_plugin_private;

	if (rp_record_is_obsolete(capture))
		return true;
	if (origin == InvalidRepOriginId)
		return false;
	return origin == RP_COPY_ORIGIN || rp_capture_origin_slot(capture, origin) >= 0;
}

/* Write an insert. */
static void
put_insert(RpCapture *capture, RpDecodeRelation *entry, TupleDesc desc, ReorderBufferChange *change)
{
	Row row = {entry->new_values, entry->new_nulls, true, false};

	heap_deform_tuple(RP_CHANGE_TUPLE(change->data.tp.newtuple), desc, entry->new_values,
					  entry->new_nulls);
	resolve_toast(capture, entry, false);
	item_put(capture, entry, P2P_TAG_INSERT, NULL, &row);
}

/*
 * Write an update. It contains the old key only if the key has changed, or the table has counters
 * or the handler by_column.
 */
static void
put_update(RpCapture *capture, RpDecodeRelation *entry, TupleDesc desc, ReorderBufferChange *change)
{
	Row new_row = {entry->new_values, entry->new_nulls, true, false};
	Row old_row = {entry->old_values, entry->old_nulls, false, entry->has_key && !entry->is_shell};
	HeapTuple old_tuple = RP_CHANGE_TUPLE(change->data.tp.oldtuple);
	bool send_old;

	if (entry->full && old_tuple == NULL)
	{
		change_refuse(capture, entry, NO_OLD_ROW);
		return;
	}
	heap_deform_tuple(RP_CHANGE_TUPLE(change->data.tp.newtuple), desc, entry->new_values,
					  entry->new_nulls);
	if (old_tuple != NULL)
		heap_deform_tuple(old_tuple, desc, entry->old_values, entry->old_nulls);
	resolve_toast(capture, entry, old_tuple != NULL);
	old_row.marks_unchanged = entry->by_column;
	send_old = old_tuple != NULL &&
			   (!old_row.only_old || entry->has_counters || entry->by_column || key_differs(entry));
	item_put(capture, entry, P2P_TAG_UPDATE, send_old ? &old_row : NULL, &new_row);
}

/* Write a delete. */
static void
put_delete(RpCapture *capture, RpDecodeRelation *entry, TupleDesc desc, ReorderBufferChange *change)
{
	Row row = {entry->old_values, entry->old_nulls, false, entry->has_key && !entry->is_shell};

	if (change->data.tp.oldtuple == NULL)
	{
		change_refuse(capture, entry, NO_OLD_ROW);
		return;
	}
	heap_deform_tuple(RP_CHANGE_TUPLE(change->data.tp.oldtuple), desc, entry->old_values,
					  entry->old_nulls);
	item_put(capture, entry, P2P_TAG_DELETE, &row, NULL);
}

/* Write the TRUNCATE with which a reload begins. */
static void
put_reload(RpCapture *capture, RpDecodeRelation *entry)
{
	change_begin(capture);
	relation_describe(capture, entry);
	rp_body_reserve(capture, ITEM_OVERHEAD);
	p2p_body_put_truncate(&capture->out->writer, P2P_TRUNCATE_RELOAD, &entry->relno, 1);
	change_end(capture, 1);
}

/* Write the values that a row of replp2p.sent_values has for another table. */
static void
put_sent_values(RpCapture *capture, TupleDesc desc, ReorderBufferChange *change)
{
	HeapTuple sent = RP_CHANGE_TUPLE(change->data.tp.newtuple);
	bool isnull;
	Oid relid = DatumGetObjectId(rp_tuple_column(sent, RP_ANUM_SENT_RELATION, desc, &isnull));
	int column = DatumGetInt32(rp_tuple_column(sent, RP_ANUM_SENT_COLUMN, desc, &isnull));
	ArrayType *array = DatumGetArrayTypeP(rp_tuple_column(sent, RP_ANUM_SENT_ROWS, desc, &isnull));
	int64 chunk = DatumGetInt64(rp_tuple_column(sent, RP_ANUM_SENT_CHUNK, desc, &isnull));
	Relation table = RelationIdGetRelation(relid);
	RpDecodeRelation *entry;
	Datum *tuples;
	int n;

	if (!RelationIsValid(table))
		return;
	capture->repeatable = false;
	entry = rp_decode_relation(table, capture->protocol);
	if (column == RP_WHOLE_ROWS && chunk == 0 && entry->replicated)
		put_reload(capture, entry);
	deconstruct_array(array, BYTEAOID, -1, false, TYPALIGN_INT, &tuples, NULL, &n);
	for (int i = 0; i < n && entry->replicated; i++)
	{
		Row row = {entry->new_values,      entry->new_nulls, false, false, column,
				   column == RP_WHOLE_ROWS};
		HeapTupleData tuple = {.t_data = rp_composite_copy(tuples[i])}; /* aligned */

		tuple.t_len = HeapTupleHeaderGetDatumLength(tuple.t_data);
		heap_deform_tuple(&tuple, RelationGetDescr(table), row.values, row.nulls);
		item_put(capture, entry, row.is_loaded ? P2P_TAG_INSERT : P2P_TAG_VALUES, NULL, &row);
	}
	RelationClose(table);
}

/* Write the item of a change, unless its rows cannot be encoded. */
static void
item_put(RpCapture *capture, RpDecodeRelation *entry, P2pTag tag, const Row *old_row,
		 const Row *new_row)
{
	P2pWriter *writer = &capture->out->writer;
	size_t start;

	change_begin(capture);
	relation_describe(capture, entry);
	start = writer->length;
	PG_TRY();
	{
		rp_body_reserve(capture, ITEM_OVERHEAD + sizeof(RpShapeNote));
		if (tag == P2P_TAG_INSERT && new_row->is_loaded)
			p2p_body_put_load(writer, entry->relno);
		else if (tag == P2P_TAG_INSERT)
			rp_decode_put_insert(notes, writer, entry);
		else if (tag == P2P_TAG_UPDATE)
			rp_decode_put_update(notes, writer, entry, old_row != NULL);
		else if (tag == P2P_TAG_VALUES)
			p2p_body_put_values(writer, entry->relno);
		else
			p2p_body_put_delete(writer, entry->relno);
		if (old_row != NULL)
			put_row(capture, entry, old_row);
		if (new_row != NULL)
			put_row(capture, entry, new_row);
		/* fail now if the body has no room left for what its transaction may add */
		if (writer->length > P2P_BATCH_MAX_BODY - TRANSACTION_OVERHEAD)
			rp_body_reserve(capture, TRANSACTION_OVERHEAD);
		change_end(capture, 1);
		if (new_row != NULL && new_row->is_resolved)
			anchors_make(capture, entry);
	}
	PG_CATCH();
	{
		item_discard(capture, entry, start);
	}
	PG_END_TRY();
}

/*
 * After an ERROR: remove an incomplete item whose rows cannot be encoded. Any other ERROR is
 * rethrown. Resources that an output function has left behind are released when the server aborts
 * the transaction in which callbacks run.
 */
static void
item_discard(RpCapture *capture, const RpDecodeRelation *entry, size_t start)
{
	ErrorData *error;

	MemoryContextSwitchTo(capture->change_memory);
	error = CopyErrorData();
	if (!is_about_value(error))
		PG_RE_THROW();
	FlushErrorState();
	capture->out->writer.length = start;
	change_refuse(capture, entry,
				  psprintf("Its row cannot be encoded: %s.%s%s", error->message,
						   error->detail != NULL ? " " : "",
						   error->detail != NULL ? error->detail : ""));
}

/* Return whether an error says that a value is invalid or too large, so that it would recur. */
static bool
is_about_value(const ErrorData *error)
{
	int category = ERRCODE_TO_CATEGORY(error->sqlerrcode);

	return category == ERRCODE_PROGRAM_LIMIT_EXCEEDED || category == ERRCODE_DATA_EXCEPTION ||
		   category == ERRCODE_FEATURE_NOT_SUPPORTED ||
		   error->sqlerrcode == ERRCODE_DATATYPE_MISMATCH ||
		   (error->message_id != NULL &&
			strcmp(error->message_id, "invalid memory alloc request size %zu") == 0);
}

/* Stop at a change that cannot be sent. In a spool, that waits for the commit. */
static void
change_refuse(RpCapture *capture, const RpDecodeRelation *entry, const char *detail)
{
	rp_unsendable_note(top_transaction, capture->spool != NULL ? subtransaction : top_transaction,
					   psprintf("a change of table \"%s.%s\"", entry->description.schema,
								entry->description.name),
					   detail);
	if (capture->spool == NULL)
		rp_unsendable_check(capture->node, top_transaction);
	Assert(capture->spool != NULL);
	capture->repeatable = false; /* an error can depend on max_stack_depth */
}

/* Describe the table in the body, unless the body does so already. */
static void
relation_describe(RpCapture *capture, RpDecodeRelation *entry)
{
	if (entry->body == capture->out->number)
		return;
	entry->relno = rp_body_describe(capture, &entry->description, entry->description_size);
	entry->body = capture->out->number;
	RP_CRASH_POINT("capture_table_described");
}

/*
 * Decide how to send the TOAST values of which the WAL has only pointers. The old row contains the
 * value if the table has REPLICA IDENTITY FULL, or if the column belongs to the key.
 */
static void
resolve_toast(RpCapture *capture, RpDecodeRelation *entry, bool has_old)
{
	for (uint32 i = 0; i < entry->description.ncolumns; i++)
	{
		RpDecodeColumn *column = &entry->columns[i];
		int attno = column->attno;

		column->unchanged.way = RP_UNCHANGED_SENT;
		if (column->length != -1 || entry->new_nulls[attno] ||
			!VARATT_IS_EXTERNAL_ONDISK(DatumGetPointer(entry->new_values[attno])))
			continue;
		if (has_old && (entry->full || column->key) && !entry->old_nulls[attno] &&
			!VARATT_IS_EXTERNAL_ONDISK(DatumGetPointer(entry->old_values[attno])))
			entry->new_values[attno] = entry->old_values[attno];
		else
			rp_decode_toast_resolve(capture, column, &entry->new_values[attno], top_transaction);
	}
}

/* Offer the unchanged values that the last change has sent to later changes. */
static void
anchors_make(RpCapture *capture, const RpDecodeRelation *entry)
{
	for (uint32 i = 0; i < entry->description.ncolumns; i++)
	{
		const RpUnchanged *sent = &entry->columns[i].unchanged;

		if (unlikely(sent->way == RP_UNCHANGED_ANCHOR))
			rp_anchor_make(capture, &sent->key, i, sent->anchor.size);
	}
}

/* Does the key of the old row differ from that of the new row? */
static bool
key_differs(RpDecodeRelation *entry)
{
	for (uint32 i = 0; i < entry->description.ncolumns; i++)
	{
		RpDecodeColumn *column = &entry->columns[i];
		int attno = column->attno;

		if (!column->key || column->unchanged.way >= RP_UNCHANGED_REFERENCE)
			continue;
		if (entry->old_nulls[attno] != entry->new_nulls[attno])
			return true;
		if (!entry->new_nulls[attno] &&
			!datum_image_eq(entry->old_values[attno], entry->new_values[attno], column->byval,
							column->length))
			return true;
	}
	return false;
}

/*
 * Return whether an update has stored the same bytes again. The old row must be complete. A TOAST
 * value that is still on disk is not read: the WAL has each value that an update has stored.
 */
static bool
column_is_unchanged(const RpDecodeRelation *entry, const RpDecodeColumn *column)
{
	int a = column->attno;
	Datum old = entry->old_values[a];
	Datum new = entry->new_values[a];

	if (entry->old_nulls[a] || entry->new_nulls[a])
		return entry->old_nulls[a] == entry->new_nulls[a];
	if (old == new || (column->length == -1 && VARATT_IS_EXTERNAL_ONDISK(DatumGetPointer(new))))
		return true;
	return !(column->length == -1 && VARATT_IS_EXTERNAL_ONDISK(DatumGetPointer(old))) &&
		   datum_image_eq(old, new, column->byval, column->length);
}

/* Write the columns of one row. */
static void
put_row(RpCapture *capture, RpDecodeRelation *entry, const Row *row)
{
	for (uint32 i = 0; i < entry->description.ncolumns; i++)
	{
		RpDecodeColumn *column = &entry->columns[i];
		uint8 reference[P2P_REFERENCE_MAX_SIZE];
		P2pValue value = {0};

		if (!column->key &&
			(row->only_old ? !column->counter
						   : row->only_column != 0 && row->only_column != column->attno + 1))
			value.kind = row->marks_unchanged && column_is_unchanged(entry, column)
							 ? P2P_VALUE_UNCHANGED
							 : P2P_VALUE_ABSENT;
		else if (row->nulls[column->attno])
			value.kind = P2P_VALUE_NULL;
		else if (row->is_resolved && column->unchanged.way == RP_UNCHANGED_OMITTED)
			value.kind = P2P_VALUE_UNCHANGED;
		else if (row->is_resolved && column->unchanged.way == RP_UNCHANGED_REFERENCE)
			value = p2p_reference_value(&column->unchanged.anchor, reference);
		else
		{
			put_value(capture, column, row->values[column->attno]);
			continue;
		}
		rp_body_reserve(capture, VALUE_OVERHEAD + value.length);
		p2p_body_put_value(&capture->out->writer, &value);
	}
}

/* Write one value that is sent, and is not NULL. */
static void
put_value(RpCapture *capture, RpDecodeColumn *column, Datum datum)
{
	P2pValue value = {P2P_VALUE_BINARY, NULL, 0};
	uint64 fixed;
	struct varlena *bytes;

	switch (column->form)
	{
		case RP_FORM_FIXED:
			/* in big-endian order, a value of n bytes is the last n of the eight */
			fixed = pg_hton64((uint64) datum);
			value.data = (const uint8_t *) &fixed + sizeof(fixed) - column->length;
			value.length = column->length;
			break;
		case RP_FORM_RAW:
			value.data = (const uint8_t *) DatumGetPointer(datum);
			value.length = column->length;
			break;
		case RP_FORM_BYTES:
			bytes = PG_DETOAST_DATUM_PACKED(datum);
			value.data = (const uint8_t *) VARDATA_ANY(bytes);
			value.length = VARSIZE_ANY_EXHDR(bytes);
			break;
		case RP_FORM_SEND:
			bytes = rp_datum_bytes(&column->function, datum);
			value.data = (const uint8_t *) VARDATA(bytes);
			value.length = VARSIZE(bytes) - VARHDRSZ;
			break;
		case RP_FORM_TEXT:
			capture->repeatable = false; /* the text depends on settings and catalogs */
			value.kind = P2P_VALUE_TEXT;
			value.data = (const uint8_t *) rp_output_text(&column->function, datum);
			value.length = strlen((const char *) value.data);
			break;
	}
	rp_body_reserve(capture, VALUE_OVERHEAD + value.length);
	p2p_body_put_value(&capture->out->writer, &value);
}
