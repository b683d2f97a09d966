/*
 * log_dir.h
 *	  Directories and segments of the change logs. Only files of this folder use it.
 */
#ifndef RP_LOG_LOG_DIR_H
#define RP_LOG_LOG_DIR_H

#include "postgres.h"

#include "p2p_types.h"

#define RP_LOG_FILE_MODE (S_IRUSR | S_IWUSR)

/* A segment of at least this size is followed by a new one. Tests make it smaller. */
#ifndef RP_LOG_SEGMENT_SIZE
#define RP_LOG_SEGMENT_SIZE ((uint64) 16 * 1024 * 1024)
#endif

/* The name of a segment: the first transaction, or part of one, that it may contain. */
typedef struct RpLogSegment
{
	uint64 seq;
	uint32 part;
} RpLogSegment;

/* Directory of a log, palloc'd. rp_log_folder_make also creates it and its parents. */
char *rp_log_folder(Oid dboid, const P2pOrigin *origin);
char *rp_log_folder_make(Oid dboid, const P2pOrigin *origin);
void rp_log_segment_path(const char *folder, const RpLogSegment *segment, char path[MAXPGPATH]);
int rp_log_segment_compare(const RpLogSegment *a, const RpLogSegment *b);
/* Segments of a directory in order, palloc'd. *count is 0 if the directory does not exist. */
RpLogSegment *rp_log_list(const char *folder, int *count);
/* First transaction that can begin in the segment. */
uint64 rp_log_segment_first_seq(const RpLogSegment *segment);
/* Size of a segment; 0 if the file does not exist. */
uint64 rp_log_segment_bytes(const char *folder, const RpLogSegment *segment);
/* Unlink a segment. It is not an error if the file does not exist. */
void rp_log_segment_remove(const char *folder, const RpLogSegment *segment);
/* Remove the file that an interrupted rotation has left. */
void rp_log_remove_unfinished(const char *folder);
/* Path of the next segment until rotation gives it its name. */
void rp_log_unfinished_path(const char *folder, char path[MAXPGPATH]);
/*
 * A reader that finds damage marks the log as suspect. The next recovery then checks all segments
 * and not only the last. A failure to set the mark is only logged.
 */
void rp_log_suspect_set(const char *folder);
bool rp_log_suspect_get(const char *folder);
void rp_log_suspect_clear(const char *folder);

#endif /* RP_LOG_LOG_DIR_H */
