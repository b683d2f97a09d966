/*
 * conflict_counts.c
 *	  Counters of conflicts, by table and type, for the view stat_conflicts.
 *
 * The counters are in shared memory, for two reasons. The conflict history is bounded, so its rows
 * cannot be counted. A table of counters would be slow: each update leaves a dead row, and each
 * further conflict of the same transaction would have to skip all of them.
 *
 * Apply collects the conflicts of its transaction and adds them after the commit, so conflicts of
 * an aborted transaction are not counted. No other process adds to the counters.
 *
 * The counters survive a restart like the server's own statistics. Apply writes them to a file when
 * it exits, and reads and removes the file when it starts. After a crash they start from zero, and
 * stats_reset shows the time.
 *
 *	  replp2p/<database oid>/conflict_counts
 *		  header { u32 magic, u32 entries, i64 stats_reset }, RpConflictCount each, u32 CRC-32C
 *
 * Only the server that wrote the file reads it, so it is in the machine's byte order. A file that
 * is damaged or has another format is ignored.
 *
 * Lock: RpConflictCounts.lock.
 */
#include "postgres.h"

#include <sys/stat.h>
#include <unistd.h>

#include "access/xact.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "port/pg_crc32c.h"
#include "storage/fd.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "node/shmem.h"
#include "node/subjects/conflict_counts.h"
#include "node/workers/worker.h"
#include "server/callbacks.h"
#include "support/directory.h"
#include "support/row_builder.h"

#define FILE_MAGIC 0x52504343
#define FILE_NAME "conflict_counts"

/* The start of the file, before the entries. */
typedef struct FileHeader
{
	uint32 magic;
	uint32 n;
	TimestampTz stats_reset;
} FileHeader;

PG_FUNCTION_INFO_V1(rp_get_stat_conflicts);

/* Conflicts of the running transaction, in TopMemoryContext, and the node that counts them. */
static RpConflictCount *pending = NULL;
static int64 pending_losses = 0;
static int npending = 0;
static int max_pending = 0;
static RpNode *counting_node = NULL;

static RpConflictCount *entry_of(RpConflictCounts *counts, Oid relation, const char *type);
static void entry_add(RpConflictCounts *counts, const RpConflictCount *more);
static void counts_xact_event(XactEvent event, void *arg);
static void counts_load(RpNode *node);
static bool file_read(const char *path, FileHeader *header, RpConflictCount *entries);
static void counts_save(int code, Datum arg);
static bool file_write(const char *path, const FileHeader *header, const RpConflictCount *entries);
static pg_crc32c checksum(const FileHeader *header, const RpConflictCount *entries);

void
rp_conflict_counts_open(RpNode *node)
{
	if (counting_node != NULL)
		return;
	counting_node = node;
	RegisterXactCallback(counts_xact_event, NULL);
	if (!rp_worker_is(RP_WORKER_APPLY))
		return; /* a parallel worker, which ends before the apply worker */
	counts_load(node);
	rp_on_exit(counts_save, PointerGetDatum(node));
}

void
rp_conflict_count(RpNode *node, Oid relation, const char *type, bool is_loss)
{
	TimestampTz now = GetCurrentTimestamp();

	rp_conflict_counts_open(node);
	pending_losses += is_loss;
	for (int i = 0; i < npending; i++)
	{
		if (pending[i].relation == relation && strcmp(pending[i].type, type) == 0)
		{
			pending[i].count++;
			pending[i].last_at = now;
			return;
		}
	}
	if (npending == max_pending)
	{
		max_pending = Max(16, max_pending * 2);
		pending = pending == NULL
					  ? MemoryContextAlloc(TopMemoryContext, max_pending * sizeof(*pending))
					  : repalloc(pending, max_pending * sizeof(*pending));
	}
	memset(&pending[npending], 0, sizeof(*pending));
	pending[npending].relation = relation;
	strlcpy(pending[npending].type, type, RP_CONFLICT_TYPE_SIZE);
	pending[npending].count = 1;
	pending[npending].last_at = now;
	npending++;
}

/* Add the transaction's conflicts to the counters if it has committed. Raises no error. */
static void
counts_xact_event(XactEvent event, void *arg)
{
	RpConflictCounts *counts = counting_node->conflict_counts;

	(void) arg;
	if (npending == 0 || (event != XACT_EVENT_COMMIT && event != XACT_EVENT_ABORT))
		return;
	if (event == XACT_EVENT_COMMIT)
	{
		LWLockAcquire(&counting_node->conflict_counts->lock, LW_EXCLUSIVE);
		for (int i = 0; i < npending; i++)
			entry_add(counts, &pending[i]);
		counts->losses += pending_losses;
		LWLockRelease(&counting_node->conflict_counts->lock);
	}
	npending = 0;
	pending_losses = 0;
}

