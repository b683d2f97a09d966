/*
 * wal_writes.c
 *	  Finds commits and written rows in the WAL, without a replication slot.
 *
 * A promoted standby has the WAL of its primary, but cannot decode it. It needs only the keys that
 * were written, and with wal_level = logical the heap records contain these. A record names a file,
 * so the rows of a table that has got another file since are reported as unknown.
 *
 * Called by join/plan/base.c.
 */
#include "postgres.h"

#include "access/heapam_xlog.h"
#include "access/htup_details.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/storage_xlog.h"
#include "miscadmin.h"

#include "server/compat_decoding.h"
#include "support/attempt.h"
#include "wal/barrier.h"
#include "wal/wal_read.h"
#include "wal/wal_writes.h"

typedef struct Reading
{
	XLogReaderState *reader;
	MemoryContext memory;
	const RpWalVisitor *visitor;
	RpWalWrite write; /* of the current record */
} Reading;

static void
commit_visit(const Reading *scan)
{
	XLogReaderState *reader = scan->reader;
	uint8 kind = XLogRecGetInfo(reader) & XLOG_XACT_OPMASK;
	xl_xact_parsed_commit parsed;
	RpWalCommit commit;

	if (kind != XLOG_XACT_COMMIT && kind != XLOG_XACT_COMMIT_PREPARED)
		return;
	ParseCommitRecord(XLogRecGetInfo(reader), (xl_xact_commit *) XLogRecGetData(reader), &parsed);
	commit = (RpWalCommit) {reader->EndRecPtr,
							XLogRecGetOrigin(reader),
							parsed.nrels > 0,
							kind == XLOG_XACT_COMMIT ? XLogRecGetXid(reader) : parsed.twophase_xid,
							parsed.nsubxacts,
							parsed.subxacts};
	scan->visitor->commit(&commit, scan->visitor->arg);
}

/* Visit a row that a record has as an xl_heap_header and its data. length = 0: it is missing. */
static void
row_visit(const Reading *scan, const char *bytes, Size length)
{
	HeapTupleData tuple = {.t_tableOid = scan->write.relation};
	RpWalWrite write = scan->write;
	xl_heap_header header;

	if (length < SizeOfHeapHeader)
	{
		scan->visitor->write(&write, scan->visitor->arg);
		return;
	}
	memcpy(&header, bytes, SizeOfHeapHeader);
	tuple.t_len = SizeofHeapTupleHeader + length - SizeOfHeapHeader;
	tuple.t_data = palloc0(tuple.t_len);
	tuple.t_data->t_infomask2 = header.t_infomask2;
	tuple.t_data->t_infomask = header.t_infomask;
	tuple.t_data->t_hoff = header.t_hoff;
	memcpy((char *) tuple.t_data + SizeofHeapTupleHeader, bytes + SizeOfHeapHeader,
		   length - SizeOfHeapHeader);
	write.row = &tuple;
	scan->visitor->write(&write, scan->visitor->arg);
	pfree(tuple.t_data);
}

/* Each row of a multi-insert is its length, followed by the fields of an xl_heap_header. */
static void
inserts_visit(const Reading *scan, const char *rows, Size length)
{
	const char *at = rows;

	if (length == 0)
		row_visit(scan, NULL, 0);
	while (length > 0 && at < rows + length)
	{
		const xl_multi_insert_tuple *row = (const xl_multi_insert_tuple *) SHORTALIGN(at);

		row_visit(scan, (const char *) &row->t_infomask2, SizeOfHeapHeader + row->datalen);
		at = (const char *) row + SizeOfMultiInsertTuple + row->datalen;
	}
}

static void
heap_visit(Reading *scan)
{
	XLogReaderState *reader = scan->reader;
	uint8 kind = XLogRecGetInfo(reader) & XLOG_HEAP_OPMASK;
	const char *data = XLogRecGetData(reader);
	Size length = 0;
	const char *rows;

	if (!XLogRecHasBlockRef(reader, 0) ||
		!scan->visitor->wants(XLogRecGetXid(reader), scan->visitor->arg))
		return;
	scan->write =
		(RpWalWrite) {rp_block_relation(XLogRecGetBlock(reader, 0)), XLogRecGetXid(reader),
					  XLogRecGetRmid(reader) == RM_HEAP2_ID || kind == XLOG_HEAP_INSERT};
	if (scan->write.relation < FirstNormalObjectId)
		return;
	rows = XLogRecGetBlockData(reader, 0, &length);
	if (XLogRecGetRmid(reader) == RM_HEAP2_ID)
	{
		if (kind == XLOG_HEAP2_MULTI_INSERT)
			inserts_visit(scan, rows, length);
	}
	else if (kind == XLOG_HEAP_INSERT)
		row_visit(scan, rows, length);
	else if (kind == XLOG_HEAP_UPDATE || kind == XLOG_HEAP_HOT_UPDATE)
	{
		uint8 flags = ((const xl_heap_update *) data)->flags;

		row_visit(scan, rows, (flags & XLH_UPDATE_CONTAINS_NEW_TUPLE) != 0 ? length : 0);
		if ((flags & XLH_UPDATE_CONTAINS_OLD) != 0)
			row_visit(scan, data + SizeOfHeapUpdate, XLogRecGetDataLen(reader) - SizeOfHeapUpdate);
	}
	else if (kind == XLOG_HEAP_DELETE &&
			 (((const xl_heap_delete *) data)->flags & XLH_DELETE_IS_SUPER) == 0)
		row_visit(scan, data + SizeOfHeapDelete, XLogRecGetDataLen(reader) - SizeOfHeapDelete);
}

static void
new_file_visit(Reading *scan)
{
	if ((XLogRecGetInfo(scan->reader) & ~XLR_INFO_MASK) != XLOG_SMGR_CREATE)
		return;
	scan->write =
		(RpWalWrite) {rp_block_relation((const xl_smgr_create *) XLogRecGetData(scan->reader))};
	if (scan->write.relation >= FirstNormalObjectId)
		row_visit(scan, NULL, 0);
}

/* Callback of rp_attempt_any(). */
static void
records_visit(void *arg)
{
	Reading *scan = arg;

	while (rp_wal_record_read(scan->reader, scan->memory))
	{
		RmgrId manager = XLogRecGetRmid(scan->reader);

		CHECK_FOR_INTERRUPTS();
		if (manager == RM_XACT_ID && scan->visitor->commit != NULL)
			commit_visit(scan);
		else if ((manager == RM_HEAP_ID || manager == RM_HEAP2_ID) && scan->visitor->wants != NULL)
			heap_visit(scan);
		else if (manager == RM_SMGR_ID && scan->visitor->wants != NULL)
			new_file_visit(scan);
	}
}

bool
rp_wal_writes_visit(XLogRecPtr start, const RpWalVisitor *visitor)
{
	Reading scan = {rp_wal_reader_open(start), CurrentMemoryContext, visitor};
	XLogRecPtr end = rp_barrier_insert();
	const ErrorData *error;
	bool is_complete;

	XLogFlush(end);
	rp_wal_read_limit(end);
	error = rp_attempt_any(records_visit, &scan);
	if (error != NULL)
		ereport(LOG, errmsg("could not read the last writes of this node from the WAL: %s",
							error->message));
	is_complete = error == NULL && scan.reader->EndRecPtr >= end;
	XLogReaderFree(scan.reader);
	return is_complete;
}
