/*
 * log_trim.c
 *	  Trims change logs, and keeps what was trimmed for a while: replp2p.keep_logs.
 *
 * Trimming removes whole segments from the beginning of the log. It may run in a process other than
 * the writer. It removes a segment only when the next one begins with a transaction that is stable,
 * and hence durable. So the last batch always stays, whatever a crash does to the last segment. It
 * must stay because the next batch contains its hash. A quiet origin sends an empty transaction, so
 * that this batch has no rows (health/filler.c).
 *
 * The segments from the origin's hold on stay, too: a transaction that is not stable may refer to a
 * value in them (core/p2p_hold.h).
 *
 * No member needs the trimmed segments. But they tell a node that is restored from a backup which
 * rows have changed since the backup, so that it need not compare its tables
 * (transfer/changed_keys.c). So trimming moves segments into the folder "kept" of their log. All
 * other code treats them as if they did not exist.
 *
 * Kept segments are removed when space is short. Their total size is limited to the free space on
 * the disk, and to the part of replp2p.max_log_size that the logs themselves do not use.
 */
#include "postgres.h"

#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "datatype/timestamp.h"
#include "miscadmin.h"
#include "storage/fd.h"

#include "log/changelog.h"
#include "log/log_trim.h"
#include "log/log_window.h"
#include "node/status/incarnation.h"
#include "support/crashpoint.h"
#include "support/directory.h"
#include "support/settings.h"

#define KEPT_FOLDER "kept"

/* replp2p.keep_logs has this many periods, unless they would be shorter than MIN_PERIOD_S. */
#define PERIODS 16
#define MIN_PERIOD_S 5

/* A kept file. */
typedef struct Kept
{
	char *path;
	time_t written_at;
	uint64 bytes;
} Kept;

static char *
kept_folder(const char *folder)
{
	return psprintf("%s/" KEPT_FOLDER, folder);
}

int64
rp_log_period_us(void)
{
	return Max(rp_keep_logs_s / PERIODS, MIN_PERIOD_S) * USECS_PER_SEC;
}

void
rp_log_kept_path(const char *folder, const RpLogSegment *segment, char path[MAXPGPATH])
{
	char *kept = kept_folder(folder);

	rp_log_segment_path(kept, segment, path);
	pfree(kept);
}

/*
 * Keep a segment that no member needs any more, or remove it. The caller flushes the folder of the
 * log.
 */
static void
segment_trim(const char *folder, const RpLogSegment *segment)
{
	char from[MAXPGPATH];
	char to[MAXPGPATH];
	char *kept = kept_folder(folder);

	if (rp_keep_logs_s > 0)
	{
		rp_folder_make(kept, folder);
		rp_log_segment_path(folder, segment, from);
		rp_log_segment_path(kept, segment, to);
		if (rename(from, to) != 0 && errno != ENOENT)
			ereport(ERROR, errcode_for_file_access(),
					errmsg("could not rename file \"%s\" to \"%s\": %m", from, to));
	}
	else
		rp_log_segment_remove(folder, segment);
	pfree(kept);
}

/* Return whether an open segment contains a batch. If so, set *held to that of the first one. */
static bool
window_has_batch(RpLogWindow *window, uint64 *held)
{
	RpLogRecord record;
	uint64 offset = 0;

	while (rp_window_peek(window, offset, &record) == P2P_OK)
	{
		CHECK_FOR_INTERRUPTS();
		if (record.type == P2P_LOG_BATCH)
		{
			static P2pBatch batch;
			size_t length;
			const uint8 *header = rp_window_read(window, offset + P2P_LOGREC_HEADER_SIZE,
												 P2P_BATCH_MAX_HEADER, &length);

			*held = p2p_batch_parse_header(header, length, &batch) == P2P_OK ? batch.held
																			 : PG_UINT64_MAX;
			return true;
		}
		offset += record.size;
	}
	return false;
}

/* The same for any segment. Usually the first or second record tells. */
static bool
segment_has_batch(const char *folder, const RpLogSegment *segment, uint64 *held)
{
	char path[MAXPGPATH];
	RpLogWindow window;
	volatile bool found = false;

	rp_log_segment_path(folder, segment, path);
	rp_window_init(&window, CurrentMemoryContext);
	PG_TRY();
	{
		found = rp_window_open(&window, path) && window_has_batch(&window, held);
	}
	PG_FINALLY();
	{
		rp_window_close(&window);
	}
	PG_END_TRY();
	if (window.data != NULL)
		pfree(window.data);
	return found;
}

