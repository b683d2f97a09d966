/*
 * locks.c
 *	  Decides when the rounds go on without a table that another session has locked.
 *
 * A round that meets a lock fails, and is repeated. So a short lock costs no comparison, and the
 * receiver shows one snapshot of all tables. But VACUUM FULL or CREATE INDEX can take an hour. So
 * once the rounds have been failing for some seconds, a locked table counts as one that cannot
 * flow (outline.c). It begins again with a comparison, as soon as its lock is free.
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"
#include "utils/timestamp.h"

#include "feeds/locks.h"
#include "feeds/status.h"

#define HELD_UP_US (5 * USECS_PER_SEC)

bool
rp_rounds_are_held_up(const RpPartner *partner, RpDirection direction)
{
	TimestampTz since =
		rp_partner_status(rp_node_required(), partner->id).of[direction].failing_since;

	return since != 0 && GetCurrentTimestamp() - since >= HELD_UP_US;
}

bool
rp_feed_table_is_locked(const RpFeed *feed)
{
	LOCKMODE mode = feed->direction == RP_SEND ? AccessShareLock : RowExclusiveLock;
	const ListCell *cell;

	Assert(feed->direction < RP_DIRECTIONS);
	foreach(cell, get_rel_relkind(feed->table) == RELKIND_PARTITIONED_TABLE
					  ? find_all_inheritors(feed->table, NoLock, NULL)
					  : list_make1_oid(feed->table))
	{
		if (!ConditionalLockRelationOid(lfirst_oid(cell), mode))
			return true;
		UnlockRelationOid(lfirst_oid(cell), mode);
	}
	return false;
}
