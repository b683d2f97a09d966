/*
 * spool.c
 *	  Keeps large transactions, which are decoded before they commit, in files.
 *
 * The server keeps the decoded changes of running transactions in memory. When they need more than
 * the limit (memory.c), the server hands capture the changes of one transaction,
 * up to the place where the WAL is read. This is a run, and one transaction can have many. Capture
 * encodes the changes at once, and keeps them in a file until the transaction commits or aborts:
 *
 *	  run, run, ... --> spool: [chunk][chunk] ... --commit--> [BEGIN chunk][BEGIN chunk COMMIT]
 *											   \--abort---> nothing
 *
 * So little work is left when the transaction commits. Most of it is decoded already, and the
 * server has not spilled its changes one by one to files of its own. Seq, stamp and deps come from
 * the commit record, as for any other transaction.
 *
 * Chunks. A chunk contains what a part of the transaction contains between its BEGIN and its end:
 * descriptions of tables, numbered from 0, and items. A chunk ends when it has the size of a part,
 * or when the run ends. A transaction with only one chunk becomes an ordinary batch.
 *
 * Aborted subtransactions. When a subtransaction aborts, everything from its first change on is
 * removed. That is correct, because while it ran only the subtransaction itself and its children
 * could write. The chunk that contains this first change ends there, because the descriptions of
 * tables after that place are lost, too.
 *
 * Files are in replp2p/<database oid>/spool, named by xid. They are neither flushed nor kept: when
 * capture starts, it decodes all running transactions from their first change on, and empties the
 * folder.
 *
 * Memory: one chunk for all spools, 24 bytes for each written chunk, and about 50 bytes for each
 * subtransaction with changes.
 *
 * Called by decode.c, from decoding callbacks. For abort and commit, the server calls them without
 * a transaction, so rp_spool_abort() and rp_spool_commit() must not look up catalogs.
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "common/file_utils.h"
#include "pgstat.h"
#include "storage/fd.h"
#include "utils/memutils.h"
#include "utils/wait_event.h"

#include "capture/batch.h"
#include "capture/capture.h"
#include "capture/spool.h"
#include "support/crashpoint.h"
#include "support/directory.h"
#include "support/hash_table.h"

#define SPOOL_FOLDER "spool"

/* A chunk in the file. The chunks follow one another without gaps. */
typedef struct SpoolChunk
{
	uint64 offset;
	uint32 length;
	uint32 nrelations; /* number of tables described in it */
	int64 rows;        /* changed rows in the spool, up to the end of this chunk */
} SpoolChunk;

/* The place of a subtransaction's first change. */
typedef struct SubxactStart
{
	TransactionId xid;
	uint32 chunk;
	uint32 offset; /* in the chunk */
	int64 rows;    /* changed rows before it */
} SubxactStart;

struct RpSpool
{
	TransactionId xid; /* hash key */
	MemoryContext memory;
	char path[MAXPGPATH];
	SpoolChunk *chunks;
	uint32 nchunks;
	uint32 max_chunks;
	int64 rows;
	RpShapeNotes notes;

	/* Subtransactions with changes, in the order of their first changes. */
	SubxactStart *starts;
	uint32 nstarts;
	uint32 max_starts;
	HTAB *started;          /* the xids in starts, as a set; NULL = none */
	TransactionId last_xid; /* of the last change: started, or that of the transaction itself */
};

/* Length of the complete changes in the open chunk. Only one chunk is open at a time. */
static size_t complete = 0;

static RpSpool *spool_of(RpCapture *capture, TransactionId xid);
static RpSpool *spool_make(RpCapture *capture, TransactionId xid);
static void start_add(RpSpool *spool, TransactionId xid, size_t offset);
static void chunk_end(RpCapture *capture);
static void chunk_write(RpSpool *spool, const P2pWriter *writer, uint64 offset);
static void spool_truncate(RpSpool *spool, TransactionId xid);
static void spool_drop(RpCapture *capture, RpSpool *spool);
static void chunks_copy(RpCapture *capture, RpSpool *spool);
static void chunk_read(RpSpool *spool, int fd, const SpoolChunk *chunk, P2pWriter *writer);

/* Create the folder, and remove files that an earlier process has left in it. */
void
rp_spools_open(RpCapture *capture)
{
	char *database = rp_directory_path(capture->node->dboid);
	char *folder = psprintf("%s/" SPOOL_FOLDER, database);

	if (MakePGDirectory(folder) != 0)
	{
		if (errno != EEXIST)
			ereport(ERROR, errcode_for_file_access(),
					errmsg("could not create directory \"%s\": %m", folder));
		(void) rmtree(folder, false);
	}
	capture->spools =
		rp_hash_make("replp2p spools", capture->memory, 16, sizeof(TransactionId), sizeof(RpSpool));
	pfree(folder);
	pfree(database);
}

/* Open the spool of a transaction, whose changes follow. */
RpShapeNotes *
rp_spool_start(RpCapture *capture, TransactionId xid)
{
	RpSpool *spool = spool_of(capture, xid);

	Assert(capture->spool == NULL && !capture->tx.open);
	capture->spool = spool != NULL ? spool : spool_make(capture, xid);
	capture->out = &capture->chunk;
	complete = 0;
	return &capture->spool->notes;
}

