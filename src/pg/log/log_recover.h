/*
 * log_recover.h
 *	  Finds the end of a log when its writer opens it. Only files of this folder use it.
 */
#ifndef RP_LOG_LOG_RECOVER_H
#define RP_LOG_LOG_RECOVER_H

#include "postgres.h"

#include "log/changelog.h"
#include "log/log_dir.h"

/* What recovery leaves of a log. */
typedef struct RpLogRecovery
{
	bool empty;        /* no segment is left */
	RpLogSegment last; /* the last segment */
	uint64 length;     /* its length */
	RpLogEnd end;
} RpLogRecovery;

void rp_log_recover(const char *folder, const P2pOrigin *origin, bool own, RpLogRecovery *recovery);

#endif /* RP_LOG_LOG_RECOVER_H */