/* Return the index of the first segment that must stay. */
static int
first_needed(const char *folder, const RpLogSegment *segments, int count, uint64 stable_seq)
{
	int first = count - 1;
	uint64 held = 0;
	uint64 needed_seq;

	while (first > 0 && (segments[first].seq > stable_seq ||
						 !segment_has_batch(folder, &segments[first], &held)))
		first--;
	if (first <= 0 || held == 0)
		return Max(first, 0);
	needed_seq = segments[first].seq + 1 - Min(held, segments[first].seq);
	while (first > 0 && rp_log_segment_first_seq(&segments[first]) > needed_seq)
		first--;
	return first;
}

uint64
rp_log_trim(Oid dboid, const P2pOrigin *origin, uint64 stable_seq)
{
	char *folder;
	int count;
	RpLogSegment *segments;
	int first;
	uint64 held;
	uint64 first_seq = 0;

	if (rp_logs_may_be_shared(dboid))
		return 0;
	folder = rp_log_folder(dboid, origin);
	segments = rp_log_list(folder, &count);
	first = first_needed(folder, segments, count, stable_seq);
	for (int i = 0; i < first; i++)
		segment_trim(folder, &segments[i]);
	if (first > 0)
	{
		fsync_fname(folder, true);
		RP_CRASH_POINT("log_after_trim");
	}

	if (first + 1 < count || (count > 0 && segment_has_batch(folder, &segments[first], &held)))
		first_seq = rp_log_segment_first_seq(&segments[first]);

	pfree(segments);
	pfree(folder);
	return first_seq;
}

RpLogSegment *
rp_log_list_all(const char *folder, int *count)
{
	char *kept = kept_folder(folder);
	int nlive;
	int nkept;
	/* list the live segments first, so that a segment that is moved meanwhile is not missed */
	RpLogSegment *live = rp_log_list(folder, &nlive);
	RpLogSegment *all = rp_log_list(kept, &nkept);

	all = repalloc(all, sizeof(RpLogSegment) * (nkept + nlive + 1));
	for (int i = 0; i < nlive; i++)
	{
		if (nkept == 0 || rp_log_segment_compare(&all[nkept - 1], &live[i]) < 0)
			all[nkept++] = live[i];
	}
	pfree(live);
	pfree(kept);
	*count = nkept;
	return all;
}

/* Add the kept files of a log to a list. */
static List *
kept_add(List *files, const char *folder)
{
	char *kept = kept_folder(folder);
	int n;
	RpLogSegment *segments = rp_log_list(kept, &n);

	for (int i = 0; i < n; i++)
	{
		char path[MAXPGPATH];
		struct stat st;
		Kept *file;

		rp_log_segment_path(kept, &segments[i], path);
		if (stat(path, &st) != 0)
			continue;
		file = palloc_object(Kept);
		*file = (Kept) {pstrdup(path), st.st_mtime, (uint64) st.st_size};
		files = lappend(files, file);
	}
	return files;
}

uint64
rp_log_kept_bytes(Oid dboid, const P2pOrigin *origin)
{
	List *files = kept_add(NIL, rp_log_folder(dboid, origin));
	uint64 bytes = 0;
	ListCell *cell;

	foreach(cell, files)
		bytes += ((const Kept *) lfirst(cell))->bytes;
	return bytes;
}

/* The newest file comes first. */
static int
kept_compare(const ListCell *a, const ListCell *b)
{
	const Kept *left = lfirst(a);
	const Kept *right = lfirst(b);

	if (left->written_at != right->written_at)
		return left->written_at > right->written_at ? -1 : 1;
	return strcmp(right->path, left->path);
}

void
rp_log_kept_expire(Oid dboid, const P2pOrigin *origins, int n)
{
	uint64 limit = (uint64) rp_max_log_size_mb * 1024 * 1024;
	uint64 needed = 0; /* by the logs themselves */
	uint64 kept = 0;
	List *files = NIL;
	struct statvfs disk;
	uint64 room;
	ListCell *cell;

	for (int i = 0; i < n; i++)
	{
		needed += rp_log_bytes(dboid, &origins[i]);
		files = kept_add(files, rp_log_folder(dboid, &origins[i]));
	}
	if (files == NIL)
		return;
	room = needed < limit ? limit - needed : 0;
	if (statvfs(rp_log_folder(dboid, &origins[0]), &disk) == 0)
		room = Min(room, (uint64) disk.f_bavail * disk.f_frsize);
	list_sort(files, kept_compare);
	foreach(cell, files)
	{
		const Kept *file = lfirst(cell);

		kept += file->bytes;
		if ((kept > room || time(NULL) - file->written_at > rp_keep_logs_s) &&
			unlink(file->path) != 0 && errno != ENOENT)
			ereport(LOG, errcode_for_file_access(),
					errmsg("could not remove file \"%s\": %m", file->path));
	}
}
