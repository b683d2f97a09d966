/*
 * log_recover.h
 *	  Finds the end of a log when its writer opens it. Only files of this folder use it.
 */
#ifndef RP_LOG_LOG_RECOVER_H
#define RP_LOG_LOG_RECOVER_H

#include "postgres.h"

#include "log/changelog.h"
#include "log/log_dir.h"

/* The state of a change log after rp_log_recover(). */
typedef struct RpLogRecovery
{
	bool empty;        /* no segment is left */
	RpLogSegment last; /* the last segment */
	uint64 length;     /* length of the last segment in bytes */
	RpLogEnd end;
} RpLogRecovery;

/*
 * Find the valid end of the change log in `folder`, remove everything after the end, and flush the
 * result. Fills *recovery. `own` is true for this node's own log. rp_log_open_writer() describes
 * how damage is handled.
 */
void rp_log_recover(const char *folder, const P2pOrigin *origin, bool own, RpLogRecovery *recovery);

#endif /* RP_LOG_LOG_RECOVER_H */