/*
 * Return the counter of a table and type; take a free one if there is none yet. NULL if all are in
 * use.
 */
static RpConflictCount *
entry_of(RpConflictCounts *counts, Oid relation, const char *type)
{
	int room = OidIsValid(relation) ? RP_CONFLICT_COUNTS : RP_CONFLICT_COUNTS + RP_CONFLICT_OTHERS;
	RpConflictCount *entry;

	Assert(LWLockHeldByMeInMode(&counts->lock, LW_EXCLUSIVE));
	for (int i = 0; i < counts->n; i++)
	{
		entry = &counts->entries[i];
		if (entry->relation == relation && strcmp(entry->type, type) == 0)
			return entry;
	}
	if (counts->n >= room)
		return NULL;
	entry = &counts->entries[counts->n++];
	memset(entry, 0, sizeof(*entry));
	entry->relation = relation;
	strlcpy(entry->type, type, RP_CONFLICT_TYPE_SIZE);
	return entry;
}

/*
 * Add to the counter of a table and type. If all are in use, add to the common counter of all other
 * tables.
 */
static void
entry_add(RpConflictCounts *counts, const RpConflictCount *more)
{
	RpConflictCount *entry = entry_of(counts, more->relation, more->type);

	if (entry == NULL)
		entry = entry_of(counts, InvalidOid, more->type);
	if (entry == NULL)
		return;
	entry->count += more->count;
	entry->last_at = Max(entry->last_at, more->last_at);
}

int64
rp_conflict_losses(RpNode *node)
{
	int64 losses;

	LWLockAcquire(&node->conflict_counts->lock, LW_SHARED);
	losses = node->conflict_counts->losses;
	LWLockRelease(&node->conflict_counts->lock);
	return losses;
}

int64
rp_conflicts_skipped(RpNode *node)
{
	const RpConflictCounts *counts = node->conflict_counts;
	int64 total = 0;

	LWLockAcquire(&node->conflict_counts->lock, LW_SHARED);
	for (int i = 0; i < counts->n; i++)
	{
		if (strcmp(counts->entries[i].type, "skipped") == 0)
			total += counts->entries[i].count;
	}
	LWLockRelease(&node->conflict_counts->lock);
	return total;
}

void
rp_conflict_counts_prune(RpNode *node)
{
	RpConflictCounts *counts = node->conflict_counts;
	Oid *gone = palloc(sizeof(Oid) * lengthof(counts->entries));
	int ngone = 0;
	int kept = 0;

	LWLockAcquire(&node->conflict_counts->lock, LW_SHARED);
	for (int i = 0; i < counts->n; i++)
		gone[ngone++] = counts->entries[i].relation;
	LWLockRelease(&node->conflict_counts->lock);
	/* catalog lookups must not happen under the lock */
	for (int i = 0; i < ngone; i++)
	{
		if (OidIsValid(gone[i]) && !SearchSysCacheExists1(RELOID, ObjectIdGetDatum(gone[i])))
			gone[kept++] = gone[i];
	}
	ngone = kept;
	if (ngone > 0)
	{
		LWLockAcquire(&node->conflict_counts->lock, LW_EXCLUSIVE);
		kept = 0;
		for (int i = 0; i < counts->n; i++)
		{
			bool is_gone = false;

			for (int g = 0; g < ngone && !is_gone; g++)
				is_gone = counts->entries[i].relation == gone[g];
			if (!is_gone)
				counts->entries[kept++] = counts->entries[i];
		}
		counts->n = kept;
		LWLockRelease(&node->conflict_counts->lock);
	}
	pfree(gone);
}

/*
 * Add the counters that the last shutdown has saved. The file is removed, so it is added only once.
 */
static void
counts_load(RpNode *node)
{
	RpConflictCounts *counts = node->conflict_counts;
	char *folder = rp_directory_path(node->dboid);
	char *path = psprintf("%s/%s", folder, FILE_NAME);
	RpConflictCount *entries = palloc(sizeof(counts->entries));
	FileHeader header;
	bool found = file_read(path, &header, entries);

	(void) unlink(path);
	LWLockAcquire(&node->conflict_counts->lock, LW_EXCLUSIVE);
	if (found && !counts->loaded)
	{
		for (uint32 i = 0; i < header.n; i++)
			entry_add(counts, &entries[i]);
		counts->stats_reset = header.stats_reset;
	}
	counts->loaded = true;
	LWLockRelease(&node->conflict_counts->lock);
	pfree(entries);
	pfree(path);
	pfree(folder);
}

