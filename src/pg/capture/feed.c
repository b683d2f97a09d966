/*
 * feed.c
 *	  Hands WAL records to the server's decoding, in a form that it can process.
 *
 * An ordinary role can write WAL at which decoding fails. Capture would read the same WAL after
 * each restart, and this node would send nothing more. These are the known kinds.
 *
 * A write inside a speculative insertion. INSERT ... ON CONFLICT stores a row, evaluates its index
 * expressions, and then confirms the row. Decoding expects no other change in between. If there is
 * one, we tell it that the insertion has failed. A row that is confirmed later counts as skipped.
 *
 * Logical messages. Decoding reads thousands of spilled changes back at once, whatever their size.
 * So it gets no message of a user. Our own ones contain only the position of a TOAST value.
 *
 * Cache invalidations. Decoding keeps those of a transaction in one array of at most 1 GB, even
 * those of aborted subtransactions. We replace a long array by a short one that resets all caches.
 *
 * A subtransaction that aborts during a run (spool.c). Decoding then discards the rest of the run,
 * including the snapshots that show other sessions' schema changes. We give it the newest again.
 *
 * Many subtransactions that abort. Recent minor versions then search all catalog rows that the
 * transaction has changed, each time. We remove those of the subtransaction, and hide the rest.
 *
 * Many catalog changes beside an old transaction. Decoding sorts all their xids at each further
 * one. We cannot leave any out, not even those of other databases: all slots of a server share the
 * snapshots on disk. So health() only names this cause.
 *
 * Called by capture.c and decode.c.
 */
#include "postgres.h"

#include "access/heapam_xlog.h"
#include "access/xact.h"
#include "miscadmin.h"
#include "replication/decode.h"
#include "replication/message.h"
#include "replication/reorderbuffer.h"
#include "replication/snapbuild.h"
#include "storage/sinval.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "capture/decode_toast.h"
#include "capture/feed.h"
#include "capture/skipped.h"
#include "node/progress.h"
#include "server/compat_decoding.h"

/* This many invalidations of a transaction take 1 MB. */
#define MAX_INVALIDATIONS 65536

/* What a record means for a speculative insertion. */
typedef enum HeapEvent
{
	NO_CHANGE,
	CHANGE,
	SPECULATION_BEGINS,
	SPECULATION_SUCCEEDS,
	SPECULATION_FAILS
} HeapEvent;

static List *interrupted = NIL; /* xids, as integers: rp_feed_run_interrupted() */

/* Return a transaction or subtransaction, or NULL if decoding does not know it. */
static ReorderBufferTXN *
transaction_find(ReorderBuffer *reorder, TransactionId xid)
{
	if (!TransactionIdIsValid(xid))
		return NULL;
	/* the server exports no lookup, but remembers the result of the last one */
	(void) ReorderBufferXidHasCatalogChanges(reorder, xid);
	Assert(reorder->by_txn_last_xid == xid);
	return reorder->by_txn_last_txn;
}

/* Return the top-level transaction of the current record, or NULL if decoding does not know it. */
static ReorderBufferTXN *
top_transaction(LogicalDecodingContext *decoding)
{
	TransactionId xid = XLogRecGetTopXid(decoding->reader);
	ReorderBufferTXN *txn =
		transaction_find(decoding->reorder,
						 TransactionIdIsValid(xid) ? xid : XLogRecGetXid(decoding->reader));

	return txn != NULL && txn->toptxn != NULL ? txn->toptxn : txn;
}

/* Decoding ignores an insertion without its row, such as one into a catalog. */
static HeapEvent
insertion_event(uint8 flags)
{
	if ((flags & XLH_INSERT_IS_SPECULATIVE) != 0)
		return SPECULATION_BEGINS;
	return (flags & XLH_INSERT_CONTAINS_NEW_TUPLE) != 0 ? CHANGE : NO_CHANGE;
}

static HeapEvent
heap_event(XLogReaderState *reader)
{
	uint8 operation = XLogRecGetInfo(reader) & XLOG_HEAP_OPMASK;
	const void *data = XLogRecGetData(reader);

	if (XLogRecGetRmid(reader) == RM_HEAP2_ID && operation == XLOG_HEAP2_MULTI_INSERT)
		return insertion_event(((const xl_heap_multi_insert *) data)->flags);
	if (XLogRecGetRmid(reader) != RM_HEAP_ID)
		return NO_CHANGE;
	switch (operation)
	{
		case XLOG_HEAP_INSERT:
			return insertion_event(((const xl_heap_insert *) data)->flags);
		case XLOG_HEAP_DELETE:
			return (((const xl_heap_delete *) data)->flags & XLH_DELETE_IS_SUPER) != 0
					   ? SPECULATION_FAILS
					   : CHANGE;
		case XLOG_HEAP_CONFIRM:
			return SPECULATION_SUCCEEDS;
		case XLOG_HEAP_UPDATE:
		case XLOG_HEAP_HOT_UPDATE:
			return CHANGE;
		default:
			return NO_CHANGE;
	}
}

