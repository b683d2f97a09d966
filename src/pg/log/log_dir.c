/*
 * log_dir.c
 *	  Directories and segments of the change logs: names, creation, listing, trimming, removal.
 *
 *	  replp2p/<database oid>/log/<node id>.<epoch>/
 *	      <seq, 16 hex digits>.<part, 8 hex digits>   a segment
 *	      unfinished    the next segment of the own log, before it gets its name
 *	      replacing     a copy of a segment of the own log: log_replace.c
 *	      suspect       a reader has found damage in this log
 *	      kept/         trimmed segments: log_trim.c
 *
 * The name of a segment is the first transaction that it may contain. A part other than 0 means
 * that the segment begins in the middle of a large transaction, with that part. So the order of
 * names is the order of contents, and no index is needed: a transaction is in the last segment
 * whose name does not come after it.
 */
#include "postgres.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "miscadmin.h"
#include "storage/fd.h"

#include "log/changelog.h"
#include "log/log_dir.h"
#include "node/identity.h"
#include "node/status/incarnation.h"
#include "support/crashpoint.h"
#include "support/directory.h"
#include "support/random.h"
#include "support/settings.h"

#define SUSPECT_FILE "suspect"
#define UNFINISHED_FILE "unfinished"
#define SEGMENT_NAME_LENGTH 25 /* 16 digits, a dot, 8 digits */

static bool segment_from_name(const char *name, RpLogSegment *segment);
static int segment_sort(const void *a, const void *b);

/* Return the directory of an origin's log, palloc'd. */
char *
rp_log_folder(Oid dboid, const P2pOrigin *origin)
{
	char id[P2P_ID_TEXT_SIZE];

	p2p_id_to_text(&origin->id, id);
	return psprintf("%s/%u/" RP_LOG_FOLDER "/%s.%u", RP_DIRECTORY, dboid, id, origin->epoch);
}

/*
 * Create the folder for all logs of a database. If replp2p.log_directory is set, create the folder
 * there under a new name, and create a symbolic link to it.
 */
static void
logs_make(const char *logs, Oid dboid, const char *database)
{
	char *target;
	struct stat status;
	uint32 unique;

	if (lstat(logs, &status) == 0)
		return;
	if (rp_log_directory == NULL || rp_log_directory[0] == '\0')
	{
		rp_folder_make(logs, database);
		return;
	}
	rp_random(&unique, sizeof(unique));
	target = psprintf("%s/replp2p_%u_%08x", rp_log_directory, dboid, unique);
	rp_folder_make(target, rp_log_directory);
	if (symlink(target, logs) != 0)
		ereport(ERROR, errcode_for_file_access(),
				errmsg("could not create symbolic link \"%s\": %m", logs));
	fsync_fname(database, true);
	pfree(target);
}

/* Return the directory of an origin's log, palloc'd, and create it if it does not exist. */
char *
rp_log_folder_make(Oid dboid, const P2pOrigin *origin)
{
	char *folder = rp_log_folder(dboid, origin);
	char *database = rp_directory_path(dboid);
	char *logs = psprintf("%s/" RP_LOG_FOLDER, database);

	if (rp_logs_may_be_shared(dboid))
		ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
				errmsg("the change logs in \"%s\" may be in use by another server", logs),
				errdetail("They are outside of the data directory, which was copied or moved."),
				errhint("See the check \"clones\" of replp2p.health()."));
	rp_directory_make(dboid);
	logs_make(logs, dboid, database);
	rp_folder_make(folder, logs);
	pfree(logs);
	pfree(database);
	return folder;
}

/* Write the path of a segment. */
void
rp_log_segment_path(const char *folder, const RpLogSegment *segment, char path[MAXPGPATH])
{
	snprintf(path, MAXPGPATH, "%s/%016llx.%08x", folder, (unsigned long long) segment->seq,
			 segment->part);
}

/* Write the path of the next segment until rotation gives it its name. */
void
rp_log_unfinished_path(const char *folder, char path[MAXPGPATH])
{
	snprintf(path, MAXPGPATH, "%s/%s", folder, UNFINISHED_FILE);
}

/* Compare the names of two segments; return < 0, 0 or > 0. */
int
rp_log_segment_compare(const RpLogSegment *a, const RpLogSegment *b)
{
	if (a->seq != b->seq)
		return a->seq < b->seq ? -1 : 1;
	if (a->part != b->part)
		return a->part < b->part ? -1 : 1;
	return 0;
}

/* Return the first transaction that can begin in the segment. */
uint64
rp_log_segment_first_seq(const RpLogSegment *segment)
{
	return segment->part == 0 ? segment->seq : segment->seq + 1;
}

/* Parse the name of a segment; return false if the file is something else. */
static bool
segment_from_name(const char *name, RpLogSegment *segment)
{
	unsigned long long seq;
	unsigned int part;
	char again[SEGMENT_NAME_LENGTH + 1];

	if (strlen(name) != SEGMENT_NAME_LENGTH ||
		strspn(name, "0123456789abcdef.") != SEGMENT_NAME_LENGTH ||
		sscanf(name, "%16llx.%8x", &seq, &part) != 2)
		return false;
	snprintf(again, sizeof(again), "%016llx.%08x", seq, part);
	if (strcmp(again, name) != 0)
		return false;
	segment->seq = seq;
	segment->part = part;
	return true;
}

