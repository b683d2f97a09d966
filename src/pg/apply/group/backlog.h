/*
 * backlog.h
 *	  Applies many simple transactions at a time, with parallel workers.
 */
#ifndef RP_APPLY_BACKLOG_H
#define RP_APPLY_BACKLOG_H

#include "postgres.h"

#include "apply/choose/ready.h"

/* Return whether rp_backlog_apply() should take the next transactions of an origin. */
bool rp_backlog_exists(const RpApplyOrigin *origin);
/*
 * Apply simple transactions of all origins for a while, beginning with `first`. Sets *last_commit
 * to the end of the last commit record. Reports no failure: rp_backlog_exists() is false for a
 * transaction that was not applied here. All writers are idle afterwards.
 */
void rp_backlog_apply(RpApplyOrigin *first, XLogRecPtr *last_commit);

#endif /* RP_APPLY_BACKLOG_H */
