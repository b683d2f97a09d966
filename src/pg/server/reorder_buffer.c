/*
 * reorder_buffer.c
 *	  Changes what the server's decoding has stored about running transactions.
 *
 * capture/feed.c says why each change is necessary.
 *
 * Relies on, in PostgreSQL's reorderbuffer.c: ReorderBufferTXNByXid() remembers its last result.
 * ReorderBufferProcessTXN() discards a speculative row at an INTERNAL_SPEC_ABORT, and executes the
 * array of invalidations as it is. The list tuplecids is in WAL order.
 * ReorderBufferTruncateTXN() sets the flags of a transaction as the comment below says.
 * SnapBuildSnapDecRefcount() in PostgreSQL's snapbuild.c counts references in active_count.
 * logicalmsg_decode() in PostgreSQL's decode.c ignores the messages of other databases.
 * CreateDecodingContext() in PostgreSQL's logical.c skips the transactions before confirmed_flush,
 * and does not read that field again.
 *
 * If a server differs: capture fails at the same WAL after each restart, or sends rows that were
 * rolled back.
 *
 * Test: "reorder_buffer" in t/server/private_state.pl. t/capture/unusual_wal.pl has the rarer
 * cases.
 */
#include "postgres.h"

#include "access/xact.h"
#include "replication/decode.h"
#include "replication/message.h"
#include "replication/slot.h"
#include "storage/sinval.h"
#include "storage/spin.h"
#include "utils/syscache.h"

#include "server/compat_decoding.h"
#include "server/reorder_buffer.h"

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

ReorderBufferTXN *
rp_reorder_top_transaction(LogicalDecodingContext *decoding)
{
	TransactionId xid = XLogRecGetTopXid(decoding->reader);
	ReorderBufferTXN *txn =
		transaction_find(decoding->reorder,
						 TransactionIdIsValid(xid) ? xid : XLogRecGetXid(decoding->reader));

	return txn != NULL && txn->toptxn != NULL ? txn->toptxn : txn;
}

void
rp_reorder_speculation_abandon(LogicalDecodingContext *decoding, ReorderBufferTXN *top)
{
	ReorderBufferChange *change = rp_reorder_change_make(decoding->reorder);

	change->action = REORDER_BUFFER_CHANGE_INTERNAL_SPEC_ABORT;
	change->data.tp.clear_toast_afterwards = true;
	ReorderBufferQueueChange(decoding->reorder, top->xid, decoding->reader->ReadRecPtr - 1, change,
							 false);
}

void
rp_reorder_message_hide(LogicalDecodingContext *decoding)
{
	((xl_logical_message *) XLogRecGetData(decoding->reader))->dbId = InvalidOid;
}

void
rp_reorder_message_queue(LogicalDecodingContext *decoding, const void *message, Size size)
{
	TransactionId xid = XLogRecGetXid(decoding->reader);
	XLogRecPtr lsn = decoding->reader->ReadRecPtr;
	MemoryContext memory = decoding->reorder->context;
	ReorderBufferChange *change;

	if (!SnapBuildProcessChange(decoding->snapshot_builder, xid, lsn))
		return;
	change = rp_reorder_change_make(decoding->reorder);
	change->action = REORDER_BUFFER_CHANGE_MESSAGE;
	change->data.msg.prefix = MemoryContextStrdup(memory, "");
	change->data.msg.message_size = size;
	change->data.msg.message = memcpy(MemoryContextAlloc(memory, size), message, size);
	ReorderBufferQueueChange(decoding->reorder, xid, lsn, change, true);
}

void
rp_reorder_snapshot_queue(LogicalDecodingContext *decoding, TransactionId xid)
{
	Snapshot snapshot = rp_decoding_snapshot(decoding->snapshot_builder);

	if (!ReorderBufferXidHasBaseSnapshot(decoding->reorder, xid))
		return;
	snapshot->active_count++;
	ReorderBufferAddSnapshot(decoding->reorder, xid, decoding->reader->ReadRecPtr, snapshot);
}

uint32
rp_reorder_invalidation_count(const ReorderBufferTXN *txn)
{
	return txn->ninvalidations;
}

void
rp_reorder_invalidate_all(ReorderBufferTXN *txn)
{
	uint32 n = 0;

	for (Oid catalog = 1; catalog < FirstGenbkiObjectId; catalog++)
	{
		if (RelationHasSysCache(catalog))
			txn->invalidations[n++].cat =
				(SharedInvalCatalogMsg) {SHAREDINVALCATALOG_ID, InvalidOid, catalog};
	}
	txn->invalidations[n++].rc =
		(SharedInvalRelcacheMsg) {SHAREDINVALRELCACHE_ID, InvalidOid, InvalidOid};
	Assert(n <= txn->ninvalidations);
	txn->ninvalidations = n;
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

/* While a subtransaction ran, only it and its children could change catalog rows. */
void
rp_reorder_abort_process(LogicalDecodingContext *decoding)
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

/*
 * The server sets this flag only if changes are left in memory after it has streamed some. None are
 * left if it has read them from disk in several pieces.
 */
void
rp_reorder_abort_request(ReorderBufferTXN *txn)
{
	if (txn->toptxn != NULL)
		txn->txn_flags |= RBTXN_IS_STREAMED;
}

static void
confirmed_flush_set(XLogRecPtr lsn)
{
	SpinLockAcquire(&MyReplicationSlot->mutex);
	MyReplicationSlot->data.confirmed_flush = lsn;
	SpinLockRelease(&MyReplicationSlot->mutex);
}

/* If a checkpoint saves the slot meanwhile, the next start only puts more version entries again. */
LogicalDecodingContext *
rp_reorder_decoding_create(XLogReaderRoutine *routine)
{
	XLogRecPtr confirmed = MyReplicationSlot->data.confirmed_flush;
	LogicalDecodingContext *volatile decoding = NULL;

	confirmed_flush_set(MyReplicationSlot->data.restart_lsn);
	PG_TRY();
	{
		decoding = CreateDecodingContext(InvalidXLogRecPtr, NIL, false, routine, NULL, NULL, NULL);
	}
	PG_FINALLY();
	{
		confirmed_flush_set(confirmed);
	}
	PG_END_TRY();
	return decoding;
}
