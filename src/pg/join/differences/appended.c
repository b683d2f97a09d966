/*
 * appended.c
 *	  Brings a table without a key up to date, if both sides have only inserted into it.
 *
 * Such tables are logs, and often the largest of a database. The rows that local transactions have
 * inserted after the base are deleted. Then the table is as in the base, and gets the rows that the
 * group has inserted since (transfer/appended_rows.c). The WAL says how many local rows there are,
 * so the search for them can begin at the end of the table, and stop early.
 *
 * Called by differences.c.
 */
#include "postgres.h"

#include "access/tableam.h"
#include "access/xact.h"
#include "executor/executor.h"
#include "utils/snapmgr.h"

#include "conflict/history.h"
#include "join/differences/appended.h"
#include "tables/replica_identity.h"
#include "transfer/key_table.h"

/* Return whether all local rows after the base still exist. If `removes`, save and delete them. */
static bool
later_rows_visit(const RpSince *since, RpOpenRelation *open, Snapshot snapshot, bool removes)
{
	const RpBase *base = since->base;
	TableScanDesc scan = table_beginscan_strat(open->rel, snapshot, 0, NULL, true, false);
	TupleTableSlot *row = table_slot_create(open->rel, NULL);
	int64 missing = since->written.appended;

	while (missing > 0 && table_scan_getnextslot(scan, BackwardScanDirection, row))
	{
		MemoryContext old;

		if (!rp_base_precedes(base, row))
			continue;
		missing--;
		if (!removes)
			continue;
		old = MemoryContextSwitchTo(GetPerTupleMemoryContext(open->estate));
		if (!base->former.discards && rp_base_may_lack(base, row))
			rp_conflict_keep_replaced(open, row, false, NULL, rp_base_writer(base, row));
		simple_table_tuple_delete(open->rel, &row->tts_tid, snapshot);
		MemoryContextSwitchTo(old);
		ResetPerTupleExprContext(open->estate);
	}
	ExecDropSingleTupleTableSlot(row);
	table_endscan(scan);
	return missing == 0;
}

bool
rp_appended_copy(const RpSince *since, uint64 *rows)
{
	RpOpenRelation *open;
	Snapshot snapshot;
	bool done;

	if (since->table->key != NULL || !since->is_clear || since->written.appended < 0 ||
		(since->is_changed && since->growth <= 0))
		return false;
	open = rp_since_open(since);
	snapshot = RegisterSnapshot(GetLatestSnapshot());
	done = (since->written.appended == 0 || rp_join_can_delete(open->rel)) &&
		   !rp_has_constraint_index(open->rel) && later_rows_visit(since, open, snapshot, false) &&
		   rp_since_rows_copy(since, P2P_COPY_APPENDED_ROWS, open->rel) == since->growth &&
		   later_rows_visit(since, open, snapshot, true);
	UnregisterSnapshot(snapshot);
	rp_relation_close(open);
	if (done)
		*rows += (uint64) Max(since->growth, since->written.appended);
	return done;
}
