/*
 * hidden_delete.c
 *	  Deletes a row so that logical decoding does not see it.
 *
 * The server has such an option only for an insert. Decoding ignores a generic WAL record.
 *
 * Relies on: what heap_delete() in PostgreSQL's heapam.c sets in a row that no other transaction
 * can have seen. The row keeps its command id for both events, so no command sees it.
 *
 * If a server differs: a table gets a row of NULLs (rows/row.c).
 *
 * Test: "hidden_delete" in t/server/private_state.pl.
 */
#include "postgres.h"

#include "access/generic_xlog.h"
#include "access/heaptoast.h"
#include "access/htup_details.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "catalog/pg_am.h"
#include "pgstat.h"
#include "storage/bufmgr.h"
#include "utils/rel.h"

#include "server/hidden_delete.h"

/* Set the xmax of a row in a copy of its page, and return a copy of the row. */
static HeapTuple
row_mark(Page page, ItemPointer tid)
{
	ItemId item = PageGetItemId(page, ItemPointerGetOffsetNumber(tid));
	HeapTupleData row = {ItemIdGetLength(item), *tid, .t_data = (void *) PageGetItem(page, item)};
	TransactionId xid = GetCurrentTransactionId();

	Assert(HeapTupleHeaderGetRawXmin(row.t_data) == xid && !PageIsAllVisible(page));
	row.t_data->t_infomask &= ~HEAP_XMAX_BITS;
	row.t_data->t_infomask2 |= HEAP_KEYS_UPDATED;
	HeapTupleHeaderSetXmax(row.t_data, xid);
	PageSetPrunable(page, xid);
	return heap_copytuple(&row);
}

bool
rp_hidden_delete(Relation rel, ItemPointer tid)
{
	GenericXLogState *record;
	HeapTuple row;
	Buffer buffer;

	if (rel->rd_rel->relam != HEAP_TABLE_AM_OID)
		return false;
	buffer = ReadBuffer(rel, ItemPointerGetBlockNumber(tid));
	LockBuffer(buffer, BUFFER_LOCK_EXCLUSIVE);
	record = GenericXLogStart(rel);
	row = row_mark(GenericXLogRegisterBuffer(record, buffer, 0), tid);
	(void) GenericXLogFinish(record);
	UnlockReleaseBuffer(buffer);
	if (HeapTupleHasExternal(row))
		heap_toast_delete(rel, row, false);
	pgstat_count_heap_delete(rel);
	return true;
}
