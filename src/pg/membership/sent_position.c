/*
 * sent_position.c
 *	  A recent point up to which another member has this node's writes.
 *
 * The sent position is in the table replp2p.sent_mark, so standbys and backups have it. A database
 * that joins again looks for unsent writes only after its sent position (transfer/former.c). A new
 * position passes three stages:
 *
 *	  sampled	 the end of the WAL is noted, and then the next xid
 *	  captured	 capture has passed all earlier xids. Its position gives seq, stamp and end_lsn
 *	  written	 another member stores that seq, and it cannot become void
 *
 * An idle node does not write the table. But the position moves on with the WAL segments, since a
 * checkpoint removes the old ones.
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "storage/lmgr.h"

#include "membership/sent_position.h"
#include "node/lifecycle/standby.h"
#include "node/progress/acks.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "node/status/faults.h"
#include "query/catalog.h"

static RpSentPosition written; /* by this process */
static RpSentPosition next;    /* xid = 0: not sampled; end_lsn = 0: not captured */

/* With archive_timeout, each position in an idle segment would cause another segment. */
static bool
is_due(RpNode *node)
{
	uint64 segments =
		GetXLogInsertRecPtr() / wal_segment_size - written.start_lsn / wal_segment_size;

	return written.xid == 0 || written.free_term != rp_free_term(node) ||
		   rp_origin_progress(node, RP_SELF).applied_seq != written.seq ||
		   segments > (XLogArchiveTimeout > 0 ? 1 : 0);
}

static void
position_take(RpNode *node)
{
	const RpCaptureProgress *capture = &node->progress->capture;
	const RpOriginProgress *own = &node->progress->origins[RP_SELF];

	LWLockAcquire(&node->progress->lock, LW_SHARED);
	if (capture->ready &&
		TransactionIdFollowsOrEquals(capture->captured_below, (TransactionId) next.xid))
	{
		next.seq = own->applied_seq;
		next.stamp = own->applied_stamp;
		next.end_lsn = capture->captured_lsn;
	}
	LWLockRelease(&node->progress->lock);
}

static void
position_write(void)
{
	static RpStatement store = {"INSERT INTO replp2p.sent_mark (mark) VALUES ($1)"
								" ON CONFLICT (singleton) DO UPDATE SET mark = $1",
								SPI_OK_INSERT};
	MemoryContext caller = CurrentMemoryContext;
	RpArg position;

	StartTransactionCommand();
	/* VACUUM FULL may have locked it */
	if (ConditionalLockRelationOid(rp_catalog_table("sent_mark"), RowExclusiveLock))
	{
		position = rp_arg_bytes(&next, sizeof(next));
		(void) rp_statement_execute(&store, &position, 1);
		written = next;
		next = (RpSentPosition) {0};
	}
	CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
}

void
rp_sent_position_advance(RpNode *node)
{
	if (rp_node_faults(node) != 0)
		return;
	if (next.xid != 0 && XLogRecPtrIsInvalid(next.end_lsn))
		position_take(node);
	if (!XLogRecPtrIsInvalid(next.end_lsn) && rp_seq_stored_elsewhere(node) >= next.seq &&
		rp_chosen_seq(node) >= Min(next.seq, rp_capture_progress(node).led_seq))
		position_write();
	if (next.xid == 0 && is_due(node))
	{
		next.free_term = rp_free_term(node);
		next.timeline = rp_timeline();
		next.start_lsn = GetXLogInsertRecPtr();
		next.xid = U64FromFullTransactionId(ReadNextFullTransactionId());
	}
}

RpSentPosition
rp_sent_position_read(const char *table)
{
	RpSentPosition position = {0};
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	if (rp_catalog_run(psprintf("SELECT mark FROM replp2p.%s WHERE mark <> ''", table),
					   SPI_OK_SELECT, NULL, 0) > 0)
		rp_column_bytes(0, 1, &position, sizeof(position));
	rp_catalog_close(&catalog);
	return position;
}

void
rp_sent_position_begin(void)
{
	RpSentPosition first = {.start_lsn = GetXLogInsertRecPtr(), .timeline = rp_timeline()};
	RpArg position;

	first.end_lsn = first.start_lsn;
	first.xid = U64FromFullTransactionId(ReadNextFullTransactionId());
	position = rp_arg_bytes(&first, sizeof(first));
	(void) rp_catalog_execute("INSERT INTO replp2p.sent_mark (mark) VALUES ($1)", SPI_OK_INSERT,
							  &position, 1);
}