/* Read the file. Return false if it does not exist or is damaged. */
static bool
file_read(const char *path, FileHeader *header, RpConflictCount *entries)
{
	FILE *file = AllocateFile(path, PG_BINARY_R);
	pg_crc32c crc;
	bool whole;

	if (file == NULL)
		return false;
	whole = fread(header, sizeof(*header), 1, file) == 1 && header->magic == FILE_MAGIC &&
			header->n <= RP_CONFLICT_COUNTS + RP_CONFLICT_OTHERS &&
			fread(entries, sizeof(*entries), header->n, file) == header->n &&
			fread(&crc, sizeof(crc), 1, file) == 1 && EQ_CRC32C(crc, checksum(header, entries));
	FreeFile(file);
	if (!whole)
		ereport(LOG, errcode(ERRCODE_DATA_CORRUPTED), errmsg("file \"%s\" is damaged", path),
				errdetail("The counters of conflicts start from zero."));
	return whole;
}

/*
 * Save the counters when this process exits, because the server may be shutting down. Locks are
 * released by then.
 */
static void
counts_save(int code, Datum arg)
{
	RpNode *node = (RpNode *) DatumGetPointer(arg);
	RpConflictCounts *counts = node->conflict_counts;
	static RpConflictCount entries[lengthof(counts->entries)];
	FileHeader header = {FILE_MAGIC};
	char path[MAXPGPATH];
	char unfinished[MAXPGPATH];

	(void) code;
	if (rp_node_status(node) == RP_NODE_GONE)
		return;
	LWLockAcquire(&node->conflict_counts->lock, LW_SHARED);
	header.n = counts->n;
	header.stats_reset = counts->stats_reset;
	memcpy(entries, counts->entries, sizeof(*entries) * counts->n);
	LWLockRelease(&node->conflict_counts->lock);

	snprintf(path, sizeof(path), "%s/%u/%s", RP_DIRECTORY, node->dboid, FILE_NAME);
	snprintf(unfinished, sizeof(unfinished), "%s.new", path);
	if (!file_write(unfinished, &header, entries) || rename(unfinished, path) != 0)
	{
		ereport(LOG, errcode_for_file_access(), errmsg("could not write file \"%s\": %m", path));
		(void) unlink(unfinished);
	}
}

/* Write the file. Return false on failure, with errno set. */
static bool
file_write(const char *path, const FileHeader *header, const RpConflictCount *entries)
{
	FILE *file = AllocateFile(path, PG_BINARY_W);
	pg_crc32c crc = checksum(header, entries);
	bool whole;

	if (file == NULL)
		return false;
	whole = fwrite(header, sizeof(*header), 1, file) == 1 &&
			fwrite(entries, sizeof(*entries), header->n, file) == header->n &&
			fwrite(&crc, sizeof(crc), 1, file) == 1;
	return FreeFile(file) == 0 && whole;
}

static pg_crc32c
checksum(const FileHeader *header, const RpConflictCount *entries)
{
	pg_crc32c crc;

	INIT_CRC32C(crc);
	COMP_CRC32C(crc, header, sizeof(*header));
	COMP_CRC32C(crc, entries, sizeof(*entries) * header->n);
	FIN_CRC32C(crc);
	return crc;
}

/* SQL: rows of the view stat_conflicts, one for each table and type. */
Datum
rp_get_stat_conflicts(PG_FUNCTION_ARGS)
{
	RpNode *node = rp_shared == NULL ? NULL : rp_node_find(MyDatabaseId);
	RpConflictCounts *copy;
	RpRow row;

	rp_row_begin(&row, fcinfo);
	if (node == NULL)
		return (Datum) 0;
	copy = palloc(sizeof(RpConflictCounts));
	LWLockAcquire(&node->conflict_counts->lock, LW_SHARED);
	*copy = *node->conflict_counts;
	LWLockRelease(&node->conflict_counts->lock);
	for (int i = 0; i < copy->n; i++)
	{
		if (OidIsValid(copy->entries[i].relation))
			rp_row_oid(&row, copy->entries[i].relation);
		else
			rp_row_null(&row);
		rp_row_text(&row, copy->entries[i].type);
		rp_row_int64(&row, copy->entries[i].count);
		rp_row_time(&row, copy->entries[i].last_at);
		rp_row_time(&row, copy->stats_reset);
		rp_row_end(&row);
	}
	return (Datum) 0;
}

void
rp_conflict_counts_reset(RpConflictCounts *counts)
{
	LWLockAcquire(&counts->lock, LW_EXCLUSIVE);
	counts->losses = 0;
	counts->n = 0;
	counts->stats_reset = GetCurrentTimestamp();
	LWLockRelease(&counts->lock);
}
