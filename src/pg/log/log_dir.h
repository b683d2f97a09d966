/*
 * log_dir.h
 *	  Directories and segments of the change logs. Only files of this folder use it.
 */
#ifndef RP_LOG_LOG_DIR_H
#define RP_LOG_LOG_DIR_H

#include "postgres.h"

#include "p2p_types.h"

/* A segment of at least this size is followed by a new one. Tests make it smaller. */
#ifndef RP_LOG_SEGMENT_SIZE
/*
 * When a segment has reached this size in bytes, the writer starts a new segment. Tests use a
 * smaller value.
 */
#define RP_LOG_SEGMENT_SIZE ((uint64) 16 * 1024 * 1024)
#endif

/*
 * Identifies one file of a change log. The file is named after the first transaction that it may
 * contain, and after the first part of that transaction that it may contain.
 */
typedef struct RpLogSegment
{
	uint64 seq;
	uint32 part;
} RpLogSegment;

/* Return the path of the folder of an origin's change log, palloc'd. */
char *rp_log_folder(Oid dboid, const P2pOrigin *origin);
/*
 * Create the folder of an origin's change log and its parents, if they are missing. Returns the
 * path, palloc'd. Raises an ERROR if another server may share the logs.
 */
char *rp_log_folder_make(Oid dboid, const P2pOrigin *origin);
/* Write the path of a segment in `folder` to `path`. */
void rp_log_segment_path(const char *folder, const RpLogSegment *segment, char path[MAXPGPATH]);
/* Compare two segments by their order in the log. Returns a value < 0, 0 or > 0. */
int rp_log_segment_compare(const RpLogSegment *a, const RpLogSegment *b);
/*
 * Return the segments in a log's folder as a palloc'd array, oldest first, and set *count to their
 * number. *count is 0 if the folder does not exist.
 */
RpLogSegment *rp_log_list(const char *folder, int *count);
/* Return the seq of the first transaction that can begin in the segment. */
uint64 rp_log_segment_first_seq(const RpLogSegment *segment);
/* Return the size of a segment in bytes, or 0 if the file does not exist. */
uint64 rp_log_segment_bytes(const char *folder, const RpLogSegment *segment);
/* Unlink a segment. It is not an error if the file does not exist. */
void rp_log_segment_remove(const char *folder, const RpLogSegment *segment);
/*
 * Remove the temporary file of a new segment (rp_log_unfinished_path), if an interrupted writer has
 * left one.
 */
void rp_log_remove_unfinished(const char *folder);
/* Write to `path` the temporary name under which the node's own log creates its next segment. */
void rp_log_unfinished_path(const char *folder, char path[MAXPGPATH]);
/*
 * Mark the log in `folder` as suspect, because damage was found in it. The next recovery then
 * checks all segments, and not only the last. A failure to set this flag is only logged.
 */
void rp_log_suspect_set(const char *folder);
/* Return whether the log in `folder` is marked as damaged by rp_log_suspect_set(). */
bool rp_log_suspect_get(const char *folder);
/* Remove the flag that rp_log_suspect_set() has set, if there is one. */
void rp_log_suspect_clear(const char *folder);

#endif /* RP_LOG_LOG_DIR_H */