/* Return the segments of a directory in order, palloc'd. */
RpLogSegment *
rp_log_list(const char *folder, int *count)
{
	int room = 64;
	RpLogSegment *segments = palloc(room * sizeof(RpLogSegment));
	DIR *dir = AllocateDir(folder);
	struct dirent *entry;

	*count = 0;
	if (dir == NULL && errno == ENOENT)
		return segments;

	while ((entry = ReadDir(dir, folder)) != NULL)
	{
		if (!segment_from_name(entry->d_name, &segments[*count]))
			continue;
		(*count)++;
		if (*count == room)
		{
			room *= 2;
			segments = repalloc(segments, room * sizeof(RpLogSegment));
		}
	}
	FreeDir(dir);
	qsort(segments, *count, sizeof(RpLogSegment), segment_sort);
	return segments;
}

/* Comparison function for qsort. */
static int
segment_sort(const void *a, const void *b)
{
	return rp_log_segment_compare(a, b);
}

/* Return the size of a segment; 0 if the file does not exist. */
uint64
rp_log_segment_bytes(const char *folder, const RpLogSegment *segment)
{
	char path[MAXPGPATH];
	struct stat st;

	rp_log_segment_path(folder, segment, path);
	if (stat(path, &st) == 0)
		return (uint64) st.st_size;
	if (errno != ENOENT)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not stat file \"%s\": %m", path));
	return 0;
}

/*
 * Return the size of the segments of a log whose next segment begins after seq; with `all`, of all
 * segments.
 */
static uint64
segments_bytes(Oid dboid, const P2pOrigin *origin, bool all, uint64 seq)
{
	char *folder = rp_log_folder(dboid, origin);
	int count;
	RpLogSegment *segments = rp_log_list(folder, &count);
	uint64 bytes = 0;

	for (int i = 0; i < count; i++)
	{
		if (all || (i + 1 < count && rp_log_segment_first_seq(&segments[i + 1]) > seq))
			bytes += rp_log_segment_bytes(folder, &segments[i]);
	}
	pfree(segments);
	pfree(folder);
	return bytes;
}

/*
 * Return how many bytes a log has on disk. This is counted from the files each time. A counter
 * would have two writers, since capture or gossip appends while gossip trims, and they would
 * overwrite each other's updates.
 */
uint64
rp_log_bytes(Oid dboid, const P2pOrigin *origin)
{
	return segments_bytes(dboid, origin, true, 0);
}

/*
 * Count the segments that rp_log_trim() keeps while only the transactions up to seq are stable, and
 * would remove if all were.
 */
uint64
rp_log_bytes_kept(Oid dboid, const P2pOrigin *origin, uint64 seq)
{
	return segments_bytes(dboid, origin, false, seq);
}

/* Unlink a segment; it is not an error if it does not exist. The caller flushes the directory. */
void
rp_log_segment_remove(const char *folder, const RpLogSegment *segment)
{
	char path[MAXPGPATH];

	rp_log_segment_path(folder, segment, path);
	if (unlink(path) != 0 && errno != ENOENT)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not remove file \"%s\": %m", path));
}

/* Remove the file that an interrupted rotation has left. */
void
rp_log_remove_unfinished(const char *folder)
{
	char path[MAXPGPATH];

	rp_log_unfinished_path(folder, path);
	if (unlink(path) != 0 && errno != ENOENT)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not remove file \"%s\": %m", path));
}

/*
 * Mark the log as suspect because a reader has found damage. Only the first call logs the damage.
 */
void
rp_log_suspect_set(const char *folder)
{
	char *path = psprintf("%s/%s", folder, SUSPECT_FILE);
	int fd = OpenTransientFile(path, O_WRONLY | O_CREAT | O_EXCL | PG_BINARY);

	if (fd >= 0)
		ereport(LOG, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("change log \"%s\" is damaged", folder),
				errdetail("The damaged part is neither applied nor sent to other nodes."));
	else if (errno != EEXIST)
		ereport(LOG, errcode_for_file_access(), errmsg("could not create file \"%s\": %m", path));
	if (fd >= 0)
		CloseTransientFile(fd);
	pfree(path);
}

/* Return whether the log is marked as suspect. */
bool
rp_log_suspect_get(const char *folder)
{
	char *path = psprintf("%s/%s", folder, SUSPECT_FILE);
	struct stat st;
	bool found = stat(path, &st) == 0;

	pfree(path);
	return found;
}

/* Remove the suspect flag. */
void
rp_log_suspect_clear(const char *folder)
{
	char *path = psprintf("%s/%s", folder, SUSPECT_FILE);

	if (unlink(path) != 0 && errno != ENOENT)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not remove file \"%s\": %m", path));
	pfree(path);
}

/* Return whether a reader, in any process, has found damage in this log. */
bool
rp_log_is_suspect(Oid dboid, const P2pOrigin *origin)
{
	char *folder = rp_log_folder(dboid, origin);
	bool suspect = rp_log_suspect_get(folder);

	pfree(folder);
	return suspect;
}

void
rp_log_remove(Oid dboid, const P2pOrigin *origin)
{
	char *folder = rp_log_folder(dboid, origin);

	if (!rp_logs_may_be_shared(dboid) && access(folder, F_OK) == 0)
		(void) rmtree(folder, true);
	pfree(folder);
}