/* Let a speculative insertion fail just before the current record. It may be rolled back already.
 */
static void
speculation_abandon(LogicalDecodingContext *decoding, ReorderBufferTXN *top)
{
	ReorderBufferChange *change = rp_reorder_change_make(decoding->reorder);

	change->action = REORDER_BUFFER_CHANGE_INTERNAL_SPEC_ABORT;
	change->data.tp.clear_toast_afterwards = true;
	ReorderBufferQueueChange(decoding->reorder, top->xid, decoding->reader->ReadRecPtr - 1, change,
							 false);
}

static void
abandoned_row_report(RpCapture *capture)
{
	rp_skipped_count(capture->node);
	ereport(WARNING, errcode(ERRCODE_DATA_EXCEPTION),
			errmsg("a row of INSERT ... ON CONFLICT was not replicated"),
			errdetail("A function of an index has written to a table during the insertion."),
			errhint("Other nodes do not have this change: see replp2p.verify()."));
}

/*
 * Feed a change of a table in this database. While decoding waits for the result of a speculative
 * insertion, the output_plugin_private of the top-level transaction is the xid of that insertion.
 */
static void
change_feed(RpCapture *capture, HeapEvent event)
{
	LogicalDecodingContext *decoding = capture->decoding;
	ReorderBufferTXN *top = top_transaction(decoding);
	void *xid = (void *) (uintptr_t) XLogRecGetXid(decoding->reader);
	void *awaited = top != NULL ? top->output_plugin_private : NULL;

	if (awaited != NULL)
	{
		top->output_plugin_private = NULL;
		if (event == CHANGE || event == SPECULATION_BEGINS || xid != awaited)
			speculation_abandon(decoding, top);
	}
	if (event == SPECULATION_SUCCEEDS && xid != awaited)
	{
		/* a row of apply would not have been sent anyway */
		if (capture->caught_up &&
			!decoding->callbacks.filter_by_origin_cb(decoding, XLogRecGetOrigin(decoding->reader)))
			abandoned_row_report(capture);
		return;
	}
	LogicalDecodingProcessRecord(decoding, decoding->reader);
	/* without a snapshot, decoding ignores the transaction */
	if (event == SPECULATION_BEGINS && (top = top_transaction(decoding))->base_snapshot != NULL)
		top->output_plugin_private = xid;
}

/* Replace too many invalidations by those for all catalogs and all relations. txn may be NULL. */
static void
invalidations_shorten(ReorderBufferTXN *txn)
{
	uint32 n = 0;

	if (txn == NULL || txn->ninvalidations <= MAX_INVALIDATIONS)
		return;
	for (Oid catalog = 1; catalog < FirstGenbkiObjectId; catalog++)
	{
		if (RelationHasSysCache(catalog))
			txn->invalidations[n++].cat =
				(SharedInvalCatalogMsg) {SHAREDINVALCATALOG_ID, InvalidOid, catalog};
	}
	txn->invalidations[n++].rc =
		(SharedInvalRelcacheMsg) {SHAREDINVALRELCACHE_ID, InvalidOid, InvalidOid};
	txn->ninvalidations = n;
}

/* Let the plugin see the position of the current note, in order with its transaction's changes. */
static void
value_note_feed(LogicalDecodingContext *decoding, const RpWalNote *note)
{
	RpNotedValue value = {note->toast, decoding->reader->ReadRecPtr};
	TransactionId xid = XLogRecGetXid(decoding->reader);
	MemoryContext memory = decoding->reorder->context;
	ReorderBufferChange *change;

	if (!SnapBuildProcessChange(decoding->snapshot_builder, xid, value.lsn))
		return;
	change = rp_reorder_change_make(decoding->reorder);
	change->action = REORDER_BUFFER_CHANGE_MESSAGE;
	change->data.msg.prefix = MemoryContextStrdup(memory, "");
	change->data.msg.message_size = sizeof(value);
	change->data.msg.message =
		memcpy(MemoryContextAlloc(memory, sizeof(value)), &value, sizeof(value));
	/* as for a TOAST chunk, no run may end between this change and its update */
	ReorderBufferQueueChange(decoding->reorder, xid, value.lsn, change, true);
}

