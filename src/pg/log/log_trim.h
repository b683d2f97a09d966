/*
 * log_trim.h
 *	  Trimmed segments that are kept for a while: replp2p.keep_logs. Only files of this folder use
 *	  it.
 */
#ifndef RP_LOG_LOG_TRIM_H
#define RP_LOG_LOG_TRIM_H

#include "log/log_dir.h"

/* Write to `path` where a trimmed segment of the log in `folder` is kept for replp2p.keep_logs. */
void rp_log_kept_path(const char *folder, const RpLogSegment *segment, char path[MAXPGPATH]);
/*
 * Return the segments of a log as a palloc'd array, oldest first, and set *count to their number.
 * Unlike rp_log_list(), this includes trimmed segments that are still kept on disk.
 */
RpLogSegment *rp_log_list_all(const char *folder, int *count);

#endif /* RP_LOG_LOG_TRIM_H */
