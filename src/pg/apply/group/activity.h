/*
 * activity.h
 *	  Shows in pg_stat_activity whether a process of apply is working.
 */
#ifndef RP_APPLY_ACTIVITY_H
#define RP_APPLY_ACTIVITY_H

#include "postgres.h"

#include "utils/backend_status.h"

/*
 * Set the state of this process to "active" or "idle". A report reads the clock, so only a change
 * of the state is reported. The column `query` stays empty, except during a schema change.
 */
static inline void
rp_apply_report_active(bool is_active)
{
	BackendState state = is_active ? STATE_RUNNING : STATE_IDLE;

	if (MyBEEntry->st_state != state)
		pgstat_report_activity(state, ""); /* with NULL, query_start would never change */
}

#endif /* RP_APPLY_ACTIVITY_H */
