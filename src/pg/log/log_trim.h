/*
 * log_trim.h
 *	  Trimmed segments that are kept for a while: replp2p.keep_logs. Only files of this folder use
 *	  it.
 */
#ifndef RP_LOG_LOG_TRIM_H
#define RP_LOG_LOG_TRIM_H

#include "log/log_dir.h"

/* Path of a kept segment. */
void rp_log_kept_path(const char *folder, const RpLogSegment *segment, char path[MAXPGPATH]);
/* Like rp_log_list, with the kept segments before the others. */
RpLogSegment *rp_log_list_all(const char *folder, int *count);

#endif /* RP_LOG_LOG_TRIM_H */
