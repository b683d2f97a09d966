/*
 * renew.c
 *	  Brings tables with pieces from earlier snapshots to the current snapshot.
 *
 * A snapshot is lost when the donor's server or the session that holds it ends. The join then
 * continues with a new snapshot S. Let X be the least xmin of the snapshots from which the pieces
 * of a table come. All transactions with a lower xid had ended before the first of them was taken.
 * S sees two kinds of rows in the table:
 *
 *	  old rows, xmin < X     All snapshots see them, at the same place of the same file. So each of
 *	                         them was copied exactly once.
 *	  new rows, xmin >= X    They may have been copied or not, perhaps in an older version.
 *
 * All other copied rows no longer exist at the donor. So the donor sends the keys of the old rows,
 * and the new rows as a whole. The join worker keeps only the copied rows that have the key of an
 * old row, and then inserts the new rows. This needs a primary key.
 *
 * The method does not use the change logs. So it also finds new rows that have no entry there, such
 * as displaced rows that have returned. A frozen row keeps its original xmin. If that xmin seems to
 * be new because xids have wrapped around, the row is sent again, which does no harm. A new row
 * cannot seem to be old, because there are fewer than 2^30 xids between the snapshots
 * (rp_join_plan_renew).
 *
 * Each table is renewed in its own transaction.
 */
#include "postgres.h"

#include "access/table.h"
#include "utils/rel.h"

#include "join/plan/plan.h"
#include "join/progress.h"
#include "join/tables/renew.h"
#include "join/write.h"
#include "transfer/key_table.h"
#include "transfer/receive_table.h"

/* Bring one table to the snapshot. */
static void
table_renew(RpJoin *join, const RpJoinStale *stale)
{
	Relation rel = table_open(stale->relation, RowExclusiveLock);
	P2pCopy *copy = palloc(sizeof(P2pCopy));

	rp_join_request(copy, P2P_COPY_OLD_KEYS, rel);
	copy->since_xid = (uint32) stale->since_xmin;
	(void) rp_key_table_fill(join, copy, rel, stale->key);
	(void) rp_key_table_delete(rel, false);
	rp_key_table_drop();
	copy->what = P2P_COPY_NEW_ROWS;
	(void) rp_join_copy_rows(join, copy, rel);
	table_close(rel, NoLock);
	rp_join_table_set_renewed(join, stale->relation);
}

void
rp_join_renew(RpJoin *join)
{
	for (;;)
	{
		List *stale;

		rp_join_write_begin(join);
		stale = rp_join_stale_tables(join);
		if (stale != NIL)
		{
			rp_join_phase_set(join->node, "renewing", NULL);
			table_renew(join, linitial(stale));
		}
		rp_join_write_commit(join);
		if (stale == NIL)
			return;
	}
}