/* Return the spool of a transaction, or NULL. */
static RpSpool *
spool_of(RpCapture *capture, TransactionId xid)
{
	return hash_search(capture->spools, &xid, HASH_FIND, NULL);
}

/* Create an empty spool. Its file is created with the first chunk. */
static RpSpool *
spool_make(RpCapture *capture, TransactionId xid)
{
	RpSpool *spool = hash_search(capture->spools, &xid, HASH_ENTER, NULL);
	char *database = rp_directory_path(capture->node->dboid);

	memset(spool, 0, sizeof(*spool));
	spool->xid = xid;
	spool->last_xid = xid;
	spool->memory = AllocSetContextCreate(capture->memory, "replp2p spool", ALLOCSET_SMALL_SIZES);
	snprintf(spool->path, sizeof(spool->path), "%s/" SPOOL_FOLDER "/%08x", database, xid);
	pfree(database);
	return spool;
}

/* Prepare for a replicated change: end a full chunk, and remember where a subtransaction begins. */
void
rp_spool_change_prepare(RpCapture *capture, TransactionId xid)
{
	RpSpool *spool = capture->spool;

	if (rp_body_is_part(&capture->chunk))
		chunk_end(capture);
	if (xid != spool->last_xid && xid != spool->xid)
		start_add(spool, xid, complete);
	spool->last_xid = xid;
}

/* Remember the place of a subtransaction's first change, unless it had one before. */
static void
start_add(RpSpool *spool, TransactionId xid, size_t offset)
{
	SubxactStart *start;
	bool found;

	if (spool->started == NULL)
		spool->started = rp_hash_make("replp2p spooled subtransactions", spool->memory, 64,
									  sizeof(TransactionId), sizeof(TransactionId));
	(void) hash_search(spool->started, &xid, HASH_ENTER, &found);
	if (found)
		return;
	if (spool->nstarts == spool->max_starts)
	{
		spool->max_starts = Max(64, spool->max_starts * 2);
		if (spool->starts == NULL)
			spool->starts =
				MemoryContextAlloc(spool->memory, spool->max_starts * sizeof(SubxactStart));
		else
			spool->starts = repalloc_huge(spool->starts, spool->max_starts * sizeof(SubxactStart));
	}
	start = &spool->starts[spool->nstarts++];
	start->xid = xid;
	start->chunk = spool->nchunks;
	start->offset = (uint32) offset;
	start->rows = spool->rows;
}

/* Count a replicated change as complete. */
void
rp_spool_change_end(RpCapture *capture, int64 rows)
{
	if (capture->chunk.writer.overflow)
		elog(ERROR, "could not encode a change for a spool");
	capture->spool->rows += rows;
	complete = capture->chunk.writer.length;
}

/* End the run: write the open chunk. The following changes go to the body again. */
void
rp_spool_stop(RpCapture *capture)
{
	chunk_end(capture);
	capture->spool = NULL;
	capture->out = &capture->body;
}

/* Write the complete changes of the open chunk, if there are any, and begin an empty chunk. */
static void
chunk_end(RpCapture *capture)
{
	RpSpool *spool = capture->spool;
	P2pWriter *writer = &capture->chunk.writer;
	SpoolChunk *chunk;

	Assert(complete <= writer->length);
	writer->length = complete;
	if (complete > 0)
	{
		if (spool->nchunks == spool->max_chunks)
		{
			spool->max_chunks = Max(16, spool->max_chunks * 2);
			if (spool->chunks == NULL)
				spool->chunks =
					MemoryContextAlloc(spool->memory, spool->max_chunks * sizeof(SpoolChunk));
			else
				spool->chunks =
					repalloc_huge(spool->chunks, spool->max_chunks * sizeof(SpoolChunk));
		}
		chunk = &spool->chunks[spool->nchunks];
		chunk->offset = spool->nchunks == 0 ? 0 : chunk[-1].offset + chunk[-1].length;
		chunk->length = (uint32) complete;
		chunk->nrelations = capture->chunk.nrelations;
		chunk->rows = spool->rows;
		chunk_write(spool, writer, chunk->offset);
		spool->nchunks++;
		RP_CRASH_POINT("capture_after_spool");
	}
	rp_body_reset(capture, &capture->chunk);
	complete = 0;
}

/* Write a chunk to its place in the file. */
static void
chunk_write(RpSpool *spool, const P2pWriter *writer, uint64 offset)
{
	int fd = OpenTransientFile(spool->path, O_RDWR | O_CREAT | PG_BINARY);
	ssize_t written;

	if (fd < 0)
		ereport(ERROR, errcode_for_file_access(),
				errmsg("could not open file \"%s\": %m", spool->path));
	errno = 0;
	pgstat_report_wait_start(WAIT_EVENT_REORDER_BUFFER_WRITE);
	written = pg_pwrite(fd, writer->data, writer->length, (off_t) offset);
	pgstat_report_wait_end();
	if (written != (ssize_t) writer->length)
	{
		if (errno == 0)
			errno = ENOSPC;
		ereport(ERROR, errcode_for_file_access(),
				errmsg("could not write file \"%s\": %m", spool->path));
	}
	CloseTransientFile(fd);
}