/* Return the first of the transactions that the current record aborts, or NULL if none is known. */
static const ReorderBufferTXN *
first_aborted(LogicalDecodingContext *decoding)
{
	XLogReaderState *reader = decoding->reader;
	const ReorderBufferTXN *first = transaction_find(decoding->reorder, XLogRecGetXid(reader));
	xl_xact_parsed_abort parsed;

	ParseAbortRecord(XLogRecGetInfo(reader), (xl_xact_abort *) XLogRecGetData(reader), &parsed);
	for (int i = 0; i < parsed.nsubxacts; i++)
	{
		const ReorderBufferTXN *child = transaction_find(decoding->reorder, parsed.subxacts[i]);

		if (child != NULL && (first == NULL || child->first_lsn < first->first_lsn))
			first = child;
	}
	return first;
}

/* Remove the command ids of the catalog rows that a transaction has changed from a position on. */
static void
tuplecids_remove(ReorderBuffer *reorder, ReorderBufferTXN *top, XLogRecPtr from)
{
	while (!dlist_is_empty(&top->tuplecids))
	{
		ReorderBufferChange *last = dlist_tail_element(ReorderBufferChange, node, &top->tuplecids);

		if (last->lsn < from)
			return;
		dlist_delete(&last->node);
		top->ntuplecids--;
		rp_reorder_change_free(reorder, last);
	}
}

/* Feed an abort. While a subtransaction ran, only it and its children could change catalog rows. */
static void
abort_feed(LogicalDecodingContext *decoding)
{
	const ReorderBufferTXN *first = first_aborted(decoding);
	ReorderBufferTXN *top = first != NULL ? first->toptxn : NULL;
	dlist_head hidden;

	if (top == NULL || top->xid == XLogRecGetXid(decoding->reader))
	{
		LogicalDecodingProcessRecord(decoding, decoding->reader);
		return;
	}
	tuplecids_remove(decoding->reorder, top, first->first_lsn);
	hidden = top->tuplecids;
	dlist_init(&top->tuplecids);
	LogicalDecodingProcessRecord(decoding, decoding->reader);
	top->tuplecids = hidden;
}

static bool
is_xact_record(XLogReaderState *reader, uint8 operation)
{
	return XLogRecGetRmid(reader) == RM_XACT_ID &&
		   (XLogRecGetInfo(reader) & XLOG_XACT_OPMASK) == operation;
}

/* Feed any other record. */
static void
other_feed(LogicalDecodingContext *decoding)
{
	XLogReaderState *reader = decoding->reader;
	RpWalNote note;

	/* decoding ignores the messages of other databases */
	if (XLogRecGetRmid(reader) == RM_LOGICALMSG_ID)
		((xl_logical_message *) XLogRecGetData(reader))->dbId = InvalidOid;
	LogicalDecodingProcessRecord(decoding, reader);
	if (rp_wal_note_parse(reader, &note) && note.kind == RP_WAL_NOTE_VALUE)
		value_note_feed(decoding, &note);
	if (is_xact_record(reader, XLOG_XACT_INVALIDATIONS))
		invalidations_shorten(top_transaction(decoding));
}

void
rp_feed_run_interrupted(TransactionId xid)
{
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

	interrupted = lappend_int(interrupted, (int) xid);
	MemoryContextSwitchTo(old);
}

/* Queue the newest snapshot for each interrupted transaction. That can start more runs. */
static void
snapshots_restore(LogicalDecodingContext *decoding)
{
	while (interrupted != NIL)
	{
		TransactionId xid = (TransactionId) llast_int(interrupted);
		Snapshot snapshot = rp_decoding_snapshot(decoding->snapshot_builder);

		interrupted = list_delete_last(interrupted);
		if (!ReorderBufferXidHasBaseSnapshot(decoding->reorder, xid))
			continue;             /* it has ended */
		snapshot->active_count++; /* the builder counts its references there */
		ReorderBufferAddSnapshot(decoding->reorder, xid, decoding->reader->ReadRecPtr, snapshot);
	}
}

static void
snapshot_size_publish(const RpCapture *capture)
{
	SnapBuild *builder = capture->decoding->snapshot_builder;
	pg_atomic_uint32 *shown = &capture->node->progress->snapshot_xids;
	uint32 n = SnapBuildCurrentState(builder) == SNAPBUILD_CONSISTENT
				   ? rp_decoding_snapshot(builder)->xcnt
				   : 0;

	if (pg_atomic_read_u32(shown) != n)
		pg_atomic_write_u32(shown, n);
}

void
rp_feed_record(RpCapture *capture)
{
	XLogReaderState *reader = capture->decoding->reader;
	HeapEvent event = heap_event(reader);

	if (event != NO_CHANGE && rp_block_database(XLogRecGetBlock(reader, 0)) == MyDatabaseId)
		change_feed(capture, event);
	else if (is_xact_record(reader, XLOG_XACT_ABORT))
		abort_feed(capture->decoding);
	else
		other_feed(capture->decoding);
	snapshots_restore(capture->decoding);
	if (is_xact_record(reader, XLOG_XACT_COMMIT))
		snapshot_size_publish(capture);
}
