/*
 * open_transactions.c
 *	  Finds the transactions that were open at the position where capture continues after a start.
 *
 * Decoding begins at the slot's restart_lsn, and must collect the changes of these transactions
 * again. Left to itself, the server streams nothing before the start position. It writes the excess
 * to files of its own instead, and searches all subtransactions for each one that it writes. That
 * takes minutes for an import that capture had spooled in a second.
 *
 * So capture lets the server stream from restart_lsn on (position.c), and the output plugin filters
 * out what the server would have skipped. That must be known at a transaction's first record: the
 * catalog rows that an ended transaction needs may have been removed. Therefore this file reads
 * that part of the WAL once before, without decoding it.
 *
 * A transaction that has been aborted since is filtered out, too. If a crash has aborted it, it has
 * no abort record, and restart_lsn can be in the middle of one of its rows.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "replication/slot.h"
#include "storage/procarray.h"

#include "capture/open_transactions.h"
#include "node/progress/progress.h"
#include "node/workers/worker.h"
#include "support/hash_table.h"
#include "wal/wal_read.h"

/* A transaction or subtransaction. */
typedef struct OpenTransaction
{
	TransactionId xid; /* hash key */
	bool is_aborted;
} OpenTransaction;

static HTAB *transactions = NULL; /* NULL: decoding has passed `until` */
static XLogRecPtr until;          /* the aborted ones have no records after this position */

static void
transactions_remove(TransactionId xid, const TransactionId *subxacts, int nsubxacts)
{
	(void) hash_search(transactions, &xid, HASH_REMOVE, NULL);
	for (int i = 0; i < nsubxacts; i++)
		(void) hash_search(transactions, &subxacts[i], HASH_REMOVE, NULL);
}

/* Add the transaction of the current record, or remove those that the record ends. */
static void
record_follow(XLogReaderState *reader)
{
	TransactionId xid = XLogRecGetXid(reader);
	uint8 info = XLogRecGetInfo(reader);
	uint8 operation = info & XLOG_XACT_OPMASK;
	bool is_xact = XLogRecGetRmid(reader) == RM_XACT_ID;

	if (is_xact && (operation == XLOG_XACT_COMMIT || operation == XLOG_XACT_COMMIT_PREPARED))
	{
		xl_xact_parsed_commit commit;

		ParseCommitRecord(info, (xl_xact_commit *) XLogRecGetData(reader), &commit);
		transactions_remove(operation == XLOG_XACT_COMMIT ? xid : commit.twophase_xid,
							commit.subxacts, commit.nsubxacts);
	}
	else if (is_xact && (operation == XLOG_XACT_ABORT || operation == XLOG_XACT_ABORT_PREPARED))
	{
		xl_xact_parsed_abort abort;

		ParseAbortRecord(info, (xl_xact_abort *) XLogRecGetData(reader), &abort);
		transactions_remove(operation == XLOG_XACT_ABORT ? xid : abort.twophase_xid, abort.subxacts,
							abort.nsubxacts);
	}
	else if (TransactionIdIsValid(xid))
		(void) hash_search(transactions, &xid, HASH_ENTER, NULL);
}

/* An xid before the slot's catalog_xmin was not running, and the server may have forgotten it. */
static bool
is_aborted(TransactionId xid)
{
	return TransactionIdPrecedes(xid, MyReplicationSlot->data.catalog_xmin) ||
		   (!TransactionIdIsInProgress(xid) && !TransactionIdDidCommit(xid));
}

void
rp_open_transactions_find(RpCapture *capture)
{
	XLogReaderState *reader = rp_wal_reader_open(MyReplicationSlot->data.restart_lsn);
	uint64 records = 0;
	HASH_SEQ_STATUS scan;
	OpenTransaction *transaction;

	transactions = rp_hash_make("replp2p open transactions", capture->memory, 256,
								sizeof(TransactionId), sizeof(OpenTransaction));
	pg_atomic_write_u32(&capture->node->progress->reading_xid, InvalidTransactionId);
	rp_wal_read_limit(GetFlushRecPtr(NULL));
	while (rp_wal_record_read(reader, capture->memory) && reader->ReadRecPtr < capture->start_lsn)
	{
		record_follow(reader);
		if (++records % RP_RECORDS_PER_CHECK != 0)
			continue;
		pg_atomic_write_u64(&capture->node->progress->reading_lsn, reader->ReadRecPtr);
		rp_worker_check(capture->node, RP_WORKER_CAPTURE);
	}
	XLogReaderFree(reader);

	hash_seq_init(&scan, transactions);
	while ((transaction = hash_seq_search(&scan)) != NULL)
		transaction->is_aborted = is_aborted(transaction->xid);
	until = GetXLogInsertRecPtr();
}

bool
rp_record_is_obsolete(const RpCapture *capture)
{
	XLogReaderState *reader;
	TransactionId xid;
	const OpenTransaction *transaction;

	if (transactions == NULL)
		return false;
	reader = capture->decoding->reader;
	if (reader->ReadRecPtr >= until)
	{
		hash_destroy(transactions);
		transactions = NULL;
		return false;
	}
	xid = XLogRecGetXid(reader);
	transaction = hash_search(transactions, &xid, HASH_FIND, NULL);
	return transaction != NULL ? transaction->is_aborted : reader->ReadRecPtr < capture->start_lsn;
}
