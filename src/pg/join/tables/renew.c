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

/* Open a stale table, and fill in the request for its old keys. */
static Relation
stale_open(const RpJoinStale *stale, P2pCopy *copy)
{
	Relation rel = table_open(stale->relation, RowExclusiveLock);

	rp_join_request(copy, P2P_COPY_OLD_KEYS, rel);
	copy->since_xid = (uint32) stale->since_xmin;
	return rel;
}

/* Return the stale tables, in join->memory, and announce the requests of table_renew() for all. */
static List *
renewals_announce(RpJoin *join, P2pCopy *copy)
{
	List *tables;
	ListCell *cell;

	rp_join_write_begin(join);
	MemoryContextSwitchTo(join->memory);
	tables = rp_join_stale_tables(join);
	foreach(cell, tables)
	{
		table_close(stale_open(lfirst(cell), copy), RowExclusiveLock);
		rp_join_ask_ahead(join, copy);
		copy->what = P2P_COPY_NEW_ROWS;
		rp_join_ask_ahead(join, copy);
	}
	rp_join_write_commit(join);
	return tables;
}

/* Bring one table to the snapshot. */
static void
table_renew(RpJoin *join, const RpJoinStale *stale, P2pCopy *copy)
{
	Relation rel = stale_open(stale, copy);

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
	P2pCopy *copy = palloc(sizeof(P2pCopy));
	List *tables = renewals_announce(join, copy);
	ListCell *cell;

	foreach(cell, tables)
	{
		rp_join_phase_set(join->node, "renewing", NULL);
		rp_join_write_begin(join);
		table_renew(join, lfirst(cell), copy);
		rp_join_write_commit(join);
	}
}
