/*
 * feed.c
 *	  Hands WAL records to the server's decoding, in a form that it can process.
 *
 * An ordinary role can write WAL at which decoding fails. Capture would read the same WAL after
 * each restart, and this node would send nothing more. These are the known kinds.
 *
 * A write inside a speculative insertion. INSERT ... ON CONFLICT stores a row, evaluates its index
 * expressions, and then confirms the row. Decoding expects no other change in between. If there is
 * one, we tell it that the insertion has failed. A row that is confirmed later cannot be sent.
 * guard/speculation.c refuses such a write to clients.
 *
 * Logical messages. Decoding reads thousands of spilled changes back at once, whatever their size.
 * So it gets no message of a user. Our own ones are small: RpFedNote.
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
 * server/reorder_buffer.c makes these changes to the state of decoding.
 *
 * Called by capture.c and decode.c.
 */
#include "postgres.h"

#include "access/heapam_xlog.h"
#include "access/xact.h"
#include "miscadmin.h"
#include "replication/decode.h"
#include "replication/reorderbuffer.h"
#include "replication/snapbuild.h"
#include "utils/memutils.h"

#include "capture/feed.h"
#include "capture/open_transactions.h"
#include "capture/unsendable.h"
#include "node/progress/progress.h"
#include "server/compat_decoding.h"
#include "server/reorder_buffer.h"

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

/* Return whether the current record was not written by apply. */
static bool
is_local(LogicalDecodingContext *decoding)
{
	return !decoding->callbacks.filter_by_origin_cb(decoding, XLogRecGetOrigin(decoding->reader));
}

/*
 * Feed a change of a table in this database. While decoding waits for the result of a speculative
 * insertion, the output_plugin_private of the top-level transaction is the xid of that insertion.
 */
static void
change_feed(RpCapture *capture, HeapEvent event)
{
	LogicalDecodingContext *decoding = capture->decoding;
	ReorderBufferTXN *top = rp_reorder_top_transaction(decoding);
	void *xid = (void *) (uintptr_t) XLogRecGetXid(decoding->reader);
	void *awaited = top != NULL ? top->output_plugin_private : NULL;

	if (awaited != NULL)
	{
		top->output_plugin_private = NULL;
		if (event == CHANGE || event == SPECULATION_BEGINS || xid != awaited)
			rp_reorder_speculation_abandon(decoding, top);
	}
	if (event == SPECULATION_SUCCEEDS && xid != awaited)
	{
		/* a row of apply would not have been sent anyway */
		if (top != NULL && is_local(decoding))
			rp_unsendable_note(
				top->xid, XLogRecGetXid(decoding->reader), "a row of INSERT ... ON CONFLICT",
				"A function of an index has written to a table during the insertion.");
		return;
	}
	/* the plugin gets the row when it is confirmed, so right after this note */
	if (event == SPECULATION_SUCCEEDS && is_local(decoding) && !rp_record_is_obsolete(capture))
		rp_reorder_message_queue(decoding, &(RpFedNote) {RP_WAL_NOTE_ON_CONFLICT},
								 offsetof(RpFedNote, shape) + RP_SHAPE_NOTE_SIZE(0));
	LogicalDecodingProcessRecord(decoding, decoding->reader);
	/* without a snapshot, decoding ignores the transaction */
	if (event == SPECULATION_BEGINS &&
		(top = rp_reorder_top_transaction(decoding))->base_snapshot != NULL)
		top->output_plugin_private = xid;
}

/* Replace too many invalidations by those for all catalogs and all relations. txn may be NULL. */
static void
invalidations_shorten(ReorderBufferTXN *txn)
{
	if (txn != NULL && rp_reorder_invalidation_count(txn) > MAX_INVALIDATIONS)
		rp_reorder_invalidate_all(txn);
}

/* Let the plugin see a note of a client, in order with its transaction's changes. */
static void
note_feed(LogicalDecodingContext *decoding, const RpWalNote *note)
{
	RpFedNote fed;
	Size size = sizeof(fed.value);

	fed.kind = note->kind;
	if (note->kind == RP_WAL_NOTE_VALUE)
		fed.value = (RpNotedValue) {{note->toast.id}, decoding->reader->ReadRecPtr};
	else if (note->kind == RP_WAL_NOTE_REFERENCE)
		fed.value = (RpNotedValue) {note->toast};
	else if (note->kind == RP_WAL_NOTE_SHAPE || note->kind == RP_WAL_NOTE_UPSERT)
	{
		size = Min(note->length, sizeof(fed.shape));
		memcpy(&fed.shape, note->bytes, size);
	}
	else
		return;
	rp_reorder_message_queue(decoding, &fed, offsetof(RpFedNote, value) + size);
}

static bool
is_xact_record(XLogReaderState *reader, uint8 operation)
{
	return XLogRecGetRmid(reader) == RM_XACT_ID &&
		   (XLogRecGetInfo(reader) & XLOG_XACT_OPMASK) == operation;
}

/* Feed any other record. */
static void
other_feed(RpCapture *capture)
{
	LogicalDecodingContext *decoding = capture->decoding;
	XLogReaderState *reader = decoding->reader;
	RpWalNote note;

	if (XLogRecGetRmid(reader) == RM_LOGICALMSG_ID)
		rp_reorder_message_hide(decoding);
	LogicalDecodingProcessRecord(decoding, reader);
	if (rp_wal_note_parse(reader, &note) && !rp_record_is_obsolete(capture))
		note_feed(decoding, &note);
	if (is_xact_record(reader, XLOG_XACT_INVALIDATIONS))
		invalidations_shorten(rp_reorder_top_transaction(decoding));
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

		interrupted = list_delete_last(interrupted);
		rp_reorder_snapshot_queue(decoding, xid);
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
		rp_reorder_abort_process(capture->decoding);
	else
		other_feed(capture);
	snapshots_restore(capture->decoding);
	if (is_xact_record(reader, XLOG_XACT_COMMIT))
		snapshot_size_publish(capture);
}

void
rp_feed_show(const RpCapture *capture)
{
	RpProgress *progress = capture->node->progress;
	const ReorderBufferTXN *top = rp_reorder_top_transaction(capture->decoding);

	pg_atomic_write_u32(&progress->reading_xid, top != NULL ? top->xid : InvalidTransactionId);
	pg_atomic_write_u32(&progress->reading_subxacts, top != NULL ? top->nsubtxns : 0);
	pg_atomic_write_u64(&progress->reading_lsn, capture->decoding->reader->ReadRecPtr);
}