/* Remove the changes of an aborted transaction or subtransaction. */
void
rp_spool_abort(RpCapture *capture, TransactionId top, TransactionId xid)
{
	RpSpool *spool = spool_of(capture, top);

	if (spool == NULL)
		return;
	Assert(capture->spool == NULL);
	if (xid == top)
		spool_drop(capture, spool);
	else
		spool_truncate(spool, xid);
}

/* Remove everything from the first change of a subtransaction on. */
static void
spool_truncate(RpSpool *spool, TransactionId xid)
{
	SubxactStart start = {0};
	bool found = false;

	if (spool->started != NULL)
		(void) hash_search(spool->started, &xid, HASH_FIND, &found);
	if (!found)
		return;
	do
	{
		Assert(spool->nstarts > 0);
		start = spool->starts[--spool->nstarts];
		(void) hash_search(spool->started, &start.xid, HASH_REMOVE, NULL);
	} while (start.xid != xid);

	spool->rows = start.rows;
	spool->last_xid = spool->xid;
	if (start.chunk >= spool->nchunks)
		return;
	/* the bytes after a chunk are old values of clients, which must never pass for items */
	if (start.offset > spool->chunks[start.chunk].length)
		elog(ERROR, "subtransaction %u begins after the end of its chunk", xid);
	spool->nchunks = start.chunk;
	if (start.offset > 0)
	{
		spool->chunks[start.chunk].length = start.offset;
		spool->chunks[start.chunk].rows = start.rows;
		spool->nchunks++;
	}
}

/* Remove a spool and its file. */
static void
spool_drop(RpCapture *capture, RpSpool *spool)
{
	if (unlink(spool->path) != 0 && errno != ENOENT)
		ereport(LOG, errcode_for_file_access(),
				errmsg("could not remove file \"%s\": %m", spool->path));
	MemoryContextDelete(spool->memory);
	(void) hash_search(capture->spools, &spool->xid, HASH_REMOVE, NULL);
}

/* Write a committed transaction from its spool to the log, and remove the spool. */
void
rp_spool_commit(RpCapture *capture, TransactionId xid)
{
	RpSpool *spool = spool_of(capture, xid);
	MemoryContext old = MemoryContextSwitchTo(capture->step_memory);

	Assert(capture->spool == NULL);
	if (spool != NULL && spool->nchunks > 0)
		chunks_copy(capture, spool);
	if (spool != NULL)
		spool_drop(capture, spool);
	MemoryContextSwitchTo(old);
}

/* Write the transaction to the log: each chunk becomes a part, and the last one gets the COMMIT. */
static void
chunks_copy(RpCapture *capture, RpSpool *spool)
{
	int fd = OpenTransientFile(spool->path, O_RDONLY | PG_BINARY);

	if (fd < 0)
		ereport(ERROR, errcode_for_file_access(),
				errmsg("could not open file \"%s\": %m", spool->path));
	/* Its tables are numbered from 0, so the body must be empty. */
	if (capture->body.first_seq != 0 || capture->appended)
		rp_capture_flush(capture);
	Assert(capture->body.nrelations == 0);
	rp_transaction_begin(capture);
	capture->tx.partial = spool->nchunks > 1;
	capture->tx.changes = spool->rows;
	capture->tx.changes_schema = true; /* the chunks were not checked for schema changes */
	for (uint32 i = 0; i < spool->nchunks; i++)
	{
		const SpoolChunk *chunk = &spool->chunks[i];

		if (i > 0)
			rp_transaction_end_part(capture);
		rp_body_reserve(capture, chunk->length);
		chunk_read(spool, fd, chunk, &capture->body.writer);
		capture->body.nrelations = chunk->nrelations;
	}
	rp_transaction_commit(capture);
	/* Whether it is spooled depends on the other running transactions. */
	capture->repeatable = false;
	/* Seal it alone: the body does not know which tables are described in the chunks. */
	rp_capture_seal(capture);
	CloseTransientFile(fd);
}

/* Append the bytes of a chunk to a writer. The caller has reserved the room. */
static void
chunk_read(RpSpool *spool, int fd, const SpoolChunk *chunk, P2pWriter *writer)
{
	ssize_t got;

	errno = 0;
	pgstat_report_wait_start(WAIT_EVENT_REORDER_BUFFER_READ);
	got = pg_pread(fd, writer->data + writer->length, chunk->length, (off_t) chunk->offset);
	pgstat_report_wait_end();
	if (got < 0)
		ereport(ERROR, errcode_for_file_access(),
				errmsg("could not read file \"%s\": %m", spool->path));
	if (got != (ssize_t) chunk->length)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("unexpected end of file \"%s\"", spool->path));
	writer->length += chunk->length;
}
